"""Types, their values in text form, and typed expressions over columns."""
from collections import namedtuple

Term = namedtuple("Term", "sql type")

INTEGERS = ("integer", "bigint", "smallint")
NUMBERS = (*INTEGERS, "numeric", "real", "double precision")
TEXTS = ("text", "character varying", "character", "citext", "name")
DATES = ("date", "timestamp without time zone", "timestamp with time zone")
SPANS = "[1,3);[2,6);[6,9];empty;(,2);[20,)"
PERIODS = "[2020-01-01,2020-03-01);[2020-02-01,2021-01-01);[2022-02-02,);empty"
VALUES = {name: values.split(";") for names, values in [
    (INTEGERS, ";".join(map(str, range(-2, 24)))),
    (["numeric"], "0;1;1.0;2.50;-3.125;7;12.75;100;NaN"),
    (["real", "double precision"], "0;1;2.5;-3.25;7;16;Infinity;NaN"),
    (TEXTS, "a;A;b;B;ab;Ab;a b;b ;;7;10;é;Zoë;o'k;x,y;abcd"),
    (DATES, "2020-01-01;2020-02-29 12:30:00.25;1999-12-31 23:59;2031-07-04;infinity"),
    (["boolean"], "t;f"),
    (["money"], "0;1.50;-2;1000"),
    (['"char"'], "a;b;Z;7"),
    (["bytea"], r"\x;\x00;\x0001;\x61;\xff00"),
    (["bit", "bit varying"], "000;001;101;110;111"),
    (["uuid"], ";".join(digit * 32 for digit in "0179af")),
    (["time without time zone", "time with time zone"],
     "00:00+00;08:15:30.75+02;12:00-05;24:00+00"),
    (["interval"], "0;1 day;24 hours;1 mon;30 days;-90 minutes;1.5 seconds"),
    (["json", "jsonb"], '{};{"a": 1};{"b": [1, 2], "a": "x"};[1, "a"];"a";7;null'),
    (["jsonpath"], "$.a;$[*];$.b ? (@ > 1)"),
    (["xml"], "<a/>;<a>1</a>;plain"),
    (["inet", "cidr"], "10.0.0.0/8;10.1.0.0/16;192.0.2.1;::1;2001:db8::/32"),
    (["macaddr", "macaddr8"], "00:00:00:00:00:01;08:00:2b:01:02:03;ff:00:00:00:00:00"),
    (["int4range", "int8range", "numrange"], SPANS),
    (["daterange", "tsrange", "tstzrange"], PERIODS),
    (["int4multirange", "int8multirange", "nummultirange"], "{};{[1,3),[5,7)};{[2,6)}"),
    (["datemultirange", "tsmultirange", "tstzmultirange"],
     "{};{[2020-01-01,2020-03-01)};{(,2019-01-01),[2020-02-01,)}"),
    (["point"], "(0,0);(1,2);(-3,4.5)"),
    (["box"], "(1,1),(0,0);(5,5),(2,2);(3,3),(0,1)"),
    (["polygon"], "((0,0),(0,2),(2,0));((5,5),(5,6),(7,7))"),
    (["circle"], "<(0,0),1>;<(4,4),2>"),
    (["tsvector"], "a b;a:1 c:2;b:3A;"),
    (["tsquery"], "a;a & b;!c | b"),
    (["pg_lsn"], "0/0;0/10;A/1"),
    (["oid", "xid8"], "0;3;17;4000000000"),
    (["regtype"], "integer;text;date"),
    (["regconfig"], "simple"),
    (["hstore"], ";a=>1;a=>2,b=>NULL;c=>x"),
    (["ltree"], "a;a.b;a.b.c;b"),
] for name in names}
DECLARED = {"numeric": ["numeric", "numeric(6,2)", "numeric(9,2)", "numeric(5)"],
            "character varying": ["varchar", "varchar(4)", "varchar(30)"],
            "character": ["char(4)", "char(6)"], "bit": ["bit(3)"],
            DATES[1]: ["timestamp", "timestamp(0)"],
            "interval": ["interval", "interval(0)", "interval day"]}
