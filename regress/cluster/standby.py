#!/usr/bin/python3
"""A standby cluster: what it follows, what it refuses, and changes of roles."""
import contextlib
import glob
import os
import re
import shutil
from concurrent.futures import ThreadPoolExecutor

from backup_lib import new_path, now, wait_archived
from claims import Failed, check, claim, equal, wait_for
from ids_lib import ALL, SETTINGS, await_lap, leave_the_first_ids, oid, return_to, skip
from lib import Process, ask, free_ports, main
from restored import Restored
from s3_lib import MockS3
from standby_lib import Bank, Site, connect, sites, switch

import psycopg2

TABLE = "create table t (id int primary key, v text); insert into t values (1, 'first')"
ROWS = "select * from t order by id"

# Each pair is a change at the primary, and a query that shows its effect.
CHANGES = [
    (
        (
            "create table item (id serial primary key, name text unique, tags text[],"
            " body text)"
        ),
        "select count(*) from item",
    ),
    (
        (
            "insert into item (name, tags, body) select 'n' || g, array['t' || g % 7],"
            " 'word' || g from generate_series(1, 3000) g"
        ),
        "select xmin::text, * from item order by id",
    ),
    (
        "create index on item using gin (tags)",
        "select count(*) from item where tags @> '{t3}'",
    ),
    (
        "create index on item using gin (to_tsvector('simple', body))",
        "select id from item where to_tsvector('simple', body) @@ 'word77'",
    ),
    (
        (
            "update item set body = (select string_agg(md5(g::text), ' ') from"
            " generate_series(1, 9000) g) where id = 5"
        ),
        "select md5(body) from item where id = 5",
    ),
    (
        (
            "update item set body = reverse(body) where id = 5; delete from item where"
            " id % 3 = 0"
        ),
        "select md5(body) from item where name in ('n5', 'n6') order by 1",
    ),
    (
        "alter table item alter id type bigint",
        "select pg_typeof(id), sum(id) from item group by 1",
    ),
    (
        "create unique index concurrently on item (lower(name))",
        "select id from item where lower(name) = 'n7'",
    ),
    (
        (
            "alter table item rename to thing; create view item as select id from thing"
            " where id < 9"
        ),
        "select * from item order by 1",
    ),
    (
        (
            "create role reader login password 'x'; grant select on thing to reader;"
            " alter table thing enable row level security; create policy p on thing"
            " using (id < 3)"
        ),
        "set local role reader; select id from thing order by 1",
    ),
    ("create sequence s start 50; select setval('s', 77)", "select last_value from s"),
    (
        (
            "create table part (k int, v int) partition by range (k); "
            "create table part_1 partition of part for values from (0) to (10); "
            "insert into part select g, g from generate_series(0, 9) g"
        ),
        "select sum(v) from part",
    ),
    ("truncate part; insert into part values (1, 1)", "select * from part"),
    (
        (
            "create table m (s int, ts timestamptz, v int) with (series_key = 's'); "
            "insert into m values (1, '2020-01-01', 1)"
        ),
        "select * from m",
    ),
    ("insert into m values (1, '2020-01-01', 2)", "select * from m"),
    (
        (
            "create extension hstore; create extension vector; create extension"
            " pg_trgm; create table e (id int primary key, h hstore, v vector(2), w"
            " text); create index on e using hnsw (v vector_l2_ops); create index on e"
            " using gin (w gin_trgm_ops); insert into e select g, hstore('k', g::text),"
            " array[g, g], md5(g::text) from generate_series(1, 50) g"
        ),
        (
            "select (select h -> 'k' from e order by v <-> '[7.1, 7]' limit 1),"
            " count(*) from e where w like '%c4ca%'"
        ),
    ),
    (
        (
            "create function f(x int) returns int language plpgsql as 'begin return x +"
            " 1; end'; create type mood as enum ('low', 'high'); create materialized"
            " view mv as select f(1), 'low'::mood"
        ),
        "select * from mv",
    ),
    ("select lo_from_bytea(90001, 'large')", "select encode(lo_get(90001), 'escape')"),
    (
        (
            "create table h (k int primary key) with (sharding = 'hash'); "
            "insert into h select generate_series(1, 99)"
        ),
        "select k from h where k in (3, 98) order by 1",
    ),
    ("alter table thing set (replication = 1)", "select count(*) from thing"),
    (
        "alter system set default_transaction_isolation = 'repeatable read'",
        "select setting from pg_settings where name = 'default_transaction_isolation'",
    ),
    ("create database other", "select datname from pg_database order by 1"),
    (
        "drop table h; drop view item",
        (
            "select relname from pg_class where relnamespace = 'public'::regnamespace"
            " order by 1"
        ),
    ),
]


