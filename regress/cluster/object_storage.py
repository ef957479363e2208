#!/usr/bin/python3
"""Backups and archives in S3, on servers that fail or lie, and with encryption."""
import contextlib
import itertools
import os
import re
import signal
import subprocess
import tempfile
import threading
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from unittest.mock import patch
from urllib.parse import unquote
from urllib.request import Request, urlopen

from lib import TOP, free_ports, main, program
from claims import check, claim, equal, wait_for
from restored import Restored, Source
from s3_lib import (BUCKET, KEY_ID, KMS_KEY, REGION, ROLE, SECRET, SSE, MockS3, MockSTS,
                    RealS3, element, error, real_s3_claim)

scratch = tempfile.TemporaryDirectory(prefix="skaidb-objects.")
ODD = "a b+c&d=é%41<?#"
TOKEN = scratch.name + "/token"
SUM = "select count(*), sum(hashtext(id || v)) from t"


def key_file(name, *digits):
    path = os.path.join(scratch.name, name)
    with open(path, "w") as f:
        f.writelines(d * 64 + "\n" for d in digits)
    return path


@contextlib.contextmanager
def loaded(s3, rows=4000, nodes=0, **more):
    """A server with about 100 incompressible bytes in each row."""
    settings = s3.settings(**{"s3_part_size": "64kB", "s3_retries": "1", **more})
    with Source(nodes, groups=1, **settings) as cluster:
        cluster.query("create table t (id int primary key, v text)")
        cluster.query("insert into t select i, sha512(i::text::bytea)::text || "
                      "md5(i::text) from generate_series(1, %s) i", (rows,))
        yield cluster
        no_secrets(s3, cluster.query("select * from skaidb.backups"), [
            cluster.log_lines(n) for n in os.listdir(cluster.dir) if ".log" in n])


def no_secrets(s3, *texts):
    for secret in KEY_ID, SECRET, REGION, ROLE, "HIDDEN", "127.0.0.1:%d" % s3.port:
        check(secret not in str(texts), secret, "appears in", texts)


def back_up(cluster, address):
    """Returns "ok", or the SQLSTATE and the text of the error."""
    e = cluster.refusal("backup to '%s'" % address)
    return "%s %s" % (e.pgcode, e) if e else "ok"


def says(text, *words):
    check(all(w in text for w in words), "expected", words, "in", text)


def verify(s3, address, expected="all files are intact", **more):
    p = subprocess.run(
        [program("skaidb-storage"), "--verify-backup=" + address, *s3.flags(**more)],
        stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=120)
    says(p.stdout, expected)
    equal(p.returncode, 0 if "intact" in expected else 1)
    no_secrets(s3, p.stdout)


def restores(s3, address, rows, *options, **more):
    with Restored(address, *options, *s3.flags(**more)) as copy:
        equal(copy.query(SUM), rows)


def archived_time(cluster):
    now, = cluster.query("select clock_timestamp()")[0]
    wait_for(lambda: cluster.query(
        "select 1 from skaidb.backups where kind = 'archive' and as_of > %s", (now,)),
        90, "the archive reaches the present")
    return now


def when(s3, applies, fault):
    s3.fault = lambda r: fault(r) if applies(r) else s3.serve(r)


def is_part(r):
    return "partNumber" in r.query


def is_completion(r):
    return r.command == "POST" and "uploadId" in r.query


def is_listing(r):
    return "list-type" in r.query


def writes(name):
    return lambda r: r.command == "PUT" and name in r.key


def lose_first_replies(s3, applies):
    """Such requests take effect, but only their retries get an answer."""
    seen = set()

    def fault(r):
        reply, request = s3.serve(r), (r.command, r.path, r.body)
        if request in seen:
            return reply
        seen.add(request)

    when(s3, applies, fault)


@claim
def an_encrypted_backup_survives_lost_replies():
    keys = {"backup_key_file": key_file("keys", "1")}
    with MockS3(page=1) as s3, loaded(s3, **keys) as cluster:
        lose_first_replies(s3, lambda r: is_completion(r) or writes("catalog")(r))
        equal(back_up(cluster, s3.url(ODD + "/")), "ok")
        check(any(q.get("partNumber") == "2" for _, _, q in s3.requests))
        check(all(data.startswith(b"SKAICRYP") for data in s3.objects.values()))
        before = dict(s3.objects)
        says(back_up(cluster, s3.url(ODD)), "58P02", "not empty")
        check(s3.objects == before and not s3.uploads)
        restores(s3, s3.url(ODD), cluster.query(SUM), **keys)
        verify(s3, s3.url(ODD), "backup.key_file is not set")


