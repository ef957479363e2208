#!/usr/bin/python3
"""RESTORE DATABASE and RESTORE TABLE in a running cluster."""
import contextlib
import os
import re
import shutil
import subprocess
import tempfile
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from lib import TOP, main
from claims import check, claim, equal, wait_for
from manual_lib import Psql, blocks
from restored import Restored, Source
from s3_lib import MockS3

import psycopg2

LEVEL8 = Path(TOP, "regress/upgrade/level8")
scratch = tempfile.TemporaryDirectory(prefix="skaidb-restore.")
ARCHIVE = os.path.join(scratch.name, "archive")
cluster = None


def before():
    global cluster
    if not cluster:
        cluster = Source(3, 2, groups=4, archive=ARCHIVE, archive_interval="100ms")


class Database:
    def __init__(self, name, port=None):
        self.name, self.port = name, port or cluster.port
        self.notices = ""

    def connect(self, **more):
        c = psycopg2.connect(host="127.0.0.1", port=self.port, user="postgres",
                             dbname=self.name, **more)
        c.autocommit = True
        return contextlib.closing(c)

    def __call__(self, sql, *args, **more):
        with self.connect(**more) as c:
            cursor = c.cursor()
            cursor.execute(sql, args or None)
            self.notices = "".join(c.notices)
            return cursor.fetchall() if cursor.description else None

    def fails(self, sqlstate, sql, *args, **more):
        try:
            self(sql, *args, **more)
        except psycopg2.Error as e:
            return equal(e.pgcode, sqlstate, "%s: %s" % (sql, e))
        check(False, "no error:", sql)

    def reported(self, *texts):
        for text in texts:
            check(text in self.notices, text, "is not in", self.notices)

    def run(self, *command):
        done = subprocess.run(
            [*command, "-h", "127.0.0.1", "-p", str(self.port), "-U", "postgres",
             "-d", self.name], stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
            encoding="utf-8", env={**os.environ, "PGCLIENTENCODING": "UTF8"})
        equal(done.returncode, 0, done.stdout[-2000:])
        return done.stdout.splitlines()

    def dump(self, *options):
        """The lines are sorted, because rows come in any order. A restored sequence
        continues after the values that were reserved."""
        return sorted(x for x in self.run("pg_dump", *options)
                      if not re.match(r"\\(un)?restrict|SELECT pg_catalog.setval", x))

    def answers(self):
        """Leaves out a new row's serial key, for the same reason."""
        return [re.sub(r"(?<=Failing row contains \()\d+", "", x)
                for x in self.run("psql", "-X", "-f", LEVEL8 / "verify.sql")]


def same_lines(got, want):
    check(got == want, "these lines differ:",
          [x[:200] for x in sorted(set(got) ^ set(want))][:20])


def new_database(name, sql="select"):
    cluster.query("create database " + name)
    Database(name)(sql)
    return Database(name)


def back_up(db):
    path = tempfile.mkdtemp(dir=scratch.name)
    db("backup to %s", path)
    return path


def archived_time():
    time = cluster.query("select clock_timestamp()::text")[0][0]
    wait_for(lambda: cluster.query("select 1 from skaidb.backups where kind = "
                                   "'archive' and as_of > %s", (time,)),
             60, "the archive reaches " + time)
    return time


def check_embedded_ids(db):
    for n in range(1, 41):
        equal(db("select n from hashed where k = %s", "{%s}" % ",".join(["mid"] * n)),
              [(n,)], "a row of a hash partition")
    equal(db("select ship from listed where k = '{poor,mid}'"), [(1,)])
    equal(db("table signals"), [(True,)])
    equal(db("table summary"), [("high", "mid", "ship", "high", 192000)])
    equal(db("set enable_seqscan = off; select count(*) from nested where "
             "late @> '{high}' union all select count(*) from nested where "
             "(k).g = 'mid' and (k).more <> '{poor}' union all select count(*) from "
             "nested where ms = array[[('mid', '{}', 'ship_pkey')::mark]]"),
          [(3,), (1,), (1,)])
    db.fails("23505", "insert into nested (k) values ('(mid,,)')")
    db.fails("23505", "insert into nested (k, r) values ('(,,)', '[poor,mid]')")
    db.fails("23505", "insert into scroll (plain) select plain from scroll")
    db.fails("23503", "delete from nested")
    db.fails("P0001", "update nested set d = default")
    db("insert into nested_child table nested_child")


