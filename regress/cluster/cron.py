#!/usr/bin/python3
"""pg_cron runs each job at its times, once, and with the rights of its role."""
import datetime
import itertools
import os
import random
import subprocess
import zoneinfo

import psycopg2

from lib import PG_BIN, Cluster, main
from claims import CannotRun, check, claim, equal, wait_for

UTC = datetime.timezone.utc
DEBIAN = "/usr/share/postgresql/%s/extension" % PG_BIN.split("/")[-3]
SETTINGS = ("launch_active_jobs", "log_run", "max_running_jobs", "timezone",
            "enable_superuser_jobs")
cluster = None


def connect(user="postgres", dbname="postgres", gateway=0):
    c = psycopg2.connect(host="127.0.0.1", port=cluster.port + gateway, user=user,
                         dbname=dbname)
    c.autocommit = True
    return c


def rows(sql, *args, **how):
    c = connect(**how)
    try:
        cursor = c.cursor()
        cursor.execute(sql, args or None)
        return None if cursor.description is None else cursor.fetchall()
    finally:
        c.close()


def one(sql, *args, **how):
    return rows(sql, *args, **how)[0][0]


def code(sql, *args, **how):
    try:
        rows(sql, *args, **how)
    except psycopg2.Error as e:
        return e.pgcode
    return None


def before():
    global cluster
    if not cluster:
        os.environ["SKAIDB_EXTENSION_PATH"] = DEBIAN
        cluster = Cluster(1, 2, groups=1)
        rows("create role alice login; create role bob login")
    rows("""create extension pg_cron; grant usage on schema cron to alice, bob;
        create table tick (job text, at timestamptz default clock_timestamp());
        grant insert on tick to alice""")


def after():
    rows("delete from cron.job")
    for name in SETTINGS:
        rows("alter system reset cron." + name)
    rows("drop extension pg_cron")
    rows("drop table tick")


def every_second(command, **how):
    return one("select cron.schedule('1 second', %s)", command, **how)


def ended(job, n=1, **how):
    """Waits for so many ended runs, and returns their results."""
    def results():
        found = rows("""select status, return_message from cron.job_run_details
            where jobid = %s and end_time is not null order by runid""", job, **how)
        return found if len(found) >= n else None
    return wait_for(results, 90, f"{n} runs of job {job} end", pause=0.1)


def running(job, **how):
    """Waits until the job's command runs, and returns the run's pid."""
    return wait_for(lambda: rows("""select pid from pg_stat_activity,
        cron.job_run_details
        where jobid = %s and status = 'running' and job_pid = pid and state = 'active'
        """, job, **how), 90, f"job {job} runs", pause=0.1)[0][0]


def launcher():
    """The number of the gateway that runs the jobs."""
    port = wait_for(lambda: rows("select gateway from skaidb.jobs where kind = "
                                 "'scheduled'"),
                    90, "a run is listed", pause=0.1)[0][0].rsplit(":", 1)[1]
    return int(port) - cluster.port


def let_seconds_pass(n=3, **how):
    """A further job serves as the clock."""
    clock = every_second("select", **how)
    ended(clock, n, **how)
    rows("select cron.unschedule(%s)", clock, **how)


@claim
def each_kind_of_command_gets_its_result():
    rows("""create or replace procedure twice() language plpgsql as $$ begin
        insert into tick values ('first'); commit; insert into tick values ('second');
        end $$""")
    wanted = {
        "insert into tick values ('it''s \\ \"é\"')": ("succeeded", "INSERT 0 1"),
        "select generate_series(1, 3)": ("succeeded", "3 rows"),
        "select 1; vacuum": ("failed",
                             "ERROR:  VACUUM cannot run inside a transaction"),
        "vacuum tick": ("succeeded", "VACUUM"),
        "call twice()": ("succeeded", "CALL"),
        "": ("succeeded", ""),
        "selec": ("failed", "ERROR:  syntax error"),
        "copy tick from stdin": ("failed", "ERROR:  COPY from stdin failed"),
        "copy (values (1)) to stdout": ("succeeded", "COPY 1"),
        "begin; insert into tick values ('open')": ("failed",
                                                    "the command did not end"),
        "set client_encoding = latin1; do 'begin raise ''aé''; end'":
            ("failed", "ERROR:  a"),
        "select pg_terminate_backend(pg_backend_pid()), pg_sleep(60)":
            ("failed", "ERROR:  terminating connection")}
    jobs = {every_second(command): command for command in wanted}
    for job, command in jobs.items():
        status, message = ended(job)[0]
        equal((status, message[:len(wanted[command][1])]), wanted[command], command)
        equal(one("select command from cron.job_run_details where jobid = %s", job),
              command)
    equal({job for job, in rows("select job from tick")},
          {"it's \\ \"é\"", "first", "second"})


