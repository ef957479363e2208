#!/usr/bin/python3
"""Transactions over many rows by way of psycopg2, JDBC and node-postgres, while
nodes and gateways are killed and paused: whatever a client was told of one agrees
with skaidb.txn_status() and with the rows, and no part of one is there alone."""
import os
import random
import subprocess
import tempfile
import threading
import time

from lib import HERE, LONG, TOP, Cluster
from claims import check, claim, equal, main, wait_for

import psycopg2

JAR = "/usr/share/java/postgresql.jar"
ACCOUNTS, BALANCE, CUSTOMERS = 20, 1000, 8
# With these a COMMIT has surely not been applied.
REFUSED = {"40001", "40P01", "23505", "23503", "53200", "57014"}
SCHEMA = [
    "create table account (id int primary key, n int)",
    "create table customer (id int primary key, name text unique)",
    "create table purchase (id text primary key, customer int not null "
    "references customer on delete cascade)",
    "create table item (purchase text references purchase on delete cascade, "
    "no int, primary key (purchase, no))",
    "create table done (id text primary key, a int, b int, n int)",
    "insert into account select g, %d from generate_series(1, %d) g"
    % (BALANCE, ACCOUNTS),
    "insert into customer select g, 'c' || g from generate_series(1, %d) g"
    % CUSTOMERS,
]


class Txn:
    """One transaction: its statements, and what its client was told."""

    def __init__(self, name):
        self.name = name
        a, b = random.sample(range(1, ACCOUNTS + 1), 2)
        c = random.randint(1, CUSTOMERS)
        n = random.randint(1, 50)
        kind = random.choice(("bank", "bank", "buy", "buy", "leave", "come"))
        self.move = (a, b, n) if kind == "bank" else (0, 0, 0)
        self.statements = {
            "bank": ["update account set n = n - %d where id = %d" % (n, a),
                     "update account set n = n + %d where id = %d" % (n, b)],
            "buy": ["insert into purchase values ('%s', %d)" % (name, c),
                    "insert into item values ('%s', 1), ('%s', 2)"
                    % (name, name)],
            "leave": ["delete from customer where id = %d" % c],
            "come": ["insert into customer values (%d, 'c%d') "
                     "on conflict do nothing" % (c, c)],
        }[kind] + ["insert into done values ('%s', %d, %d, %d)"
                   % ((name,) + self.move)]
        self.form = random.choice(("plain", "plain", "atomic"))
        if self.form == "atomic":
            self.statements.insert(0, "set local skaidb.validate_writes = on")
        self.id, self.committed = "-", False

    def told(self, txn_id, step, code):
        """None: the client does not know."""
        self.id = txn_id
        if step == "commit" and code not in REFUSED:
            self.committed = None
        else:
            self.committed = step == "done"
        return self


class Client(threading.Thread):
    """Runs transactions one after the other. `ask` takes the form and the statements,
    parted by tabs, and says the id, how far it came, and the SQLSTATE."""

    def __init__(self, name, ask):
        super().__init__(daemon=True)
        self.name, self.ask = name, ask
        self.txns, self.over, self.broken = [], False, None
        self.n_done, self.codes = 0, {}

    def run(self):
        try:
            while not self.over:
                t = Txn("%s-%d" % (self.name, len(self.txns)))
                said = self.ask("\t".join([t.form] + t.statements))
                self.txns.append(t.told(*said))
                self.n_done += t.committed is True
                self.codes[said[1:]] = self.codes.get(said[1:], 0) + 1
                if said[1] == "connect":
                    time.sleep(0.1)
        except Exception as e:
            self.broken = e


class Psycopg:
    def __init__(self, cluster):
        self.cluster, self.turn, self.c = cluster, 0, None

    def __call__(self, line):
        now = ["-", "connect", "-"]
        try:
            self.go(line, now)
        except psycopg2.Error as e:
            now[2] = e.pgcode or "null"
            if self.c:
                self.c.close()
            self.c = None
        return tuple(now)

    def go(self, line, now):
        if not self.c:
            self.turn += 1
            self.c = self.cluster.connect(self.turn % 2)
        form, *statements = line.split("\t")
        self.c.autocommit = form == "atomic"
        q = self.c.cursor()
        now[1] = "begin"
        if self.c.autocommit:
            q.execute("begin atomic")
        q.execute("select skaidb.txn_id()")
        now[0], now[1] = q.fetchone()[0], "run"
        for sql in statements:
            q.execute(sql)
        now[1] = "commit"
        if self.c.autocommit:
            q.execute("commit")
        else:
            self.c.commit()
        now[1] = "done"


class Program:
    """A client program that takes a line for each transaction and says one."""

    def __init__(self, *argv, **env):
        self.child = subprocess.Popen(
            argv, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True,
            env=dict(os.environ, **env))

    def __call__(self, line):
        self.child.stdin.write(line + "\n")
        self.child.stdin.flush()
        words = self.child.stdout.readline().split()
        equal(len(words), 3, "the client program said %s" % words)
        return tuple(words)

    def end(self):
        self.child.stdin.close()
        self.child.wait(30)


def jdbc(cluster, classes):
    subprocess.run(["javac", "-cp", JAR, "-d", classes,
                    os.path.join(HERE, "Outcomes.java")], check=True)
    hosts = ",".join("127.0.0.1:%d" % (cluster.port + g) for g in range(2))
    return Program("java", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC",
                   "-Xmx64m", "-cp", JAR + ":" + classes, "Outcomes",
                   "jdbc:postgresql://%s/postgres?user=postgres"
                   "&loadBalanceHosts=true&connectTimeout=5&socketTimeout=60"
                   % hosts)


