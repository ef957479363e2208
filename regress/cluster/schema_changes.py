#!/usr/bin/python3
"""Schema changes in transaction blocks, when their gateway dies and at
feature level 2."""
import psycopg2
from lib import Cluster, main
from claims import check, claim, equal, wait_for


def block(server, *statements, gateway=0):
    cur = server.connect(gateway).cursor()
    for sql in ("begin",) + statements:
        cur.execute(sql)
    return cur


@claim
def at_level_2_ddl_commits_what_its_block_has_written():
    with Cluster(0, 1, level=2) as old:
        old.query("create table early (id int primary key)")
        cur = block(old, "insert into early values (1)", "select skaidb.txn_id()")
        txn, = cur.fetchone()
        for sql in ("create table stays (id int primary key)",
                    "insert into early values (2)", "rollback"):
            cur.execute(sql)
        equal(old.query("table early"), [(1,)])
        equal(old.query("table stays"), [])
        check("not part of the transaction" in cur.connection.notices[0])
        wait_for(lambda: old.query("select skaidb.txn_status(%s)", (txn,))
                 == [("unknown",)], 20, "its outcome is neither of the two")


@claim
def the_migration_of_a_killed_gateway_is_undone():
    cluster.query("create table victim (id int primary key)")
    cluster.query("insert into victim values (1)")
    cur = block(cluster, "delete from victim", "drop table victim",
                "create table victim (other text)", gateway=1)
    cluster.gateways[1].kill()
    cluster.query("insert into victim values (2)")
    equal(cluster.query("select id from victim order by id"), [(1,), (2,)])
    try:
        cur.execute("commit")
    except psycopg2.OperationalError:
        return
    check(False, "COMMIT succeeded without its gateway")


cluster = Cluster(nodes=1, gateways=2)
main()
