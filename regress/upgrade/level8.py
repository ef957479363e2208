"""The upgrade from the release of feature level 8 (data format 4), and restores of
its backups and archives. By default the test uses files that this release wrote
earlier. The full run also uses its programs."""
import contextlib
import os
import tempfile
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from unittest import mock

from claims import claim, equal, wait_for
from lib import Cluster
from restored import Restored
from steps import (FULL, HERE, NEW_LEVEL, answers_as_recorded, pack, psql, recording,
                   recover_recorded, restart_with_current_build, roll_under_load,
                   unpacked)

PROGRAMS = os.environ.get("SKAIDB_PREVIOUS_8")
RECORDED = {0: HERE / "level8/embedded.tar.xz", 3: HERE / "level8/three-nodes.tar.xz"}
VERIFY = "level8/verify"


def archive_all(cluster):
    """Waits until the archive has all commits so far, and returns that time."""
    now = cluster.query("select clock_timestamp()::text")[0][0]
    wait_for(lambda: cluster.query("select 1 from skaidb.backups where "
                                   "kind = 'archive' and as_of > %s", (now,)),
             60, "the archive reaches " + now)
    return now


def start_old(cluster):
    cluster.stop()
    with mock.patch.dict(os.environ, SKAIDB_BIN=PROGRAMS):
        cluster.start()


@contextlib.contextmanager
def old_cluster(nodes, gateways=1, directory=None):
    """A loaded cluster of the old release. Its directory also has a backup, an
    archive, and the time between the two rows of the table "stage"."""
    with tempfile.TemporaryDirectory(prefix="skaidb-upgrade.") as scratch:
        top = Path(directory or scratch)
        with mock.patch.dict(os.environ, SKAIDB_BIN=PROGRAMS):
            cluster = Cluster(nodes, gateways, dir=str(top), groups=4)
        with cluster:
            if nodes:
                cluster.wait_voters(nodes)
            psql(cluster, "level8/load.sql", "-v", "ON_ERROR_STOP=1")
            # The restart puts the load into a checkpoint and into a base backup.
            cluster.settings.update(SKAIDB_ARCHIVE=str(top / "archive"),
                                    SKAIDB_ARCHIVE_INTERVAL="200ms")
            start_old(cluster)
            archive_all(cluster)
            psql(cluster, "level8/change.sql", "-v", "ON_ERROR_STOP=1")
            cluster.query("create table stage as select 1 as n")
            cluster.query("backup to %s", (str(top / "backup"),))
            (top / "time").write_text(archive_all(cluster))
            cluster.query("insert into stage values (2)")
            archive_all(cluster)
            yield cluster


def kill(cluster):
    with contextlib.closing(cluster.connect()) as session:
        session.cursor().execute("begin; delete from logbook")
        for process in cluster.nodes + cluster.gateways:
            process.kill()


def check_upgraded(cluster):
    if cluster.nodes:
        answers_as_recorded(cluster, VERIFY)
        raising = "alter cluster set feature level %d" % NEW_LEVEL
        wait_for(lambda: not cluster.refusal(raising), 60, "the level is raised")
    equal(cluster.refusal("alter cluster set feature level 8").pgcode, "55000")
    cluster.query("insert into stage values (3)")
    equal(cluster.query("repair cluster")[0][2], 0, "replicas that differ")
    if FULL:
        cluster.stop()
        cluster.start()
    answers_as_recorded(cluster, VERIFY)
    equal(cluster.query("select sum(n) from stage"), [(6,)])


def check_restored(directory, source, stage, *options):
    with Restored(os.path.join(directory, source), *options) as server:
        answers_as_recorded(server, VERIFY)
        equal(server.query("select max(n) from stage"), [(stage,)], source)


def upgrade_recorded(nodes):
    with unpacked(RECORDED[nodes]) as directory:
        with Cluster(nodes, 1, dir=directory) as cluster:
            check_upgraded(cluster)