@claim
def a_full_or_lying_server_fails_the_backup():
    def changed(change):
        def fault(r):
            r.body = change(r.body)
            return s3.serve(r)
        return fault

    def without_first_part(xml):
        return xml[:xml.index(b"<Part>")] + xml.split(b"</Part>", 1)[1]

    def reply(root, **fields):
        return lambda r: (200, {}, element(root, **fields))

    flipped = changed(lambda data: bytes([data[0] ^ 1]) + data[1:])
    faults = [
        (is_part, lambda r: error(507, "XMinioStorageFull"), "53100"),
        (is_part, lambda r: error(403, "QuotaExceeded"), "53100"),
        (is_part, lambda r: error(403, KEY_ID), "42501"),
        (is_part, lambda r: error(503, "SlowDown"), "SlowDown"),
        (is_part, lambda r: None, "connection to the S3 server failed"),
        (lambda r: r.query.get("partNumber") == "1", flipped, "other data"),
        (is_completion, lambda r: error(200, "InternalError"), "InternalError"),
        (is_part, lambda r: error(200, "AccessDenied"), "42501"),
        (is_completion, reply("CompleteMultipartUploadResult"), "other data"),
        (is_completion, changed(without_first_part), "other data"),
        (writes("catalog"), flipped, "other data"),
        (writes("catalog"), changed(lambda data: data[:-1]), "other data"),
        (is_listing, reply("ListBucketResult"), "invalid reply"),
        (is_listing, reply("ListBucketResult", IsTruncated="false"), "does not list"),
        (is_listing, reply("ListBucketResult", IsTruncated="true",
                           NextContinuationToken="again"), "invalid reply"),
        (is_listing, lambda r: (307, {"Location": r.path}, ""), "HTTP 307")]
    with MockS3() as s3, loaded(s3, s3_retry_time="0") as cluster:
        for applies, fault, expected in faults:
            when(s3, applies, fault)
            result = back_up(cluster, s3.url("b"))
            says(result, expected, s3.url("b"))
            no_secrets(s3, result)
            equal((s3.keys(), list(s3.uploads)), ([], []), "left after " + result)
        # A manifest whose request arrives late must find its files.
        late = []
        when(s3, writes("MANIFEST"), late.append)
        says(back_up(cluster, s3.url("b")), "58030")
        verify(s3, s3.url("b"), "neither a finished backup")
        s3.serve(late[0])
        verify(s3, s3.url("b"))


@claim
def each_request_is_retried_after_a_late_or_truncated_error():
    def first_of_its_kind(r):
        kind = r.command, frozenset(r.query)
        return kind not in seen and not seen.add(kind)

    cut, seen = '<?xml version="1.0"?>\n <Error><Code>Inter', set()
    with MockS3(page=1000) as s3, loaded(s3, 1500) as cluster:
        for i, reply in enumerate([
                error(200, "ServiceUnavailable"), error(200, "Unheard"),
                (200, {}, cut), (404, {}, cut),
                (200, {"Content-Length": 999, "Connection": "close"}, " ")]):
            seen.clear()
            when(s3, first_of_its_kind, lambda r: reply)
            equal(back_up(cluster, s3.url(i)), "ok", reply)
            # A listing; a file's PUT, GET and DELETE; three steps of an upload.
            equal(len(seen), 7, seen)
            check(not s3.uploads and not any("writer" in k for k in s3.objects))
        when(s3, lambda r: is_part(r) and first_of_its_kind(r),
             lambda r: (200, {}, " "))
        seen.clear()
        equal(back_up(cluster, s3.url("no-etag")), "ok")
        for code in "NoSuchUpload", "PreconditionFailed":
            when(s3, is_completion, lambda r: s3.serve(r) and error(200, code))
            equal(back_up(cluster, s3.url(code)), "ok")
        verify(s3, s3.url(0))


