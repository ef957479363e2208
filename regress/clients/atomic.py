#!/usr/bin/python3
"""BEGIN ATOMIC over the protocol, which no driver knows: what is answered, in
which state, and that the extended protocol has it like simple queries."""
import os
import struct
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)),
                                "..", "lib"))
import pgwire as w  # noqa: E402
from claims import check, claim, equal, main  # noqa: E402

BEGIN = "begin atomic partition (tenant = 't')"


def fresh(name, rows=0):
    """A table, and a connection with an open transaction over it."""
    c = w.Conn()
    c.query("set local skaidb.ddl_wait = 0; drop table if exists %s" % name)
    got = c.query("create table %s (tenant text, id int, v text, "
                  "primary key (tenant, id)) with (distribute_by = (tenant))"
                  % name)
    equal(w.error(got), {})
    if rows:
        c.query("insert into %s select 't', g, 'base' from "
                "generate_series(1, %d) g" % (name, rows))
    equal(state(c.query(BEGIN)), b"T")
    return c


def state(messages):
    equal(messages[-1][0], "Z")
    return messages[-1][1]


def insert(name, row):
    return "insert into %s values ('t', %d, 'new')" % (name, row)


def once(text, params=()):
    return w.parse(text) + w.bind(params) + w.execute()


def count(name):
    got = w.Conn().query("select count(*) from %s" % name)
    return int(w.rows(got)[0][0])


@claim
def tags_and_states_are_those_of_a_transaction():
    c = fresh("atom_a")
    got = c.query(insert("atom_a", 1))
    equal((w.tags(got), state(got)), (["INSERT 0 1"], b"T"))
    got = c.query("savepoint s")
    equal((w.tags(got), state(got)), (["SAVEPOINT"], b"T"))
    got = c.query("commit")
    equal((w.tags(got), state(got)), (["COMMIT"], b"I"))
    equal(count("atom_a"), 1)


@claim
def an_error_leaves_it_open_in_either_protocol():
    c = fresh("atom_b", 1)
    got = c.query(insert("atom_b", 1))
    equal((w.error(got)["C"], state(got)), ("23505", b"T"))
    got = c.query("selec")
    equal((w.error(got)["C"], state(got)), ("42601", b"T"))
    for text in (insert("atom_b", 1), "select nope", "selec"):
        c.send(once(text), w.SYNC)
        got = c.until_ready()
        check(w.error(got), text)
        equal(state(got), b"T")
    got = c.query(insert("atom_b", 2) + "; commit")
    equal((w.tags(got), state(got)), (["INSERT 0 1", "COMMIT"], b"I"))
    equal(count("atom_b"), 2)


@claim
def a_sequence_may_be_named_by_a_parameter():
    c = w.Conn()
    c.query("drop sequence if exists named; create sequence named")
    c.send(once("select nextval($1)", ["named"]), w.SYNC)
    equal(w.rows(c.until_ready()), [[b"1"]])


@claim
def the_partition_may_be_a_parameter():
    c = fresh("atom_p")
    c.query("rollback")
    c.query("drop table if exists atom_int")
    c.query("create table atom_int (owner int, id int, primary key "
            "(owner, id)) with (distribute_by = (owner))")
    for column, given, want in (("owner", (), 23), ("owner", (20,), 20),
                                ("tenant", (), 25), ("nobodys", (), 25)):
        c.send(w.parse("begin atomic partition (%s = $1)" % column, "b",
                       given), w.describe("S", "b"), w.SYNC)
        told = [b for t, b in c.until_ready() if t == "t"]
        equal(struct.unpack("!hI", told[0]), (1, want), column)
        # Prepared once, run twice.
        for value in "7", "8":
            c.send(w.bind([value], name="b"), w.execute(), w.SYNC)
            equal(state(c.until_ready()), b"T")
            if column == "owner":
                equal(w.error(c.query("insert into atom_int values (%s, %d)"
                                      % (value, want))), {})
                e = w.error(c.query("insert into atom_int values (9, 1)"))
                equal((e["C"], "owner = '%s'" % value in e["D"]),
                      ("25000", True))
            equal(state(c.query("commit")), b"I")
        c.send(w.bind([None], name="b"), w.execute(), w.SYNC)
        equal(w.error(c.until_ready())["C"], "22004")
        c.query("deallocate b")
    equal(count("atom_int"), 4)


