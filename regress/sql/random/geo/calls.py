"""Random calls of the functions that the extension has on the server under test."""
import re
from collections import namedtuple

from .shapes import NAMES, Shapes

Function = namedtuple("Function", "name kind types names defaults result")
# `count` is the number of calls that the statement makes.
Call = namedtuple("Call", "sql count")

CATALOG = """
select proname::text, prokind::text,
       array(select (select typname::text from pg_type where oid = t)
             from unnest(proargtypes::oid[]) with ordinality a (t, i) order by i),
       proargnames, pronargdefaults,
       (select typname::text from pg_type where oid = prorettype)
from pg_proc p join pg_depend d on d.objid = p.oid and d.classid = 'pg_proc'::regclass
join pg_extension e on e.oid = d.refobjid and e.extname = 'postgis'
where d.deptype = 'e' order by 1, 3"""
USUAL = {
    "geometry": ["{geometry}"], "geography": ["{geometry}"],
    "_geometry": ["{array}"], "_geography": ["{array}"],
    "box2d": ["{box2d}"], "box3d": ["{box3d}"],
    "float8": ["{distance}"] * 4 + ["{number}"],
    "int4": ["{integer}"], "int8": ["{integer}"], "int2": ["{integer}"],
    "bool": ["true", "false"], "text": ["{ewkt}"], "bytea": ["ST_AsEWKB({geometry})"],
    "spheroid": ["""'SPHEROID["WGS 84",6378137,298.257223563]'""",
                 """'SPHEROID["Bessel",6377397.155,299.1528128]'"""]}
EXTREME = {
    "float8": "'NaN' 'Infinity' '-Infinity' 1e308 -1e308 1e-300 1e-9 1e15".split(),
    "int4": "2147483647 -2147483647 1000000 -1".split(),
    "text": ["''", "'POINT('", "repeat('GEOMETRYCOLLECTION(', 5000)"],
    "bytea": [r"'\x'", r"'\x0102000000ffffff7f'"]}
ROWS = 5


class NoValues(Exception):
    """Neither USUAL nor a rule has values for an argument's type."""


def functions(cursor):
    cursor.execute(CATALOG)
    return [Function(name, kind, types, names or [], defaults, result)
            for name, kind, types, names, defaults, result in cursor.fetchall()]


def signature(f):
    return f"{f.name}({', '.join(f.types)})"


class Arguments:
    def __init__(self, r, f, rules, extreme):
        self.r, self.f, self.rules, self.extreme = r, f, rules, extreme
        self.shapes = Shapes(r, "geography" in f.types or "_geography" in f.types
                             or bool(rules.of("geodetic", f.name)), extreme)
        self.type = "geometry"

    def placeholder(self, match):
        r, shapes, name = self.r, self.shapes, match[1]
        if name == "geometry" or name in NAMES:
            kind = "geography" if "geography" in self.type else "geometry"
            return f"'{shapes.ewkt(NAMES.get(name) and name)}'::{kind}"
        return {
            "wkt": lambda: f"'{shapes.wkt()}'",
            "ewkt": lambda: f"'{shapes.ewkt()}'",
            "array": lambda: "array[%s]" % self.expand(", ".join(r.choices(
                ["{%s}" % r.choice(["geometry", "point", "line", "polygon"])] * 9
                + ["null"], k=r.randint(1, 4)))),
            "box2d": lambda: f"'BOX{shapes.box(2)}'",
            "box3d": lambda: f"'BOX3D{shapes.box(3)}'",
            "distance": lambda: repr(r.choice([0, 0.25, 0.5, 1, 2, 3.7])
                                     * shapes.region[2]
                                     * (100000 if "geography" in self.f.types else 1)),
            "number": lambda: repr(shapes.offset()),
            "fraction": lambda: repr(r.choice([0, 1, 0.5, 0.25, round(r.random(), 3)])),
            "integer": lambda: repr(r.choice([-2, -1, 0, 0, 1, 1, 1, 2, 2, 3, 4, 7])),
            "srid": lambda: repr(r.choice([0, 4326, 3857, 25832, -1])),
        }.get(name, lambda: match[0])()

    def expand(self, template):
        return re.sub(r"\{(\w+)\}", self.placeholder, template)

    def draw(self, i):
        f, r = self.f, self.r
        self.type = f.types[i]
        choices = self.rules.choices(f.name, i + 1, [*f.names, *[""] * 13][i],
                                     self.type) or USUAL.get(self.type)
        if not choices:
            raise NoValues(self.type)
        if self.extreme and r.random() < 0.3:
            choices = EXTREME.get(self.type, choices)
        text = "null" if r.random() < 0.01 else self.expand(r.choice(choices))
        if text.endswith("::" + self.type) or self.type.startswith(("any", "record")):
            return text
        return f"({text})::{self.type}"


def call(r, f, rules, extreme=False):
    """An argument can come from rows, since calls keep state for the other ones."""
    arguments = Arguments(r, f, rules, extreme)
    texts = [arguments.draw(i) for i in range(len(f.types) - r.randint(0, f.defaults))]
    spatial = [i for i in range(len(texts)) if f.types[i] in ("geometry", "geography")]
    if not spatial or f.kind == "f" and r.random() < 0.85:
        return Call(f"select ({f.name}({', '.join(texts)}))::text", 1)
    varied = r.choice(spatial)
    rows = ", ".join(f"({i}, {arguments.draw(varied)})" for i in range(ROWS))
    texts[varied] = "g"
    tail = {"f": ")", "a": " order by i)", "w": ") over (order by i rows between "
            "unbounded preceding and unbounded following)"}[f.kind]
    return Call(f"select ({f.name}({', '.join(texts)}{tail})::text "
                f"from (values {rows}) v (i, g)", 1 if f.kind == "a" else ROWS)
