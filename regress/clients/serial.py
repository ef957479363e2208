#!/usr/bin/python3
"""SERIALIZABLE: what commits is equal to some serial order of the transactions, and
a transaction that would break that gets 40001, at COMMIT or before. REPEATABLE READ
reads one snapshot. PostgreSQL keeps these claims, too."""
import io
import os
import sys
import threading

import psycopg2
from psycopg2 import errors, extensions

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)),
                                "..", "lib"))
from claims import check, claim, equal, main  # noqa: E402
from sessions import Later  # noqa: E402

SERIALIZABLE = extensions.ISOLATION_LEVEL_SERIALIZABLE
REPEATABLE_READ = extensions.ISOLATION_LEVEL_REPEATABLE_READ


def connect(level=SERIALIZABLE):
    c = psycopg2.connect("")
    c.set_session(isolation_level=level)
    return c


def table(name, columns, rows):
    c = psycopg2.connect("")
    c.autocommit = True
    q = c.cursor()
    q.execute("drop table if exists %s" % name)
    q.execute("create table %s (%s)" % (name, columns))
    for row in rows:
        q.execute("insert into %s values %%s" % name, (tuple(row),))
    return c


def run(c, sql, *args):
    q = c.cursor()
    if sql.endswith(" to stdout"):
        return q.copy_expert(sql, io.StringIO())
    q.execute(sql, args)
    return q.fetchall() if q.description else None


def commits(c, *more):
    """Does the transaction go through, with these statements before its end?"""
    try:
        for sql in more:
            run(c, sql)
        c.commit()
        return True
    except errors.SerializationFailure:
        c.rollback()
        return False


@claim
def of_two_who_rely_on_what_the_other_changes_one_commits():
    watch = table("ser_skew", "id int primary key, duty bool",
                  [(1, True), (2, True)])
    a, b = connect(), connect()
    for c in a, b:
        equal(run(c, "select id from ser_skew where duty order by id"),
              [(1,), (2,)])
    first = commits(a, "update ser_skew set duty = false where id = 1")
    second = commits(b, "update ser_skew set duty = false where id = 2")
    equal([first, second], [True, False])
    equal(run(watch, "select count(*) from ser_skew where duty"), [(1,)])


@claim
def the_same_by_key():
    table("ser_key", "id int primary key, n int", [(1, 10), (2, 10)])
    a, b = connect(), connect()
    equal(run(a, "select n from ser_key where id = 1"), [(10,)])
    equal(run(b, "select n from ser_key where id = 2"), [(10,)])
    first = commits(a, "update ser_key set n = 0 where id = 2")
    second = commits(b, "update ser_key set n = 0 where id = 1")
    equal([first, second], [True, False])


# How a range can be read: each must notice a row that comes into it.
RANGES = [
    "select count(*) from ser_range where room = 7",
    "select id from ser_range where room = 7",
    "select id from ser_range where room = 7 order by id limit 3",
    "select max(id) from ser_range where room = 7",
    "select id from ser_range where id between 100 and 200",
    "select id from ser_range where id >= 100 order by id desc",
    "select count(*) from ser_range",
    "select 1 where not exists (select from ser_range where room = 7)",
    "select count(*) from ser_range where room in (7, 8)",
    "select id from ser_range where room = 7 for update skip locked",
    "select from ser_range a left join ser_range b on b.room = a.room + 6",
    "update ser_range set room = 0 where room = 7",
    "delete from ser_range where room = 7",
    "insert into ser_range select -id, 0 from ser_range where room = 7",
    "copy ser_range to stdout",
    "declare c cursor for select from ser_range where room = 7; fetch 1 from c",
    "savepoint s; select from ser_range where room = 7; rollback to s",
]


@claim
def a_row_that_comes_into_what_was_read_is_noticed():
    for indexed in False, True:
        watch = table("ser_range", "id int primary key, room int", [(1, 1)])
        if indexed:
            run(watch, "create index on ser_range (room)")
        for sql in RANGES:
            a, b = connect(), connect()
            run(a, sql)
            run(b, sql)
            ends = [commits(a, "insert into ser_range values (101, 7)"),
                    commits(b, "insert into ser_range values (102, 7)")]
            equal((sql, ends), (sql, [True, False]))
            run(watch, "delete from ser_range where room = 7")


