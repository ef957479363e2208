"""Random application schemas with skewed rows. A seed and a size give one schema.

Every table has a unique column `id` and all of COLUMNS. The seed decides the
references, the distributions, the layouts and the indexes."""
import datetime
import hashlib
import io
import random

# The size of each table as a share of the largest. References point upwards.
SHARES = {"region": 0.0004, "org": 0.005, "member": 0.05, "project": 0.1,
          "ticket": 0.6, "note": 1, "visit": 1}
COLUMNS = {"status": "text not null", "kind": "int not null", "score": "int",
           "created": "timestamp not null", "closed": "date",
           "amount": "numeric(12,2)", "active": "boolean not null",
           "name": "text not null", "code": "text not null", "tags": "int[]",
           "meta": "jsonb", "span": "int4range"}
STATUSES = ["done", "open", "held", "failed", "new"]
INDEXES = ["(status)", "(kind)", "(score)", "(created)", "(created desc, id)",
           "(closed)", "(amount)", "(name)", "(lower(code))", "(status, created)",
           "(kind, score desc)", "(created) where status <> 'done'",
           "(score) where closed is null", "using gin (tags)", "using gin (meta)",
           "using gist (span)"]
START = datetime.datetime(2024, 1, 1)
MINUTES = 1000000  # that the rows of each table span


def skew(r, n, power):
    """A number below n. The higher the power, the more often it is small."""
    return int(n * r.random() ** power)


class Table:
    def __init__(self, r, name, size, above):
        self.name, self.size = name, size
        self.key_type = r.choice(["int", "int", "bigint", "bigint", "uuid"])
        self.parents = r.sample(above[-3:], min(len(above), 2))
        self.children = []
        for parent in self.parents:
            parent.children.append(self)
        self.ref = name + "_id"  # the name of the columns that refer to it
        self.layout = r.choice(["plain"] * 4 + ["tenant", "range", "hash"]
                               if len(above) > 3 else ["plain"])
        self.open = False  # a caller may set it if the layout is plain
        self.partitions = r.choice([4, 12, 24])
        self.powers = [r.choice([1, 1, 2, 5]) for _ in range(4)]
        self.rare = r.choice([0.002, 0.05, 0.4])
        self.indexes = [i for i in INDEXES if r.random() < 0.3]
        self.indexes += [
            "(%s%s)" % (p.ref, r.choice(["", "", ", created", ", created desc",
                                         ", status"])) for p in self.parents]
        self.rows = [self.row(r, i) for i in range(size)]

    def key(self, i):
        if self.key_type == "uuid":
            return hashlib.md5(b"%d" % i).hexdigest()
        return i + 1

    def row(self, r, i):
        created = START + datetime.timedelta(
            minutes=(i + r.randrange(3)) * MINUTES // self.size)
        kind = skew(r, 30, self.powers[2])
        row = {
            "id": self.key(i),
            "status": STATUSES[1 + skew(r, 4, 3) if r.random() < self.rare else 0],
            "kind": kind,
            "score": None if r.random() < 0.1 else skew(r, 2000, self.powers[3]),
            "created": created,
            "closed": created.date() if r.random() < self.rare else None,
            "amount": "%.2f" % (skew(r, 10 ** 6, 3) / 100),
            "active": kind < 27,
            "name": "%x item" % r.randrange(16 ** 4, 16 ** 5),
            "code": "K%d-%d" % (i * 7919 % 1009, i),
            "tags": "{%d,%d}" % (skew(r, 20, 2), skew(r, 3000, 2)),
            "meta": '{"plan": %d, "ref": %d}' % (kind % 4, r.randrange(5000)),
            "span": "[%d,%d)" % (i * 10, i * 10 + skew(r, 400, 4)),
        }
        for at, parent in enumerate(self.parents):
            row[parent.ref] = None if at and r.random() < 0.1 else parent.key(
                skew(r, parent.size, self.powers[at]))
        return row

    def bounds(self):
        n = self.partitions
        if self.layout == "hash":
            return [f"for values with (modulus 4, remainder {i})" for i in range(4)]
        if self.layout != "range":
            return []
        cuts = ["'%s'" % (START + datetime.timedelta(minutes=i * MINUTES // n))
                for i in range(n)] + ["maxvalue"]
        return [f"for values from ({a}) to ({b})" for a, b in zip(cuts, cuts[1:])]

    def open_definition(self, columns, storage):
        """An open table has no indexes with expressions or predicates."""
        yield f"create table {self.name} (primary key (id)) {storage}"
        yield f"alter table {self.name} alter id type {self.key_type}"
        yield f"alter table {self.name} " + ", ".join(
            f"add {name} {kind}" for name, kind in columns.items() if name != "id")
        for index in self.indexes:
            if "where" not in index and "lower" not in index:
                yield f"create index on {self.name} {index}"
        yield f"create unique index on {self.name} (code)"

    def definition(self, distributed, options):
        columns = {"id": self.key_type, **COLUMNS,
                   **{p.ref: p.key_type for p in self.parents}}
        key = "id, created" if self.layout == "range" else "id"
        if self.layout == "tenant":
            key = self.parents[0].ref + ", id"
            options = options + [f"distribute_by = '{self.parents[0].ref}'"
                                 ] * distributed
        storage = "with (%s)" % ", ".join(options) if options else ""
        if self.open and distributed:
            yield from self.open_definition(columns, storage)
            return
        yield "create table %s (%s, primary key (%s)) %s" % (
            self.name, ", ".join(map(" ".join, columns.items())), key,
            {"range": "partition by range (created)",
             "hash": "partition by hash (id)"}.get(self.layout, storage))
        for index in self.indexes + ["(id)"] * (self.layout == "tenant"):
            yield f"create index on {self.name} {index}"
        if self.layout == "plain":
            yield f"create unique index on {self.name} (code)"
        for i, bound in enumerate(self.bounds()):
            yield (f"create table {self.name}_{i} partition of {self.name} "
                   f"{bound} {storage}")

    def copy(self, cursor, rows):
        text = "".join("\t".join("\\N" if v is None else str(v) for v in row.values())
                       + "\n" for row in rows)
        cursor.copy_expert(f"copy {self.name} from stdin", io.StringIO(text), 1 << 17)


def tables(seed, size):
    r, out = random.Random(seed), []
    for name, share in SHARES.items():
        out.append(Table(r, name, max(int(size * share), 8), out))
    return out


def create(cursor, schema, all_tables, distributed, options=()):
    """Creates the tables, empty, in a new schema that becomes the current one."""
    cursor.execute(f"drop schema if exists {schema} cascade")
    cursor.execute(f"create schema {schema}; set search_path = {schema}")
    for table in all_tables:
        cursor.execute("; ".join(table.definition(distributed, list(options))))
