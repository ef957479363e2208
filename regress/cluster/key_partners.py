#!/usr/bin/python3
"""A schema change lets the writers of its table's foreign key partners pass, unless
they check the key. They are on another gateway here."""
import io
import itertools
import os
import threading

from lib import Cluster, main
from claims import check, claim, equal
from user_sessions import Sessions

SCHEMA = """
    drop schema public cascade; create schema public;
    create table other (id int primary key, v int);
    create table child (id int primary key, v int,
        other int constraint fk references other on delete cascade);
    insert into other values (1, 0), (2, 0); insert into child values (1, 0, 1)"""
BLOCK = "begin; %s; commit"
PARENT_REWRITE = "alter table other alter v type bigint"
LEVELS = "begin isolation level repeatable read;", "begin isolation level serializable;"
SNAPSHOT_11 = LEVELS[0] + "set local skaidb.compatibility_level = 11;"


def fresh():
    return sessions.fresh(SCHEMA)


@claim
def a_replaced_child_stops_only_the_removal_of_parents():
    for change in "truncate child", "alter table child alter v type bigint":
        for later in ("select", "reindex table child",
                      "alter table child disable trigger all",
                      "alter table child alter constraint fk deferrable",
                      "alter table child rename constraint fk to renamed",
                      "set local skaidb.ddl_wait = '1ms'; truncate child"):
            owner, writer, deleter = fresh(), Session(), Session()
            writer.cur.execute("begin; insert into other values (3, 0)")
            owner.cur.execute("begin;" + change)
            added = writer.blocked("insert into child values (3, 0, 3); commit", owner)
            deleted = deleter.blocked("delete from other where id = 2", owner)
            equal((owner.run(later + "; commit"), added.result(), deleted.result()),
                  (None, None, None), (change, later))
            equal(owner.run("select id from other order by id"), [(1,), (3,)])


@claim
def a_rewrite_of_a_child_waits_for_transactions_that_need_its_rows():
    for first in ("begin; delete from other where id = 2",
                  SNAPSHOT_11 + "update other set v = 1"):
        owner, writer = fresh(), Session()
        writer.cur.execute(first)
        done = owner.blocked("vacuum full child", writer)
        equal((writer.run("delete from other where id = 1; commit"), done.result(),
               owner.run("table child")), (None, None, []), first)


@claim
def a_dropped_key_waits_for_readers_of_the_parent_only_above_level_11():
    for change in "drop table child", "alter table child drop constraint fk":
        owner, reader = fresh(), Session()
        reader.cur.execute("begin; table other")
        equal(owner.run("truncate child; alter table child alter v type bigint"), None)
        equal(owner.run("begin; set local skaidb.compatibility_level = 11;"
                        + change + "; rollback"), None)
        done = owner.blocked(change, reader)
        equal(reader.run("select from other for update; commit"), None)
        equal(reader.run("select %d = any (pg_blocking_pids(%d))"
                         % (reader.pid, owner.pid)), [(False,)])
        equal(done.result(), None)


@claim
def a_cascade_in_batches_waits_before_its_first_one():
    owner, deleter = fresh(), Session("set skaidb.statement_atomicity = off")
    owner.cur.execute("""
        create table many (id int primary key,
            other int references other on delete cascade);
        insert into many select generate_series(1, 3500), 2""")
    owner.cur.execute("begin; truncate child")
    done = deleter.blocked("delete from other where id = 2", owner)
    equal((owner.run("select count(*) from many"), owner.run("commit"), done.result(),
           owner.run("select count(*) from many")), ([(3500,)], None, None, [(0,)]))


@claim
def a_replaced_parent_stops_only_the_checks_of_its_children():
    for later in ("select", "alter table other alter v type numeric",
                  "reindex table other", "alter table other disable trigger all"):
        owner, writer, adder = fresh(), Session(), Session()
        writer.cur.execute("begin; update child set v = 1")
        owner.cur.execute(f"begin; {PARENT_REWRITE}; delete from other where id = 2")
        equal(adder.run("insert into child values (2, 0, null)"), None)
        added = writer.blocked("insert into child values (3, 0, 1); commit", owner)
        orphan = adder.blocked("insert into child values (4, 0, 2)", owner)
        equal((owner.run(later + "; commit"), added.result(), orphan.result()),
              (None, None, "23503"), later)
        equal(owner.run("select id, v from child order by 1"), [(1, 1), (2, 0), (3, 0)])


@claim
def a_change_of_the_key_or_a_unique_parent_key_stops_the_children():
    for setup, change in (
            ("select", "alter table other alter id type bigint"),
            ("create unique index on other (id, v); alter table child"
             " add foreign key (other, v) references other (id, v)",
             "alter table other add w float default random()")):
        owner = fresh()
        owner.cur.execute(setup)
        owner.cur.execute("begin;" + change)
        done = Session().blocked("delete from child", owner)
        equal((owner.run("commit"), done.result()), (None, None), change)


