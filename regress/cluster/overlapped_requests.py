#!/usr/bin/python3
"""Checks which requests everyday statements send. The trace lists them in the
order of sending, so a draw that follows its row's lock has overlapped with it."""

import collections
import contextlib
import os
from typing import Any, Iterator
from unittest.mock import patch

from lib import Cluster, main
from claims import check, claim, equal, wait_for
from sessions import Later

import psycopg2

cluster: Any = None
DRAW = "ask for the sequence at"
LOCK, READ, COMMIT = "lock at", "read from", "commit by"
PROPOSE = "propose to"
LEVELS = ("read committed", "repeatable read", "serializable")


def before() -> None:
    global cluster
    if cluster is None:
        with patch.dict(os.environ, SKAIDB_FAST_PATH_ATTACHED_DRAW="on"):
            cluster = Cluster(nodes=1, gateways=2, groups=1)
        cluster.wait_works()


@contextlib.contextmanager
def session(setup: str = "", gateway: int = 0) -> Iterator[Any]:
    with contextlib.closing(cluster.connect(gateway)) as c:
        c.notices = collections.deque()
        cur = c.cursor()
        cur.execute(setup + "; set skaidb.trace = on")
        yield cur


def trace(cur: Any, sql: str) -> list[str]:
    cur.connection.notices.clear()
    cur.execute(sql)
    lines = (n.partition("trace: ")[2] for n in cur.connection.notices)
    return [line.partition(" node")[0] for line in lines]


def sends(cur: Any, sql: str, *expected: str) -> None:
    """Repeats the statements, because predictions need earlier runs. Requests
    for snapshots and statistics do not count."""
    for n in range(1, 60):
        sent = [r for r in trace(cur, sql.format(n=n)) if not r.startswith("send ")]
        if sent == list(expected):
            break
    equal(sent, list(expected), sql)


def code_of(cur: Any, sql: str) -> str | None:
    try:
        cur.execute(sql)
    except psycopg2.Error as e:
        return e.pgcode
    return None


@claim
def the_trace_has_the_requests_of_background_fibers() -> None:
    with session("create sequence s") as cur:
        sends(cur, "select nextval('s')", DRAW)
        manager = "ask the lock manager at"
        sends(cur, "begin; select pg_advisory_xact_lock(1); commit", manager, manager)
        sends(cur, "select pg_advisory_xact_lock(1)", manager, manager)
        sends(cur, "begin; notify news; commit", *["notify gateways through"] * 2)


@claim
def an_insert_locks_once_and_while_it_draws() -> None:
    schema = """
        create table maker (id int primary key);
        create table toy (id int generated always as identity primary key,
                          maker int references maker, code float8 unique);
        insert into maker values (1)"""
    with session(schema) as cur:
        for level in LEVELS:
            for rows in "(1, random())", "(1, random()), (1, random())":
                insert = f"insert into toy (maker, code) values {rows} returning id"
                sql = f"begin isolation level {level}; {insert}; commit"
                sends(cur, sql, LOCK, DRAW, COMMIT)


@claim
def a_trigger_locks_while_it_draws() -> None:
    schema = """
        create table page (id int primary key, n int);
        create table edit (id bigserial primary key, was int);
        create function log_edit() returns trigger language plpgsql as
            $$ begin insert into edit (was) values (old.n); return null; end $$;
        create trigger log after update on page
            for each row execute function log_edit();
        insert into page values (1, 0)"""
    with session(schema) as cur:
        sends(cur, "update page set n = {n} where id = 1", LOCK, LOCK, DRAW, COMMIT)


@claim
def an_upsert_finds_its_conflict_while_it_draws() -> None:
    with session(
        "create table word (id serial primary key, w text unique, n int default 1)"
    ) as cur:
        sql = """insert into word (w) values ('a')
                 on conflict (w) do update set n = word.n + 1"""
        sends(cur, sql, READ, DRAW, READ, PROPOSE)
        sends(cur, f"begin; {sql}; commit", LOCK, DRAW, LOCK, COMMIT)
        cur.execute("select id, n = currval('word_id_seq') from word")
        equal(cur.fetchall(), [(1, True)])


@claim
def a_wrong_prediction_changes_no_value_error_or_wait() -> None:
    insert = "insert into ticket default values returning id"
    with session("create table ticket (id serial primary key)") as cur, session(
        "set lock_timeout = '20s'", gateway=1
    ) as other:

        def predicted() -> int:
            sends(cur, f"begin; {insert}; commit", LOCK, DRAW, COMMIT)
            cur.execute("begin; select lastval() + 1")
            return cur.fetchone()[0]

        key = predicted()
        other.execute("select nextval('ticket_id_seq')")
        cur.execute(insert)
        check(cur.fetchone()[0] > other.fetchone()[0])
        other.execute(f"insert into ticket values ({key})")
        cur.execute("commit")

        other.execute(f"insert into ticket values ({predicted()})")
        equal(code_of(cur, insert), "23505")
        cur.execute("rollback")

        for hold in "", "alter sequence ticket_id_seq restart 5000":
            key = predicted()
            rival = f"insert into ticket values ({key})"
            other.execute("begin;" + (hold or rival))
            waiter = Later(cur.connection, insert)
            check(waiter.waits(), "the INSERT does not wait")
            other.execute(rival + "; commit" if hold else "rollback")
            equal((waiter.end(), waiter.rows), (None, [(5000 if hold else key,)]))
            cur.execute("commit")