@claim
def a_backup_outlasts_throttling_and_rereads_credentials():
    path = scratch.name + "/credentials"
    refusals = [error(503, "SlowDown"), error(429, "TooManyRequests"),
                error(400, "ExpiredToken")]

    def renew(token):
        with open(path, "w") as f:
            f.write("[other]\naws_session_token = wrong\n[default]\n"
                    "aws_access_key_id = %s\naws_secret_access_key=%s\r\n"
                    "aws_session_token = %s\n" % (KEY_ID, SECRET, token))
        s3.token = token

    def refuse(r):
        if len(refusals) == 1:
            renew("second" * 300)
        return refusals.pop(0)

    with MockS3() as s3:
        renew("first")
        with loaded(s3, s3_credentials_file=path, s3_retries="0",
                    s3_secret_access_key="unused") as cluster:
            when(s3, lambda r: refusals and writes("catalog")(r), refuse)
            equal((back_up(cluster, s3.url("b")), refusals), ("ok", []))
        verify(s3, s3.url("b"), s3_credentials_file=path)
        verify(s3, s3.url("b"), "could not read s3.credentials_file",
               s3_credentials_file=key_file("empty"))


@claim
def a_hanging_server_holds_up_nothing_else():
    with MockS3() as s3, loaded(s3, threads="1", s3_timeout="1h") as cluster:
        when(s3, lambda r: r.key.startswith("slow/") and is_part(r), s3.hang)
        slow = ThreadPoolExecutor().submit(back_up, cluster, s3.url("slow"))
        wait_for(lambda: s3.uploads, 30, "the upload starts")
        cluster.query("create role r password 'hashed beside the loop'")
        equal(back_up(cluster, s3.url("fast")), "ok")
        says(back_up(cluster, s3.url("slow")), "58P02")
        cluster.query("select pg_cancel_backend(pid) from pg_stat_activity "
                      "where query like 'backup%'")
        says(slow.result(30), "57014", "user request")
        equal((s3.keys("slow"), s3.uploads), ([], {}))


@claim
def timeouts_and_a_stop_end_the_wait():
    with MockS3() as s3:
        s3.fault = s3.hang
        with loaded(s3, 1, s3_timeout="200ms") as cluster:
            says(back_up(cluster, s3.url("b")), "58030", "s3.timeout")
        with loaded(s3, 1, s3_timeout="1h", drain="100ms",
                    archive=s3.url("a")) as cluster:
            cluster.query("alter role postgres set statement_timeout = '1s'")
            says(back_up(cluster, s3.url("b")), "57014", "statement timeout")
            cluster.query("alter role postgres reset statement_timeout")
            slow = ThreadPoolExecutor().submit(back_up, cluster, s3.url("c"))
            wait_for(lambda: any(k.startswith("c/") for _, k, _ in s3.requests), 30,
                     "the backup starts")
            cluster.gateways[0].terminate()
            check(slow.result(30) != "ok")
            s3.fault = None
            cluster.gateways[0].start()
            cluster.wait_works()
    verify(s3, s3.url("b"), "connection to the S3 server failed", s3_retries=1)


@claim
def wrong_reads_are_retried_or_reported():
    def other_range(r):
        r.headers.replace_header("Range", "bytes=1-100")
        return s3.serve(r)

    def altered(change, **more):
        def fault(r):
            status, headers, body = s3.serve(r)
            return status, {**headers, **more}, change(body)
        return fault

    def is_later_range(r):
        return not r.headers.get("Range", "bytes=0-").startswith("bytes=0-")

    with MockS3() as s3, loaded(s3, 60000) as cluster:
        equal(back_up(cluster, s3.url("b")), "ok")
        s3.requests.clear()
        verify(s3, s3.url("b"))
        megabytes = sum(map(len, s3.objects.values())) >> 20
        # A slow backup begins a new file of rows whenever it stores its progress.
        files = sum("/rows-" in name for name in s3.objects)
        check(len(s3.requests) <= 3 + 6 * files + megabytes, s3.requests)
        for fault, expected in [
                (other_range, "invalid reply"),
                (altered(lambda b: b[:-1]), "invalid reply"),
                (altered(lambda b: b + bytes(12 << 20)), "invalid reply"),
                (altered(bytes, ETag='"other"'), "changed while"),
                (altered(lambda b: b[::-1]), "invalid backup file")]:
            when(s3, is_later_range, fault)
            verify(s3, s3.url("b"), expected, s3_retries=0)
        turns = itertools.count()
        when(s3, lambda r: is_later_range(r) and next(turns) % 2, other_range)
        restores(s3, s3.url("b"), cluster.query(SUM))


