"""Data written by the previous release opens whole with the current build, stays
writable, and reaches the new feature level. See run. Here the previous release is
that of feature level 2; releases.py tests the later ones.

By default the tests unpack data directories that the release wrote earlier. The full
run also uses its programs."""
import contextlib
import os
import subprocess
import sys
from unittest import mock

import psycopg2

import releases
from claims import Failed, check, claim, equal, wait_for
from lib import Cluster, main
from steps import (FULL, HERE, NEW_LEVEL, answers_as_recorded, pack, programs_of, psql,
                   recording, recover_recorded, release_of, restart_with_current_build,
                   roll_under_load, unpacked)

OLD_LEVEL = 2
NEEDS_NEW_LEVEL = "create table tagged (id int primary key, tags int[])"
ARCHIVES = {0: HERE / "embedded.tar.xz", 3: HERE / "three-nodes.tar.xz"}


@contextlib.contextmanager
def previous_cluster(nodes, gateways=1, directory=None):
    """A running cluster of the previous release that has loaded the data."""
    with release_of(OLD_LEVEL):
        cluster = Cluster(nodes=nodes, gateways=gateways, dir=directory)
    with cluster:
        if nodes:
            cluster.wait_voters(nodes)
        psql(cluster, "load.sql", "-v", "ON_ERROR_STOP=1")
        # A clean stop writes a checkpoint, so both the tables and the log of the
        # storage engine hold a part of the data.
        cluster.stop()
        with release_of(OLD_LEVEL):
            cluster.start()
        psql(cluster, "change.sql", "-v", "ON_ERROR_STOP=1")
        yield cluster


def kill(cluster):
    """Kills every process while a transaction has uncommitted writes."""
    with contextlib.closing(cluster.connect()) as session:
        session.cursor().execute("begin; delete from cleared")
        for process in cluster.nodes + cluster.gateways:
            process.kill()


def raise_level(cluster):
    """One process raises its level when it starts. A cluster waits to be told."""
    if cluster.nodes:
        refusal = cluster.refusal(NEEDS_NEW_LEVEL)
        equal(refusal and refusal.pgcode, "55000", "at the old feature level")
        wait_for(lambda: {r[4] for r in cluster.query("show cluster")} == {NEW_LEVEL},
                 60, "every node reports the new feature level")
        cluster.query("alter cluster set feature level %d" % NEW_LEVEL)
    cluster.query(NEEDS_NEW_LEVEL)
    cluster.query("insert into tagged values (1, '{4,5}')")
    cluster.query("create role watcher in role pg_monitor")


def can_split(cluster, table):
    """Whether the table is in a ranged placement. Such a group has many slots."""
    return cluster.query(
        "select bool_or(can_split) from skaidb.ranges where placement = "
        "(skaidb.placement_of(%s, %s)::jsonb ->> 'placement')::int",
        (table, "Oslo" if table in ("site", "desk", "lamp") else 1))[0][0]


def fails(cluster, code, sql):
    refusal = cluster.refusal(sql)
    equal(refusal and refusal.pgcode, code, sql)


def old_tables_work_beside_new_ones(cluster):
    """Ends with the old rows that it began with, so verify.sql still holds."""
    cluster.query("create table lamp (town text, id serial, site int, primary key "
                  "(town, id), foreign key (town, site) references site on delete "
                  "cascade) with (distribute_by = (town))")
    equal((can_split(cluster, "site"), can_split(cluster, "lamp")), (False, True))
    with contextlib.closing(cluster.connect()) as session:
        for end, rows in ("rollback", 0), ("commit", 1):
            for sql in ("begin atomic partition (town = 'Oslo')",
                        "insert into site values ('Oslo', 7)",
                        "insert into lamp (town, site) values ('Oslo', 7)", end):
                session.cursor().execute(sql)
            equal(cluster.query("select count(*) from site s full join lamp l on "
                                "(s.town, s.id) = (l.town, l.site) where s.id = 7 "
                                "or l.site = 7"), [(rows,)], end)
    equal(cluster.query("table lamp"), [("Oslo", 2, 7)])
    fails(cluster, "23503", "insert into lamp (town, site) values ('Oslo', 8)")
    cluster.query("delete from site where town = 'Oslo' and id = 7")
    equal(cluster.query("table lamp"), [])

    # The old table as the child.
    cluster.query("alter table cleared add constraint has_tags foreign key (id) "
                  "references tagged not valid")
    fails(cluster, "23503", "insert into cleared values (2)")
    cluster.query("insert into cleared values (1)")
    fails(cluster, "23503", "delete from tagged")
    cluster.query("delete from cleared where id = 1")
    cluster.query("alter table cleared drop constraint has_tags")


