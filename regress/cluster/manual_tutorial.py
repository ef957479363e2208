#!/usr/bin/python3
"""Follows the manual's tutorials as a reader does: every block in order, and all SQL
in one session. The page supplies all commands, waits and expected output.

A command must print exactly the comments below it, where "..." matches one value. A
statement with the remark "repeat until:" is repeated until it does."""
import contextlib
import re

from lib import main
from claims import Failed, check, claim, equal, wait_for
from manual_lib import Psql, blocks, statements
from manual_shell import Page


def matches(lines, shown):
    pattern = r"[^|\n]+".join(map(re.escape, "\n".join(shown).split("...")))
    return re.fullmatch(pattern, "\n".join(lines))


def run_statement(psql, sql, shown, repeat):
    lines = []

    def prints_what_is_shown():
        lines[:] = psql.ask(sql)
        return matches(lines, shown)

    try:
        if repeat:
            wait_for(prints_what_is_shown, 90, sql)
        else:
            check(prints_what_is_shown(), sql)
    except Failed as e:
        raise Failed("%s printed %s, not %s" % (e, lines, shown)) from e


def run_commands(page, block):
    shown = re.findall("(?m)^# (.*)", page.local(block))
    equal([line for line in page.sh(block).splitlines() if line], shown, block)


def follow(tutorial):
    with Page() as page, contextlib.ExitStack() as sessions:
        psql = None
        for language, block in blocks(tutorial):
            if language == "sql":
                for sql, shown in statements(block):
                    repeat = sql + "  -- repeat until:" in block
                    run_statement(psql, sql, shown, repeat)
                continue
            equal(language, "sh", block)
            run_commands(page, block)
            if re.fullmatch(r"psql [^'\"\n]*\n", block):
                psql = sessions.enter_context(Psql(page.port, "postgres", page.dir))
        check(psql, "the tutorial opens no session")


@claim
def the_tutorial_works_as_written():
    follow("tutorial")


@claim
def the_postgis_tutorial_works_as_written():
    follow("postgis-tutorial")


main()
