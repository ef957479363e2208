#!/usr/bin/python3
"""Gateways that share an archive and a backup schedule, in a directory and in S3.
Also follows the recovery page's procedures for both."""
import base64
import contextlib
import datetime
import functools
import glob
import json
import os
import re
import subprocess
import tempfile
import threading
from concurrent.futures import ThreadPoolExecutor
from urllib.request import Request, urlopen

from lib import Cluster, main, program
from claims import check, claim, equal, wait_for
from manual_lib import page_text
from restored import Restored
from s3_lib import MockS3, RealS3, error, real_s3_claim

import psycopg2


class Directory(tempfile.TemporaryDirectory):
    """A shared directory, with the interface of the S3 servers."""

    def __enter__(self):
        return self

    def url(self, prefix):
        return os.path.join(self.name, prefix)

    def flags(self):
        return []


class Gateways(Cluster):
    """One node, and gateways that have these flags also after a restart."""

    def __init__(self, store, *flags, gateways=2, level=None):
        self.store, self.flags, self.moments = store, [*store.flags(), *flags], []
        super().__init__(1, gateways, groups=1, level=level)

    def start(self):
        super().start()
        self.query("create table t (n int primary key)")
        for i, gateway in enumerate(self.gateways):
            gateway.terminate()
            gateway.argv += self.flags + ["--http-listen=" + self.http(i)]
            gateway.start()
        self.wait_works()

    def http(self, i):
        return "127.0.0.1:%d" % (self.port + 30 + i)

    def metric(self, name, i=0):
        with urlopen("http://%s/metrics" % self.http(i)) as page:
            return int(re.search(r"(?m)^skaidb_gateway_%s\w* (\d+)" % name,
                                 page.read().decode())[1])

    def view(self, columns, where, i=0):
        return self.query("select %s from skaidb.backups where %s order by 1"
                          % (columns, where), gateway=i)

    def wait_states(self, kind, *states, i=0):
        wait_for(lambda: [s for s, in self.view("state", "kind = '%s'" % kind, i)]
                 == list(states), 90, "%s: %s" % (kind, states))

    def gateway_in(self, state):
        (address,), = self.view("gateway", "state = '%s'" % state)
        return int(address.rsplit(":", 1)[1]) - self.port

    def writer(self):
        self.wait_states("archive", "archiving", "standby")
        return self.gateway_in("archiving")

    def write(self, i=0):
        """Inserts a row, and notes a time and the rows at that time."""
        self.query("insert into t values (%s)", (len(self.moments),), i)
        (time,), = self.query("select clock_timestamp()", gateway=i)
        self.moments.append((time, self.query(
            "select count(*) from t as of system time '%s'" % time, gateway=i)))

    def wait_archived(self, i=0):
        wait_for(lambda: self.view("1", "kind = 'archive' and as_of > '%s'"
                                   % self.moments[-1][0], i), 90, "it is archived")

    def completed(self, i=0):
        return self.view("started, directory", "state = 'completed'", i)

    def verify(self, address):
        return subprocess.check_output(
            [program("skaidb"), "--verify-backup", address, *self.store.flags()],
            text=True)

    def check_archive(self):
        address = self.store.url("archive")
        report = self.verify(address)
        check(report.count("restorable:") == 1 and re.search("bases: +1\n", report),
              "the archive has a gap:", report)
        for time, rows in self.moments:
            with Restored(address, "--until=%s" % time, *self.store.flags()) as copy:
                equal(copy.query("select count(*) from t"), rows, time)


def archive(store):
    return "--archive=" + store.url("archive"), "--archive-interval=200ms"


def schedule(store, times):
    return "--backup-to=" + store.url("set"), "--backup-schedule=" + times


def step(title, words):
    """The code span with these words in a procedure of the recovery page."""
    section = page_text("recovery").split("## " + title)[1].split("\n## ")[0]
    return next(code for code in re.findall("`([^`]*)`", section) if words in code)


