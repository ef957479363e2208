#!/usr/bin/python3
"""What a statement does with rows that another transaction has changed or moved."""
import os
import sys
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from typing import Any, Callable

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)),
                                "..", "lib"))
from claims import claim, equal, main, wait_for  # noqa: E402
from sessions import Later, connect, one  # noqa: E402

A, B = connect(), connect()
A.autocommit = B.autocommit = True
BLOCKED = f"select pg_blocking_pids({one(B, 'select pg_backend_pid()')}) <> '{{}}'"
# Before that, a statement may still be trying to get all its rows at once.
WAITED = BLOCKED + (" and exists (select from pg_locks where not granted"
                    " and waitstart < clock_timestamp() - interval '60 ms')")
ROWS = "delete from rck; insert into rck values (1, 1, 0), (2, 2, 0)"
SNAPSHOT = "begin isolation level repeatable read; select from rck"


def run(c, sql):
    c.cursor().execute(sql)


def result(later):
    return later.error.pgcode if later.end() else later.rows


def create(more=""):
    run(A, "rollback")
    run(B, "rollback")
    run(A, "drop table if exists rck, rck_other cascade")
    run(A, f"create table rck (id int primary key, tag int, n int) {more}")


def behind(change, sql):
    """Runs sql on B, which has to wait until A commits the change."""
    run(A, "begin; " + change)
    later = Later(B, sql)
    wait_for(lambda: one(A, BLOCKED), 20, sql)
    run(A, "commit")
    got = result(later)
    run(B, "commit")
    return got


def after(begin, change, sql):
    """Runs sql in a block of B that began before A's change."""
    run(A, ROWS)
    run(B, begin)
    run(A, change)
    got = result(Later(B, sql))
    run(B, "rollback")
    return got


def move(*pairs):
    return "".join(f"update rck set id = {to} where id = {at};" for at, to in pairs)


@claim
def a_waiter_tests_a_joined_subquery_again():
    create()
    run(A, "create table rck_other (id int primary key); insert into rck_other"
        " select generate_series(1, 5000); analyze rck_other")
    sql = ("select tag, n from rck where id = 1 and n < 9"
           " and tag in (select id from rck_other) for update")
    for change, wanted in ("n = 5", [(1, 5)]), ("n = 9", []), ("tag = -1", []):
        run(A, ROWS)
        equal(behind(f"update rck set {change} where id = 1", sql), wanted, change)


@claim
def a_sort_continues_when_its_first_rows_are_locked_or_deleted():
    create()
    run(A, "insert into rck select g, -g / 7, 0 from generate_series(1, 5000) g;"
        " analyze rck")
    sql = "select id from rck order by tag, -id limit 2 for update"
    run(A, "begin; select from rck where id > 4800 for update")
    equal(result(Later(B, sql + " skip locked")), [(4800,), (4799,)])
    run(A, "rollback")
    equal(behind("delete from rck where id between 4700 and 4999", sql),
          [(5000,), (4699,)])


@claim
def a_waiter_follows_its_row_and_no_other():
    create()
    for change, wanted in (
            (move((1, 5), (5, 6)), [(6,)]),
            (move((1, 9), (2, 1), (9, 2)), [(2,)]),
            (move((1, 5)) + "insert into rck values (1, 1, 0)", [(5,)]),
            (move((1, 5)) + "savepoint s;" + move((5, 6)) + "rollback to s", [(5,)]),
            (move((1, 5)) + "delete from rck; insert into rck values (5, 1, 0)", []),
            ("delete from rck where id = 1; update rck set id = 1, tag = 1", []),
            ("delete from rck; insert into rck values (1, 1, 0), (5, 1, 0)", []),
            (move((1, 5), (5, 1)), [(1,)]),
            (move((1, 1)), [(1,)]),
            ("delete from rck; insert into rck values (5, 1, 0)", [])):
        for sql in ("update rck set n = 1 where tag = 1 returning id",
                    "begin; declare c cursor for select id from rck where tag = 1"
                    " for update; fetch all c"):
            run(A, ROWS)
            equal(behind(change, sql), wanted, f"{sql} behind {change}")