@claim
def a_restore_reads_only_what_it_needs():
    def count_bytes(r):
        reply = s3.serve(r)
        sizes.append(len(reply[2]))
        return reply

    sizes = []
    with MockS3(page=1000) as s3, loaded(s3, 60000, s3_part_size="5MB") as cluster:
        cluster.query("create table small as select 0 as n")
        equal(back_up(cluster, s3.url("b")), "ok")
        s3.fault = count_bytes
        cluster.query("restore table small from %s as copy", (s3.url("b"),))
        check(sum(sizes) < sum(map(len, s3.objects.values())) / 4, sizes)
    with MockS3(page=1000) as s3:
        with loaded(s3, 1, archive=s3.url("a"), archive_interval="10ms") as cluster:
            wait_for(lambda: cluster.query("update t set id = id + 1 returning 1") and
                     s3.keys("a/base-000001/pack-0000000033"), 60, "three packs")
            rows = cluster.query(SUM)
        s3.requests.clear()
        restores(s3, s3.url("a"), rows)
        check(len(s3.requests) < len(s3.objects), s3.requests)


def is_by_node(r):
    number = re.search(r"rows-(\d+)\.", r.key)
    return r.command == "PUT" and number and int(number[1]) >= 64


@claim
def the_nodes_write_a_backup_and_it_outlasts_one_of_them():
    def hang_once(r):
        s3.fault = None
        hung.append(r.client_address[1])
        return s3.hang(r)

    def start(address):
        hung.clear()
        when(s3, is_by_node, hang_once)
        running = ThreadPoolExecutor().submit(back_up, cluster, s3.url(address))
        wait_for(lambda: hung, 60, "a node uploads a file")
        return running

    def by_nodes(address):
        return [k for k in s3.keys(address + "/rows-") if "/rows-0" not in k]

    hung, keys = [], {"backup_key_file": key_file("keys", "1")}
    with MockS3() as s3, loaded(s3, 12000, 3, s3_part_size="5MB", s3_timeout="1h",
                                **keys) as cluster:
        cluster.wait_voters(3)
        cluster.wait_replicas(3)
        # Nodes write only large tables, and a size is the mean of the replicas'.
        wait_for(lambda: any(12000 in row for row in cluster.query("show tables")),
                 60, "all replicas have the rows")
        rows = cluster.query(SUM)
        running = start("canceled")
        equal(cluster.query("select skaidb.cancel_job(id) from skaidb.jobs "
                            "where kind = 'backup'"), [(True,)])
        says(running.result(30), "57014")
        equal(s3.keys("canceled"), [])
        running = start("b")
        writer = cluster.leader("select * from t where id = 1")
        writer.kill()
        equal(running.result(60), "ok")
        check(by_nodes("b"), s3.keys())
        # Without the settings for S3, this node leaves the work to the gateway.
        writer.start()
        wait_for(lambda: cluster.leader("select * from t where id = 1") is writer,
                 60, "the node leads again")
        equal(back_up(cluster, s3.url("c")), "ok")
        equal(by_nodes("c"), [])
        says(str(cluster.log_lines("gateway-1.log")), "event=through_gateway")
        verify(s3, s3.url("c"), **keys)
        restores(s3, s3.url("b"), rows, **keys)


@claim
def the_archive_continues_while_its_base_waits_for_a_node():
    def hang(r):
        hung.append(r.key)
        return s3.hang(r)

    hung = []
    with MockS3() as s3:
        when(s3, is_by_node, hang)
        with loaded(s3, 12000, 3, s3_part_size="5MB", s3_timeout="1h",
                    archive=s3.url("a"), archive_interval="100ms",
                    archive_retention="2s") as cluster:
            change = "update t set v = md5(v) where id = 1 returning id"
            wait_for(lambda: cluster.query(change) and hung, 60, "a node's upload")
            for _ in range(2):
                cluster.query(change)
                archived_time(cluster)


