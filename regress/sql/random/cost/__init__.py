"""The parts of costs.py; README.md describes them."""