@claim
def a_waiter_by_key_does_not_mix_a_new_match_with_an_old_subquery():
    create()
    other = "(select tag from rck where id = 2)"
    for sql in (f"update rck set n = {other} where id = 1 and tag > 9 returning n",
                "delete from rck r where id = 1 and tag >"
                " (select tag from rck where id = r.id + 1) returning n",
                f"delete from rck where id = 1 and tag > {other} returning n"):
        run(A, ROWS)
        run(A, "begin; update rck set tag = tag + 10")
        later = Later(B, "begin;" + sql)
        wait_for(lambda: not later.thread.is_alive() or one(A, BLOCKED), 20, sql)
        run(A, "commit")
        equal([n for n, in result(later) if n != 12], [], sql)
        run(B, "commit")
    run(A, ROWS)
    equal(behind("update rck set n = 5",
                 f"begin; update rck set n = n + {other} where id = 1 returning n"),
          [(7,)])


@claim
def a_waiter_by_key_does_not_mix_a_new_row_with_an_old_function_result():
    create()
    run(A, "create or replace function rck_tag(k int) returns int stable language"
           " plpgsql as 'begin return (select tag from rck where id = k); end'")
    replace = "delete from rck; insert into rck values (1, 11, 0), (2, 12, 0)"
    for other in ("rck_tag(2)", "rck_tag(id + 1)",
                  "(select tag from rck where id = 2)"):
        sql = f"begin; update rck set n = n + {other} where id = 1 %s returning n"
        for change, more in (("update rck set tag = tag + 10", "and tag < 9"),
                             (replace, "")):
            run(A, ROWS)
            equal([n for n, in behind(change, sql % more) if n != 12], [], sql % more)
        run(A, ROWS)
        equal(behind("update rck set n = 5", sql % ""), [(7,)], sql)
    run(A, "drop function rck_tag")


@claim
def a_waiter_skips_a_row_that_was_deleted_and_inserted_again() -> None:
    create("; create unique index on rck (tag) where n >= 0")
    third = connect()
    third.autocommit = True
    delete, insert = "delete from rck where id = 2", "insert into rck values (2, 2, 0)"
    update = "update rck set n = n + 1 where id = 2"
    keys = "id in (1, 2)"
    for unique in True, False:
        for changes, wanted in (([delete, insert], [(1,)]),
                                ([f"{delete}; {insert}", update], [(1,)]),
                                ([update, update], [(1,), (2,)])):
            for sql in ("update rck set n = 9 returning id",
                        f"delete from rck where {keys} returning id",
                        f"begin; update rck set n = 9 where {keys} returning id",
                        f"begin; delete from rck where {keys} and"
                        " n < (select sum(tag) from rck) and"
                        " id in (1, (select max(id) from rck)) returning id",
                        "begin; select id from rck order by id for key share"):
                run(A, ROWS)
                run(A, "begin; select from rck where id = 1 for update")
                later = Later(B, sql)
                wait_for(lambda: one(A, WAITED), 20, sql)
                for change in changes:
                    run(third, change)
                run(A, "commit")
                equal(sorted(result(later)), wanted, f"{sql} behind {changes}")
                run(B, "commit")
        if unique:
            create()
    third.close()


@claim
def a_locking_cursor_tells_many_updates_from_a_new_row() -> None:
    create()
    updates = "begin; update rck set n = n + 1; commit;" * 40
    for rest in "id = 1 for update", "id = 1 for key share", "tag = 1 for key share":
        begin = f"begin; declare c cursor for select id from rck where {rest}"
        equal(after(begin, updates, "fetch c"), [(1,)], rest)
        equal(after(begin, f"{ROWS}; {updates}", "fetch c"), [], rest)


@claim
def a_waiter_for_several_keys_follows_rows_that_exchange_them() -> None:
    create()
    sql = "begin; update rck set n = n + 1 where id in (1, 2, 3) returning tag, n"
    for change in move((1, 9), (2, 1), (9, 2)), move((2, 3), (1, 2)), move((1, 3)):
        run(A, ROWS)
        equal(sorted(behind(change, sql)), [(1, 1), (2, 1)], change)


