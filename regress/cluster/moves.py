#!/usr/bin/python3
"""Tables and the whole cluster get other numbers of copies, and other nodes, under
load: no client sees an error, nobody waits long, nothing is lost; also when a node is
killed meanwhile."""
import threading
import time

from psycopg2 import errors

from lib import Cluster, Workload, main
from claims import Failed, check, claim, equal, wait_for

PATIENT = "25s"
cluster = None


def before():
    global cluster
    if cluster is None:
        cluster = Cluster(nodes=5, gateways=2, options=("--replication", "3"))
        cluster.wait_voters(5)
        cluster.wait_works()
        settled()  # the first claim may kill a node that is to receive replicas
    wait_for(lambda: all(m[1] == "up" for m in cluster.members().values()), 60,
             "all members are up")
    cluster.wait_works()


def tables():
    """Of each: how many copies rows have, and whether they move."""
    return {r[0]: (r[6], r[9]) for r in cluster.query("show tables")}


def wanted(table):
    """Copies and nodes that were asked for."""
    return next((r[3], r[4]) for r in cluster.query("show tables")
                if r[0] == table)


def settled():
    try:
        wait_for(lambda: not any(moves for _, moves in tables().values()), 60,
                 "everything has moved")
    except Failed as e:
        raise Failed("%s: %s; %s" % (
            e, cluster.query("select * from skaidb.transitions"),
            cluster.query("select * from skaidb.groups where placement > 0 "
                          "limit 8")))


def alter(statement):
    """Once the cluster lets it: it may be moving copies of its own accord."""
    def accepted():
        try:
            cluster.query(statement)
            return True
        except errors.ObjectInUse:
            return False
    wait_for(accepted, 60, statement)


def catalog_leader():
    """It drives all moves."""
    found = wait_for(lambda: cluster.query(
        "select leader from skaidb.groups where placement = 0")[0][0], 60,
                     "somebody leads the catalog")
    return cluster.nodes[found - 1]


def transition(table):
    return cluster.query("select phase, incomplete from skaidb.transitions "
                         "where name = %s", (table,))


def move(statement):
    alter(statement)
    settled()


@claim
def a_cluster_changes_its_copies_and_nobody_notices():
    load = Workload(cluster, timeout=PATIENT)
    for copies in (5, 1, 3):
        load.wait_more(100)
        move("alter cluster set (replication = %d)" % copies)
        equal({n for n, _ in tables().values()}, {copies}, "copies")
        load.wait_all_writers()
        load.outage("%d copies" % copies)
    load.stop()
    load.only()
    load.verify()


@claim
def a_table_moves_alone_and_nobody_notices():
    load = Workload(cluster, timeout=PATIENT)
    for how, copies in (("set (replication = 2)", 2),
                        ("set (nodes = ['skai4', 'skai5', 'skai1'])", 3),
                        ("set (nodes = ['skai2'])", 1),
                        ("reset (nodes)", 3)):
        load.wait_more(100)
        move("alter table counter " + how)
        equal(tables()["counter"][0], copies, how)
        equal(tables()["load"][0], 3, "of another table")
        load.wait_all_writers()
        load.outage(how)
    load.stop()
    load.only()
    load.verify()


@claim
def a_move_goes_on_when_its_driver_is_killed():
    load = Workload(cluster, timeout=PATIENT)
    load.wait_more(100)
    driver = catalog_leader()
    alter("alter cluster set (replication = 5)")
    driver.kill()
    load.wait_all_writers()
    driver.start()
    settled()
    cluster.nodes[1].kill()
    alter("alter table load set (nodes = ['skai3', 'skai4', 'skai5'])")
    settled()
    load.wait_all_writers()
    cluster.nodes[1].start()
    move("alter cluster set (replication = 3)")
    load.stop()
    load.only()
    load.verify()


@claim
def what_waits_for_a_dead_node_holds_up_no_other_table():
    cluster.query("create table waits (id int primary key)")
    cluster.query("create table goes (id int primary key)")
    for table in "waits", "goes":
        cluster.query("insert into %s select g from "
                      "generate_series(1, 50) g" % table)
        move("alter table %s set (nodes = ['skai3'])" % table)
    cluster.nodes[1].kill()
    alter("alter table waits set (nodes = ['skai2'])")
    alter("alter table goes set (nodes = ['skai4', 'skai5'])")
    wait_for(lambda: not tables()["goes"][1], 60, "the other table has moved")
    check(tables()["waits"][1], "copies came to a node that is down")
    cluster.nodes[1].start()
    settled()
    for table in "waits", "goes":
        equal(cluster.query("select count(*) from " + table), [(50,)], table)
        cluster.query("drop table " + table)