@claim
def a_parameter_has_the_type_on_which_the_tables_agree():
    c = w.Conn()

    def types(*columns):
        pins = ", ".join(f"{name} = ${i + 1}" for i, name in enumerate(columns))
        c.send(w.parse(f"begin atomic partition ({pins})", ""),
               w.describe("S", ""), w.SYNC)
        told, = [b for t, b in c.until_ready() if t == "t"]
        return struct.unpack(f"!h{len(columns)}I", told)[1:]

    def run(sql):
        got = c.query(sql)
        equal(w.error(got), {}, sql)
        return w.rows(got)

    run("""drop schema if exists pins cascade; create schema pins;
        set search_path = pins; create type x as enum (); create type y as enum ();
        create table one (pa int primary key); create table two (pa int primary key);
        create table pair (pa int8, pb date, primary key (pa, pb));
        create table turned (pa int8, pb date, primary key (pb, pa));
        create table user1 (pc x primary key); create table user2 (pc x primary key)""")
    x = int(run("select 'x'::regtype::oid")[0][0])
    equal([types("pa"), types("pb"), types("pb", "pa"), types("pa", "pc"), types("pc")],
          [(23,), (25,), (1082, 20), (25, 25), (x,)])
    run("""create table three (pa int2 primary key);
        create table odd (pa int8, pb uuid, primary key (pa, pb));
        create table user3 (pc y primary key)""")
    equal([types("pa"), types("pa", "pb"), types("pc")], [(25,), (20, 25), (25,)])
    run("drop table one, two, odd; alter table user3 rename pc to pd")
    equal([types("pa"), types("pa", "pb"), types("pc")], [(21,), (20, 1082), (x,)])
    run("drop schema pins cascade")


@claim
def a_pipeline_stops_at_an_error_and_keeps_what_came_before():
    c = fresh("atom_c")
    c.send(once(insert("atom_c", 1)), once(insert("atom_c", 1)),
           once(insert("atom_c", 2)), w.SYNC,
           once(insert("atom_c", 3)), w.SYNC)
    got = c.until_ready()
    equal((w.tags(got), w.error(got)["C"]), (["INSERT 0 1"], "23505"))
    equal(state(got), b"T")
    equal(w.tags(c.until_ready()), ["INSERT 0 1"])
    c.send(once("select id from atom_c where tenant = $1 order by id", "t"),
           once("commit"), w.SYNC)
    got = c.until_ready()
    equal(w.rows(got), [[b"1"], [b"3"]])
    equal(state(got), b"I")
    equal(count("atom_c"), 2)


@claim
def a_whole_transaction_fits_one_pipeline():
    c = fresh("atom_d")
    c.query("rollback")
    c.send(once(BEGIN), once(insert("atom_d", 1)), once(insert("atom_d", 2)),
           once("commit"), w.SYNC)
    got = c.until_ready()
    equal(w.tags(got), ["BEGIN", "INSERT 0 1", "INSERT 0 1", "COMMIT"])
    equal(state(got), b"I")
    equal(count("atom_d"), 2)


@claim
def a_portal_shows_what_there_was_when_it_was_opened():
    c = fresh("atom_e", 4)
    c.query("update atom_e set v = 'mine' where tenant = 't' and id = 2")
    c.send(w.parse("select id, v from atom_e where tenant = 't' order by id"),
           w.bind(portal="p"), w.execute("p", 1), w.FLUSH)
    equal(w.rows(c.until("s")), [[b"1", b"base"]])
    c.send(once("delete from atom_e where tenant = 't' and id = 3"),
           once("update atom_e set v = 'later' where tenant = 't'"),
           w.execute("p"), w.SYNC)
    got = c.until_ready()
    equal(w.tags(got)[:2], ["DELETE 1", "UPDATE 3"])
    equal(w.rows(got), [[b"2", b"mine"], [b"3", b"base"], [b"4", b"base"]])
    got = c.query("select count(*) from atom_e where tenant = 't' and "
                  "v = 'later'")
    equal(w.rows(got), [[b"3"]])


