"""The steps that the upgrade tests of all releases share."""
import contextlib
import difflib
import hashlib
import fcntl
import functools
import os
import re
import shutil
import subprocess
import tempfile
from pathlib import Path
from unittest import mock

from claims import check, equal, wait_for
from lib import LONG, Cluster, Workload, program
from quorum_lib import Procedure, SharedProcedure
from replication_lib import Database

HERE = Path(__file__).resolve().parent
FULL = LONG or os.environ.get("SKAIDB_FULL") == "1"
NEW_LEVEL = 12
# Nodes know each other by address, so the nodes of an archive listen on the ports
# after this one.
ARCHIVE_PORT = 19430


@functools.cache
def reserve_archive_ports():
    """Waits for other tests of recorded data. The lock is held until exit."""
    lock = os.open(f"/tmp/skaidb-ports-{ARCHIVE_PORT}.{os.getuid()}",
                   os.O_CREAT | os.O_RDONLY | os.O_NOFOLLOW, 0o600)
    fcntl.flock(lock, fcntl.LOCK_EX)


@functools.cache
def programs_of(level):
    """The directory of a release's programs, or None if they cannot be built here."""
    if given := os.environ.get(f"SKAIDB_PREVIOUS_{level}"):
        return given
    built = subprocess.run([HERE / "previous", str(level)], stdout=subprocess.PIPE,
                           text=True)
    check(built.returncode in (0, 3), "the release of level", level, "does not build")
    return built.stdout.strip() or None


def release_of(level):
    """Clusters that start within this context run that release."""
    return mock.patch.dict(os.environ, SKAIDB_BIN=programs_of(level))


def psql(cluster, script, *options):
    """Runs a script of this folder, and returns its output."""
    with open(HERE / script) as text:
        done = subprocess.run(
            ["psql", "-X", "-A", "-v", "VERBOSITY=sqlstate", "-P", "null=(null)",
             "-h", "127.0.0.1", "-p", str(cluster.port), "-U", "postgres", *options],
            stdin=text, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, timeout=120,
            env={"PATH": os.environ["PATH"], "PGTZ": "UTC", "PGCLIENTENCODING": "UTF8"},
            encoding="utf-8")
    equal(done.returncode, 0, done.stdout)
    return done.stdout


def rebuild_outdated_indexes(cluster):
    """The manual's step after a change of ICU. The data was recorded on Debian 12,
    so there no index may need it."""
    if subprocess.check_output([HERE / "../../contrib/system-version", "debian"],
                               text=True).strip() == "12":
        return
    for name, in cluster.query("select datname from pg_database where datallowconn"):
        with contextlib.closing(Database([cluster.port], name)) as db:
            for index, _, schema, *_, failure, _ in db("show indexes"):
                if "library version mismatch" in (failure or ""):
                    db(f'reindex index concurrently "{schema}"."{index}"')
            if db.one("select datcollversion <> pg_database_collation_actual_version("
                      "oid) from pg_database where datname = current_database()"):
                db(f'reindex database "{name}"',
                   f'alter database "{name}" refresh collation version')


def without_the_resent_value(output):
    """A database's first slot may date from level 9. So after a change of the key it
    sends the large value, which 0.4.0 omitted. live.sql cuts it at 200 characters."""
    row = ("table public.telegram: UPDATE: old-key: id[integer]:2 new-tuple: "
           "id[integer]:95 sender[text]:'shore' body[text]:")
    body = "".join(hashlib.md5(b"%d" % n).hexdigest() for n in (1, 2, 3))
    return output.replace(f"{row}'{body}"[:200], row + "unchanged-toast-datum")


def answers_as_recorded(cluster, *names):
    rebuild_outdated_indexes(cluster)
    for name in names:
        want = (HERE / (name + ".out")).read_text(encoding="utf-8")
        got = psql(cluster, name + ".sql", "-a")
        if name == "level10/live":
            got = without_the_resent_value(got)
        check(got == want, "\n".join(difflib.unified_diff(
            want.splitlines(), got.splitlines(), name + ".out", "now", lineterm="")))


def restart_with_current_build(process):
    process.terminate()
    process.argv[0] = program(os.path.basename(process.argv[0]))
    process.start()