@claim
def who_asks_for_a_table_without_its_node_need_not_wait():
    cluster.query("create table gone (id int primary key) "
                  "with (nodes = ['skai2'])")
    cluster.query("create table stuck (id int) with (nodes = ['skai2'])")
    cluster.nodes[1].kill()
    for sql in ("select * from gone where id = 1", "select count(*) from gone",
                "insert into gone values (1)",
                "insert into gone values (1), (2)"):
        try:
            cluster.query("set statement_timeout = '10s'; " + sql)
            check(False, "it is down")
        except errors.CannotConnectNow as e:
            check('"gone"' in str(e) and "skai2" in e.diag.message_detail, e)
    # Nor can one leave these groups; what it was told last is its option.
    cluster.query("alter table stuck set (replication = 2)")
    e = cluster.refusal("alter table stuck reset (replication)")
    check(e and e.pgcode == "55006", e)
    e = cluster.refusal("set skaidb.strict_drop = on; drop table stuck")
    check(e and e.pgcode == "57P03" and "drop_unreachable" in e.diag.message_hint, e)
    c = cluster.connect()
    c.cursor().execute("drop table stuck")
    check("not all of their shards" in "".join(c.notices), c.notices)
    c.close()
    cluster.nodes[1].start()
    cluster.wait_works()
    wait_for(lambda: not cluster.refusal("insert into gone values (1)"), 60,
             "it is back")
    cluster.query("drop table gone")


@claim
def nor_when_the_table_was_sent_away_from_there_too_late():
    cluster.query("create table late (id int primary key) with (nodes = '4')")
    cluster.nodes[3].kill()
    alter("alter table late set (nodes = '1')")
    for sql in "select count(*) from late", "insert into late values (1)":
        e = cluster.refusal(sql)
        check(e.pgcode == "57P03" and "Unreachable nodes: skai4" in str(e), e)
    cluster.nodes[3].start()
    cluster.query("drop table late")


@claim
def who_outlives_a_table_and_its_groups_is_told_that_it_was_dropped():
    cluster.query("create table brief (id int primary key) with (nodes = '1,4')")
    placement = cluster.query(
        "select skaidb.placement_of('brief', 1)")[0][0]["placement"]
    late = {"begin; insert into brief values (1)": "commit",
            "begin; declare c cursor for select * from brief": "fetch c",
            "begin; declare c cursor for select * from brief where id = 2":
            "fetch c"}
    curs = [cluster.connect().cursor() for _ in late]
    for cur, sql in zip(curs, late):
        cur.execute(sql)
    cluster.query("drop table brief", options="-c skaidb.ddl_wait=0")
    wait_for(lambda: not cluster.query(
        "select 1 from skaidb.groups where placement = %s", (placement,)), 60,
             "its groups are gone")
    for cur, sql in zip(curs, late.values()):
        try:
            cur.execute(sql)
            check(sql != "commit", "a dropped table took rows")
        except errors.UndefinedTable:
            pass
        cur.connection.close()


@claim
def copies_leave_a_node_that_is_down():
    cluster.query("create table leaves (id int primary key)")
    cluster.query("insert into leaves select g from generate_series(1, 50) g")
    cluster.nodes[3].kill()
    # Most slots had two copies besides, and both are to go, too.
    alter("alter table leaves set (nodes = ['skai5', 'skai1'])")
    wait_for(lambda: not tables()["leaves"][1], 60, "it has moved")
    equal(cluster.query("select count(*) from leaves"), [(50,)], "rows")
    cluster.nodes[3].start()
    cluster.query("drop table leaves")


