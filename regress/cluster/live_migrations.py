#!/usr/bin/python3
"""Random migrations beside READ COMMITTED clients that never retry, on two
gateways, and beside pg_dump.

MIGRATION_SECONDS sets the duration, and MIGRATION_SEED the random choices.
Clients and migrations take their tables in one order, so PostgreSQL would give
none of them an error."""
import collections
import concurrent.futures
import io
import os
import random
import re
import subprocess
import threading
import time

import psycopg2
from lib import Cluster, main
from claims import check, claim, equal

SECONDS = float(os.environ.get("MIGRATION_SECONDS", 2))
SEED = int(os.environ.get("MIGRATION_SEED", 1))
ROWS = 1500
RATES = "select g, now()::text from generate_series(1, %d) g" % ROWS
SCHEMA = """
    create table account (id int primary key, cents int not null, note text);
    insert into account select generate_series(1, 20), 0;
    create table entry (id serial, account int references account, cents int);
    create table rate (id int primary key, pad text); insert into rate {0};
    create view rates as select id from rate;
    create table tag (id int primary key, pad text); insert into tag {0};
    create materialized view report as {0};
    create table event (day int, n int) partition by list (day);
    create table today partition of event for values in (0)""".format(RATES)
INVARIANTS = """select (select sum(cents) from account) = 0,
    (select count(*) from account) = 20,
    not exists (select from account a where cents <>
        (select coalesce(sum(cents), 0) from entry where account = a.id)),
    (select count(*) = count(distinct id) from entry),
    (select count(*) from rates) = {0},
    (select count(*) from tag) = {0},
    (select count(*) from report) = {0}""".format(ROWS)

# The steps of each end with the schema that they began with.
MIGRATIONS = (
    ("alter table account add extra int default 1", "alter table account drop extra"),
    ("alter table account rename note to remark",
     "alter table account rename remark to note"),
    ("alter table account alter cents type bigint",
     "alter table account alter cents type int"),
    ("alter table account add constraint sane check (id > 0)",
     "alter table account drop constraint sane"),
    ("create index i on entry (account)", "drop index i"),
    ("create unique index concurrently u on entry (id)", "reindex index concurrently u",
     "drop index concurrently u"),
    ("begin", "alter table entry add extra int", "rollback"),
    ("alter sequence entry_id_seq increment 2",
     "alter sequence entry_id_seq increment 1"),
    ("begin", "truncate rate", "insert into rate " + RATES, "commit"),
    ("begin", "lock rate", "truncate rate", "insert into rate " + RATES, "commit"),
    ("begin", "lock event", "alter table event add constraint sane check (n > 0)",
     "commit", "alter table event drop constraint sane"),
    ("alter table event alter n set not null, alter n set default 1",
     "alter table event alter n drop not null, alter n drop default"),
    ("alter table event alter n type bigint", "alter table event alter n type int"),
    ("alter table event rename n to m", "alter table event rename m to n"),
    ("create index e on event (n)", "reindex table event", "drop index e"),
    ("create trigger same before update on event for each row"
     " execute function suppress_redundant_updates_trigger()",
     "drop trigger same on event"),
    ("grant select on event to public", "create policy p on event using (true)",
     "drop policy p on event", "revoke all on event from public"),
    ("vacuum full rate",),
    ("drop view rates; create view rates as select id from rate",),
    ("begin", "lock tag", "create table next (id int primary key, pad text)",
     "insert into next table tag",
     "drop table tag", "alter table next rename to tag", "commit"),
    ("refresh materialized view report",),
    ("create table past partition of event for values in (1)", "drop table past"),
    ("create table past (day int, n int)",
     "alter table event attach partition past for values in (1)",
     "alter table event detach partition past", "drop table past"))
last_steps = collections.deque(maxlen=8)


def rows(cur, sql):
    cur.execute(sql)
    return cur.fetchall()


def transfer(cur, rng):
    cur.execute("begin")
    equal(rows(cur, "select sum(cents) from account"), [(0,)])
    for account, cents in zip(sorted(rng.sample(range(1, 21), 2)), (7, -7)):
        cur.execute("update account set cents = cents + %s where id = %s",
                    (cents, account))
        cur.execute("insert into entry (account, cents) values (%s, %s)",
                    (account, cents))
    cur.execute("commit")


