#!/usr/bin/python3
"""Large objects through libpq: concurrency, the protocol, dumps and copies."""
import os
import random
import struct
import subprocess
import tempfile
from concurrent.futures import ThreadPoolExecutor

from lib import RAISE_LEVEL, Cluster, main
from claims import check, claim, equal, wait_for
from sessions import Later, one
import pgwire as w

LISTING = """select array_agg((oid, lomowner::regrole, lomacl, md5(lo_get(oid)),
    obj_description(oid, 'pg_largeobject'))::text order by oid)
    from pg_largeobject_metadata"""
cluster = None


def before():
    global cluster
    if not cluster:
        cluster = Cluster(3, 2, groups=4)
        os.environ.update(PGHOST="127.0.0.1", PGPORT=str(cluster.port),
                          PGUSER="postgres", PGDATABASE="postgres")


def connect(gateway=0, autocommit=True):
    c = cluster.connect(gateway=gateway)
    c.autocommit = autocommit
    return c


def run(c, sql):
    """Returns the SQLSTATE, or None."""
    error = Later(c, sql).end()
    return error and error.pgcode


def do(c, sql):
    c.cursor().execute(sql)


def text(c, sql):
    return bytes(one(c, "select " + sql)).decode()


def blocked(c, sql):
    pid = one(c, "select pg_backend_pid()")
    later = Later(c, sql)
    wait_for(lambda: cluster.query(f"select pg_blocking_pids({pid})")[0][0], 20, sql)
    return later


def psql(database, sql):
    return subprocess.check_output(
        ["psql", "-XAtq", "-vON_ERROR_STOP=1", database], input=sql, text=True)


@claim
def the_first_objects_of_open_transactions_do_not_wait_for_each_other():
    links = [connect(i % 2, False) for i in range(6)]
    do(links[0], "comment on database postgres is 'held'")
    with ThreadPoolExecutor(6) as pool:
        oids = list(pool.map(lambda c: c.lobject(0, "n").oid, links))
    links[0].rollback()
    for c in links:
        c.commit()
    equal(cluster.query("select oid from pg_largeobject_metadata order by 1"),
          [(oid,) for oid in sorted(oids[1:])])
    last = max(oids) + 50
    cluster.query(f"select lo_create(generate_series({last - 49}, {last}))")
    check(one(connect(), "select lo_creat(-1)") > last, "a taken OID")


@claim
def random_operations_agree_with_a_file():
    c, rand = connect(autocommit=False), random.Random(1)
    lob, model = c.lobject(0, "rwb"), tempfile.TemporaryFile(buffering=0)
    for step in range(300):
        at, n = (max(0, 2048 * rand.randrange(k) + rand.choice([-1, 0, 0, 1, 700]))
                 for k in (12, 3))
        equal(lob.seek(at), model.seek(at))
        if step % 11 == 0:
            lob.truncate(at)
            model.truncate(at)
        elif step % 2:
            data = rand.randbytes(2200000 if step == 299 else n)
            equal(lob.write(data), model.write(data))
        else:
            equal(lob.read(n), model.read(n))
        if step % 20 == 19:
            c.commit()
            lob = c.lobject(lob.oid, "rwb")
            model.seek(0)
            reader = c.lobject(lob.oid, "rb")
            pieces = b"".join(iter(lambda: reader.read(3001), b""))
            check(lob.read() == model.read() == pieces, "they differ at step", step)
            reader.seek(at)
            equal(reader.read(9), pieces[at:at + 9])


@claim
def readers_keep_their_snapshot_and_writers_take_turns():
    a, b = connect(), connect(1)
    do(a, "select lo_from_bytea(1, 'abc')")
    do(a, "begin; select lo_open(1, 262144), lo_open(1, 131072)")
    do(b, "select lo_put(1, 0, 'A')")
    equal(text(a, "loread(0, 9) || loread(1, 1)"), "abcA")
    do(a, "select lowrite(1, 'B')")
    equal(text(b, "lo_get(1)"), "Abc")
    later = blocked(b, "select lo_put(1, 2, 'CD')")
    do(a, "commit")
    equal((later.end(), text(a, "lo_get(1)")), (None, "ABCD"))
    for level in "repeatable read", "serializable":
        do(a, "begin isolation level " + level)
        seen = text(a, "lo_get(1)")
        do(b, f"select lo_put(1, 0, '{level}')")
        equal(text(a, "loread(lo_open(1, 131072), 99)"), seen)
        equal(run(a, "select lo_unlink(1)"), "40001")
        do(a, "rollback")
    do(a, "begin atomic")
    do(a, "select lo_put(1, 5000, 'x')")
    do(b, "select lo_unlink(1)")
    equal(run(a, "commit"), "40001")
    equal(one(b, "select count(*) from pg_largeobject where loid = 1"), 0)


