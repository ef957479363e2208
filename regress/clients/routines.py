#!/usr/bin/python3
"""Routines that write, as drivers and concurrent sessions see them."""
import os
import sys
import threading

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)),
                                "..", "lib"))
import pgwire as w  # noqa: E402
from claims import check, claim, equal, main, wait_for  # noqa: E402

admin = w.Conn()


def run(c: w.Conn, sql: str) -> list:
    answer = c.query(sql)
    check(not w.error(answer), sql, w.error(answer))
    return w.rows(answer)


def number(sql: str) -> int:
    return int(run(admin, sql)[0][0])


def audited(op: int) -> int:
    return number("select count(*) from rt_audit where op = %d" % op)


def state(messages: list) -> str:
    return w.error(messages).get("C")


run(admin, """
    create table rt_counter (k int primary key, n int);
    create table rt_audit (op int);
    create table rt_event (id int primary key);
    insert into rt_counter values (1, 0), (2, 0), (3, 0);
    create function rt_log(op int) returns int language plpgsql as $$ begin
        raise notice 'logged'; insert into rt_audit values (op); return 1;
    end $$;
    create function rt_count() returns trigger language plpgsql as $$ begin
        update rt_counter set n = n + 1 where k = 3; return null; end $$;
    create trigger count after insert on rt_event
        for each row execute function rt_count();
    create function rt_forever(op int) returns int language plpgsql as $$ begin
        insert into rt_audit values (op); loop perform 1; end loop; end $$;
    create function rt_deep(d int) returns int language plpgsql as $$ begin
        if d = 0 then return 0; end if;
        return (select rt_deep(d - 1) + 1 from rt_counter where k = 1); end $$;
    create procedure rt_twice(op int, inout n int) language plpgsql as $$ begin
        insert into rt_audit values (op); commit;
        insert into rt_audit values (op); n := 10 / n; end $$""")


def send(c: w.Conn, sql: str, wait_event: str = "", data: bytes = b"") -> int:
    """Returns the session's pid once the statement runs, or waits."""
    pid = int(run(c, "select pg_backend_pid()")[0][0])
    c.send(w.message("Q", w.string(sql)))
    if data:
        c.send(w.message("d", data), w.message("c"))
    wait_for(lambda: number(
        "select count(*) from pg_stat_activity where pid = %d and state = "
        "'active' and coalesce(wait_event_type, '') like '%s%%'" %
        (pid, wait_event)), 30, sql)
    return pid


@claim
def a_statement_that_loses_a_race_has_its_effects_once() -> None:
    holder, c = w.Conn(), w.Conn()
    run(holder, "begin; update rt_counter set n = 10 where k = 1")
    send(c, "update rt_counter set n = n + rt_log(1) where k = 1 returning n",
         "Lock")
    run(holder, "commit")
    answer = c.until_ready()
    equal(w.rows(answer), [[b"11"]])
    equal(w.types(answer).count("N"), 1, "notices")
    equal(audited(1), 1)


@claim
def concurrent_functions_and_triggers_lose_no_update() -> None:
    errors = []

    def work(first: int) -> None:
        c = w.Conn()
        for i in range(first, first + 30):
            errors.append(state(c.query(
                "update rt_counter set n = n + rt_log(2) where k = 2")))
            errors.append(state(c.query(
                "insert into rt_event values (%d)" % i)))

    threads = [threading.Thread(target=work, args=(i * 30,)) for i in range(4)]
    for t in threads:
        t.start()
    for t in threads:
        t.join()
    equal(set(errors), {None})
    equal(run(admin, "select n from rt_counter where k > 1"), [[b"120"]] * 2)
    equal(audited(2), 120)


