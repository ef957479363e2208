#!/usr/bin/python3
"""Open cursors and FOR loops beside DDL, other sessions and SET."""
import os
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)),
                                "..", "lib"))
import pgwire as w  # noqa: E402
from claims import check, claim, equal, main, wait_for  # noqa: E402

FULL = os.environ.get("SKAIDB_FULL") == "1"
admin = w.Conn()


def run(c: w.Conn, sql: str) -> list:
    answer = c.query(sql)
    check(not w.error(answer), sql, w.error(answer))
    return w.rows(answer)


def numbers(c: w.Conn, sql: str) -> list:
    return [int(row[0]) for row in run(c, sql)]


def fill(table: str, rows: int, pad: int = 1, kind: str = "") -> str:
    return f"""
        create {kind} table {table} (id int primary key, n int, pad text);
        insert into {table} select g, -g, repeat('x', {pad})
            from generate_series(1, {rows}) g;
        create index {table}_n on {table} (n);"""


def unlocked(table: str) -> list:
    return numbers(
        admin, f"select id from {table} order by id for update skip locked")


@claim
def rolled_back_ddl_leaves_a_cursor_its_rows_locks_and_effects() -> None:
    c = w.Conn()
    run(c, fill("cu_lock", 4) + """create table cu_log (id int);
        create function cu_note(k int) returns int language sql
            as 'insert into cu_log values (k) returning id'""")
    run(c, """begin; declare c cursor for select id from cu_lock for update;
        declare d cursor for select cu_note(id) from cu_lock order by id;
        fetch c; fetch d; savepoint p;
        delete from cu_lock where id = 2; create table cu_other ()""")
    equal(unlocked("cu_lock"), [3, 4])
    run(c, "rollback to p")
    equal(numbers(c, "fetch 2 c"), [2, 3])
    equal(unlocked("cu_lock"), [4])
    run(c, "fetch d")
    equal(numbers(c, "table cu_log order by 1"), [1, 2])
    run(c, "rollback")


@claim
def a_loop_that_catches_failed_ddl_locks_each_row_that_it_returns() -> None:
    c = w.Conn()
    run(c, fill("cu_catch", 70))
    run(c, """begin; do $$ declare k int; begin
        for k in select id from cu_catch order by id for update loop
            begin execute 'create table cu_catch ()';
            exception when duplicate_table then null; end;
            exit when k = 11;
        end loop; end $$""")
    equal(unlocked("cu_catch"), list(range(61, 71)))
    run(c, "rollback")


@claim
def a_cursor_calls_the_body_that_its_transaction_has_replaced() -> None:
    c = w.Conn()
    define = """create or replace function cu_body(k int) returns int
        language plpgsql as 'begin return %s; end';"""
    run(c, define % "k")
    equal(numbers(c, """begin;
        declare c cursor for select cu_body(g) from generate_series(1, 3) g;
        fetch c; savepoint p; %s fetch c; rollback to p; fetch c;
        rollback""" % (define % "-k")), [1, -2, 3])
    answer = c.query("""begin;
        declare c cursor for select cu_body(g) from generate_series(1, 3) g;
        fetch c; %s alter function cu_body stable; fetch c""" % (define % "-k"))
    # PostgreSQL runs the new body. The old body's result is never right.
    check("0A000" in str(w.error(answer)) or int(w.rows(answer)[-1][0]) == -2, answer)
    run(c, "rollback")


CHANGES = ["truncate @", "drop table @", "drop index @_n",
           "alter table @ drop n", "alter table @ alter n type text",
           "alter table @ add x int default 1 check (x > 0)",
           "alter table @ rename to cu_renamed", "reindex table @",
           "create unique index on @ (n)", "grant select on @ to public"]
QUERIES = ["from @", "from @ where n < 0 order by n", "from @ for update",
           "from @ where id in (select generate_series(1, 9))"]


def read_across(c: w.Conn, setup: str, change: str, fetched: int) -> None:
    run(c, setup + "insert into cu_ddl values (6, -6)")
    seen = []
    for i, query in enumerate(QUERIES):
        query = query.replace("@", "cu_ddl")
        run(c, f"declare c{i} cursor for select -n {query}")
        seen.append(numbers(c, f"fetch {fetched} c{i}"))
    run(c, change.replace("@", "cu_ddl"))
    for i, query in enumerate(QUERIES):
        answer = c.query(f"fetch all c{i}")
        got = seen[i] + [int(row[0]) for row in w.rows(answer)]
        check(sorted(got) == [1, 2, 3, 4, 5, 6],
              setup, change, query, got, w.error(answer))
    run(c, "commit -- after " + change)
    run(c, "drop table if exists cu_ddl, cu_renamed")


@claim
def a_cursor_keeps_its_rows_when_its_transaction_changes_the_table() -> None:
    c = w.Conn()
    run(c, "set skaidb.compatibility_level = 11")  # Later programs get 55006.
    create = "begin;" + fill("cu_ddl", 5)
    setups = [(create + "commit; begin;", 0), (create, 1),
              (create + "commit; begin isolation level serializable;", 1),
              ("begin;" + fill("cu_ddl", 5, kind="temp"), 1)]
    for setup, fetched in setups if FULL else setups[:1]:
        for change in CHANGES if FULL else CHANGES[:1]:
            for step in "%s", "savepoint p; %s; rollback to p":
                read_across(c, setup, step % change, fetched)


