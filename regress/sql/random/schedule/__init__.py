"""The parts of schedules.py; README.md describes them."""
