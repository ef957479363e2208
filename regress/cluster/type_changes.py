#!/usr/bin/python3
"""Changes of row types and domains beside the users of the tables that store them,
which are on another gateway."""
import itertools
import re
import tempfile
from concurrent.futures import ThreadPoolExecutor

from lib import Cluster, main
from claims import check, claim, equal, wait_for
from copy_input import Input
from replication_lib import Database
import pgwire

SCHEMA = """
    create type size as (w int, h int); create table part (w int, h int);
    create table crate (id int primary key, n int, s size, p part);
    insert into crate select g, 0, (g, -g)::size, (g, -g)::part
        from generate_series(1, 3000) g;
    create index on crate (n); create table log (n int);
    create domain amount as int; create table stock (id int primary key, a amount);
    insert into stock values (1, 1)"""
# The column, and how its type gains and loses a field.
KINDS = (("s", "alter type size add attribute d int",
          "alter type size drop attribute w"),
         ("p", "alter table part add d int", "alter table part drop w"))
NOT_VALID = "alter domain amount add constraint positive check (value > 0) not valid"
VALIDATE = "alter domain amount validate constraint positive"
STORAGE = "select pg_relation_filenode('crate')"
pool = ThreadPoolExecutor(2)
numbers = itertools.count()


def sessions():
    """The owner, and two users at the other gateway, in a new database."""
    owner = Database([cluster.port]).fresh("d%d" % next(numbers))
    owner(SCHEMA)
    users = [Database([cluster.port + 1], owner.name) for _ in range(2)]
    for db in owner, *users:
        db("set statement_timeout = '30s'")
    return owner, *users


def waiting(db, sql):
    """Returns the future of a statement's SQLSTATE, once it waits."""
    pid = db.one("select pg_backend_pid()")
    state = pool.submit(db.state, sql)
    wait_for(lambda: state.done() or cluster.query(
        "select cardinality(pg_blocking_pids(%s))", (pid,))[0][0], 30, sql + " waits")
    check(not state.done(), sql, "did not wait")
    return state


@claim
def fields_change_beside_open_writers():
    for (c, add, drop), level in itertools.product(
            KINDS, ("read committed", "repeatable read", "serializable")):
        owner, user, _ = sessions()
        user(f"begin isolation level {level}",
             f"update crate set {c} = (7, 8) where id = 1",
             f"select count(*) from crate where ({c}).h = -2")
        owner(add, drop)
        user(f"update crate set {c}.d = 9 where id = 2", "commit")
        equal(owner(f"select {c}::text from crate where id < 4 order by id"),
              [("(8,)",), ("(-2,9)",), ("(-3,)",)])


@claim
def only_a_dropped_field_waits_for_a_dump():
    for c, add, drop in KINDS:
        owner, dump, _ = sessions()
        dump("begin isolation level repeatable read, read only",
             "select from log", "lock table crate in access share mode")
        owner(add)
        dropped = waiting(owner, drop)
        equal(dump.one(f"select ({c}).w from crate where id = 5"), 5)
        dump("commit")
        equal(dropped.result(), None)


@claim
def an_open_change_of_fields_stops_no_user():
    for (c, add, drop), end in itertools.product(KINDS, ("commit", "rollback")):
        owner, user, _ = sessions()
        owner("begin", add, drop, f"update crate set {c}.d = 9 where id = 2")
        user(f"begin; update crate set {c} = (7, 8) where id = 1")
        equal(user.one(f"select sum(({c}).w) from crate where id < 4"), 12)
        owner(end)
        user("commit")
        equal(user(f"select {c}::text from crate where id < 3 order by id"),
              [("(8,)",), ("(-2,9)",)] if end == "commit"
              else [("(7,8)",), ("(2,-2)",)])


@claim
def an_older_statement_keeps_a_new_field():
    for (c, add, drop), change, known in itertools.product(
            KINDS, ("n = 1", "{}.h = 8"), (False, True)):
        owner, holder, late = sessions()
        owner(drop if known else "select")
        holder("begin; select from crate where id = 1 for update")
        other = f"(select {c} from crate where id = 2)"
        state = waiting(late, f"begin; update crate set {change.format(c)}"
                        f" where id = 1 and {c} <> {other}")
        owner(add, "select" if known else drop)
        holder(f"update crate set {c} = (8, 9) where id = 1", "commit")
        equal((state.result(), late.state("commit")), (None, None))
        equal(owner.one(f"select {c}::text from crate where id = 1"), "(8,9)")