@claim
def a_standby_follows_everything():
    with sites((3, 2)) as (primary, standby):
        for change, query in CHANGES:
            primary.query(change)
            standby.follow(primary)
            query = "set enable_seqscan = off; " + query
            equal(standby.query(query), primary.query(query), change)
        primary, standby = switch(primary, standby)
        equal(primary.value("select nextval('s') > 77"), True)
        primary.refuses("insert into thing (name) values ('N7')", "23505")
        primary.query(
            "insert into m values (1, '2020-01-01', 3); create table later as select 1"
        )
        standby.follow(primary)
        equal(standby.query("select v, later.* from m, later"), [(3, 1)])
        for site in primary, standby:
            site.quiet_logs()


@claim
def a_standby_refuses_writes_and_shows_its_lag():
    with sites(before=TABLE + "; create sequence s") as (primary, standby):
        for sql in (
            "insert into t values (2)",
            "select nextval('s')",
            "create table x ()",
            "create role x",
            "select * from t for update",
            "truncate t",
            "alter system set work_mem = '9MB'",
            "create temp table x ()",
            "select lo_create(0)",
        ):
            standby.refuses(sql, "25006")
        standby.refuses("alter cluster demote", "55000", "is a standby")
        primary.refuses("select pg_promote()", "55000", "recovery is not in progress")
        primary.refuses(
            "alter cluster rejoin accept data loss", "55000", "is the primary"
        )
        standby.query("alter system set archive_retention = '3d'")
        primary.query("alter system set work_mem = '7MB'")
        standby.follow(primary)
        wait_for(
            lambda: standby.value("show work_mem") == "7MB", 30, "the parameter arrives"
        )
        equal(standby.value("show archive_retention"), "72h")
        equal(standby.states(), [("applying", None)])
        wait_for(
            lambda: primary.query(
                "select application_name from pg_stat_replication "
                "where replay_lsn is not null"
            )
            == [("west",)],
            60,
            "a report",
        )
        equal(primary.query("select name from skaidb.standbys"), [("west",)])
        standby.query("select pg_wal_replay_pause()")
        wait_for(lambda: standby.states() == [("paused", None)], 30, "the pause")
        primary.query("insert into t values (2, 'later')")
        wait_archived(primary, now(primary))
        equal(
            standby.query("select pg_is_wal_replay_paused(), count(*) from t"),
            [(True, 1)],
        )
        standby.query("select pg_wal_replay_resume()")
        standby.follow(primary)
        equal(standby.query(ROWS), primary.query(ROWS))


@claim
def the_delay_for_queries_has_the_notation_of_postgresql():
    name = "max_standby_archive_delay"
    with Site(0, new_path()) as site:
        for value, shown in ("-1", "168h"), ("900000", "15min"), ("'1.5x'", "30s"):
            site.query("alter system set %s = %s" % (name, value))
            wait_for(lambda s=shown: site.value("show " + name) == s, 30, shown)
        site.gateways[0].terminate()
        site.gateways[0].start("-c", name + "=-1")
        wait_for(lambda: not site.refusal("select"), 60, "the server starts")
        equal(site.value("show " + name), "168h")


