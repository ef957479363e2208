#!/usr/bin/python3
"""The system catalogs in a transaction's snapshot, and pg_dump beside migrations."""
import itertools
import re
import subprocess
import tempfile
import threading
from concurrent.futures import ThreadPoolExecutor

from lib import PG_BIN, Cluster, main
from claims import check, claim, equal
from replication_lib import Database, Postgres

SCHEMA = """
create schema east; create schema west;
create type mood as enum ('sad', 'ok');
create type pair as (m mood, n int);
create domain price as int check (value > 0);
create function twice(price) returns int immutable return $1 * 2;
create function nothing() returns trigger language plpgsql as 'begin return new; end';
create table east.t (id int primary key); create table west.t (id int primary key);
create table item (id serial primary key, a text, b text default 'b', m mood default
    'ok', p pair, cost price check (twice(cost) < 99), home regclass);
create table line (id int primary key, item int references item);
create table bare ();
create table log (id int) partition by range (id);
create table old partition of log for values from (0) to (10);
create table new (id int);
create index by_a on item (lower(a)) where m = 'sad';
create view names as select a, twice(cost) from item;
create trigger watch before update of a on item for each row execute function nothing();
create policy mine on item using (b = current_user);
create statistics both_ on a, b from item;
comment on table item is 'first';
insert into east.t values (1); insert into west.t values (2);
insert into item values (default, 'x', 'y', 'sad', '(ok,1)', 3, 'names'),
    (default, 'x', 'z', 'ok', null, 4, null);
insert into line values (1, 1); insert into bare default values;
insert into log values (1); insert into new values (11)
"""
HARMLESS = (
    "create table later (id int); create view v as table later",
    "delete from item where id = 2; create unique index on item (a)",
    "alter table item add c int; update item set c = 1;"
    " alter table item alter c set not null",
    "alter table item alter b set default 'c'; comment on table item is 'second'",
    "alter view names rename to labels; alter function twice rename to double",
    "alter type mood rename value 'sad' to 'blue'; alter type mood rename to temper",
    "alter type pair rename attribute n to o; alter type pair add attribute p int",
    "alter domain price rename to amount",
    "alter table log detach partition old;"
    " alter table log attach partition new for values from (10) to (20)",
    "drop index by_a; drop policy mine on item; drop statistics both_",
    "alter table line drop constraint line_item_fkey; insert into line values (2, 9)",
    "drop function double, nothing cascade; grant select on item to public",
)
DESTRUCTIVE = (
    "alter schema east rename to x; alter schema west rename to east;"
    " alter schema x rename to west",
    "alter table old rename to x; alter table new rename to old;"
    " alter table x rename to new",
    "alter table item rename a to x; alter table item rename b to a;"
    " alter table item rename x to b",
    "drop table new; create table new (id int)",
    "drop table new; create view new as select 5 id",
    "truncate line",
    "alter type pair drop attribute n",
    "alter table new alter id type text using 'n' || id",
    "alter table new drop id; alter table new add id int",
    "alter table bare add id int default 1",
    "alter sequence item_id_seq minvalue -9 restart -9",
    "drop sequence item_id_seq cascade; create sequence item_id_seq",
    "drop table log",
)
REPEATABLE = "begin isolation level repeatable read"
shared = {}
numbers = itertools.count()


def sessions():
    """One at each gateway, in a new database."""
    if not shared:
        shared["cluster"] = Cluster(groups=1)
    port = shared["cluster"].port
    first = Database([port]).fresh("d%d" % next(numbers))
    return first, Database([port + 1], first.name)


def run(program, *arguments):
    done = subprocess.run([PG_BIN + program, *arguments], capture_output=True,
                          text=True, check=False, timeout=120)
    done.stdout = re.sub(r"(?m)^\\(un)?restrict .*$", "", done.stdout)
    return done


def dump(db, *options):
    done = run("pg_dump", db.conninfo(), *options)
    equal(done.stderr, "")
    return done.stdout


def export(db):
    db(REPEATABLE)
    return db.one("select pg_export_snapshot()")


@claim
def a_dump_has_the_definitions_of_its_snapshot():
    here, there = sessions()
    here(SCHEMA)
    before, snapshot = dump(here), export(here)
    there(*HARMLESS)
    equal(dump(there, "--snapshot", snapshot), before)
    with tempfile.TemporaryDirectory() as top:
        dump(there, "--snapshot", snapshot, "-j2", "-Fd", "-f", top + "/d")
        copy = there.fresh("copy")
        equal(run("pg_restore", "-d", copy.conninfo(), top + "/d").stderr, "")
    equal(dump(copy), before)


@claim
def a_dump_whose_rows_are_gone_fails():
    for migration, name in [(m, "pg_dump") for m in DESTRUCTIVE] + [
            (DESTRUCTIVE[0], "nightly")]:
        here, there = sessions()
        here(SCHEMA)
        snapshot = export(here)
        there(migration)
        done = run("pg_dump", there.conninfo() + " application_name=" + name,
                   "--snapshot", snapshot)
        check(done.returncode and re.search("too old|not exist|view", done.stderr),
              (migration, done.stderr))


@claim
def a_slot_exports_the_definitions_of_its_start():
    here, there = sessions()
    here(SCHEMA)
    before = dump(here)
    cur = here.connect(replication="database").cursor()
    cur.execute("CREATE_REPLICATION_SLOT s TEMPORARY LOGICAL pgoutput EXPORT_SNAPSHOT")
    there(*HARMLESS)
    equal(dump(there, "--snapshot", cur.fetchone()[2]), before)


