#!/usr/bin/python3
"""Rewrite rules under concurrent sessions on two gateways."""
from concurrent.futures import ThreadPoolExecutor

from lib import Cluster, main
from claims import claim, equal, wait_for

WRITERS, EACH = 4, 15


def wait_for_blocked_session():
    wait_for(lambda: cluster.query("select from pg_locks where not granted"), 30,
             "a session that waits for a lock")


@claim
def a_changed_rule_reaches_the_other_gateway_at_once():
    """A statement that rewrites to nothing sends no write that a node could refuse."""
    cluster.query("create table late (id int primary key)")
    cluster.query("create view late_view as table late")
    cur = cluster.connect(1).cursor()
    for i, name in enumerate(["late", "late_view"] * 5):
        cur.execute(f"prepare p{i} (int) as insert into {name} values ($1)")
        cur.execute(f"execute p{i} ({-i - 1})")
        cluster.query(f"create rule r as on insert to {name} do instead nothing")
        cur.execute(f"execute p{i} ({i})")
        equal(cur.rowcount, 0, name)
        cluster.query(f"drop rule r on {name}")
        cur.execute(f"execute p{i} ({i})")
        equal(cur.rowcount, 1, name)


@claim
def all_products_read_one_snapshot():
    """A row that is committed after the action must not be deleted unrecorded."""
    cluster.query("""create table job (id int primary key);
        create table done (id int primary key);
        insert into job values (1);
        create rule keep as on delete to job do also (
            insert into done values (old.id); select pg_advisory_xact_lock(7))""")
    holder = cluster.connect(1).cursor()
    holder.execute("select pg_advisory_lock(7)")
    with ThreadPoolExecutor(1) as pool:
        deleting = pool.submit(cluster.query, "delete from job")
        wait_for_blocked_session()
        holder.execute("insert into job values (2)")
        equal(cluster.query("table done"), [])
        holder.execute("select pg_advisory_unlock(7)")
        deleting.result()
    equal((cluster.query("table job"), cluster.query("table done")), ([(2,)], [(1,)]))


@claim
def concurrent_statements_apply_all_their_products_once():
    cluster.query("""create table counter (id int primary key, n int);
        create table tick (n serial primary key, id int);
        create view counted as table counter;
        insert into counter values (1, 0);
        create rule add as on insert to counted do instead
            update counter set n = n + new.n where id = new.id;
        create rule note as on update to counter do also
            insert into tick (id) values (old.id)""")

    def write(i):
        cur = cluster.connect(i % 2).cursor()
        for _ in range(EACH):
            cur.execute("insert into counted values (1, 1)")

    with ThreadPoolExecutor(WRITERS) as pool:
        list(pool.map(write, range(WRITERS)))
    equal(cluster.query("select n, (select count(*) from tick) from counter"),
          [(WRITERS * EACH, WRITERS * EACH)])


@claim
def a_new_rule_waits_for_the_writers_of_its_table():
    cluster.query("create table busy (id int primary key)")
    writer = cluster.connect(1).cursor()
    writer.execute("begin; insert into busy values (1)")
    with ThreadPoolExecutor(1) as pool:
        creating = pool.submit(
            cluster.query, "create rule r as on insert to busy do instead nothing")
        wait_for_blocked_session()
        writer.execute("insert into busy values (2); commit")
        creating.result()
    writer.execute("insert into busy values (3)")
    equal(cluster.query("select id from busy order by 1"), [(1,), (2,)])


cluster = Cluster(nodes=3, gateways=2)
main()
