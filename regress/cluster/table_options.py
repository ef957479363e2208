#!/usr/bin/python3
"""Takes every descriptor of gateway/schema/table_options.c through CREATE TABLE, ALTER
TABLE, partitions and a dump."""
import pathlib
import re
import subprocess
from typing import NamedTuple

from lib import Cluster, main
from claims import check, claim, equal, wait_for

SOURCE = pathlib.Path(__file__).resolve().parents[2] / "gateway/schema/table_options.c"
COLUMNS = "(k int, at timestamptz, primary key (k, at))"
SERIES = "series_key = k"


class Example(NamedTuple):
    value: str  # as written
    shown: str  # in pg_class.reloptions
    invalid: str
    needs: str = ""  # another option
    fixed: bool = False


EXAMPLES = {
    "replication": Example("2", "2", "0"),
    "nodes": Example("'2, 1'", "skai1,skai2", "'1, 1'"),
    "zones": Example("['b', 'a']", "a,b", "'a, a'"),
    "leader_zone": Example("b", "b", "['a', 'b']"),
    "series_key": Example("k", "k", "''", fixed=True),
    "time_column": Example("at", "at", "['k', 'at']", SERIES, fixed=True),
    "retention": Example("'48 hours'", "2d", "5", SERIES),
    "ooo": Example("'10 minutes'", "10m", "'-1h'", SERIES),
    "chunk_interval": Example("'3h'", "3h", "0", SERIES, fixed=True),
    "distribute_by": Example("k", "k", "''"),
    "sharding": Example("'HASH'", "hash", "list"),
    "witness": Example("off", "false", "2", fixed=True),
}


def descriptors() -> list[str]:
    table = SOURCE.read_text().split("} options[] = {")[1].split("\n};")[0]
    return re.findall(r'\{"(\w+)",', table)


def create(table: str, *options: str, clause: str = "") -> str:
    given = ", ".join(o for o in options if o)
    return f"create table {table} {COLUMNS} {clause}" + (given and f" with ({given})")


def shown(c: Cluster, table: str) -> dict[str, str]:
    (options,), = c.query(
        "select reloptions from pg_class where relname = %s", (table,))
    return dict(o.split("=", 1) for o in options or ())


def code(c: Cluster, sql: str) -> str | None:
    return getattr(c.refusal(sql), "pgcode", None)


def check_create(c: Cluster, name: str, x: Example) -> None:
    option = f"{name} = {x.value}"
    invalid = create("bad", x.needs, f"{name} = {x.invalid}")
    check(code(c, invalid) in ("22023", "42601"), invalid)
    equal(code(c, create("bad", x.needs, "toast." + option)), "22023", "toast." + name)
    c.query(create("with_" + name, x.needs, option))
    equal(shown(c, "with_" + name).get(name), x.shown, name)
    if "series_key" not in shown(c, "with_" + name):
        c.query(create("parent", option, clause="partition by list (k)"))
        c.query("create table part partition of parent default")
        equal(shown(c, "part"), {name: x.shown}, "a partition inherits " + name)
        c.query("drop table parent")


def check_alter(c: Cluster, name: str, x: Example) -> None:
    table = "alter_" + name
    change = f"alter table {table} set ({name} = {x.value})"
    c.query(create(table, x.needs or (SERIES if name == "series_key" else "")))
    before = shown(c, table)
    if x.fixed:
        equal(code(c, change), "0A000", change)
    else:
        c.query(change)
        equal(shown(c, table), {**before, name: x.shown}, change)
        wait_for(lambda: not c.query("table skaidb.transitions"), 60, "the move ends")
        c.query(f"alter table {table} reset ({name})")
    equal(shown(c, table), before, "the default of " + name)
    c.query("drop table " + table)


@claim
def every_option_is_parsed_shown_inherited_reset_and_dumped() -> None:
    equal(descriptors(), list(EXAMPLES), "the descriptors have examples")
    with Cluster(nodes=3, gateways=1, groups=1, options=("--zones", "a,b,c")) as c:
        for name, example in EXAMPLES.items():
            check_create(c, name, example)
            check_alter(c, name, example)
        to = ["-h127.0.0.1", f"-p{c.port}", "-Upostgres"]
        dump = subprocess.check_output(["pg_dump", *to], text=True)
        before = [list(shown(c, "with_" + name).items()) for name in EXAMPLES]
        c.query("drop table " + ", ".join("with_" + name for name in EXAMPLES))
        subprocess.run(["psql", "-Xqv", "ON_ERROR_STOP=1", *to], input=dump, text=True,
                       check=True, stdout=subprocess.DEVNULL)
        for name, options in zip(EXAMPLES, before):
            equal([n for n, _ in options], [n for n in EXAMPLES if n in dict(options)])
            equal(list(shown(c, "with_" + name).items()), options, "the dump")


main()