@claim
def rows_that_exchange_keys_are_each_updated_once():
    create()
    for sql in ("begin; update rck set n = n + tag",
                "update rck set n = n + k from (values (1), (2), (1)) s (k)"
                " where tag = k"):
        run(A, ROWS)
        equal(behind(move((1, 9), (2, 1), (9, 2)), sql), None)
        equal(one(A, "select array_agg(n order by id) from rck"), [2, 1], sql)


@claim
def a_row_may_move_within_a_list_of_keys():
    create()
    run(A, ROWS)
    equal(behind(move((2, 0)),
                 "begin; delete from rck where id in (0, 2) returning id"), [(0,)])


@claim
def a_waiter_finds_its_row_after_many_keys_changed():
    create()
    run(A, "insert into rck select g, g, 0 from generate_series(1, 600) g")
    equal(behind("update rck set id = -id",
                 "begin; delete from rck where tag = 7 returning id"), [(-7,)])


@claim
def a_statement_on_a_partition_tells_moved_from_deleted():
    create("partition by list (id); create table rck_rest partition of rck default;"
           "create table rck_1 partition of rck for values in (1)")
    for sql in ("delete from rck_1 where id = 1 returning n",
                "begin; select n from rck_1 where id = 1 for update"):
        for change, wanted in (move((1, 5)), "40001"), ("delete from rck", []):
            run(A, ROWS)
            equal(behind(change, sql), wanted, f"{sql} behind {change}")


@claim
def a_row_that_a_subquery_locked_is_updated_in_its_newest_version():
    create()
    run(A, ROWS)
    equal(behind("update rck set n = 1",
                 "begin; update rck set n = n + 1 where tag in"
                 " (select tag from rck where tag = 1 for update) returning n"), [(2,)])


@claim
def an_upsert_that_assigns_the_key_excludes_key_share():
    create()
    run(A, ROWS)
    equal(behind("insert into rck values (1) on conflict (id) do update set id = 1",
                 "select n from rck where id = 1 for key share"), [(0,)])


@claim
def current_of_follows_a_key_that_the_transaction_changed():
    create()
    equal(after("begin; declare c cursor for select from rck where tag = 1; fetch c",
                "select", "update rck set id = 5 where current of c;"
                "delete from rck where current of c returning id"), [(5,)])


@claim
def current_of_accepts_concurrent_updates():
    begin = "begin; declare c cursor for select from rck where tag = 1; fetch c"
    update = "update rck set n = n + 10 where current of c returning n;"
    add = "update rck set n = n + 1 where id = 1;"
    for more in ("", "partition by list (id);"
                 "create table rck_all partition of rck default"):
        create(more)
        for theirs, own, n in ((add, "", 11), (f"begin; {add} commit;" * 3, update, 23),
                               (add, add, 12),
                               ("select from rck for update;"
                                "insert into rck values (3)", "", 10)):
            equal(after(begin, theirs, own + update), [(n,)], theirs + own)
        run(B, begin)
        equal(behind(add, update), [(11,)])
        equal(after(begin.replace(";", " isolation level repeatable read;", 1),
                    add, update), "40001")


@claim
def a_loop_that_exits_leaves_later_rows_unlocked():
    create()
    run(A, "insert into rck select generate_series(1, 30)")
    run(B, "begin; do $$declare r record; begin for r in select id from rck"
        " for update skip locked loop exit; end loop; end$$")
    equal(one(A, "select count(*) from (select from rck for update skip locked) s"), 20)
    run(B, "rollback")


@claim
def current_of_never_reaches_a_row_that_took_the_key():
    create("; alter table rck add wide text")
    begin = "begin; declare c cursor for select from rck where tag = 1; fetch c"
    delete = "delete from rck where current of c returning id"
    move, take = (f"update rck set id = {k} where tag = {t};"
                  for k, t in ((3, 1), (1, 2)))
    for theirs, own in ((move + take, ""), (move, take), (move, ""), (ROWS, ""),
                        (ROWS + "; update rck set wide = repeat('x', 3000000)", ""),
                        (f"begin; {ROWS}; commit; update rck set n = 1", ""),
                        ("begin; delete from rck; commit;" + ROWS, ""),
                        ("update rck set id = id - 1", ""),
                        (move + take, "update rck set n = 1;")):
        equal(after(begin, theirs, own + delete), "40001", theirs + own)
    create()  # With a forwarding record for the key, a deletion gives 40001 too.
    equal(after(begin, "delete from rck", delete), [])