def three_recorded_nodes_of_level_8_are_upgraded():
    upgrade_recorded(3)


def a_recorded_embedded_server_of_level_8_is_upgraded():
    upgrade_recorded(0)


def survivors_of_level_8_are_recovered():
    recover_recorded(RECORDED[3], VERIFY, "insert into buoy values (6)")


def a_backup_and_an_archive_of_level_8_are_restored():
    with unpacked(RECORDED[3]) as directory:
        check_restored(directory, "backup", 1)
        check_restored(directory, "archive", 2)
        if FULL:
            check_restored(directory, "archive", 1,
                           "--until=" + Path(directory, "time").read_text())


def an_archive_of_level_8_is_continued_after_the_upgrade():
    for nodes, end in (0, kill), (3, Cluster.stop):
        with old_cluster(nodes) as cluster:
            end(cluster)
            cluster.start()
            check_upgraded(cluster)
            archive_all(cluster)
            cluster.stop()
            check_restored(cluster.dir, "archive", 3)


def a_rolling_upgrade_from_level_8_loses_nothing():
    with old_cluster(3, gateways=2) as cluster:
        roll_under_load(cluster, VERIFY)
        check_upgraded(cluster)


def the_release_of_level_8_takes_over_again_until_the_level_is_raised():
    with old_cluster(3) as cluster:
        restart_with_current_build(cluster.gateways[0])
        cluster.wait_works()
        answers_as_recorded(cluster, VERIFY)
        cluster.stop()
        cluster.start()
        answers_as_recorded(cluster, VERIFY)
        cluster.query("reindex table ship")
        start_old(cluster)
        answers_as_recorded(cluster, VERIFY)


def a_cluster_that_an_index_build_keeps_crashing_starts_after_the_upgrade():
    with mock.patch.dict(os.environ, SKAIDB_BIN=PROGRAMS):
        cluster = Cluster(3, 1, groups=1)
    with cluster:
        def lacks_quorum():
            return sum(node.alive() for node in cluster.nodes) < 2

        cluster.wait_voters(3)
        cluster.query("create table t (x numeric); insert into t values (9), (1e-2100)")
        cluster.query("create table other as select 1 as n")
        with ThreadPoolExecutor() as pool:
            pool.submit(cluster.refusal, "create index on t (sqrt(x))")
            wait_for(lacks_quorum, 60, "the build crashes the nodes")
            cluster.gateways[0].kill()
        for node in cluster.nodes:
            if not node.alive():
                node.start()
        wait_for(lacks_quorum, 60, "the build crashes them again")
        cluster.stop()
        cluster.start()
        wait_for(lambda: cluster.query("select indisvalid from pg_index where "
                                       "indrelid = 't'::regclass") == [(True,)],
                 60, "the build ends")
        equal(cluster.query("select n from other, t where sqrt(x) = 3"), [(1,)])
        cluster.query("drop table t")
        cluster.revive()


def record():
    for nodes, archive in RECORDED.items():
        with recording() as directory:
            with old_cluster(nodes, directory=directory) as cluster:
                (HERE / (VERIFY + ".out")).write_text(
                    psql(cluster, VERIFY + ".sql", "-a"), encoding="utf-8")
                kill(cluster)
            pack(directory, archive)


def choose_claims():
    claim(three_recorded_nodes_of_level_8_are_upgraded)
    claim(a_backup_and_an_archive_of_level_8_are_restored)
    if FULL:
        claim(a_recorded_embedded_server_of_level_8_is_upgraded)
        claim(survivors_of_level_8_are_recovered)
    if FULL and PROGRAMS:
        claim(an_archive_of_level_8_is_continued_after_the_upgrade)
        claim(a_cluster_that_an_index_build_keeps_crashing_starts_after_the_upgrade)
        claim(a_rolling_upgrade_from_level_8_loses_nothing)
        claim(the_release_of_level_8_takes_over_again_until_the_level_is_raised)
