"""A schedule, and the text in which reports and saved files give it."""
import re
from collections import namedtuple

# The last session only probes which rows are locked.
NAMES = "ABCD?"
PROBE = NAMES.index("?")

# An unordered statement can lock several rows, and does not say in which order.
Step = namedtuple("Step", "session sql unordered", defaults=[False])
# `setup` has pairs of a scope and a statement. The scope is "setup" for both servers,
# "skaidb" or "postgres". `rows` fills the tables before each run. A drafted schedule
# has a random schema, which is built again for each run. With `patience`, a wait
# counts only once it has lasted for so many seconds.
Schedule = namedtuple("Schedule", "setup rows steps role drafted patience",
                      defaults=["", False, 0])

SCOPES = ("setup", "skaidb", "postgres")
UNORDERED = " (any order)"
FIELD = re.compile(r"^([^#|\n][^:\n]*): (.*(?:\n\| .*)*)", re.M)

is_ddl = re.compile(r"(^|; )(create|alter|drop|comment|grant|revoke|refresh|reindex"
                    r"|analyze|vacuum)\b").search
# The answer of such a statement depends on the locks of others.
sees_locks = re.compile(r"skip locked|nowait|pg_try_").search


def fields(text):
    """The pairs of name and value. A line that begins with "| " continues a value."""
    return [(name, value.replace("\n| ", "\n")) for name, value in FIELD.findall(text)]


def parse(text):
    pairs = fields(text)
    single = dict(pairs)
    steps = [Step(NAMES.index(name[0]), sql, name.endswith(UNORDERED))
             for name, sql in pairs if name.removesuffix(UNORDERED) in tuple(NAMES)]
    return Schedule(tuple(pair for pair in pairs if pair[0] in SCOPES),
                    tuple(sql for name, sql in pairs if name == "rows"), tuple(steps),
                    single.get("role", ""), "drafted" in single,
                    float(single.get("patience", 0)))


def line(name, value):
    return f"{name}: " + str(value).replace("\n", "\n| ")


def step_line(step):
    return line(NAMES[step.session] + UNORDERED * step.unordered, step.sql)


def header_lines(schedule):
    options = [("role", schedule.role), ("drafted", "yes" * schedule.drafted),
               ("patience", schedule.patience)]
    return [line(name, value) for name, value in (
        *schedule.setup, *(("rows", sql) for sql in schedule.rows), *options) if value]
