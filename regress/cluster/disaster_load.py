"""A workload with invariants: transfers, a trigger, partitions, unique keys and
advisory locks. Every transaction adds one row to the ledger."""
import random
import threading
import time

from claims import check, equal

import psycopg2

ACCOUNTS = 40
TABLES = ("account", "ledger", "tally", "seat", "turn")
SCHEMA = """
create table account (id int primary key, cents bigint not null);
insert into account select generate_series(1, %d), 0;
create table ledger (
    client int, seq int, kind text, payer int references account, payee int,
    cents int, primary key (client, seq)) partition by hash (seq);
create table ledger_0 partition of ledger for values with (modulus 2, remainder 0);
create table ledger_1 partition of ledger for values with (modulus 2, remainder 1);
create index on ledger (payee);
create table tally (client int primary key, n int);
create function count_entry() returns trigger language plpgsql as $$ begin
    insert into tally values (new.client, 1)
        on conflict (client) do update set n = tally.n + 1;
    return null;
end $$;
create trigger counts after insert on ledger
    for each row execute function count_entry();
create table seat (id serial primary key, number bigint unique);
create table turn (id int primary key, n int);
insert into turn values (1, 0);
""" % ACCOUNTS

# Each query returns the rows that violate an invariant.
INVARIANTS = {
    "balances follow from the ledger": """
        select id from (select id, cents from account
            union all select payer, cents from ledger
            union all select payee, -cents from ledger) x
        group by id having sum(cents) <> 0""",
    "the trigger fired once for each row": """
        select * from tally full join
            (select client, count(*) from ledger group by 1) l using (client)
        where n is distinct from count""",
    "no seat is taken twice": "select 1 from seat group by number + 0 "
                              "having count(*) > 1",
    "each seat has its entry": "select count(*) from seat except "
                               "select count(*) from ledger where kind = 'seat'",
    "the advisory lock lost no update": """
        select n from turn except select count(*) from ledger where kind = 'turn'""",
    "the index matches the rows": """
        select count(*) from ledger where payee = 7
        except select count(*) from ledger where payee + 0 = 7""",
}
CHECKSUMS = "select " + ", ".join(
    "(select sum(hashtext(t::text)) from %s t)" % t for t in TABLES)

REFUSED = {"23505", "40001", "57P03"}
UNKNOWN = {None, "08006", "08007", "40003", "57P01"}


class Client(threading.Thread):
    """Runs transactions through one gateway. Times are wall-clock times."""
    think_time = 0.2  # the longest pause between transactions

    def __init__(self, cluster, number, gateway):
        super().__init__(daemon=True)
        self.cluster, self.number, self.gateway = cluster, number, gateway
        self.random = random.Random(number)
        self.over = False
        self.acked = {}    # by seq: when it began and ended
        self.unknown = {}  # by seq: when it began
        self.waits = []    # from the first attempt to the next commit
        self.errors = {}   # by SQLSTATE: the messages

    def transfer(self, cur, seq):
        payer, payee = sorted(self.random.sample(range(1, ACCOUNTS + 1), 2))
        cents = self.random.randint(-99, 99)
        cur.execute("select pg_advisory_xact_lock(%s, %s)", (self.number, seq))
        for change in ((-cents, payer), (cents, payee)):
            cur.execute("update account set cents = cents + %s where id = %s", change)
        return "transfer", payer, payee, cents

    def take_seat(self, cur, seq):
        cur.execute("insert into seat (number) values (%s)", (int(time.time() * 5),))
        return "seat", None, None, None

    def take_turn(self, cur, seq):
        # A holder that is cut off keeps this lock for its lease, so do not wait.
        cur.execute("select pg_try_advisory_xact_lock(1)")
        if not cur.fetchone()[0]:
            return "busy", None, None, None
        cur.execute("select n from turn")
        cur.execute("update turn set n = %s", (cur.fetchone()[0] + 1,))
        return "turn", None, None, None

    def attempt(self, connection, seq):
        work = self.random.choice(
            (self.transfer, self.transfer, self.take_seat, self.take_turn))
        began = time.time()
        with connection, connection.cursor() as cur:
            cur.execute("insert into ledger values (%s, %s, %s, %s, %s, %s)",
                        (self.number, seq, *work(cur, seq)))
            self.unknown[seq] = began
        self.acked[seq] = (self.unknown.pop(seq), time.time())

    def run(self):
        connection, seq, since = None, 0, None
        while not self.over:
            seq += 1
            since = since or time.time()
            try:
                if not connection or connection.closed:
                    connection = self.cluster.connect(self.gateway)
                    connection.autocommit = False
                self.attempt(connection, seq)
                self.waits.append((since, time.time()))
                since = None
            except psycopg2.Error as e:
                self.errors.setdefault(e.pgcode, []).append(str(e))
                if e.pgcode not in UNKNOWN:
                    self.unknown.pop(seq, None)
            time.sleep(self.random.uniform(0, self.think_time))


def verify(query, clients, moment):
    """Checks the data of a moment against what the clients were told."""
    for name, sql in INVARIANTS.items():
        equal(query(sql), [], name)
    rows = set(query("select client, seq from ledger"))
    must, may = set(), set()
    for c in clients:
        began = {**c.unknown, **{seq: t[0] for seq, t in c.acked.items()}}
        may |= {(c.number, seq) for seq, t in began.items() if t < moment + 1}
        must |= {(c.number, seq) for seq, t in c.acked.items() if t[1] < moment - 1}
    check(must <= rows, "acknowledged but lost:", sorted(must - rows)[:5])
    check(rows <= may, "refused or later, but present:", sorted(rows - may)[:5])