@claim
def settings_are_checked_and_hidden():
    subprocess.run([TOP + "/contrib/make-certificates", scratch.name, "s3",
                    "127.0.0.1"], check=True, capture_output=True)
    more = {"s3_ca_file": scratch.name + "/ca.crt", "s3_session_token": "T0KEN/+="}
    http = "127.0.0.1:%d" % free_ports()
    with MockS3(certificate=scratch.name + "/s3", token="T0KEN/+=") as s3, \
            loaded(s3, http_listen=http, **more) as cluster:
        equal(back_up(cluster, s3.url("b")), "ok")
        restores(s3, s3.url("b"), cluster.query(SUM), **more)
        says(back_up(cluster, "s3://other/b"), "58030", "no such bucket")
        for address in "s3://", s3.url("a/../b"), "s3://%s:x@backups/b" % KEY_ID:
            says(back_up(cluster, address), "22023")
        for name, value, expected in [
                ("s3_ca_file", "", "certificate"),
                ("s3_ca_file", scratch.name + "/none", "could not read s3.ca_file"),
                ("s3_secret_access_key", "wrong", "SignatureDoesNotMatch"),
                ("s3_secret_access_key", "", "requires s3.secret_access_key"),
                ("s3_session_token", "a b", "invalid character"),
                ("s3_endpoint", "", "no S3 server is configured"),
                ("s3_endpoint", "127.0.0.1:%d" % s3.port, "must be https://"),
                ("backup_key_file", key_file("bad", "1", "x"), "line 2 of")]:
            verify(s3, s3.url("b"), expected, **{**more, name: value})
        cluster.query("alter role postgres password 'pw'")
        shown = urlopen(Request("http://%s/config" % http, headers={
            "Authorization": "Basic cG9zdGdyZXM6cHc="})).read().decode()
        says(shown, "s3.secret_access_key")
        shown += subprocess.check_output(
            [program("skaidb"), "--print-config", *s3.flags(**more)], text=True)
        no_secrets(s3, shown)
        check(not any(value in shown for value in more.values()))


@claim
def only_the_archive_needs_conditional_writes():
    def unconditional(r):
        del r.headers["If-Match"], r.headers["If-None-Match"]
        return s3.serve(r)

    def together(r):
        both.wait(30)
        return unconditional(r)

    with MockS3() as s3:
        s3.fault = unconditional
        # libcurl resolves all names under localhost to loopback itself.
        with loaded(s3, archive=s3.url("a"), s3_path_style="off",
                    s3_endpoint="http://localhost:%d" % s3.port) as cluster:
            wait_for(lambda: "conditional writes" in str(cluster.query(
                "select error from skaidb.backups")), 30, "the archive is refused")
            both = threading.Barrier(2)
            s3.fault = lambda r: (
                together if writes("b/writer")(r) else unconditional)(r)
            results = ThreadPoolExecutor().map(
                back_up, [cluster] * 2, [s3.url("b")] * 2)
            says(str(list(results)), "58P02")
            when(s3, lambda r: r.headers["If-None-Match"],
                 lambda r: error(501, "NotImplemented"))
            equal(back_up(cluster, s3.url("c")), "ok")
            verify(s3, s3.url("c"))


@claim
def an_archive_continues_across_changes_of_key():
    archive = scratch.name + "/archive"
    with MockS3() as s3, loaded(s3, archive=archive) as cluster:
        archived_time(cluster)
        for digits in "1", "21":
            cluster.gateways[0].terminate()
            cluster.gateways[0].start(
                "--archive=" + archive, "--archive-interval=100ms",
                "--backup-key-file=" + key_file("keys", *digits),
                "--backup-allow-unencrypted")
            cluster.wait_works()
            cluster.query("delete from t where id = " + digits)
            archived_time(cluster)
        both = key_file("both", "1", "2")
        verify(s3, archive, "not encrypted", backup_key_file=both)
        verify(s3, archive, "a key that is not in", backup_allow_unencrypted="on",
               backup_key_file=key_file("new", "2"))
        restores(s3, archive, cluster.query(SUM), backup_key_file=both,
                 backup_allow_unencrypted="on")


def once(s3, applies, action):
    """Calls action() before the next such request, and checks that one again."""
    def fault(r):
        s3.fault = None
        action()
        return r.refusal(unquote(r.path.partition("?")[0]), BUCKET) or s3.serve(r)

    when(s3, applies, fault)


def logged(cluster, *words):
    return [line for name in os.listdir(cluster.dir) if name.endswith(".log")
            for line in cluster.log_lines(name) if all(w in line for w in words)]