@claim
def a_waiting_statement_loses_no_value_of_a_new_field():
    for (c, add, _), sql in itertools.product(KINDS, (
            "update crate set n = 2 where id = 1",
            "insert into crate values (1) on conflict (id) do update set n = 2",
            "do 'declare r crate; begin select * into r from crate where id = 1"
            " for update; update crate set {0} = r.{0} where id = 1; end'")):
        owner, user, _ = sessions()
        owner("create function keep() returns trigger language plpgsql as"
              " 'begin return new; end'; create trigger keep before update on crate"
              " for each row execute function keep()")
        owner("begin; update crate set n = 1 where id = 1")
        state = waiting(user, sql.format(c))
        owner(add, f"update crate set {c}.d = 9 where id = 1; commit")
        equal((state.result(), owner.one(f"select {c}::text from crate where id = 1")),
              (None, "(1,-1,9)"), sql)


@claim
def a_locking_query_shows_a_new_field_in_its_place():
    for c, add, drop in KINDS:
        owner, user, _ = sessions()
        owner("create table seen (j jsonb)")
        owner("begin; update crate set n = 1 where id = 1")
        state = waiting(user, f"insert into seen select to_jsonb({c}) from crate"
                        " where id = 1 for update")
        owner(drop, add, f"update crate set {c}.d = 9 where id = 1; commit")
        equal((state.result(), owner.one("select j from seen")),
              (None, {"h": -1, "d": 9}))


@claim
def a_query_that_cannot_restart_shows_a_new_field_in_its_place():
    for (c, add, drop), sql in itertools.product(KINDS, (
            "{}", "begin; {}", "with w as (insert into log values (1)) {}")):
        owner, user, holder = sessions()
        pid = user.one("select pg_backend_pid()")
        holder("select pg_advisory_lock(1)")
        shown = pool.submit(user.one, sql.format(
            f"select (select to_jsonb({c}) from crate where id = length(x::text) + 1)"
            " from pg_advisory_lock(1) x"))
        wait_for(lambda: owner.one(f"select pg_blocking_pids({pid})"), 30, "the lock")
        owner(drop, add, f"update crate set {c}.d = 9 where id = 1")
        holder("select pg_advisory_unlock(1)")
        equal(shown.result(), {"h": -1, "d": 9})


@claim
def a_copy_keeps_the_fields_that_it_began_with():
    for c, add, drop in KINDS:
        owner, user, _ = sessions()

        def lines():
            yield "-1\t(1,2)\n"
            wait_for(lambda: owner("select from pg_stat_progress_copy"), 30, "COPY")
            owner(add, drop)
            yield "-2\t(3,4)\n"

        user.link.cursor().copy_expert(f"copy crate (id, {c}) from stdin",
                                       Input(lines()))
        equal(owner(f"select {c}::text from crate where id < 0 order by id"),
              [("(4,)",), ("(2,)",)])


@claim
def a_statement_that_is_planned_again_converts_its_parameters():
    owner, _, _ = sessions()
    user = pgwire.Conn("127.0.0.1", cluster.port, database=owner.name)
    user.send(pgwire.parse("update crate set s = $1 where id = 1"),
              pgwire.bind(["(7,8)"]), pgwire.FLUSH)
    equal([user.read()[0], user.read()[0]], ["1", "2"])
    owner(*KINDS[0][1:], "alter table crate add m int")
    user.send(pgwire.execute(), pgwire.SYNC)
    equal(user.until_ready()[0][0], "C")
    equal(owner.one("select s::text from crate where id = 1"), "(8,)")


@claim
def a_new_table_is_filled_with_the_fields_of_its_query():
    owner, user, holder = sessions()
    holder("select pg_advisory_lock(1)")
    state = waiting(user, "create table shown as select pg_advisory_xact_lock(1)::text,"
                    " to_json(s) j from crate where id < 3")
    owner(KINDS[0][2])
    holder("select pg_advisory_unlock(1)")
    equal((state.result(), owner("select j ->> 'h' from shown order by 1")),
          (None, [("-1",), ("-2",)]))


@claim
def triggers_get_the_present_fields_from_an_older_statement():
    for kind, rows in (("referencing new table n", "select (s).h, s from n"),
                       ("for each row", "select (new.s).h, new.s")):
        owner, user, holder = sessions()
        owner(f"""create table audit (h int, s size);
            create function note() returns trigger language plpgsql as
                'begin insert into audit {rows}; return null; end';
            create trigger note after update on crate {kind} execute function note()""")
        holder("begin; select from crate where id = 1 for update")
        state = waiting(user, "begin; update crate set n = 1 where id = 1")
        owner(*KINDS[0][1:])
        holder("commit")
        equal((state.result(), user("select h, s::text from audit")),
              (None, [(-1, "(-1,)")]))


@claim
def a_cursor_outlasts_a_dropped_field():
    for c, add, drop in KINDS:
        owner, user, _ = sessions()
        user(f"begin; declare c cursor for select id, ({c}).h from crate order by id;"
             "fetch c")
        owner(drop, add, f"update crate set {c}.d = 1")
        equal(user("fetch all c"), [(g, -g) for g in range(2, 3001)])