@claim
def a_row_deleted_after_the_snapshot_is_a_conflict_on_every_path():
    create("; create trigger same before update on rck for each row"
           " execute function suppress_redundant_updates_trigger();"
           "create or replace function rck_look() returns trigger language plpgsql"
           " as 'begin perform from rck; return old; end';"
           "create trigger look before delete on rck for each row"
           " execute function rck_look()")
    for sql in ("delete from rck", "update rck set n = n",
                "merge into rck using (select) s on true when matched then delete",
                "select from rck for update skip locked",
                "declare c cursor for select from rck; fetch c;"
                " delete from rck where current of c",
                "insert into rck values (1, 1, 1); delete from rck where id = 1"):
        equal(after(SNAPSHOT, "delete from rck", sql), "40001", sql)


@claim
def a_duplicate_that_a_serializable_query_missed_is_a_conflict():
    create("; create unique index on rck (tag);"
           "create table rck_other (k int unique deferrable initially deferred)")
    begin = "begin isolation level serializable; select "
    for query, row, wanted in (("max(id) from rck", "3, 4", "40001"),
                               ("from rck where tag = 3", "4, 3", "40001"),
                               ("", "3, 4", "23505")):
        equal(after(begin + query,
                    f"{begin}{query}; insert into rck values (3, 3); end",
                    f"insert into rck values ({row})"), wanted, query)
    equal(after(begin + "from rck", "select", "insert into rck values (1)"), "23505")
    begin, insert = begin + "from rck_other;", "insert into rck_other values (1); end"
    equal(after(begin, begin + insert, insert), "40001")


@claim
def constraints_respect_the_snapshot():
    create("; create unique index on rck (tag); create table rck_other"
           " (k int references rck on delete cascade deferrable)")
    child = "insert into rck_other values "
    for change, sql, wanted in (
            ("insert into rck values (3)", child + "(3)", "23503"),
            ("insert into rck values (3)",
             f"set constraints all deferred; {child} (3); commit", "23503"),
            ("delete from rck", child + "(1)", "40001"),
            ("update rck set n = 1", child + "(1); commit", None),
            (ROWS, child + "(1)", "40001"),
            (f"begin; delete from rck; commit; begin; {ROWS}; commit;"
             " update rck set n = 1", child + "(1)", "40001"),
            ("begin; update rck set n = 1; commit;" * 3, child + "(1); commit", None),
            ("update rck set tag = tag", child + "(1); commit", None),
            ("update rck set tag = -tag", child + "(1)", "40001"),
            ("update rck set tag = null",
             f"set constraints all deferred; {child} (1); commit", "40001"),
            (child + "(1)", "delete from rck", "40001"),
            ("update rck set n = 1",
             "insert into rck values (3, 1) on conflict do nothing", "40001")):
        equal(after(SNAPSHOT, change, sql), wanted, f"{sql} after {change}")
    run(A, "alter table rck_other add tag int references rck (tag)")
    for change, wanted in ("update rck set n = 1", None), (move((1, 5)), "40001"):
        equal(after(SNAPSHOT, change, child + "(null, 1)"), wanted, change)


@claim
def an_error_outside_a_block_comes_from_the_newest_version():
    create("; alter table rck add unique (tag), add check (n >= 0);"
           "create table rck_other (k int references rck)")
    old = "id = 1 and n = 0"
    for sql, error, rows in (
            (f"delete from rck where {old} returning id", "23503", []),
            ("merge into rck using (select) s on id = 1"
             " when matched and n = 0 then delete", "23503", None),
            (f"update rck set id = 2 where {old} returning id", "23505", []),
            (f"update rck set tag = 2 where {old} returning -id", "23505", []),
            ("update rck set n = n where id = 1 returning 1 / n", "22012", [(1,)]),
            ("insert into rck values (1) on conflict (id)"
             " do update set n = rck.n - 1 returning n", "23514", [(0,)])):
        run(A, f"delete from rck_other; {ROWS}; insert into rck_other values (1)")
        equal(behind("update rck set n = 0", sql), error, sql)
        equal(behind("update rck set n = 1", sql), rows, sql)