@claim
def a_web_identity_outlasts_its_token_and_credentials():
    def expire():
        sts.rotate()
        sts.expire()

    with MockS3() as s3, MockSTS(s3, TOKEN) as sts, patch.dict(
            os.environ, AWS_ROLE_ARN=ROLE, AWS_WEB_IDENTITY_TOKEN_FILE=TOKEN,
            AWS_ROLE_SESSION_NAME="pod@1", AWS_ENDPOINT_URL_STS=sts.endpoint()):
        no_keys = {"s3_access_key_id": None, "s3_secret_access_key": None}
        with loaded(s3, **no_keys) as cluster:
            equal(back_up(cluster, s3.url("a")), "ok")
            equal([form["RoleSessionName"] for form in sts.requests], ["pod@1"])
            # Some servers forget credentials, instead of calling them expired.
            for name, applies, action in [("b", is_part, expire),
                                          ("c", is_completion, expire),
                                          ("d", is_part, s3.secrets.clear)]:
                sts.requests.clear()
                once(s3, applies, action)
                equal((back_up(cluster, s3.url(name)), len(sts.requests)), ("ok", 1))
            once(s3, lambda r: "rows-" in r.key, expire)
            restores(s3, s3.url("b"), cluster.query(SUM), **no_keys)
        sts.requests.clear()
        s3.secrets[KEY_ID] = SECRET
        verify(s3, s3.url("c"))
        equal(sts.requests, [], "keys come before the variables")


@claim
def an_archive_renews_credentials_and_outlasts_the_token_service():
    def fails_twice(fault):
        before = len(sts.requests)
        sts.fault = fault
        sts.expire()
        cluster.query("update t set id = id + 1")
        wait_for(lambda: len(sts.requests) >= before + 2, 60, "two attempts")
        sts.fault = None
        archived_time(cluster)

    with MockS3() as s3, MockSTS(s3, TOKEN) as sts:
        sts.seconds = 2
        with loaded(s3, 1, archive=s3.url("a"), archive_interval="100ms",
                    **sts.identity(s3_retries="0", s3_timeout="2s")) as cluster:
            wait_for(lambda: len(sts.requests) >= 3, 60, "renewals without a refusal")
            archived_time(cluster)
            sts.seconds = 3600
            fails_twice(lambda r: None)
            fails_twice(lambda r: sts.refusal(400, "ExpiredTokenException"))
            fails_twice(sts.hang)
            check(logged(cluster, "renewal_failed", "did not answer"))
            restores(s3, s3.url("a"), cluster.query(SUM), **sts.identity())


@claim
def a_faulty_token_service_gives_clear_errors():
    def refusal(status, code):
        return lambda r: sts.refusal(status, code)

    def granting(**changes):
        return lambda r: sts.serve(r, **changes)

    with MockS3() as s3, MockSTS(s3, TOKEN) as sts, \
            loaded(s3, 1, **sts.identity(s3_retries="0")) as cluster:
        for fault, *expected in [
                (refusal(403, "AccessDenied"), "42501", "AccessDenied", "trust policy"),
                (refusal(400, sts.token[:40]), "42501", "no error code"),
                (refusal(200, "InvalidIdentityToken"), "42501", "trust policy"),
                (lambda r: (400, {}, "<ErrorResponse><Err"), "58030", "invalid reply"),
                (refusal(400, "Throttling"), "58030", "Throttling"),
                (lambda r: (502, {}, "<html>"), "58030", "HTTP 502"),
                (lambda r: (307, {"Location": sts.endpoint()}, ""), "HTTP 307"),
                (lambda r: None, "58030", "connection to the token service failed"),
                (lambda r: (200, {}, " " * 70000 + sts.serve(r)[2]), "invalid reply"),
                (granting(SessionToken="a\nb: c"), "invalid reply"),
                (granting(Expiration="2001-01-01T00:00:00Z"), "invalid reply")]:
            sts.fault = fault
            result = back_up(cluster, s3.url("b"))
            says(result, *expected)
            no_secrets(sts, result, logged(cluster))
        sts.fault = None
        os.remove(TOKEN)
        says(back_up(cluster, s3.url("b")), "could not read the web identity token")
        equal(s3.requests, [])
        sts.rotate()
        equal(back_up(cluster, s3.url("b")), "ok")


@claim
def a_hanging_token_service_holds_up_nothing_else():
    def deny_once(r):
        s3.fault = None
        return error(403, "AccessDenied")

    subprocess.run([TOP + "/contrib/make-certificates", scratch.name, "sts",
                    "127.0.0.1"], check=True, capture_output=True)
    with MockS3() as s3, MockSTS(s3, TOKEN, scratch.name + "/sts") as sts, loaded(
            s3, 1, threads="1", s3_timeout="1h", s3_ca_file=scratch.name + "/ca.crt",
            **sts.identity()) as cluster:
        verify(s3, s3.url("a"), "certificate", **sts.identity(s3_retries=0))
        sts.fault = sts.hang
        slow = ThreadPoolExecutor().submit(back_up, cluster, s3.url("slow"))
        wait_for(lambda: sts.requests, 30, "the request for credentials")
        sts.fault = None
        equal(back_up(cluster, s3.url("a")), "ok")
        cluster.query("select pg_cancel_backend(pid) from pg_stat_activity "
                      "where query like 'backup%slow%'")
        says(slow.result(30), "57014", "user request")
        # Credentials that are still valid outlast a failed renewal.
        sts.requests.clear()
        sts.fault, s3.fault = sts.hang, deny_once
        equal((back_up(cluster, s3.url("b")), len(sts.requests)), ("ok", 1))