@claim
def a_rewrite_of_a_parent_waits_for_older_programs_that_write_a_child():
    owner = fresh()
    writer = Session(SNAPSHOT_11 + "update child set v = 1")
    done = owner.blocked(PARENT_REWRITE, writer)
    equal((writer.run("select id from other order by 1"), writer.run("commit"),
           done.result()), ([(1,), (2,)], None, None))


TREE = """
    create table tree (id int primary key, v int,
        other int references other on delete cascade) partition by range (id);
    create table low partition of tree for values from (minvalue) to (3);
    create table high partition of tree default;
    create table twig (tree int references tree);
    insert into tree values (1, 0, 1), (3, 0, 2), (4, 0, 1)"""


@claim
def a_foreign_key_uses_the_partitioned_table_unless_the_program_is_older():
    change = "alter table tree enable row level security"
    for write in "delete from other where id = 2", "insert into twig values (4)":
        owner, writer = fresh(), Session()
        owner.cur.execute(TREE)
        writer.cur.execute("begin;" + write)
        done = owner.blocked(change, writer)
        equal((writer.run("update tree set v = 1; rollback"), done.result()),
              (None, None), write)
        older = "set local skaidb.compatibility_level = 11;"
        writer.cur.execute("begin;" + older + write)
        equal((owner.run(older + change), writer.run("commit")), (None, None), write)


@claim
def a_new_index_in_a_deadlock_does_not_fail_the_commit_of_a_writer():
    owner, writer = fresh(), Session()
    owner.cur.execute(TREE)
    writer.cur.execute("begin; update high set v = 1")
    done = owner.blocked("begin; create index on tree (v)", writer)
    equal((writer.run("update low set v = 1; commit"), done.result()), (None, "40P01"))
    equal(owner.run("rollback; select distinct v from tree"), [(1,)])


@claim
def a_snapshot_checks_its_keys_in_a_rewritten_parent():
    for begin, timing, (key, wanted) in itertools.product(
            LEVELS, ("", "initially deferred"), ((1, None), (2, "23503"))):
        owner = fresh()
        owner.cur.execute("alter table child alter constraint fk deferrable " + timing)
        writer = Session(begin + "update child set v = 1")
        owner.cur.execute(PARENT_REWRITE + "; delete from other where id = 2")
        equal(writer.run(f"insert into child values (2, 0, {key}); commit"), wanted,
              (begin, timing))
        writer.run("rollback")
        equal(owner.run("select count(*) from child"), [(1 if wanted else 2,)])


@claim
def a_snapshot_finds_the_children_in_a_replaced_table():
    for begin, change, (key, wanted) in itertools.product(
            LEVELS, ("vacuum full child",
                     "truncate child; insert into child values (1, 0, 1)"),
            ((2, None), (1, "40001"))):
        owner = fresh()
        writer = Session(begin + "update other set v = 1")
        owner.cur.execute(change)
        equal(writer.run(f"delete from other where id = {key}; commit"), wanted,
              (begin, change))
        writer.run("rollback")
        equal(owner.run("select id from child"), [(1,)])


@claim
def a_deferred_check_follows_a_replaced_parent():
    for commits_first in False, True:
        for key, wanted in (1, None), (2, "23503"):
            owner = fresh()
            owner.cur.execute(
                "alter table child alter constraint fk deferrable initially deferred")
            writer = Session(f"begin; insert into child values (2, 0, {key})")
            owner.cur.execute(
                f"begin; {PARENT_REWRITE}; delete from other where id = 2")
            done = None if commits_first else writer.blocked("commit", owner)
            equal(owner.run("commit"), None)
            equal(done.result() if done else writer.run("commit"), wanted,
                  (commits_first, key))


@claim
def a_write_that_cannot_restart_waits_before_its_first_row():
    rows = "select g, 0, case when g > 3400 then 1 end from generate_series(2, 3500) g"
    for sql in ("insert into child " + rows, "copy child from stdin"):
        owner, writer = fresh(), Session("set skaidb.statement_atomicity = off")
        owner.cur.execute("begin;" + PARENT_REWRITE)
        writer.input = io.StringIO("".join(f"{g}\t0\t1\n" for g in range(2, 3501)))
        done = writer.blocked(sql, owner)
        equal((owner.run("commit"), done.result(),
               owner.run("select count(*) from child")), (None, None, [(3500,)]), sql)