@claim
def drivers_and_open_sessions_follow_a_switch():
    with sites(before=TABLE) as both:
        sessions = [site.connect() for site in both]
        for primary, standby in both, both[::-1]:
            for attrs, site in (
                ("read-write", primary),
                ("primary", primary),
                ("read-only", standby),
                ("standby", standby),
            ):
                with contextlib.closing(connect(both, attrs)) as c:
                    equal(c.info.port, site.port, attrs)
            for site, c in zip(both, sessions):
                c.cursor().execute("select")
                equal(
                    c.get_parameter_status("in_hot_standby"),
                    "on" if site is standby else "off",
                )
            switch(primary, standby)
        primary, standby = both
        for _ in range(4):
            primary, standby = switch(primary, standby)


@claim
def a_transaction_cannot_commit_after_a_demotion():
    with sites(before=TABLE) as (primary, standby), contextlib.closing(
        primary.connect()
    ) as c:
        c.cursor().execute("begin; update t set v = 'open'")
        switch(primary, standby)
        try:
            c.cursor().execute("commit")
            raise Failed("it has committed")
        except psycopg2.errors.ReadOnlySqlTransaction:
            pass
        standby.query("update t set v = 'new'")
        primary.follow(standby)
        equal(primary.query(ROWS), [(1, "new")])


@claim
def queries_delay_a_schema_change_on_the_standby():
    with sites(before=TABLE) as (primary, standby), contextlib.closing(
        standby.connect()
    ) as c:
        cur = c.cursor()
        cur.execute("begin isolation level repeatable read; " + ROWS)
        primary.query("update t set v = 'second'")
        standby.follow(primary)
        primary.query("drop table t")
        wait_archived(primary, now(primary))
        cur.execute(ROWS)
        equal(cur.fetchall(), [(1, "first")])
        cur.execute("commit")
        standby.follow(primary)
        standby.refuses(ROWS, "42P01")


@claim
def background_writers_stay_still_on_a_standby():
    job = (
        "create extension pg_cron; create table tick (port int); "
        "select cron.schedule('1 seconds', 'insert into tick select %d')"
    )
    runs = "select count(*) from cron.job_run_details where status = 'failed'"
    with sites(before=job % 1) as (primary, standby):
        for _ in range(2):
            ticks = standby.value("select count(*) from tick")
            wait_for(
                lambda site=standby, n=ticks: site.value("select count(*) from tick")
                > n + 2,
                60,
                "the primary runs the job",
            )
            check(
                not any(
                    "component=cron" in x and "level=error" in x
                    for x in standby.log_lines("gateway-1.log")
                )
            )
            primary, standby = switch(primary, standby)
        check(primary.value(runs) <= 2, "only a demotion may fail a run")


@claim
def sites_of_five_and_three_nodes_switch_ten_times():
    keys = new_path()
    with open(os.open(keys, os.O_WRONLY | os.O_CREAT, 0o600), "w") as f:
        f.write("1" * 64 + "\n")
    with MockS3(page=100) as s3, sites(
        (5, 3),
        Bank.TABLES,
        s3.url("archive"),
        archive_interval="1s",
        **s3.settings(backup_key_file=keys)
    ) as both:
        primary, standby = both
        moments = []
        with Bank(both) as bank:
            for _ in range(10):
                bank.wait_more()
                earlier, time = list(bank.acknowledged), now(primary)
                ids = primary.query(
                    "select id from transfer as of system time %s", (time,)
                )
                moments.append((time, earlier, {i for i, in ids}))
                primary, standby = switch(primary, standby)
            bank.wait_more()
        standby.follow(primary)
        equal(bank.verify(standby), bank.verify(primary))
        for time, earlier, ids in moments[::3]:
            with Restored(
                s3.url("archive"), "--until=%s" % time, *s3.flags(backup_key_file=keys)
            ) as copy:
                equal(bank.verify(copy, earlier), ids, time)
        for site in both:
            site.quiet_logs()


