"""Rejoin drills: the old primary is rewound or cloned, and all servers must then be identical row by row."""