@claim
def what_is_not_there_is_read_too():
    table("ser_none", "id int primary key, n int", [])
    a, b = connect(), connect()
    equal(run(a, "select n from ser_none where id = 1"), [])
    equal(run(b, "select n from ser_none where id = 2"), [])
    first = commits(a, "insert into ser_none values (2, 0)")
    second = commits(b, "insert into ser_none values (1, 0)")
    equal([first, second], [True, False])


# Conditions that cannot be computed of a row with n = 0, each in another way.
FAILING = ["10 / n > 1", "2147483647 - n + 1 > 0", "ln(n) > 0",
           "length(repeat('x', (1 - n) * 2000000000)) = 0"]


@claim
def a_new_row_that_an_old_condition_fails_on_is_a_change():
    watch = table("ser_fail", "id int primary key, n int", [(1, 1)])
    for cond in FAILING:
        for form in "id from ser_fail where %s", "id from ser_fail where %s limit 1":
            for writes in (), ("update ser_fail set n = 1 where id = 1",):
                a = connect()
                run(a, "select " + form % cond)
                run(watch, "insert into ser_fail values (0, 0)")
                commits(a, *writes)  # or 40001, and no other error
                run(watch, "delete from ser_fail where id = 0")


def fails(c, sql):
    """The transaction goes on, and has learnt something of the rows."""
    run(c, "savepoint s")
    try:
        run(c, sql)
        check(False, "no error:", sql)
    except (psycopg2.DataError, psycopg2.IntegrityError):
        run(c, "rollback to s")


@claim
def a_row_that_made_a_statement_fail_was_read():
    watch = table("ser_told", "id int primary key, n int", [(1, 0), (2, 0)])
    for sql in ("select id from ser_told where 1 / (n + id - %d) = 9",
                "select count(*) from ser_told where 1 / (n + id - %d) = 9",
                "select 1 / n from ser_told where id = %d"):
        a, b = connect(), connect()
        fails(a, sql % 1)
        fails(b, sql % 2)
        ends = [commits(a, "update ser_told set n = 5 where id = 2"),
                commits(b, "update ser_told set n = 5 where id = 1")]
        equal((sql, ends), (sql, [True, False]))
        run(watch, "update ser_told set n = 0")


@claim
def what_an_error_said_of_a_row_was_read():
    for now in "def", "99999999999", "1":
        watch = table("ser_said", "id int primary key, s text", [(1, "abc")])
        table("ser_said2", "id int primary key", [])
        a, b = connect(), connect()
        fails(a, "select id from ser_said where s::int = 1")
        run(a, "insert into ser_said2 values (1)")
        check(commits(b, "select id from ser_said2",
                      "update ser_said set s = '%s'" % now))
        check(not commits(a), "it saw abc, and came after", now)
        watch.close()


@claim
def a_failure_deep_in_a_table_is_no_change():
    watch = table("ser_deep", "id int primary key, n int, pad text", [])
    run(watch, "insert into ser_deep select g, g - 900, repeat('x', 3000) "
        "from generate_series(1, 1200) g")
    for _ in range(10):
        a = connect()
        fails(a, "select * from ser_deep where 1 / n < 9")
        check(commits(a))
        a.close()


@claim
def a_row_that_moves_in_an_index_is_no_duplicate():
    watch = table("ser_from", "id int, x int, pad text", [])
    table("ser_to", "id int primary key, pad text", [])
    run(watch, "create index on ser_from (x)")
    run(watch, "insert into ser_from select g, g, repeat('x', 3000) "
        "from generate_series(1, 2000) g")
    a = connect()
    later = Later(a, "insert into ser_to select id, pad from ser_from where x > 0 "
                  "and (id <> 2 or pg_sleep(1) is not null)")
    check(later.waits(), "the scan is over")
    run(watch, "update ser_from set x = 9999 where x = 1")
    e = later.end()
    check(e is None or isinstance(e, errors.SerializationFailure), repr(e))
    a.close()


