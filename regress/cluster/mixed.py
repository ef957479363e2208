#!/usr/bin/python3
"""Open tables whose columns have several types: random changes against a model
(SEED=n: that run alone), writers that have not heard of a type yet, and
serializable readers that have not."""
import concurrent.futures
import os
import random

import psycopg2

from lib import LONG, Cluster, main
from claims import claim, equal, wait_for

cluster = None

# Values as they are written, no two the same for a key, and as they are shown.
SHOWN = {"5": "5", "6": "6", "7": "7", "5.0": "5.0", "5::float8": "5",
         "true": "true", "date '2024-05-06'": "2024-05-06"}
SHOWN.update({"'%s'::text" % s: s for s in ("5", "6", "true", "x")})
INTEGERS = ["5", "6", "7"]


def before():
    global cluster
    if cluster is None:
        cluster = Cluster(nodes=3, gateways=2)
        cluster.wait_works()


def session(gateway=0):
    return cluster.connect(gateway, options="-c statement_timeout=20s").cursor()


def answer(cur, sql):
    """Sorted rows, or how many were changed, or an SQLSTATE."""
    try:
        cur.execute(sql)
    except psycopg2.Error as e:
        return e.pgcode
    return sorted(cur.fetchall()) if cur.description else cur.rowcount


class Model:
    """(k, j) is the key, u is unique, g has a global index; n names a row.
    Each change gives its statement and the rows that would come of it."""

    def __init__(self, seed):
        self.random = random.Random(seed)
        self.sessions = [session(0), session(1)]
        self.cur = self.sessions[0]
        self.rows, self.log = [], ["seed %d" % seed]
        self.values, self.indexed = INTEGERS, False

    def run(self, sql, want=-1):
        self.log.append(sql)
        equal(answer(self.cur, sql), want, ";\n".join(self.log))

    def new_row(self):
        row = {c: self.random.choice(self.values) for c in "kug"}
        return dict(row, j=self.random.choice("12"), n=str(len(self.log)))

    def but(self, row):
        return [r for r in self.rows if r is not row]

    def insert(self, form="values (%s)"):
        new = self.new_row()
        return ("insert into m (k, u, g, j, n) " + form % ", ".join(new.values()),
                self.rows + [new])

    def insert_query(self):
        return self.insert("select %s")

    def upsert(self):
        sql, rows = self.insert()
        on = self.random.choice(["kj", "u"] if self.indexed else ["kj"])
        c, new = self.random.choice("kugj"), rows[-1]
        for old in self.rows:
            if all(old[x] == new[x] for x in on):
                rows = self.but(old) + [{**old, c: new[c]}]
        return (sql + " on conflict (%s) do update set %s = excluded.%s" %
                (", ".join(on), c, c), rows)

    def where(self, row):
        c = self.random.choice("nkug")
        return " where n = %s and %s = %s" % (row["n"], c, row[c])

    def update(self):
        old, c = self.random.choice(self.rows), self.random.choice("kugj")
        to = self.random.choice([c, self.new_row()[c], self.new_row()[c]])
        return ("update m set %s = %s" % (c, to) + self.where(old),
                self.but(old) + [{**old, c: old.get(to, to)}])

    def delete(self):
        old = self.random.choice(self.rows)
        return "delete from m" + self.where(old), self.but(old)

    def change(self, block=None):
        kinds = [self.insert, self.insert_query, self.upsert]
        if self.rows:
            kinds += [self.update, self.update, self.delete]
        sql, rows = self.random.choice(kinds)()
        keys, us = {(r["k"], r["j"]) for r in rows}, {r["u"] for r in rows}
        if len(us) < len(rows) and not self.indexed:
            return
        if len(keys) == len(us) == len(rows):
            row = ([r for r in rows if r not in self.rows] or [None])[0]
            if row:
                self.run(sql + " returning u::text", [(SHOWN[row["u"]],)])
            else:
                self.run(sql, 1)
            self.rows = rows
        elif block:
            self.run("savepoint s")
            self.run(sql, "23505")
            self.run("rollback to s")
        else:
            self.run(sql, "23505")

    def compare(self):
        self.run("select k::text, u::text, g::text from m",
                 sorted(tuple(SHOWN[r[c]] for c in "kug") for r in self.rows))
        for c in "kug" if self.rows else "":
            v = self.random.choice(self.rows)[c]
            want = [(int(r["n"]),) for r in self.rows if SHOWN[r[c]] == SHOWN[v]]
            self.run("select n from m where %s = %s" % (c, v), sorted(want))

    def step(self):
        self.cur = self.random.choice(self.sessions)
        # Who misses a name asks for the newest catalog.
        answer(self.cur, "select from nowhere")
        block = self.random.choice([None, None, "begin", "begin atomic",
                                    "begin isolation level serializable"])
        if block:
            rows = self.rows
            self.run(block)
            for _ in range(3):
                self.change(block)
            self.compare()
            end = self.random.choice(["commit", "commit", "rollback"])
            self.run(end)
            self.rows = self.rows if end == "commit" else rows
        else:
            self.change()
        self.compare()

    def play(self):
        self.run("drop table if exists m")
        self.run("create table m (primary key (k, j))")
        sql, self.rows = self.insert()
        self.run(sql, 1)
        index_at = self.random.choice([0, 15])
        for i in range(40):
            if i == 4:
                self.values = list(SHOWN)
            if i == index_at:
                self.run("create unique index on m (u)")
                self.run("create global index on m (g)")
                self.indexed = True
            self.step()
        # No entry stays behind.
        self.run("delete from m", len(self.rows))
        for v in SHOWN:
            self.run("insert into m (k, j, u) values (%s, 1, %s)" % (v, v), 1)