@claim
def a_query_reads_the_object_that_its_row_referred_to():
    a, b = connect(), connect(1)
    do(a, "create table doc (id int primary key, body oid)")
    do(a, "insert into doc values (1, lo_from_bytea(0, 'old'))")
    do(a, "select pg_advisory_lock(1)")
    later = blocked(b, "select pg_advisory_xact_lock(id), lo_get(body)::text "
                       "from doc where id = 1")
    do(a, "delete from doc returning lo_unlink(body)")
    do(a, "select pg_advisory_unlock(1)")
    equal((later.end(), later.rows), (None, [("", "\\x6f6c64")]))


@claim
def a_restarted_statement_moves_a_descriptor_once():
    a, b = connect(), connect(1)
    do(a, "create table counter as select 0 n")
    do(a, "begin; update counter set n = 10")
    do(b, "begin; select lo_open(lo_create(2), 131072)")
    later = blocked(b, "update counter set n = n + lowrite(0, 'x') returning n")
    do(a, "commit")
    equal((later.end(), later.rows, text(b, "lo_get(2)")), (None, [(11,)], "x"))
    do(b, "rollback")


@claim
def a_past_snapshot_does_not_undo_a_revoke():
    a, b = connect(), connect()
    do(a, "create role guest; select lo_from_bytea(3, 'secret');"
          "grant select on large object 3 to guest")
    do(a, "begin isolation level repeatable read")
    read = ("begin isolation level repeatable read; set transaction snapshot '%s';"
            "set local role guest; select lo_get(3); commit"
            % one(a, "select pg_export_snapshot()"))
    do(b, read)
    do(b, "revoke all on large object 3 from guest")
    equal(run(b, read), "42501")


@claim
def the_catalogs_give_no_way_to_lock_or_change_objects():
    a, b = connect(), connect()
    do(a, "create role visitor; select lo_create(5); set role visitor;"
          "create temp view every as table pg_largeobject_metadata")
    equal(run(a, "table every for update"), "0A000")
    check(run(a, "delete from every"), "a view deletes objects")
    do(a, "begin; lock every")
    equal(run(b, "set lock_timeout = '5s'; select lo_unlink(5)"), None)


@claim
def drop_role_waits_for_a_transaction_that_names_the_role():
    a, b = connect(), connect(1)
    do(a, "select lo_create(20); create role joiner; create table shelf (k int)")
    for i, naming in enumerate((
            "set local role {}; select lo_create(0)",
            "alter large object 20 owner to {}",
            "grant select on large object 20 to {}",
            "grant select on shelf to {}",
            "create table {0} (); alter table {0} owner to {0}",
            "alter default privileges for role joiner grant select on tables to {}",
            "create policy p on shelf to {} using (true)")):
        role = "named%d" % i
        do(a, "create role " + role)
        do(b, "begin isolation level repeatable read; table shelf" if i == 1
           else "begin")
        do(a, "begin; " + naming.format(role))
        later = blocked(b, "drop role " + role)
        do(a, "commit")
        equal(later.end().pgcode, "2BP01", naming)
        do(b, "rollback")
    do(a, "create role brief")
    do(a, "begin; grant select on large object 20 to brief")
    later = blocked(b, "drop role brief")
    do(a, "rollback")
    equal(later.end(), None)
    do(a, "create role joined")
    do(a, "begin; grant joined to joiner")
    later = blocked(b, "drop role joined")
    do(a, "commit")
    equal(later.end(), None)
    equal(one(a, "select count(*) from pg_auth_members "
                 "where member = 'joiner'::regrole"), 0)
    do(a, "drop table shelf; select lo_unlink(20); drop owned by named0")