@claim
def who_has_met_a_row_by_on_conflict_has_read_it():
    for sql in ("insert into ser_met values (%d, 9) on conflict do nothing",
                "insert into ser_met values (9, %d) on conflict (u) do nothing",
                "insert into ser_met values (%d, 9) on conflict (id) "
                "do update set u = 9 where false"):
        table("ser_met", "id int primary key, u int unique", [(1, 1), (2, 2)])
        a = connect()
        run(a, "savepoint s")
        run(a, sql % 1)
        run(a, "rollback to s")
        b = connect()
        run(b, "select from ser_met where id = 2")
        run(b, "delete from ser_met where id = 1")
        ends = [commits(b), commits(a, "delete from ser_met where id = 2")]
        equal((sql, ends), (sql, [True, False]))


@claim
def the_first_rows_are_all_that_a_limit_reads():
    watch = table("ser_limit", "id int primary key, n int",
                  [(i, 0) for i in range(1, 9)])
    a = connect()
    equal(run(a, "select id from ser_limit order by id limit 2"), [(1,), (2,)])
    run(watch, "update ser_limit set n = 1 where id = 8")
    check(commits(a, "insert into ser_limit values (100, 0)"),
          "a row behind the limit was taken for one that was read")


@claim
def a_change_of_what_was_read_is_never_seen_half():
    for level in SERIALIZABLE, REPEATABLE_READ:
        watch = table("ser_move", "id int primary key, n int",
                      [(1, 50), (2, 50)])
        a = connect(level)
        (first,), = run(a, "select n from ser_move where id = 1")
        run(watch, "begin; update ser_move set n = n - 10 where id = 1;"
                   "update ser_move set n = n + 10 where id = 2; commit")
        (second,), = run(a, "select n from ser_move where id = 2")
        equal((first, second), (50, 50))
        check(commits(a), "a transaction that only read has failed")


@claim
def repeatable_read_allows_write_skew():
    watch = table("ser_allowed", "id int primary key, n int", [(1, 1), (2, 1)])
    a, b = connect(REPEATABLE_READ), connect(REPEATABLE_READ)
    for c in a, b:
        equal(run(c, "select sum(n) from ser_allowed"), [(2,)])
    check(commits(a, "update ser_allowed set n = 0 where id = 1"))
    check(commits(b, "update ser_allowed set n = 0 where id = 2"))
    equal(run(watch, "select sum(n) from ser_allowed"), [(0,)])


@claim
def repeatable_read_prevents_write_skew_at_compatibility_level_2():
    if os.environ.get("CLIENTS_ORACLE"):
        return  # PostgreSQL lacks the parameter.
    watch = table("ser_level_2", "id int primary key, n int", [(1, 1), (2, 1)])
    a, b = connect(REPEATABLE_READ), connect(REPEATABLE_READ)
    for c in a, b:
        run(c, "set skaidb.compatibility_level = 2")
        equal(run(c, "select sum(n) from ser_level_2"), [(2,)])
    check(commits(a, "update ser_level_2 set n = 0 where id = 1"))
    check(not commits(b, "update ser_level_2 set n = 0 where id = 2"))
    equal(run(watch, "select sum(n) from ser_level_2"), [(1,)])


@claim
def on_conflict_fails_on_a_row_that_the_snapshot_lacks():
    for level in SERIALIZABLE, REPEATABLE_READ:
        for values in "1, 9", "9, 1":
            watch = table("ser_unseen", "id int primary key, u int unique", [(2, 2)])
            a = connect(level)
            run(a, "insert into ser_unseen values (3, 2) on conflict do nothing")
            run(watch, "insert into ser_unseen values (1, 1)")
            check(not commits(a, "insert into ser_unseen values (%s) "
                              "on conflict do nothing" % values), values)


@claim
def a_cursor_does_not_see_later_commits():
    watch = table("ser_cursor", "id int primary key, n int, pad text", [])
    run(watch, "insert into ser_cursor select i, 1, repeat('x', 500) "
               "from generate_series(1, 3000) i")
    c = psycopg2.connect("")
    run(c, "declare early cursor for select n, pad from ser_cursor")
    run(watch, "update ser_cursor set n = 2 where mod(id, 100) = 0")
    got = run(c, "fetch 1 from early")
    run(watch, "delete from ser_cursor where mod(id, 100) = 1")
    got += run(c, "fetch all from early")
    equal(sum(n for n, _ in got), 3000)
    c.close()


