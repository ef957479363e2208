"""Random geometries as EWKT. Most lie on a small grid, so that they often touch, cross
themselves and repeat points."""
import functools
import math
import random
import re

LINEAR = ("point point point line line polygon polygon polygon multipoint multiline "
          "multipolygon collection").split()
CURVED = ("arc compound curvepolygon multicurve multisurface triangle tin "
          "polyhedron").split()
NAMES = {"point": "POINT", "line": "LINESTRING", "polygon": "POLYGON",
         "multipoint": "MULTIPOINT", "multiline": "MULTILINESTRING",
         "multipolygon": "MULTIPOLYGON", "collection": "GEOMETRYCOLLECTION",
         "arc": "CIRCULARSTRING", "compound": "COMPOUNDCURVE",
         "curvepolygon": "CURVEPOLYGON", "multicurve": "MULTICURVE",
         "multisurface": "MULTISURFACE", "triangle": "TRIANGLE", "tin": "TIN",
         "polyhedron": "POLYHEDRALSURFACE"}
EXTREMES = ("NaN", "1e308", "-1e308", "1e-320", "1e30", "-1e17", "0")
# The centre and the step of the grid, in degrees.
REGIONS = ((10, 50, 0.01), (10, 50, 1), (0, 0, 1), (180, -10, 2), (-70, -30, 5),
           (30, 84, 1))
EMPTY = r"(?:[A-Z]+ (?:Z |M |ZM )?)?EMPTY"