def scan(cur, rng):
    equal(len(rows(cur, "table " + rng.choice(("rate", "rates", "tag", "report")))),
          ROWS)


def browse(cur, rng):
    table = rng.choice(("rate", "tag", "report"))
    first = rows(cur, "begin; declare c cursor for table %s; fetch 10 from c" % table)
    if table != "report":
        cur.execute("update %s set pad = pad where id = %d" %
                    (table, rng.randint(1, ROWS)))
        equal(cur.rowcount, 1)
    equal(len(first + rows(cur, "fetch all c")), ROWS)
    # Each reload writes another value.
    equal(rows(cur, "select count(*), max(pad) from %s t (id, pad)" % table),
          [(ROWS, first[0][1])])
    cur.execute("commit")


def record(cur, rng):
    if rng.random() < 0.5:
        cur.copy_expert("copy event from stdin", io.StringIO("0\t1\n"))
        return
    for sql in ("begin", rng.choice(("select", "select count(*) from event")),
                "insert into event values (0, 1)", "commit"):
        cur.execute(sql)


def migrate(cur, rng):
    for sql in rng.choice(MIGRATIONS):
        last_steps.append(sql[:60])
        cur.execute(sql)


def dump(cur, rng):
    """As in PostgreSQL, a dump may fail if a change commits before it has its locks."""
    server = ["-h", "127.0.0.1", "-p", str(cluster.port + rng.randrange(2)), "-U",
              "postgres"]
    made = subprocess.run(["pg_dump", *server, "postgres"], capture_output=True)
    if made.returncode:
        check(re.search(b"too old|does not exist", made.stderr), made.stderr)
        return "failed dump"
    cur.execute("create database restored")
    loaded = subprocess.run(["psql", *server, "-XqAt", "-v", "ON_ERROR_STOP=1", "-f",
                             "-", "-c",
                             "reset search_path", "-c", INVARIANTS, "restored"],
                            input=made.stdout, capture_output=True)
    equal((loaded.stderr, loaded.stdout.split()[-1:]), (b"", [b"t|t|t|t|t|t|t"]))
    cur.execute("drop database restored with (force)")
    return None


def work(number, actions, over):
    """Returns how often each action has run."""
    rng, done = random.Random(SEED * 100 + number), collections.Counter()
    cursors = [cluster.connect(g, options="-c statement_timeout=120s").cursor()
               for g in (0, 1)]
    try:
        while not over.is_set() or not done:
            action, cur = rng.choice(actions), rng.choice(cursors)
            done[action(cur, rng) or action.__name__] += 1
            time.sleep(rng.random() / 50)
    except psycopg2.Error as e:
        check(False, action.__name__, cur.query, "failed with", e.pgcode, e, "after",
              list(last_steps))
    finally:
        over.set()
        for cur in cursors:
            cur.connection.close()
    return done


def run_beside_clients(*others):
    cluster.query("drop schema public cascade; create schema public;" + SCHEMA)
    roles = [(transfer, scan, browse, record)] * 4 + [(action,) for action in others]
    over = threading.Event()
    with concurrent.futures.ThreadPoolExecutor(len(roles)) as pool:
        workers = [pool.submit(work, i, actions, over) for i,
                   actions in enumerate(roles)]
        over.wait(SECONDS)
        over.set()
    done = sum((w.result() for w in workers), collections.Counter())
    print("#", dict(done))
    equal(cluster.query(INVARIANTS), [(True,) * 7])
    equal(cluster.query("select (select count(*) from entry), count(*) from event"),
          [(2 * done["transfer"], done["record"])])


@claim
def clients_get_no_error():
    run_beside_clients(migrate)


@claim
def every_completed_dump_restores():
    run_beside_clients(migrate, dump)
    equal(dump(cluster.connect().cursor(), random.Random(SEED)), None)


cluster = Cluster(nodes=3, gateways=2)
main()