@claim
def who_changes_what_others_changed_starts_again():
    for level in SERIALIZABLE, REPEATABLE_READ:
        watch = table("ser_lost", "id int primary key, n int", [(1, 0)])
        a = connect(level)
        equal(run(a, "select n from ser_lost"), [(0,)])
        run(watch, "update ser_lost set n = 1")
        check(not commits(a, "update ser_lost set n = n + 10"),
              "a change was built on a row that is gone")
        equal(run(watch, "select n from ser_lost"), [(1,)])


@claim
def nobody_is_in_his_own_way():
    watch = table("ser_own", "id int primary key, n int",
                  [(i, i) for i in range(1, 6)])
    run(watch, "create unique index on ser_own (n)")
    a = connect()
    run(a, "select count(*) from ser_own")
    run(a, "insert into ser_own select id + 100, n + 100 from ser_own")
    run(a, "update ser_own set n = -n where id < 3")
    run(a, "delete from ser_own where id = 5")
    equal(run(a, "select count(*), sum(n) from ser_own"),
          [(9, 3 + 4 - 1 - 2 + 515)])
    run(a, "savepoint s")
    run(a, "delete from ser_own")
    run(a, "rollback to s")
    a.commit()
    equal(run(watch, "select count(*), sum(n) from ser_own"), [(9, 519)])


@claim
def single_statements_have_the_level_of_their_session():
    watch = table("ser_one", "id int primary key, n int", [(1, 0), (2, 0)])
    c = connect()
    c.autocommit = True
    equal(run(c, "select sum(n) from ser_one"), [(0,)])
    for _ in range(3):
        run(c, "update ser_one set n = 1 + (select max(n) from ser_one)")
    equal(run(watch, "select id, n from ser_one order by id"), [(1, 3), (2, 3)])


@claim
def the_level_is_chosen_before_the_first_query():
    c = psycopg2.connect("")
    run(c, "set transaction isolation level serializable")
    run(c, "select 1")
    for sql in ("set transaction isolation level read committed",
                "set transaction_isolation = 'read committed'"):
        run(c, "set transaction isolation level serializable")
        run(c, "select 1")
        try:
            run(c, sql)
            check(False, "the level was changed after a query:", sql)
        except errors.ActiveSqlTransaction:
            c.rollback()


@claim
def nor_by_the_parameters_own_name_or_after_a_savepoint():
    table("ser_late", "id int primary key", [(1,)])
    for before, name, value in (
            ("select id from ser_late", "isolation", "serializable"),
            ("savepoint s", "isolation", "serializable"),
            ("select id from ser_late", "read_only", "off"),
            ("savepoint s", "read_only", "off")):
        c = psycopg2.connect("")
        c.set_session(readonly=name == "read_only")
        run(c, before)
        run(c, "set transaction_read_only = on")
        try:
            run(c, "set transaction_%s = '%s'" % (name, value))
            check(False, name, "was changed after", before)
        except errors.ActiveSqlTransaction:
            c.rollback()


@claim
def a_copy_is_held_to_it_too():
    """While the client takes the first rows, others change these and the last."""
    n = 6000
    watch = table("ser_copy", "id int primary key, n int, pad text", [])
    run(watch, "insert into ser_copy select i, 1, repeat('x', 2000)"
               "from generate_series(1, %s) i", n)

    class Slow:
        total, moved, rest = 0, False, b""

        def write(self, data):
            lines = (self.rest + data).split(b"\n")
            self.rest = lines.pop()
            self.total += sum(int(x.split(b"\t")[0]) for x in lines)
            if not self.moved:
                self.moved = True
                run(watch, "update ser_copy set n = n + 1")
            return len(data)

    c = psycopg2.connect("")
    c.autocommit = True
    run(c, "set default_transaction_isolation = serializable")
    out = Slow()
    c.cursor().copy_expert(
        "copy (select n, pad from ser_copy order by id) to stdout", out)
    equal(out.total, n, "rows of two moments")