@claim
def a_statement_that_fails_without_contention_runs_once():
    create("; create sequence rck_runs owned by rck.n")
    run(A, ROWS)
    equal(result(Later(B, "update rck set id = 2, n = nextval('rck_runs')"
                       " where id = 1")), "23505")
    equal(one(B, "select currval('rck_runs')"), 1)


@claim
def a_row_that_a_trigger_skipped_stays_locked():
    create("; create trigger same before update on rck for each row"
           " execute function suppress_redundant_updates_trigger()")
    run(A, ROWS)
    for where, wanted in (("id = 1", [(2,)]), ("tag = 1", [(2,)]),
                          ("id = 1 and n = 9", [(1,), (2,)])):
        run(A, f"begin; update rck set n = n where {where}")
        equal(result(Later(B, "select id from rck order by id for update skip locked")),
              wanted, where)
        run(A, "rollback")


UPSERT = ("insert into rck values ({}, 1, 0) on conflict (tag)"
          " do update set n = rck.n + 1 returning tag")
RACERS, RACES = 6, 10


@claim
def a_trigger_that_keeps_its_row_passes_key_share_only_at_level_11() -> None:
    create("; create or replace function rck_keep() returns trigger language plpgsql"
           " as 'begin perform from rck; return null; end'; create trigger keep"
           " before delete on rck for each row execute function rck_keep();"
           "insert into rck values (1, 1, 0)")
    run(A, "begin; select from rck for key share")
    for level, wanted in ("11", None), ("current", "55P03"):
        run(B, f"begin; set local skaidb.compatibility_level = '{level}';"
            "set local lock_timeout = 200")
        equal(result(Later(B, "delete from rck where n = 0")), wanted, level)
        run(B, "rollback")
    run(A, "rollback; drop function rck_keep cascade")


@claim
def a_check_waits_for_an_uncommitted_parent_only_at_level_11() -> None:
    create("; create table rck_other (id int references rck)")
    begin = "begin; set local skaidb.compatibility_level = '{}'"
    run(B, begin.format(11))
    equal(behind("insert into rck values (1)", "insert into rck_other values (1)"),
          None)
    run(A, "begin; insert into rck values (2)")
    run(B, begin.format("current"))
    equal(result(Later(B, "insert into rck_other values (1), (2)")), "23503")


def create_with_serial(more: str = "") -> None:
    create("; create unique index on rck (tag); create sequence rck_id start 100"
           " owned by rck.id; alter table rck alter id set default nextval('rck_id');"
           + more)


def race(step: Callable[[Any, int], None]) -> None:
    """Calls step(connection, unused key) in several sessions at once."""
    def racer(number: int) -> None:
        with closing(connect()) as c:
            c.autocommit = True
            for i in range(RACES):
                step(c, (number + 1) * RACES + i)

    create_with_serial()
    run(A, ROWS)
    with ThreadPoolExecutor(RACERS) as pool:
        list(pool.map(racer, range(RACERS)))


@claim
def racing_upserts_spare_a_row_that_has_lost_their_value() -> None:
    def step(c: Any, key: int) -> None:
        equal(one(c, UPSERT.format(key)), 1)
        run(c, "update rck set tag = -id where tag = 1")

    race(step)


@claim
def racing_upserts_inside_and_outside_blocks_do_not_deadlock() -> None:
    forms = UPSERT, f"begin; {UPSERT}; commit"
    race(lambda c, key: run(c, forms[key % 2].format(key)))
    equal(one(A, "select n from rck where id = 1"), RACERS * RACES)


def upsert(values: str, more: str = "") -> str:
    return (f"insert into rck (tag, n) values {values} on conflict (tag)"
            f" do update set n = rck.n + 1 {more}")