def draw_receipt(cluster, after):
    """The old sequences continue after `after`, a pair of their values."""
    drawn, = cluster.query("insert into receipt (item) values ('more') "
                           "returning id, number")
    check(drawn[0] > after[0] and drawn[1] > after[1], drawn, "came after", after)
    equal(cluster.query("update receipt set item = item || '!' where id = %s "
                        "returning item", drawn[:1]), [("more!",)])
    cluster.query("delete from receipt where id = %s", drawn[:1])
    return drawn


def vacuum_full_gives_old_tables_ranges(cluster):
    """verify.sql tests their indexes and foreign keys, first while each foreign key
    has one table of either kind."""
    for tables in ("book", "loan", "desk"), ("annex.book", "member", "site"):
        for table in tables:
            rows = sorted(cluster.query("table " + table), key=str)
            check(not can_split(cluster, table), table, "has ranges already")
            cluster.query("vacuum full " + table)
            check(can_split(cluster, table), table, "keeps its placement")
            equal(sorted(cluster.query("table " + table), key=str), rows, table)
        answers_as_recorded(cluster, "verify")


def accepts(cluster, user, password):
    try:
        psycopg2.connect(host="127.0.0.1", port=cluster.port, dbname="branch",
                         user=user, password=password, connect_timeout=10).close()
    except psycopg2.OperationalError as e:
        check("FATAL" in str(e), e)
        return False
    return True


def check_upgraded(cluster):
    """All that must hold once the current build runs on the old data."""
    answers_as_recorded(cluster, "verify")
    answers_as_recorded(cluster, "write")
    raise_level(cluster)
    old_tables_work_beside_new_ones(cluster)
    drawn = draw_receipt(cluster, (3, 702))
    equal(cluster.query("repair cluster")[0][2], 0, "replicas that differ")

    cluster.stop()
    cluster.start()
    answers_as_recorded(cluster, "verify")
    equal(cluster.query("select tags from tagged"), [([4, 5],)])
    wait_for(lambda: not cluster.query("select name from skaidb.transitions"), 60,
             "the move that the previous release began ends")
    draw_receipt(cluster, drawn)
    if FULL or not cluster.nodes:
        vacuum_full_gives_old_tables_ranges(cluster)

    gateway = cluster.gateways[0]
    gateway.terminate()
    gateway.start("--trust-local=off")
    wait_for(lambda: subprocess.run(
        ["pg_isready", "-q", "-h", "127.0.0.1", "-p", str(cluster.port)]
    ).returncode == 0, 60, "the gateway accepts clients")
    check(accepts(cluster, "librarian", "shelf mark"), "a password is lost")
    check(accepts(cluster, "reader", "pässword two"), "a changed password is lost")
    check(not accepts(cluster, "reader", "replaced"), "an old password is accepted")


def upgrade(nodes, end):
    with previous_cluster(nodes) as cluster:
        end(cluster)
        cluster.start()
        check_upgraded(cluster)


def upgrade_archive(nodes):
    with unpacked(ARCHIVES[nodes]) as directory:
        with Cluster(nodes=nodes, gateways=1, dir=directory) as cluster:
            check_upgraded(cluster)


def an_embedded_server_that_was_stopped_is_upgraded():
    upgrade(0, Cluster.stop)


def an_embedded_server_that_was_killed_is_upgraded():
    upgrade(0, kill)


def three_nodes_that_were_stopped_are_upgraded():
    upgrade(3, Cluster.stop)


def three_nodes_that_were_killed_are_upgraded():
    upgrade(3, kill)


def the_archive_of_a_killed_embedded_server_is_upgraded():
    upgrade_archive(0)


def the_archive_of_three_killed_nodes_is_upgraded():
    upgrade_archive(3)


def survivors_of_level_2_are_recovered():
    recover_recorded(ARCHIVES[3], ["verify"],
                     "insert into lone select generate_series(1, 100)")


def a_rolling_upgrade_under_load_loses_nothing():
    with previous_cluster(3, gateways=2) as cluster:
        roll_under_load(cluster, "verify")
        check_upgraded(cluster)


def a_current_gateway_works_with_previous_nodes():
    with previous_cluster(3) as cluster:
        restart_with_current_build(cluster.gateways[0])
        cluster.wait_works()
        answers_as_recorded(cluster, "verify")
        answers_as_recorded(cluster, "write")
        refusal = cluster.refusal("alter cluster set feature level %d" % NEW_LEVEL)
        equal(refusal and refusal.pgcode, "55000", "with nodes of the old level")


