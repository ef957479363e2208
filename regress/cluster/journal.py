#!/usr/bin/python3
"""The journal of logical replication: what only skaidb has to get right."""
import collections
import contextlib
import functools
import itertools
import random
import tempfile
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import psycopg2.extras
from lib import Cluster, check, equal, main, wait_for
from claims import claim
from preload import preload
from replication_lib import Database, of_cluster
from restored import Source
from sick_cluster import FREE_BYTES
from wrong_clock import Clock

MB = 1 << 20
numbers = itertools.count()
LARGE = "(select string_agg(md5(g::text), '') from generate_series(1, 9000) g)"


@functools.cache
def cluster():
    return Cluster(groups=4)


def fresh(*statements):
    db = of_cluster(cluster()).fresh("d%d" % next(numbers))
    db(*statements)
    return db


def create_slot(db):
    db("select pg_create_logical_replication_slot('%s', 'test_decoding')" % db.name)


def load(db, megabytes):
    db("insert into t select g, repeat('x', 4096) from generate_series(1, %d) g"
       % (256 * megabytes))


def restart(process, *options):
    process.kill()
    process.start(*options)
    wait_for(process.listens, 60, process.name + " listens")


@contextlib.contextmanager
def streaming(db):
    with contextlib.closing(psycopg2.connect(
            db.conninfo(),
            connection_factory=psycopg2.extras.LogicalReplicationConnection)) as link:
        cur = link.cursor()
        cur.start_replication(db.name)
        yield cur


def changes(db):
    rows = db("select data from pg_logical_slot_get_changes('%s', null, null, "
              "'include-xids', '0')" % db.name)
    return [line.removeprefix("table public.").replace("[integer]", "")
            for line, in rows]


@claim
def creation_waits_for_open_writers_and_fails_none():
    db = fresh("create table t (id int primary key)")
    writer, creator = (Database([port], db.name) for port in db.ports[:2])
    writer("begin", "insert into t values (1)")
    equal(writer.state("select pg_create_logical_replication_slot('x', 'pgoutput')"),
          "25001")
    writer("rollback", "begin", "insert into t values (1)")
    with ThreadPoolExecutor() as pool:
        created = pool.submit(create_slot, creator)
        wait_for(lambda: db("select from pg_replication_slots where slot_name = '%s'"
                            % db.name), 30, "the creation has begun")
        db("insert into t values (2)")
        check(not created.done(), "the creation waits")
        writer("insert into t values (3)", "commit")
        created.result()
    writer("insert into t values (4)")
    equal(changes(db), ["BEGIN", "t: INSERT: id:4", "COMMIT"])


@claim
def rows_that_pass_keys_on_arrive_in_an_order_that_applies():
    db = fresh("create table t (id int primary key, u int unique)",
               "insert into t values (1, 1), (2, 2)")
    create_slot(db)
    db("update t set id = id + 1", "set skaidb.compatibility_level = 11",
       "update t set u = 3 - u")
    equal([n.split(" in ")[0] for n in db.link.notices],
          ["WARNING:  a swap of unique values"])
    equal(changes(db), [
        "BEGIN", "t: UPDATE: old-key: id:2 new-tuple: id:3 u:2",
        "t: UPDATE: old-key: id:1 new-tuple: id:2 u:1", "COMMIT",
        "BEGIN", "t: DELETE: id:2", "t: UPDATE: id:3 u:1", "t: INSERT: id:2 u:2",
        "COMMIT"])


@claim
def swaps_are_refused_unless_they_can_arrive_as_updates():
    db = fresh("create table t (id int primary key, u int unique, "
               "d int unique deferrable)",
               "insert into t values (1, 1, 1), (2, 2, 2)",
               "create table large (id int primary key)",
               "insert into large select generate_series(1, 3000)")
    create_slot(db)
    for swap in ("update t set id = 3 - id", "update t set u = 3 - u",
                 "update t set id = id + 1, u = u - 1",
                 "merge into t using (values (1), (2)) v on id = column1 "
                 "when matched then update set id = 3 - id",
                 "update large set id = id % 3000 + 1"):
        equal(db.state(swap), "0A000", swap)
    db("begin", "savepoint s")
    equal(db.state("update t set u = 3 - u"), "0A000")
    db("rollback to s", "update t set d = 3 - d", "commit")
    equal(sorted(changes(db)), ["BEGIN", "COMMIT", "t: UPDATE: id:1 u:1 d:2",
                                "t: UPDATE: id:2 u:2 d:1"])