@claim
def a_database_of_every_kind_of_object_equals_its_copy():
    admin = Database("postgres")
    for script in LEVEL8 / "load.sql", Path(__file__).with_suffix(".sql"):
        admin.run("psql", "-X", "-v", "ON_ERROR_STOP=1", "-f", script)
    admin.run("psql", "-X", "-f", LEVEL8 / "change.sql")
    want = admin.dump("--exclude-table-data=hashed*")
    admin("restore database postgres from %s as of system time %s as first",
          ARCHIVE, archived_time())
    equal(admin.notices, "")
    admin("restore database first from %s as second", back_up(admin))
    Database("first")("truncate scroll; update ticket set fare = 0")
    admin("drop database first with (force)")
    admin("create database third template second")
    Database("second")("drop schema public, office cascade")
    copy = Database("third")
    same_lines(copy.dump("--exclude-table-data=hashed*"), want)
    equal(admin("select count(*) from pg_db_role_setting where setdatabase <> 0 and "
                "setrole = 'purser'::regrole"), [(2,)])
    same_lines(copy.answers(), admin.answers())
    admin("drop schema public, office cascade; create schema public")
    check_embedded_ids(copy)
    equal(admin("repair cluster")[0][2], 0, "replicas that differ")


@claim
def files_of_the_previous_release_are_restored_with_their_missing_roles():
    old = Path(tempfile.mkdtemp(dir=scratch.name))
    subprocess.run(["tar", "-C", old, "-xf", LEVEL8 / "three-nodes.tar.xz",
                    "./backup", "./archive", "./time"], check=True)
    # A dump names the sharding of the tables that differ from the server's default.
    with (Restored(str(old / "backup")) as offline,
          Source(0, groups=1, sharding="hash", locale="C") as server):
        want = Database("postgres", offline.port).dump()
        admin = Database("postgres", server.port)
        admin("restore database postgres from %s as a", str(old / "backup"))
        admin.reported('role "crew" did not exist', 'role "auditor" did not exist')
        equal(admin("select rolcanlogin, rolbypassrls from pg_roles where rolname = "
                    "'auditor'"), [(False, False)])
        admin("restore database postgres from %s as b as of system time %s",
              str(old / "archive"), (old / "time").read_text())
        for name in "ab":
            same_lines(Database(name, server.port).dump(), want)
        admin("restore table stage from %s", str(old / "archive"))
        equal(admin("select max(n) from stage"), [(2,)])


SHOP = """
create type state as enum ('open', 'paid');
create table customer (id int primary key);
create function touch() returns trigger language plpgsql as
    $$ begin new.note := 'touched'; return new; end $$;
create table orders (id serial primary key, customer int references customer,
    state state default 'open', note text check (note <> ''), code text unique,
    follows int references orders);
create index by_state on orders (state) where state = 'paid';
create trigger touch before update on orders for each row execute function touch();
create table item (id int references orders);
create view paid as select id from orders where state = 'paid';
create table log (day int primary key, s state check (day > 0))
    partition by range (day);
create table log_1 partition of log for values from (1) to (9);
create index on log (s);
insert into log values (1, 'paid');
insert into customer values (1);
insert into orders (customer, state, code) values (1, 'paid', 'a'), (1, 'open', 'b');
"""


@claim
def a_table_comes_with_its_parts_and_the_rest_is_reported():
    db = new_database("parts", SHOP)
    path = back_up(db)
    db.fails("42P07", "restore table orders from %s", path)
    equal(db("restore table orders from %s as old", path)[0][2:], (1, 2))
    db.reported("view public.paid was not", "item_id_fkey on table public.item was not",
                "FOREIGN KEY (customer) REFERENCES public.customer(id)", '"by_state_1"')
    equal(db("table old except table orders"), [])
    db("drop table orders cascade")
    equal(db("insert into old default values returning id > 2"), [(True,)])
    equal(db("update old set id = id where code = 'a' returning note"), [("touched",)])
    db.fails("23505", "insert into old (code) values ('b')")
    db.fails("23503", "insert into old (follows) values (0)")
    db("create schema aside")
    db("restore table public.log from %s as aside.log2", path)
    equal(db("select tableoid::regclass from aside.log2"), [("aside.log2_1",)])
    db("restore table log_1 from %s as alone", path)
    db.reported("is not attached")
    db("insert into alone values (99); drop index alone_s_idx; "
       "alter table alone drop constraint log_day_check")