RANGES = tuple(name for name in VALUES if name.endswith("range"))
SHAPES = ("point", "box", "polygon", "circle")
UNORDERED = ("json", "jsonpath", "xml", *SHAPES)
COLLATIONS = ['"C"', '"POSIX"', '"en-x-icu"', '"sv-x-icu"', "caseless", '"default"']

# Argument types, result type (None for the argument's) and forms. {0} is the
# argument, and {1} another value of its type. "[]" stands for all arrays.
OPERATIONS = [
    (NUMBERS, None, "({0} + {1});({0} - {1});abs({0});(- {0})"),
    (INTEGERS, None, "({0} % 3);({0} * 2)"),
    (TEXTS, "text", "lower({0});upper({0});({0} || 'x');left({0}, 1);trim({0})"),
    (TEXTS, "integer", "length({0})"),
    (TEXTS, "tsvector", "to_tsvector('simple', {0})"),
    (DATES, "numeric", "extract(year from {0})"),
    (DATES[1:], None, "date_trunc('month', {0});({0} + interval '1 day')"),
    (("json", "jsonb"), "text", "({0} ->> 'a');({0} #>> '{{b,0}}')"),
    (("jsonb", "hstore", "tsvector", "bytea", "ltree", "[]"), None, "({0} || {1})"),
    (("[]",), "integer", "cardinality({0})"),
    (RANGES, None, "({0} * {1})"),
    (("inet", "cidr"), "integer", "masklen({0})"),
]
CONDITIONS = [
    ((*RANGES, "[]", *SHAPES[1:]), "{0} && {1};{0} @> {1};{0} <@ {1}"),
    (("jsonb", "hstore"), "{0} @> {1};{0} ? 'a'"),
    (("text", "character varying"), "{0} like 'a%';{0} ilike '%b%';{0} ~ '^[ab]'"),
    (("inet", "cidr"), "{0} <<= {1};{0} && {1}"),
    (("tsvector",), "{0} @@ 'a'::tsquery"),
    (("ltree",), "{0} <@ {1}"),
    (("point",), "{0} <@ box '(2,2),(0,0)'"),
    (("boolean",), "{0};{0} is not true"),
]
COMPARISONS = ["{0} = {1}", "{0} = {1}", "{0} <> {1}", "{0} < {1}", "{0} >= {1}",
               "{0} is distinct from {1}", "{0} in ({1}, {2})",
               "{0} not between {1} and {2}"]


class Missing(Exception):
    """The schema has no object of the kind that a statement needs."""


def quoted(text):
    return "null" if text is None else "'%s'" % text.replace("'", "''")


def element(text, null):
    if text is None:
        return null
    return '"%s"' % text.replace("\\", "\\\\").replace('"', '\\"')