@contextlib.contextmanager
def delayed(s3, method, words):
    """Holds back the next such request until the block ends. Yields a function
    that waits for the request."""
    first, release, served = threading.Lock(), threading.Event(), threading.Event()

    def fault(r):
        if r.command != method or words not in r.key or not first.acquire(False):
            return s3.serve(r)
        release.wait()
        reply = s3.serve(r)
        served.set()
        return reply

    s3.fault = fault
    try:
        yield lambda: wait_for(first.locked, 60, "a request for " + words)
    finally:
        release.set()
    check(served.wait(60), "the late request was not served")


def survives_a_pause_and_a_kill(store):
    with Gateways(store, *archive(store)) as cluster:
        for strike, revive in ("pause", "resume"), ("kill", "start"):
            i = cluster.writer()
            getattr(cluster.gateways[i], strike)()
            cluster.write(1 - i)
            cluster.wait_archived(1 - i)
            getattr(cluster.gateways[i], revive)()
            cluster.wait_works()
            equal(cluster.writer(), 1 - i, "the writer")
            equal(cluster.metric("archive_complete", i), 0, "the standby's metric")
        cluster.check_archive()


@claim
def a_directory_is_taken_over():
    with Directory() as store:
        survives_a_pause_and_a_kill(store)


@claim
def a_late_request_of_a_replaced_writer_does_no_harm():
    with MockS3() as s3, Gateways(s3, *archive(s3)) as cluster:
        for name in "HEAD", "segment":
            i = cluster.writer()
            with delayed(s3, "PUT", name) as wait_sent:
                cluster.write()
                wait_sent()
                # The second writer keeps running, and reports the stall.
                if name == "HEAD":
                    cluster.gateways[i].pause()
                cluster.write(1 - i)
                cluster.wait_archived(1 - i)
            cluster.gateways[i].resume()
            equal(cluster.writer(), 1 - i, "the writer")
        cluster.check_archive()


@claim
def an_archive_is_converted_when_the_level_rises():
    with Directory() as store, Gateways(store, *archive(store), level=8) as cluster:
        cluster.writer()
        cluster.write()
        cluster.wait_archived()
        check("format 1" in cluster.verify(store.url("archive")))
        cluster.nodes[0].terminate()
        cluster.nodes[0].start()  # without the limit on its level
        cluster.wait_works()
        cluster.raise_level()
        wait_for(lambda: "format 2" in cluster.verify(store.url("archive")), 60,
                 "HEAD is converted")
        cluster.writer()
        cluster.write()
        cluster.wait_archived()
        cluster.check_archive()


@claim
def the_procedure_for_a_lost_archiving_gateway_leaves_no_gap():
    title = "The archiving gateway is lost"
    with Directory() as store, Gateways(store) as cluster:
        def start_archiver(gateway):
            gateway.terminate()
            gateway.start(*command("--archive"))
            wait_for(gateway.listens, 60, "the gateway listens")

        def command(words):
            return step(title, words).replace("ADDRESS", store.url("archive")).split()

        def wait_state(state):
            wait_for(lambda: [r[1] for r in cluster.query(step(title, "SELECT"))]
                     == [state], 60, state)

        start_archiver(cluster.gateways[1])
        wait_state("archiving")
        cluster.gateways[1].kill()
        cluster.write()
        wait_state("unreachable")
        start_archiver(cluster.gateways[0])
        wait_state("archiving")
        cluster.wait_archived()
        name, *args = command("--verify-backup")
        equal(subprocess.check_output([program(name), *args]).count(b"restorable"), 1)
        cluster.check_archive()


@claim
def the_procedure_for_a_failing_store_resumes_both_jobs():
    sql = step("The backup store fails", "SELECT")
    with MockS3() as s3, Gateways(s3, *archive(s3), *schedule(s3, "@every 2s")) as c:
        c.writer()
        wait_for(c.completed, 60, "a backup")
        s3.fault = lambda r: error(403, "AccessDenied")
        c.write()
        wait_for(lambda: sum("AccessDenied" in r[-1] for r in c.query(sql)) == 4, 60,
                 "all jobs show the error")
        before = len(c.completed())
        s3.fault = None
        wait_for(lambda: not c.query(sql) and len(c.completed()) > before, 90,
                 "all jobs resume")
        c.wait_archived()
        c.verify(c.completed()[-1][1])
        c.check_archive()