@claim
def an_older_program_can_swap_in_routines_and_cascades():
    db = fresh("create table t (id int primary key)", "insert into t values (1), (2)",
               "create table child (id int primary key references t on update cascade)",
               "insert into child values (1), (2)",
               "create procedure p() begin atomic update t set id = 3 - id; end",
               "create function f() returns void language plpgsql as "
               "'begin update t set id = 3 - id; end'")
    create_slot(db)
    swaps = "call p()", "select f()"
    equal([db.state(sql) for sql in swaps], ["0A000"] * 2)
    db("set skaidb.compatibility_level = 11", *swaps)
    equal(len(db.link.notices), 4, db.link.notices)


@claim
def every_write_path_records():
    db = fresh("create table t (id int primary key, n int)")
    create_slot(db)
    upsert = "insert into t values (1, 1) on conflict (id) do update set n = t.n + 1"
    db(upsert, upsert, "update t set n = 3 where id = 1", "begin atomic", upsert,
       "commit", "set skaidb.statement_atomicity = off", "insert into t values (2, 0)",
       "delete from t where id = 1", "reset all", "alter table t alter n type bigint",
       "truncate t")
    equal([line for line in changes(db) if ":" in line], [
        "t: INSERT: id:1 n:1", "t: UPDATE: id:1 n:2", "t: UPDATE: id:1 n:3",
        "t: UPDATE: id:1 n:4", "t: INSERT: id:2 n:0", "t: DELETE: id:1",
        "t: TRUNCATE: (no-flags)"])


WRITES = {"update": "update t set n = {n} where id = {id}",
          "delete": "delete from t where id = {id}",
          "upsert": "insert into t values ({id}, {n}) on conflict (id) do update set "
                    "n = excluded.n"}


def check_stream(db):
    """Applies the changes of t, whose identity is full. Each must fit exactly."""
    rows = {}
    for line in changes(db):
        if ":" not in line:
            continue
        _, kind, rest = line.split(": ", 2)
        versions = [tuple(int(field.split(":")[1]) for field in row.split())
                    for row in rest.removeprefix("old-key: ").split(" new-tuple: ")]
        if kind != "INSERT":
            old = versions.pop(0)
            equal(rows.pop(old[0], None), old, line)
        for new in versions:
            check(new[0] not in rows, line)
            rows[new[0]] = new
    equal(sorted(rows.values()), db("table t order by id"))


def with_full_identity():
    db = fresh("create table t (id int primary key, n int)", "create index on t (n)",
               "alter table t replica identity full")
    create_slot(db)
    return db


@claim
def the_last_writer_wins_as_it_does_without_a_slot():
    def race(db):
        other = Database(db.ports[-1:], db.name)
        kinds = [*WRITES.values(), "{delete}; {upsert}".format(**WRITES),
                 "{upsert}; {delete}".format(**WRITES),
                 WRITES["upsert"] + "; update t set id = -id where id = {id}"]
        states = []
        for key, (exists, mine, theirs) in enumerate(
                itertools.product((True, False), kinds, kinds), 1):
            if exists:
                db(WRITES["upsert"].format(id=key, n=0))
            db("begin atomic", mine.format(id=key, n=1))
            other(theirs.format(id=key, n=2))
            states.append(db.state("commit"))
            db("rollback")
        return states, db("table t order by id")

    db = with_full_identity()
    equal(race(db), race(fresh("create table t (id int primary key, n int)")))
    db("insert into t select g, 0 from generate_series(1000, 4000) g", "begin atomic",
       "update t set n = 5")
    Database(db.ports, db.name)("delete from t where id % 7 = 0", "update t set n = 6")
    equal(db("commit", "select distinct n from t"), [(5,)])
    check_stream(db)


