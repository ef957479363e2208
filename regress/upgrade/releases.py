"""Upgrades from the releases of feature level 8 and later, and restores of their
backups and archives. By default the tests use files that a release wrote earlier.
The full run also uses its programs."""
import contextlib
import functools
import os
import shutil
import tempfile
import time
from concurrent.futures import ThreadPoolExecutor
from datetime import datetime
from pathlib import Path
from unittest import mock

import psycopg2

from claims import check, equal, wait_for
from conversion import upgrade_and_convert
from definitions import convert_definitions
from ids_lib import (ALL, SETTINGS, await_lap, leave_the_first_ids, oid, return_to,
                     skip)
from lib import Cluster, Workload, free_ports
from replication_lib import Database
from restored import Restored
from results import keep_results
from rotation_lib import await_unused_previous_key, new_key, read, set_keys, write
from steps import (FULL, HERE, NEW_LEVEL, answers_as_recorded, clock_set_back, pack,
                   psql, recording, recover_recorded, release_of,
                   restart_with_current_build, roll_under_load, unpacked)
from under_clients import upgrade_under_clients

LEVELS = 8, 9, 10, 11
# Level 11 installs an extension from files. Its nodes store even small unique indexes
# once, for which a table must be in one group.
LEVEL_11_SETTINGS = {"SKAIDB_EXTENSION_PATH": str(HERE / "level11"),
                     "SKAIDB_PRESPLIT_TABLES": "off",
                     "SKAIDB_STORAGE_UNIQUE_FOLD_PERCENT": "0"}


class Release:
    """It runs the scripts in the folders of its own level and of the lower ones."""

    def __init__(self, level):
        self.level = level
        self.recorded = {0: HERE / f"level{level}/embedded.tar.xz",
                         3: HERE / f"level{level}/three-nodes.tar.xz"}
        self.restorable = self.scripts("verify")
        # What a slot sends depends on the release that wrote the changes.
        self.checks = self.restorable + self.scripts("live")[-1:]

    def scripts(self, name):
        names = (f"level{n}/{name}" for n in LEVELS if n <= self.level)
        return [x for x in names if (HERE / (x + ".sql")).exists()]

    @contextlib.contextmanager
    def programs(self):
        settings = LEVEL_11_SETTINGS if self.level >= 11 else {}
        with release_of(self.level), mock.patch.dict(os.environ, settings):
            yield

    def run(self, cluster, name):
        for script in self.scripts(name):
            psql(cluster, script + ".sql", "-v", "ON_ERROR_STOP=1",
                 "-v", f"has_nodes={bool(cluster.nodes)}")


def archive_all(cluster):
    """Waits until the archive has all commits so far, and returns that time."""
    now = cluster.query("select clock_timestamp()::text")[0][0]
    wait_for(lambda: cluster.query("select 1 from skaidb.backups where "
                                   "kind = 'archive' and as_of > %s", (now,)),
             60, "the archive reaches " + now)
    return now


def await_entry_tables(cluster):
    """The cluster builds them in the background."""
    wait_for(lambda: cluster.query(
        "select count(distinct index) = 4 and not exists (table skaidb.jobs) "
        "from skaidb.shards where index in "
        "('seat_fare', 'seat_dear', 'lorry_plate', 'pass_holder')")[0][0],
        180, "the entry tables are built", pause=0.5)


def await_folded_indexes(cluster):
    """The embedded server has no option for that."""
    for node in cluster.nodes:
        wait_for(lambda node=node: any(
            " event=folded " in line and "rivet" in line
            for line in cluster.log_lines(node.name + ".log")),
            120, node.name + " stores a unique index once", pause=0.5)


def start_old(old, cluster):
    cluster.stop()
    with old.programs():
        cluster.start()