@claim
def an_upsert_that_waits_for_a_row_leaves_its_value_to_the_holder() -> None:
    create_with_serial()
    for sql in ("begin;" + upsert("(1, 0)"), upsert("(1, 0)", "where rck.n < 9"),
                "begin;" + upsert("(1, 0), (2, 0), (3, 0)"),
                upsert("(1, 0), (2, 0), (3, 0)", "where rck.n < 9")):
        for then, n in (("delete from rck where id = 1", 0),
                        ("update rck set tag = 7 where id = 1", 0),
                        (upsert("(1, 0)"), 7),
                        (upsert("(3, 0)") + ";" + upsert("(2, 0), (1, 0)"), 7)):
            run(A, ROWS)
            run(A, "begin; update rck set n = 5 where id = 1")
            later = Later(B, sql)
            wait_for(lambda: one(A, WAITED), 20, sql)
            run(A, then + "; commit")
            equal(result(later), None, f"{sql} behind {then}")
            run(B, "commit")
            equal(one(A, "select n from rck where tag = 1"), n, f"{sql} behind {then}")


@claim
def an_upsert_that_waits_for_one_value_holds_no_other() -> None:
    create_with_serial()
    run(A, ROWS)
    run(A, "begin; update rck set n = 5 where id = 1;" + upsert("(2, 0)"))
    later = Later(B, "begin;" + upsert("(1, 0), (2, 0)"))
    wait_for(lambda: one(A, WAITED), 20, "the upsert waits")
    run(A, "delete from rck where id = 1; commit")
    equal(result(later), None)
    run(B, "commit")
    equal(one(A, "select array_agg(n order by tag) from rck"), [0, 2])


@claim
def an_upsert_keeps_only_the_locks_that_it_has_reason_to_keep() -> None:
    create_with_serial("alter table rck add held bool"
                       " default pg_try_advisory_xact_lock(81)")
    run(A, "insert into rck values (1, 1, 0, null), (2, 2, 0, null)")
    run(B, "begin; select from rck where id = 2 for update")
    run(A, "begin; update rck set n = 5 where id = 1")
    later = Later(B, upsert("(1, 0)"))
    wait_for(lambda: one(A, WAITED), 20, "the upsert waits")
    run(A, "update rck set tag = 7 where id = 1; commit")
    equal(result(later), None)
    equal(one(A, "select pg_try_advisory_xact_lock(81)"), False)
    equal(result(Later(A, "select id from rck for update skip locked")), [(1,)])
    run(B, "commit")


@claim
def a_statement_outside_a_block_holds_no_later_row_while_it_waits() -> None:
    """B's rows come in descending order. So C, which has the first of them, can
    still take the second after B has waited for that one."""
    create_with_serial()
    with closing(connect()) as c:
        c.autocommit = True
        waits_for_c = (f"select {one(c, 'select pg_backend_pid()')} = any("
                       f"pg_blocking_pids({one(B, 'select pg_backend_pid()')}))")
        for sql, take in (
                (upsert("(2, 0), (1, 0)"), "select from rck where id = {} for update"),
                ("insert into rck values (12), (11)",
                 "insert into rck values (10 + {})")):
            run(A, ROWS)
            run(A, "begin;" + take.format(1))
            run(c, "begin;" + take.format(2))
            later = Later(B, sql)
            wait_for(lambda: one(A, WAITED), 20, sql)
            run(A, "rollback")
            wait_for(lambda: one(A, f"{waits_for_c} and ({WAITED})"), 20, sql)
            run(c, take.format(1) + "; rollback")
            equal(result(later), None, sql)


PARTITIONS = ("partition by hash (id);" + ";".join(
    f"create table rck_{i} partition of rck for values with (modulus 3, remainder {i})"
    for i in range(3)))


def first_wait(sql: str) -> Later:
    later = Later(B, sql)
    wait_for(lambda: one(A, WAITED), 20, sql)
    return later