@claim
def a_job_has_only_the_rights_of_its_role():
    rows("alter role alice set application_name = other; alter role alice set my.x = 5")
    own = every_second("insert into tick values (current_user || "
                       "current_setting('my.x'))",
                       user="alice")
    for command in ("reset role; table tick", "set session authorization postgres",
                    "update cron.job set username = 'postgres'"):
        check("permission denied" in ended(every_second(command, user="alice"))[0][1],
              command)
    ended(own)
    equal(rows("select distinct job from tick"), [("alice5",)])
    equal(rows("table cron.job", user="bob") + rows("table cron.job_run_details",
                                                    user="bob"), [])
    for sql, wanted in (
            (f"select cron.unschedule({own})", "42501"),
            (f"select cron.alter_job({own}, command := 'select')", "42501"),
            ("select cron.store_job(10, null)", "42501"),
            ("insert into cron.job (schedule, command) values ('@daily', '')", "42501"),
            ("set cron.enable_superuser_jobs = on", "55P02"),
            ("alter role bob set cron.timezone = 'UTC'", "55P02")):
        equal(code(sql, user="bob"), wanted, sql)
    rows("""grant execute on function cron.alter_job, cron.schedule_in_database to bob;
        grant all on cron.job, cron.jobid_seq to bob""")
    bobs = one("select cron.schedule('b', '@daily', 'select')", user="bob")
    for sql, wanted in (
            (f"select cron.alter_job({own}, command := 'select')", "XX000"),
            (f"select cron.alter_job({bobs}, username := 'postgres')", "XX000"),
            ("select cron.schedule_in_database('a', '@daily', '', 'postgres', 'alice')",
             "XX000"),
            ("update cron.job set username = 'postgres'", "42501")):
        equal(code(sql, user="bob"), wanted, sql)
    rows("alter role alice nologin")
    wait_for(lambda: "not permitted to log in" in ended(own)[-1][1], 60,
             "the job fails")
    rows("alter role alice login; alter role alice reset all")


@claim
def a_job_belongs_to_the_current_role():
    rows("""create or replace function for_alice() returns bigint security definer
        return cron.schedule('definer', '@daily', 'select');
        alter function for_alice owner to alice""")
    rows("select for_alice()", user="bob")
    rows("set role bob; select cron.schedule('role', '@daily', 'select')")
    equal(rows("select jobname, username from cron.job order by 1"),
          [("definer", "alice"), ("role", "bob")])
    rows("drop function for_alice")


@claim
def a_run_can_be_cancelled_in_four_ways():
    for way, message in (
            ("select cron.unschedule({job})", "job canceled"),
            ("select cron.alter_job({job}, active := false)", "job canceled"),
            ("select skaidb.cancel_job(id) from skaidb.jobs where pid = {pid}",
             "job canceled"),
            ("select pg_cancel_backend({pid})", "ERROR:  canceling statement")):
        job = every_second("select pg_sleep(600)")
        rows(way.format(job=job, pid=running(job)))
        status, said = ended(job)[0]
        equal((status, said[:len(message)]), ("failed", message), way)
        rows("delete from cron.job")