@claim
def a_cancel_and_a_timeout_undo_the_writes_of_a_function() -> None:
    c = w.Conn()
    pid = send(c, "insert into rt_event values (rt_forever(3))")
    run(admin, "select pg_cancel_backend(%d)" % pid)
    equal(state(c.until_ready()), "57014")
    run(c, "set statement_timeout = 200")
    equal(state(c.query("select rt_forever(3)")), "57014")
    run(c, "reset statement_timeout")
    equal(run(c, "select count(*) from rt_audit where op = 3"), [[b"0"]])


@claim
def recursion_goes_deep_and_then_fails_with_54001() -> None:
    c = w.Conn()
    equal(run(c, "select rt_deep(200)"), [[b"200"]])
    equal(state(c.query("select rt_log(4), rt_deep(-1)")), "54001")
    equal(audited(4), 0)


@claim
def a_procedure_commits_in_the_extended_protocol() -> None:
    c = w.Conn()
    c.send(w.parse("call rt_twice($1, $2)"), w.bind([b"5", b"2"]),
           w.describe("P"), w.execute(), w.SYNC)
    answer = c.until_ready()
    equal((w.types(answer), w.rows(answer), w.tags(answer)),
          ("12TDCZ", [[b"5"]], ["CALL"]))
    c.send(w.bind([b"6", b"0"]), w.execute(), w.SYNC)
    equal(state(c.until_ready()), "22012")
    equal((audited(5), audited(6)), (2, 1))


@claim
def a_suspended_portal_commits_at_sync() -> None:
    c = w.Conn()
    c.send(w.parse("select rt_log(7) from generate_series(1, 2)"), w.bind(),
           w.execute(limit=2), w.SYNC)
    answer = c.until_ready()
    equal((state(answer), answer[-1][1]), (None, b"I"))
    equal(audited(7), 2)


@claim
def a_function_cannot_disturb_the_portal_that_calls_it() -> None:
    c = w.Conn()
    run(c, """create function rt_run(t text) returns int language plpgsql
              as 'begin execute t; return 1; end';
              create function rt_close(r refcursor) returns int
              language plpgsql as 'begin close r; return 1; end'""")
    for call, expected in (
            ("rt_run('create table rt_made' || k || ' (n int)')", None),
            ("rt_run('close all')", None),
            ("rt_run('truncate rt_counter')", "55006"),
            ("rt_run('fetch mine')", "55000"),
            ("rt_close('mine')", "34000")):
        c.send(w.parse("select %s from rt_counter" % call),
               w.bind(portal="mine"), w.execute("mine"), w.SYNC)
        answer = c.until_ready()
        equal(state(answer), expected, call)
        check(expected or len(w.rows(answer)) == 3, call, answer)


@claim
def a_function_stays_in_the_pinned_partition() -> None:
    c = w.Conn()
    run(c, """create table rt_line (tenant int, id int, primary key (tenant, id))
              with (distribute_by = 'tenant')""")
    run(c, """create function rt_add(t int, i int) returns int language sql
              as 'insert into rt_line values (t, i) returning id'""")
    run(c, "begin atomic partition (tenant = 1)")
    run(c, "select rt_add(1, 1)")
    check(state(c.query("select rt_add(1, 2), rt_add(2, 2)")), "it is refused")
    run(c, "commit")
    equal(run(c, "select * from rt_line"), [[b"1", b"1"]])


@claim
def a_concurrent_refresh_fails_after_one_that_its_snapshot_missed() -> None:
    c = w.Conn()
    run(admin, """create table rt_source as select 1 as k;
        create materialized view rt_copy as table rt_source;
        create unique index on rt_copy (k)""")
    run(c, "begin isolation level repeatable read; table rt_copy")
    run(admin, "update rt_source set k = 2")
    run(admin, "refresh materialized view concurrently rt_copy")
    equal(state(c.query("refresh materialized view concurrently rt_copy")), "40001")
    run(c, "rollback")
    equal(run(c, "table rt_copy"), [[b"2"]])