def configure(cluster, path, **options):
    """Rewrites the file of all processes, and waits until they have read it."""
    processes = cluster.nodes + cluster.gateways
    Path(path).write_text("[s3]\n" + "".join("%s = %s\n" % x for x in options.items()))
    # A process logs a reload before it does it, so the second proves the first.
    for _ in range(2):
        before = len(logged(cluster, "area=main event=reload"))
        for process in processes:
            process.signal(signal.SIGHUP)
        wait_for(lambda: len(logged(cluster, "area=main event=reload"))
                 == before + len(processes), 30, "the reloads")


def reloadable(path):
    """Settings that leave the credentials to a new file."""
    Path(path).write_text("[s3]\naccess_key_id = %s\nsecret_access_key = %s\n" % (
        KEY_ID, SECRET))
    return {"config": path, "s3_access_key_id": None, "s3_secret_access_key": None}


@claim
def a_reload_changes_all_kinds_of_credentials():
    def change(secrets, **options):
        configure(cluster, path, **options)
        s3.secrets = secrets

    def works(name):
        equal(back_up(cluster, s3.url(name)), "ok")
        check(any("/rows-0" not in k for k in s3.keys(name + "/rows-")), "by a node")
        cluster.query("update t set v = md5(v) where id = 1")
        archived_time(cluster)

    path, file = scratch.name + "/reloaded.conf", scratch.name + "/reloaded.keys"
    Path(file).write_text("aws_access_key_id=HIDDEN3\naws_secret_access_key=HIDDEN4")
    with MockS3() as s3, MockSTS(s3, TOKEN) as sts, loaded(
            s3, 12000, 3, archive=s3.url("archive"), archive_interval="200ms",
            s3_part_size="5MB", **reloadable(path)) as cluster:
        cluster.wait_voters(3)
        cluster.wait_replicas(3)
        archived_time(cluster)
        # The old key is revoked while a request with its signature is in flight.
        once(s3, is_by_node, lambda: change(
            {"HIDDEN1": "HIDDEN2"}, access_key_id="HIDDEN1",
            secret_access_key="HIDDEN2"))
        works("keys")
        configure(cluster, path, access_key_id="HIDDEN5")
        check(logged(cluster, "reload_failed", "requires s3.secret_access_key"))
        works("kept")
        identity = {"web_identity_token_file": TOKEN, "role_arn": ROLE,
                    "sts_endpoint": sts.endpoint()}
        configure(cluster, path, **identity)
        del s3.secrets["HIDDEN1"]
        works("identity")
        shown = cluster.query("table skaidb.settings"), cluster.query(
            "table pg_settings"), cluster.query("table pg_file_settings")
        no_secrets(sts, shown, logged(cluster))
        sts.requests.clear()
        configure(cluster, path, **identity)
        archived_time(cluster)
        equal(sts.requests, [], "an unchanged identity keeps its credentials")
        s3.secrets["HIDDEN3"] = "HIDDEN4"
        change({"HIDDEN3": "HIDDEN4"}, credentials_file=file)
        works("file")
        equal(logged(cluster, "restart_needed"), [])
        equal(logged(cluster, "through_gateway"), [])


