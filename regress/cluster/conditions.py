#!/usr/bin/python3
"""All short blocks on one key, each against one commit of another session at
each place.  The nodes lock no rows, as if all locks were lost at once, so only
the conditions of COMMIT keep the two apart.  A block is refused and leaves
nothing, or what it was told and what is left are as if one came after the
other."""
import collections
import itertools
import os

from lib import LONG, Cluster, main
from claims import check, claim, equal

import pgwire as w

LENGTH = 3 if LONG else 2  # statements of a block
AT_ONCE = 64

# Each case has its own numbers, {1} to {3}, for ids and for values of u.
READ = "select n from p where id = {1}"
INSERT = "insert into p values ({1}, {1}, {n})"
UPDATE = "update p set %s where id = {1} returning n"
BACK = "rollback to s; release s"
SQL = {
    "insert": INSERT + " returning n",
    "offer": INSERT + " on conflict do nothing returning n",
    "upsert": INSERT + " on conflict (id) do update set n = p.n + {n} "
                       "returning n",
    "update": UPDATE % "n = n + {n}",
    "revalue": UPDATE % "u = {2}",
    "move": UPDATE % "id = {2}",
    "delete": "delete from p where id = {1} returning n",
    "rival": "insert into p values ({3}, {1}, {n}) returning n",
    "read": READ,
    "scan": "select n from p where id >= {1} and id < {2}",
    "for update": READ + " for update",
    "for no key update": READ + " for no key update",
    "for share": READ + " for share",
    "for key share": "select 0 from p where id = {1} for key share",
    "child": "insert into c values ({1}, {1}) returning 0",
    "child stays": "update c set r = r where id = {1} returning 0",
    "child moves": "update c set id = {2} where id = {1} returning 0",
    "child goes": "delete from c where id = {1} returning 0",
    # These two write the key, and leave nothing.
    "undone": "savepoint s; delete from p where id = {1}; " + BACK,
    "failed": INSERT + ", ({1}, {1}, 0)",
}
BEGIN = {
    "plain": "begin",
    "serializable": "begin isolation level serializable",
    "validated": "begin atomic; set local skaidb.validate_writes = on",
    "atomic": "begin atomic",
}

# refers: the column of p that children refer to.
Shape = collections.namedtuple("Shape", "index refers cascades deferred",
                               defaults=(None, None, False, False))
Row = collections.namedtuple("Row", "id u n")
MINE, THEIRS = 10, 1000  # what each adds to n
EMPTY = frozenset(), frozenset()


# ---- the model: a state is the rows of p, and (id, r) of those of c ----

def change(op, old, n):
    """What a statement makes of row 1."""
    if not old:
        return Row(1, 1, n) if op == "upsert" else None
    return {"upsert": old._replace(n=old.n + n),
            "update": old._replace(n=old.n + n),
            "revalue": old._replace(u=2), "move": old._replace(id=2),
            "delete": None}.get(op, old)


def distinct(values):
    return len(set(values)) == len(values)


def orphans(shape, rows, kids):
    return any(r not in [getattr(x, shape.refers) for x in rows]
               for _, r in kids)


def step(shape, state, op, n):
    """The next state, and the answer: None if it fails or finds no row."""
    rows, kids = map(list, state)
    if op in ("undone", "failed"):
        return state, None
    if op in ("insert", "offer", "rival"):
        rows.append(Row(3 if op == "rival" else 1, 1, n))
        answer = n
    elif op == "child":
        kids.append((1, 1))
        answer = 0
    elif op.startswith("child"):
        answer = 0 if 1 in dict(kids) else None
        kids = [(2 if op == "child moves" else i, r) for i, r in kids
                if i != 1 or op != "child goes"]
    else:
        old = next((r for r in rows if r.id == 1), None)
        new = change(op, old, n)
        if not old and not new:
            return state, None
        answer = 0 if op == "for key share" else (new or old).n
        rows = [r for r in rows if r != old] + [new] * bool(new)
        if old and shape.cascades:
            was = getattr(old, shape.refers)
            kids = [(i, getattr(new, shape.refers) if r == was else r)
                    for i, r in kids if new or r != was]
    if (distinct([r.id for r in rows]) and distinct([i for i, _ in kids]) and
            (shape.index != "unique" or distinct([r.u for r in rows])) and
            (shape.deferred or not orphans(shape, rows, kids))):
        return (frozenset(rows), frozenset(kids)), answer
    return state, None


def play(shape, state, ops, n):
    """The last state, and (op, n, answer) of each."""
    history = []
    for op in ops:
        state, answer = step(shape, state, op, n)
        history.append((op, n, answer))
    return state, history


def replay(shape, state, history):
    """The last state; None if an answer would have been another."""
    for op, n, answer in history:
        state, due = step(shape, state, op, n)
        if due != answer:
            return None
    return state