@claim
def random_changes_do_what_the_model_does():
    one = os.environ.get("SEED")
    for seed in [int(one)] if one else range(100 if LONG else 10):
        Model(seed).play()


def table_of_integers():
    cur = session()
    cur.execute("drop table if exists o")
    cur.execute("create table o (primary key (id))")
    cur.execute("insert into o (id, v, n) values (1, 1, 0), (2, 5, 0)")
    cur.execute("create unique index on o (v)")
    other = session(1)
    answer(other, "select from nowhere")
    return cur, other


def overtaken(sql, by):
    """A statement is planned, and waits for a block of another gateway."""
    cur, other = table_of_integers()
    cur.execute("begin")
    cur.execute(by)
    with concurrent.futures.ThreadPoolExecutor() as pool:
        late = pool.submit(answer, other, sql)
        wait_for(lambda: cluster.query("select 1 from skaidb.transactions "
                                       "where waiting > 0"), 30, "it waits")
        cur.execute("commit")
        equal(late.result(), 1, sql)
    return cur


CHANGES = ["update o set n = 1 where id = 1",
           "update o set n = 1 where id + 0 = 1",
           "insert into o (id) values (1) on conflict (id) do update set n = 1"]


@claim
def a_writer_keeps_a_type_that_is_newer_than_its_plan():
    insert = "insert into o (id, v) values (3, %s)"
    for v in "'5'::text", "'x'":
        for sql in CHANGES + ["delete from o where id = 1"]:
            cur = overtaken(sql, "update o set v = %s where id = 1" % v)
            cur.execute("delete from o where id = 1")
            equal(answer(cur, insert % 5), "23505", sql)
            equal(answer(cur, insert % v), 1, sql)


@claim
def a_writer_keeps_a_column_that_is_newer_than_its_plan():
    for sql in CHANGES:
        cur = overtaken(sql, "update o set w = 7 where id = 1")
        equal(answer(cur, "select n, w from o where id = 1"), [(1, 7)], sql)


@claim
def commit_tells_of_a_duplicate_of_a_new_type():
    cur, other = table_of_integers()
    cur.execute("begin atomic")
    cur.execute("insert into o (id, v) values (3, 'x')")
    other.execute("insert into o (id, v) values (4, 'x')")
    equal(answer(cur, "commit"), "23505")


@claim
def serializable_fails_on_a_type_that_its_filter_cannot_judge():
    cur, other = table_of_integers()
    cur.execute("begin isolation level serializable")
    cur.execute("update o set n = 1 where v > 1")
    other.execute("insert into o (id, v) values (4, 'x')")
    answer(session(), "select from nowhere")
    equal(answer(cur, "commit"), "40001")


