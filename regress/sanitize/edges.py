#!/usr/bin/python3
"""Calls the built-in functions, aggregates, operators and casts with edge arguments.

The server's catalogs list them, so a new function is tested without a change here.
A seed calls each of them once. Usage: edges.py [SEED ... | --fresh SECONDS]"""
import random
import re

import harness
import values

SCHEMA = [
    "create table one (id int primary key)",
    "insert into one values (1)",
    "create view every as select * from one",
    "create sequence counter",
    "create type mood as enum ('sad', 'glad')",
    "create type pair as (a int, b text)",
    "create domain positive as int check (value > 0)",
    "do $$ declare x text; begin for x in select name "
    "from pg_available_extension_versions where trusted "
    "loop execute format('create extension if not exists %I cascade', x); "
    "end loop; end $$",
]
# These wait, or end the test's own connection.
SKIPPED = re.compile("pg_sleep|pg_terminate_backend|pg_cancel_backend")
COLLATIONS = ["de-x-icu", "tr-x-icu", "C.utf8"]
FRAMES = [
    "",
    "order by n",
    "order by n rows between 1 preceding and current row",
    "order by n groups between 1 following and 9223372036854775807 following",
]


class Call:
    """Chooses the arguments of one call, whose polymorphic types have to agree."""

    def __init__(self, rng, name, types):
        self.rng = rng
        self.words = [
            w
            for pattern, words in values.VOCABULARY.items()
            if re.search(pattern, name)
            for w in words
        ]
        element = rng.choice(["int4", "numeric"])
        stem = element.replace("numeric", "num")
        if not any("range" in t for t in types):
            element = rng.choice(
                [
                    element,
                    "text",
                    "pair",
                    rng.choice(
                        [t for t in values.BY_TYPE if t[0] != "_" and t != "void"]
                    ),
                ]
            )
        actual = {
            "anyelement": element,
            "anynonarray": element,
            "anycompatible": element,
            "anyarray": "_" + element,
            "anycompatiblearray": "_" + element,
            "anyrange": stem + "range",
            "anymultirange": stem + "multirange",
            "anyenum": "mood",
            "record": "pair",
        }
        self.types = [
            self.any_type() if t == "any" else actual.get(t, t) for t in types
        ]
        self.input_of = re.sub("_?in$", "", name)

    def any_type(self):
        return self.rng.choice(["int4", "text", self.rng.choice(list(values.BY_TYPE))])

    def value(self, name):
        pool = values.untyped(name)
        if name in ("cstring", "unknown"):
            pool = values.untyped(self.input_of) or values.untyped(self.any_type())
            return self.mutated(
                self.rng.choice([v for v in pool if re.fullmatch("'[^']*'", v)])
            )
        if name in ("text", "name") and self.words and self.rng.random() < 0.7:
            pool = self.words
        if not pool or self.rng.random() < 0.03:
            pool = ["null"]
        value = values.typed(self.rng.choice(pool), name)
        if name == "text" and self.rng.random() < 0.05:
            return '(%s collate "%s")' % (value, self.rng.choice(COLLATIONS))
        return value

    def mutated(self, literal):
        """Half of the time, the literal with a piece removed, repeated or added."""
        if self.rng.random() < 0.5:
            return literal
        start, end = (self.rng.randrange(1, len(literal)) for _ in range(2))
        return (
            literal[:start]
            + self.rng.choice(["", "", "é", "-", "9" * 20])
            + literal[end:]
        )

    def arguments(self):
        return [self.value(t) for t in self.types]

    def scalar(self, form):
        """A call that depends on a row is computed by a node."""
        args = self.arguments()
        if not args or self.rng.random() < 0.8:
            return "select " + form(args)
        args[0] = "(case when id = 1 then %s end)" % args[0]
        return "select id from one where (%s) is null" % form(args)

    def over_rows(self, call):
        """A query of `call` over a few rows with the columns n, c0, c1 and so on."""
        rows = [
            "(%s)" % ", ".join([str(n)] + self.arguments())
            for n in range(self.rng.randint(1, 4))
        ]
        return "select %s from (values %s) v (%s)" % (
            call,
            ", ".join(rows),
            ", ".join(["n"] + self.columns()),
        )

    def columns(self):
        return ["c%d" % i for i in range(len(self.types))]


def function(rng, name, types, kind, returns_set, variadic):
    if variadic:
        types = types[:-1] + [variadic] * rng.randint(1, 4)
    call = Call(rng, name, types)

    def form(args):
        return '"%s"(%s)' % (name, ", ".join(args))

    if returns_set:
        return "select %s limit 20" % form(call.arguments())
    if kind == "f":
        return call.scalar(form)
    if kind in "oh":
        direct, keys = call.arguments(), call.columns()
        if kind == "o":
            direct, keys = direct[:-1], keys[-1:]
        return call.over_rows(
            "%s within group (order by %s)" % (form(direct), ", ".join(keys))
        )
    window = (
        " over (%s)" % rng.choice(FRAMES) if kind == "w" or rng.random() < 0.3 else ""
    )
    return call.over_rows(form(call.columns() or ["*"] * (kind == "n")) + window)


def operator(rng, name, types):
    return Call(rng, name, types).scalar(
        lambda args: " ".join(args[:-1] + [name, args[-1]])
    )


def cast(rng, target, types):
    modifier = ""
    if re.fullmatch("(var|bp)char|(var)?bit|numeric|time.*", target):
        modifier = rng.choice(["", "", "(1)", "(5)", "(1000)"])
    return Call(rng, target, types).scalar(
        lambda args: values.typed(args[0], target) + modifier
    )


def subjects(session):
    """Everything to call: a generator of statements, and its arguments."""
    names = dict(session.rows("select oid, typname from pg_type"))

    def types(oids):
        return [names[oid] for oid in oids if oid != "0"]

    found = [
        (
            function,
            name,
            types((args or "").split()),
            kind,
            returns_set == "t",
            names.get(variadic, ""),
        )
        for name, args, kind, returns_set, variadic in session.rows(
            "select proname, proargtypes, coalesce(aggkind, "
            "prokind), proretset, provariadic "
            "from pg_proc p left join pg_aggregate on aggfnoid = p.oid"
        )
        if not SKIPPED.match(name)
    ]
    found += [
        (operator, name, types(args))
        for name, *args in session.rows(
            "select oprname, oprleft, oprright from pg_operator"
        )
    ]
    found += [
        (cast, names[target], [names[source]])
        for source, target in session.rows("select castsource, casttarget from pg_cast")
    ]
    found += [(cast, name, ["unknown"]) for name in values.BY_TYPE]
    return sorted(found, key=lambda subject: (subject[0].__name__, subject[1:]))


def main():
    session = harness.Session("edges", SCHEMA)
    everything = subjects(session)
    session.rows("set statement_timeout = '%s'" % harness.TIMEOUT)
    for seed in harness.seeds(full=40):
        rng = random.Random(seed)
        for generate, *subject in everything:
            session.attempt(seed, generate(rng, *subject))
    session.finish()


if __name__ == "__main__":
    main()
