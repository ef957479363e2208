#!/usr/bin/python3
"""Raft groups that lose their quorum for good: empty ones, and ones with rows."""
from concurrent.futures import ThreadPoolExecutor

from backup_lib import archived, new_path, now, sqlstate, wait_archived
from claims import check, claim, equal, wait_for
from lib import Cluster, long_claim, main
from quorum_lib import Procedure
from restored import Restored

DECLARE = "alter cluster declare lost groups"
DIGEST = "select count(*), md5(string_agg(t::text, '' order by k)) from %s t"


def settled(cluster, nodes):
    wait_for(lambda: cluster.query("select count(*), sum(moves) from skaidb.cluster") ==
             [(nodes, 0)], 120, "%d nodes have their replicas" % nodes)


def node_named(cluster, alias):
    (address,), = cluster.query("select address from skaidb.cluster where alias = %s",
                                (alias,))
    return next(n for n in cluster.nodes if address.endswith(":%d" % n.port()))


def declare(cluster):
    wait_for(lambda: not sqlstate(cluster, DECLARE), 60, "the nodes count as absent")


def spread_over_five(cluster):
    """Returns the two nodes that have shards of `wide`, but not its first group."""
    cluster.wait_voters(5)
    cluster.query("create table small (k int primary key, v int);"
                  "insert into small select generate_series(1, 50);"
                  "create table wide (k int primary key, u int unique, v text);"
                  "create index on wide (length(v));"
                  "insert into wide select i, -i from generate_series(1, 100) i")
    cluster.query("select skaidb.split('wide', 5)")
    settled(cluster, 5)
    return [alias for alias, in cluster.query(
        "select alias from skaidb.cluster except "
        "select unnest(nodes) from skaidb.shards where name = 'small'")]


@long_claim
def nodes_without_rows_block_neither_ddl_nor_their_removal():
    with Cluster(5, 1, groups=1, sharding="range") as cluster:
        spare = spread_over_five(cluster)
        cluster.query("drop table wide")
        for node in [node_named(cluster, alias) for alias in spare]:
            node.kill()
        wait_for(lambda: not sqlstate(cluster, "create schema if not exists s"), 60,
                 "the catalog has a leader")
        for sql in ("create index on small (v)",
                    "alter table small add unique (v), add check (k > 0)",
                    "alter table small alter v type bigint",
                    "create table child (k int primary key references small)",
                    "reindex table small",
                    "drop table child",
                    "backup to '%s'" % new_path(),
                    "truncate small",
                    "insert into small select generate_series(1, 50)"):
            equal((sql, sqlstate(cluster, sql)), (sql, None))
        for alias in spare:
            cluster.query("alter cluster remove node %s", (alias,))
        settled(cluster, 3)
        check(cluster.query("select from skaidb.groups where epoch > 2"), "a new epoch")
        cluster.query("select skaidb.split('small', 3)")
        equal(cluster.query("select count(*) from small"), [(50,)])
        equal(cluster.query("table skaidb.lost_shards"), [])


@long_claim
def a_key_changes_as_soon_as_the_default_placement_loses_its_quorum() -> None:
    with Cluster(5, 1, groups=1, sharding="range") as cluster:
        cluster.wait_voters(5)
        cluster.query("create table small (k int primary key)")
        settled(cluster, 5)
        (home,), = cluster.query("select nodes from skaidb.shards where name = 'small'")
        lost = home[1:]
        others = {f"skai{i}" for i in range(1, 6)} - set(lost)
        cluster.query("create table t (k int primary key, v int) with (nodes = %s)",
                      (",".join(others),))
        cluster.query("create index on t (v); insert into t values (1, 1), (2, 2)")
        session = cluster.connect().cursor()
        # The block's snapshot connects the session's worker to all nodes.
        session.execute("begin isolation level repeatable read;"
                        "update t set k = 3 where k = 1; commit")
        for node in [node_named(cluster, alias) for alias in lost]:
            node.kill()
        session.execute("update t set k = 4 where k = 2")
        session.execute("begin; update t set k = k + 10; commit")
        equal(cluster.query("table t order by v"), [(13, 1), (14, 2)])
        equal(cluster.query("select count(*) from t"), [(2,)])