def exists(cluster, address):
    return not subprocess.run([program("skaidb"), "--verify-backup", address,
                               *cluster.store.flags()], capture_output=True).returncode


def runs_once_and_expires(store):
    with Gateways(store, *schedule(store, "@every 1s"), "--backup-keep=2",
                  "--backup-retention=1ms") as cluster:
        cluster.write()
        wanted = max(4, len(cluster.completed()) + 2)
        wait_for(lambda: len(cluster.completed()) >= wanted, 60, "more backups")
        cluster.gateways[1].terminate()
        cluster.gateways[0].terminate()
        cluster.gateways[0].start("--backup-schedule=0 0 29 2 *")
        wait_for(cluster.gateways[0].listens, 60, "the gateway listens")
        cluster.wait_states("schedule", "waiting")
        times, addresses = zip(*cluster.completed())
        equal(len({int(t.timestamp()) for t in times}), len(times), "seconds used")
        check(not exists(cluster, addresses[0]), "the oldest backup has not expired")
        check(exists(cluster, addresses[-2]), "too few backups are kept")
        with Restored(addresses[-1], *store.flags()) as copy:
            equal(copy.query("table t"), [(0,)])
        (as_of, due), = cluster.view("as_of, due", "kind = 'schedule'")
        equal(cluster.metric("backup_newest"), int(as_of.timestamp()))
        equal(cluster.metric("backup_due"), due.timestamp())
        equal(due.astimezone(datetime.timezone.utc).timetuple()[1:5], (2, 29, 0, 0))
        cluster.query("alter role postgres password 'x'")
        login = "Basic " + base64.b64encode(b"postgres:x").decode()
        with urlopen(Request("http://%s/backups" % cluster.http(0), headers={
                "Authorization": login})) as page:
            equal([b["schedule"] for b in json.load(page)["backups"] if b["due"]],
                  ["0 0 29 2 *"])


@claim
def a_schedule_runs_once_per_cluster_and_expires():
    with Directory() as store:
        runs_once_and_expires(store)


@claim
def an_interrupted_backup_is_repeated_and_cleared():
    with MockS3() as s3, contextlib.ExitStack() as stack:
        s3.objects["set/notes"] = b"mine"
        with delayed(s3, "PUT", "MANIFEST") as wait_sent:
            cluster = stack.enter_context(Gateways(s3, *schedule(s3, "0 0 29 2 *")))
            wait_sent()
            cluster.wait_states("schedule", "running", "standby")
            i = cluster.gateway_in("running")
            cluster.gateways[i].pause()
            wait_for(lambda: cluster.completed(1 - i), 60, "the standby's backup")
        cluster.gateways[i].resume()
        cluster.wait_states("schedule", "waiting", "waiting")
        (_, address), = cluster.completed()
        cluster.verify(address)
        equal({key.split("/")[1] for key in s3.keys()},
              {"SCHEDULE", "notes", os.path.basename(address)})


@claim
def a_schedule_that_never_succeeds_stays_overdue_across_a_restart():
    with MockS3() as s3:
        s3.fault = lambda r: error(403, "AccessDenied")
        with Gateways(s3, *schedule(s3, "@daily"), gateways=1) as cluster:
            cluster.wait_states("schedule", "retrying")
            equal([cluster.metric("backup_" + m) for m in ("newest", "due")], [1, 1])
            s3.fault = lambda r: (error(403, "AccessDenied") if r.command == "PUT"
                                  and "catalog" in r.key else s3.serve(r))
            wait_for(lambda: cluster.metric("backup_failures") > 1, 60, "a retry")
            due = cluster.metric("backup_due")
            cluster.gateways[0].kill()
            cluster.gateways[0].start()
            cluster.wait_works()
            wait_for(lambda: cluster.metric("backup_failures"), 60, "a failure")
            check(cluster.metric("backup_due") == due > 1, "the due time has moved")
            equal(cluster.metric("backup_newest"), 1)
            s3.fault = None
            wait_for(lambda: cluster.metric("backup_newest") > due, 60, "a backup")


