"""Comparing the answers of two servers to one statement."""
import math
import re
import struct
from collections import namedtuple

from .shapes import CURVED, NAMES

# `rows` is None after an error.
Answer = namedtuple("Answer", "rows sqlstate message")
EWKB = r"01(?:[0-9A-F]{2}){8,}"
TOKEN = re.compile(rf"({EWKB})|(-?\d+\.?\d*(?:e[-+]?\d+)?|NaN|-?Infinity)|(.)", re.S)
CURVE = re.compile("|".join(NAMES[kind] for kind in CURVED))
EXACT_TYPES = "text", "bytea", "json", "jsonb", "cstring"
POINT, LINE, POLYGON, ARC, TRIANGLE = 1, 2, 3, 8, 17


def read_geometry(data, at, tokens):
    """Appends the numbers of a little-endian EWKB, and returns where it ends."""
    def count():
        nonlocal at
        at += 4
        tokens.append(str(struct.unpack_from("<I", data, at - 4)[0]))
        return int(tokens[-1])

    def points(n):
        nonlocal at
        tokens.extend(struct.unpack_from(f"<{n * axes}d", data, at))
        at += 8 * n * axes

    at += 1
    flags = count()
    kind, axes = flags & 0xff, 2 + (flags >> 31) + (flags >> 30 & 1)
    if flags >> 29 & 1:
        count()
    if kind in (POINT, LINE, ARC):
        points(1 if kind == POINT else count())
        return at
    for _ in range(count()):
        if kind in (POLYGON, TRIANGLE):
            points(count())
        else:
            at = read_geometry(data, at, tokens)
    return at


def tokens_of(text):
    tokens = []
    for geometry, number, other in TOKEN.findall(text):
        if geometry:
            read_geometry(bytes.fromhex(geometry), 0, tokens)
        else:
            tokens.append(float(number) if number else other)
    return tokens


def close(x, y, tolerance):
    if isinstance(x, str) or isinstance(y, str):
        return x == y
    return (math.isnan(x) and math.isnan(y)
            or math.isclose(x, y, rel_tol=tolerance, abs_tol=tolerance))


def same_value(ours, theirs, result_type, tolerance):
    if ours == theirs or ours is None or theirs is None or result_type in EXACT_TYPES:
        return ours == theirs
    x, y = tokens_of(ours), tokens_of(theirs)
    return len(x) == len(y) and all(close(p, q, tolerance) for p, q in zip(x, y))


def fault_of_error(ours):
    """Only an error about the input, a limit or a missing feature is in order."""
    if ours.rows is not None or ours.sqlstate[:2] in ("22", "0A", "53", "54"):
        return None
    return {"57014": "slow", "lost": "crash"}.get(ours.sqlstate, "sqlstate")


def difference(sql, ours, theirs, result_type, tolerance, same_points):
    """The kind of the difference, or None."""
    if fault := fault_of_error(ours):
        return None if fault == "sqlstate" and ours.sqlstate == theirs.sqlstate != \
            "XX000" else fault
    if ours.rows is None:
        unsupported = ours.sqlstate == "0A000" and CURVE.search(sql)
        return None if theirs.rows is None or unsupported else "refused"
    if theirs.rows is None:
        return "answered"
    if len(ours.rows) != len(theirs.rows):
        return "value"
    unequal = [pair for pair in zip(ours.rows, theirs.rows)
               if not same_value(*pair, result_type, tolerance)]
    if not unequal:
        return None
    geometries = all(re.fullmatch(EWKB, x or "") for pair in unequal for x in pair)
    return "form" if geometries and all(same_points(*x) for x in unequal) else "value"