@long_claim
def only_the_lost_range_is_restored_while_the_rest_serves():
    large = ("update wide set v = (select string_agg(md5(i || '%s' || k), '') from "
             "generate_series(1, 40000) i) where k %% 20 = 10")
    with archived(5, groups=1, sharding="range") as cluster:
        spare = spread_over_five(cluster)
        cluster.query(
            "create table child (k int references wide, id serial primary key)")
        cluster.query(large % "a")
        cluster.query("create table earlier as table wide")
        then = now(cluster)
        cluster.query(large % "b")
        cluster.query("update wide set u = u - 1000; delete from wide where k % 10 = 1")
        cluster.query("create table later as table wide")
        wait_archived(cluster, now(cluster))
        nodes = [node_named(cluster, alias) for alias in spare]
        for node in nodes:
            node.kill()
        declare(cluster)
        for alias in spare:
            cluster.query("alter cluster remove node %s", (alias,))
        settled(cluster, 3)
        lost = [k for k in range(1, 101)
                if sqlstate(cluster, "select u from wide where k = %d" % k) == "XX001"]
        check(0 < len(lost) < 100, lost)
        for sql in ("select count(*) from wide",
                    "select * from wide where length(v) = 1",
                    "select count(*) from wide x join wide y using (k)",
                    "set consistency one; table wide",
                    "select from wide where k = %d for update" % lost[0],
                    "update wide set v = '' where k = %d" % lost[0],
                    "insert into child values (%d)" % lost[0]):
            equal((sql, sqlstate(cluster, sql)), (sql, "XX001"))
        kept = next(k for k in range(2, 101, 10) if k not in lost)
        for table in "wide", "later":
            cluster.query("update %s set v = 'new' where k = %d" % (table, kept))
        wait_archived(cluster, now(cluster))
        restore = "restore lost shards from '%s'" % cluster.archive
        equal(sqlstate(cluster, restore), "22023")
        equal(cluster.query(restore + " as of system time '%s'" % then)[0][3],
              len(lost))
        wanted = cluster.query(DIGEST % (
            "(select * from earlier where k = any(%(lost)s) union all "
            "select * from later where k <> all(%(lost)s))"), {"lost": lost})
        equal(cluster.query(DIGEST % "wide"), wanted)
        equal(cluster.query("table skaidb.lost_shards"), [])
        equal(sqlstate(cluster, "insert into wide values (0, %d)" % -lost[1]), "23505")
        equal(cluster.query(
            "select convalidated from pg_constraint where contype = 'f'"),
              [(False,)])
        equal(cluster.query("select count(*) from wide where length(v) = 1280000"),
              [(5,)])
        size = "select sum(bytes) from skaidb.shards where name = %s and index is null"
        check(cluster.query(size, ("wide",))[0][0] * 10 <
              cluster.query(
                  size, ("earlier",))[0][0] * 11, "replaced chunks are deleted")
        wait_archived(cluster, now(cluster))
        cluster.query("restore table wide from '%s' as copy" % cluster.archive)
        equal(cluster.query(DIGEST % "copy"), wanted)