@claim
def a_table_sent_to_a_dead_node_is_called_back_and_goes_elsewhere():
    load = Workload(cluster, timeout=PATIENT)
    load.wait_more(100)
    cluster.nodes[3].kill()
    alter("alter table counter set (nodes = ['skai4'])")
    wait_for(lambda: cluster.query(
        "select waits_for from skaidb.transitions where name = 'counter' "
        "and phase = 'moves'") == [("skai4",)], 60, "the node is missed")
    try:
        cluster.query("alter table counter set (nodes = ['skai5'])")
        check(False, "it was sent elsewhere meanwhile")
    except errors.ObjectInUse as e:
        check("CANCEL MOVE" in e.diag.message_hint and
              "slots have moved" in e.diag.message_detail, e)
    cluster.query("alter table counter cancel move")
    wait_for(lambda: wanted("counter") == (3, None), 5, "as before")
    try:
        cluster.query("alter table counter cancel move")
        check(False, "it was called back twice")
    except errors.ObjectNotInPrerequisiteState:
        pass
    # At once: it may not get back to all, either.
    cluster.query("alter table counter set (nodes = ['skai5', 'skai1'])")
    wait_for(lambda: not tables()["counter"][1], 60, "it has moved")
    equal(tables()["counter"][0], 2, "copies")
    load.wait_all_writers()
    # Over before anything has gone, or long after: both are there again.
    for pause in 0, 0.05, 0.5:
        cluster.query("alter table counter set (nodes = ['skai2', 'skai3'])")
        time.sleep(pause)
        try:
            cluster.query("alter table counter cancel move")
        except errors.ObjectNotInPrerequisiteState:  # it was faster
            move("alter table counter set (nodes = ['skai1', 'skai5'])")
        wait_for(lambda: wanted("counter") == (2, "skai1, skai5"), 5,
                 "as before")
        wait_for(lambda: not tables()["counter"][1], 60, "it is back")
    cluster.nodes[3].start()
    move("alter table counter reset (nodes)")
    load.wait_all_writers()
    load.stop()
    load.only()
    load.verify()


@claim
def a_move_is_finalized_without_an_owner_that_is_down():
    finalize = "alter table fin set (placement_finalized = true)"
    cluster.query("create table fin (id int primary key) "
                  "with (nodes = ['skai1'])")
    cluster.query("insert into fin select g from generate_series(1, 1000) g")
    for node in cluster.nodes[2:4]:
        node.kill()
    alter("alter table fin set (nodes = ['skai2', 'skai3', 'skai4'])")
    e = cluster.refusal(finalize)
    check(e.pgcode == "55000" and "skai3, skai4" in e.diag.message_detail, e)
    cluster.nodes[2].start()
    wait_for(lambda: not cluster.refusal(finalize), 60, "a majority is there")
    wait_for(lambda: transition("fin") == [("finalized", "skai4")] and
             not tables()["fin"][1], 60, "one is listed as incomplete")
    equal(cluster.query("reclaim table fin")[0][3], 0, "rows reclaimed")
    cluster.query("insert into fin values (0)")
    # It stays alone, so that it could be sent elsewhere.
    cluster.query("create table beside (id int) with (nodes = '2,3,4')")
    equal(transition("beside"), [])
    cluster.nodes[3].start()
    wait_for(lambda: not transition("fin"), 60, "it has its copy")
    wait_for(lambda: cluster.query("reclaim table fin")[0][3], 60,
             "the old copy goes")
    cluster.same_copies(["fin"])
    equal(cluster.query("select count(*) from fin"), [(1001,)])
    cluster.query("drop table fin, beside")


@claim
def pins_shrink_without_a_copy_being_made():
    def copies_made():
        return [cluster.resyncs(n, placement) for n in cluster.nodes[:2]]
    cluster.query("create table less (id int primary key) "
                  "with (nodes = 'skai1,skai2,skai3')")
    cluster.query("insert into less select g from generate_series(1, 1000) g")
    cluster.same_copies(["less"], times=0)
    placement = cluster.placement("less")
    cluster.nodes[2].kill()
    had = copies_made()
    move("alter table less set (nodes = 'skai1,skai2')")
    equal((tables()["less"][0], copies_made()), (2, had))
    equal(cluster.placement("less"), placement)
    equal(cluster.query("select count(*) from less"), [(1000,)])
    cluster.nodes[2].start()
    cluster.query("drop table less")


@claim
def a_group_with_most_copies_decides():
    """Or the rows of the other table would be locked while one node is down."""
    cluster.query("create table frail (id int primary key) "
                  "with (replication = 1)")
    cluster.query("create table sturdy (id int primary key)")
    c = cluster.connect()
    cur = c.cursor()
    cur.execute("set skaidb.trace = on")
    cur.execute("insert into frail values (1); insert into sturdy values (2)")
    slot = cluster.query("select skaidb.placement_of('sturdy', 2)")[0][0]["slot"]
    check(any("commit by" in n and "slot %d:" % slot in n for n in c.notices),
          slot, c.notices)
    c.close()
    cluster.query("drop table frail, sturdy")