@claim
def writers_of_the_same_few_rows_get_no_error():
    db = with_full_identity()

    def write(seed):
        rng, own = random.Random(seed), Database(db.ports, db.name)
        for n in range(100 * seed, 100 * seed + 20):
            writes = [rng.choice([*WRITES.values()]).format(id=key, n=n)
                      for key in rng.sample(range(4), 3)]
            if seed > 1:
                own("begin atomic", *writes, "commit")
            else:
                own(*writes)

    with ThreadPoolExecutor(8) as pool:
        list(pool.map(write, range(8)))
    check_stream(db)


@claim
def the_last_writer_sends_the_large_values_that_it_restores_and_replaces():
    db = fresh("create table t (id int primary key, n int, v text)",
               "alter table t replica identity full",
               "insert into t values (1, 0, left(%s, 6000))" % LARGE)
    create_slot(db)
    db("begin atomic", "update t set n = 1")
    Database(db.ports, db.name)("update t set v = " + LARGE)
    db("commit")
    long = db.one("select " + LARGE)
    check(changes(db)[-2] == "t: UPDATE: old-key: id:1 n:0 v[text]:'%s' new-tuple: "
          "id:1 n:1 v[text]:'%s'" % (long, long[:6000]))


@claim
def slots_of_level_9_keep_their_values_and_may_keep_net_changes():
    with Source(0, feature_level="9") as server:
        db = Database([server.port])
        create = "select pg_create_logical_replication_slot('%s', 'pgoutput')"
        db("create table t (id int primary key, n int, v text)",
           *("create table %s (like t including all)" % t for t in ("f", "w")),
           "alter table w replica identity full",
           "create publication p for table t, w, f where (id > 0)",
           *("insert into %s values (1, 0, %s)" % (t, LARGE) for t in "tfw"),
           "insert into t values (5, 0, left(%s, 6000))" % LARGE,
           create % "old", create % "net")
        restart(server.gateways[0], "--feature-level=12", "--net-change-slots=x, net*")
        server.wait_works()
        db.close()
        wait_for(lambda: not db.state("alter cluster set feature level 12"), 60,
                 "the level is raised")
        wait_for(lambda: db("select from skaidb.replication_slots where name = 'old' "
                            "and confirmed_lsn < (pg_replication_slot_advance('old', "
                            "pg_current_wal_lsn())).end_lsn + 1 and lag_bytes >= 0"),
                 60, "the journal begins")
        db(create % "new", create % "net2", "update t set n = 1 where id = 5",
           "update f set n = 1", "update w set n = 1",
           "update t set id = 2 where id = 1",
           "insert into t values (9); delete from t where id = 9")

        def sent(slot):
            """Each change's kind, and its size in thousands of bytes."""
            return db.one(
                "select string_agg(kind || length(data) / 1000, ' ') from pg_logical_"
                "slot_get_binary_changes('%s', null, null, 'proto_version', '1', "
                "'publication_names', 'p'), chr(get_byte(data, 0)) kind "
                "where kind in ('I', 'U', 'D')" % slot)

        equal(sent("new"), "U0 U0 U288 U0 I0 D0")
        equal(sent("old"), "U6 U288 U576 U288 I0 D0")
        for slot in "net", "net2":
            equal(sent(slot), "U6 U288 U576 D0 I288")


@claim
def a_slot_of_net_changes_may_follow_a_write():
    db = fresh("create table t (id int)")
    db("alter system set net_change_slots = " + db.name, "begin",
       "insert into t values (1)")
    create_slot(db)
    db("commit", "truncate t")
    equal(changes(db)[1::3], ["t: INSERT: id:1", "t: TRUNCATE: (no-flags)"])
    db("alter system reset net_change_slots")
    wait_for(lambda: db("insert into t values (2); delete from t") or changes(db), 60,
             "the journal begins")