@contextlib.contextmanager
def diverged(change):
    """Both sites accept writes, because the first one is cut off from the archive."""
    with MockS3(page=100) as s3, Site(
        0, s3.url("a"), archive_interval="200ms", **s3.settings(s3_retries="0")
    ) as old:
        old.query(TABLE + "; create sequence s cache 100")
        wait_archived(old, now(old))
        with MockS3(page=100) as door:
            door.objects = s3.objects
            with Site(
                0, s3.url("a"), "west", archive_interval="200ms", **door.settings()
            ) as new:
                s3.fault = lambda r: None
                old.session = old.connect().cursor()
                old.session.execute(change + "; select nextval('s')")
                with contextlib.closing(new.connect()) as c:
                    c.cursor().execute("alter cluster promote")
                    check("has all commits up to" in c.notices[0], c.notices)
                new.query("insert into t values (3, 'new')")
                s3.fault = s3.serve
                wait_for(
                    lambda: old.value("select pg_is_in_recovery()"),
                    90,
                    "the old one notices",
                )
                old.refuses("insert into t values (4)", "25006")
                yield s3, old, new


@claim
def an_old_primary_rejoins_and_saves_its_writes():
    with diverged("update t set v = 'lost'; insert into t values (2, 'lost')") as (
        s3,
        old,
        new,
    ):
        with contextlib.closing(old.connect()) as c:
            c.cursor().execute("alter cluster rejoin accept data loss")
            check("changes of 2 rows" in c.notices[0], c.notices)
            before, after = re.findall('"(s3://[^"]+)"', c.notices[0])
        old.follow(new)
        equal(old.query(ROWS), [(1, "first"), (3, "new")])
        for address, rows in (before, [(1, "first")]), (
            after,
            [(1, "lost"), (2, "lost")],
        ):
            with Restored(address, *s3.flags()) as copy:
                equal(copy.query(ROWS), rows)
        drawn = new.value("select max(nextval('s')) from generate_series(1, 5)")
        switch(new, old)
        old.session.execute("select nextval('s')")
        check(old.session.fetchone()[0] > drawn, "a session has kept a lost draw")
        old.query("insert into t values (2, 'back')")
        new.follow(old)
        equal(new.query(ROWS), old.query(ROWS))


@claim
def a_rejoin_after_a_lost_schema_change_is_refused():
    with diverged("create table lost as select 1") as (_, old, _):
        old.refuses(
            "alter cluster rejoin accept data loss", "55000", "definitions have changed"
        )
        equal(old.query("table lost"), [(1,)])


@claim
def archive_max_lag_stops_writes_without_the_store():
    with MockS3(page=100) as s3, Site(
        0, s3.url("a"), archive_interval="200ms", **s3.settings(s3_retries="0")
    ) as site:
        site.query(TABLE)
        wait_archived(site, now(site))
        site.refuses("alter cluster set (archive_max_lag = '1s')", "22023")
        site.query("alter cluster set (archive_max_lag = '3s')")
        site.query("update t set v = 'allowed'")
        s3.fault = lambda r: None
        write = "set statement_timeout = '2s'; update t set v = 'again'"
        wait_for(lambda: site.refusal(write), 60, "a refusal", 0.2)
        check(site.query(ROWS))
        site.query("alter cluster set (archive_max_lag = off)")
        site.query("update t set v = 'unlimited'")


@claim
def a_standby_is_promoted_without_its_archive():
    with MockS3(page=100) as s3, sites(
        before=TABLE, archive=s3.url("a"), **s3.settings(s3_retries="0")
    ) as (old, new):
        s3.fault = lambda r: None
        old.stop()
        new.query("alter cluster promote without archive")
        new.query("insert into t values (2, 'new')")
        s3.fault = s3.serve
        wait_archived(new, now(new))
        with Restored(s3.url("a"), *s3.flags()) as copy:
            equal(copy.query(ROWS), [(1, "first"), (2, "new")])


@claim
def of_two_promotions_one_is_refused():
    with sites(before=TABLE) as (primary, west), Site(
        0, primary.archive, "east", archive_interval="200ms"
    ) as east:
        primary.query("alter cluster demote")
        for site in primary, west, east:
            site.query("select pg_wal_replay_pause()")
        with ThreadPoolExecutor() as pool:
            errors = list(
                pool.map(lambda site: site.refusal("select pg_promote()"), (west, east))
            )
        equal(sorted(e.pgcode if e else "" for e in errors), ["", "55006"], errors)
        winner, loser = (east, west) if errors[0] else (west, east)
        primary.refuses("select pg_promote()", "55006", "has just been promoted")
        winner.query("update t set v = 'won'")
        for site in loser, primary:
            site.follow(winner)
            equal(site.query(ROWS), [(1, "won")])


