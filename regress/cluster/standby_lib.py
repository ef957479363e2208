"""Two clusters that share an archive, for the tests and the benchmark of standbys."""
import contextlib
import random
import threading

from backup_lib import new_path, now, wait_archived
from claims import Failed, check, equal, wait_for
from lib import Cluster

import psycopg2

ACCOUNTS = 200


class Site(Cluster):
    """A cluster, or an embedded server if `nodes` is 0, with an archive."""

    def __init__(
        self, nodes, archive, standby=None, gateways=1, groups=4, level=None, **settings
    ):
        self.archive = archive
        self.more = {"SKAIDB_" + k.upper(): v for k, v in settings.items()}
        options = ("--archive", archive) + (("--standby", standby) if standby else ())
        super().__init__(nodes, gateways, options=options, groups=groups, level=level)

    def start(self):
        self.settings.update(self.more)
        super().start()

    def value(self, sql, *args):
        return self.query(sql, args or None)[0][0]

    def refuses(self, sql, sqlstate, *words):
        e = self.refusal(sql)
        check(
            e and e.pgcode == sqlstate and all(w in str(e) for w in words),
            sql,
            "gave",
            e,
        )

    def follow(self, primary):
        """Waits until this standby has all that the primary has committed."""
        time = now(primary)
        try:
            wait_for(
                lambda: self.value("select pg_last_xact_replay_timestamp() > %s", time),
                90,
                "the standby reaches %s" % time,
                0.1,
            )
        except Failed:
            print(self.states())
            raise

    def states(self):
        return self.query(
            "select state, error from skaidb.backups where kind = 'standby'"
        )


@contextlib.contextmanager
def sites(nodes=(0, 0), before="select", archive=None, **settings):
    """Gives a primary, and a standby that is created after the statements `before`."""
    settings = {"archive_interval": "200ms", **settings}
    with Site(nodes[0], archive or new_path(), **settings) as primary:
        primary.query(before)
        wait_archived(primary, now(primary))
        with Site(nodes[1], primary.archive, "west", **settings) as standby:
            yield primary, standby


def switch(primary, standby):
    primary.query("alter cluster demote")
    equal(standby.value("select pg_promote()"), True)
    return standby, primary


def connect(both, attrs):
    c = psycopg2.connect(
        host="127.0.0.1,127.0.0.1",
        port=",".join(str(s.port) for s in both),
        user="postgres",
        dbname="postgres",
        target_session_attrs=attrs,
        connect_timeout=10,
    )
    c.autocommit = True
    return c


class Bank:
    """Transfers at the site that accepts writes, and audits at the other one."""

    TABLES = (
        """create table account (id int primary key, cents bigint);
        create index on account (cents);
        create table transfer (id bigserial primary key,
            source int, target int, cents int);
        insert into account select g, 0 from generate_series(1, %d) g"""
        % ACCOUNTS
    )
    TRANSFER = """with t as (insert into transfer (source, target, cents)
                             values (%(source)s, %(target)s, %(cents)s) returning id),
        u as (update account set cents =
                cents + case id when %(source)s then -1 else 1 end * %(cents)s
              where id in (%(source)s, %(target)s))
        select id from t"""
    # The accounts whose balance does not follow from the transfers.
    AUDIT = """select count(*) from (
        select id, cents from account where cents > -1e9::bigint
        union all select source, cents from transfer
        union all select target, -cents from transfer) x
        group by id having sum(cents) <> 0"""
    EXPECTED = {None, "25006", "40001", "40P01", "57P03"}

    def __init__(self, both, writers=2):
        self.both = both
        self.acknowledged, self.audits, self.problems = [], 0, []
        self.stopping = threading.Event()
        self.threads = [
            threading.Thread(target=self.repeat, args=("read-write", self.transfer))
            for _ in range(writers)
        ]
        self.threads.append(
            threading.Thread(target=self.repeat, args=("standby", self.audit))
        )

    def transfer(self, cur):
        source, target = random.sample(range(1, ACCOUNTS + 1), 2)
        cur.execute(
            self.TRANSFER,
            {"source": source, "target": target, "cents": random.randint(1, 99)},
        )
        self.acknowledged.append(cur.fetchone()[0])

    def audit(self, cur):
        cur.execute(self.AUDIT)
        if cur.fetchall():
            self.problems.append("an audit has failed")
        cur.execute("select pg_is_in_recovery()")
        if not cur.fetchone()[0]:
            cur.connection.close()
        self.audits += 1

    def repeat(self, attrs, step):
        while not self.stopping.wait(0.05):
            try:
                with contextlib.closing(connect(self.both, attrs)) as c:
                    while not self.stopping.wait(0.02):
                        step(c.cursor())
            except psycopg2.Error as e:
                if e.pgcode not in self.EXPECTED:
                    self.problems.append("%s %s" % (e.pgcode, e))

    def wait_more(self):
        transfers, audits = len(self.acknowledged) + 10, self.audits + 2
        wait_for(
            lambda: self.problems
            or (len(self.acknowledged) > transfers and self.audits > audits),
            90,
            "the bank goes on",
        )
        equal(self.problems, [])

    def verify(self, site, acknowledged=None):
        equal(site.query(self.AUDIT), [])
        ids = {i for i, in site.query("select id from transfer")}
        equal(
            [i for i in acknowledged or self.acknowledged if i not in ids], [], "lost"
        )
        return ids

    def __enter__(self):
        for thread in self.threads:
            thread.start()
        return self

    def __exit__(self, *rest):
        self.stopping.set()
        for thread in self.threads:
            thread.join()
        equal(self.problems, [])
