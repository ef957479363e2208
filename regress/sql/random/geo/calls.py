"""Random calls of the functions that the extension has on the server under test."""
import re
from collections import namedtuple

from .shapes import NAMES, Shapes, stock

Function = namedtuple("Function", "name kind types names defaults result returns_set")
# `arguments` has the SQL of each one, and `region` is that of the shapes. If a
# statement makes a call for each of its rows, `rows` has each call as a statement.
Call = namedtuple("Call", "sql arguments region rows")

CATALOG = """
select proname::text, prokind::text,
       array(select (select typname::text from pg_type where oid = t)
             from unnest(proargtypes::oid[]) with ordinality a (t, i) order by i),
       proargnames, pronargdefaults,
       (select typname::text from pg_type where oid = prorettype), proretset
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
ROWS, AGGREGATED_ROWS = 24, 5


class NoValues(Exception):
    """Neither USUAL nor a rule has values for an argument's type."""


def functions(cursor):
    cursor.execute(CATALOG)
    return [Function(name, kind, types, names or [], *rest)
            for name, kind, types, names, *rest in cursor.fetchall()]


def signature(f):
    return f"{f.name}({', '.join(f.types)})"


class Arguments:
    def __init__(self, r, f, rules, shapes):
        self.r, self.f, self.rules, self.shapes = r, f, rules, shapes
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
        if self.shapes.extreme and r.random() < 0.3:
            choices = EXTREME.get(self.type, choices)
        text = "null" if r.random() < 0.01 else self.expand(r.choice(choices))
        if text.endswith("::" + self.type) or self.type.startswith(("any", "record")):
            return text
        return f"({text})::{self.type}"


def single(f, texts, region):
    return Call(f"select ({f.name}({', '.join(texts)}))::text", texts, region, [])


def call(r, f, rules, most, args):
    """A statement with at most so many calls. Shapes can come from rows, which costs
    less, and tests the state that a call keeps for its constant arguments."""
    geodetic = ("geography" in f.types or "_geography" in f.types
                or bool(rules.of("geodetic", f.name)))
    in_rows = f.kind != "f" or most > 2 and not f.returns_set and r.random() < 0.4
    if in_rows and r.random() < 0.9 and not args.extreme:
        shapes = stock(f"{args.seed} {r.randint(0, args.calls // 5)}", geodetic)
        shapes.r = r
    else:
        shapes = Shapes(r, geodetic, args.extreme)
    arguments, region = Arguments(r, f, rules, shapes), shapes.region
    texts = [arguments.draw(i) for i in range(len(f.types) - r.randint(0, f.defaults))]
    spatial = [i for i in range(len(texts)) if f.types[i] in ("geometry", "geography")]
    if not in_rows or not texts or f.kind != "f" and not spatial:
        return single(f, texts, region)
    # One error would hide the answers of all rows, and other arguments often cause one.
    varied = sorted(r.sample(spatial, r.randint(1, len(spatial)))) if spatial else [0]
    rows = [[arguments.draw(i) if i in varied else text for i, text in enumerate(texts)]
            for _ in range(min(most, ROWS) if f.kind == "f" else AGGREGATED_ROWS)]
    values = ", ".join(f"({n}, {', '.join(row[i] for i in varied)})"
                       for n, row in enumerate(rows))
    outer = [f"g{i}" if i in varied else text for i, text in enumerate(texts)]
    tail = {"f": ")", "a": " order by i)", "w": ") over (order by i rows between "
            "unbounded preceding and unbounded following)"}[f.kind]
    sql = (f"select ({f.name}({', '.join(outer)}{tail})::text from (values {values}) "
           f"v (i, {', '.join(outer[i] for i in varied)})")
    if f.kind == "f":
        return Call(sql, None, region, [single(f, row, region) for row in rows])
    for i in varied:
        texts[i] = f"array[{', '.join(row[i] for row in rows)}]"
    return Call(sql, texts, region, [])
