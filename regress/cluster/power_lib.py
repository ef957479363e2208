"""What a power cut leaves of the writes that were not flushed."""
import random

PAGE = 4096


def take_back(f, writes, chance, unit=PAGE):
    """Undoes writes, the last one first, until each unit of the file is as it reached
    the disk. Each version of a unit had reached it with this chance. A write is its
    position, the file's size before it, and the bytes that it replaced."""
    there = set()
    for at, _, old in reversed(writes):
        while old:
            number, part = at // unit, old[:unit - at % unit]
            if random.random() < chance:
                there.add(number)
            if number not in there:
                f.seek(at)
                f.write(part)
            at, old = at + len(part), old[len(part):]
    f.truncate(writes[0][1])
