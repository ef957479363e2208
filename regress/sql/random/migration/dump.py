"""Compares the servers' dumps, and the rows after each server has restored its own."""
import re
import subprocess

from .database import COPY_DATA, PATIENCE
from .kinds import Difference, compare

HEADER = re.compile(r"^--\n-- (?:Data for )?Name: (.*); Type: (.*); Schema: (.*);"
                    r" Owner: .*\n--\n", re.M)
NOISE = re.compile(r"^(--.*|\\(un)?restrict .*|SET default_table.*)\n", re.M)
VIEW = re.compile(r"(.*? AS\n)(.*?)((?:\n  WITH [A-Z ]*)?;(?:\n.*)?)", re.S)
ALIASES = re.compile(r':(colnames|usingClause) (<>|\(("[^"]*" ?)*\))'
                     r"|:(\w*location|stmt_len) -?\d+")
RELATIONS = """select oid::regclass from pg_class where relkind in ('r', 'v', 'm')
    and relnamespace::regnamespace::text in ('app', 'aux', 'tmp')"""


def dump(database):
    """The SQL of the script's objects by type, schema and name, in the dump's order."""
    command = ["pg_dump", "-p", str(database.port), "-N", "public", database.name]
    text = subprocess.run(command, capture_output=True, text=True, check=True,
                          timeout=PATIENCE).stdout
    entries, pieces = {}, iter(HEADER.split(text)[1:])
    for name, kind, schema, sql in zip(pieces, pieces, pieces, pieces):
        sql = NOISE.sub("", sql).strip()
        if kind == "TABLE DATA":
            head, *rows, end = sql.split("\n")
            sql = "\n".join([head, *sorted(rows), end])
            sql = sql.replace(" FROM stdin;\n", COPY_DATA)
        if "EXTENSION" not in kind + name and kind != "DEFAULT ACL":
            entries[kind, schema, name, (kind, schema, name, False) in entries] = sql
    return entries


def restore(database, entries):
    """Replaces the script's objects. Returns the first failure as a difference."""
    got = database.clear()
    if got.error:
        return compare("drop schema", got._replace(error=None), got)
    session = database.session
    session.must("set search_path = ''; set check_function_bodies = off")
    for sql in entries.values():
        got = session.run(sql)
        if got.error:
            return compare(sql, got._replace(error=None), got)._replace(what="restore")
    return None


def unequal(theirs, ours):
    """A sequence's position depends on how far the failed statements got."""
    return [Difference("dump", key[0], theirs.get(key, ""), ours.get(key, ""))
            for key in {**theirs, **ours}
            if theirs.get(key) != ours.get(key) and key[0] != "SEQUENCE SET"]


def is_same_view(session, d):
    """Whether PostgreSQL binds both texts to one tree, apart from column aliases.
    A view in a cycle of dependencies is dumped as a RULE."""
    found = [VIEW.fullmatch(text) for text in (d.theirs, d.ours)]
    if not (d.sql.endswith(("VIEW", "RULE")) and all(found)):
        return False
    session.must("begin")
    answers = [session.run(f"""create or replace temporary view v as {view[2]};
        select ev_action from pg_rewrite where ev_class = 'v'::regclass""")
               for view in found]
    session.must("rollback")
    return not any(got.error for got in answers) and 1 == len({
        (view[1], view[3], ALIASES.sub("", got.rows[0][0].decode()))
        for view, got in zip(found, answers)})


def differences(postgres, skaidb):
    if postgres.session.state != "I":
        return
    theirs = dump(postgres)
    try:
        ours = dump(skaidb)
    except subprocess.CalledProcessError as e:
        yield Difference("pg_dump", "", "ok",
                         e.stderr.split("\n")[0].split("ERROR:  ")[-1])
        return
    if restore(postgres, theirs):
        # As when a row violates a domain's NOT VALID constraint.
        yield from (d for d in unequal(theirs, ours)
                    if d.sql == "TABLE DATA" or not (d.theirs and d.ours))
        return
    if failed := restore(skaidb, ours):
        yield failed
        return
    for name, in postgres.session.must(RELATIONS).rows:
        sql = f"select * from {name.decode()}"
        yield compare(sql, postgres.session.run(sql), skaidb.session.run(sql))
    if texts := unequal(theirs, ours):
        # PostgreSQL decides whether two texts have the same meaning.
        theirs = dump(postgres)
        if failed := restore(postgres, ours):
            yield failed._replace(what="restore into PostgreSQL")
        else:
            yield from ([d for d in unequal(theirs, dump(postgres))
                         if not is_same_view(postgres.session, d)]
                        or [texts[0]._replace(what="spelling")])
