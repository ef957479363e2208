"""Fills the slots of a template with names and expressions that fit the schema."""
import re
from functools import cached_property as slot

from . import templates
from .values import (DATES, INTEGERS, NUMBERS, RANGES, SHAPES, TEXTS, Missing, Term,
                     quoted)

# Few names, so that a rename can capture a reference to another object.
COLUMNS = [*"abcdefg", '"Odd name"']
CLASHING = ["id", "x", "t1", "t2", "f1", "value", '"order"']
CHOICE = re.compile(r"<<(.*?)>>")
SLOT = re.compile(r"\{(\w+)(?::(\w+))?\}")
# Other types hash to other partitions than in PostgreSQL; see partitioning.md.
HASHED = (*INTEGERS, *DATES, "text", "bytea", "uuid", "boolean")


def fill(values, choices):
    """One of the weighted templates, as SQL. Raises Missing if it does not fit."""
    template, = values.r.choices([t for _, t in choices], [w for w, _ in choices])
    template = CHOICE.sub(lambda m: values.pick(m[1].split("|")), template)
    slots = Slots(values, template)

    def text(match):
        value = getattr(slots, match[1])
        return getattr(value, "name", value)
    return SLOT.sub(text, template)


def names_of(objects):
    return ", ".join(o.name for o in objects)


class Objects:
    """The slots that name an object."""

    def __init__(self, values, template):
        self.v, self.catalog, self.pick = values, values.catalog(), values.pick
        self.wanted = dict(sorted(SLOT.findall(template)))

    def unused(self, prefix, used):
        return self.pick([name for i in range(1, len(used) + 3)
                          if (name := f"{prefix}{i}") not in used][:2])

    def type_of_kind(self, kind):
        return self.pick(t for t in self.catalog.types.values() if t.kind == kind)

    def column_where(self, fits):
        return self.pick(filter(fits, self.t.columns))

    @slot
    def t(self):
        if "part" in self.wanted:
            return self.catalog.relations[self.part.owner]
        if "child" in self.wanted:
            return self.catalog.relations[self.child.parent]
        return self.pick(self.catalog.of_kind(self.wanted.get("t") or "rp"))

    @slot
    def c(self):
        return self.column_where(lambda c: c.generated or "computed" not in self.wanted)

    @slot
    def new_column(self):
        used = [c.name for c in self.t.columns]
        return self.pick(name for name in COLUMNS * 3 + CLASHING if name not in used)

    u = slot(lambda s: s.pick(t for t in s.catalog.of_kind("rpvm") if t != s.t))
    d = slot(lambda s: s.column_where(lambda c: c != s.c))
    computed = slot(lambda s: s.c)
    integer = slot(lambda s: s.column_where(lambda c: c.type in INTEGERS))
    sortable = slot(lambda s: s.column_where(lambda c: s.v.ordered(c.type)))
    names = slot(lambda s: names_of(s.v.some(s.t.columns, 2)))
    child = slot(lambda s: s.pick(t for t in s.catalog.of_kind("rp") if t.parent))
    parent = slot(lambda s: s.t)
    part = slot(lambda s: s.pick(s.v.parts(s.wanted["part"])))
    owner = slot(lambda s: s.part.owner)
    unique = slot(lambda s: ", ".join(s.pick(
        p.columns for p in s.v.parts("index") if p.owner == s.t.name and p.columns)))
    sequence = slot(lambda s: s.pick(s.catalog.of_kind("S")))
    domain = slot(lambda s: s.type_of_kind("d"))
    enum = slot(lambda s: s.type_of_kind("e"))
    own_type = slot(lambda s: s.pick([*s.catalog.types, *s.catalog.of_kind("c")]))
    function = slot(lambda s: s.pick(s.catalog.functions))
    signature = slot(lambda s: f"{s.function.name}({', '.join(s.function.arguments)})")
    result = slot(lambda s: s.function.result)
    procedure = slot(lambda s: s.pick(f for f in s.catalog.functions if f.kind == "p"))
    reader = slot(lambda s: s.pick(f for f in s.catalog.functions
                                   if f.kind == "f" and not f.arguments))
    n = slot(lambda s: str(s.v.r.randint(1, 9)))
    new_table = slot(lambda s: s.unused("t", s.catalog.relations))
    spare_table = slot(lambda s: s.unused("t", [*s.catalog.relations, s.new_table]))
    new_sequence = slot(lambda s: s.unused("s", s.catalog.relations))
    new_type = slot(lambda s: s.unused("y", [*s.catalog.types, *s.catalog.relations]))
    new_index = slot(lambda s: s.unused("i", [p.name for p in s.catalog.parts]))
    new_collation = slot(lambda s: "l" + s.n)
    new_function = slot(lambda s: "f" + s.n)
    new_name = slot(lambda s: "k" + s.n)