class Case:
    def __init__(self, shape, mode, start, ops, at, other):
        self.shape, self.mode, self.start = shape, mode, start
        self.ops, self.at, self.other = ops, at, other
        self.history, self.base, self.end = [], None, None

    def __str__(self):
        told = ["%s: %s" % (op, answer) for op, _, answer in self.history]
        told.insert(self.at, "[%s]" % ", ".join(self.other))
        return "%s from %s: %s; %s" % (
            self.mode, shown(self.start), "; ".join(told), self.end)

    def sql(self, op, n):
        return SQL[op].format(*range(self.base, self.base + 4), n=n)

    def binds(self, op, answer):
        """Is it promised that the answer still holds at COMMIT?"""
        if self.mode == "serializable":
            return True
        if op.startswith("for") and self.mode == "atomic":
            return False
        return answer is not None and op not in ("read", "scan")

    def last_writer_wins(self):
        first = [op for op, _, answer in self.history[:self.at]
                 if self.binds(op, answer)]
        if first[:2] in (["insert", "delete"], ["offer", "delete"]):
            del first[:2]
        return (self.mode == "atomic" and self.shape == Shape() and
                first[:1] in (["update"], ["upsert"], ["delete"]))

    def allowed(self):
        """The states that it may have left."""
        shape, start = self.shape, self.start
        alone, theirs = play(shape, start, self.other, THEIRS)
        if self.end != "COMMIT":
            # With nobody in its way, only a statement of its own can fail it.
            answers = [a for _, _, a in play(shape, start, self.ops, MINE)[1]]
            excused = self.other or self.end == "ROLLBACK" and None in answers
            # A scan is verified only when no other case writes to the table.
            scans = self.mode == "serializable" and (
                "scan" in self.ops or shape.refers)
            return [alone] if excused or scans else []
        first, then = ([h for h in part if self.binds(h[0], h[2])] for part in
                       (self.history[:self.at], self.history[self.at:]))
        if self.last_writer_wins():
            return [replay(shape, start, first + then)]
        orders = [theirs + first + then, first + then + theirs]
        # A row that came and went, and nothing with it, leaves no trace.
        if shape == Shape() and self.mode != "serializable":
            mine = first + then
            orders += [theirs + mine[i:] for i in range(len(mine) + 1)
                       if start == EMPTY == replay(shape, start, mine[:i])]
        states = [replay(shape, start, order) for order in orders]
        # A child that came too late: the block may yet delete it, or give it
        # another parent.
        if self.other == ["child"] and self.mode != "serializable":
            late = replay(shape._replace(deferred=True), start,
                          first + theirs + then)
            states += [late] if late and not orphans(shape, *late) else []
        return states


def shown(state):
    return [sorted(map(tuple, part)) for part in state]


def cases_of(shape, ops, others, modes, length):
    """But for those with a statement that has nothing to do."""
    def idle(mode, state, some):
        return mode != "serializable" and any(
            answer is None and op not in ("undone", "failed")
            for op, _, answer in play(shape, state, some, MINE)[1])

    starts = [[], ["insert"]] + [["insert", "child"]] * bool(shape.refers)
    for made, other, mode in itertools.product(starts, [[]] + others, modes):
        start = play(shape, EMPTY, made, 1)[0]
        if idle(None, start, other):
            continue
        for n in range(1, length + 1):
            for block in itertools.product(ops, repeat=n):
                for at in range(1 if other else n, n + 1):
                    if not idle(mode, start, block[:at]):
                        yield Case(shape, mode, start, block, at, other)


# ---- the cluster ----

def connect():
    pairs[:] = [[w.Conn("127.0.0.1", cluster.port, user="postgres",
                        database="postgres") for _ in range(2)]
                for _ in range(AT_ONCE)]


def send(conn, texts):
    conn.send(*(w.message("Q", w.string(t)) for t in texts))


def numbers(messages):
    equal(w.error(messages), {})
    return [tuple(map(int, r)) for r in w.rows(messages)]


def run(sql):
    return numbers(pairs[0][0].query(sql))


def statements(c, ops):
    """(op or None, text): a plain block needs a savepoint to go on."""
    for op in ops:
        saved = op == "failed" and "atomic" not in BEGIN[c.mode]
        yield op, "savepoint s; " * saved + c.sql(op, MINE)
        if saved:
            yield None, BACK


def say(c, conn, script):
    """Sends it, lets the other cases do so, and notes the answers."""
    send(conn, [text for _, text in script])
    yield
    for op, _ in script:
        got = conn.until_ready()
        code, rows = w.error(got).get("C"), w.rows(got)
        check(code in (None, "23503", "23505", "25P02", "3B001", "40001"),
              c, got)
        if op:
            c.history.append((op, MINE, int(rows[0][0]) if rows else None))
        c.end = code or w.tags(got)[-1]