@claim
def an_object_cannot_name_a_role_that_is_being_dropped():
    a, b = connect(), connect(1)
    do(a, "select lo_create(21)")
    for naming in ("set local role doomed; select lo_create(22)",
                   "alter large object 21 owner to doomed",
                   "grant select on large object 21 to doomed"):
        do(a, "create role doomed")
        do(b, "begin; drop role doomed")
        do(a, "begin")
        later = blocked(a, naming)
        do(b, "commit")
        equal(later.end().pgcode, "42704", naming)
        do(a, "rollback")


@claim
def an_upgraded_cluster_gets_its_tables_on_first_use():
    with Cluster(2, 1, level=8) as c:
        link = c.connect()
        equal([run(link, f"select {f}(1)") for f in ("lo_create", "lo_get")],
              ["55000", "42704"])
        c.stop()
        c.settings = {}
        c.start()
        link = c.connect()
        wait_for(lambda: not run(link, RAISE_LEVEL), 30,
                 "both nodes support the level")
        do(link, "select lo_from_bytea(1, 'a')")
        equal(text(link, "lo_get(1)"), "a")


@claim
def function_calls_are_checked():
    c = w.Conn()

    def call(oid, *args, tail=b"\0\0"):
        values = b"".join(b"\xff" * 4 if x is None else struct.pack("!i", len(x)) + x
                          for x in args)
        c.send(w.message("F", struct.pack("!Ihh", oid, 0, len(args)) + values + tail))
        got = c.until_ready()
        return got[0][1] if w.types(got) == "VZ" else w.error(got)["C"]

    c.query("create function \"a(b\"(n int) returns int return n + 1")
    own = int(w.rows(c.query("select oid from pg_proc where proname = 'a(b'"))[0][0])
    equal(call(own, b"1"), b"\0\0\0\x012")
    equal(call(3457, b"4", b"hi", tail=b"\0\1"), struct.pack("!ii", 4, 4))
    equal(text(connect(1), "lo_get(4)"), "hi")
    equal(call(3458, None), b"\xff" * 4)
    equal([call(0), call(3458), call(3458, b"x"), call(3458, b"4", tail=b""),
           call(3458, b"4", tail=b"\0\2"), call(1067, b"1", b"2"), call(764, b"f"),
           call(955, b"0", bytes(137 << 20) if os.getenv("SKAIDB_FULL") else b"")],
          ["42883", "08P01", "22P02", "08P01", "22023", "0A000", "0A000",
           "54000" if os.getenv("SKAIDB_FULL") else "42704"])
    c.query("begin read only")
    equal([call(964, b"4"), call(3458, b"4")], ["25006", "25P02"])


@claim
def dumps_templates_and_backups_have_the_objects():
    psql("postgres", "create database source; create database dumped; create role r")
    psql("source", f"""\\lo_import '{__file__}' 'this test'
        grant select on large object :LASTOID to r, public;
        set role r; select lo_put(lo_create(7), 70000, 'sparse'), lo_create(8)""")
    want = psql("source", LISTING)
    check("this test" in want and "r=r/postgres" in want, want)
    psql("dumped", subprocess.check_output(["pg_dump", "source"], text=True))
    archive = subprocess.check_output(["pg_dump", "-Fc", "source"])
    subprocess.run(["pg_restore", "-ec", "-d", "dumped"], input=archive, check=True)
    cluster.query("create database copied template source")
    with tempfile.TemporaryDirectory() as path:
        cluster.query(f"backup to '{path}'")
        for name in "dumped", "copied", "source":
            equal(psql(name, LISTING), want, name)
            psql(name, "select lo_create(0)")
            equal(run(connect(1), "drop role r"), "2BP01")
            cluster.query("drop database " + name)
        cluster.query("drop role r")
        cluster.query(f"restore database source from '{path}'")
        equal(psql("source", "select distinct lomowner from pg_largeobject_metadata"),
              "10\n")
        psql("postgres", "drop database source; create role r")
        cluster.query(f"restore database source from '{path}'")
        equal(psql("source", LISTING), want)


main(before=before)