def restart(site, archive):
    site.stop()
    site.options = ("--archive", archive)
    site.start()


@claim
def a_foreign_or_incomplete_archive_changes_nothing():
    with sites(before=TABLE) as (primary, standby), Site(0, new_path()) as stranger:
        wait_archived(stranger, now(stranger))
        restart(standby, stranger.archive)
        wait_for(
            lambda: [
                1 for _, error in standby.states() if error and "cluster" in error
            ],
            60,
            "the standby refuses another cluster's archive",
        )
        standby.refuses("alter cluster promote", "55000", "another cluster")
        standby.stop()
        known = set(glob.glob(primary.archive + "/**/*", recursive=True))
        primary.query("insert into t values (2, 'missing')")
        wait_archived(primary, now(primary))
        primary.query("alter cluster demote")
        primary.stop()
        damaged = shutil.copytree(primary.archive, new_path())
        for path in glob.glob(damaged + "/**/*", recursive=True):
            if (
                os.path.isfile(path)
                and path.replace(damaged, primary.archive) not in known
            ):
                os.remove(path)
        restart(standby, damaged)
        e = standby.refusal("select pg_promote()")
        check(e and "ACCEPT DATA LOSS" in str(e), e)
        equal(standby.query("select pg_is_in_recovery(), count(*) from t"), [(True, 1)])
        standby.query("alter cluster promote accept data loss")
        standby.query("insert into t values (2, 'another')")


@claim
def a_cluster_that_was_demoted_elsewhere_does_not_follow():
    with sites(before=TABLE) as (old, new):
        restart(old, new_path())
        old.query("insert into t values (2, 'elsewhere')")
        wait_archived(old, now(old))
        with contextlib.closing(old.connect()) as c:
            c.cursor().execute("alter cluster demote")
            check("no standby has reported" in c.notices[0], c.notices)
        new.query("alter cluster promote")
        new.query("insert into t values (3, 'new')")
        wait_archived(new, now(new))
        restart(old, new.archive)
        wait_for(
            lambda: [
                1 for _, error in old.states() if "does not continue" in str(error)
            ],
            30,
            "a refusal",
        )
        old.refuses("alter cluster promote", "55006")
        equal(old.query("select id from t order by 1"), [(1,), (2,)])


@claim
def a_standby_follows_a_lap_of_ids():
    settings = {name.removeprefix("SKAIDB_"): value for name, value in SETTINGS.items()}
    create = "create table t (id int primary key, v text) with (sharding = 'hash')"
    with sites((1, 1), **settings) as (primary, standby):
        leave_the_first_ids(primary)
        primary.query(create)
        first = oid(primary, "t")
        primary.query("insert into t select g, 'old' from generate_series(1, 99) g")
        standby.follow(primary)
        standby.query("select pg_wal_replay_pause()")
        primary.query("drop table t")
        skip(primary, ALL)
        await_lap(primary)
        return_to(primary, first)
        primary.query(create)
        primary.query("insert into t values (1, 'new')")
        standby.query("select pg_wal_replay_resume()")
        standby.follow(primary)
        equal((oid(standby, "t"), standby.query(ROWS)), (first, [(1, "new")]))


