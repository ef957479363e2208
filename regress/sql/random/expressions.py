"""Random typed expressions for queries.py.

No expression can fail or depend on the order of rows, so PostgreSQL and skaidb
must agree on every value. In a template, {type} stands for an argument.
"""
import os
import re
from collections import namedtuple

Column = namedtuple("Column", "sql type")

TYPES = ("int", "int", "int", "text", "text", "bool", "num", "date", "array", "json")
HAS_LOCALE = os.environ.get("SKAIDB_LOCALE", "C") != "C"
# How texts begin. The first set has another order under a language's collation.
STEMS = ["a", "Äb", "B", "ä", "ßa", "Жé", "ab"] if HAS_LOCALE else ["a", "ab", "b"]
ORDERED = ("int", "int", "int", "text", "num", "date")
NAMES = {"int": "int", "text": "text", "bool": "bool", "num": "numeric(10,2)",
         "date": "date", "array": "int[]", "json": "jsonb"}

TEMPLATES = {
    "int": (
        "({int} + {int})", "({int} - {int})", "({int} % 7)", "abs({int})",
        "length({text})", "cardinality({array})", "({array})[1 + abs({int}) % 3]",
        "array_position({array}, {int})", "({json} ->> 'n')::int",
        "extract(day from {date})::int", "floor({num})::int",
        "regexp_count({text}, '[0-4]+|a')", "upper(int4range(-50000, {int} % 99))",
        "(row({int}, {text})).f1"),
    "text": (
        "({text} || {text})", "upper({text})", "substr({text}, 2, 3)",
        "({int})::text", "array_to_string({array}, ',', '*')", "({json} ->> 's')",
        "regexp_replace({text}, '(a|ab)(\\d*)', '\\2\\1')",
        "to_char({date}, 'IYYY-IW')",
        "format('%s/%L', {int}, {text})", "row({int}, {text})::text",
        "split_part({text}, '1', 1)"),
    "num": ("({num} + {num})", "({num} - {int})", "round({num} / 3, 2)",
            "({int})::numeric(10,2)"),
    "date": ("({date} + {int} % 40)", "date_trunc('month', {date})::date"),
    "array": ("array[{int}, {int}]::int[]", "({array} || {int})", "({array})[1:2]",
              "array_remove({array}, {int})"),
    "json": ("jsonb_build_object('n', {int}, 's', {text})", "({json} - 's')",
             "({json} || jsonb_build_object('a', {array}))"),
    "bool": (
        "({bool} and {bool})", "({bool} or {bool})", "(not {bool})",
        "({bool} is not true)", "({int} = any ({array}))", "({int} < all ({array}))",
        "({array} && {array})", "({array} @> array[{int}]::int[])", "({json} ? 's')",
        "({json} @> '{\"n\": 3}')", "({text} ~ '^a?b*[1-3]')",
        "(({int}, {text}) < ({int}, {text}))", "({int} between {int} and {int})",
        "({int} is distinct from {int})", "({int}::int <@ int4range(2, 30))"),
}
if HAS_LOCALE:
    TEMPLATES["text"] += (
        "lower({text})", "initcap({text})", "greatest({text}, {text})",
        "regexp_replace({text}, '[[:upper:]]', 'É')", "substring({text} from '\\w\\w')")
    TEMPLATES["bool"] += (
        "({text} ilike 'ä%')", "({text} not ilike '%É_%')", "({text} ~* '^[äж]')",
        "({text} between {text} and {text})", "({json} < {json})",
        "(to_jsonb({text}) >= to_jsonb({text}))", "(array[{text}] < array[{text}])",
        "({text} < any (array[{text}, {text}]))", "starts_with({text}, 'ß')")
ARGUMENT = re.compile(r"\{(\w+)\}")


def constant(r, kind):
    if r.random() < 0.04:
        return f"null::{NAMES[kind]}"
    small = r.choice([r.randrange(6), r.randrange(40), r.randrange(-2, 1300)])
    return {
        "int": f"({small})",
        "text": f"'{r.choice(STEMS)}{abs(small) % 30}'::text",
        "bool": r.choice(["true", "false"]),
        "num": f"{small % 50}.{r.choice(['00', '25', '50'])}",
        "date": f"(date '2024-01-01' + {small % 90})",
        "array": f"array[{small % 5}, {r.randrange(8)}]",
        "json": f"'{{\"n\": {small % 6}}}'::jsonb",
    }[kind]


class Expressions:
    """Writes expressions over some columns. `subquery(kind, columns)`, if given,
    returns a subquery of that type."""

    def __init__(self, r, columns, subquery=None):
        self.r = r
        self.columns = columns
        self.subquery = subquery

    def column(self, kind):
        fitting = [c.sql for c in self.columns if c.type == kind]
        return self.r.choice(fitting) if fitting else constant(self.r, kind)

    def value(self, kind, depth=2):
        r = self.r
        luck = r.random()
        if kind == "bool" and luck < 0.5:
            return self.comparison(depth)
        if depth == 0 or luck < 0.55:
            return self.column(kind) if r.random() < 0.85 else constant(r, kind)
        if self.subquery and luck < 0.65:
            return self.subquery(kind, self.columns)
        template = r.choice(TEMPLATES[kind] + (
            "coalesce({same}, {same})", "nullif({same}, {same})",
            "case when {bool} then {same} else {same} end"))
        return ARGUMENT.sub(
            lambda m: self.value(kind if m[1] == "same" else m[1], depth - 1), template)

    def comparison(self, depth):
        """Mostly of the forms that keys and indexes can answer."""
        r = self.r
        kind = r.choice(ORDERED)
        column, luck = self.column(kind), r.random()
        operator = r.choice(["=", "=", "<", "<=", ">", ">=", "<>"])
        if luck < 0.4:
            return f"({column} {operator} {constant(r, kind)})"
        if luck < 0.5:
            items = ", ".join(constant(r, kind) for _ in range(r.randint(2, 4)))
            return f"({column} {r.choice(['in', 'in', 'not in'])} ({items}))"
        if luck < 0.6:
            return f"({column} is {r.choice(['', 'not '])}null)"
        if luck < 0.67:
            prefixes = ["a1", STEMS[1], STEMS[2] + "_"]
            return f"({self.column('text')} like '{r.choice(prefixes)}%')"
        if luck < 0.71:
            return self.long_or(column, kind)
        if luck < 0.77:
            return (f"({column} = {constant(r, kind)}"
                    f" or {self.column('int')} = {constant(r, 'int')})")
        return f"({column} {operator} {self.value(kind, max(0, depth - 1))})"

    def long_or(self, column, kind):
        """Has enough arms to become a search tree."""
        r, other = self.r, self.column("int")
        forms = ["{c} = {a} and {o} > {n}", "{a} = {c} and {o} <> {n}",
                 "{c} > {a} and {b} >= {c} and {o} < {n}", "{o} = {n} and {c} <> {a}"]
        return "(%s)" % " or ".join(
            r.choice(forms).format(c=column, o=other, a=constant(r, kind),
                                   b=constant(r, kind), n=constant(r, "int"))
            for _ in range(r.randint(33, 60)))

    def condition(self):
        parts = [self.subquery("bool", self.columns)
                 if self.subquery and self.r.random() < 0.3 else self.value("bool")
                 for _ in range(self.r.choice([1, 1, 2]))]
        return " and ".join(parts)