@claim
def a_lock_moves_with_its_table():
    cluster.query("create table locked (id int primary key)")
    cluster.query("insert into locked values (1)")
    cluster.query("create table counted (id int primary key, n int)")
    move("alter table locked set (nodes = ['skai3'])")
    both = [cluster.connect(i) for i in (0, 1)]
    curs = [c.cursor() for c in both]
    curs[0].execute("begin; select * from locked where id = 1 for update")
    move("alter table locked set (nodes = ['skai2'])")
    try:
        curs[1].execute("select * from locked for key share nowait")
        check(False, "both had the row")
    except errors.LockNotAvailable:
        pass
    curs[0].execute("insert into counted values (0, 0); commit")
    curs[1].execute("select * from locked for update")
    equal(cluster.query("select * from counted"), [(0, 0)])
    for c in both:
        c.close()
    cluster.query("drop table locked, counted")


class Family(threading.Thread):
    """Parents that come with a child and go with it, in transactions of several
    groups. Each fifth stays."""
    STAYS = 5

    def __init__(self, number):
        super().__init__(daemon=True)
        self.number, self.over, self.seq, self.error = number, False, 0, None

    def run(self):
        c = cluster.connect(self.number % 2)
        cur = c.cursor()
        try:
            while not self.over:
                key = self.number * 1000000 + self.seq
                cur.execute("begin")
                cur.execute("insert into parent values (%s)", (key,))
                cur.execute("insert into child values (%s, %s)", (key, key))
                cur.execute("commit")
                if self.seq % self.STAYS:
                    cur.execute("delete from parent where id = %s", (key,))
                self.seq += 1
        except Exception as e:
            self.error = e
        c.close()


@claim
def transactions_and_constraints_hold_while_their_tables_leave():
    cluster.query("create table parent (id int primary key)")
    cluster.query("create table child (id int unique, parent int not null "
                  "references parent on delete cascade)")
    for gateway in 0, 1:  # each has heard of both as they are now
        cluster.query("select * from parent join child on true",
                      gateway=gateway)
    all = [Family(i) for i in range(4)]
    for f in all:
        f.start()
    for table, how in (("parent", "set (nodes = ['skai2', 'skai3'])"),
                       ("child", "set (replication = 1)"),
                       ("parent", "set (replication = 3)"),
                       ("child", "reset (replication)")):
        had = [f.seq for f in all]
        alter("alter table %s %s" % (table, how))
        wait_for(lambda: any(f.error for f in all) or
                 [f for f, n in zip(all, had) if f.seq > n + 2] == all,
                 60, "every family goes on")
        check(not any(f.error for f in all), table, how, ": a client saw",
              [(f.error, getattr(f.error, "pgcode", "")) for f in all])
        settled()
    for f in all:
        f.over = True
    for f in all:
        f.join(60)
        check(not f.is_alive() and not f.error, "a client saw", f.error)
    stayed = {f.number * 1000000 + i for f in all
              for i in range(0, f.seq, Family.STAYS)}
    for table in ("parent", "child"):
        equal({r[0] for r in cluster.query("select id from " + table)}, stayed,
              table)


def entries_of(statements):
    """Log entries of all groups but the catalog's for one transaction. Background
    work can only add to them, so the least of several runs counts. A run during
    which a group retires or changes its leader does not count."""
    def logged():
        return {row[:3]: row[3] or 0 for row in cluster.query(
            "select placement, slot, leader, last_index from skaidb.groups "
            "where placement > 0")}
    counts = []
    for n in range(10):
        before = logged()
        cluster.query(statements.format(n=n))
        after = logged()
        if after.keys() == before.keys():
            counts.append(sum(after.values()) - sum(before.values()))
    return min(counts)


@claim
def a_table_that_returns_commits_with_the_others_in_one_entry():
    both = ("begin; update stays set n = n + 1 where id = {n}; "
            "update returns set n = n + 1 where id = {n}; commit")
    for table in "stays", "returns":
        cluster.query("create table %s (id int primary key, n int, "
                      "code int unique) with (replication = 4)" % table)
        cluster.query("create index on %s (n)" % table)
        cluster.query("insert into %s select i, 0, i "
                      "from generate_series(0, 999) i" % table)
    equal(entries_of(both), 1, "entries before the move")
    move("alter table returns set (replication = 1)")
    check(entries_of(both) > 1, "one entry for two placements")
    move("alter table returns set (replication = 4)")
    wait_for(lambda: entries_of(both.replace("n + 1", "n")) == 1, 60,
             "one entry after the return")
    equal(cluster.query("select count(*), sum(n) from returns where n > 0"),
          [(10, 20)], "rows by the index")
    equal(cluster.query("select id from returns where code = 500"), [(500,)],
          "a row by its unique key")


if __name__ == "__main__":
    main(before)