def value_of(cur: Any, sql: str) -> Any:
    cur.execute(sql)
    return cur.fetchone()[0]


@claim
def an_insert_draws_with_its_first_request() -> None:
    schema = """
        create table plain (id serial primary key, n int);
        create table logged (id int generated always as identity, n int);
        create table stamped (id serial primary key, n int);
        create function stamp() returns trigger language plpgsql as
            $$ begin new.n := new.id; return new; end $$;
        create trigger stamp before insert on stamped
            for each row execute function stamp();
        create table parted (id serial primary key, n int) partition by range (id);
        create table parted_rest partition of parted default;
        create table guarded (id serial primary key, n int);
        alter table guarded enable row level security;
        create policy positive on guarded using (id > 0);
        create role clerk;
        grant all on all tables in schema public to clerk;
        grant all on all sequences in schema public to clerk;
        prepare add as insert into plain (n) values ($1)"""
    with session(schema) as cur:
        cur.execute("set role clerk")
        for sql in (
            "execute add (1)",
            "insert into logged default values",
            "insert into plain values (default, random())",
            "insert into plain values (nextval('plain_id_seq'))",
        ):
            sends(cur, sql, PROPOSE)
        for table in "plain", "stamped", "parted", "guarded":
            insert = f"insert into {table} (n) values (1), (2) returning id"
            for begin, end, *requests in (
                ("", "", PROPOSE),
                ("begin;", "; commit", LOCK, DRAW, COMMIT),
            ):
                if table == "guarded":  # its policy hides the trace
                    cur.execute(f"select nextval('{table}_id_seq');" * 40)
                else:
                    sends(cur, begin + insert + end, *requests)
                taken = cluster.query(f"select nextval('{table}_id_seq')", gateway=1)
                last = taken[0][0] + 2
                cur.execute(begin + insert)
                equal(cur.fetchall(), [(last - 1,), (last,)])
                equal(value_of(cur, f"{end}; select lastval()"), last)
            rows = 4 if table == "guarded" else last - 2
            equal(value_of(cur, f"select count(*) from {table}"), rows)
        equal(value_of(cur, "select bool_and(n = id) from stamped"), True)


@claim
def a_restart_for_other_values_is_not_observable() -> None:
    schema = """
        create sequence side;
        create table note (id serial primary key, how text, x float8,
                           check (how <> 'check' or id % 1000 = 1));
        create function act() returns trigger language plpgsql as $$ begin
            if new.how = 'notice' then raise notice 'key %', new.id;
            elsif new.how = 'stop word' then new.x := numnode(to_tsquery(
                'english', left('the', new.id)));
            elsif new.how = 'error' then raise 'key %', new.id;
            elsif new.how = 'skip' then return null;
            elsif new.how = 'draw' then new.x := nextval('side');
            end if;
            return new; end $$;
        create trigger act before insert on note
            for each row execute function act()"""
    insert = "insert into note (how, x) values ('%s', %s) returning x"
    with session(schema) as cur:
        first_random = value_of(cur, "select setseed(0); select random()")
        cases = [
            ("check", "1", [(1,)], 0),
            ("random", "random()", [(first_random,)], 0),
            ("notice", "1", [(1,)], 1),
            ("stop word", "1", [(0,)], 1),
            ("skip", "1", [], 0),
            ("draw", "0", [(1,)], 0),
            ("earlier draw", "nextval('side')", [(2,)], 0),
            ("error", "1", None, 0),
        ]
        for i, (how, x, rows, n_notices) in enumerate(cases, 1):
            sends(cur, insert % ("", 0), PROPOSE)
            key = value_of(cur, f"select setval('note_id_seq', {i}000), setseed(0)") + 1
            cur.connection.notices.clear()
            try:
                cur.execute(insert % (how, x))
                equal(cur.fetchall(), rows, how)
            except psycopg2.Error as e:
                equal((rows, e.diag.message_primary), (None, f"key {key}"))
            notices = [n for n in cur.connection.notices if "trace: " not in n]
            equal(len(notices), n_notices, how)
            check(how != "notice" or f"key {key}" in notices[0])
            cur.execute("select currval('note_id_seq'), nextval('note_id_seq')")
            equal(cur.fetchall(), [(key, key + 1)], how)