class Shapes:
    """The shapes of one call share a region, an SRID and mostly their dimensions."""

    def __init__(self, r, geodetic=False, extreme=False):
        self.r, self.geodetic, self.extreme = r, geodetic, extreme
        self.on_grid = r.random() < (0.3 if geodetic else 0.65)
        self.region = r.choice(REGIONS) if geodetic else r.choice(
            [(0, 0, 1)] * 5 + [(10, 50, 0.01), (500000, 5500000, 100)])
        self.srid = 4326 if geodetic else r.choice([0, 0, 0, 4326, 3857])
        self.usual_dimensions = self.dimensions = self.draw_dimensions()
        self.slope = None
        # Without surprises, shapes have the kind and SRID that a function expects.
        self.surprises = True

    def draw_dimensions(self):
        return self.r.choice([""] * 6 + ["Z", "Z", "M", "ZM"])

    def offset(self):
        draw = self.r.random
        if self.on_grid:
            return int(draw() * 9) - 4
        return round(draw() * 8 - 4, (1, 3, 9)[int(draw() * 3)])

    def vertex(self, dx=None, dy=None):
        x0, y0, step = self.region
        dx, dy = (self.offset(), self.offset()) if dx is None else (dx, dy)
        x, y = x0 + step * dx, y0 + step * dy
        if self.geodetic:
            x, y = x - 360 if x > 180 else x, min(y, 90)
        numbers = [x, y, *[self.offset() for _ in self.dimensions]]
        if self.slope and "Z" in self.dimensions:
            numbers[2] = self.slope[0] + self.slope[1] * dx + self.slope[2] * dy
        if self.extreme:
            return " ".join(self.r.choice(EXTREMES) if self.r.random() < 0.15
                            else repr(number) for number in numbers)
        return " ".join(["%.13g" % number for number in numbers])

    def vertices(self, count):
        found = [self.vertex()]
        while len(found) < count:
            found.append(found[-1] if self.r.random() < 0.05 else self.vertex())
        return found

    def star(self, x, y, least, most):
        """A ring that is simple unless the grid makes it degenerate."""
        count, start = self.r.randint(4, 9), self.r.uniform(0, 7)
        found = []
        for i in range(count):
            angle = start + 2 * math.pi * i / count
            reach = self.r.uniform(least, most)
            digits = 0 if self.on_grid and most > 1 else 4
            found.append(self.vertex(round(x + reach * math.cos(angle), digits),
                                     round(y + reach * math.sin(angle), digits)))
        return found[::self.r.choice([1, -1])]

    def rings(self):
        draw, x, y = self.r.random(), self.offset() / 2, self.offset() / 2
        if draw < 0.12:
            rings = [self.vertices(self.r.randint(3, 6))]
        elif draw < 0.32:
            left, low = self.offset(), self.offset()
            right, high = left + self.r.randint(1, 4), low + self.r.randint(1, 4)
            rings = [[self.vertex(*corner) for corner in (
                (left, low), (left, high), (right, high), (right, low))]]
        else:
            rings = [self.star(x, y, 2, 4)]
            if draw > 0.75:
                rings.append(self.star(x, y, 0.4, 1))
        return [listed([*ring, ring[0]]) for ring in rings]

    def parts(self, *kinds, named=(), depth=0):
        return listed(
            self.named(kind, depth + 1) if kind in named else self.body(kind, depth + 1)
            for kind in self.r.choices(kinds, k=self.r.randint(1, 3)))

    def curved_body(self, kind):
        a, b, c, d = (self.vertex() for _ in range(4))
        arc = f"CIRCULARSTRING {self.dimensions}"
        if kind == "arc":
            return listed(self.vertices(self.r.choice([3, 3, 5])))
        if kind == "compound":
            return f"({arc}({a},{b},{c}),({c},{d}))"
        if kind == "curvepolygon":
            return f"({arc}({a},{b},{c},{d},{a}))"
        if kind == "triangle":
            return f"(({a},{b},{c},{a}))"
        if kind == "multicurve":
            return self.parts("line", "arc", "compound", named=CURVED)
        if kind == "multisurface":
            return self.parts("polygon", "curvepolygon", named=CURVED)
        return self.parts("triangle" if kind == "tin" else "polygon")

    def body(self, kind, depth=0):
        if self.r.random() < (0.02 if depth else 0.05):
            return "EMPTY"
        if kind in CURVED:
            return self.curved_body(kind)
        if kind == "point":
            return f"({self.vertex()})"
        if kind == "line":
            found = self.vertices(self.r.choice([2, 2, 3, 4, 5, 9]))
            return listed(found + found[:self.r.random() < 0.15])
        if kind == "polygon":
            return listed(self.rings())
        if kind == "collection":
            return self.parts(*LINEAR[:-1 if depth else None], named=NAMES, depth=depth)
        return self.parts(kind.removeprefix("multi"), depth=depth)

    def named(self, kind, depth=0):
        return f"{NAMES[kind]} {self.dimensions} {self.body(kind, depth)}".replace(
            "  ", " ")

    def wkt(self, kind=None):
        """With a kind, one shape in ten still has another."""
        r = self.r
        if not kind or self.surprises and r.random() < 0.1:
            curved = self.surprises and not self.geodetic and r.random() < 0.1
            kind = r.choice(CURVED if curved else LINEAR)
        self.dimensions = (self.usual_dimensions if r.random() < 0.9
                           else self.draw_dimensions())
        is_flat = "Z" in self.dimensions and r.random() < 0.5
        self.slope = is_flat and [self.offset() for _ in range(3)]
        return self.named(kind)

    def ewkt(self, kind=None):
        is_foreign = self.surprises and not self.geodetic and self.r.random() < 0.01
        srid = 25832 if is_foreign else self.srid
        return f"SRID={srid};" * bool(srid) + self.wkt(kind)

    def box(self, axes):
        x0, y0, step = self.region
        sides = [sorted(origin + step * self.offset() for _ in range(2))
                 for origin in (x0, y0, 0)[:axes]]
        return listed(" ".join(map(str, corner)) for corner in zip(*sides))


class Stock(Shapes):
    """Making shapes is a large part of a call's cost, so all functions share these.
    Each depends only on the seed, whichever function needs it first."""
    SIZE = 100

    def __init__(self, seed, geodetic):
        super().__init__(random.Random(seed), geodetic)
        self.seed, self.surprises, self.made = seed, False, {}

    def wkt(self, kind=None):
        key = kind, int(self.r.random() * self.SIZE)
        if key not in self.made:
            caller, self.r = self.r, random.Random(f"{self.seed} {key}")
            self.made[key], self.r = super().wkt(kind), caller
        return self.made[key]


stock = functools.cache(Stock)


def listed(items):
    return "(" + ",".join(items) + ")"


def pruned(sql):
    """The statement without the empty members of its shapes."""
    before = None
    while sql != before and "EMPTY" in sql:
        before = sql
        sql = re.sub(rf",{EMPTY}(?=[,)])|(?<=\(){EMPTY},", "", sql)
        sql = re.sub(rf" ?\({EMPTY}\)", " EMPTY", sql)
        sql = re.sub(r"(?<=[(,]) EMPTY", "EMPTY", sql)
    return sql
