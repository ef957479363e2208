#!/usr/bin/python3
"""Prints libc_order.def, from the weights that the C library gives en_US.

Keys depend on the tables, so this script only records how they were made, with
the locale sources of glibc 2.36. libc_order.c describes their format.
"""
import re
from collections.abc import Iterable
from dataclasses import dataclass
from itertools import zip_longest
from string import ascii_lowercase, digits, punctuation

SOURCE = "/usr/share/i18n/locales/iso14651_t1_common"
IDEOGRAPHS = range(0x4E00, 0x9FA6)  # iso14651_t1 appends them
BACKWARD, STARTS = 1 << 15, 1 << 14
PRIMARY = 1 << 16
STEPS_MIN = 5  # a shorter run takes less room as a list


@dataclass
class Entry:
    text: str
    backward: bool
    levels: list[list[str]]


def read_source() -> tuple[list[Entry], dict[str, int]]:
    """Returns the entries, and the rank of each symbol."""
    entries: list[Entry] = []
    ranks: dict[str, int] = {}
    backward = False
    with open(SOURCE, encoding="utf-8") as source:
        for line in source:
            words = line.split("%")[0].split()
            if words[:1] == ["order_start"]:
                backward = words[1].startswith("<SPECIAL>")
            if not words or words[0][0] != "<":
                continue
            name = words[0].strip("<>")
            ranks[name] = len(ranks)
            if len(words) > 1:
                text = "".join(chr(int(c, 16)) for c in name[1:].split("_"))
                levels = [re.findall("<(.*?)>", w) for w in words[1].split(";")]
                entries.append(Entry(text, backward, levels))
    for c in IDEOGRAPHS:
        ranks[chr(c)] = len(ranks)
        entries.append(Entry(chr(c), False, [[chr(c)], [], [], []]))
    return entries, ranks


def byte_codes(symbols: list[str], short: set[str]) -> dict[str, int]:
    """Gives ascending codes of two bytes, or of one and a zero. No byte of a
    code is 1, which ends a level."""
    codes: dict[str, int] = {}
    code = 0x1FF
    for symbol in symbols:
        if symbol in short or code & 0xFF in (0, 0xFF):
            code = (code | 0xFF) + (1 if symbol in short else 3)
        else:
            code += 1
        codes[symbol] = code
    assert code <= 0xFFFF
    return codes


def weigh(entries: list[Entry], ranks: dict[str, int]) -> dict[str, list[int]]:
    def symbols(of: Iterable[Entry], level: int) -> list[str]:
        return sorted({s for e in of for s in e.levels[level]}, key=lambda s: ranks[s])

    def codes(of: list[Entry], level: int, frequent: str) -> dict[str, int]:
        short = symbols((e for e in of if e.text in set(frequent)), level)
        return byte_codes(symbols(of, level), set(short))

    ignored = [e for e in entries if not any(e.levels[:3])]
    first = codes(entries, 0, digits + ascii_lowercase)
    second, third = ({s: i + 1 for i, s in enumerate(symbols(entries, n))}
                     for n in (1, 2))
    fourth = codes(ignored, 3, "\1 " + punctuation)
    assert second["BASE"] == third["MIN"] == 1 and len(second) < 400 and len(third) < 32
    assert max(fourth.values()) < 76 << 8
    starts = {e.text[0] for e in entries if len(e.text) > 1}
    out: dict[str, list[int]] = {}
    for e in entries:
        weights = [first.get(p, 0) * PRIMARY | second.get(s, 0) << 5 | third.get(t, 0)
                   for p, s, t in zip_longest(*e.levels[:3], fillvalue="")]
        assert not e.backward or (len(e.text) == 1 and all(w & 31 for w in weights[:1]))
        assert e.backward or weights[0] >= PRIMARY
        weights = weights or [fourth[e.levels[3][0]] * PRIMARY]
        weights[0] |= BACKWARD * e.backward | STARTS * (e.text in starts)
        out[e.text] = weights
    return out


def print_table(declaration: str, items: Iterable[str]) -> None:
    line = "   "
    print(f"\nstatic const {declaration}[] = {{")
    for item in items:
        if len(line) + len(item) > 118:
            print(line)
            line = "   "
        line += f" {item},"
    print(line + "\n};")


def main() -> None:
    weights = weigh(*read_source())
    pool: list[int] = []
    runs: list[list[int]] = []  # first, count, width, value
    for c in sorted(ord(text) for text in weights if len(text) == 1):
        own = weights[chr(c)]
        first, count, width, value = runs[-1] if runs else (-1, 0, 0, 0)
        if first + count == c and not width and own == [value + count * PRIMARY]:
            runs[-1][1] += 1
        elif c >= 0x80 and all(weights.get(chr(c + i)) == [own[0] + i * PRIMARY]
                               for i in range(STEPS_MIN)):
            runs.append([c, 1, 0, own[0]])
        elif first + count == c and width == len(own):
            runs[-1][1] += 1
            pool += own
        else:
            runs.append([c, 1, len(own), len(pool)])
            pool += own
    assert runs[0][0] == 0 and runs[0][1] >= 0x80 and runs[0][2] == 1
    contractions = []
    for text in sorted(t for t in weights if len(t) > 1):
        assert len(text) <= 3 and ord(text[1]) >= 0x80 and text[0] in weights
        chars = ", ".join(f"{ord(c):#x}" for c in text)
        contractions.append(f"{{{{{chars}}}, {len(weights[text])}, {len(pool)}}}")
        pool += weights[text]
    print("/* Generated by make_libc_order.py. Keys depend on these tables:",
          "do not change them. */")
    print_table("struct run runs", (f"{{{a:#x}, {n}, {w}, {v if w else hex(v)}}}"
                                    for a, n, w, v in runs))
    print_table("struct contraction contractions", contractions)
    print_table("uint32_t elements", (f"{w:#x}" for w in pool))


main()
