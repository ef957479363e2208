"""The schema and the workloads of the programs `targets` and `growth`, and the
functions that run pgbench and sysbench."""
import io
import os
import re
import subprocess
import tempfile
import time
from pathlib import Path
from typing import NamedTuple

from compare import Result, result_of
from servers import BIN, Failed, Server

TICKETS = 500_000
VENUES = 200
TABLES = """
create table venue (id int primary key, title text, views bigint default 0);
create table ticket (id bigint primary key, venue int, holder int, seats int,
                     price bigint, sold date, remark text);
create index on ticket (holder);
create table event (id bigint primary key, body text);
create table badge (id bigint primary key, code bigint unique);
create table account (id bigserial primary key, login text not null unique);
create table booking (id bigserial primary key, venue int references venue);
create table seat (id bigserial primary key, booking bigint references booking,
                   number int);
create table entry (tenant int, id bigint, body text, primary key (tenant, id)){};
"""
# A table needs rows to be split. These have the key ranges of the scripts' rows.
FIRST_ROWS = """
insert into event select i * 2000000000000000 from generate_series(1, 2000) i;
insert into badge select id, 1 - id from event;
insert into account (login) select 'user' || id from event;
insert into booking (venue) select 1 from event;
insert into seat (booking) select id from booking;
"""
NEW_ID = "\\set k random(1000000000, 4000000000000000000)\n"
OLD_ID = "\\set k random(1, :rows)\n"
BODY = "'a body of about forty characters or so'"
# pgbench options for counting round trips.
PROBE = ("-c1", "-t6")

# Prepared pgbench scripts.
SCRIPTS = {
    "insert": NEW_ID + f"insert into event values (:k, {BODY});",
    "select": OLD_ID + "select * from ticket where id = :k;",
    "update": OLD_ID + "update ticket set seats = seats + 1 where id = :k;",
    "hot": "update venue set views = views + 1 where id = 7;",
    "unique": NEW_ID + "insert into badge values (:k, 1 - :k::bigint);",
    "serial": "insert into booking default values;",
    "signup": NEW_ID + "insert into account (login) values ('user' || :k::text);",
    "batch": NEW_ID + "insert into event select :k::bigint + i, 'a body' "
                      "from generate_series(1, 1000) i;",
    "order": f"\\set v random(1, {VENUES})\nbegin;\n"
             "insert into booking (venue) values (:v) returning id as b \\gset\n"
             "insert into seat (booking, number) values (:b, 1), (:b, 2), (:b, 3);\n"
             "commit;",
    "partition": NEW_ID + "\\set t random(1, 1000000)\nbegin;\n" + "".join(
        f"insert into entry values (:t, :k::bigint + {i}, {BODY});\n"
        for i in range(3)) + "commit;",
}
# Sent as text by one client.
QUERIES = {
    "range": "select * from ticket where id >= 250000 and id < 250100",
    "byindex": "select * from ticket where holder = 31415",
    "newest": "select * from ticket order by id desc limit 20",
    "maxid": "select max(id) from ticket",
    "join1": "select t.id, v.title from ticket t join venue v on v.id = t.venue "
             "where t.id = 27182",
}


def create(server):
    server.query(TABLES.format(server.together))
    server.query("insert into venue (id, title) select i, 'venue ' || i "
                 f"from generate_series(1, {VENUES}) i")


def copy_tickets(server, first, last):
    """Returns rows per second. A holder has ten of each 500,000 tickets."""
    text = io.StringIO("".join(
        f"{i},{i % VENUES + 1},{i * 4099 % 50000},{i % 7},{i * 8191 % 100003},"
        f"2025-{i % 12 + 1}-{i % 27 + 1},remark on the ticket {i}\n"
        for i in range(first, last + 1)))
    connection = server.connect()
    begin = time.monotonic()
    connection.cursor().copy_expert("copy ticket from stdin csv", text, 1 << 17)
    seconds = time.monotonic() - begin
    connection.close()
    return (last - first + 1) / seconds