@claim
def the_fence_of_net_changes_admits_every_other_write():
    db = fresh("create table t (id int primary key, v int unique, w int)",
               "create table u (id int primary key, v text)",
               "create publication p for all tables")
    db("alter system set net_change_slots = " + db.name, "begin", "lock table t",
       "insert into u select g, repeat('a', 200) from generate_series(1, 60000) g")
    create_slot(db)
    db("commit", "insert into u values (0)", "update u set v = 'b' where id = 0",
       "insert into t values (1, 1, 1), (2, 2, 2)", "create index on t (w)",
       "update t set w = w + 1", "delete from t where id = 1")
    equal(db.one("select count(*) from pg_logical_slot_get_changes('%s', null, null) "
                 "where data like 'table%%'" % db.name), 60007)
    db("select pg_drop_replication_slot('%s')" % db.name,
       "alter system reset net_change_slots")


@claim
def a_slot_of_net_changes_waits_for_what_it_could_not_send():
    db = fresh("create table t (id int primary key, v int)",
               "insert into t values (1, 0)",
               "create publication p for table t with (publish = 'insert, update')")
    writer, creator = (Database([port], db.name) for port in db.ports[:2])
    creator("alter system set net_change_slots = " + db.name)
    for change in ("update t set id = 2", "update t set v = 1; delete from t",
                   "insert into t values (3); alter publication p drop table t"):
        creator("begin", change)
        equal(creator.state("select pg_create_logical_replication_slot('%s', "
                            "'pgoutput')" % db.name), "25001")
        creator("rollback")
        writer("begin", change)
        with ThreadPoolExecutor() as pool:
            created = pool.submit(create_slot, creator)
            wait_for(lambda: db("select from pg_replication_slots where slot_name = "
                                "'%s'" % db.name), 30, "the creation has begun")
            writer("commit")
            created.result()
        equal(changes(db), [], change)
        db("select pg_drop_replication_slot('%s')" % db.name)
    db("alter system reset net_change_slots")


@claim
def a_large_record_keeps_its_order_and_its_savepoints():
    db = fresh("create table t (id int primary key, v text)")
    create_slot(db)
    rows = "insert into t select g, repeat('x', 2000) from generate_series(%s) g"
    db("begin", rows % "3000, 1, -1", "savepoint s", rows % "4001, 4100",
       "rollback to s", "insert into t values (0, %s)" % LARGE, "commit")
    got = changes(db)[1:-1]
    equal([int(line.split()[2][3:]) for line in got], list(range(3000, -1, -1)))
    check(len(got[-1]) > 9000 * 32)


@claim
def messages_follow_their_transaction_or_stand_alone():
    db = fresh("select")
    emit = "select pg_logical_emit_message(%s, 'p', %s)"
    db(emit % ("true", "'before the slot'"))
    unrecorded = db.one(emit % ("false", "'likewise'"))
    create_slot(db)
    check(db.one("select restart_lsn >= '%s' from pg_replication_slots "
                 "where slot_name = '%s'" % (unrecorded, db.name)))
    db("begin", emit % ("true", "'a'"), emit % ("false", r"'\xff'::bytea"), "rollback",
       "begin", emit % ("true", "'c'"), "savepoint s", emit % ("true", "'d'"),
       "rollback to s", "commit")
    line = "message: transactional: %d prefix: p, sz: 1 content:%s"
    equal(changes(db), [line % (0, "?"), "BEGIN", line % (1, "c"), "COMMIT"])


@claim
def a_restored_table_arrives_as_inserts():
    with Source(0) as server, tempfile.TemporaryDirectory() as place:
        db = Database([server.port])
        db("create table t (id int primary key)", "insert into t values (1)",
           "backup to '%s/b'" % place)
        create_slot(db)
        db("restore table t from '%s/b' as u" % place)
        equal(changes(db), ["BEGIN", "u: INSERT: id:1", "COMMIT"])
        equal(db("table u"), [(1,)])


