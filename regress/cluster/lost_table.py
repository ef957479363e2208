#!/usr/bin/python3
"""Backups, the archive and restores while one table is unreachable."""
import os
import subprocess
from urllib.request import urlopen

from backup_lib import archived, bases, new_path, now, sqlstate, states, wait_archived
from claims import check, claim, equal, wait_for
from lib import free_ports, main, program
from restored import Restored


def lose_table(cluster):
    cluster.wait_voters(3)
    cluster.wait_replicas(3)
    cluster.query("create table lost (k int primary key, u int unique) "
                  "with (nodes = 'skai3'); create table t (k int primary key)")
    wait_archived(cluster, now(cluster))
    cluster.query("insert into lost values (1, 1)")
    cluster.nodes[2].kill()
    cluster.query("insert into t values (1) on conflict do nothing")


def restore(cluster, table, path, time=None):
    """Returns the SQLSTATE of RESTORE, or the number of restored rows."""
    at = "as of system time '%s'" % time if time else ""
    cluster.query("drop table if exists copy")
    sql = "restore table %s from '%s' %s as copy" % (table, path, at)
    return sqlstate(cluster, sql) or len(cluster.query("table copy"))


def check_partial(cluster, path):
    equal(restore(cluster, "t", path), 1)
    equal(restore(cluster, "lost", path), "22023")
    equal(sqlstate(cluster, "restore database postgres from '%s' as d" % path), "22023")
    for option in "--verify-backup=", "--restore=":
        done = subprocess.run(
            [program("skaidb"), "--dir=" + new_path(), option + path,
             "--listen=127.0.0.1:%d" % free_ports()],
            capture_output=True, text=True, timeout=60, check=False)
        check(done.returncode and "postgres.public.lost" in done.stderr, done)
    with Restored(path, "--restore-partial") as server:
        equal(server.query("table t"), [(1,)])
        equal(server.query("insert into lost values (2, 1); table lost"), [(2, 1)])


@claim
def a_program_of_level_9_retries_a_backup_into_the_same_directory():
    with archived(3, groups=2) as cluster:
        cluster.query("alter role postgres set skaidb.compatibility_level = 9")
        lose_table(cluster)
        equal(cluster.query("show skaidb.compatibility_level"), [("9",)])
        backup = new_path()
        equal(sqlstate(cluster, "backup to '%s'" % backup), "57P03")
        cluster.nodes[2].start()
        wait_for(lambda: not sqlstate(cluster, "backup to '%s'" % backup), 60,
                 "the retry succeeds")
        equal(restore(cluster, "lost", backup), 1)


@claim
def other_tables_are_saved_and_the_archive_catches_up():
    with archived(3, groups=2) as cluster:
        lose_table(cluster)
        backup = new_path()
        equal(sqlstate(cluster, "backup to '%s'" % backup), "57P03")
        during = now(cluster)
        wait_for(lambda: restore(cluster, "t", cluster.archive, during) == 1, 30,
                 "the healthy table is archived")
        # The archiver publishes its state after it has written the files.
        incomplete = "select state from skaidb.backups where error ~ 'lost'"
        wait_for(lambda: cluster.query(incomplete) == [("partial",)] * 2, 30,
                 "the backup and the archive are shown as partial")
        check_partial(cluster, backup)
        check_partial(cluster, cluster.archive)
        cluster.gateways[0].terminate()
        cluster.nodes[2].start()
        cluster.gateways[0].start("--archive=" + cluster.archive)
        cluster.wait_works()
        wait_archived(cluster, during)
        equal(restore(cluster, "lost", cluster.archive, during), 1)
        equal(len(bases(cluster)), 1)


@claim
def a_new_archive_and_a_schedule_recover_when_the_table_returns():
    with archived(3, groups=2) as cluster:
        lose_table(cluster)
        archive, schedule, http = new_path(), new_path(), "127.0.0.1:%d" % free_ports()
        cluster.gateways[0].terminate()
        cluster.gateways[0].start("--archive=" + archive, "--backup-to=" + schedule,
                                  "--backup-schedule=@yearly", "--http-listen=" + http)
        wait_for(cluster.gateways[0].listens, 30, "the gateway listens")

        def count(state):
            return len(cluster.query("select 1 from skaidb.backups where state = %s",
                                     (state,)))

        def newest():
            return os.path.join(schedule, sorted(os.listdir(schedule))[-2])

        wait_for(lambda: count("partial") == 3, 60, "all jobs are shown as partial")
        with urlopen("http://%s/metrics" % http) as page:
            metrics = page.read().decode()
        for name in "archive_complete", "backup_newest":
            check(name + "_timestamp_seconds 1\n" in metrics, name)
        for path in archive, newest():
            check_partial(cluster, path)
        cluster.nodes[2].start()
        wait_for(lambda: count("completed") and "archiving" in states(cluster), 150,
                 "the backup is repeated")
        for path in archive, newest():
            equal(restore(cluster, "lost", path), 1)


if __name__ == "__main__":
    main()