@claim
def rows_of_returning_may_be_fetched_in_parts():
    c = fresh("atom_f")
    c.send(w.parse("insert into atom_f select 't', g, 'x' from "
                   "generate_series(1, 3) g returning id"),
           w.bind(portal="p"), w.execute("p", 2), w.execute("p", 2), w.SYNC)
    got = c.until_ready()
    equal(w.rows(got), [[b"1"], [b"2"], [b"3"]])
    equal((w.tags(got), state(got)), (["INSERT 0 1"], b"T"))
    c.query("commit")
    equal(count("atom_f"), 3)


@claim
def a_commit_that_fails_ends_it():
    c = fresh("atom_g")
    c.query(insert("atom_g", 1))
    c.query(insert("atom_g", 2))
    w.Conn().query(insert("atom_g", 2))
    c.send(once("commit"), w.SYNC)
    got = c.until_ready()
    equal(w.error(got)["C"], "23505")
    equal(w.error(got)["n"], "atom_g_pkey")
    equal(state(got), b"I")
    equal(count("atom_g"), 1)
    got = c.query("commit")
    check(("N" in w.types(got)) and state(got) == b"I", got)


@claim
def a_lost_connection_leaves_nothing():
    c = fresh("atom_h")
    c.query(insert("atom_h", 1))
    c.close()
    equal(count("atom_h"), 0)


@claim
def a_held_cursor_outlives_commit_and_not_rollback():
    c = fresh("atom_i", 2)
    c.query(insert("atom_i", 3))
    c.query("declare h cursor with hold for select id from atom_i "
            "where tenant = 't' order by id")
    equal(w.rows(c.query("fetch 1 from h")), [[b"1"]])
    c.query("commit")
    c.query(BEGIN)
    equal(w.rows(c.query("fetch 1 from h")), [[b"2"]])
    c.query("declare g cursor with hold for select id from atom_i "
            "where tenant = 't'")
    c.query("rollback")
    equal(w.rows(c.query("fetch 5 from h")), [[b"3"]])
    equal(w.error(c.query("fetch 1 from g"))["C"], "34000")


@claim
def each_request_of_a_statement_is_shown():
    """skaidb.trace: of one row, of rows in many slots, and of a block."""
    c = w.Conn()
    c.query("drop table if exists traced")
    c.query("create table traced (id int primary key, n int)")
    c.query("set skaidb.trace = on")

    def said(sql):
        return [w.fields(b)["M"].split()[1] for t, b in c.query(sql)
                if t == "N"]
    equal(said("insert into traced values (0, 0)"), ["propose"])
    # One request, whether the rows lie in one Raft group or in several.
    check(said("insert into traced select g, g from generate_series(1, 40) g")
          in (["propose"], ["commit"]))
    c.query("begin")
    check("lock" in said("select * from traced where id = 1 for update"))
    c.query("update traced set n = 0")
    check("commit" in said("commit"))


@claim
def an_open_cursor_keeps_its_columns():
    """Whatever becomes of its table meanwhile."""
    c, other = w.Conn(), w.Conn()
    c.query("drop table if exists widens")
    c.query("create table widens (primary key (id))")
    c.query("insert into widens (id, v) values (1, 1), (2, 2), (3, 3)")
    c.query("begin")
    c.query("declare k cursor for select * from widens order by id")
    equal(w.rows(c.query("fetch 1 from k")), [[b"1", b"1"]])
    other.query("insert into widens (id, w) values (9, 1)")
    got = c.query("fetch 1 from k")
    equal(w.rows(got), [[b"2", b"2"]])
    check("T" in [t for t, _ in got], "rows without their description")
    c.query("commit")


