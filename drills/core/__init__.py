"""What all drills share: their declaration, checks, rounds, reports and mutants."""