@claim
def a_slot_advances_to_a_position_whose_history_is_gone():
    with Source(0, storage_history_retention="1s") as one:
        db = Database([one.port]).fresh("behind")
        db("create table t (id int primary key)")
        create_slot(db)
        db("insert into t values (1)")
        end, then = db("select pg_current_wal_lsn(), clock_timestamp()::text")[0]
        db("delete from t")
        old = "select from t as of system time '%s'" % then
        wait_for(lambda: db.state(old) == "72000", 60, "the history is gone")
        db("select pg_replication_slot_advance('behind', '%s')" % end)
        equal(changes(db), ["BEGIN", "t: DELETE: id:1", "COMMIT"])


@claim
def the_slot_that_fills_the_journal_is_invalidated():
    with Source(0, slot_journal_size="1MB") as server:
        top = Database([server.port])
        quiet, busy = top.fresh("quiet"), top.fresh("busy")
        for db in quiet, busy:
            db("create table t (id int primary key, v text)")
            create_slot(db)

        def states():
            return top("select wal_status from pg_replication_slots order by slot_name")

        busy("insert into t select g, %s from generate_series(1, 5) g" % LARGE)
        wait_for(lambda: states() == [("lost",), ("reserved",)], 40, "a slot is lost")
        equal(busy.state("select pg_logical_slot_peek_changes('busy', null, null)"),
              "55000")
        # A later slot is lost for its own changes, before one with fewer.
        busy("select pg_create_logical_replication_slot('second', 'pgoutput')",
             "insert into t select g, %s from generate_series(6, 10) g" % LARGE)
        quiet("insert into t values (1)")
        wait_for(lambda: states()[2] == ("lost",), 40, "the second slot is lost")
        equal(changes(quiet), ["BEGIN", "t: INSERT: id:1 v[text]:null", "COMMIT"])


@claim
def slots_are_compared_by_their_compressed_size():
    with Source(0, slot_journal_size="1MB") as server:
        top = Database([server.port])
        airy, dense = top.fresh("airy"), top.fresh("dense")
        for db in airy, dense:
            db("create table t (id int primary key, v text)")
            create_slot(db)
        airy("insert into t select g, repeat('x', 6000) from generate_series(1, 999) g")
        dense("insert into t select g, %s from generate_series(1, 9) g" % LARGE)
        lost = "select slot_name from pg_replication_slots where wal_status = 'lost'"
        wait_for(lambda: top(lost), 40, "a slot is lost")
        equal(top(lost), [("dense",)])


@claim
def a_slot_that_is_slow_to_count_is_not_taken_for_the_largest():
    """Database `many` has more pieces than one step counts."""
    with Source(1, groups=1, slot_journal_size="8MB") as cluster:
        top = of_cluster(cluster)
        many, big = top.fresh("many"), top.fresh("big")
        for db in many, big:
            db("create table t (v text)")
            create_slot(db)
        many("""do $$ begin for i in 1..20000 loop
            insert into t values (''); commit; end loop; end $$""")
        grow = "insert into t select %s from generate_series(1, %%d)" % LARGE
        lost = "select slot_name from pg_replication_slots where wal_status = 'lost'"

        def lost_beside_a_slow_node():
            """The node runs for a hundredth of the time."""
            cluster.nodes[0].pause()
            time.sleep(0.3)
            cluster.nodes[0].resume()
            return top(lost)

        big(grow % 26)
        wait_for(lost_beside_a_slow_node, 240, "a slot is lost", pause=0.003)
        equal(top(lost), [("big",)])
        big("select pg_drop_replication_slot('big')")
        # Only its last pieces make this slot the largest.
        many(grow % 12)
        create_slot(big)
        big(grow % 14)
        wait_for(lambda: top(lost), 60, "a second slot is lost")
        equal(top(lost), [("many",)])


@claim
def a_consumer_that_keeps_up_keeps_its_slot():
    with Source(0, slot_journal_size="4MB") as server:
        db = Database([server.port])
        db("create table t (id int, v text)")
        create_slot(db)
        with streaming(db) as cur:
            def write_and_confirm():
                """The last write stays unconfirmed."""
                while cur.read_message():
                    pass
                cur.send_feedback(flush_lsn=cur.wal_end, force=True)
                db("insert into t select 1, string_agg(md5(g::text), '') "
                   "from generate_series(1, 1900) g")
                time.sleep(0.1)
                return db.one("select restart_lsn from pg_replication_slots")

            start = write_and_confirm()
            # The sender itself stores the position only after 30 seconds.
            wait_for(lambda: write_and_confirm() != start, 60, "the position is stored")
            for _ in range(30):
                write_and_confirm()
            equal(db("select wal_status from pg_replication_slots"), [("reserved",)])