class Values:
    """A scope is a list of the terms that an expression can read."""

    def __init__(self, r, catalog):
        self.r, self.catalog = r, catalog
        # With few types in a script, columns can be compared with each other.
        self.types = ["integer"] * 3 + ["text"] * 2 + [
            r.choice(NUMBERS), r.choice(TEXTS), *r.sample(list(VALUES), 3)]

    def pick(self, choices):
        choices = list(choices)
        if not choices:
            raise Missing
        return self.r.choice(choices)

    def some(self, choices, most):
        if not choices:
            raise Missing
        return self.r.sample(choices, self.r.randint(1, min(most, len(choices))))

    def chance(self, p):
        return self.r.random() < p

    def parts(self, kind):
        return [p for p in self.catalog().parts if p.kind == kind]

    def type(self):
        catalog = self.catalog()
        own = [*catalog.types, *(t.name for t in catalog.of_kind(
            "crv" if self.chance(.1) else "c"))]
        name = self.pick(own if own and self.chance(.3) else self.types)
        return name + "[]" * self.chance(.08)

    def declared(self, name):
        """The type with a modifier."""
        if name.endswith("[]"):
            return self.declared(name[:-2]) + "[]"
        return self.pick(DECLARED.get(name, [name]))

    def collate(self, name):
        if self.catalog().base(name) not in TEXTS[:3] or self.chance(.7):
            return ""
        return " collate " + self.pick(
            COLLATIONS + [p.name for p in self.parts("collation")] * 3)

    def text(self, name, nulls=0.0):
        """A value in text form, or None for NULL."""
        catalog = self.catalog()
        name = catalog.base(name)
        if self.chance(nulls):
            return None
        if name in VALUES:
            return self.pick(VALUES[name])
        if name.endswith("[]"):
            return "{%s}" % ",".join(element(self.text(name[:-2], .1), "NULL")
                                     for _ in range(self.r.randrange(3)))
        if name in catalog.relations:
            return "(%s)" % ",".join(element(self.text(c.type, .1), "")
                                     for c in catalog.relations[name].columns)
        if name in catalog.types:
            return self.pick(catalog.types[name].labels or SPANS.split(";"))
        return None

    def literal(self, name):
        text = self.text(name)
        if name == "integer":
            return text
        name = self.catalog().base(name) if self.chance(.8) else name
        return f"{quoted(text)}::{self.declared(name)}"

    def scope(self, relation, alias=None):
        prefix = alias + "." if alias else ""
        terms = [Term(prefix + c.name, c.type) for c in relation.columns]
        if self.chance(.15):
            terms.append(Term(alias or relation.name.split(".")[-1], relation.name))
        return terms

    def of_type(self, name, scope):
        for _ in range(3 if scope else 0):
            term = self.term(scope)
            if term.type == name:
                return term.sql
        calls = [f for f in self.catalog().functions
                 if f.result == name and f.kind == "f"]
        if calls and self.chance(.4):
            f = self.pick(calls)
            return f"{f.name}({', '.join(map(self.literal, f.arguments))})"
        return self.literal(name)

    def peer(self, term, scope):
        """Another column of the term's type, or a constant."""
        peers = [t.sql for t in scope if t.type == term.type and t != term]
        if peers and self.chance(.3):
            return self.pick(peers)
        return self.literal(term.type)

    def term(self, scope):
        term = self.pick(scope)
        while self.chance(.7 if term.type in self.catalog().relations else .35):
            form, result = self.pick(self.operations(term.type))
            term = Term(form.format(term.sql, self.peer(term, scope)), result)
        return term

    def operations(self, name):
        catalog = self.catalog()
        base = catalog.base(name)
        family = "[]" if base.endswith("[]") else base
        forms = [(form, result or base) for types, result, forms in OPERATIONS
                 if family in types for form in forms.split(";")]
        forms += [(f.name + ("({0})", "({0}, {1})")[len(f.arguments) - 1], f.result)
                  for f in catalog.functions
                  if f.kind == "f" and set(f.arguments) in ({name}, {base})] * 3
        forms += [("({0} %s {1})" % p.name, base) for p in self.parts("operator")
                  if p.owner == base] * 3
        if family == "[]":
            forms.append(("({0})[1]", base[:-2]))
        if base in catalog.relations:
            forms += [("({0})." + c.name, c.type)
                      for c in catalog.relations[base].columns]
            forms.append(("to_jsonb({0})", "jsonb"))
        return forms + [self.pick([
            ("coalesce({0}, {1})", base), ("({0})::text", "text"),
            ("case when {0} is null then {1} else {0} end", base),
            ("array[{0}, {1}]", base.removesuffix("[]") + "[]")])]

    def condition(self, scope):
        if self.chance(.2):
            return "(%s %s %s)" % (self.condition(scope),
                                   self.pick(["and", "or", "or not"]),
                                   self.condition(scope))
        term = self.term(scope)
        base = self.catalog().base(term.type)
        family = "[]" if base.endswith("[]") else base
        forms = ["{0} is not null", *(form for types, forms in CONDITIONS
                                      if family in types for form in forms.split(";"))]
        forms = forms + COMPARISONS if self.ordered(base) else (
            forms if base in UNORDERED else forms[:1])
        return self.pick(forms).format(term.sql, self.peer(term, scope),
                                       self.literal(term.type))

    def ordered(self, name):
        catalog = self.catalog()
        name = catalog.base(name)
        if name.endswith("[]"):
            return self.ordered(name[:-2])
        if name in catalog.relations:
            return all(self.ordered(c.type) for c in catalog.relations[name].columns)
        return name not in UNORDERED

    def check(self, scope):
        """A condition that most rows meet."""
        term = self.term(scope)
        if self.ordered(term.type) and self.chance(.7):
            return f"{term.sql} <> {self.literal(term.type)}"
        return f"{self.condition(scope)} or {self.condition(scope)}"
