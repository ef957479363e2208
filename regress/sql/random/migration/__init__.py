"""The parts of migrations.py; README.md describes them."""
