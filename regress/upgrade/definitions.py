"""Definitions that an earlier release has stored keep their meaning in migrations:
before the level is raised, after that, and in a restored copy."""
from claims import equal, wait_for
from lib import Cluster
from steps import NEW_LEVEL

SCHEMA = """create role clerk;
    create type span as (lo int, hi int);
    create table origin ();
    create table lot (s span check ((s).lo < (s).hi), n int check ((lot).n > 0),
        source regclass default 'origin');
    create view lows as select distinct (s).lo from lot;
    create table staff as select 1 as team;
    create function teams() returns setof staff language sql as 'table staff';
    create table memo as select generate_series(1, 2) as team;
    create policy own on memo using (team in (select team from teams()));
    create type lost as enum ();
    create table vault as select 1 as n;
    create policy broken on vault using ('lost'::regtype is not null);
    drop type lost;
    alter table memo enable row level security;
    alter table vault enable row level security;
    grant select on staff, memo, vault to clerk"""
SWAP = """alter type span rename attribute lo to was;
    alter type span rename attribute hi to lo"""


def migrate(c: Cluster, use: str) -> None:
    c.query(use + SWAP)
    c.query(use + """alter type span add attribute hi int;
        alter table lot add lot int;
        alter table origin rename to moved; create table origin ()""")
    insert = use + "insert into lot values (%s) returning source::text"
    equal(c.query(insert % "'(1,2,0)', 1"), [("moved",)])
    for wrong in "'(2,1,3)', 1", "'(1,2,0)', 0":
        equal(c.refusal(insert % wrong).pgcode, "23514")
    equal(c.query(use + "table lows"), [(1,)])
    equal(c.query(use + "set role clerk; table memo"), [(1,)])
    equal(c.refusal(use + "set role clerk; table vault").pgcode, "42704")


def convert_definitions(c: Cluster, folder: str) -> None:
    """The cluster runs the earlier release, and has no tables yet."""
    c.query(SCHEMA)
    c.query(f"backup to '{folder}/old'")
    c.stop()
    c.start()
    c.wait_works()
    equal(c.refusal(SWAP).pgcode, "0A000")
    c.query("alter table lot rename n to m; alter table staff rename team to unit")
    equal(c.query("set role clerk; table memo"), [(1,)])
    wait_for(lambda: not c.refusal(f"alter cluster set feature level {NEW_LEVEL}"),
             60, "the level is raised")
    c.query(f"backup to '{folder}/new'")
    migrate(c, "")
    for name in "old", "new":
        c.query(f"restore database postgres from '{folder}/{name}' as {name}_copy")
    wait_for(lambda: c.query("""select datname from skaidb.events where statement
        like 'a definition of policy broken %%' order by 1""")
             == [("old_copy",), ("postgres",)], 60, "the policy is reported")
    for name in "old", "new":
        migrate(c, f"use {name}_copy;")
