"""Failures that other load balancers and connection pools have had, reproduced through real HAProxy."""