def migrate_until(db, stop):
    """Each step leaves the number of the view in the table's rows."""
    for n in itertools.count():
        if stop.is_set():
            return n
        db("alter view v%d rename to v%d; update t set n = n + 1" % (n, n + 1))
        equal(db.state("alter table t add unique (n), add check (n < 0)")[:2], "23")


@claim
def dumps_beside_migrations_are_of_one_moment():
    here, there = sessions()
    here("create table t (id int primary key, n int); create view v0 as select 1",
         "insert into t values (1, 0), (2, 0)")
    stop = threading.Event()
    with ThreadPoolExecutor() as pool:
        steps = pool.submit(migrate_until, there, stop)
        try:
            dumps = [dump(here) for _ in range(10)]
        finally:
            stop.set()
    check(steps.result())
    for text in dumps:
        equal(re.findall(r"CREATE VIEW public.v(\d+)", text) * 2,
              re.findall(r"(?m)^\d\t(\d+)$", text))
        equal(re.findall("UNIQUE|CHECK", text), [])


@claim
def a_block_that_began_without_the_catalogs_leader_keeps_its_definitions():
    tables = "select relname from pg_class where relname ~ '^t_'"
    with Cluster(nodes=3, gateways=1) as three:
        three.wait_voters(3)
        cur = three.connect().cursor()
        cur.execute("create table t_early ()")
        for node in three.nodes[1:]:
            node.pause()
        cur.execute("begin isolation level repeatable read;" + tables)
        for node in three.nodes[1:]:
            node.resume()
        three.wait_works()
        three.query("alter table t_early rename to t_late")
        cur.execute(tables)
        equal(cur.fetchall(), [("t_early",)])


@claim
def a_snapshot_gives_back_no_privilege():
    here, there = sessions()
    here("create role clerk; create sequence q; select nextval('q')",
         "create type mood as enum ('ok'); create table t (m mood)",
         "alter table t enable row level security; grant select on q, t to clerk",
         "create policy p on t using (m::text = 'ok')")
    snapshot = export(here)
    there("revoke all on q from clerk; alter type mood rename value 'ok' to 'no'",
          "set role clerk; set skaidb.dump_mode = on", REPEATABLE + " read only",
          "set transaction snapshot '%s'" % snapshot, "savepoint s")
    equal(there("select last_value, has_sequence_privilege('q', 'select')"
                " from pg_sequences"), [(None, False)])
    equal(there.state("table q"), "42501")
    equal(there.state("rollback to s; table t"), "72000")


@claim
def own_changes_bring_along_what_they_depend_on():
    here, there = sessions()
    here("create table a (id int); create index on a (id); create table b ()",
         REPEATABLE, "select 1")
    there("truncate a; drop table b; create type e as enum ('x');"
          " create table c (v e); create table unseen ()")
    here("alter table a add n int; create view b as table c")
    equal(here("select relname, relkind, relnatts from pg_class"
               " where relnamespace = 'public'::regnamespace order by 1"),
          [("a", "r", 2), ("a_id_idx", "i", 1), ("b", "v", 1), ("c", "r", 1)])
    equal(here("select udt_name from information_schema.columns"
               " where table_name = 'b'"), [("e",)])
    here("rollback")


def catalog_answers(here, there, level):
    questions = (
        "select tablename from pg_tables where tablename like 't\\_%' order by 1",
        "select indexname from pg_indexes where tablename = 't_a' order by 1",
        "select column_name, column_default from information_schema.columns"
        " where table_name = 't_a' order by 1",
        "select obj_description('t_a'::regclass), 't_new'::regclass::text,"
        " pg_get_indexdef('i'::regclass)")
    here("create table t_a (id int default 1); create table t_gone ()",
         "begin isolation level " + level, "select 1")
    there("alter table t_a add n int, alter id set default 2; drop table t_gone",
          "create table t_new (); create index i on t_a (n)",
          "comment on table t_a is 'new'")
    answers = [here(q) for q in questions]
    here("savepoint s; create table t_own (); create temp table t_temp ()")
    answers += [here(q) for q in questions]
    answers.append(here("rollback to s", questions[0]))
    here("commit", "drop table t_a, t_new")
    return answers


def key_answers(here, there, level):
    races = (("insert into up values (3)", "insert into down values (3, 3)"),
             ("insert into up values (3)", "update down set up = 3"),
             ("delete from up where id = 2", "insert into down values (2, 2)"),
             ("update up set n = 1", "insert into down values (2, 2)"),
             ("insert into down values (2, 2)", "delete from up where id = 2"),
             ("insert into down values (2, 2)", "update up set id = 4 where id = 2"),
             ("delete from down", "delete from up where id = 1"))
    answers = {}
    for rule in ("", "on delete cascade on update set null", "initially deferred"):
        here("create table up (id int primary key, n int);"
             " create table down (id int primary key, up int references up %s)" % rule)
        for theirs, ours in races:
            here("delete from down; delete from up; insert into up values (1), (2);"
                 " insert into down values (1, 1)",
                 "begin isolation level " + level, "select 1")
            there(theirs)
            answers[rule, theirs, ours] = here.state(ours + "; commit")
            here("rollback")
        here("drop table up, down")
    return list(answers.items())


@claim
def catalogs_and_foreign_keys_answer_as_in_postgresql():
    ours = sessions()
    with Postgres() as server:
        theirs = server, Database(server.ports)
        equal([(level, got, wanted)
               for level in ("read committed", "repeatable read", "serializable")
               for ask in (catalog_answers, key_answers)
               for got, wanted in zip(ask(*ours, level), ask(*theirs, level))
               if got != wanted], [])


if __name__ == "__main__":
    main()