@claim
def an_older_filter_is_validated_by_its_own_fields():
    for h, outcome in (-5, "40001"), (5, None):
        owner, user, _ = sessions()
        user("begin isolation level serializable; insert into log values (1);"
             "select count(*) from crate where (s).h = -5")
        owner("alter type size drop attribute w",
              f"insert into crate values (0, 0, row({h}))")
        equal(user.state("commit"), outcome)


@claim
def every_gateway_shows_a_change_at_once():
    owner, user, _ = sessions()
    for i in range(1, 20):
        owner(f"alter type size add attribute f{i} int")
        equal(user.one("select s::text from crate where id = 1"), f"(1,-1{',' * i})")
        owner(f"alter domain amount add check (value <> {-i}) not valid")
        equal(user.state(f"insert into stock values ({-i}, {-i})"), "23514")


@claim
def only_tables_whose_keys_or_checks_could_change_are_rewritten():
    owner, _, _ = sessions()
    for n, (setup, change, rewrites) in enumerate((
            ("create index i on crate (((s).h))", "add attribute a int", False),
            ("alter table crate add check ((s).h < 0)", "drop attribute a", True),
            ("drop index i", "drop attribute w", False),
            ("create unique index i on crate (s)", "add attribute b int", True),
            ("drop index i; alter table crate add check (s::text <> '')",
             "add attribute c int", True),
            ("alter table crate drop constraint crate_s_check1; create function f("
             "anyelement) returns int immutable language plpgsql as"
             " 'begin return 1; end'; create index on crate (f(n))",
             "drop attribute b", False),
            ("create index i on crate (f(s))", "add attribute d int", True),
            ("drop index i; create index on crate (f(crate))", "add attribute e int",
             True))):
        owner(setup)
        before = owner.one(STORAGE)
        owner("alter type size " + change)
        equal((n, owner.one(STORAGE) != before), (n, rewrites))


@claim
def copies_and_slots_have_the_present_fields():
    owner, *users = sessions()
    owner("select pg_create_logical_replication_slot('s', 'test_decoding')",
          "alter type size drop attribute w, add attribute d int",
          "update crate set s.d = 1 where id = 1",
          "update crate set n = 1 where id = 2")
    changes = owner.one("select string_agg(data, ' ')"
                        " from pg_logical_slot_get_changes('s', null, null)")
    equal(re.findall(r"s\[\S*size\]:'(.*?)'", changes), ["(-1,1)", "(-2,)"])
    owner("select pg_drop_replication_slot('s')")
    with tempfile.TemporaryDirectory() as path:
        owner(f"backup to '{path}'")
        cluster.query(f"restore database {owner.name} from '{path}' as restored")
    for db in owner, *users:
        db.close()
    cluster.query(f"create database copied template {owner.name}")
    for name in "copied", "restored":
        equal(Database([cluster.port], name).contents("crate"), owner.contents("crate"))


@claim
def an_earlier_feature_level_rewrites_the_table():
    with Cluster(1, 1, level=11) as old:
        db = Database([old.port])
        db(SCHEMA)
        before = db.one(STORAGE)
        db(NOT_VALID, "alter type size drop attribute w")
        check(db.one(STORAGE) != before)
        old.stop()
        old.settings = {}
        old.start()
        old.wait_works()
        old.raise_level()
        db.close()
        db("alter type size add attribute d int")
        equal(db.one("select s::text from crate where id = 1"), "(-1,)")


@claim
def only_the_validation_of_a_domain_waits_for_writers():
    for a, outcome in (-1, "23514"), (2, None):
        owner, user, other = sessions()
        user(f"begin; insert into stock values (2, {a})")
        owner("begin", NOT_VALID)
        other("insert into stock values (3, 3)")
        owner("commit")
        equal(other.state("insert into stock values (4, -1)"), "23514")
        state = waiting(owner, VALIDATE)
        user("insert into stock values (5, 5)", "commit")
        equal(state.result(), outcome)


@claim
def a_constraint_of_a_domain_passes_row_locks():
    owner, user, _ = sessions()
    user("begin; select from stock for update")
    owner(NOT_VALID, VALIDATE, "alter domain amount add check (value < 9)",
          "alter domain amount set not null")
    user("savepoint s")
    equal(user.state("update stock set a = 9"), "23514")
    user("rollback to s; update stock set a = 8", "commit")


@claim
def a_program_of_the_last_release_validates_beside_a_writer():
    owner, user, _ = sessions()
    owner("set skaidb.compatibility_level = 11", NOT_VALID)
    user("begin; insert into stock values (2, 2)")
    owner(VALIDATE)
    user("commit")


cluster = Cluster(nodes=3, gateways=2)
main()