@claim
def a_loop_that_may_set_parameters_outlasts_a_concurrent_truncate() -> None:
    c = w.Conn()
    pid = numbers(c, "select pg_backend_pid()")[0]
    # The keys are read in batches of 1,024.
    keys = ",".join(map(str, range(1, 1101)))
    cases = [(1100, 1, f"where id in ({keys})"),
             (6000, 2000, "where concat(pad) <> ''"),
             (6000, 2000, "join generate_series(1, 6000) g on id = g")]
    for rows, pad, rest in cases if FULL else cases[:1]:
        run(admin, fill("cu_gone", rows, pad) + "select pg_advisory_lock(72)")
        c.send(w.message("Q", w.string(f"""
            do $$ declare v text; seen int := 0; begin
            for v in select concat(pad) from cu_gone {rest} loop
                if seen = 0 then
                    execute 'select pg_advisory_xact_lock(72)'; end if;
                seen := seen + 1;
            end loop; assert seen = {rows}; end $$""")))
        wait_for(lambda: run(admin, f"""select 1 from pg_stat_activity
            where pid = {pid} and wait_event_type = 'Lock'"""), 60, "the loop")
        run(admin, "set local skaidb.ddl_wait = 0; truncate cu_gone")
        run(admin, "select pg_advisory_unlock(72)")
        equal(w.error(c.until_ready()).get("M"), None)
        run(admin, "drop table cu_gone")


@claim
def a_loop_keeps_the_snapshot_of_its_start_if_its_first_rows_need_no_table() -> None:
    c = w.Conn()
    pid = numbers(c, "select pg_backend_pid()")[0]
    for output in ("id", "id + random()"):
        run(admin, fill("cu_late", 100) + "select pg_advisory_lock(73)")
        c.send(w.message("Q", w.string(f"""
            do $$ declare v float8; seen int := 0; begin
            for v in select {output} from generate_series(1, 400) id
                     union all select id from cu_late loop
                perform pg_advisory_xact_lock(73);
                seen := seen + 1;
                exit when seen < 0;
            end loop; assert seen = 500; end $$""")))
        wait_for(lambda: run(admin, f"""select 1 from pg_stat_activity
            where pid = {pid} and wait_event_type = 'Lock'"""), 60, "the loop")
        run(admin, "delete from cu_late")
        run(admin, "select pg_advisory_unlock(73)")
        equal(w.error(c.until_ready()).get("M"), None)
        run(admin, "drop table cu_late")


@claim
def a_query_with_a_row_limit_keeps_that_snapshot_too() -> None:
    def execute(rows: int, before: bytes = b"") -> int:
        c.send(before + w.message("E", b"p\0" + rows.to_bytes(4, "big"))
               + w.message("S", b""))
        return len(w.rows(c.until_ready()))

    c = w.Conn()
    run(admin, fill("cu_late", 100))
    run(c, "begin")
    sql = "select generate_series(1, 400) union all select id from cu_late"
    equal(execute(5, w.message("P", b"\0" + w.string(sql) + bytes(2))
                  + w.message("B", b"p\0" + bytes(7))), 5)
    run(admin, "delete from cu_late")
    equal(execute(0), 495)
    run(c, "commit")
    run(admin, "drop table cu_late")


@claim
def loops_lock_rows_in_key_order_so_that_they_cannot_deadlock() -> None:
    # Scans sort results of up to 1,000 rows anyway.
    run(admin, fill("cu_order", 1100) + """
        create table cu_parts (like cu_order including all)
            partition by range (id);
        create table cu_part partition of cu_parts default;
        insert into cu_parts table cu_order""")
    failures = []
    for query in ("from cu_order", "from cu_order where n between -2000 and 0",
                  "from cu_order order by pad", ", concat(n) from cu_parts",
                  ", random() from cu_parts",
                  "from cu_parts where concat(pad) = 'x'",
                  ", concat(a.n) from cu_order a join cu_part using (id)"):
        if w.error(admin.query(f"""do $$ declare r record; k int := 0; begin
                for r in select id {query} for update loop
                    k := k + 1; assert r.id = k; exit when k = 40;
                end loop; assert k = 40; end $$""")):
            failures.append(query)
    equal(failures, [])


@claim
def a_filter_beside_a_search_sees_changed_parameters() -> None:
    c = w.Conn()
    run(c, fill("cu_text", 6, 3))
    run(c, "create search index cu_search on cu_text (pad)")
    run(c, """begin; set local cu.pad = 'xxx'; declare c cursor for
        select id, score() from cu_text where match(pad, 'xxx')
            and id % 1 + 3 = length(current_setting('cu.pad'))""")
    equal(len(run(c, "fetch 2 c")), 2)
    equal(run(c, "set local cu.pad = ''; fetch all c"), [])
    run(c, "rollback")


@claim
def a_loop_over_past_rows_sees_changed_parameters_or_fails() -> None:
    c = w.Conn()
    run(c, fill("cu_past", 30) + """create role cu_reader;
        grant select on cu_past to cu_reader;
        alter table cu_past enable row level security;
        create policy p on cu_past using (pad = current_setting('cu.pad'))""")
    then = run(c, "select clock_timestamp()")[0][0].decode()
    loop = f"""set cu.pad = 'x'; do $$ declare k int; seen int := 0; begin
        for k in select id from cu_past as of system time '{then}'
                where pad = current_setting('cu.pad') loop
            set cu.pad = '%s'; seen := seen + 1;
        end loop; assert seen = %d, seen; end $$"""
    run(c, loop % ("y", 10))
    run(c, "set role cu_reader")
    run(c, loop % ("x", 30))
    equal(w.error(c.query(loop % ("y", 10))).get("C"), "0A000")
    run(admin, "drop table cu_past; drop role cu_reader")


main()