@claim
def do_nothing_inserts_a_row_that_was_deleted_while_it_waited() -> None:
    """In the long statement, the awaited key and the row are in different batches."""
    for more, atomic in ("", "on"), (PARTITIONS, "on"), ("", "off"):
        create(more)
        run(B, f"set skaidb.statement_atomicity = {atomic}")
        for rows in ("values (7), (1)",
                     "select generate_series(7, 50100) union all select 1"):
            run(A, ROWS)
            run(A, "begin; insert into rck values (7)")
            later = first_wait(f"insert into rck {rows} on conflict do nothing")
            run(A, "delete from rck where id in (1, 7); commit")
            equal(result(later), None, rows)
            equal(one(A, "select count(*) from rck where id in (1, 7)"), 2, rows)
    run(B, "reset skaidb.statement_atomicity")


@claim
def an_insert_that_waits_holds_its_earlier_keys_and_no_later_one() -> None:
    for more, frame, rows, clause in (
            ("", "{}", 3, ""), ("", "{}", 3, "on conflict do nothing"),
            (PARTITIONS, "begin; {}; commit", 600, ""),
            (PARTITIONS, "begin; {}; commit", 600, "on conflict do nothing")):
        create(more)
        run(A, "insert into rck values (0)")
        run(A, f"begin; insert into rck values ({rows - 1})")
        later = first_wait(frame.format(
            f"insert into rck select generate_series({rows}, {int(not clause)}, -1) "
            + clause))
        with closing(connect()) as c:
            run(c, "set lock_timeout = '10s'")
            run(c, f"insert into rck select generate_series(1, {rows - 2})")
            run(c, "set lock_timeout = 50")
            equal(result(Later(c, f"insert into rck values ({rows})")), "55P03", clause)
            c.rollback()
        run(A, "rollback")
        equal(result(later), None, clause)


@claim
def a_large_statement_that_waits_holds_the_lower_keys_and_no_higher_one() -> None:
    create("; create index on rck (tag); create table rck_other as"
           " select generate_series(1, 3000) as id;"
           "insert into rck select id, -id, 0 from rck_other")
    for sql in ("update rck set n = n + 1", "delete from rck where tag < 0",
                "update rck set n = 1 from rck_other o where o.id = rck.id",
                "merge into rck using rck_other o on o.id = rck.id"
                " when matched then delete", "select from rck for update"):
        run(A, "begin; select from rck where id = 1500 for update")
        later = first_wait("begin; " + sql)
        equal(result(Later(A, "select min(id), count(*) from"
                           " (select id from rck for update skip locked) free")),
              [(1500, 1501)], sql)
        run(A, "rollback")
        equal(later.end(), None, sql)
        equal(one(B, "select count(*) from rck where n = 0"), 3000 * ("for" in sql))
        run(B, "rollback")


@claim
def an_attempt_at_a_row_that_is_not_awaited_closes_no_cycle() -> None:
    """B searches for a deadlock each second, while A passes B's row again and again."""
    create()
    run(A, ROWS)
    run(A, "begin; select from rck where id = 1 for update")
    run(B, "begin; select from rck where id = 2 for update")
    later = Later(B, "select id from rck where id = 1 for update")
    passes = ("insert into rck values (2) on conflict do nothing;"
              "do 'begin insert into rck values (2);"
              " exception when unique_violation then end';") * 10
    searched = WAITED.replace("60 ms", "4500 ms")
    wait_for(lambda: one(A, passes + searched) or not later.thread.is_alive(), 60,
             "B has searched four times", pause=0)
    run(A, "commit")
    equal(result(later), [(1,)])
    run(B, "commit")


@claim
def racing_upserts_do_not_deadlock_with_deletes() -> None:
    def step(c: Any, key: int) -> None:
        run(c, ("{}", "begin; {}; commit",
                "begin; update rck set n = 0 where tag = 1;"
                "delete from rck where tag = 1; commit")[key % 3]
            .format(UPSERT.format(key)))

    race(step)


@claim
def racing_batches_of_upserts_do_not_deadlock() -> None:
    def step(c: Any, key: int) -> None:
        tags = [1 + (key + i * 3) % 7 for i in range(4)]
        sql = upsert(",".join(f"({tag}, 1)" for tag in sorted(tags)))
        run(c, f"begin; {sql}; commit" if key % 2 else sql)

    race(step)
    equal(one(A, "select sum(n) from rck"), 4 * RACERS * RACES)


main()
