"""The differences that are no faults, each with its reason.

A rule can accept an error, a warning, the description of a column, or a detail of a
dump. No rule can accept other rows that come silently. Faults do not belong here.
"""
import re
from collections import namedtuple

from .kinds import NO_ROWS

# `sql`, `theirs` and `ours` are patterns for the start of the statement, and of the
# answers of PostgreSQL and skaidb: "ok", or the SQLSTATE and the message. `after` is a
# pattern for a part of the script so far.
Rule = namedtuple("Rule", "name reason sql theirs ours what after",
                  defaults=["error", ""])

WRITE = r"insert|update|delete|merge|copy|call|with changed"
MUTABLE = r"42P17 .* (marked IMMUTABLE|not immutable)"
# An error whose cause is the statement, and not a fault or the state of the server.
REFUSAL = r"0A|2[0-3B]|25001|3[4BF]|4[24]|5500[06]|55P04"
BAD_CONSTANT = (r"23502 domain|23514 value for domain|22026 bit string|22001 value too"
                r"|22003 (numeric field|\w+ out of range)|2202E"
                r"|0A000 cannot convert (NaN|infinity)")
OUTSIDE_DOMAIN = "23502 domain|23514 value for domain"
# A query, perhaps of a view, or a condition that casts a constant to a domain.
CASTS = r"select|with w|fetch|execute|.* (where|using|check|when) .*'::(\w+\.)?y\d"
CONDITIONAL = "select|update|delete|with|fetch|execute|.* where "
MOVES_KEYS = (r"((with changed as \()?update (only )?\S+|merge .* update)"
              r" set [^=]* = (?!'|-?\d|null|default)")
IN_BLOCK = r"(?=(?s:.*)\nbegin.*(\n(?!commit$|rollback$).*)*\Z)"
COLLATED_DOMAIN = r'create domain .* collate "\w+-x-icu"'
FAILED_DOMAIN = "23514 (value for domain|column .* contains values)"
# An index keeps the implied casts to text of its columns' former types.
TO_UNSTABLE_TEXT = (r"alter table .* type (real|double precision|bytea|point|box"
                    r"|polygon|circle)\b")
TO_CONTAINER = r"alter table .* type (money|\w+range|[\w \"(,)]+\[\]|(\w+\.)?y\d)"
NOT_UPDATABLE = r"0A000 cannot .* of view|55000 cannot \w+( into)? view"
# A field or an element, which can be NULL whatever its domain.
NULLABLE_PART = r"\(+[^()]*\)+(\.|\[1\])"
VIOLATED = "23514 check .* by some row|23505 could not create|23P01 could not create"
ROW_TYPE_COLUMN = r'(create .*table .*[(,] ?|add column )(\w+|"[^"]*")(?<!like) t\d'
TYPE_NAME = r'[ :]name\b(?!")'

