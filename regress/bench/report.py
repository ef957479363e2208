"""Tables as text."""
import sys


def line(*cells):
    print("| " + " | ".join(str(c).rjust(10) for c in cells) + " |")
    sys.stdout.flush()


def header(*cells):
    line(*cells)
    line(*[":".rjust(max(len(str(c)), 10), "-") for c in cells])