@claim
def new_columns_of_a_block_are_its_own_until_commit():
    """Of two blocks that bring along the same one, each sees its own; who rolls
    back leaves nothing, and what both commit has both types."""
    def columns(c):
        return [r[0] for r in w.rows(c.query("describe brought"))]
    a, b, other = w.Conn(), w.Conn(), w.Conn()
    a.query("drop table if exists brought")
    a.query("create table brought (primary key (id))")
    a.query("insert into brought (id) values (0)")
    for c, value in (a, "'x'"), (b, "7"):
        equal(state(c.query("begin")), b"T")
        equal(w.error(c.query("insert into brought (id, n, m) values (%s, %s, 1)"
                              % (value, value))), {})
        equal(columns(c), [b"id", b"n", b"m"])
        equal(columns(other), [b"id"])
        equal(w.rows(c.query("select n from brought where n = %s" % value)),
              [[value.strip("'").encode()]])
    b.query("rollback")
    equal([columns(c) for c in (b, other)], [[b"id"]] * 2)
    b.query("begin; insert into brought (id, n) values (7, 7)")
    for c in a, b:
        equal(w.error(c.query("commit")), {})
    equal([columns(c) for c in (a, b, other)], [[b"id", b"n", b"m"]] * 3)
    equal(w.rows(other.query("select n, m from brought order by n")),
          [[b"7", None], [b"x", b"1"], [None, None]])


@claim
def a_copy_whose_table_is_made_anew_fails_and_is_not_begun_again():
    c = fresh("atom_anew")
    c.query("rollback")
    c.send(w.message("Q", w.string("copy atom_anew from stdin")))
    c.until("G")
    fresh("atom_anew").close()
    c.send(w.message("d", b"t\t1\tv\n"), w.message("c"))
    equal(w.types(c.until("GZ")), "EZ")
    equal(count("atom_anew"), 0)


def run(c, *statements):
    for sql in statements:
        equal(w.error(c.query(sql)), {}, sql)


@claim
def a_parent_is_relied_on_whose_key_the_transaction_has_had_itself():
    a, b = w.Conn(), w.Conn()
    run(a, "drop table if exists had_child, had",
        "create table had (id int primary key)",
        "create table had_child (id int references had)",
        "begin atomic", "insert into had values (1)", "delete from had")
    run(b, "insert into had values (1)")
    run(a, "insert into had_child values (1)")
    run(b, "delete from had")
    equal(w.error(a.query("commit")).get("C"), "40001")
    equal(count("had_child"), 0)


@claim
def a_portal_that_has_failed_does_not_succeed_the_second_time():
    c = fresh("atom_failed", 1)
    run(c, "declare k cursor with hold for select 1 / (id - 1) "
        "from atom_failed where tenant = 't'")
    for sql, code in ("delete from atom_failed", "25000"), ("commit", "22012"):
        c.send(once(sql), w.SYNC, w.execute(), w.SYNC)
        equal(w.error(c.until_ready()).get("C"), code)
        equal(w.error(c.until_ready()).get("C"), "55000")


@claim
def a_cursor_whose_table_is_made_anew_does_not_begin_again():
    c = fresh("atom_cursor", 4)
    run(c, "rollback", "begin", "declare k cursor for select id "
        "from atom_cursor order by id for update", "fetch 2 from k")
    fresh("atom_cursor", 4).close()
    c.send(w.execute("k"), w.SYNC)
    check([b"1"] not in w.rows(c.until_ready()), "a row came twice")


@claim
def a_parameter_follows_a_column_that_gets_another_type():
    c = w.Conn()
    run(c, "drop table if exists turns", "create table turns (primary key (id))",
        "insert into turns (id, n) values (1, 1)")
    c.send(once("update turns set n = 'x' where n = $1", ["1"]), w.SYNC)
    equal(w.tags(c.until_ready()), ["UPDATE 1"])


main()