def output_of(*argv, env=None):
    done = subprocess.run(argv, stdin=subprocess.DEVNULL, text=True, env=env,
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
    if done.returncode:
        raise Failed(f"{argv[0]}: {done.stdout[-500:]}")
    return done.stdout


def pgbench(server, *options, settings=""):
    return output_of(BIN + "pgbench", "-h", "127.0.0.1", "-p", str(server.port),
                     "-U", "postgres", *options, "postgres",
                     env={**os.environ, "PGOPTIONS": settings} if settings else None)


class Logged(NamedTuple):
    """A transaction in pgbench's log."""
    client: int
    script: int
    ms: float | None  # with all retries; None if the transaction failed
    retries: int
    end_s: float  # since the epoch


def parse_logged(text: str, paced: bool = False) -> Logged:
    """`paced` is for --rate. The time by which a client was late does not count."""
    client, _, us, script, end_s, end_us, *retries = text.split()
    if paced and us.isdigit():
        us = str(int(us) - int(retries.pop(0)))
    return Logged(int(client), int(script), int(us) / 1000 if us.isdigit() else None,
                  int(retries[0]) if retries else 0, int(end_s) + int(end_us) / 1e6)


def latencies_of(log: list[Logged]) -> list[float]:
    """Leaves out a client's first run of each script, which also prepares the
    statements, unless no other run succeeded."""
    seen, first, later = set(), [], []
    for t in log:
        if t.ms is not None:
            (later if (t.client, t.script) in seen else first).append(t.ms)
        seen.add((t.client, t.script))
    return later or first


def load_options(clients: int, seconds: int, delayed: bool) -> list[str]:
    """Returns pgbench's options for a timed run. While pgbench prepares statements
    it blocks the other clients of its thread, so with a delay each gets a thread."""
    return [f"-c{clients}", f"-j{clients if delayed else 1}", f"-T{seconds}"]


def script_options(folder: Path, scripts: list[tuple[str, int]]) -> list[str]:
    """Writes the scripts to the folder. Returns the options with which pgbench runs
    them, and logs its transactions there."""
    options = ["-l", f"--log-prefix={folder}/log"]
    for number, (text, weight) in enumerate(scripts):
        (folder / str(number)).write_text(text + "\n")
        options += ["-f", f"{folder}/{number}@{weight}"]
    return options


def read_log(folder: Path, paced: bool = False) -> list[Logged]:
    return [parse_logged(text, paced) for file in folder.glob("log.*")
            for text in file.read_text().splitlines()]


def run_scripts(server: Server, scripts: list[tuple[str, int]], *options: str,
                settings: str = "") -> tuple[Result, list[Logged]]:
    """Runs pgbench with scripts and their weights, or with its own if there is none."""
    with tempfile.TemporaryDirectory(prefix="skaidb-pgbench.") as folder:
        said = pgbench(server, "-n", "-M", "prepared",
                       *script_options(Path(folder), scripts), *options,
                       settings=settings)
        log = read_log(Path(folder))
    rate = re.search(r"tps = ([\d.]+)", said)
    return result_of(float(rate[1]) if rate else 0, latencies_of(log)), log


def run_pgbench(server: Server, name: str, *limits: str, rows: int = TICKETS) -> Result:
    """The name "tpcb" is pgbench's own script."""
    scripts = [] if name == "tpcb" else [(SCRIPTS[name], 1)]
    return run_scripts(server, scripts, f"-Drows={rows}", *limits)[0]


def sysbench(server, test, *options):
    return output_of("sysbench", test, "--db-driver=pgsql", "--pgsql-host=127.0.0.1",
                     f"--pgsql-port={server.port}", "--pgsql-user=postgres",
                     "--pgsql-db=postgres", "--table-size=100000", *options)


def run_sysbench(server: Server, test: str, *limits: str) -> Result:
    """sysbench reports no median beside a percentile, so the minimum stands in."""
    said = sysbench(server, test, "--percentile=99", *limits, "run")
    return Result(*(float(re.search(label + r"([\d.]+)", said)[1]) for label in (
        r"transactions: +\d+ +\(", "min: +", "99th percentile: +")))


def run_query(server: Server, name: str, seconds: float) -> Result:
    """The answer is the query's rows."""
    connection = server.connect()
    cur = connection.cursor()
    times = [time.monotonic()]
    while times[-1] - times[0] < seconds:
        cur.execute(QUERIES[name])
        rows = cur.fetchall()
        times.append(time.monotonic())
    connection.close()
    latencies = [(end - begin) * 1000 for begin, end in zip(times, times[1:])]
    return result_of(len(latencies) / (times[-1] - times[0]), latencies, sorted(rows))