@claim
def a_draw_with_the_commit_keeps_errors_and_waits() -> None:
    insert = "insert into stub default values returning id"
    with session("create table stub (id smallserial primary key)") as cur, session(
        gateway=1
    ) as other:

        def predicted() -> int:
            sends(cur, insert, PROPOSE)
            return cur.fetchone()[0] + 1

        key = predicted()
        other.execute(f"insert into stub values ({key})")
        equal(code_of(cur, insert), "23505")
        equal(value_of(cur, insert), key + 1)

        for hold in "", "alter sequence stub_id_seq restart 5000":
            key = predicted()
            other.execute("begin;" + (hold or f"insert into stub values ({key})"))
            waiter = Later(cur.connection, insert)
            check(waiter.waits(), "the INSERT does not wait")
            other.execute("commit" if hold else "rollback")
            equal((waiter.end(), waiter.rows), (None, [(5000 if hold else key,)]))

        key = predicted()
        other.execute("select setval('stub_id_seq', 32767)")
        equal(code_of(cur, insert), "2200H")
        equal(value_of(cur, "select lastval()"), key - 1)


@claim
def by_default_a_silent_node_leaves_the_outcome_of_an_insert_known() -> None:
    insert = "insert into stub default values returning id"
    with patch.dict(os.environ, SKAIDB_STORAGE_STATEMENT_TIMEOUT_SECS="3"):
        plain = Cluster(nodes=1, gateways=1, groups=1)
    with plain:
        plain.wait_works()
        with contextlib.closing(plain.connect()) as c:
            cur = c.cursor()
            cur.execute("create table stub (id serial primary key)")
            last = [value_of(cur, insert) for _ in range(40)][-1]
            plain.nodes[0].pause()
            code = code_of(cur, insert)
            check(code in ("57P03", "57014"), code)
            equal(value_of(cur, "select lastval()"), last)


@claim
def a_row_is_locked_once() -> None:
    schema = """
        create table task (id int primary key, n int);
        insert into task values (1, 0), (2, 0)"""
    with session(schema) as cur:
        first = "select id from task order by id limit 1 for update skip locked"
        pop = f"update task set n = n + 1 where id = ({first})"
        for sql in pop, *(f"begin isolation level {x}; {pop}; commit" for x in LEVELS):
            wait_for(lambda: trace(cur, sql).count(LOCK) == 1, 10, sql)


@claim
def a_locked_row_that_is_newer_than_the_snapshot_is_a_conflict() -> None:
    schema = """
        create table seat (id int primary key, n int);
        create table guest (seat int references seat);
        insert into seat values (1, 0)"""
    with session(schema) as cur:
        cur.execute("begin isolation level repeatable read; select from guest")
        cluster.query("update seat set n = 1")
        cur.execute("insert into guest values (1)")
        equal(code_of(cur, "update seat set n = 2 where id = 1"), "40001")


@claim
def a_join_reads_known_keys_together() -> None:
    schema = """
        create table shop (s int primary key, x int);
        create table till (s int, t int, y int, primary key (s, t));
        insert into shop values (1, 10); insert into till values (1, 2, 20)"""
    with session(schema) as cur:
        join = "select x, y from shop join till using (s) where s = 1 and t = %d"
        check("send COUNTS_GET to" not in trace(cur, join % 2))
        for key, rows in (2, [(10, 20)]), (3, []):
            sends(cur, join % key, READ)
            equal(cur.fetchall(), rows)
        cur.execute("begin; update till set y = 21;" + join % 2)
        equal(cur.fetchall(), [(10, 21)])


@claim
def the_search_for_orphans_accompanies_the_first_child() -> None:
    schema = """
        create table cart (id int primary key);
        create table item (cart int references cart, n int, primary key (cart, n))
        """
    with session(schema) as cur:
        one = "begin; insert into cart values (1); insert into item values (1, 1)"
        cur.execute(one + "; insert into item values (1, 2); rollback")
        equal(trace(cur, one).count("scan at"), 1)
        equal(trace(cur, "insert into item values (1, 2)"), [])
        sends(cur, "rollback;" + one, LOCK, LOCK)


@claim
def a_cascade_across_groups_watches_early_and_opens_no_transaction() -> None:
    with Cluster(nodes=1, gateways=1, groups=4, sharding="hash") as split:
        split.wait_works()
        with contextlib.closing(split.connect()) as c:
            cur = c.cursor()
            cur.execute("""
                create table tree (id int primary key);
                create table leaf (id int primary key,
                                   tree int references tree on delete cascade);
                set skaidb.trace = on""")

            def is_short() -> bool:
                cur.execute("insert into tree values (1)")
                cur.execute("insert into leaf select generate_series(1, 20), 1")
                cur.execute("select from tree, leaf")
                sent = trace(cur, "delete from tree where id = 1")
                return (
                    sent[:2] == [READ, "watch parent keys at"]
                    and sent.count(sent[1]) == 1
                    and "open a transaction at" not in sent
                )

            wait_for(is_short, 20, "a delete with one early WATCH")
        equal(split.query("select id from leaf"), [])


main(before)
