#!/usr/bin/python3
"""Joined changes, MERGE and writing WITH queries beside concurrent writers."""
import os
import select
import sys
import threading

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)),
                                "..", "lib"))
import pgwire as w  # noqa: E402
from claims import claim, equal, main  # noqa: E402

MERGE = """merge into racing t using (values (1), (2)) s (id)
    on t.id = s.id and t.n < 100
    when matched and t.n >= 50 then delete
    when matched then update set n = t.n + 1
    when not matched then insert values (s.id + 10, -1)"""


def reset() -> w.Conn:
    c = w.Conn()
    c.query("drop table if exists racing, wanted;"
            "create table racing (id int primary key, n int);"
            "create table wanted (n int);"
            "insert into racing values (1, 0), (2, 0);"
            "insert into wanted values (0), (5)")
    return c


def contents(c: w.Conn) -> dict[int, int]:
    return {int(k): int(v) for k, v in w.rows(c.query("table racing"))}


def after_waiting(other: str, statement: str, want: dict[int, int]) -> None:
    """Runs `statement` while `other` has changed row 1 and not committed."""
    for begin, end in ("", ""), ("begin;", ";commit"):
        holder, c = reset(), w.Conn()
        holder.query("begin;" + other)
        c.send(w.message("Q", w.string(begin + statement + end)))
        # The result is the same if the statement starts only after the commit.
        equal(select.select([c.sock], [], [], 0.1)[0], [], "it did not wait")
        holder.query("commit")
        equal(w.error(c.until_ready()), {})
        equal(contents(c), want, begin + statement)


def sets(n: int) -> str:
    return "update racing set n = %d where id = 1" % n


@claim
def update_from_computes_with_the_newest_row() -> None:
    after_waiting(sets(7), "update racing set n = racing.n + g "
                  "from generate_series(3, 3) g", {1: 10, 2: 3})


@claim
def a_changed_row_must_still_join() -> None:
    for statement in ("delete from racing r using wanted w where r.n = w.n",
                      "delete from racing where n in (select n from wanted)"):
        after_waiting(sets(7), statement, {1: 7})
        after_waiting(sets(0), statement, {})


@claim
def merge_chooses_its_action_again() -> None:
    after_waiting(sets(7), MERGE, {1: 8, 2: 1})
    after_waiting(sets(50), MERGE, {2: 1})
    after_waiting(sets(100), MERGE, {1: 100, 2: 1, 11: -1})
    after_waiting("delete from racing where id = 1", MERGE, {2: 1, 11: -1})


@claim
def merge_finds_target_rows_without_a_source_again() -> None:
    if b"skaidb" not in w.rows(w.Conn().query("select version()"))[0][0]:
        return  # PostgreSQL 15 lacks BY SOURCE
    by_source = " when not matched by source then update set n = -t.n"
    after_waiting(sets(100), MERGE + by_source, {1: -100, 2: 1, 11: -1})
    alone = MERGE.replace("(1), ", "") + by_source
    after_waiting(sets(7), alone, {1: -7, 2: 1})
    after_waiting("delete from racing where id = 1", alone, {2: 1})


@claim
def a_writing_with_query_returns_what_it_wrote() -> None:
    after_waiting(sets(7), "with d as (delete from racing returning *) "
                  "insert into racing select id + 10, n from d",
                  {11: 7, 12: 0})


@claim
def concurrent_statements_lose_no_update() -> None:
    statements = (
        "merge into racing using (values (1)) s (k) on id = k "
        "when matched then update set n = n + 1",
        "update racing r set n = r.n + 1 from wanted where id = 1",
        "with u as (update racing set n = n + 1 where id = 1) select 1",
        "update racing set n = n + 1 where id = 1 returning n + 1")
    c, errors = reset(), []

    def work(sql: str) -> None:
        own = w.Conn()
        errors.extend([w.error(own.query(sql)) for _ in range(25)])

    threads = [threading.Thread(target=work, args=(s,)) for s in statements]
    for t in threads:
        t.start()
    for t in threads:
        t.join()
    equal([e for e in errors if e], [])
    equal(contents(c), {1: 100, 2: 0})


@claim
def a_result_that_cannot_be_sent_commits_nothing() -> None:
    c = reset()
    c.query("drop table if exists kanji; create table kanji (t text);"
            "set client_encoding = latin1")
    got = c.query("insert into kanji values (chr(26085)) returning t")
    equal(w.error(got)["C"], "22P05")
    equal(w.rows(c.query("select count(*) from kanji")), [[b"0"]])


main()
