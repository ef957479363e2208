#!/usr/bin/python3
"""A parent table that is referenced often costs its children's commits no
participant, and deletes and locks of its rows behave as without leases."""
import itertools

from lib import Cluster, main
from claims import check, claim, equal

import psycopg2

cluster = None
numbers = itertools.count(1)


def before():
    global cluster
    if cluster is None:
        cluster = Cluster(nodes=1, gateways=1, groups=1)
        cluster.wait_works()


class Family:
    """A parent table, and a child table in another Raft group."""

    def __init__(self, action=""):
        n = next(numbers)
        self.parent, self.child = f"parent{n}", f"child{n}"
        cluster.query(f"create table {self.parent} (id int primary key)")
        cluster.query(f"insert into {self.parent} values (1), (2)")
        cluster.query(f"""create table {self.child} (id int primary key,
                          p int references {self.parent} {action})
                          with (replication = 1)""")
        self.connection = cluster.connect()
        self.cur = self.connection.cursor()

    def insert(self, parent=1):
        return f"insert into {self.child} values ({next(numbers)}, {parent})"

    def trace(self, sql):
        self.connection.notices.clear()
        self.cur.execute(sql)
        return "".join(self.connection.notices)

    def lease(self):
        """Adds children until one takes a single proposal."""
        self.cur.execute("set skaidb.trace = on")
        for _ in range(20000):
            trace = self.trace(self.insert())
            if trace.count("trace:") == 1 and "propose to" in trace:
                return
        check(False, "no lease was used", trace)

    def code(self, sql):
        try:
            self.cur.execute(sql)
        except psycopg2.Error as e:
            return e.pgcode
        return None


@claim
def only_a_table_in_demand_is_leased():
    f = Family()
    f.cur.execute("set skaidb.trace = on")
    check("lease" not in f.trace(f.insert()))
    f.lease()


@claim
def errors_are_the_same():
    f = Family()
    f.lease()
    sql = f.insert()
    equal([f.code(sql), f.code(sql), f.code(f.insert(3))],
          [None, "23505", "23503"])


@claim
def a_deleted_parent_gets_no_child():
    for delete in ("delete from %s where id = 1",
                   "begin; delete from %s where id = 1; commit",
                   "update %s set id = 5 where id = 1",
                   "truncate %s cascade"):
        f = Family("on delete cascade on update cascade")
        f.lease()
        cluster.query(delete % f.parent)
        equal(f.code(f.insert()), "23503", delete)
        equal(cluster.query(f"select * from {f.child} where p = 1"), [])


@claim
def a_delete_that_ignores_foreign_keys_ends_the_lease():
    f = Family()
    f.lease()
    f.cur.execute("set session_replication_role = replica")
    f.cur.execute(f"delete from {f.parent} where id = 1")
    f.cur.execute("reset session_replication_role")
    equal(f.code(f.insert()), "23503")


@claim
def a_locked_parent_makes_its_children_wait():
    for lock in ("select from %s where id = 1 for update nowait",
                 "lock table %s in exclusive mode nowait"):
        f = Family()
        holder = cluster.connect().cursor()
        f.lease()
        holder.execute("begin; " + lock % f.parent)
        f.cur.execute("set lock_timeout = '100ms'")
        equal(f.code(f.insert()), "55P03", lock)
        holder.execute("commit")
        equal(f.code(f.insert()), None, lock)


main(before)