@claim
def a_bucket_may_demand_encryption():
    def by_default(r):
        status, headers, body = s3.serve(r)
        return status, {**headers, **({SSE: "aws:kms"} if r.creates() else {})}, body

    def demand(headers, **options):
        configure(cluster, path, access_key_id=KEY_ID, secret_access_key=SECRET,
                  **options)
        s3.demands = headers

    path, key = scratch.name + "/encrypted.conf", "arn:aws:kms:r:4711:key/HIDDEN"
    kms = {SSE: "aws:kms", KMS_KEY: key}
    with MockS3() as s3:
        s3.salt = b"encrypted"
        with loaded(s3, **reloadable(path)) as cluster:
            s3.fault = by_default
            equal(back_up(cluster, s3.url("default")), "ok")
            s3.fault, s3.demands = None, kms
            says(back_up(cluster, s3.url("b")), "42501", "s3.server_side_encryption")
            demand({SSE: "AES256"}, server_side_encryption="AES256")
            equal(back_up(cluster, s3.url("aes")), "ok")
            demand(kms, kms_key_id=key)
            when(s3, is_part, lambda r: error(400, "KMS.DisabledException"))
            says(back_up(cluster, s3.url("b")), "KMS.DisabledException", "kms_key_id")
            refusals = [error(400, "KMS.ThrottlingException")] * 2
            when(s3, lambda r: refusals and is_part(r), lambda r: refusals.pop())
            equal((back_up(cluster, s3.url("b")), refusals), ("ok", []))
            restores(s3, s3.url("b"), cluster.query(SUM), s3_kms_key_id=key)
        with loaded(s3, archive=s3.url("a"), archive_interval="100ms",
                    s3_kms_key_id=key) as cluster:
            archived_time(cluster)
            restores(s3, s3.url("a"), cluster.query(SUM))


@claim
def old_files_go_without_bulk_delete():
    def serve(r):
        if "delete" in r.query:
            return refusal
        if r.command == "DELETE" and r.key not in s3.objects and not r.query:
            return error(404, "NoSuchKey")
        return s3.serve(r)

    def has_dropped_two_bases():
        cluster.query("update t set v = (select string_agg(md5(random()::text), '') "
                      "from generate_series(1, 200))")
        bases = {k.split("/")[1] for k in s3.keys("a/base-")}
        return bases and min(bases) > "base-000002"

    for refusal in [error(501, "NotImplemented"), (405, {}, "<html>"), (200, {}, ""),
                    (200, {}, element("DeleteResult", element("Error", Code="No")))]:
        with MockS3(page=1000) as s3:
            s3.fault = serve
            with loaded(s3, 1, archive=s3.url("a"), archive_interval="100ms",
                        archive_retention="1s", s3_retries="0") as cluster:
                wait_for(has_dropped_two_bases, 90, "old bases are removed")
                equal(sum("delete" in query for _, _, query in s3.requests), 1)
                equal(len(logged(cluster, "event=no_bulk_delete")), 1)
                archived_time(cluster)
                rows = cluster.query(SUM)
            restores(s3, s3.url("a"), rows)


def check_contract(s3):
    """Runs the contract of base/filestore.h, which also aborts old uploads."""
    test = "base/t/filestore_test"
    built = subprocess.check_output(
        [TOP + "/contrib/build", os.environ.get("SKAIDB_VARIANT", "release"), test],
        text=True).strip()
    for key in ["contract/%d" % i for i in range(7)] + ["contract2/kept"]:
        equal(s3.request("POST", key, uploads="")[0], 200)
    settings = s3.settings(test_store=s3.url("contract"))
    subprocess.run([os.path.join(built, test), "configured"], check=True, env={
        **os.environ, **{"SKAIDB_" + k.upper(): v for k, v in settings.items()}},
        stdout=2)
    left = s3.request("GET", uploads="")[1]
    check(b"contract/" not in left and b"contract2/" in left, left)


@claim
def the_mock_keeps_the_contract():
    with MockS3() as s3:
        lose_first_replies(s3, writes("swapped"))
        check_contract(s3)


@real_s3_claim
def a_real_server_keeps_backups_and_the_archive():
    keys = {"backup_key_file": key_file("keys", "3")}
    with RealS3() as s3:
        check_contract(s3)
        with loaded(s3, 150000, nodes=1, archive=s3.url("a"), s3_part_size="5MB",
                    s3_timeout="3s", archive_interval="200ms", **keys) as cluster:
            rows, time = cluster.query(SUM), archived_time(cluster)
            equal(back_up(cluster, s3.url(ODD)), "ok")
            verify(s3, s3.url(ODD), "denied access", s3_secret_access_key="wrong")
            s3.process.pause()
            cluster.query("delete from t where id <= 10")
            says(back_up(cluster, s3.url("paused")), "58030", "s3.timeout")
            s3.process.resume()
            archived_time(cluster)
            verify(s3, s3.url("a"), **keys)
            restores(s3, s3.url(ODD), rows, **keys)
            restores(s3, s3.url("a"), rows, "--until=%s" % time, **keys)
            restores(s3, s3.url("a"), cluster.query(SUM), **keys)


if __name__ == "__main__":
    main()
