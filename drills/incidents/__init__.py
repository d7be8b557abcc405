"""The drill ``repair``."""