def a_previous_gateway_is_refused_at_the_new_level():
    with release_of(OLD_LEVEL):
        cluster = Cluster(nodes=1, gateways=2)
    with cluster:
        cluster.query("create table t (k int primary key)")
        restart_with_current_build(cluster.gateways[0])
        restart_with_current_build(cluster.nodes[0])
        wait_for(lambda: not cluster.refusal("create role m in role pg_monitor"), 60,
                 "the single node raises the level")
        # That gateway logs only its first failure, which may precede the refusal.
        wait_for(lambda: "the gateway supports only level 2" in
                 "".join(cluster.log_lines("node-1.log")), 60,
                 "the gateway is refused")
        try:
            cluster.query("set statement_timeout = '1s'; insert into t values (1)",
                          gateway=1)
        except psycopg2.Error:
            pass
        equal(cluster.query("select count(*) from t"), [(0,)])


def start_previous(cluster):
    cluster.stop()
    with release_of(OLD_LEVEL):
        cluster.start()


def the_previous_release_takes_over_again_below_level_5():
    for nodes in 0, 3:
        with previous_cluster(nodes) as cluster:
            cluster.stop()
            # Three nodes stay at their level without being told to.
            highest = "0" if nodes else "4"
            with mock.patch.dict(os.environ, SKAIDB_FEATURE_LEVEL=highest):
                cluster.start()
            wait_for(lambda: not cluster.refusal("alter cluster set feature level 4"),
                     60, "the level is raised")
            answers_as_recorded(cluster, "write")
            drawn = draw_receipt(cluster, (3, 702))
            cluster.query("alter cluster set feature level %d" % OLD_LEVEL)
            start_previous(cluster)
            answers_as_recorded(cluster, "verify")
            draw_receipt(cluster, drawn)


def the_newest_level_is_not_lowered_even_without_new_tables():
    with previous_cluster(0) as cluster:
        cluster.stop()
        cluster.start()
        draw_receipt(cluster, (2, 701))
        for level in OLD_LEVEL, NEW_LEVEL - 1:
            refusal = cluster.refusal("alter cluster set feature level %d" % level)
            equal(refusal and (refusal.pgcode, refusal.diag.message_primary),
                  ("55000", "cannot lower the feature level below %d" % NEW_LEVEL))


def record():
    """Writes the expected answers and the archives with the previous release."""
    with previous_cluster(0) as cluster:
        for name in ("verify", "write"):
            (HERE / (name + ".out")).write_text(psql(cluster, name + ".sql", "-a"),
                                                encoding="utf-8")
    for nodes, archive in ARCHIVES.items():
        with recording() as directory:
            with previous_cluster(nodes, directory=directory) as cluster:
                kill(cluster)
            pack(directory, archive)


def tests():
    """Maps each test to the level of the release whose programs it needs, or None."""
    found = dict.fromkeys([the_archive_of_a_killed_embedded_server_is_upgraded,
                           the_archive_of_three_killed_nodes_is_upgraded])
    if FULL:
        found[survivors_of_level_2_are_recovered] = None
        found |= dict.fromkeys([
            an_embedded_server_that_was_stopped_is_upgraded,
            an_embedded_server_that_was_killed_is_upgraded,
            three_nodes_that_were_stopped_are_upgraded,
            three_nodes_that_were_killed_are_upgraded,
            a_previous_gateway_is_refused_at_the_new_level,
            the_previous_release_takes_over_again_below_level_5,
            the_newest_level_is_not_lowered_even_without_new_tables,
            a_rolling_upgrade_under_load_loses_nothing,
            a_current_gateway_works_with_previous_nodes], OLD_LEVEL)
    for level in releases.LEVELS:
        found |= releases.tests(releases.Release(level))
    return found


def require_programs(level):
    """Builds a release before any test has set the clock back, or exits."""
    try:
        if programs_of(level):
            return
    except Failed as failure:
        print(f"FAIL {failure}\n0 passed, 1 failed")
        sys.exit(1)
    print(f"not run: the release of level {level} needs the git history" +
          (" and libpg_query 15" if level < 10 else ""))
    sys.exit(77)


def run(words):
    if words == ["--list"]:
        print("\n".join(test.__name__ for test in tests()))
    elif words == ["--record"]:
        require_programs(OLD_LEVEL)
        record()
    elif words and words[0].startswith("--record-level"):
        level = int(words[0].removeprefix("--record-level"))
        require_programs(level)
        releases.record(releases.Release(level))
    else:
        for test, level in tests().items():
            if level and any(word in test.__name__ for word in words or [""]):
                require_programs(level)
            claim(test)
        main()


run(sys.argv[1:])
