"""What a power cut leaves of the writes that were not flushed."""
import random

PAGE = 4096


def take_back(f, writes, chance):
    """Undoes writes, the last one first, until each page of the file is as it reached
    the disk. Each version of a page had reached it with this chance. A write is its
    position, the file's size before it, and the bytes that it replaced."""
    there = set()
    for at, _, old in reversed(writes):
        while old:
            page, part = at // PAGE, old[:PAGE - at % PAGE]
            if random.random() < chance:
                there.add(page)
            if page not in there:
                f.seek(at)
                f.write(part)
            at, old = at + len(part), old[len(part):]
    f.truncate(writes[0][1])