def serializable_pair(*statements):
    """Two blocks, at two gateways, over a new table s."""
    a, b = session(0), session(1)
    a.execute("drop table if exists s")
    a.execute("create table s (primary key (id))")
    for sql in statements:
        a.execute(sql)
    for cur in a, b:
        answer(cur, "select from nowhere")
        cur.execute("begin isolation level serializable")
    return a, b


def ends(cur, *statements):
    """Says "commit", or the SQLSTATE of why not."""
    for sql in statements + ("commit",):
        got = answer(cur, sql)
        if isinstance(got, str):
            cur.execute("rollback")
            return got
    return "commit"


ROW = "insert into s (id, v) values (0, 0)"
TEXTS = "insert into s (id, v) values ('a', 'a')"
# What is there; a read of {0} that finds nothing, by what the catalog knows; a
# write of {0} that the read would have found.
UNFORESEEN = [([ROW], read, "insert into s (id, x) values ({0}, {0})") for read in (
    "select count(*) from s where x = {0}",
    "select id from s where x in ({0}, 9) limit 1",
    "select id from s where x = {0} or v = 9",
    "select id from s where x is not null",
    "select 1 where exists (select from s where x = {0})",
    "select from s a join s b on b.x = a.v + {0}",
    "update s set v = 1 where x = {0}",
    "delete from s where x = {0}",
    "declare c cursor for select from s where x = {0}; fetch c")] + [
    ([], "select * from s where id = {0}", "insert into s (id) values ({0})"),
    ([ROW], "select from s where id = {0}",
     "insert into s (id) values ('{0}'::text)"),
    ([TEXTS], "select from s where id = '{0}'", "insert into s (id) values ({0})"),
] + [([ROW, "create %s index on s (v)" % kind], "select id from s where v = {0}",
      "insert into s (id, v) values ({0}, '{0}'::text)")
     for kind in ("", "unique", "global")]


@claim
def what_the_catalog_did_not_know_of_is_read_too():
    for there, read, write in UNFORESEEN:
        a, b = serializable_pair(*there)
        a.execute(read.format(1))
        b.execute(read.format(2))
        a.execute(write.format(2))
        b.execute(write.format(1))
        equal([ends(a), ends(b)], ["commit", "40001"], read)


@claim
def a_writer_without_the_new_column_fails_and_a_reader_commits():
    for last, end in (("insert into s (id) values (2)", "40001"),
                      ("select v from s where id = 0", "commit")):
        a, b = serializable_pair(ROW)
        a.execute("select from s where x = 1")
        equal(ends(b, "update s set v = 1, x = 1"), "commit")
        equal(ends(a, last), end, last)


@claim
def columns_that_no_other_row_has_are_in_nobodys_way():
    a, b = serializable_pair(ROW)
    b.execute("rollback")
    a.execute("select from s where x = 1 or y = 1")
    equal(answer(b, "insert into s (id, y) values (0, 1)"), "23505")
    a.execute("savepoint p; insert into s (id, z) values (1, 1)")
    a.execute("select from s where z = 1; rollback to p")
    equal(ends(a, "insert into s (id, x, v) values (1.5, 1, 'new')",
               "select from s where x = 1"), "commit")


@claim
def a_tenant_commits_in_one_round_over_open_and_declared_tables():
    cur = session()
    for name, columns in ("td", "t text, id int, u int,"), ("tn", ""):
        cur.execute("create table %s (%s primary key (t, id)) with "
                    "(distribute_by = (t))" % (name, columns))
    cur.execute("insert into tn (t, id, u) values ('nobody', 0, 0)")
    cur.execute("create unique index on tn (u, t)")
    for tenant in "ann", "bob", "cy":
        cur.execute("begin atomic partition (t = %s)", (tenant,))
        for name in "td", "tn":
            cur.execute("insert into " + name + " (t, id, u) values (%s, 1, 1)",
                        (tenant,))
        cur.execute("set local skaidb.trace = on")
        del cur.connection.notices[:]
        cur.execute("commit")
        equal({n.split()[2] for n in cur.connection.notices}, {"propose"})


main(before)