@claim
def a_standby_needs_level_12_and_follows_older_tables():
    with Site(2, new_path(), level=2, archive_interval="200ms") as primary:
        primary.query(TABLE)
        primary.settings = {}
        primary.more["SKAIDB_FEATURE_LEVEL"] = "11"
        restart(primary, primary.archive)
        wait_for(
            lambda: not primary.refusal("alter cluster set feature level 11"),
            60,
            "level 11",
        )
        wait_archived(primary, now(primary))
        primary.refuses("alter cluster demote", "55000", "feature level")
        try:
            with Site(0, primary.archive, "west"):
                check(False, "a standby has started")
        except Failed as e:
            check("needs a primary at feature level 12" in str(e), e)
        primary.settings, primary.more = {}, {"SKAIDB_ARCHIVE_INTERVAL": "200ms"}
        restart(primary, primary.archive)
        primary.raise_level()
        wait_archived(primary, now(primary))
        with Site(2, primary.archive, "west", archive_interval="200ms") as standby:
            primary.query("insert into t select g, 'x' from generate_series(2, 99) g")
            for process in (
                standby.nodes + standby.gateways + primary.nodes + primary.gateways
            ):
                process.terminate()
                process.start()
            wait_for(
                lambda: not primary.refusal(ROWS) and not standby.refusal(ROWS),
                60,
                "both sites answer",
            )
            primary.query(
                "update t set v = 'y' where id % 2 = 0; create index on t (v)"
            )
            standby.follow(primary)
            equal(standby.query(ROWS), primary.query(ROWS))
            equal(standby.value("select v from t where id = 50"), "y")


@claim
def a_subscription_loses_nothing_in_a_change_of_roles():
    with Site(0, new_path()) as publisher, MockS3(page=100) as s3:
        publisher.query(TABLE + "; create publication p for table t")
        address = s3.url("a")
        settings = s3.settings(s3_retries="0")

        def publish(key, subscriber):
            publisher.query("insert into t values (%s)", (key,))
            rows = publisher.query(ROWS)
            wait_for(lambda: subscriber.query(ROWS) == rows, 60, "row %d" % key)

        table = "create table t (id int primary key, v text)"
        with sites(before=table, archive=address, **settings) as (old, new):
            link = "host=127.0.0.1 port=%d user=postgres" % publisher.port
            old.query("create subscription s connection '%s' publication p" % link)
            publish(2, old)
            old, new = switch(old, new)
            old.query("alter subscription s enable")
            publish(3, old)
            new.follow(old)
            s3.fault = lambda r: None
            publish(4, old)
            old.stop()
            s3.fault = s3.serve
            new.query("alter cluster promote")
            equal(new.query("select subenabled from pg_subscription"), [(False,)])
            old.start()
            wait_for(lambda: old.value("select pg_is_in_recovery()"), 60, "displaced")
            old.refuses("alter cluster rejoin accept data loss", "55000", '"s"')


@claim
def a_witness_follows_its_cluster_through_a_switch():
    with sites((1, 0), TABLE) as (first, second):
        node = first.nodes[0]
        witness = first.new_node(2, "--join=" + node.option("listen"), "--witness")
        port = free_ports(1)
        gateway = Process(first.dir + "/gateway-9.pid", [
            first.gateways[0].argv[0], "--seeds=" + witness.option("listen"),
            "--listen=127.0.0.1:%d" % port,
            "--cluster-key-file=" + node.option("cluster-key-file")])

        def shows(rows):
            with contextlib.suppress(psycopg2.Error):
                return ask(port, ROWS) == rows

        try:
            witness.start()
            gateway.start()
            primary, standby = first, second
            for key in 2, 3:
                wait_for(lambda p=primary: shows(p.query(ROWS)), 60, "the witness")
                primary, standby = switch(primary, standby)
                primary.query("insert into t values (%s)", (key,))
            wait_for(lambda: shows(primary.query(ROWS)), 60, "the witness")
        finally:
            for process in gateway, witness:
                process.kill()


@claim
def a_standby_changes_its_own_nodes():
    with sites((3, 1), TABLE) as (primary, standby):
        node = standby.new_node(2, "--join=" + standby.nodes[0].option("listen"))
        standby.nodes.append(node)
        node.start()
        try:
            wait_for(lambda: len(standby.members()) == 2, 60, "the node joins")
            standby.query("alter cluster set (replication = 2)")
            primary.query("insert into t select generate_series(2, 99)")
            standby.follow(primary)
            standby.wait_replicas(2)
            equal(standby.query(ROWS), primary.query(ROWS))
        finally:
            node.terminate()


main()