@claim
def rows_stay_unreadable_until_a_superuser_accepts_their_loss():
    with Cluster(3, 1, groups=1) as cluster:
        cluster.wait_voters(3)
        cluster.query("create table t (k int primary key) with (nodes = 'skai3');"
                      "insert into t values (1); create role plain;"
                      "alter table t owner to plain")
        equal(sqlstate(cluster, DECLARE), "55000")
        equal(sqlstate(cluster, "alter cluster declare lost group (0, 0)"), "55000")
        equal(sqlstate(cluster, "alter cluster declare lost group (1, 9999)"), "42704")
        node = node_named(cluster, "skai3")
        node.kill()
        equal(sqlstate(cluster, DECLARE, options="-c role=plain"), "42501")
        declare(cluster)
        node.start()
        settled(cluster, 3)
        equal(cluster.query("select name from skaidb.lost_shards"), [("t",)])
        for sql in ("alter table t alter k type bigint using k + 1",
                    "vacuum full t", "table t"):
            equal((sql, sqlstate(cluster, sql)), (sql, "XX001"))
        backup, accept = new_path(), "restore lost shards accept data loss"
        cluster.query("backup to %s", (backup,))
        cluster.query("restore table t from %s as copy", (backup,))
        equal(sqlstate(cluster, "table copy"), "XX001")
        with Restored(backup) as server:
            equal(sqlstate(server, "table t"), "XX001")
            server.query(accept)
            equal(server.query("table t"), [])
        equal(sqlstate(cluster, accept, options="-c role=plain"), "42501")
        cluster.query(accept)
        equal(cluster.query("insert into t values (2); table t union table copy"),
              [(2,)])
        equal(sqlstate(cluster, accept), "55000")


@claim
def a_copy_with_rerouted_rows_marks_every_partition_that_may_lack_some():
    with Cluster(3, 1, groups=1) as cluster:
        cluster.wait_voters(3)
        cluster.query("create table t (k regclass) partition by hash (k)")
        for i in 0, 1:
            cluster.query(f"create table t{i} partition of t for values with"
                          f" (modulus 2, remainder {i}) with (nodes = 'skai{i + 2}')")
        cluster.query("insert into t select generate_series(1, 20)::oid")
        node = node_named(cluster, "skai3")
        node.kill()
        declare(cluster)
        node.start()
        settled(cluster, 3)
        backup = new_path()
        cluster.query("backup to %s", (backup,))
        cluster.query("restore table t from %s as copy", (backup,))
        leaves = cluster.query("select inhrelid::regclass::text from pg_inherits"
                               " where inhparent = 'copy'::regclass")
        equal([sqlstate(cluster, "table " + name) for name, in leaves], ["XX001"] * 2)
        equal(cluster.query("select count(*) > 0 from t0"), [(True,)])


@claim
def a_pinned_table_is_restored_and_its_lost_node_removed():
    with archived(3, groups=1) as cluster:
        cluster.wait_voters(3)
        cluster.query("create table t (k int primary key) with (nodes = 'skai3');"
                      "insert into t values (1)")
        backup = new_path()
        cluster.query("backup to %s", (backup,))
        node_named(cluster, "skai3").kill()
        cluster.query("restore table t from %s as copy", (backup,))
        cluster.query("drop table t", options="-c skaidb.drop_unreachable=on")
        cluster.query("alter cluster remove node 'skai3'")
        settled(cluster, 2)
        equal(cluster.query("table copy"), [(1,)])


@claim
def restored_rows_are_checked_against_newer_constraints():
    with Cluster(3, 1, groups=1) as cluster:
        cluster.wait_voters(3)
        cluster.query("create domain d int;"
                      "create table t (k int primary key, v int, w d,"
                      " constraint x1 check (k > 0)) with (nodes = 'skai3');"
                      "insert into t values (1, null, 1), (2, -1, -1)")
        backup = new_path()
        cluster.query("backup to %s", (backup,))
        cluster.query("update t set v = 1, w = 1")
        cluster.query("alter table t alter v set not null,"
                      " add constraint x2 check (v > 0),"
                      " add constraint x3 check (now() is not null)")
        cluster.query("alter domain d add constraint y check (value > 0)")
        node_named(cluster, "skai3").kill()
        declare(cluster)
        cluster.query("alter cluster remove node 'skai3'")
        link = cluster.connect()
        link.cursor().execute("restore lost shards from %s", (backup,))
        for text in ("contains 1 null values", '"t" violate check constraint "x2"',
                     'may violate check constraint "x3"',
                     '"t" violate check constraint "y"', "only in the other shards"):
            check(text in "".join(link.notices), text, link.notices)
        equal(cluster.query("select conname from pg_constraint "
                            "where conname ~ '^x' and convalidated"), [("x1",)])


