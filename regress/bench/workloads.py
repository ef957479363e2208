"""The schema and the workloads of the programs `targets` and `growth`."""
import io
import re
import subprocess
import tempfile
import time

from servers import BIN, Failed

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
NEW_ID = "\\set k random(1000000000, 4000000000000000000)\n"
OLD_ID = "\\set k random(1, :rows)\n"
BODY = "'a body of about forty characters or so'"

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


def output_of(*argv):
    done = subprocess.run(argv, stdin=subprocess.DEVNULL, text=True,
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
    if done.returncode:
        raise Failed(f"{argv[0]}: {done.stdout[-500:]}")
    return done.stdout


def pgbench(server, *options):
    return output_of(BIN + "pgbench", "-h", "127.0.0.1", "-p", str(server.port),
                     "-U", "postgres", *options, "postgres")


def run_pgbench(server, name, clients, seconds, rows=TICKETS):
    """Returns transactions per second. The name "tpcb" is pgbench's own script."""
    with tempfile.NamedTemporaryFile("w") as script:
        print(SCRIPTS.get(name, ""), file=script, flush=True)
        said = pgbench(server, "-n", "-M", "prepared", f"-c{clients}",
                       f"-T{seconds}", f"-Drows={rows}",
                       *([] if name == "tpcb" else ["-f", script.name]))
    return float(re.search(r"tps = ([\d.]+)", said)[1])


def sysbench(server, test, *options):
    return output_of("sysbench", test, "--db-driver=pgsql", "--pgsql-host=127.0.0.1",
                     f"--pgsql-port={server.port}", "--pgsql-user=postgres",
                     "--pgsql-db=postgres", "--table-size=100000", *options)


def run_sysbench(server, test, clients, seconds):
    said = sysbench(server, test, f"--threads={clients}", f"--time={seconds}", "run")
    return float(re.search(r"transactions: +\d+ +\(([\d.]+)", said)[1])


def run_query(server, name, seconds):
    """Returns queries per second, and the rows."""
    connection = server.connect()
    cur = connection.cursor()
    count, begin = 0, time.monotonic()
    while time.monotonic() - begin < seconds:
        cur.execute(QUERIES[name])
        rows = cur.fetchall()
        count += 1
    rate = count / (time.monotonic() - begin)
    connection.close()
    return rate, sorted(rows)
