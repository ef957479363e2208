"""Tells whether something that a SERIALIZABLE transaction has read was changed.

A lookup by a unique key reads the columns that it names, and any other query its whole
table. A constraint's check reads only keys. The tables are those of tables.py.
"""
import re

from migration.kinds import failure

from .model import is_ddl

LOOKUP = re.compile(
    r"(?:(?:insert into \w+ )?select (?P<columns>[\w, *]+) from|update|delete from)"
    r" (?P<table>\w+)(?: set [^(]*)? where (?P<tenant>tenant = 1 and )?"
    r"(?P<condition>(?P<key>id|code) = \d+)(?P<rest>| and .*| for .*| returning .*)$")
PLAIN_INSERT = re.compile(r"insert into \w+ values (?!.* do update)")
RELATION = re.compile(
    r"\b(?:from|update|into|join|table|truncate|on|references|copy|view) (?:only )?"
    r"(?:\w+\.)?(?=(item|stocked|low|high|shelf|part|crate|audit|t\d+"
    r"|room|booking|note|counter)\b)")
WRITE = re.compile(r"insert|update \w+ set|delete|merge")
FREES_KEY = re.compile(r"delete|set (id|valid) =")
BASES = {"stocked": "item", "low": "item", "high": "item", "counter": "item"}
CHILDREN = {"shelf": ["item", "part"], "item": ["part"], "room": ["booking"]}
KEYS = {"shelf": "id", "item": "id, code, shelf, n > 0", "part": "id, item",
        "room": "id, valid", "booking": "id, room, valid", "note": "id"}


def relations(statements):
    """The tables that the statements name. A view or partition stands for its table."""
    return {BASES.get(name, name)
            for sql in statements for name in RELATION.findall(sql)}


def is_change(sql):
    return is_ddl(sql) or "truncate" in sql


def queries(sql, setup, tables):
    """Queries whose results change if something that the statement reads does."""
    sql = re.sub(r"^begin[^;]*; ", "", sql)
    named = relations([sql]) & set(tables)
    found = set()
    if WRITE.search(sql):
        found |= {f"select {keys} from {t}" for t, keys in KEYS.items() if t in tables}
    if FREES_KEY.search(sql):
        found |= {f"select xmin from {child}" for t in named
                  for child in CHILDREN.get(t, []) if child in tables}
    lookup = LOOKUP.match(sql)
    if lookup and is_unique(lookup, setup):
        narrow = lookup["columns"] and not lookup["rest"] and "policy" not in setup
        columns = lookup["columns"] if narrow and "*" not in sql else "xmin, *"
        table = BASES.get(lookup["table"], lookup["table"])
        return found | {f"select {columns} from {table} where {lookup['condition']}"}
    if PLAIN_INSERT.match(sql):
        return found
    return found | {f"select xmin, * from {table}" for table in named}


def is_unique(lookup, setup):
    if lookup["key"] == "code":
        return "code int unique" in setup
    table = BASES.get(lookup["table"], lookup["table"])
    key = "tenant, id" if lookup["tenant"] else "id"
    return bool(re.search(rf"table {table} .*primary key \({key}\)", setup))


class Watch:
    """Follows, on PostgreSQL, what a transaction had read when `event` failed."""

    def __init__(self, server, schedule, history, event):
        self.server, self.event = server, event
        self.own = [e.sql for e in event.block if e.tick <= event.tick]
        self.others = [e.sql for e in history.events if e.block is not event.block
                       and event.block[0].tick <= e.block[-1].ended <= event.ended]
        self.used = relations(e.sql for e in history.events[:event.ended]
                              if e.block is not event.block
                              and e.block[-1].ended >= event.block[0].tick)
        setup = "\n".join(sql for _, sql in schedule.setup)
        self.seen = {query: set() for sql in self.own
                     for query in queries(sql, setup, server.tables)}
        self.hidden = set()  # the tables that a lock has kept from a sample

    def sample(self):
        for query, results in self.seen.items():
            got = self.server.admin.run("set local lock_timeout = 1; " + query)
            if failure(got) == "55P03":
                self.hidden |= relations([query])
            else:
                results.add(repr((got.rows, failure(got))))

    def has_changed(self):
        # A transaction that writes no row can come first in the serial order, unless
        # it changes a table that another one has used.
        if not any(WRITE.search(sql) or " for " in sql for sql in self.own):
            if not relations(filter(is_change, self.own)) & self.used:
                return False
        self.sample()
        written = relations(s for s in self.others if WRITE.search(s) or is_change(s))
        return bool(self.hidden & written) or any(
            len(results) > 1 for results in self.seen.values())