@long_claim
def the_default_placement_returns_with_its_sequences():
    with Cluster(3, 1, groups=4, sharding="hash") as cluster:
        cluster.wait_voters(3)
        cluster.query("alter cluster set (replication = 1)")
        names = ["t%d" % i for i in range(6)]
        for name in names:
            cluster.query("create table %s (k serial primary key, r int4range, "
                          "exclude using gist (r with &&)); insert into %s (r) select "
                          "int4range(i, i + 1) from generate_series(1, 40) i" %
                          (name, name))
        settled(cluster, 3)
        cluster.query("select pg_create_logical_replication_slot('s', 'test_decoding')")
        backup = new_path()
        cluster.query("backup to %s", (backup,))
        node_named(cluster, "skai2").kill()
        declare(cluster)
        cluster.query("alter cluster remove node 'skai2'")
        settled(cluster, 2)
        equal(cluster.query("select wal_status from pg_replication_slots"), [("lost",)])
        cluster.query("truncate t0")
        cluster.query("restore lost shards from %s", (backup,))
        for name in names[1:]:
            equal(sqlstate(cluster, "insert into %s (r) values ('[3,5)')" % name),
                  "23P01")
            equal(cluster.query(
                "insert into %s default values; select count(*) from %s" %
                (name, name)), [(41,)])
        equal(cluster.query("table skaidb.lost_shards"), [])


@long_claim
def a_statement_that_has_waited_for_a_row_needs_no_other_placement():
    with Cluster(3, 1, groups=1) as cluster, ThreadPoolExecutor() as pool:
        cluster.wait_voters(3)
        cluster.query("alter cluster set (replication = 1)")
        cluster.query("create table plain (k int primary key)")
        settled(cluster, 3)
        (home,), = cluster.query("select nodes[1] from skaidb.shards")
        cluster.query("create table t (k int primary key, v int) with (nodes = %s);"
                      "insert into t values (1, 0)",
                      ("skai2" if home == "skai3" else "skai3",))
        holder = cluster.connect().cursor()
        holder.execute("begin; update t set v = v + 1")
        waiter = pool.submit(cluster.query, "update t set v = v + 1 returning v")
        wait_for(lambda: cluster.query("select from pg_locks where not granted"), 30,
                 "the second update waits")
        node_named(cluster, home).kill()
        holder.execute("commit")
        equal(waiter.result(), [(2,)])
        equal(cluster.query("update t set k = 7 returning *"), [(7, 2)])


@long_claim
def a_recovery_does_not_take_a_replaced_group_for_complete():
    with Cluster(3, 1, groups=1) as cluster:
        cluster.wait_voters(3)
        cluster.query("create table t (k int primary key); insert into t values (1)")
        cluster.query("alter table t set (nodes = 'skai3')")
        wait_for(lambda: cluster.query("select nodes from skaidb.shards") ==
                 [(["skai3"],)], 60, "the table has moved")
        settled(cluster, 3)
        cluster.nodes[2].kill()
        declare(cluster)
        cluster.query("restore lost shards accept data loss")
        cluster.query("alter cluster remove node 'skai3'")
        settled(cluster, 2)
        (home,), = cluster.query("select nodes[1] from skaidb.shards")
        cluster.query("insert into t values (2), (3)")
        report = Procedure(cluster, 2 if home == "skai1" else 1, 3).prepare()
        check("Writes after" in report.partition("public.t:")[2], report)


if __name__ == "__main__":
    main()