@claim
def the_slot_that_would_fill_a_disk_is_invalidated():
    with Source(0) as server:
        node = server.gateways[0]
        disk = preload(node, "sick_disk", "SKAIDB_DISK_FAULTS", 4)
        disk[FREE_BYTES] = 200 * MB
        restart(node, "--storage-disk-reserve=50MB")
        db = Database([server.port])
        db("create table t (id int primary key, v text)")
        create_slot(db)
        # These 8 MB do not compress.
        db("insert into t select g, %s from generate_series(1, 29) g" % LARGE)
        status = "select wal_status from pg_replication_slots"
        disk[FREE_BYTES] = 60 * MB
        time.sleep(2.5)  # two measurements
        equal(db.one(status), "reserved")
        disk[FREE_BYTES] = 53 * MB
        wait_for(lambda: db.one(status) == "lost", 30, "the slot is lost")
        check("disk" in db.one("select error from skaidb.replication_slots"))
        db("insert into t values (0)")


@claim
def a_new_gateway_removes_the_journal_of_a_dropped_slot():
    with Source(1) as server:
        db = Database([server.port])
        db("create table t (v text)")
        create_slot(db)
        db("insert into t select %s from generate_series(1, 20)" % LARGE,
           "drop table t", "select pg_drop_replication_slot('postgres')")
        restart(server.gateways[0])
        server.wait_works()
        db.close()

        def backup_bytes():
            with tempfile.TemporaryDirectory() as place:
                db("backup to '%s/b'" % place)
                return sum(f.stat().st_size for f in Path(place).rglob("*"))

        wait_for(lambda: backup_bytes() < MB / 2, 30, "a backup has no journal")


@claim
def an_update_omits_only_what_postgresql_stores_out_of_line():
    db = fresh("create table t (id int primary key, n int, short text, long text)",
               "insert into t values (1, 0, repeat('x', 400000), %s)" % LARGE,
               "create publication p for table t where (id > 2)")
    create_slot(db)
    db("select pg_create_logical_replication_slot('filtered', 'pgoutput')",
       "update t set n = 1", "update t set id = 2", "update t set long = long || ''",
       "update t set id = 3")
    equal([("short[text]:'x" in line, "long[text]:'" in line)
           for line in changes(db) if ":" in line],
          [(True, False), (True, False), (True, True), (True, False)])
    # The filter makes the last one an insert, which needs every value.
    check(db.one("select max(length(data)) from pg_logical_slot_get_binary_changes("
                 "'filtered', null, null, 'proto_version', '1', 'publication_names', "
                 "'p')") > 400000 + 9000 * 32)


@claim
def a_row_that_enters_a_filter_by_its_identity_index_has_its_large_values():
    db = fresh("create table t (id int primary key, u int not null unique, long text)",
               "alter table t replica identity using index t_u_key",
               "insert into t values (1, 1, %s)" % LARGE,
               "create publication p for table t where (u > 1)")
    db("select pg_create_logical_replication_slot('%s', 'pgoutput')" % db.name,
       "update t set u = 2", "update t set u = 3")
    equal(db("select chr(get_byte(data, 0)), length(data) > 9000 * 32 from "
             "pg_logical_slot_get_binary_changes('%s', null, null, 'proto_version', "
             "'1', 'publication_names', 'p') where chr(get_byte(data, 0)) in ('I', 'U')"
             % db.name), [("I", True), ("U", False)])


@claim
def an_equal_key_with_other_bytes_is_a_changed_key():
    db = fresh("create table t (id numeric primary key, n int)",
               "insert into t values (1.50, 0)")
    create_slot(db)
    db("update t set id = 1.5", "update t set n = 1")
    equal([line for line in changes(db) if ":" in line],
          ["t: UPDATE: old-key: id[numeric]:1.50 new-tuple: id[numeric]:1.5 n:0",
           "t: UPDATE: id[numeric]:1.5 n:1"])