class Slots(Objects):
    """The slots that hold a clause or an expression, usually over relation `t`."""

    scope = slot(lambda s: s.v.scope(s.t))
    type = slot(lambda s: s.v.type())
    declared = slot(lambda s: s.v.declared(s.type))
    collate = slot(lambda s: s.v.collate(s.type))
    literal = slot(lambda s: s.v.literal(s.type))
    default = slot(lambda s: s.v.of_type(s.type, []))
    label = slot(lambda s: quoted(s.v.text(s.enum.name)))
    c_type = slot(lambda s: s.v.declared(s.c.type))
    c_literal = slot(lambda s: s.v.literal(s.c.type))
    c_default = slot(lambda s: s.v.of_type(s.c.type, []))
    c_value = slot(lambda s: s.v.of_type(s.c.type, s.scope))
    u_value = slot(lambda s: s.v.of_type(s.c.type, s.v.scope(s.u)))
    condition = slot(lambda s: s.v.condition(s.scope))
    new_condition = slot(lambda s: s.v.condition(s.v.scope(s.t, "new")))
    check = slot(lambda s: s.v.check(s.scope))
    value_check = slot(lambda s: s.v.check([Term("value", s.type)]))
    domain_check = slot(lambda s: s.v.check([Term("value", s.domain.base)]))
    domain_value = slot(lambda s: s.v.of_type(s.domain.base, []))
    query = slot(lambda s: fill(s.v, templates.QUERIES))
    outputs = slot(lambda s: s.select_list(s.scope))
    joined_outputs = slot(lambda s: s.select_list(s.v.scope(s.t, "x")
                                                  + s.v.scope(s.u, "y")))
    link = slot(lambda s: "x.%s = y.%s" % s.comparable)
    rows = slot(lambda s: s.values_list(s.v.r.randint(1, 4)))
    one_row = slot(lambda s: s.values_list(1))
    fields = slot(lambda s: ", ".join(map(s.field, s.new_terms)))
    generated = slot(lambda s: s.generation(s.scope))
    bound = slot(lambda s: s.bound_of(s.t.strategy, s.t.key or "integer"))

    def select_list(self, scope):
        return ", ".join(f"{self.v.term(scope).sql} as {name}"
                         for name in self.v.some(COLUMNS, 3))

    @slot
    def comparable(self):
        return self.pick((c.name, d.name) for c in self.t.columns
                         for d in self.u.columns
                         if c.type == d.type and self.v.ordered(c.type))

    @slot
    def subquery(self):
        """Its unqualified names may belong to either relation."""
        if self.v.chance(.5):
            return "%s in (select %s from %s)" % (*self.comparable, self.u.name)
        inner = self.v.scope(self.u)
        outer = [t for t in self.scope if all(t.sql != i.sql for i in inner)]
        return "%sexists (select from %s where %s)" % (
            "not " * self.v.chance(.3), self.u.name, self.v.condition(inner + outer))

    @slot
    def replacement(self):
        source = self.pick(self.catalog.of_kind("rp"))
        outputs = [f"{self.v.of_type(c.type, self.v.scope(source))} as {c.name}"
                   for c in self.t.columns] + [f"1 as {self.new_column}"]
        return f"select {', '.join(outputs)} from {source.name}"

    @slot
    def body(self):
        """A body in quotes names no object, so that it stays immutable."""
        return self.pick([f"return {self.v.of_type(self.type, [Term('x', self.type)])}",
                          f"return coalesce(x, {self.literal})",
                          "language sql as 'select x'",
                          "language plpgsql as 'begin return x; end'"])

    @slot
    def new_terms(self):
        return [Term(name, self.v.type())
                for name in self.v.r.sample(COLUMNS, self.v.r.randint(2, 4))]

    def field(self, term):
        return f"{term.sql} {self.v.declared(term.type)}{self.v.collate(term.type)}"

    def generation(self, scope):
        term = self.v.term(scope)
        return f"{self.v.declared(term.type)} generated always as ({term.sql}) stored"

    @slot
    def columns(self):
        v, terms = self.v, self.new_terms
        items = [self.field(t) + self.pick(
            [""] * 6 + [" not null", " unique", f" check ({v.check(terms)})"]
            + [f" default {v.of_type(t.type, [])}"] * 2) for t in terms]
        if v.chance(.2):
            items.append("h " + self.generation(terms))
        if v.chance(.5):
            items.insert(0, "id integer primary key")
        elif v.chance(.5):
            items.append(f"primary key ({', '.join(t.sql for t in v.some(terms, 2))})")
        return ", ".join(items)

    @slot
    def shuffled(self):
        return ", ".join(f"{c.name} {c.type}{' not null' * c.required}"
                         for c in self.v.r.sample(self.t.columns, len(self.t.columns)))

    @slot
    def strategy(self):
        alike = (self.new_terms[0].type in HASHED
                 and not re.match(r"[^,]* collate (caseless|l\d)", self.fields))
        return self.pick(["list", "range"] + ["hash"] * alike)

    @slot
    def partitioned(self):
        key, primary = self.new_terms[0].sql, ""
        if self.v.chance(.25):
            key = f"({self.v.of_type('integer', self.new_terms)})"
        elif self.v.chance(.5):
            primary = f", id integer, primary key (id, {key})"
        return f"({self.fields}{primary}) partition by {self.strategy} ({key})"

    @slot
    def first_bound(self):
        return self.bound_of("h", None) if self.strategy == "hash" else "default"

    def bound_of(self, strategy, key):
        if strategy == "h":
            return f"for values with (modulus 2, remainder {self.pick('01')})"
        a, b, c = (quoted(self.v.text(key, nulls)) for nulls in (0, 0, .2))
        if self.v.chance(.1):
            return "default"
        if strategy == "l":
            return f"for values in ({a}, {b}, {c})"
        return "for values from (%s) to (%s)" % self.pick(
            [(a, b), ("minvalue", a), (a, "maxvalue")])

    @slot
    def keys(self):
        terms = [self.v.term(self.scope) for _ in range(self.v.r.randint(1, 2))]
        return ", ".join((t.sql if t in self.scope else f"({t.sql})")
                         + self.v.collate(t.type)
                         + self.pick(["", "", " desc", " nulls first"]) for t in terms)

    @slot
    def method(self):
        base = self.catalog.base(self.c.type)
        forms = ["hash (%s)", "brin (%s)"]
        if base.endswith("[]") or base in ("jsonb", "tsvector", "hstore"):
            forms += ["gin (%s)"] * 4
        if base in (*RANGES, *SHAPES, "tsvector", "ltree"):
            forms += ["gist (%s)", "gist (%s)", "spgist (%s)"]
        forms += {"text": ["gin (%s gin_trgm_ops)", "gist (%s gist_trgm_ops)",
                           "btree (%s text_pattern_ops)", "spgist (%s)"],
                  "jsonb": ["gin (%s jsonb_path_ops)"], "inet": ["gist (%s inet_ops)"],
                  "integer": ["gist (%s)"]}.get(base, [])
        return self.pick(forms) % self.c.name

    @slot
    def exclusion(self):
        if self.c.type in RANGES:
            return f"using gist ({self.c.name} with &&)"
        return f"({self.c.name} with =)"

    @slot
    def foreign_key(self):
        key = self.pick(p for p in self.v.parts("index") if p.columns)
        types = {c.name: self.catalog.base(c.type)
                 for c in self.catalog.relations[key.owner].columns}
        own = [self.pick(c for c in self.t.columns
                         if self.catalog.base(c.type) == types[name])
               for name in key.columns]
        return "foreign key (%s) references %s (%s)" % (
            names_of(own), key.owner, ", ".join(key.columns))

    @slot
    def conversion(self):
        if self.v.chance(.3):
            return f"{self.declared} using {self.v.of_type(self.type, self.scope)}"
        base = self.catalog.base(self.c.type)
        family = next((f for f in (NUMBERS, TEXTS, DATES) if base in f), [base])
        target = self.pick([*family, "text", *(name for name in self.catalog.types
                                               if self.catalog.base(name) in family)])
        return self.v.declared(target) + self.v.collate(target)

    @slot
    def assignment(self):
        c = self.column_where(lambda c: not c.generated)
        name, base = c.name, self.catalog.base(c.type)
        if self.v.chance(.1):
            # A sequence would number the rows in the order in which they are read.
            return f"{name} = {'null' if base in NUMBERS + TEXTS[1:] else 'default'}"
        if base in self.catalog.relations and self.v.chance(.5):
            field = self.pick(self.catalog.relations[base].columns)
            name, base = f"{name}.{field.name}", field.type
        elif base.endswith("[]") and self.v.chance(.3):
            name, base = name + "[1]", base[:-2]
        return f"{name} = {self.v.of_type(base, self.scope * self.v.chance(.5))}"

    def new_rows(self, count):
        columns = [c for c in self.t.columns
                   if not c.generated and (c.required or self.v.chance(.8))]
        if not columns:
            raise Missing
        return names_of(columns), [[self.v.text(c.type, 0 if c.required else .1)
                                    for c in columns] for _ in range(count)]

    def values_list(self, count):
        names, rows = self.new_rows(count)
        return f"({names}) values " + ", ".join(
            f"({', '.join(map(quoted, row))})" for row in rows)

    @slot
    def copy_data(self):
        names, rows = self.new_rows(2)
        # An empty line would end the printed script.
        rows = [row for row in rows if row != [""]]
        return f"({names}) from stdin;\n" + "".join(
            "\t".join(r"\N" if v is None else v.replace("\\", "\\\\") for v in row)
            + "\n" for row in rows) + "\\."