@claim
def unordered_loops_lock_rows_as_they_go_and_do_not_deadlock() -> None:
    run(admin, """create table rt_job (id int primary key, n int);
        insert into rt_job select g, 0 from generate_series(1, 20) g""")
    loop = """do $$ declare k int; begin
        for k in select id from rt_job for update loop
            update rt_job set n = n + 1 where id = k; %s end loop; end $$"""
    first, others = w.Conn(), [w.Conn() for _ in range(3)]
    run(first, "begin;" + loop % "exit;")
    equal(len(run(admin, "select id from rt_job for update skip locked")), 10)
    for c in others:
        send(c, loop % "", "Lock")
    run(first, "rollback")
    for c in others:
        check(not w.error(c.until_ready()), "the loop ends")
    equal(number("select sum(n) from rt_job"), 60)


@claim
def a_suspended_portal_sees_changed_parameters() -> None:
    c = w.Conn()
    run(c, "begin; set app.tag = a")
    c.send(w.parse("select current_setting('app.tag') from rt_counter") +
           w.bind(portal="p") + w.execute("p", 1) + w.SYNC)
    equal(w.rows(c.until_ready()), [[b"a"]])
    run(c, "set app.tag = b")
    c.send(w.execute("p", 1) + w.SYNC)
    equal(w.rows(c.until_ready()), [[b"b"]])
    run(c, "rollback")


@claim
def a_loop_outlasts_a_rewrite_of_its_table() -> None:
    run(admin, """create table rt_old (id int primary key, pad text);
        insert into rt_old select g, 'x' from generate_series(1, 20) g""")
    run(admin, "select pg_advisory_lock(71)")
    c = w.Conn()
    send(c, """do $$ declare v text; seen text := ''; begin
        for v in select concat((select pad from rt_old where id = g limit 1))
                from generate_series(1, 20) g loop
            perform pg_advisory_xact_lock(71); seen := seen || v; end loop;
        assert seen = repeat('x', 20); end $$""", "Lock")
    run(admin, "set local skaidb.ddl_wait = 0; truncate rt_old")
    run(admin, "select pg_advisory_unlock(71)")
    check(not w.error(c.until_ready()), "the loop ends")


@claim
def a_loop_keeps_its_locks_when_ddl_in_its_body_fails() -> None:
    c = w.Conn()
    for order in "", "order by id":
        run(c, """begin; do $$ declare k int; begin
            for k in select id from rt_job %s for update loop
                begin delete from rt_job; create table rt_job ();
                exception when duplicate_table then null; end;
            end loop; end $$""" % order)
        equal(run(admin, "select id from rt_job for update skip locked"), [])
        run(c, "rollback")


@claim
def raise_log_and_debug_follow_client_min_messages() -> None:
    c = w.Conn()
    for least, levels in (("notice", []), ("log", [b"SLOG"]),
                          ("debug1", [b"SLOG", b"SDEBUG"])):
        run(c, "set client_min_messages = " + least)
        answer = c.query("do $$ begin raise log 'a'; raise debug 'b'; end $$")
        equal([body.split(b"\0")[0] for kind, body in answer if kind == "N"],
              levels)


def while_replaced(sql: str, body: str, data: bytes = b"") -> list:
    """Runs sql, and gives rt_late() this body while rt_gate(2) waits."""
    holder, c = w.Conn(), w.Conn()
    late = """create or replace function rt_late() returns int
        language plpgsql as $$ begin %s; end $$"""
    run(holder, late % "return 0")
    run(holder, """create or replace function rt_gate(g int) returns int
        language plpgsql as $$ begin
            if g < 2 then return 0; end if;
            perform pg_advisory_xact_lock(61);
            return (select rt_late());
        end $$; select pg_advisory_lock(61)""")
    send(c, sql, "Lock", data)
    run(holder, late % body)
    run(holder, "select pg_advisory_unlock(61)")
    return c.until_ready()