@claim
def a_table_uses_or_brings_the_objects_that_it_needs():
    db = new_database("needs", SHOP + "create policy p on log as restrictive using "
                      "(day in (table customer))")
    path = back_up(db)
    restore = "restore table needs.public.orders from %s"
    empty = new_database("empty", "drop schema public")
    empty(restore, path)
    empty.reported("restored type public.state", "restored function public.touch()")
    empty.fails("42704", "restore table needs.public.log from %s", path)
    wider = new_database("wider", "create type state as enum ('a', 'open', 'paid')")
    wider(restore, path)
    for copy in empty, wider:
        equal(copy("set enable_seqscan = off; "
                   "select code from orders where state = 'paid'"), [("a",)])
        equal(copy("insert into orders default values returning state"), [("open",)])
    other = new_database("other", "create type state as enum ('paid', 'open')")
    other.fails("42804", restore, path)


@claim
def a_table_does_not_use_the_namesakes_of_another_role():
    objects = {
        "schema app": "",
        "type mood": "as enum ('ok')",
        "domain size": "as int",
        "sequence numbers": "",
        "collation plain": "(locale = 'C')",
        "function twice(int)": "returns int immutable return $1 * 2",
        "function note()":
            "returns trigger language plpgsql as 'begin return new; end'",
        "operator ===": "(leftarg = int, rightarg = int, function = int4eq)",
        "text search configuration words": "(copy = simple)",
        "table allowed": "(k int)",
    }
    as_role = ("grant all on schema public to public;"
               "grant all on database {0} to {1}; set role {1};")
    Database("postgres")("create role author; create role squatter")
    definitions = "".join("create %s %s;" % o for o in objects.items())
    db = new_database("owned", as_role.format("owned", "author") + definitions + """
        create table app.t (m mood, s size, n int default nextval('numbers'),
          c text collate plain, d int default twice(1) check (d === 2),
          v tsvector default to_tsvector('words', 'a'));
        create trigger note before insert on app.t for each row execute function note();
        create policy p on app.t using (n in (table allowed));
        insert into app.t default values""")
    path = back_up(db)
    restore = "restore table owned.app.t from %s as copy"
    other = new_database("squatted")
    for definition in objects.items():
        other(as_role.format("squatted", "squatter") + "create %s %s" % definition)
        other.fails("42501", restore + " -- " + definition[0], path)
        other("drop owned by squatter")
    other(as_role.format("squatted", "author") + definitions)
    db("reassign owned by author to squatter")  # the same objects as in the backup
    for target in other, db:
        target(restore, path)
        equal(target("select d from app.copy"), [(2,)])


@claim
def pins_stay_only_where_their_nodes_exist():
    db = new_database("pins", "create table t (k int) with (nodes = 'skai2,skai3');"
                      "insert into t select generate_series(1, 50)")
    path = back_up(db)
    db("restore table t from %s as u", path)
    check("skai3" in "".join(db.dump("-s", "-t", "u")), "the copy is not pinned")
    with Source(0, groups=1, slots="4") as server:
        far = Database("postgres", server.port)
        far("restore table pins.public.t from %s", path)
        far.reported("replication = 2")
        equal(far("select sum(k) from t"), [(1275,)])


@claim
def uncommitted_schema_changes_are_not_restored():
    db = new_database("busy", "create table t as select 1 a, 2 b")
    want = db.dump()
    with db.connect() as c:
        c.cursor().execute("begin; alter table t drop b, add c serial; "
                           "create table u (); create index on t (a)")
        db("restore database busy from %s as calm", back_up(db))
    same_lines(Database("calm").dump(), want)


@claim
def a_schema_change_is_restored_from_the_moment_that_its_rows_commit():
    """The catalog shows the change only a few milliseconds later."""
    db = new_database("moment", "create table t (a int)")
    (early,), = db("select %s::timestamptz", archived_time())
    db("alter table t add b int; insert into t values (1, 2)")
    (late,), = db("select %s::timestamptz", archived_time())
    while (late - early).total_seconds() > 0.0002:
        time = early + (late - early) / 2
        db("restore table t from %s as of system time %s as u", ARCHIVE, time)
        rows = db("table u")
        check(rows in ([], [(1, 2)]), "the rows:", rows)
        if not rows:
            db.fails("42703", "select b from u")
        early, late = (early, time) if rows else (time, late)
        db("drop table u")


@claim
def a_table_is_restored_from_s3():
    with MockS3() as s3, Source(0, groups=1, **s3.settings()) as server:
        db = Database("postgres", server.port)
        db("create table t as select 7")
        db("backup to %s", s3.url("monday"))
        db("restore table t from %s as u", s3.url("monday"))
        equal(db("table u"), [(7,)])