@claim
def missed_times_are_made_up_and_bad_settings_refused():
    with Directory() as store, Gateways(
            store, *schedule(store, "@every 3s"), gateways=1) as cluster:
        gateway = cluster.gateways[0]
        wait_for(cluster.completed, 60, "the first backup")
        gateway.terminate()
        for flag, words in (("--backup-schedule=61 * * * *", "minute is not valid"),
                            ("--backup-to=", "set together"),
                            ("--archive=" + store.name, "outside the archive")):
            status, said = gateway.run(flag)
            check(status and words in said, flag, said)
        # A yearly schedule whose time passes while the gateway is down.
        now = datetime.datetime.utcnow
        missed = now().replace(second=1) + datetime.timedelta(minutes=1)
        wait_for(lambda: now() > missed, 70, "the next minute")
        gateway.argv.append(missed.strftime("--backup-schedule=%M %H %d %m *"))
        gateway.start()
        cluster.wait_works()
        cluster.wait_states("schedule", "waiting")
        (_, address), = cluster.view("1, directory", "state = 'completed' and "
                                     "started > '%sZ'" % missed.replace(second=0))
        # A backup that has lost a file does not count.
        newest = cluster.metric("backup_newest")
        os.remove(glob.glob(address + "/catalog-*")[0])
        gateway.terminate()
        gateway.start()
        cluster.wait_works()
        cluster.wait_states("schedule", "waiting")
        check(1 < cluster.metric("backup_newest") < newest, "the damaged one counts")
        check(cluster.metric("backup_due") <= newest, "no backup is overdue")


def one_of_two_backups_wins(store):
    def back_up(i):
        try:
            return cluster.query("backup to %s", (address,), i)[0][1]
        except psycopg2.Error as e:
            check(e.pgcode in ("55006", "58P02"), e)

    with Gateways(store) as cluster, ThreadPoolExecutor() as pool:
        for n in range(5):
            address = store.url("b%d" % n)
            # Each may see the other, and give way.
            time, = list(filter(None, pool.map(back_up, (0, 1)))) or [back_up(0)]
            check(time.strftime(":%S.%f") in cluster.verify(address), "another backup")


@claim
def two_backups_to_one_address_do_not_mix():
    for kind in Directory, MockS3:
        with kind() as store:
            one_of_two_backups_wins(store)


def spares_backups_below_it(store):
    def expired_twice():
        cluster.write()
        cluster.wait_archived()
        return "base=5 " in open(cluster.gateways[0].log).read()

    addresses = [store.url("archive/" + name) for name in (
        "monday", "base-000002", "base-000001/kept", "base-20260131/", "HEAD.1.new")]
    with Gateways(store, *archive(store), gateways=1) as cluster:
        cluster.wait_states("archive", "archiving")
        for address in addresses:
            cluster.query("backup to %s", (address,))
        cluster.gateways[0].terminate()
        cluster.gateways[0].start("--archive-retention=1s", "--retention-grace=0")
        cluster.wait_works()
        wait_for(expired_twice, 90, "new bases replace the first ones")
        cluster.gateways[0].terminate()
        log = open(cluster.gateways[0].log).read()
        check("event=failed" not in log, log)
        for address in addresses:
            check(re.search("kind: +backup", cluster.verify(address)), address)
        check(re.search("bases: +[12]\n", cluster.verify(store.url("archive"))))


@claim
def the_archiver_spares_backups_below_the_archive():
    for kind in Directory, MockS3:
        with kind() as store:
            spares_backups_below_it(store)


@claim
def gateways_share_an_encrypted_store():
    with MockS3() as s3, tempfile.NamedTemporaryFile("w") as key:
        print(os.urandom(32).hex(), file=key, flush=True)
        s3.flags = functools.partial(s3.flags, backup_key_file=key.name)
        survives_a_pause_and_a_kill(s3)
        runs_once_and_expires(s3)


@real_s3_claim
def gateways_share_a_real_object_store():
    with RealS3() as s3:
        survives_a_pause_and_a_kill(s3)
        runs_once_and_expires(s3)
        one_of_two_backups_wins(s3)


main()
