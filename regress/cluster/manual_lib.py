"""Finds the examples in README.md and the manual, and runs their SQL in psql.

An example is a fenced or indented block. In SQL, a statement ends with a semicolon at
the end of a line, outside a routine's body, or with a psql command. The comments
directly after it are its rows, as "-- value | value", or its error, as
"-- ERROR 54000". A comment on the statement's own line is only a remark."""
import os
import re
import subprocess
import textwrap

from lib import TOP
from claims import Failed, check, equal

MANUAL = os.path.join(TOP, "doc", "manual")
BLOCK = re.compile(r"(?m)^ *```(\w*)\n((?:.*\n)*?) *```$|(?<=\n\n)((?: {4}.*\n)+)")
SQL = re.compile(
    r"(?i)(--.*\n)*(\\|(alter|backup|begin|call|comment|copy|create|declare|delete|do"
    r"|drop|explain|grant|insert|lock|merge|prepare|reassign|revoke|select|set|show"
    r"|update|vacuum|with)\s)")
SYNTAX_SUMMARY = re.compile(r"\.\.\.(?!\w)|\[ ?(IF|IN|WITH|TABLE|BINARY|AS)\b|<redact")
STATEMENT = re.compile(
    r"(?s)(\s*\\[^\n]*"
    r"|(?:(\$\w*\$).*?\2|BEGIN ATOMIC\n.*?\nEND|(?!\$\w*\$).)*?(?:;|\\gset))"
    r"[ ]*(?:--[^\n]*)?\n((?:[ ]*--[^\n]*\n)*)")


def pages():
    return ["README"] + sorted(n[:-3] for n in os.listdir(MANUAL) if n.endswith(".md"))


def page_text(page):
    folder = TOP if page == "README" else MANUAL
    with open(os.path.join(folder, page + ".md"), encoding="utf-8") as f:
        return f.read()


def blocks(page):
    """The blocks of a page, each with its language, which may be empty."""
    found = []
    for language, fenced, indented in BLOCK.findall(page_text(page)):
        text = textwrap.dedent(fenced + indented)
        if not language and SQL.match(text):
            summary = SYNTAX_SUMMARY.search(re.sub(r"'[^'\n]*'", "", text))
            language = "" if summary else "sql"
        found.append((language, text))
    return found


def statements(block):
    """Yields each statement with the comments that follow it."""
    end = 0
    while found := STATEMENT.match(block, end):
        end = found.end()
        yield found[1].strip(), [
            line.strip()[2:].strip() for line in found[3].splitlines()]
    check(end == len(block), "a statement has no semicolon:", block[end:])


class Psql:
    """One session of psql, whose files are in `folder`."""
    END = "end of the output"

    def __init__(self, port, database, folder):
        self.child = subprocess.Popen(
            ["psql", "-XAqt", "-F", " | ", "-v", "VERBOSITY=sqlstate", "-h",
             "127.0.0.1", "-p", str(port), "-U", "postgres", "-d", database],
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
            cwd=folder, encoding="utf-8",
            env={**os.environ, "PGCLIENTENCODING": "UTF8", "PGTZ": "UTC"})

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.child.kill()
        self.child.communicate()

    def ask(self, sql):
        """The lines that psql prints, without notices. An error is "ERROR 42P01"."""
        self.child.stdin.write("%s\n\\echo %s\n" % (sql, self.END))
        self.child.stdin.flush()
        lines = []
        for line in self.child.stdout:
            line = line.strip()
            if line == self.END:
                return lines
            if not re.match("(NOTICE|WARNING):", line):
                lines.append(re.sub("^ERROR: +", "ERROR ", line))
        raise Failed("psql ended at %s: %s" % (sql, lines))

    def run(self, block):
        """Runs a block, and returns the lines of its last statement."""
        for sql, expected in statements(block):
            lines = self.ask(sql)
            # The client prints its own errors without a mark.
            silent = re.match(r"\\(copy|connect)", sql)
            if expected or silent or any(x.startswith("ERROR ") for x in lines):
                equal(lines, expected, sql)
        return lines