@claim
def so_is_a_cursor_that_is_held_outside_of_blocks():
    watch = table("ser_held", "id int primary key, n int", [(1, 50), (2, 50)])
    over = threading.Event()

    def move():
        while not over.is_set():
            run(watch, "update ser_held set n = n + 3 - 2 * id")

    c = connect()
    c.autocommit = True
    run(c, "set default_transaction_isolation = serializable")
    rows = " union all ".join("select n from ser_held where id = %d" % i
                              for i in [1] * 10 + [2] * 10)
    mover = threading.Thread(target=move)
    mover.start()
    try:
        for _ in range(30):
            run(c, "declare held cursor with hold for " + rows)
            equal(sum(n for n, in run(c, "fetch all from held")), 1000)
            run(c, "close held")
    finally:
        over.set()
        mover.join()


@claim
def a_table_that_takes_over_what_was_read_is_a_conflict():
    """The other transaction writes where the first would have read."""
    parted = ("create table ser_new (id int primary key, n int) "
              "partition by range (id)")
    plain = "create table ser_new (id int primary key, n int)"
    partition = ("create table ser_more partition of ser_new "
                 "for values from (10) to (20)")
    insert = "insert into ser_new values (15, 0)"
    for create, change, write in (
            (parted, partition, insert),
            (parted + "; create table ser_rest partition of ser_new default",
             partition, insert),
            (plain, "create table ser_more () inherits (ser_new)",
             "insert into ser_more values (15, 0)"),
            (plain, "alter table ser_new rename to ser_more; " + plain, insert),
            (plain + "; " + insert, "alter table ser_new drop n, add n int default 1",
             "update ser_flag set n = 0 where id = 2")):
        for read in ("select n from ser_new where id = 15", "select n from ser_new"):
            watch = table("ser_flag", "id int primary key, n int", [(1, 0), (2, 0)])
            run(watch, "drop table if exists ser_new, ser_more cascade; " + create)
            a, b = connect(), connect()
            run(a, read)
            run(watch, "set skaidb.ddl_wait = 0; " + change)
            run(b, "select n from ser_flag where id = 1")
            check(commits(b, write))
            check(not commits(a, "update ser_flag set n = 1 where id = 1"),
                  change, read)
            a.close()
            b.close()


@claim
def rows_that_are_written_are_no_burden():
    """More of them than reads are remembered."""
    table("ser_bulk", "id int primary key, n int", [])
    c = connect()
    for sql in ("insert into ser_bulk select i, 0 from generate_series(1, 110000) i",
                "update ser_bulk set n = 1",
                "delete from ser_bulk"):
        check(commits(c, sql), sql)


def large_table():
    watch = table("ser_large", "id int primary key, room int, seat int, n int", [])
    run(watch, "insert into ser_large select g, mod(g, 3), g, 1"
        " from generate_series(1, 4000) g; create index on ser_large (room, seat);"
        " create index on ser_large (seat); analyze ser_large")
    return watch


# The nodes return only some of the rows that these queries depend on.
SUMMARIES = [
    "select sum(n) from ser_large",
    "select sum(n) from ser_large where room = 1",
    "select count(*) from ser_large where seat < 1200",
    "select id from ser_large order by n, seat limit 1",
    "select distinct on (room) id from ser_large order by room, seat",
    "select n from ser_large where seat = 1 or id = 2000",
    "select sum(b.n) from ser_large a join ser_large b using (id)",
]


@claim
def rows_that_nodes_summarize_are_validated():
    watch, a, b = large_table(), connect(), connect()
    table("ser_mark", "id int primary key, n int", [(1, 0)])
    mark = "update ser_mark set n = n + 1 where id = 1"
    for sql in SUMMARIES:
        for change in ("delete from ser_large where id = 1",
                       "insert into ser_large values (1, 1, 1, 1)"):
            run(a, sql)
            check(commits(b, "select n from ser_mark where id = 1", change), change)
            check(not commits(a, mark), sql, change)
        check(commits(a, sql, mark), sql)
    equal(run(watch, "select n from ser_mark"), [(len(SUMMARIES),)])


