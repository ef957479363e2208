#!/usr/bin/python3
"""Runs the examples of manual pages, each page in a new database.

An example is a fenced sql block, or an indented block whose first word is in capitals.
A statement ends with a semicolon at the end of a line, outside a routine's body. The
comments directly after it are its rows, as "-- value | value", or its error, as
"-- ERROR 54000". A comment on the statement's own line is only a remark."""
import os
import re

import psycopg2
from psycopg2 import extensions

from lib import Cluster, main
from claims import check, claim, equal

MANUAL = os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../doc/manual")
# The examples of these pages need files, other nodes, a move under way or a past.
# The claims about their subjects run such statements.
LEFT_OUT = {
    "authentication", "backup", "membership", "placement", "recovery",
    "replacing-a-node", "restore", "time-travel", "upgrades", "witnesses",
}
# Syntax summaries, server messages, configuration, and commands of psql.
NO_EXAMPLE = re.compile(
    r"(?m)\.\.\.(?!\w)|\[ ?(IF|IN|WITH|TABLE|BINARY|AS)\b|<redacted>"
    r"|^\s*([A-Z]+:|[A-Z]+ ?=|\\(?!connect))")
AS_TEXT = extensions.new_type(
    tuple(extensions.string_types), "AS_TEXT", lambda text, _: text)


def blocks(text):
    pattern = r"(?m)^```(\w*)\n((?:.*\n)*?)```$|(?<=\n\n)((?: {4}.*\n)+)"
    for language, fenced, indented in re.findall(pattern, text):
        if NO_EXAMPLE.search(re.sub(r"'[^'\n]*'", "", fenced + indented)):
            continue
        if language == "sql":
            yield fenced
        elif re.match(r"\s*(--.*\n\s*)*[A-Z]{2,}\b", indented):
            yield indented


def examples(text):
    """Yields each statement of the page with the comments that follow it."""
    statement = re.compile(
        r"(?s)((?:(\$\w*\$).*?\2|BEGIN ATOMIC\n.*?\nEND|(?!\$\w*\$).)*?;)"
        r"[ ]*(?:--[^\n]*)?\n((?:[ ]*--[^\n]*\n)*)")
    for block in blocks(text):
        end = 0
        while found := statement.match(block, end):
            end = found.end()
            yield found[1].strip(), [
                line.strip()[2:].strip() for line in found[3].splitlines()]
        check(end == len(block), "a statement has no semicolon:", block[end:])


def run(cursor, sql, expected):
    try:
        cursor.execute(sql)
    except psycopg2.Error as e:
        equal(["ERROR " + str(e.pgcode)], expected, "%s\n%s" % (sql, e))
        return
    if expected:
        rows = cursor.fetchall() if cursor.description else []
        equal([" | ".join(v or "" for v in row).strip() for row in rows],
              expected, sql)


def connect(cluster, database):
    connection = psycopg2.connect(
        host="127.0.0.1", port=cluster.port, user="postgres", dbname=database,
        client_encoding="UTF8", options="-c TimeZone=UTC")
    connection.autocommit = True
    extensions.register_type(AS_TEXT, connection)
    return connection


def run_page(cluster, page, statements):
    cluster.query('create database "%s"' % page)
    connection = connect(cluster, page)
    for sql, expected in statements:
        if found := re.match(r"\\connect (\w+)\n", sql):
            connection.close()
            connection = connect(cluster, found[1])
            sql = sql[found.end():]
        run(connection.cursor(), sql, expected)
    connection.close()


@claim
def the_examples_of_the_manual_run():
    pages = {}
    for name in sorted(os.listdir(MANUAL)):
        page, suffix = os.path.splitext(name)
        if suffix == ".md" and page not in LEFT_OUT:
            with open(os.path.join(MANUAL, name), encoding="utf-8") as f:
                if statements := list(examples(f.read())):
                    pages[page] = statements
    check(len(pages) > 35, "only these pages have examples:", list(pages))
    with Cluster(nodes=3, gateways=1) as cluster:
        cluster.wait_works()
        for page, statements in pages.items():
            run_page(cluster, page, statements)


main()