@contextlib.contextmanager
def old_cluster(old, nodes, gateways=1, directory=None):
    """A loaded cluster of the old release. Its directory also has a backup, an
    archive, and the time between the two rows of the table "stage"."""
    with tempfile.TemporaryDirectory(prefix="skaidb-upgrade.") as scratch:
        top = Path(directory or scratch)
        zones = ("--zones", "a,b,c") if nodes and old.level >= 9 else ()
        with old.programs():
            cluster = Cluster(nodes, gateways, dir=str(top), groups=4, options=zones,
                              sharding="range")
        with cluster:
            if nodes:
                cluster.wait_voters(nodes)
            old.run(cluster, "load")
            if old.level >= 10:
                await_entry_tables(cluster)
            if old.level >= 11:
                await_folded_indexes(cluster)
            # The restart puts the load into a checkpoint and into a base backup.
            cluster.settings.update(SKAIDB_ARCHIVE=str(top / "archive"),
                                    SKAIDB_ARCHIVE_INTERVAL="200ms")
            start_old(old, cluster)
            archive_all(cluster)
            old.run(cluster, "change")
            cluster.query("create table stage as select 1 as n")
            cluster.query("backup to %s", (str(top / "backup"),))
            (top / "time").write_text(archive_all(cluster))
            cluster.query("insert into stage values (2)")
            if old.level >= 10:
                cluster.query("backup to %s incremental from %s",
                              (str(top / "increment"), str(top / "backup")))
            archive_all(cluster)
            yield cluster


def kill(cluster):
    with contextlib.closing(cluster.connect()) as session:
        session.cursor().execute("begin; delete from logbook")
        for process in cluster.nodes + cluster.gateways:
            process.kill()


def check_journal(cluster):
    """An old slot goes on with the journal, and repeats none of its changes."""
    db = Database([cluster.port], "harbour")
    rows = ("select data from pg_logical_slot_%s_changes('clerk', null, null) "
            "where data like 'table%%'")
    unread = db(rows % "peek")
    brief = "insert into arrival values (4); delete from arrival where id = 4"
    wait_for(lambda: db(brief, rows % "peek") != unread, 60, "the journal begins")
    got = db(rows % "get")
    equal(got[:-2], unread)
    equal([line.split(": ")[1] for line, in got[-2:]], ["INSERT", "DELETE"])
    db.close()


def check_upgraded(old, cluster):
    if cluster.nodes:
        answers_as_recorded(cluster, *old.checks)
        raising = "alter cluster set feature level %d" % NEW_LEVEL
        wait_for(lambda: not cluster.refusal(raising), 60, "the level is raised")
    lowering = "alter cluster set feature level %d" % old.level
    equal(cluster.refusal(lowering).pgcode, "55000")
    equal(cluster.query("show skaidb.compatibility_level"), [(str(old.level),)])
    cluster.query("insert into stage values (3)")
    equal(cluster.query("repair cluster")[0][2], 0, "replicas that differ")
    if FULL:
        cluster.stop()
        cluster.start()
    answers_as_recorded(cluster, *old.checks)
    equal(cluster.query("select sum(n) from stage"), [(6,)])
    if old.scripts("live"):
        check_journal(cluster)


def check_restored(old, directory, source, stage, *options):
    with Restored(os.path.join(directory, source), *options) as server:
        answers_as_recorded(server, *old.restorable)
        equal(server.query("select max(n) from stage"), [(stage,)], source)


def reuse_ids(old: Release, cluster: Cluster) -> None:
    """The ids end before the level is raised."""
    # The recorded archive holds history until an archiver continues it.
    cluster.stop()
    cluster.settings["SKAIDB_ARCHIVE"] = os.path.join(cluster.dir, "archive")
    cluster.start()
    cluster.query("create table former as select 1 as n")
    former = oid(cluster, "former")
    cluster.query("drop table former")
    equal(skip(cluster, ALL), 0)
    check("FEATURE LEVEL" in cluster.refusal("truncate stage").diag.message_hint)
    cluster.raise_level()
    for name, database in cluster.query(
            "select slot_name, database from pg_replication_slots"):
        with contextlib.closing(Database([cluster.port], database)) as db:
            db(f"select pg_drop_replication_slot('{name}')")
    await_lap(cluster)
    for i in range(20):
        cluster.query(f"create table later_{i} (n int primary key)")
        equal(cluster.query(f"insert into later_{i} values (1); table later_{i}"),
              [(1,)])
    check(oid(cluster, "later_0") <= former, "no id has been reused")
    for i in range(20):
        cluster.query(f"drop table later_{i}")
    equal(cluster.query("repair cluster")[0][2], 0, "replicas that differ")
    answers_as_recorded(cluster, *old.restorable)