@claim
def a_change_passes_a_statement_that_waits_in_a_partner():
    for table, waiting, changed, result in (
            ("child", "update child set other = 2", "other", [(1, 2)]),
            ("other", "delete from other where id = 1", "child", [])):
        for change in ("alter table %s add w int", "create index on %s (v)",
                       "alter table %s alter v type bigint"):
            owner = fresh()
            holder = Session(f"begin; select from {table} where id = 1 for update")
            writer = Session("begin")
            done = writer.blocked(waiting, holder)
            owner.cur.execute("begin; set local lock_timeout = '20s'")
            equal(owner.run(change % changed), None, (waiting, change))
            equal((holder.run("commit"), owner.run("commit"), done.result(),
                   writer.run("commit"), owner.run("select id, other from child")),
                  (None, None, None, None, result), (waiting, change))


@claim
def a_change_waits_for_a_routine_in_a_partner_only_at_level_11():
    for level, error in ("11", "55P03"), ("current", None):
        owner = fresh()
        holder = Session("begin; select from child for update")
        done = Session(f"set skaidb.compatibility_level = '{level}'").blocked(
            "do 'begin update child set other = 2; end'", holder)
        owner.cur.execute(f"set lock_timeout = '{'100ms' if error else '20s'}'")
        equal((owner.run(PARENT_REWRITE), holder.run("commit"), done.result(),
               owner.run("select other from child")),
              (error, None, None, [(2,)]), level)


def change_beside_writers(owner, form):
    """Each writer's statements are put into `form`."""
    stop = threading.Event()

    def work(session, key):
        while not stop.is_set():
            for block, sql in (("%s", f"insert into other values ({key}, 0)"),
                               ("%s", f"insert into child values ({key}, 0, {key})"),
                               (BLOCK, f"update child set v = v + 1 where id = {key}"),
                               (BLOCK, f"delete from other where id = {key}")):
                if error := session.run(block % (form % sql)):
                    session.run("rollback")
                    return sql, error
        return None

    workers = [sessions.pool.submit(work, Session(), key) for key in (10, 11, 12)]
    try:
        for n in range(8):
            for table in "child", "other":
                for change in (f"create index on {table} (v)",
                               f"alter table {table} alter v type"
                               f" {('bigint', 'int')[n % 2]}"):
                    equal(owner.run(f"begin; {change}; commit" if n & 2 else change),
                          None, change)
    finally:
        stop.set()
    equal([w.result() for w in workers], [None] * 3)
    equal(owner.run("select id from child"), [(1,)])


@claim
def cascades_and_checks_survive_a_series_of_changes():
    change_beside_writers(fresh(), "%s")


@claim
def routines_and_triggers_survive_a_series_of_changes():
    for form in "%s", "do 'begin insert into audit values (null); %s; end'":
        owner = fresh()
        owner.cur.execute("""
            create table audit (op text);
            create function fire() returns trigger language plpgsql as 'begin
                insert into audit values (tg_op); return coalesce(new, old); end';
            create trigger fire before insert or update or delete on child
                for each row execute function fire()""")
        change_beside_writers(owner, form)
        equal(owner.run("select count(op), count(distinct n) from (select op, count(*)"
                        " n from audit where op is not null group by op) s"), [(3, 1)])


@claim
def a_direct_load_starts_beside_a_writer_that_has_passed():
    file = "select pg_relation_filenode(%r)"
    for table, first, passed, waiting, tail in (
            ("child", "truncate child", "insert into other values (3, 0)",
             "insert into child values (3, 0, 3)", "\t2"),
            ("other", PARENT_REWRITE, "update child set v = 1",
             "insert into child values (3, 0, 100)", "")):
        owner, writer = fresh(), Session("begin;" + passed)
        owner.cur.execute(f"set skaidb.direct_load_size = '64kB'; begin; {first}")
        done = writer.blocked(waiting + "; commit", owner)
        before = owner.run(file % table)
        owner.input = io.StringIO(
            "".join(f"{g}\t0{tail}\n" for g in range(100, 40100)))
        equal(owner.run(f"copy {table} from stdin"), None, table)
        check(owner.run(file % table) != before, table, "was not loaded directly")
        equal((owner.run("commit"), done.result()), (None, None), table)


@claim
def vacuum_full_skips_a_table_whose_partner_needs_its_rows():
    file = "select pg_relation_filenode('child')"
    for use, skips in (("update other set v = 1", False),
                       ("delete from other where id = 2", True),
                       # Only the rewrite itself meets this one.
                       ("comment on table other is 'held'", True)):
        owner, user = fresh(), Session("begin;" + use)
        before = owner.run(file)
        equal((owner.run("vacuum (full, skip_locked) child"), owner.run(file) == before,
               user.run("commit")), (None, skips, None), use)