@claim
def no_routine_of_the_backup_runs_as_the_superuser():
    db = new_database("code", """
        create type e as enum ('a');
        create function f(e) returns e immutable language plpgsql as
            $$ begin raise notice 'called'; return $1; end $$;
        create table t (k e check (f(k) = k)) partition by hash (f(k));
        create table u (k e) partition by hash ((array[f(k)]));
        create table t_0 partition of t for values with (modulus 1, remainder 0);
        create table u_0 partition of u for values with (modulus 1, remainder 0);
        insert into t values ('a'); insert into u table t""")
    path = back_up(db)
    equal(db("restore table t from %s as t2", path)[0][3], 1)
    equal(db.notices, "")
    db.fails("0A000", "restore table u from %s as u2", path)


@claim
def mistakes_get_clear_errors():
    db = new_database("errors", "create table t as select 1; create view v as table t;"
                      "create role visitor")
    path = back_up(db)
    for sqlstate, sql in [
            ("42P04", "database errors from %s"), ("3D000", "database x from %s"),
            ("42P01", "table x from %s"), ("42809", "table v from %s as w"),
            ("3F000", "table t from %s as x.t"), ("42601", "database a.b from %s"),
            ("0A000", "table t from %s as pg_temp.t"), ("42601", "table t from %s as"),
            ("22023", "table t from %s as of system time '2001-01-01'"),
            ("22023", "table t from %s as of system time 'infinity'"),
            ("25001", "table t from %s as u; select")]:
        db.fails(sqlstate, "restore " + sql, path)
    restore = "restore table t from %s as u"
    db.fails("58P01", restore, path + ".missing")
    db.fails("42501", restore, path, options="-c role=visitor")
    db.fails("25006", restore, path, options="-c default_transaction_read_only=on")
    damaged = shutil.copytree(path, path + ".damaged")
    # The restore reads only the table's own file, which is one of these.
    for file in Path(damaged).glob("rows-*"):
        file.write_bytes(file.read_bytes()[:40].ljust(file.stat().st_size, b"\0"))
    db.fails("XX001", restore, damaged)
    db(restore, path)


@claim
def a_long_restore_is_invisible_and_small_and_can_be_ended():
    db = new_database("big", "create table t (k int primary key, v text)")
    db("insert into t select g, repeat(md5(g::text), 60) "
       "from generate_series(1, 50000) g")
    time, gateway = archived_time(), cluster.gateways[1]
    restore = "restore table t from '%s' as of system time '%s' as u" % (ARCHIVE, time)
    far = Database("big", cluster.port + 1)

    def name_is_held():
        try:
            db("begin; set lock_timeout = 20; create view u as select; rollback")
        except psycopg2.errors.LockNotAvailable:
            return True

    for sqlstate in "57014", None:
        with far.connect() as c, ThreadPoolExecutor() as pool:
            running = pool.submit(c.cursor().execute, restore)
            wait_for(name_is_held, 60, "the restore creates its table")
            far("update t set v = v where k = 1; create table x (); drop table x")
            db.fails("42P01", "table u")
            (c.cancel if sqlstate else gateway.kill)()
            equal(running.exception().pgcode, sqlstate)
        db.fails("42P01", "table u")
    gateway.start()
    cluster.wait_works()
    idle = gateway.status_kb("VmHWM")
    far(restore)
    equal(db("select count(*), sum(length(v)) from u"), [(50000, 96000000)])
    if "san" not in os.environ.get("SKAIDB_VARIANT", ""):
        grown = gateway.status_kb("VmHWM") - idle
        check(grown < 80000, "the gateway grew by", grown, "kB")
    cluster.query("drop database big with (force)")


@claim
def the_manual_brings_back_a_dropped_table_and_database():
    db = new_database("shop", SHOP)
    want, time = db.dump(), archived_time()

    def follow(page, words, database):
        block, = [text for _, text in blocks(page) if words in text]
        block = re.sub("SYSTEM TIME '[^']*'", "SYSTEM TIME '%s'" % time, block)
        with Psql(cluster.port, database, cluster.dir) as psql:
            psql.run(block.replace("/backups/archive", ARCHIVE))

    follow("restore-online", "AS shop_before", "shop")
    equal(db("select count(*) from orders_before"), [(2,)])
    db("drop table orders cascade")
    follow("recovery", "RESTORE TABLE", "shop")
    db("alter table orders add foreign key (customer) references customer(id)")
    same_lines(db.dump("-t", "orders"), Database("shop_before").dump("-t", "orders"))
    cluster.query("drop database shop with (force)")
    follow("recovery", "RESTORE DATABASE", "postgres")
    same_lines(db.dump(), want)


main(before)