def roll(cluster, load, *scripts):
    """Upgrades one process after the other, and runs the scripts after each."""
    for number, node in enumerate(cluster.nodes, 1):
        load.wait_more(100)
        restart_with_current_build(node)
        wait_for(lambda: (number, NEW_LEVEL, "up") in
                 [(r[0], r[4], r[5]) for r in cluster.query("show cluster")],
                 60, "node %d is up with the current build" % number)
        load.wait_all_writers()
        answers_as_recorded(cluster, *scripts)
    load.only()
    # After the first of these, gateways of both builds serve side by side.
    for number, gateway in enumerate(cluster.gateways):
        restart_with_current_build(gateway)
        wait_for(lambda: cluster.works(number), 60, "the gateway serves")
        load.wait_more(100)
        answers_as_recorded(cluster, *scripts)


def roll_under_load(cluster, *scripts):
    load = Workload(cluster, timeout="25s")
    roll(cluster, load, *scripts)
    load.stop()
    load.verify_copies()


@contextlib.contextmanager
def clock_set_back(seconds):
    """Applies to the programs that start within it."""
    with tempfile.TemporaryDirectory(prefix="skaidb-upgrade.") as directory:
        past = os.path.join(directory, "past.so")
        subprocess.run(["gcc", "-shared", "-fPIC", f"-DSECONDS={seconds}", "-o", past,
                        HERE / "past.c"], check=True)
        with mock.patch.dict(os.environ, LD_PRELOAD=past,
                             ASAN_OPTIONS="verify_asan_link_order=0"):
            yield


@contextlib.contextmanager
def recording():
    """A directory for a cluster that is to be packed. Its timestamps must not be
    ahead of the clock of any machine that opens it, so programs run in the past."""
    reserve_archive_ports()
    with tempfile.TemporaryDirectory(prefix="skaidb-upgrade.") as directory:
        Path(directory, "node-port").write_text("%d\n" % ARCHIVE_PORT)
        with clock_set_back(5 * 365 * 86400):
            yield directory


def pack(directory, archive):
    subprocess.run(["tar", "-C", directory, "--sparse", "--exclude=*.log",
                    "--exclude=WiredTiger[PT]*log.*", "-I",
                    "xz -9e", "-cf", archive, "."], check=True)


@contextlib.contextmanager
def unpacked(archive):
    reserve_archive_ports()
    with tempfile.TemporaryDirectory(prefix="skaidb-upgrade.") as directory:
        subprocess.run(["tar", "--no-same-owner", "-C", directory, "-xf", archive],
                       check=True)
        yield directory


def recover_recorded(archive, scripts, refill, loses_rows=True, loses_shards=True):
    """Recovers from a node's directory that the current build has never opened,
    alone, and with a second one on two new nodes. `refill` inserts the rows of the
    table that has one replica. The flags say whether a lost node had any of its rows,
    and any of its shards."""
    for survivors in (1,), (1, 3):
        with unpacked(archive) as directory, unpacked(archive) as untouched:
            # The first start only provides the command lines.
            with Cluster(3, 1, dir=directory) as cluster, \
                    contextlib.ExitStack() as processes:
                for node in cluster.nodes:
                    node.kill()
                    data = node.option("dir")
                    shutil.rmtree(data)
                    os.rename(data.replace(directory, untouched), data)
                steps = (processes.enter_context(SharedProcedure(cluster, survivors, 0))
                         if survivors[1:] else Procedure(cluster, *survivors))
                steps.prepare()
                report = steps.confirm()[0] if survivors[1:] else steps.confirm()
                unchecked = re.findall(
                    r" of (\w+)\S* (?:cannot be checked offline|may not have applied "
                    r"to all rows).\n.* run: (.*)", report)
                check(f"need your attention: {len(unchecked)}." in report, report)
                for database, validation in unchecked:
                    Database([cluster.port], database)(validation)
                equal(report.count("No complete replica"), int(loses_shards), report)
                equal(cluster.query(refill + " on conflict do nothing") > 0, loses_rows,
                      "rows were lost")
                cluster.query("drop table works")
                answers_as_recorded(cluster, *scripts)