@claim
def a_rewrite_starts_again_for_a_writer_that_changes_the_table():
    owner, writer = fresh(), Session("begin; update other set v = 7")
    rewritten = owner.blocked(PARENT_REWRITE, by=writer)
    equal((writer.run("alter table other add w int default 8; commit"),
           rewritten.result(), owner.run("select distinct v, w from other")),
          (None, None, [(7, 8)]))
    writer.cur.execute("begin; update other set v = 1")
    owner.cur.execute("select pg_advisory_lock(1)")
    rewritten = owner.blocked("alter table other alter v type int", by=writer)
    locked = writer.blocked("select pg_advisory_xact_lock(1)", by=owner)
    equal(rewritten.result(), "40P01")
    owner.cur.execute("select pg_advisory_unlock(1)")
    equal((locked.result(), writer.run("commit")), ([("",)], None))


@claim
def a_second_update_locks_the_parent_only_above_level_11():
    for level, rows in ("11", [(1,), (2,)]), ("current", [(2,)]):
        other = fresh()
        Session(f"set skaidb.compatibility_level = '{level}'; begin; "
                "update child set v = 1; update child set v = 2")
        equal(other.run("select id from other order by id for update skip locked"),
              rows, level)


@claim
def a_new_key_of_a_child_locks_the_parent_only_at_level_11():
    for level, rows in ("11", [(2,)]), ("current", [(1,), (2,)]):
        other = fresh()
        Session(f"set skaidb.compatibility_level = '{level}'; begin; "
                "update child set id = 5")
        equal(other.run("select id from other order by id for update skip locked"),
              rows, level)


@claim
def a_new_key_of_a_child_passes_locks_and_changes_of_its_parent():
    move = "update child set id = id + 1"
    for change, end in itertools.product(
            ("lock other", "lock other in exclusive mode", "alter table other drop v",
             "alter table other add w int", "alter table other rename to moved"),
            ("commit", "rollback")):
        owner = fresh()
        mover = Session("begin;" + move)
        owner.cur.execute("begin;" + change)
        equal([mover.run(sql) for sql in ("commit", move, "begin;" + move)],
              [None] * 3, change)
        equal((owner.run(end), mover.run("commit; select id from child")),
              (None, [(4,)]), change)


@claim
def a_new_key_of_a_child_and_a_rewrite_of_its_parent_wait_for_each_other():
    move = "update child set id = id + 1"
    for first in "select", "begin", "begin; alter table other add w int":
        owner = fresh()
        owner.cur.execute(first)
        mover = Session("begin;" + move)
        rewritten = owner.blocked(PARENT_REWRITE, by=mover)
        equal((mover.run("commit"), rewritten.result()), (None, None), first)
    moved = mover.blocked(move, by=owner)
    equal((owner.run("commit"), moved.result(), owner.run("select id from child")),
          (None, None, [(3,)]))


@claim
def a_new_key_of_a_child_needs_a_parent_that_its_transaction_has_left():
    owner = fresh()
    owner.cur.execute("alter table child drop constraint fk, add foreign key (other) "
                      "references other deferrable initially deferred")
    delete, move = "delete from other where id = 1", "update child set id = id + 1"
    for first, second in (delete, move), (move, delete):
        equal(owner.run(f"begin; {first}; {second}; commit"), "23503", first)
    equal(owner.run(f"begin; {delete}; {move}; insert into other values (1); commit"),
          None)


@claim
def a_removal_of_a_parent_commits_while_the_index_of_its_children_is_replaced():
    owner, deleter = fresh(), Session(gateway=0)
    rebuilt = sessions.pool.submit(
        lambda: {owner.run("reindex table concurrently child") for _ in range(100)})
    while not rebuilt.done():
        deleter.cur.execute("insert into other values (3, 0)")
        deleter.cur.execute("begin; delete from other where id = 3")
        equal(deleter.run("commit"), None)
    equal(rebuilt.result(), {None})


@claim
def a_removal_of_a_referenced_value_lets_its_user_update_the_parent():
    for begin in "begin;", "":
        for removal in "delete from other", "update other set code = 7":
            owner, user, remover = fresh(), Session(), Session()
            owner.cur.execute("""
                alter table other add code int unique; update other set code = id;
                alter table child add code int references other (code)
                    on delete cascade on update cascade""")
            user.cur.execute("begin; insert into child values (2, 0, null, 2)")
            done = remover.blocked(f"{begin}{removal} where id = 2 returning v", user)
            equal((user.run("update other set v = 1 where id = 2; commit"),
                   done.result(), remover.run("select id from child where code = 2")),
                  (None, [(1,)], []), begin + removal)


os.environ["SKAIDB_INSERT_BATCH"] = "256kB"
cluster = Cluster(nodes=1, gateways=2)
sessions = Sessions(cluster)
Session = sessions.open
main()