@claim
def the_settings_take_effect_at_once():
    rows("alter system set cron.max_running_jobs = 1")
    rows("""create or replace procedure linger() language plpgsql as $$ begin
        insert into tick values ('in'); perform pg_sleep(0.3);
        insert into tick values ('out'); end $$""")
    let_seconds_pass(1)
    for job in [every_second("call linger()") for _ in range(4)]:
        ended(job)
    steps = [job for job, in rows("select job from tick order by at")]
    equal(steps, ["in", "out"] * (len(steps) // 2))
    rows("delete from cron.job")
    rows("alter system reset cron.max_running_jobs")

    job = every_second("select")
    rows("alter system set cron.enable_superuser_jobs = off")
    wait_for(lambda: ended(job)[-1] == ("failed", "cron.enable_superuser_jobs is off"),
             60,
             "the job fails")
    equal(code("select cron.schedule('@daily', 'select')"), "XX000")

    job = every_second("select pg_sleep(600)", user="alice")
    running(job)
    rows("alter system set cron.launch_active_jobs = off")
    equal(ended(job), [("failed", "job canceled")])
    rows("delete from cron.job")
    rows("alter system set cron.log_run = off")
    job = every_second("insert into tick values ('unlogged')", user="alice")
    rows("alter system reset cron.launch_active_jobs")
    wait_for(lambda: rows("select from tick where job = 'unlogged'"), 60,
             "the job runs")
    equal(rows("select from cron.job_run_details where jobid = %s", job), [])


@claim
def a_row_with_a_bad_schedule_stops_no_other_job():
    rows("""insert into cron.job (schedule, command)
        values ('soon', 'select'), (repeat('1,', 9999) || '1 * * * *', 'select')""")
    let_seconds_pass()
    equal(rows("select from cron.job_run_details join cron.job using (jobid)"), [])


@claim
def another_gateway_continues_after_a_crash_or_a_drain():
    # This job's only time of the day has passed before it exists.
    late = one("""select cron.schedule(to_char(now() at time zone 'UTC' -
        interval '1 min',
        'MI HH24 * * *'), 'select')""")
    job = every_second("insert into tick select 'slow' from pg_sleep(600)")
    first = launcher()
    other = {"gateway": 1 - first}
    # A locked row of an open run does not stop the successor.
    rows("insert into cron.job_run_details (jobid, status) values (0, 'running')")
    locker = connect(**other)
    locker.cursor().execute("begin; delete from cron.job_run_details where jobid = 0")
    cluster.gateways[first].kill()
    rows("select cron.alter_job(%s, command := 'select pg_sleep(2)')", job, **other)
    wait_for(lambda: ended(job, **other)[-1][1] == "1 row", 90, "the job resumes")
    locker.close()
    equal(ended(0, **other), [("failed", "server restarted")])
    cluster.gateways[first].start()
    wait_for(lambda: cluster.works(first), 60, "the gateway serves")
    check(("failed", "server restarted") in ended(job), ended(job))

    failures = ended(job).count(("failed", "server restarted"))
    running(job)
    cluster.gateways[1 - first].terminate()
    let_seconds_pass(1, gateway=first)
    cluster.gateways[1 - first].start()
    wait_for(lambda: cluster.works(1 - first), 60, "the gateway serves")
    equal([status for status, _ in ended(job)].count("failed"), failures)
    equal(rows("select from cron.job_run_details where jobid = %s", late), [])


@claim
def a_schema_change_fails_once_its_term_has_ended():
    """Dropping the extension ends the term before the launcher can cancel the run."""
    for change in ("alter table tick add late int", "create index late on tick (at)",
                   "alter table tick rename at to late"):
        holder = connect()
        holder.cursor().execute("begin; lock table tick")
        job = every_second(change)
        pid = running(job)
        wait_for(lambda: one("select pg_blocking_pids(%s)", pid), 90, "the job waits")
        holder.cursor().execute("drop extension pg_cron; commit")
        holder.close()
        wait_for(lambda: not rows("select from pg_stat_activity where pid = %s", pid),
                 90, "the run ends")
        rows("create extension pg_cron")
        equal(rows("""select from pg_attribute where attname = 'late'
                      union all select from pg_class where relname = 'late'"""), [],
              change)


@claim
def a_dump_has_the_jobs_and_their_runs():
    job = one("select cron.schedule('named', '1 second', 'select')", user="alice")
    ended(job)
    rows("select cron.alter_job(%s, active := false)", job)
    jobs = rows("table cron.job")
    where = ["-h", "127.0.0.1", "-p", str(cluster.port), "-U", "postgres"]
    dump = subprocess.check_output([PG_BIN + "pg_dump", *where, "-e", "pg_cron", "-n",
                                    "cron"])
    rows("drop extension pg_cron")
    subprocess.run([PG_BIN + "psql", *where, "-Xq", "-v", "ON_ERROR_STOP=1"],
                   input=dump,
                   stdout=subprocess.DEVNULL, check=True)
    equal(rows("table cron.job"), jobs)
    runs = len(ended(job))
    rows("select cron.alter_job(%s, active := true)", job)
    equal(ended(job, runs + 2)[-1], ("succeeded", "1 row"))


@claim
def a_job_maintains_the_partitions_of_pg_partman():
    if not os.path.exists(DEBIAN + "/pg_partman.control"):
        raise CannotRun("pg_partman is not installed")
    rows("create database parts")
    parts = {"dbname": "parts"}
    equal(code("create extension pg_cron", **parts), "P0001")
    rows("""create schema partman; create extension pg_partman schema partman;
        create table ids (id int not null) partition by range (id)""", **parts)
    kind = "'native', " if one("select extversion < '5' from pg_extension "
                               "where extname = 'pg_partman'", **parts) else ""
    rows(f"""select partman.create_parent('public.ids', 'id', {kind}'10',
        p_premake := 1);
        insert into ids values (15)""", **parts)
    equal(one("select to_regclass('ids_p20')", **parts), None)
    job = one("""select cron.schedule_in_database('partitions', '1 second',
        'call partman.run_maintenance_proc()', 'parts')""")
    equal(ended(job)[0], ("succeeded", "CALL"))
    equal(one("select to_regclass('ids_p20')", **parts), "ids_p20")


@claim
def a_program_of_0_5_may_set_the_parameters():
    c = connect(user="alice")
    cursor = c.cursor()
    cursor.execute("""set skaidb.compatibility_level = 11; set cron.timezone = 'none';
        alter role alice set cron.log_run = off; show cron.timezone""")
    equal((cursor.fetchall(), len(c.notices)), ([("GMT",)], 2))
    c.close()
    equal(one("show cron.log_run", user="alice"), "on")


def minutes_of(minutes, hours, days, zone, start):
    """The times of a schedule, by looking at each quarter of an hour."""
    fixed = "*" not in (minutes, hours)
    step = datetime.timedelta(minutes=15)

    def matches(local):
        last = (local + datetime.timedelta(days=1)).day == 1
        return all(field == "*" or field == str(value) or (field == "$" and last)
                   for field, value in ((minutes, local.minute), (hours, local.hour),
                                        (days, local.day)))

    for moment in (start + step * i for i in itertools.count(1)):
        local = moment.astimezone(zone)
        # The wall clock that there would be without the change of the last two hours.
        former = moment + (moment - 8 * step).astimezone(zone).utcoffset()
        skipped = former.replace(tzinfo=zone).astimezone(UTC).astimezone(zone).replace(
            tzinfo=UTC) != former
        if (matches(local) and not (fixed and local.fold)) or (
                fixed and skipped and matches(former)):
            yield moment


@claim
def the_times_agree_with_a_calendar():
    changes = {"America/New_York": ((3, 14), (11, 7)),
               "Europe/Berlin": ((3, 28), (10, 31)),
               "Australia/Lord_Howe": ((4, 3), (10, 2)), "Asia/Kathmandu": ((2, 27),)}
    cursor = connect().cursor()
    for _ in range(60):
        name = random.choice(sorted(changes))
        start = datetime.datetime(2027, *random.choice(changes[name]), tzinfo=UTC) + \
            datetime.timedelta(minutes=15 * random.randrange(-100, 100))
        fields = (random.choice(("0", "15", "30")), random.choice("*1223"),
                  random.choice("****$"))
        schedule, got = " ".join(fields) + " * *", start
        times = minutes_of(*fields, zoneinfo.ZoneInfo(name), start)
        for wanted in itertools.islice(times, 3 if fields[2] == "$" else 30):
            cursor.execute("select skaidb.cron_next(%s, %s, %s)", (schedule, got, name))
            got = cursor.fetchone()[0]
            equal(got, wanted, f"{schedule} in {name}")
    cursor.connection.close()


main(before, after)