def upgrade_recorded(old, nodes, then_check=check_upgraded):
    with unpacked(old.recorded[nodes]) as directory:
        # A slot expires, so a release with slots is upgraded an hour after its end.
        then = datetime.fromisoformat(Path(directory, "time").read_text())
        age = int(time.time() - then.timestamp()) - 3600
        with clock_set_back(age) if old.scripts("live") else contextlib.nullcontext():
            with Cluster(nodes, 1, dir=directory) as cluster:
                then_check(old, cluster)


def three_recorded_nodes_of_level_n_are_upgraded(old):
    upgrade_recorded(old, 3)


def a_recorded_embedded_server_of_level_n_is_upgraded(old):
    upgrade_recorded(old, 0)


def recorded_nodes_of_level_n_reuse_their_ids(old: Release) -> None:
    with mock.patch.dict(os.environ, SETTINGS):
        upgrade_recorded(old, 3, reuse_ids)


def survivors_of_level_n_are_recovered(old):
    # In the recording of level 9, the surviving first node has the row. In that of
    # level 10 it has the only shard.
    recover_recorded(old.recorded[3], old.restorable, "insert into buoy values (6)",
                     loses_rows=old.level == 8, loses_shards=old.level < 10)


def a_backup_and_an_archive_of_level_n_are_restored(old):
    with unpacked(old.recorded[3]) as directory:
        check_restored(old, directory, "backup", 1)
        check_restored(old, directory, "archive", 2)
        if FULL and old.level >= 10:
            check_restored(old, directory, "increment", 2)
        if FULL:
            check_restored(old, directory, "archive", 1,
                           "--until=" + Path(directory, "time").read_text())


def continue_archive(old, nodes, end):
    with old_cluster(old, nodes) as cluster:
        end(cluster)
        cluster.start()
        check_upgraded(old, cluster)
        archive_all(cluster)
        cluster.stop()
        check_restored(old, cluster.dir, "archive", 3)


def a_killed_embedded_server_of_level_n_continues_its_archive(old):
    continue_archive(old, 0, kill)


def three_stopped_nodes_of_level_n_continue_their_archive(old):
    continue_archive(old, 3, Cluster.stop)


def a_rolling_upgrade_from_level_n_loses_nothing(old):
    with old_cluster(old, 3, gateways=2) as cluster:
        roll_under_load(cluster, *old.checks)
        check_upgraded(old, cluster)


def calm_clients_lose_nothing_in_an_upgrade_from_level_n(old: Release) -> None:
    with release_of(old.level):
        cluster = Cluster(3, 2, options=("--http-port", str(free_ports())))
    with cluster:
        upgrade_under_clients(cluster, old.level)


def a_change_of_the_cluster_key_waits_for_programs_of_level_n(old):
    with release_of(old.level):
        cluster = Cluster(3, 2, groups=4)
    with cluster:
        cluster.wait_voters(3)
        cluster.wait_works()
        path = cluster.nodes[0].option("cluster-key-file")
        key, new = read(path).strip(), new_key()
        upgraded = cluster.nodes[:2] + cluster.gateways[:1]
        behind = cluster.nodes[2:] + cluster.gateways[1:]
        for process in upgraded:
            restart_with_current_build(process)
            cluster.wait_works()
        load = Workload(cluster, writers=2, timeout="60s", watchers=1)
        set_keys(upgraded, new, key)
        load.wait_more(100)
        equal(cluster.refusal("table skaidb.secrets").pgcode, "55000")
        status, said = behind[1].run()
        check(status == 1 and "hexadecimal digits" in said, said)
        load.only()

        # The older programs connect again, and are connected to.
        write(path, key)
        for process in behind:
            process.terminate()
            process.start()
            cluster.wait_works()
        wait_for(lambda: {r[5] for r in cluster.query("show cluster")} == {"up"}, 60,
                 "the older node is back")
        write(path, new + " previous " + key)
        for process in behind:
            restart_with_current_build(process)
            cluster.wait_works()
        cluster.raise_level()
        await_unused_previous_key(cluster)
        set_keys(upgraded + behind, new)
        load.wait_more(50)
        load.stop()
        load.verify_copies()


def stored_definitions_of_level_n_are_converted(old):
    with release_of(old.level):
        cluster = Cluster(2, 1, groups=1)
    with cluster, tempfile.TemporaryDirectory() as folder:
        convert_definitions(cluster, folder)