def lookups(name):
    """More than the read set holds, even with its reserve."""
    return "".join(f"select n from {name} where id = any (array("
                   f"select generate_series({first}, {first + 999})));"
                   for first in range(0, 201000, 1000))


@claim
def lookups_in_a_table_with_own_schema_changes_are_validated():
    watch = large_table()
    table("ser_mark", "id int primary key, n int", [(1, 0)])
    a = connect()
    mark = "update ser_mark set n = n + 1 where id = 1"
    check(commits(a, "create table ser_mod (id int primary key, n int)",
                  "insert into ser_mod values (1, 1)", lookups("ser_mod"),
                  "insert into ser_mod values (2, 1)", mark), "created")
    run(watch, "drop table ser_mod")
    for change in "add note text", "alter n type bigint":
        check(commits(a, "alter table ser_large " + change, lookups("ser_large"),
                      "update ser_large set n = 2 where id = 1", mark), change)
    run(a, "select 1")
    check(commits(connect(), "select n from ser_mark where id = 1",
                  "insert into ser_large values (200999)"))
    check(not commits(a, "alter table ser_large add more text", lookups("ser_large"),
                      mark), "a row that the snapshot lacks")


@claim
def more_lookups_than_the_read_set_holds_are_validated():
    large_table()
    table("ser_mark", "id int primary key, n int", [(1, 0)])
    table("ser_late", "id int primary key, name text unique", [(1, "a")])
    a, b = connect(), connect()
    reads = lookups("ser_large") + "select id from ser_late where name = 'b'"
    mark = "update ser_mark set n = n + 1 where id = 1"
    check(commits(a, reads, mark), "without a conflict")
    for change in ("insert into ser_large values (100999)",
                   "update ser_late set name = 'b'"):
        run(a, reads)
        check(commits(b, "select n from ser_mark where id = 1", change), change)
        check(not commits(a, mark), change)


@claim
def a_summary_does_not_conflict_with_the_transactions_own_changes():
    large_table()
    for change in ("update ser_large set n = 2 where id = 1",
                   "alter table ser_large add note text",
                   "create index on ser_large (n)",
                   "drop index ser_large_seat_idx",
                   "alter table ser_large alter n type bigint",
                   "truncate ser_large"):
        check(commits(connect(), *SUMMARIES, change, *SUMMARIES,
                      "insert into ser_large select coalesce(max(id), 0) + 1"
                      " from ser_large"), change)


@claim
def many_who_keep_a_sum_keep_it():
    """Each takes from one account only if both together allow it."""
    watch = table("ser_sum", "id int primary key, n int", [(1, 60), (2, 60)])
    done = []

    def work(i):
        c = connect()
        for _ in range(12):
            (total,), = run(c, "select sum(n) from ser_sum")
            if total < 20:
                c.rollback()
                return
            if commits(c, "update ser_sum set n = n - 20 where id = %d"
                       % (1 + i % 2)):
                done.append(i)

    threads = [threading.Thread(target=work, args=(i,)) for i in range(4)]
    for t in threads:
        t.start()
    for t in threads:
        t.join()
    (total,), = run(watch, "select sum(n) from ser_sum")
    check(total >= 0, "both together are below nothing:", total)
    equal(total, 120 - 20 * len(done))


def family(more=""):
    """Parent 7 is the one in use. The children may be in another shard."""
    c = psycopg2.connect("")
    c.autocommit = True
    run(c, f"""
        drop table if exists ser_child, ser_parent;
        create table ser_parent (id int primary key, mail text, n int, tag int) {more};
        create table ser_child (id serial primary key,
            parent int references ser_parent);
        insert into ser_parent select g, 'm' || g, 0, g from generate_series(1, 500) g;
        create index on ser_parent (tag);
        analyze ser_parent""")
    return c


PARTITIONED = """partition by range (id);
    create table ser_parent_all partition of ser_parent default;
    create unique index on ser_parent_all (mail)"""