RULES = [
    # Descriptions.
    Rule("spelling of a dump",
         "PostgreSQL restores both dumps to the same definitions and rows.",
         "", "", "", "spelling"),
    Rule("chosen name", "See names.py.", "", "", "", "chosen name"),
    Rule("copied key",
         "A partition gets its parent's key beside one of another kind"
         " (partitioning.md).", "", "", "", "copied key"),
    Rule("array of a domain",
         "A result describes it as an array of the base type (user-types.md).",
         "", "", "", "user-defined type"),

    # Nothing changes on either server.
    Rule("both refuse",
         "Which of several faults is reported is undefined (compatibility.md).",
         "", REFUSAL + "|XX000", REFUSAL),

    # The order of evaluation decides.
    Rule("uniqueness at the end of a statement",
         "Rows may take each other's keys (indexes.md). The result on PostgreSQL"
         " depends on the order of its rows.",
         MOVES_KEYS, "23505|23P01", "ok"),
    Rule("uniqueness at the end of a statement", "As above, in the called procedure.",
         "call", "23505", "ok",
         after=rf"procedure (?P<p>\S+)\(\) .*{MOVES_KEYS}(?s:.*)\ncall (?P=p)\(\)\Z"),
    Rule("uniqueness row by row",
         "With a trigger, the result depends on the order of rows here too.",
         MOVES_KEYS, "ok", "23505|23P01", after="create trigger .* update"),
    Rule("constant that no row gets", "PostgreSQL converts it while it plans.",
         WRITE, BAD_CONSTANT, NO_ROWS),
    Rule("constant that no row gets", "As above, for an array in an unused action.",
         r"merge .* when matched .*'\{", OUTSIDE_DOMAIN, "ok", after=r"y\d+\[\]"),
    Rule("constant that no row gets", "As above. No row matches a NULL.",
         r"merge .*\(values \(null::[\w.]+\)\) .* then update set [^=]* = '",
         "22001 value too", "ok"),
    Rule("array that is not needed", "The order of evaluation is undefined.",
         CONDITIONAL, "2202E", "ok", after=r"array\["),
    Rule("array that is not needed", "As above.",
         CONDITIONAL + "|(insert|create) .* select |refresh", "ok", "2202E",
         after=r"array\["),
    Rule("array that is not needed", "PostgreSQL skips the key of a lone partition.",
         WRITE, "ok", "2202E", after=r"partition by .*array\["),
    Rule("array that is not needed", "PostgreSQL leaves a predicate at its first NULL.",
         WRITE, "ok", "2202E", after=r"index .* where .* and .*array\["),
    Rule("cast that is not needed", "The order of evaluation is undefined.",
         CASTS, OUTSIDE_DOMAIN, "ok"),
    Rule("cast that is not needed", "As above.", CASTS, "ok", OUTSIDE_DOMAIN),
    Rule("cast that is not needed", "PostgreSQL folds it to rebuild an empty index.",
         "alter table .* type |reindex|vacuum|truncate", OUTSIDE_DOMAIN, "ok",
         after=r"index .*'::(\w+\.)?y\d(?s:.*)\nalter domain \S+ add"),
    Rule("argument outside its domain", "PostgreSQL inlines the call, and skips it.",
         r".*(\bf\d\(.*, | ### )", "ok", "23514 value for domain",
         after=r"function \S+ (\w+\.)?y\d+, y .* return coalesce"),
    Rule("call that is not needed", "PostgreSQL checks the body while it plans.",
         "select|update|delete|declare|with|refresh|(create|insert) .* select",
         "42P13 return type", "ok",
         after=r"returns setof(?s:.*)view .* from f\d\(\)"),
    Rule("view that is not needed",
         "PostgreSQL skips the privileges of a subquery that it removes"
         " (privileges.md).",
         "select .* where ", NO_ROWS, "42501 permission denied for table",
         after=r"create view (?s:.*) owner to "),
    Rule("view that is not needed", "As above, where it scans no partition.",
         r"(update|delete) .* where .*\(select ", NO_ROWS,
         "42501 permission denied for table",
         after=r"partition by(?s:.*)create view (?P<v>\S+) (?s:.*)"
         r"\(select .*from (?P=v)\b.*\Z"),
    Rule("predicate that fails", "Such an index takes the row (indexes.md).",
         WRITE + "|alter table|refresh", r"2202E|22003 \w+ out of range", "ok",
         after="index on .* using (brin|gist|spgist) .* where "),
    Rule("cascade beside a restriction", "The order of the deleted rows is undefined.",
         "delete|merge", "ok", "23503 update or delete", after=" on delete "),
    Rule("restriction before a cascade", "NO ACTION is checked last (foreign-keys.md).",
         WRITE, "23503 update or delete", "ok",
         after=r"^(alter table \S+ add foreign key ).*( references \S+ )(?s:.*)"
         r"\n\1.*\2.* on (delete|update) "),

    # PostgreSQL's bugs.
    Rule("COPY without a NOT NULL domain", "A bug: PostgreSQL stores the NULL.",
         "copy", "ok", "23502 domain"),
    Rule("COPY without a checked domain", "As above.",
         "copy", "ok", "2202E|23514 value for domain",
         after=r"domain .*check .*(array\[|is not null|coalesce|is null then)"),
    Rule("internal error", "A bug: PostgreSQL gives XX000.", "", "XX000", "ok"),
    Rule("foreign key on an array", "A bug: PostgreSQL's own query fails for some.",
         "", r"42883 operator does not exist: .* pg_catalog\.= "
         '|42804 cannot determine element type of "anyarray"', "ok",
         after="foreign key"),
    Rule("foreign key on a collated domain",
         "A bug: PostgreSQL's own query mixes the domain's and the column's collation.",
         WRITE + "|alter table|commit|set constraints", "42P22", "ok",
         after="create domain .* collate (?s:.*)foreign key"),
    Rule("generated column of a partition", "A bug: PostgreSQL cannot drop its index.",
         "alter table .* set expression", "2BP01 cannot drop (index|constraint)", "ok"),
    Rule("constraint on a partition's index", "As above, to change a type.",
         "alter table .* type ", "2BP01 cannot drop (index|constraint)", "ok",
         after="partition by"),
    Rule("name of a rebuilt foreign key", "A bug: an internal copy has taken it.",
         "alter table .* type ", r'42710 constraint "[^"]*_fkey\d', "ok",
         after="partition by"),
    Rule("whole row in USING", "A bug: PostgreSQL reads the old row as the new type.",
         "alter table .* using ", "42804 table row type and query-specified", "ok"),
    Rule("duplicates in a concurrent refresh",
         "A bug: PostgreSQL loses equal rows that have a NULL.",
         "refresh materialized view concurrently", "ok", "23505"),
    Rule("DROP EXPRESSION with grandchildren", "A bug: PostgreSQL does not recurse.",
         "alter table (?!only)", "0A000 .* DROP EXPRESSION must be applied", "ok"),
    Rule("rows left in a default partition",
         "A bug: with NULL in the list and other column numbers, PostgreSQL skips the"
         " scan, and then no longer finds those rows.",
         r"alter table .* attach .*null\)$", "ok", "23514 updated partition"),
    Rule("constraint that a dropped field breaks",
         "PostgreSQL keeps the violating rows, so its dump does not restore.",
         r"alter (type|table) .*drop (attribute|column)|drop .* cascade", "ok",
         VIOLATED),
    Rule("constraint that a dropped field breaks", "As above, for a domain's check.",
         r"alter (type|table) \S+ drop (attribute|column)", "ok",
         OUTSIDE_DOMAIN, after=r"domain \S+ as (\w+\.)?[ty]\d|domain .*check .*\)'::"),
    Rule("constraint that a new field breaks", "As above (schema-changes.md).",
         r"alter type \S+ add attribute", "ok", f"{VIOLATED}|{OUTSIDE_DOMAIN}"),
    Rule("constraint that a new field breaks", "As above, for a stored row type.",
         r"alter table \S+ add column (?!.* (default|unique|generated)\b)", "ok",
         f"{VIOLATED}|23514 value for domain",
         after=r"domain \S+ as t\d|" + ROW_TYPE_COLUMN),
    Rule("row constant that no longer fits", "A bug: PostgreSQL misreads its bytes.",
         "alter .* type ", "", "0A000 .* used by a row constant"),
    Rule("row constant that no longer fits", "As above, in the table's own index.",
         "alter table .* type ", "ok", "22P02", after=r"index .*\)'::(\w+\.)?t\d"),
    Rule("key of a former partition", "A bug: PostgreSQL looks for it in the children.",
         "alter table .* drop constraint", "42704 constraint", "ok", after=" detach "),
    Rule("NOT VALID check of a child", "A bug: PostgreSQL cannot create it again.",
         "alter table .* type ", "42P17 .* conflicts with NOT VALID", "ok"),
    Rule("orphan with a NULL field", "A bug: PostgreSQL's validation skips the row.",
         "alter table", "ok", "23503 .*: a field is NULL"),

    # Only skaidb refuses, or warns.
    Rule("new column in its own default", "A row literal lacks it (schema-changes.md).",
         r"alter table .*drop column .*add column .*'::(\w+\.)?t\d", "ok",
         "22P02 malformed record"),
    Rule("statistics without an order", "As for an index on the column (text.md).",
         "create statistics", "ok", "0A000 statistics are supported only"),
    Rule("orphan with a new primary key", "It counts as a new row (foreign-keys.md).",
         "update|merge|with changed|call|commit|insert .* do update", "ok",
         "23503 insert or update", after="foreign key .* not valid"),
    Rule("pending check of a new primary key", "As above.",
         "alter table|create .*index|truncate|drop", "ok", "55006 .* pending trigger",
         after=r"\nbegin.*(\n(?!commit$|rollback$).*)* set id = "),
    Rule("pending check of a partition", "PostgreSQL builds its new key regardless.",
         r"alter table \S+ add (unique|primary)", "ok", "55006 .* pending trigger",
         after="partition by"),
    Rule("function under a row literal", "Not supported (user-types.md).",
         r".*'[({]", "", "0A000 a function cannot run SQL statements while"),
    Rule("cascade to a child alone", "The parent would be unusable (partitioning.md).",
         "(drop|alter) .* cascade", "ok", "0A000 cannot drop .* it is inherited"),
    Rule("element of a domain's array", "The whole array is tested (user-types.md).",
         r".* set [^=]*\[1\] = ", "ok", "23502 domain"),
    Rule("argument that is not needed", "PostgreSQL first simplifies the call.",
         r"(create|alter table) .*(f\d|coalesce)\(.*to_jsonb\(", "ok", MUTABLE),
    Rule("argument that is not needed", "As above, to a NULL.",
         r"(create|alter table) .*\(f\d\(", "ok", MUTABLE,
         after="immutable return null::"),
    Rule("index key of a skipped row", "It is computed first (indexes.md).",
         "insert .* on conflict|call", "ok", "22012|2202E|22003", after="index .*on "),
    Rule("indexed comparison of caseless fields", "Not supported (text.md).",
         r"(create|alter table) .*\)'::", "", MUTABLE,
         after=r"collate (caseless|l\d)"),
    Rule("collation of VALUE", "It is that of the domain (user-types.md).",
         "", "ok", FAILED_DOMAIN, after=COLLATED_DOMAIN),
    Rule("collation of VALUE", "As above.", "", FAILED_DOMAIN, "ok",
         after=COLLATED_DOMAIN),
    Rule("value that is tested again", "It violates its domain (user-types.md).",
         "", "ok", "23514 value for domain", after="alter domain .* not valid"),
    Rule("value that is tested again", "As above.", r".*\bf\d\(", "ok", "23502 domain"),
    Rule("value that is tested again", "As above, in a stored definition.",
         "", "ok", "23502 domain",
         after=rf"^(create|alter) .*(\bf\d|(always|expression) as )\({NULLABLE_PART}"),
    Rule("value that is tested again", "As above, in an assignment.",
         rf".*( set [^=]* =| using|\) select) {NULLABLE_PART}", "ok", "23502 domain"),
    Rule("default in a stored row type",
         "PostgreSQL refuses it too, except for a partitioned table.",
         "alter table .*add column", "ok", "0A000 .* uses its row type",
         after="partition by"),
    Rule("foreign key within a hierarchy", "Not supported (schema-changes.md).",
         "alter table .* type ", "ok", "42804 foreign key",
         after="(inherit|partition of|attach)"),
    Rule("ARRAY of a domain over an array",
         "Not supported, with a warning (user-types.md).",
         r".*array\[", "", "arrays of domains over arrays", "warning"),
    Rule("cascade to a key column", "Not supported (user-types.md).",
         "(drop|alter) .* cascade", "", "0A000 cannot drop .* part of the primary key"),
    Rule("fields under a key", "Not supported (schema-changes.md).", "alter", "",
         "0A000 cannot alter .* of (foreign key|index|table) .* uses its fields"),
    Rule("stored row type of a view", "Not supported (views.md).",
         "create or replace view", "", "0A000 cannot add columns to view"),
    Rule("array of a domain over an array", "Not supported (user-types.md).",
         "", "", "0A000 arrays of domains over arrays"),
    Rule("composite partition key", "Not supported (partitioning.md).",
         "create", "", "0A000 partition keys of composite"),
    Rule("limits of collations", "Not supported (text.md).", "", "",
         "0A000 (nondeterministic collations are not|ordering records that have"
         "|cannot give a nondeterministic)"),
    Rule("conflict of collations",
         "skaidb reports it even if no row is compared (text.md).", "", "", "42P22"),
    Rule("stored row type", "Not supported (user-types.md).",
         "(drop|alter) .* cascade", "",
         "0A000 cannot drop column .* uses its row type"),
    Rule("key without an order", "PostgreSQL fails only when it compares two keys.",
         "create|alter", "ok", r"42704 data type (\S+\[\]|[ty]\d+) has no"),
    Rule("deferrable arbiter",
         "PostgreSQL fails only if no other index has a conflict"
         " (constraints.md).",
         r"insert .* on conflict |call", "ok", "55000 ON CONFLICT does"),
    Rule("cast in an immutable expression",
         "The text of floats, bytea and shapes depends on settings (indexes.md).",
         r"(create|alter table) .*\)::text", "", MUTABLE),
    Rule("cast in an immutable expression", "As above.",
         "alter table .* type ", "", MUTABLE, after=r"(index|exclude).*\)::text"),
    Rule("implied cast in an index", "As above.", TO_UNSTABLE_TEXT, "ok",
         "42P17 functions in index|42883", after=r"(index|exclude) .*( where |\(\()"),
    Rule("not supported", "The statement changes nothing (compatibility.md).",
         "", "ok", "0A000"),

    # Only PostgreSQL refuses.
    Rule("index key of a dead row", "Only the present rows count (indexes.md).",
         "", ".*: only for dead rows$", "ok"),
    Rule("owner without privileges", "A foreign key needs none (foreign-keys.md).",
         "", "42501 .*: in a foreign key's query$", "ok"),
    Rule("column with two collations", "It gets the first, with a warning (text.md).",
         "create ", "42P22 (.* for view column|no collation was derived)", "ok"),
    Rule("schema of a multirange", "It has moved with its range type (user-types.md).",
         r"create type \S+ as range", '42710 type "[^"]*multirange"', "ok",
         after=r"create type (\S+) as range(?s:.*)\nalter type \1 set schema"),
    Rule("collation of a former type", "The index loses it (indexes.md).",
         "alter table .* type ", "42804 collations are not supported", "ok"),
    Rule("unique key in another collation",
         "Equal values are still in one partition (partitioning.md).",
         "create|alter table", "0A000 unique constraint on part", "ok",
         after="unique index .* collate "),
    Rule("constant partition key", "PostgreSQL inlines the call (partitioning.md).",
         r"create table .* partition by .*\bf\d\(", "42P17 cannot use constant", "ok"),
    Rule("new label",
         "A transaction can use an enum label that it has added (user-types.md).",
         "", "55P04", "ok"),
    Rule("stored array outside its domain", "It is tested at each use.",
         r"(create|alter) .*'\{", OUTSIDE_DOMAIN, "ok"),
    Rule("own row type in a new column's default",
         "The literal has the fields from before the statement.",
         r"alter table (\S+) .*add column .*'::\1", "22P02 malformed record", "ok"),
    Rule("own row type in a new column's default", "As above, for a child.",
         r"alter table .*add column .*'::t\d", "22P02 malformed record", "ok",
         after="inherit|partition of|attach"),
    Rule("change under an own cursor", "The cursor keeps its rows (cursors.md).",
         "", "55006 .* active queries", "ok"),
    Rule("whole row in a parent's check", "Each child tests its own row.",
         "alter table .* check ", r'42703 column "t\d+" does not', "ok"),
    Rule("constant of a column's former type",
         "A check or index reads it again as the new type (schema-changes.md).",
         "alter table .* type ", "42883|42725|42846|XX000 could not find cast",
         "ok"),
    Rule("whole row in a parent's index", "Each partition indexes its own row.",
         "create|alter table", "0A000 cannot convert whole-row", "ok"),
    Rule("row type in an index", "The index is built again.", "alter",
         r'0A000 .* because column "(i\d+|[^"]*_idx\d*)\.', "ok"),
    Rule("view column that only passes a column on",
         "The call of a function that returns its argument is updatable here.",
         WRITE, NOT_UPDATABLE, "ok",
         after=r"view .*f\d\([^(),]*\)+ as "),
    Rule("view column that only passes a column on",
         "So is the cast of a domain to its base type (views.md).",
         WRITE, NOT_UPDATABLE, "ok",
         after=r"domain \S+ as text\b(?s:.*)view .*\)::text\)* as "),
    Rule("collation of a name", "See is_collation_of_name.", "",
         '42P16 cannot change collation .*"C"|42P2[12]', "ok", after=TYPE_NAME),
    Rule("option of a partitioned table", "It has no effect (no-effect.md).",
         "alter table .*fillfactor", "42809|22023", "ok"),
    Rule("orphan that is updated twice", "As below, for a deferred check.",
         "commit|set constraints", "23503 insert or update", "ok",
         after=r"initially deferred not valid(?s:.*)update (\S+) (?s:.*)update \1 "),
    Rule("orphan that is updated twice",
         "PostgreSQL checks an unchanged key if its transaction has written the row.",
         "update|merge|with changed|call|insert .* do update", "23503 insert or update",
         "ok", after=rf"\A{IN_BLOCK}(?s:.*)foreign key .* not valid"),
    Rule("new values beside a stored row type", "The stored rows stay valid.",
         "alter table .*(add column|set expression)", "0A000 .* uses its row type",
         "ok"),
    Rule("SET LOGGED beside a stored row type", "It rewrites nothing (no-effect.md).",
         r"alter table \S+ set logged", "0A000 .* uses its row type", "ok"),
    Rule("pending check of another table",
         "The check runs at COMMIT, or its row is gone (constraints.md).",
         "truncate|(alter|drop) table|create .*index|reindex",
         "55006 .* pending trigger",
         "ok"),
    Rule("REINDEX of partitions in a block", "It is one transaction here.",
         "reindex", "25001", "ok"),
    Rule("operator on a domain",
         "A domain over an enum, and an array of a domain, have the operators of the"
         " base type (user-types.md).",
         "", r"42883 operator does not exist: (.*y\d+\[\]|\S*y\d+ [<=>]+ \S*y\d+$)",
         "ok"),
    Rule("prepared query with the same types",
         "A client sees neither a column's domain nor its collation.",
         "execute", "0A000 cached plan", "ok"),
    Rule("DEFAULT for a view's generated column", "The value is computed again.",
         r"update \S+( \S+)? set [^=]* = default", "428C9", "ok"),
    Rule("cascade to a repeated column", "The key is tested after the cascade.",
         WRITE, "42601 multiple assignments", "ok",
         after=r"foreign key \((.*), \1\)"),
    Rule("row filter with a user's objects", "Gateways can evaluate it.",
         "(create|alter) publication", "0A000 invalid publication WHERE", "ok"),
    Rule("domain inside a value", "skaidb validates such values (user-types.md).",
         "alter domain", "0A000 cannot alter type .* uses it", "ok"),
    Rule("unlogged parent", "Unlogged tables are durable (no-effect.md).",
         "alter table", "42P16 (constraints on permanent|could not change)", "ok"),
    Rule("field without an order", "Such records sort by bytes (user-types.md).",
         "", "42883 could not identify"
         r"|0A000 .* in statistics .* type (\w+\.)?[ty]\d", "ok"),
    Rule("identity of a partition", "PostgreSQL 15 allows it too.",
         "alter table", "42P16 cannot (add|drop|change) identity"
         "|55000 .* being attached contains an identity", "ok"),
    Rule("deferrable key beside the arbiter",
         "The primary key decides, or the key is only that of a partition.",
         "insert|call", "55000 ON CONFLICT does", "ok"),
    Rule("text of a container",
         "It is immutable here if the text of the elements is (indexes.md).",
         r"(create|alter table) .*\)::text", MUTABLE, "ok"),
    Rule("implied text of a container", "As above.",
         TO_CONTAINER, "42P17 functions in index", "ok"),
    Rule("implied cast from text", "As above, to the base type of a former domain.",
         r"alter table .* type (text|varchar|char|name|citext)\b",
         "42P17 functions in index", "ok",
         after=r"create domain \S+ as (money|\w+range|.*\[\])"),
    Rule("foreign key on an enum's domain", "It has the enum's operators.",
         "alter table", "42804 foreign key", "ok",
         after=r"type (y\d+) as enum(?s:.*)create domain \S+ as \1\b"),
    Rule("column that only a child generates", "PostgreSQL 15 allows it too.",
         r"alter table \S+ inherit", "42804 .* must not be a generated", "ok"),
    Rule("adopted key of a partition", "It goes with the index (partitioning.md).",
         "drop index", "2BP01 cannot drop index .* other objects", "ok",
         after=r"\A(?!(?s:.*)foreign key)(?s:.*)partition by"),
    Rule("view's default for a column with a value", "See views.md.",
         "insert", "428C9|42601 multiple assignments", "ok",
         after=r"create view (\S+) (?s:.*)alter table (only )?\1 alter .* set default"),
    Rule("row type in a definition", "PostgreSQL treats it like a stored column.",
         "alter", "0A000 .* because (function|rule) .* uses", "ok"),
    Rule("published column", "Only a row filter fixes its type (schema-changes.md).",
         "alter table", "0A000 .* used by a publication", "ok"),
    Rule("bound outside a domain", "Rows are still tested (partitioning.md).",
         ".* for values ", OUTSIDE_DOMAIN + "|2202E", "ok"),
]