def act(c, mine, theirs):
    begin = "%s; insert into applied values (%d)" % (BEGIN[c.mode], c.base)
    yield from say(c, mine, [(None, begin), *statements(c, c.ops[:c.at])])
    send(theirs, ["; ".join(c.sql(op, THEIRS) for op in c.other)])
    yield
    equal(w.error(theirs.until_ready()), {}, c)
    yield from say(c, mine, [*statements(c, c.ops[c.at:]), (None, "commit")])


def fill(table, rows, more=""):
    return rows and run("insert into %s values %s %s" % (
        table, ",".join(map(str, rows)), more))


def make_tables(shape, cases):
    run("drop table if exists c, p, applied")
    run("create table applied (base int)")
    run("create table p (id int primary key, u int, n int)")
    if shape.index:
        run("create %s index on p (u)" % shape.index)
    run("create table c (id int primary key, r int %s %s)" % (
        "references p (%s)" % shape.refers if shape.refers else "",
        "on delete cascade on update cascade" * shape.cascades))
    fill("p", [(c.base + 1, c.base + 1, 1) for c in cases if c.start[0]])
    fill("c", [(c.base + 1, c.base + 1) for c in cases if c.start[1]])


def wrong_entries(shape, cases, rows):
    """Values that the index and the rows do not agree on."""
    values = [c.base + u for c in cases for u in (1, 2)]
    there = {u for _, u, _ in rows}
    if shape.index == "unique":
        free = fill("p", [(-u, u) for u in values],
                    "on conflict do nothing returning u")
        return there ^ (set(values) - {u for u, in free})
    if shape.index == "global":
        return there ^ {u for i in range(0, len(values), 50) for u, in run(
            "select u from p where u in %s" % (tuple(values[i:i + 50]),))}
    return set()


def explore(shape, ops, others, modes=BEGIN, length=LENGTH):
    cases = list(cases_of(shape, ops.split(", "),
                          [o.split(" + ") for o in others.split(", ")],
                          modes, length))
    for i, c in enumerate(cases):
        c.base = 10 * i
    make_tables(shape, cases)
    for i in range(0, len(cases), AT_ONCE):
        list(itertools.zip_longest(*(
            act(c, *pair) for c, pair in zip(cases[i:i + AT_ONCE], pairs))))
    left = [(set(), set()) for _ in cases]
    rows = run("select id, u, n from p")
    for i, u, n in rows:
        left[i // 10][0].add(Row(i % 10, u % 10, n))
    for i, r in run("select id, r from c"):
        left[i // 10][1].add((i % 10, r % 10))
    applied = {base for base, in run("select base from applied")}
    bad = ["%s left %s" % (c, shown(state)) for c, state in zip(cases, left)
           if state not in c.allowed() or
           (c.base in applied) != (c.end == "COMMIT")]
    bad += ["%s broke the index" % cases[u // 10]
            for u in sorted(wrong_entries(shape, cases, rows))]
    print("   %d blocks, %d committed" % (len(cases), len(applied)))
    check(not bad, len(bad), "are wrong:\n  ", "\n   ".join(bad[:20]))


WRITES = "insert, update, delete, delete + insert"
# Rows that others hang on are validated whatever validate_writes says.
TIED = "plain", "atomic", "serializable"


@claim
def no_change_of_a_row_is_lost():
    explore(Shape(), "insert, offer, upsert, update, delete, read, for update, "
            "for no key update, for share, for key share, undone, failed",
            WRITES)


@claim
def what_is_taken_back_leaves_the_conditions_before_it():
    explore(Shape(), "insert, update, delete, for update, undone, failed",
            "insert, update", ("plain", "validated"), LENGTH + 1)


@claim
def serializable_blocks_see_one_state_of_a_key():
    explore(Shape(), "insert, delete, read, scan", "insert, delete",
            ["serializable"], LENGTH + 1)


@claim
def unique_values_go_with_their_rows():
    explore(Shape("unique"), "insert, upsert, revalue, move, delete, rival",
            "insert, revalue, move, delete, rival, delete + rival", TIED)


@claim
def entries_of_a_global_index_go_with_their_rows():
    explore(Shape("global"), "insert, upsert, revalue, move, delete",
            "insert, revalue, move, delete", TIED)


def families(shape, rekey):
    explore(shape, "update, for key share, child stays, " * LONG +
            "insert, delete, child, child moves, child goes, " + rekey,
            "update, child moves, " * LONG +
            "insert + child, delete, child, " + rekey,
            TIED if LONG else TIED[:2])


@claim
def no_child_is_left_without_its_parent():
    families(Shape(None, "id"), "move")


@claim
def cascades_take_all_children_and_no_others():
    families(Shape(None, "id", True), "move")
    families(Shape("unique", "u", True), "revalue")


os.environ.update(SKAIDB_STORAGE_ROW_LOCKS_MAX="0", SKAIDB_SLOTS="4")
cluster = Cluster(nodes=2, gateways=1)  # one node makes no probes
pairs = []
main(connect)