def no_new_role_gets_a_large_object_of_level_n(old):
    """That release drops a role that an uncommitted large object names."""
    def role_id(name):
        return cluster.query("select %s::regrole::oid", (name,))[0][0]

    readers = [f"reader_{i}" for i in range(20)]
    names = ["owner", "later", *readers]
    with mock.patch.dict(os.environ, SETTINGS), tempfile.TemporaryDirectory() as folder:
        with release_of(old.level):
            cluster = Cluster(1, 1, groups=1, sharding="hash")
        with cluster:
            leave_the_first_ids(cluster)
            for name in names:
                cluster.query("create role " + name)
            owner, last = role_id("owner"), role_id(names[-1])
            cluster.query("select lo_create(7)")
            cluster.query("create table t (); alter table t owner to later")
            cluster.query("backup to %s", (folder,))
            with contextlib.closing(cluster.connect()) as session:
                session.cursor().execute("""begin; alter large object 7 owner to owner;
                    grant select on large object 7 to """ + ",".join(readers))
                cluster.query("drop table t; drop role " + ",".join(names))
                session.cursor().execute("commit")
            cluster.stop()
            cluster.start()
            cluster.raise_level()
            equal(cluster.query("select lomowner from pg_largeobject_metadata"),
                  [(owner,)])
            skip(cluster, ALL)
            await_lap(cluster)
            return_to(cluster, owner)
            cluster.query("create role new")
            equal(role_id("new"), owner + 1)
            cluster.query("restore table t from %s", (folder,))
            check(last < role_id("later") < last + 20, "the restored role's id")


def indexes_of_level_n_keep_their_results(old: Release) -> None:
    with release_of(old.level):
        cluster = Cluster(2, 1, groups=1)
    with cluster, tempfile.TemporaryDirectory() as folder:
        keep_results(cluster, folder)


def repetitive_file_sizes(level: int | None, upgrade: bool = False) -> list[int]:
    """The bytes of rows and of an index, in files that this release has created."""
    with release_of(level) if level else contextlib.nullcontext():
        cluster = Cluster(1, 1, groups=1)
    with cluster:
        node = cluster.nodes[0]
        if upgrade:
            for process in node, *cluster.gateways:
                restart_with_current_build(process)
            cluster.wait_works()
        cluster.query("create table t (k int primary key, v text);"
                      "create index on t (v)")
        # Small transactions, because uncommitted rows cut pages at random places.
        for k in range(0, 8000, 40):
            cluster.query("insert into t select g, repeat('x', 500)"
                          f" from generate_series({k}, {k + 39}) g")
        node.terminate()
        return [Path(node.option("dir"), name).stat().st_size
                for name in ("rows.wt", "index.wt")]


def repetitive_files_of_level_n_do_not_grow(old: Release) -> None:
    rows, index = repetitive_file_sizes(old.level)
    sizes = repetitive_file_sizes(old.level, upgrade=True)
    check(sizes[0] < 1.25 * rows and sizes[1] < 1.25 * index, sizes, rows, index)
    sizes = repetitive_file_sizes(None)
    check(sizes[0] < 2 * rows and sizes[1] < 1.25 * index, "new:", sizes, rows, index)


def tables_of_level_n_are_converted_and_split_under_load(old):
    with release_of(old.level):
        cluster = Cluster(4, 2, groups=4)
    with cluster:
        cluster.wait_voters(3)
        upgrade_and_convert(cluster)


def the_release_of_level_n_takes_over_again_until_the_level_is_raised(old):
    with old_cluster(old, 3) as cluster:
        restart_with_current_build(cluster.gateways[0])
        cluster.wait_works()
        answers_as_recorded(cluster, *old.checks)
        cluster.stop()
        cluster.start()
        answers_as_recorded(cluster, *old.checks)
        cluster.query("reindex table ship")
        start_old(old, cluster)
        answers_as_recorded(cluster, *old.checks)


def a_cluster_that_an_index_build_keeps_crashing_starts_after_the_upgrade(old):
    with release_of(old.level):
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