def node(cluster):
    where = subprocess.run([os.path.join(TOP, "regress", "lib", "npm-pg")],
                           stdout=subprocess.PIPE, check=True, text=True).stdout
    return Program("node", os.path.join(HERE, "outcomes.js"),
                   *(str(cluster.port + g) for g in range(2)),
                   SKAIDB_NODE=where.strip())


class Load:
    def __init__(self, cluster, classes):
        self.cluster = cluster
        for sql in SCHEMA:
            cluster.query(sql)
        self.programs = [jdbc(cluster, classes), node(cluster)]
        self.clients = [Client("jdbc", self.programs[0]),
                        Client("node", self.programs[1])]
        self.clients += [Client("python%d" % i, Psycopg(cluster))
                         for i in range(4)]
        for c in self.clients:
            c.start()

    def wait_more(self, n=5, seconds=90):
        """Until each client has had so many more committed."""
        want = [c.n_done + n for c in self.clients]

        def all_have():
            for c in self.clients:
                if c.broken:
                    raise c.broken
            return all(c.n_done >= w for c, w in zip(self.clients, want))
        wait_for(all_have, seconds, "every client goes on (%s)" % [
            (c.name, c.n_done, c.codes) for c in self.clients])

    def left_in_doubt(self):
        return any(t.committed is None for c in self.clients for t in c.txns)

    def stop(self):
        for c in self.clients:
            c.over = True
        for c in self.clients:
            c.join(90)
            check(not c.is_alive(), "a transaction of", c.name, "hangs")
            if c.broken:
                raise c.broken
        for p in self.programs:
            p.end()
        return [t for c in self.clients for t in c.txns]


def status(cursor, t):
    """As it ends: a session that is gone is noticed after a while."""
    def get():
        cursor.execute("select skaidb.txn_status(%s)", (t.id,))
        got = cursor.fetchone()[0]
        return got != "in progress" and got
    return wait_for(get, 60, t.name + " is over")


def verify_outcomes(cluster, txns):
    there = {row[0] for row in cluster.query("select id from done")}
    c = cluster.connect(1)
    cursor = c.cursor()
    for t in txns:
        if t.id == "-":
            check(t.name not in there, t.name, "never began, and is there")
            continue
        want = "committed" if t.name in there else "aborted"
        equal(status(cursor, t), want, "the status of " + t.name)
        if t.committed is not None:
            equal(t.committed, t.name in there, "what was told of " + t.name)
    c.close()


def verify_rows(cluster):
    want = {i: BALANCE for i in range(1, ACCOUNTS + 1)}
    for a, b, n in cluster.query("select a, b, n from done where a > 0"):
        want[a] -= n
        want[b] += n
    equal(dict(cluster.query("select id, n from account")), want, "accounts")
    customers = {r[0] for r in cluster.query("select id from customer")}
    purchases = dict(cluster.query("select id, customer from purchase"))
    check(set(purchases.values()) <= customers, "a purchase has no customer")
    equal(sorted(cluster.query("select purchase, no from item")),
          sorted((p, i) for p in purchases for i in (1, 2)), "items")


def check_outcomes(rounds):
    with tempfile.TemporaryDirectory(prefix="skaidb-outcomes.") as classes, \
            Cluster(nodes=3, gateways=2) as cluster:
        cluster.wait_voters(3)
        load = Load(cluster, classes)
        for _ in range(rounds):
            load.wait_more()
            for p in cluster.nodes + cluster.gateways:
                p.kill()
                if p in cluster.nodes:
                    load.wait_more(2)
                p.start()
                load.wait_more(2)
            for p in cluster.nodes + cluster.gateways:
                p.pause()
                time.sleep(random.uniform(0.5, 3))  # over a lease, or not
                p.resume()
                load.wait_more(2)
            for p in cluster.nodes:
                p.kill()
            for p in cluster.nodes:
                p.start()
        load.wait_more()

        def strike():
            cluster.gateways[0].kill()
            cluster.gateways[0].start()
            load.wait_more(1)
        wait_for(lambda: load.left_in_doubt() or strike(), 300,
                 "a COMMIT loses its answer")
        txns = load.stop()
        cluster.wait_works()
        verify_outcomes(cluster, txns)
        verify_rows(cluster)
        cluster.same_copies(("account", "customer", "purchase", "item", "done"))
        count = {k: sum(t.committed is k for t in txns)
                 for k in (True, False, None)}
        check(any(t.committed and t.form == "atomic" for t in txns),
              "no BEGIN ATOMIC was committed")
        print("   %d committed, %d not, %d unknown; %s" % (
            count[True], count[False], count[None],
            {c.name: c.codes for c in load.clients}))


@claim
def the_first_leader_of_a_group_reports_a_rollback_at_once():
    """Only a later leader waits for the gateways to report their locks."""
    def after_rollback():
        cursor.execute("begin; select skaidb.txn_id()")
        txn, = cursor.fetchone()
        cursor.execute("rollback")
        cursor.execute("select skaidb.txn_status(%s)", (txn,))
        return cursor.fetchone()[0]

    with Cluster(1, 1, sharding="hash") as cluster:
        cursor = cluster.connect().cursor()
        answers = [after_rollback() for _ in range(16)]
        check(answers.count("aborted") >= 8, answers)


@claim
def the_outcome_of_a_commit_without_an_answer_is_known():
    check_outcomes(rounds=0)


@claim
def what_clients_are_told_is_what_became_of_their_transactions():
    check_outcomes(rounds=5 if LONG else 1)


main()