# Two entries of a dump may differ in these parts. `sql` is the entry's type, and
# `needs` a pattern for a part of PostgreSQL's entry.
Detail = namedtuple("Detail", "name reason sql pattern needs", defaults=[""])
DETAILS = [
    Detail("IN list of reg* values", "One casts the array, and one its elements.",
           "(?!TABLE DATA).*", r"[()]|::oid(\[\])?", r"ARRAY\[\(*'\w+'::reg"),
    Detail("schema of a multirange", "It moves with its range type (user-types.md).",
           "TYPE", r"(?<=multirange_type_name = )\w+"),
    Detail("name of a domain's NOT NULL", "It has none, as in PostgreSQL 15.",
           "DOMAIN", r" CONSTRAINT \w+_not_null\d*"),
]


def is_collation_of_name(d):
    """In a database with the locale C, text that is computed from a value of type name
    has the default collation instead of "C", which is the same (text.md)."""
    return ((d.what == "catalog pg_attribute" or d.sql == "TABLE")
            and any(re.search(TYPE_NAME, step) for step in d.steps)
            and len({re.sub(r'"(C|default)"| COLLATE pg_catalog."C"', "", text)
                     for text in d[2:4]}) == 1)


def is_lost_comment(d):
    """A bug: PostgreSQL re-creates a partition's index without its comment."""
    return (not d.theirs and d.ours.startswith("COMMENT ON INDEX")
            and re.search(r"partition by(?s:.*)\ncomment on index(?s:.*)"
                          r"\nalter table .* (type|set expression) ",
                          "\n".join(d.steps)))


def accepted(d):
    """The name of the rule that accepts the difference, or None."""
    if is_collation_of_name(d):
        return "collation of a name"
    if is_lost_comment(d):
        return "comment on a partition's index"
    if d.what == "dump":
        return next((x.name for x in DETAILS if re.fullmatch(x.sql, d.sql)
                     and re.search(x.needs, d.theirs)
                     and len({re.sub(x.pattern, "", text) for text in d[2:4]}) == 1),
                    None)
    if d.what not in ("error", "warning", "spelling", "user-defined type",
                      "chosen name", "copied key"):
        return None
    script = "\n".join(d.steps)
    return next((rule.name for rule in RULES if rule.what == d.what
                 and re.match(rule.sql, d.sql) and re.match(rule.theirs, d.theirs)
                 and re.match(rule.ours, d.ours)
                 and re.search(rule.after, script, re.M)), None)
