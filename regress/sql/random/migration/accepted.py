"""The differences that are no faults, each with its reason.

A rule can accept an error on one or both servers, the description of a column, or the
spelling of a dump. No rule can accept other rows. Faults do not belong here.
"""
import re
from collections import namedtuple

# `sql`, `theirs` and `ours` are patterns for the start of the statement, and of the
# answers of PostgreSQL and skaidb: "ok", or the SQLSTATE and the message.
Rule = namedtuple("Rule", "name reason sql theirs ours what", defaults=["error"])

WRITE = r"insert|update|delete|merge|copy|call|with changed"
BAD_ROW = r"2[23]|44000|42501 new row"
MUTABLE = r"42P17 .* (marked IMMUTABLE|not immutable)"
# Reasons that lie in the rows or in other objects, and reasons in the statement.
STATE = r"2[23]|2BP01|5500[06]|42P16 multiple|42P17 partition .* would overlap"
DEFINITION = (r"42P1[67]|42804|42701|42710|42809|42704 data type"
              r"|0A000 (cannot alter type of a column|unique constraint on part"
              r"|ALTER TABLE / ADD CONSTRAINT USING)")

RULES = [
    Rule("spelling of a dump",
         "PostgreSQL restores both dumps to the same definitions and rows.",
         "", "", "", "spelling"),
    Rule("first of several violations",
         "Both refuse the rows. The order of rows and of constraints is undefined.",
         WRITE + "|alter table|commit|set constraints|create unique", BAD_ROW, BAD_ROW),
    Rule("uniqueness at the end of a statement",
         "Rows may take each other's keys (indexes.md). The result on PostgreSQL"
         " depends on the order of its rows.",
         r"(with changed as \()?update (only )?\S+ set [^=]* = (?!'|-?\d|null|default)",
         "23505|23P01", "ok"),
    Rule("new label",
         "A transaction can use an enum label that it has added (user-types.md).",
         "", "55P04", "ok|42501|" + BAD_ROW),
    Rule("two reasons to refuse",
         "Both refuse a definition that has two faults, and look in another order.",
         "create|alter", STATE, f"{STATE}|{DEFINITION}"),
    Rule("two reasons to refuse", "As above.", "create|alter", DEFINITION, STATE),
    Rule("privilege and another reason",
         "Both refuse. One finds the other reason while it plans the statement.",
         WRITE, "42501 permission|2[23].* domain", "42501 permission|55000"),
    Rule("array of a domain over an array", "Not supported (user-types.md).",
         "", "", "0A000 arrays of domains over arrays"),
    Rule("array of a domain",
         "A result describes it as an array of the base type (user-types.md).",
         "", "", "", "user-defined type"),
    Rule("USING with unrelated types", "The SQLSTATE is that of PostgreSQL 15.",
         "", "42883|42725|XX000 failed to find conversion", "428.. JOIN/USING"),
    Rule("unlogged parent", "Unlogged tables are durable (no-effect.md).",
         "alter table", "42P16 (constraints on permanent|could not change)", "ok|23"),
    Rule("composite partition key", "Not supported (partitioning.md).",
         "create", "", "0A000 partition keys of composite"),
    Rule("limits of collations", "Not supported (text.md).", "", "",
         "0A000 (nondeterministic collations are not|ordering records that have"
         "|cannot give a nondeterministic)"),
    Rule("conflict of collations",
         "skaidb reports it even if no row is compared (text.md).", "", "", "42P22"),
    Rule("stored row type", "Not supported (user-types.md).",
         "drop", "", "0A000 cannot drop column .* uses its row type"),
    Rule("key without an order", "PostgreSQL fails only when it compares two keys.",
         "create|alter", "ok|42883", r"42704 data type (\S+\[\]|[ty]\d+) has no"),
    Rule("field without an order", "Such records sort by bytes (user-types.md).",
         "", "42883 could not identify", "ok|" + BAD_ROW),
    Rule("identity of a partition", "PostgreSQL 15 allows it too.",
         "alter table", "42P16 cannot (add|drop|change) identity", "ok|55000"),
    Rule("deferrable arbiter",
         "PostgreSQL fails only if no other index has a conflict"
         " (deferred-constraints.md).",
         r"insert .* on conflict do|call", "ok|" + BAD_ROW, "55000 ON CONFLICT does"),
    Rule("deferrable key beside the arbiter",
         "The primary key decides, or the key is only that of a partition.",
         "insert|call", "55000 ON CONFLICT does", "ok|" + BAD_ROW),
    Rule("cast in an immutable expression",
         "Nodes test no domains (user-types.md), and the text of floats, bytea and"
         " shapes depends on settings (indexes.md).",
         r"(create|alter table) .*(\)::text|::(\w+\.)?y\d)", "", MUTABLE),
    Rule("text of a container",
         "It is immutable here if the text of the elements is (indexes.md).",
         r"(create|alter table) .*\)::text", MUTABLE, "ok|" + BAD_ROW),
    Rule("row type in a definition", "PostgreSQL treats it like a stored column.",
         "alter", "0A000 .* because (function|rule) .* uses", "ok|" + BAD_ROW),
    Rule("name taken during a wait", "PostgreSQL reports its catalog's unique index.",
         "create|alter", '23505 .* "pg_', "42P07|42710|42723"),
    Rule("trigger of a partition", "Both refuse; PostgreSQL 15 has no SQLSTATE for it.",
         "alter trigger", "XX000 cannot rename", "0A000 cannot rename"),
    Rule("published column", "Only a row filter fixes its type (schema-changes.md).",
         "alter table", "0A000 .* used by a publication", "ok|" + BAD_ROW),
    Rule("bound outside a domain", "Rows are still tested (partitioning.md).",
         ".* for values ", "23514 value for domain|23502 domain", "ok"),
    Rule("snapshot before a rewrite",
         "PostgreSQL shows such a snapshot an empty table (isolation.md).",
         "", "", "72000"),
]

# PostgreSQL names the copy of an index, for LIKE or a partition, after the names that
# its columns first had. skaidb uses the present ones (indexes.md). Later statements
# name these indexes, so PostgreSQL runs this after each RENAME COLUMN.
RENAME_IN_INDEXES = """do $$ begin
    update pg_attribute set attname = '%s' from pg_index
    where indexrelid = attrelid and indexrelid > %s and attname = '%s'
      and attname <> (select t.attname from pg_attribute t where t.attrelid = indrelid
                      and t.attnum = indkey[pg_attribute.attnum - 1]);
    exception when unique_violation or serialization_failure or lock_not_available then
    end $$"""


def accepted(d):
    """The name of the rule that accepts the difference, or None."""
    if d.what not in ("error", "spelling", "user-defined type"):
        return None
    return next((rule.name for rule in RULES if rule.what == d.what
                 and re.match(rule.sql, d.sql) and re.match(rule.theirs, d.theirs)
                 and re.match(rule.ours, d.ours)), None)