@claim
def transactions_with_one_timestamp_arrive_apart():
    """Nodes that follow a fast clock issue the same stamps."""
    with Source(5, sharding="hash") as server:
        clock = Clock(server.nodes[0])
        restart(server.nodes[0])
        server.wait_works()
        db = Database([server.port])
        db("create table t (id int primary key)")
        create_slot(db)
        ids = itertools.count()

        def write(_):
            with contextlib.closing(Database(db.ports)) as own:
                own(*("insert into t values (%d)" % next(ids) for _ in range(20)))

        def commits(function="peek", upto="null"):
            return db("select (lsn - '0/0')::int8, xid::text from pg_logical_slot_%s_"
                      "changes('postgres', %s, null) where data like 'COMMIT%%'"
                      % (function, upto))

        def tied():
            """The ends of three or more commits whose stamp is the same."""
            clock.set(0.3)
            with ThreadPoolExecutor(16) as pool:
                list(pool.map(write, range(16)))
            by_stamp = collections.defaultdict(list)
            for end, _ in commits():
                by_stamp[(end + 62) // 64].append(end)
            return next((ends for ends in by_stamp.values() if len(ends) > 2), None)

        ends = wait_for(tied, 90, "three commits have one stamp")
        everything = commits()
        for column in zip(*everything):
            equal(len(set(column)), db.one("select count(*) from t"))
        # Each can be the last one that is read, or confirmed.
        first, second = ("'0/0'::pg_lsn + %d" % end for end in ends[:2])
        at = [end for end, _ in everything].index(ends[0]) + 1
        equal(commits("get", first), everything[:at])
        db("select pg_replication_slot_advance('postgres', %s + 1)" % second)
        check(db.one("select confirmed_flush_lsn - '0/0' from pg_replication_slots")
              < ends[2], "the third is confirmed")
        equal(commits("get"), everything[at + 1:])


@claim
def a_lag_stays_in_bytes_in_a_query_on_a_large_table():
    db = fresh("create table t as select generate_series(0, 20000) k",
               "analyze t")
    create_slot(db)
    db("insert into t values (-1)")
    for lag in ("max(case when k = 0 then now end - was)",
                "max(case when k = 0 then now end) - was"):
        db("""create or replace function lag() returns numeric language plpgsql as $$
            declare now pg_lsn := pg_current_wal_lsn();
            was pg_lsn := restart_lsn from pg_replication_slots where slot_name = '%s';
            begin return %s from t; end $$""" % (db.name, lag))
        wait_for(lambda: 1 < db.one("select lag()") < 200, 10, lag + " counts bytes")


@claim
def lag_queries_give_the_bytes_of_the_unconfirmed_changes():
    db, other = (fresh("create table t (id int primary key, v text)") for _ in "ab")
    for each in db, other:
        create_slot(each)
    mine = " from pg_replication_slots where slot_name = '%s'" % db.name

    def lags():
        """The first two are read in another database."""
        return [*other("select pg_wal_lsn_diff(pg_current_wal_lsn(), confirmed_flush_"
                       "lsn), (select pg_current_wal_lsn()) - restart_lsn" + mine)[0],
                db.one("select lag_bytes from skaidb.replication_slots "
                       "where name = '%s'" % db.name)]

    def expect(least, most):
        """A count is cut short after a second, so a busy machine needs retries."""
        wait_for(lambda: all(least <= lag <= most for lag in lags()), 30,
                 "the lags are about %d" % least)

    start = db.one("select confirmed_flush_lsn" + mine)
    expect(0, 1)
    db("insert into t values (-1)")
    load(other, 1)
    db("insert into t values (-2)")
    expect(2, 200)
    equal(db.one("select confirmed_flush_lsn" + mine), start)
    load(db, 4)
    expect(4 * MB, 4.2 * MB)
    db("create function lag() returns numeric language plpgsql as $$ declare "
       "now pg_lsn := pg_current_wal_lsn(); begin return now - restart_lsn%s; end $$"
       % mine)
    wait_for(lambda: 4 * MB < db.one("select lag()") < 4.2 * MB, 30, "lag() counts")
    end = db.one("select pg_current_wal_lsn()")
    equal(db("select confirmed_flush_lsn < '%s', pg_wal_lsn_diff('%s', '0/0') > 1e16"
             % (end, end) + mine), [(True, True)])
    wait_for(lambda: db.one("select confirmed_flush_lsn - pg_current_wal_lsn() < -4e6"
                            + mine), 30, "the difference is negative")
    with streaming(db) as cur:
        wait_for(lambda: all(iter(cur.read_message, None)) and db(
            "select from pg_stat_replication where pg_current_wal_lsn() - sent_lsn < 2 "
            "and sent_lsn - flush_lsn between 4e6 and 4.5e6"), 30, "all is sent")
        cur.send_feedback(flush_lsn=cur.wal_end, force=True)
        wait_for(lambda: max(lags()[::2]) <= 1, 30, "all is confirmed")


@claim
def subtraction_measures_by_the_source_of_an_lsn_or_else_by_its_value():
    db, other = (fresh("create table t (id int primary key, v text)") for _ in "ab")
    for each in db, other:
        create_slot(each)
    start = db.one("select pg_current_wal_lsn()")
    for each in db, other:
        each("select pg_replication_slot_advance('%s', '%s')" % (each.name, start))
    load(db, 1)
    load(other, 1)
    db("create view v as select slot_name, pg_current_wal_lsn() x, confirmed_flush_lsn "
       "y from pg_replication_slots where confirmed_flush_lsn = '%s'" % start,
       "create function lags() returns setof numeric language plpgsql as $$ declare r "
       "record; begin for r in table v loop return next r.x - r.y; end loop; end $$",
       "create type pair as (x pg_lsn, y pg_lsn)",
       "create table copy (x pg_lsn, y pg_lsn, d numeric generated always as (x - y) "
       "stored, a pg_lsn[], p pair, check (x - y = d))")
    for sql in ("select x - y from v", "select lags()",
                "with w as materialized (table v order by y) select x - y from w",
                "select max(x) - min(y) from v group by slot_name",
                "select x - y from v group by slot_name, x, y",
                "select (select x - coalesce(y, '0/0')) from v",
                "select x - y from v join t on id = sign(length(slot_name))"):
        wait_for(lambda sql=sql: [MB < n < 1.1 * MB for n, in db(sql)] == [True] * 2,
                 30, sql)
    db("begin", "insert into copy (x, y, a, p) select x, y, array[x, y], w::pair from "
       "(select x, y from v) w", "commit")
    equal(db("select distinct (x - '0/0') - (y - '0/0') = all (array[d, x - y, "
             "a[1] - a[2], (p).x - (p).y]) from copy"), [(True,)])
    equal(db("select count(distinct y) from v join copy using (y)"), [(1,)])
    db("create function copied() returns numeric language plpgsql as $$ declare r "
       "v%rowtype; begin select * into r from v; return r.x - r.y; end $$", "begin")
    for sql in ("select copied()", "select (array[x])[1] - y from v limit 1",
                "select pg_wal_lsn_diff('%s', '%s')" % db("select x, y from v")[0]):
        # A value that the slots of two databases have counts for both.
        wait_for(lambda sql=sql: 2 * MB < db.one(sql) < 2.2 * MB, 30, sql)
    equal(sum("slots of 2 databases have this LSN" in n for n in db.link.notices), 1)
    equal(db("insert into copy select x, y from v "
             "returning d = (x - '0/0') - (y - '0/0')"), [(True,)] * 2)
    db("rollback")
    db("create function gain() returns numeric language plpgsql as $$ declare earlier "
       "pg_lsn := pg_current_wal_lsn(); begin perform pg_create_logical_replication_"
       "slot('later', 'pgoutput'); return restart_lsn - earlier from "
       "pg_replication_slots where slot_name = 'later'; end $$")
    equal(db.one("select gain()"), 1)


if __name__ == "__main__":
    main()