UNIQUE = "; create unique index on ser_parent (mail)"
CHILD = "insert into ser_child (parent) values (7)"
COUNT = "update ser_parent set n = n + 1 where id = 7"
KEY_SHARE = "select mail from ser_parent where id = 7 for key share"
FINDS = [f"select id, mail from ser_parent where {how}"
         for how in ("id = 7", "mail = 'm7'", "tag = 7", "id between 6 and 8",
                     "id = 7 for key share", "tag = 7 for key share")]


@claim
def a_child_commits_beside_updates_of_other_columns_of_its_parent():
    levels = SERIALIZABLE, REPEATABLE_READ, extensions.ISOLATION_LEVEL_READ_COMMITTED
    for more in UNIQUE, PARTITIONED:
        other = family(more)
        for level in levels:
            c = connect(level)
            for steps in ([CHILD], [CHILD, FINDS[0]], *([f, CHILD] for f in FINDS),
                          ["savepoint s", CHILD, "rollback to s", CHILD[:-3] + "(9)"]):
                for sql in "select", *steps:
                    run(c, sql)
                    run(other, COUNT)
                check(commits(c), level, steps)
            c.close()


@claim
def a_change_of_a_column_that_was_read_still_conflicts():
    """Each of the two misses the other's write."""
    family(UNIQUE)
    a, b = connect(), connect()
    for find in FINDS + [FINDS[2].replace("mail", "xmin")]:
        run(a, find.replace("mail from", "n from"))
        run(a, CHILD)
        run(b, "select count(*) from ser_child")
        equal([commits(b, COUNT), commits(a)], [True, False], find)


@claim
def a_read_of_an_open_table_conflicts_only_with_its_columns():
    if os.environ.get("CLIENTS_ORACLE"):
        return
    other = family()
    for find in "id = 7", "id between 6 and 8":
        for change, passes in (("n = n + 1", True), ("mail = 'new'", False),
                               ("mail = null", False), ("mail = 7", False)):
            run(other, """drop table if exists ser_open;
                create table ser_open (primary key (id));
                insert into ser_open (id, mail, n) values (7, '7', 0)""")
            c = connect()
            run(c, "select mail from ser_open where " + find)
            run(other, f"update ser_open set {change} where id = 7")
            equal(commits(c, CHILD), passes, (find, change))
            c.close()


@claim
def rows_that_exchange_their_places_in_an_index_conflict():
    family()
    a, b = connect(), connect()
    run(a, "select id from ser_parent where tag between 6 and 7 order by tag")
    run(b, "select count(*) from ser_child")
    equal([commits(b, "update ser_parent set tag = 13 - tag where id in (6, 7)"),
           commits(a, CHILD)], [True, False])


@claim
def the_outcome_of_a_foreign_key_check_outlasts_its_savepoint():
    family()
    a, b = connect(), connect()
    for change in ("delete from ser_parent where id = 7",
                   "insert into ser_parent values (7)"):
        run(a, "select from ser_parent where id = 1; savepoint s")
        run(b, "select n from ser_parent where id = 9")
        if change.startswith("insert"):
            check(commits(b, change))
        try:
            run(a, CHILD)
        except errors.ForeignKeyViolation:
            check(change.startswith("insert"), "the parent exists")
        run(a, "rollback to s")
        if change.startswith("delete"):
            check(commits(b, change))
        check(not commits(a, "update ser_parent set n = n + 1 where id = 9"), change)


@claim
def key_share_conflicts_with_a_new_unique_value():
    other = family(UNIQUE)
    c = connect(REPEATABLE_READ)
    run(c, "select")
    run(other, "update ser_parent set mail = 'new' where id = 7")
    check(not commits(c, KEY_SHARE), "the lock ignores the new value")
    c = connect(extensions.ISOLATION_LEVEL_READ_COMMITTED)
    run(c, "declare early cursor for " + KEY_SHARE)
    run(other, "update ser_parent set mail = 'newer' where id = 7")
    equal(run(c, "fetch early"), [("newer",)])
    change = Later(other, "update ser_parent set mail = 'last' where id = 7")
    check(change.waits(), "the update ignores the lock")
    check(commits(c, CHILD))
    equal(change.end(), None)


main()