def related_changes(first, second):
    """Each change takes a hold or a lock that has another form from level 12 on."""
    for change in ("alter table tree enable row level security",
                   "create index on tree (n)",
                   "create table r (id int references tree)",
                   "create table c (like tree); alter table tree drop n"):
        first.execute("begin;" + change)
        equal(refusal(second, "alter table tree add m int"), "55P03", change)
        first.execute("rollback")
    first.execute("begin; alter table tree force row level security")


def refusal(cursor, sql):
    try:
        cursor.execute(sql)
    except psycopg2.Error as error:
        return error.pgcode
    return None


def schema_holds_suit_programs_of_level_n_and_outlast_the_raise(old: Release) -> None:
    with old.programs():
        cluster = Cluster(nodes=3, gateways=2)
    with cluster:
        cluster.wait_voters(3)
        cluster.query("create table tree (id int primary key, n int) partition by list "
                      "(id); create table leaf partition of tree default")
        for processes in cluster.gateways[:1], cluster.nodes, cluster.gateways[1:]:
            for process in processes:
                restart_with_current_build(process)
            wait_for(lambda: cluster.works(0) and cluster.works(1), 60, "both serve")
            pair = [cluster.connect(n).cursor() for n in (0, 1)]
            for first, second in pair, pair[::-1]:
                first.execute("set lock_timeout = 0")
                second.execute("set lock_timeout = 500")
                related_changes(first, second)
                equal(refusal(second, "truncate leaf"), "55P03")
                first.execute("rollback")
        first.execute("begin; alter table only tree alter id set not null")
        wait_for(lambda: not cluster.refusal(
            f"alter cluster set feature level {NEW_LEVEL}"), 60, "the level rises")
        first.execute("alter table tree enable row level security")
        equal(refusal(second, "truncate leaf"), "55P03", "the older hold")
        first.execute("commit")
        related_changes(first, second)
        second.execute("set lock_timeout = '60s'; truncate leaf")
        first.execute("commit")


def record(old):
    for nodes, archive in old.recorded.items():
        with recording() as directory:
            with old_cluster(old, nodes, directory=directory) as cluster:
                for script in old.checks:
                    if script.startswith(f"level{old.level}/"):
                        (HERE / (script + ".out")).write_text(
                            psql(cluster, script + ".sql", "-a"), encoding="utf-8")
                kill(cluster)
            if not nodes:
                # Only the backups of the three nodes are restored.
                for name in "archive", "backup", "increment":
                    shutil.rmtree(Path(directory, name), ignore_errors=True)
            pack(directory, archive)


def tests(old):
    """Maps each test to the level of the release whose programs it needs, or None."""
    found = {}

    def add(test, programs=old.level):
        bound = functools.partial(test, old)
        bound.__name__ = test.__name__.replace("level_n", f"level_{old.level}")
        found[bound] = programs

    add(three_recorded_nodes_of_level_n_are_upgraded, programs=None)
    add(a_backup_and_an_archive_of_level_n_are_restored, programs=None)
    if FULL:
        add(a_recorded_embedded_server_of_level_n_is_upgraded, programs=None)
        add(survivors_of_level_n_are_recovered, programs=None)
        add(a_killed_embedded_server_of_level_n_continues_its_archive)
        add(three_stopped_nodes_of_level_n_continue_their_archive)
        add(a_rolling_upgrade_from_level_n_loses_nothing)
        add(the_release_of_level_n_takes_over_again_until_the_level_is_raised)
    if FULL and old.level == 8:
        add(a_cluster_that_an_index_build_keeps_crashing_starts_after_the_upgrade)
    if FULL and old.level == 9:
        add(tables_of_level_n_are_converted_and_split_under_load)
    if FULL and old.level == 10:
        add(recorded_nodes_of_level_n_reuse_their_ids, programs=None)
        add(a_change_of_the_cluster_key_waits_for_programs_of_level_n)
        add(stored_definitions_of_level_n_are_converted)
        add(indexes_of_level_n_keep_their_results)
        add(repetitive_files_of_level_n_do_not_grow)
    if FULL and old.level == 11:
        add(schema_holds_suit_programs_of_level_n_and_outlast_the_raise)
        add(no_new_role_gets_a_large_object_of_level_n)
    if FULL and old.level >= 10:
        add(calm_clients_lose_nothing_in_an_upgrade_from_level_n)
    return found
