#!/usr/bin/python3
"""Schema changes in transaction blocks, when their gateway dies and at the
feature level of the previous release."""
import psycopg2
from lib import Cluster, main
from claims import check, claim, equal, wait_for


def block(*statements, gateway=0):
    cur = cluster.connect(gateway).cursor()
    for sql in ("begin",) + statements:
        cur.execute(sql)
    return cur


@claim
def below_level_3_ddl_commits_what_its_block_has_written():
    cluster.query("create table early (id int primary key)")
    cluster.query("alter cluster set feature level 2")
    cur = block("insert into early values (1)", "select skaidb.txn_id()")
    txn, = cur.fetchone()
    for sql in ("create table stays (id int primary key)",
                "insert into early values (2)", "rollback"):
        cur.execute(sql)
    equal(cluster.query("table early"), [(1,)])
    equal(cluster.query("table stays"), [])
    check("not part of the transaction" in cur.connection.notices[0])
    wait_for(lambda: cluster.query("select skaidb.txn_status(%s)", (txn,))
             == [("unknown",)], 20, "its outcome is neither of the two")
    cluster.query("alter cluster set feature level 4")


@claim
def the_migration_of_a_killed_gateway_is_undone():
    cluster.query("create table victim (id int primary key)")
    cluster.query("insert into victim values (1)")
    cur = block("delete from victim", "drop table victim",
                "create table victim (other text)", gateway=1)
    cluster.gateways[1].kill()
    cluster.query("insert into victim values (2)")
    equal(cluster.query("select id from victim order by id"), [(1,), (2,)])
    try:
        cur.execute("commit")
    except psycopg2.OperationalError:
        return
    check(False, "COMMIT succeeded without its gateway")


cluster = Cluster(nodes=1, gateways=2, level=4)  # level 5 cannot be lowered
main()