@claim
def a_function_that_is_replaced_midway_gives_no_wrong_result() -> None:
    run(admin, "create table rt_seen (id int primary key, n int)")
    answer = while_replaced("""insert into rt_seen
        select g, rt_gate(g) from generate_series(1, 3) g returning n""",
                            "return (select count(*) from rt_seen)")
    equal(w.rows(answer), [[b"0"], [b"1"], [b"2"]])


@claim
def a_query_that_cannot_restart_outlasts_a_replaced_function() -> None:
    answer = while_replaced("""do $$ declare r record; begin
        for r in select g, current_setting('timezone')
            from generate_series(1, 30) g loop perform rt_gate(r.g); end loop;
        end $$""", "set my.late = 1; return 0")
    equal(state(answer), None)
    answer = while_replaced("""select rt_gate(g), current_setting('my.late', true),
        repeat('.', 70000) from generate_series(1, 3) g""", "set my.late = 1; return 7")
    equal([row[:2] for row in w.rows(answer)],
          [[b"0", None], [b"7", b"1"], [b"7", b"1"]])


@claim
def a_change_that_cannot_restart_keeps_its_definitions() -> None:
    """The creation of a slot cannot be taken back."""
    run(admin, "create table rt_kept (g int, n int)")
    for body in ("return (select count(*) + 1 from rt_kept)",
                 "insert into rt_kept values (9, 9); return 9"):
        answer = while_replaced("""insert into rt_kept select g, rt_gate(g)
            from pg_create_logical_replication_slot('rt', 'pgoutput'),
                generate_series(1, 3) g;
            select rt_gate(2) > 0""", body)
        run(admin, "select pg_drop_replication_slot('rt')")
        equal((state(answer), w.rows(answer)), (None, [[b"t"]]))
    equal(run(admin, "select count(*), sum(n) from rt_kept"), [[b"7", b"9"]])
    run(admin, "drop table rt_kept")


@claim
def copy_outlasts_a_replaced_function() -> None:
    """In the third and fourth row, rt_gate() must count the earlier ones."""
    run(admin, """create or replace function rt_gate(g int) returns int
            language plpgsql as 'begin return 0; end';
        create function rt_fits(g int) returns bool language plpgsql as
            'begin return rt_gate(g) = g or g < 2; end';
        create domain rt_fitting as int check (rt_fits(value));
        create operator @? (rightarg = int, function = rt_fits);
        create function rt_keep() returns trigger language plpgsql as $$ begin
            new.g := new.g + 10;
            if @? (new.g - 10) then return new; end if; return null; end $$;
        create sequence rt_turn minvalue 0""")
    for definition in (
            "(g int check (rt_fits(g)))",
            "(g int check (rt_fits(g)), id serial primary key)",
            "(g rt_fitting, id serial primary key)",
            "(g int, ok bool default rt_fits(nextval('rt_turn')::int) check (ok))",
            "(g int); create trigger keep before insert on rt_load "
            "for each row execute function rt_keep()"):
        run(admin, "create table rt_load " + definition)
        answer = while_replaced("copy rt_load (g) from stdin",
                                "return (select count(*) from rt_load)",
                                b"0\n1\n2\n3\n")
        check(not w.error(answer), definition, w.error(answer))
        equal(run(admin, "select count(*), sum(g % 10) from rt_load"), [[b"4", b"6"]],
              definition)
        run(admin, "drop table rt_load")
    run(admin, "drop operator @? (none, int); drop domain rt_fitting")


@claim
def a_large_volatile_operand_is_computed_for_each_comparison() -> None:
    run(admin, "create sequence rt_draw")
    large = "greatest(nextval('rt_draw')%s)" % (", g" * 1500)
    run(admin, """select %s between 0 and 9, %s in (-g, g - 3, g - 4)
        from generate_series(1, 1) g""" % (large, large))
    equal(number("select currval('rt_draw')"), 5)
    nested = "(" * 40 + "random()" + " between 0 and 1)::int" * 40
    equal(state(admin.query("select " + nested)), "54001")


main()
