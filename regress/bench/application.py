"""Random statements of the kinds that ORMs and dashboards write, over the tables of
skewed.py. Each has one right answer: an order that a LIMIT cuts is total."""
import datetime
import json
import random
from collections import namedtuple

from skewed import STATUSES

Query = namedtuple("Query", "shape sql ordered writes")
SHAPES = []


def shape(weight=1, ordered=False, writes=False):
    def register(fn):
        SHAPES.extend([(fn, ordered, writes)] * weight)
        return fn
    return register


def literal(value):
    if value is None:
        return "null"
    return str(value) if isinstance(value, int) else f"'{value}'"


class Writer:
    """Writes one statement. Table `c` refers to table `p`, and both have these
    aliases."""

    def __init__(self, tables, seed):
        self.r = random.Random(seed)
        self.c = self.r.choice(tables[2:] + tables[4:])
        self.p = self.r.choice(self.c.parents)
        self.ref = "c." + self.p.ref
        self.link = self.ref + " = p.id"
        self.child, self.parent = self.c.name + " c", self.p.name + " p"

    def pick(self, *choices):
        return self.r.choice(choices)

    def value(self, table, column):
        """A value with the frequency that it has in the table."""
        return self.r.choice(table.rows)[column]

    def values(self, table, column):
        return ", ".join(literal(self.value(table, column))
                         for _ in range(self.pick(2, 5, 30, 100)))

    def narrow(self, table, a):
        """A condition that usually keeps few rows."""
        row = self.r.choice(table.rows)
        end = row["created"] + datetime.timedelta(hours=self.pick(5, 48, 300))
        at = self.r.randrange(table.size * 10)
        choices = [
            f"{a}.id = {literal(row['id'])}",
            f"{a}.id in ({self.values(table, 'id')})",
            f"{a}.code = '{row['code']}'",
            f"lower({a}.code) = lower('{row['code']}')",
            f"{a}.name like '{row['name'][:self.pick(2, 3)]}%'",
            f"{a}.created >= '{row['created']}' and {a}.created < '{end}'",
            f"{a}.score = {self.r.randrange(2000)}",
            f"{a}.status = '{self.pick(*STATUSES[3:])}'",
            f"{a}.amount > {self.r.randrange(9700, 10000)}",
            f"{a}.tags @> '{row['tags']}'",
            f"{a}.meta @> '{{\"ref\": {json.loads(row['meta'])['ref']}}}'",
            self.pick(f"{a}.span && int4range({at}, {at + 90})", f"{a}.span @> {at}"),
        ]
        for p in table.parents:
            choices += [f"{a}.{p.ref} = {literal(self.value(p, 'id'))}",
                        f"{a}.{p.ref} = {literal(row[p.ref])}"]
        return self.pick(*choices)

    def broad(self, table, a):
        row = self.r.choice(table.rows)
        return self.pick(
            f"{a}.status = '{row['status']}'", f"{a}.status <> 'done'",
            f"{a}.status in ('open', 'held')", f"{a}.kind = {row['kind']}",
            f"{a}.kind = any ('{{1,4,{row['kind']}}}')", f"{a}.active",
            f"not {a}.active", f"{a}.closed is null", f"{a}.closed is not null",
            f"{a}.created {self.pick('<', '>=')} '{row['created']}'",
            f"{a}.score between 100 and {self.r.randrange(100, 2000)}",
            f"({a}.score is null or {a}.score > 1500)", f"{a}.amount < {row['amount']}",
            f"{a}.name ilike '%{row['name'][2:4]}%'", f"{a}.meta ->> 'plan' = '1'",
            f"{a}.tags && '{{3,17}}'", f"coalesce({a}.score, 0) < {a}.kind * 20")

    def where(self, table, a, narrow=0.5):
        parts = [self.broad(table, a) for _ in range(self.pick(0, 0, 1, 1, 2))]
        if self.r.random() < narrow:
            arms = [self.narrow(table, a) for _ in range(self.pick(1, 1, 1, 1, 2))]
            parts.append("(%s)" % " or ".join(arms))
        return " and ".join(parts) or "true"

    def of_child(self, narrow=0.5):
        return self.where(self.c, "c", narrow)

    def of_parent(self, narrow=0.5):
        return self.where(self.p, "p", narrow)

    def order(self, a):
        keys = self.pick("id", "id desc", "created,id", "created desc,id desc",
                         "created desc,id", "score desc nulls last,id", "name,id",
                         "amount desc,id", "kind,score desc,id", "status,created,id")
        return "order by " + ", ".join(f"{a}.{k}" for k in keys.split(","))

    def limit(self):
        return "limit %d%s" % (self.pick(1, 10, 25, 100),
                               self.pick("", "", "", " offset 50", " offset 1000"))

    def page(self, a):
        return self.order(a) + " " + self.limit()

    def aggregate(self, a):
        return self.pick("count(*)", "count(@.id)", "sum(@.amount)", "max(@.created)",
                         "min(@.score)", "round(avg(@.amount * @.kind), 2)",
                         "count(distinct @.kind)",
                         "count(*) filter (where @.active)").replace("@", a)

    def joins(self):
        """Joins c to some ancestors. Returns FROM, WHERE and the last alias."""
        joined, text = [(self.c, "c")], self.child
        for i in range(self.pick(1, 1, 2, 3, 5)):
            table, a = self.r.choice([j for j in joined if j[0].parents])
            up = self.r.choice(table.parents)
            text += (f" {self.pick('join', 'join', 'left join')} {up.name} j{i}"
                     f" on j{i}.id = {a}.{up.ref}")
            joined.append((up, f"j{i}"))
        first, second = self.r.sample(joined, 2)
        return (text, self.where(*first, 0.7) + " and " + self.where(*second, 0),
                joined[-1][1])


@shape(3)
def find(w):
    return f"select c.id, c.name, c.amount from {w.child} where {w.of_child(1)}"


@shape(4, ordered=True)
def page(w):
    return f"select * from {w.child} where {w.of_child(0.3)} {w.page('c')}"


@shape(ordered=True)
def next_page(w):
    row = w.r.choice(w.c.rows)
    at, key = literal(row["created"]), literal(row["id"])
    after = w.pick(f"(c.created, c.id) < ({at}, {key})",
                   f"(c.created < {at} or c.created = {at} and c.id < {key})")
    return (f"select c.id, c.name from {w.child} where {after} and {w.of_child(0)}"
            " order by c.created desc, c.id desc limit 20")


@shape(ordered=True)
def feed(w):
    return (f"select c.created from {w.child} where {w.ref} in "
            f"({w.values(w.p, 'id')}) order by 1 desc {w.limit()}")


@shape(2)
def total(w):
    return f"select {w.aggregate('c')} from {w.child} where {w.of_child()}"


@shape(2)
def facets(w):
    key = w.pick("c.status", "c.kind, c.active", "date_trunc('month', c.created)",
                 w.ref)
    return (f"select {key}, {w.aggregate('c')} from {w.child}"
            f" where {w.of_child(0.3)} group by {key}")


@shape(ordered=True)
def choices(w):
    return (f"select distinct {w.pick('c.status', 'c.kind', 'c.score', w.ref)} from "
            f"{w.child} where {w.of_child(0.1)} order by 1 {w.pick('', w.limit())}")


@shape()
def any_row(w):
    tables, where, _ = w.joins()
    return w.pick("select exists (select %s)", "select 1 %s limit 1",
                  "select count(*) from (select c.id %s limit 100) s"
                  ) % f"from {tables} where {where}"


@shape(4, ordered=True)
def join_page(w):
    tables, where, last = w.joins()
    order = w.pick(w.order("c"), w.order("c"), w.order(last) + ", c.id")
    return (f"select c.id, c.name, {last}.name from {tables} where {where}"
            f" {order} {w.limit()}")


@shape(3)
def join_report(w):
    tables, where, last = w.joins()
    return (f"select {last}.{w.pick('kind', 'status')}, {w.aggregate('c')},"
            f" {w.aggregate(w.pick('c', last))} from {tables} where {where} group by 1")


@shape(2, ordered=True)
def counted_page(w):
    return (f"select p.id, p.name, {w.aggregate('c')} from {w.parent}"
            f" {w.pick('join', 'left join')} {w.child} on {w.link} and {w.of_child(0)}"
            f" where {w.of_parent()} group by p.id, p.name"
            f" {w.pick('', '', 'having count(*) > 1')}"
            f" order by {w.pick('1', '1 desc', '2, 1', '3 desc, 1')} {w.limit()}")


@shape(ordered=True)
def distinct_page(w):
    return (f"select distinct p.* from {w.parent} join {w.child} on {w.link}"
            f" where {w.of_child(0.3)} and {w.of_parent(0.2)} {w.page('p')}")


@shape(4, ordered=True)
def having_children(w):
    rows = f"from {w.child} where {w.of_child(0.3)}"
    test = w.pick(f"exists (select {rows} and {w.link})",
                  f"not exists (select {rows} and {w.link})",
                  f"p.id in (select {w.ref} {rows})",
                  f"p.id not in (select {w.ref} {rows} and {w.ref} is not null)",
                  f"(p.kind = 3 or exists (select {rows} and {w.link}))",
                  f"exists (select {rows} and {w.link} and c.score > p.score)",
                  f"(select count(*) {rows} and {w.link}) > 1")
    body = f"from {w.parent} where {w.of_parent()} and {test}"
    return w.pick(f"select count(*) {body}", f"select p.id {body} {w.page('p')}")


@shape(ordered=True)
def orphans(w):
    return (f"select p.id from {w.parent} left join {w.child} on {w.link} and"
            f" {w.of_child(0)} where c.id is null and {w.of_parent()} {w.page('p')}")


@shape(3, ordered=True)
def annotated(w):
    rows = f"from {w.child} where {w.link} and {w.of_child(0)}"
    other = w.r.choice(w.c.parents)
    value = w.pick(
        f"(select {w.aggregate('c')} {rows})", f"exists (select {rows})",
        f"(select c.name {rows} {w.order('c')} limit 1)",
        f"array(select c.score {rows} {w.order('c')} limit 4)",
        f"case when p.active then (select {w.aggregate('c')} {rows}) end",
        f"(select jsonb_agg(s order by s.id) from (select c.id, (select o.name from"
        f" {other.name} o where o.id = c.{other.ref}) {rows} {w.order('c')} limit 5)"
        " s)")
    return f"select p.id, {value} from {w.parent} where {w.of_parent()} {w.page('p')}"


@shape(2)
def lateral(w):
    rows = f"from {w.child} where {w.link} and {w.of_child(0)}"
    inner = w.pick(f"select c.id, c.name {rows} {w.order('c')} limit {w.pick(1, 3)}",
                   f"select {w.aggregate('c')} {rows}",
                   f"select c.created {rows} and c.created <= p.created"
                   " order by 1 desc limit 1")
    return (f"select p.id, s.* from (select * from {w.parent} where {w.of_parent()}"
            f" {w.page('p')}) p {w.pick('join', 'left join')} lateral ({inner}) s"
            " on true")


@shape(2)
def latest(w):
    where = w.pick(w.of_child(0.2), f"{w.ref} in ({w.values(w.p, 'id')})")
    rows = f"from {w.child} where {where}"
    return w.pick(
        f"select distinct on ({w.ref}) {w.ref}, c.created {rows}"
        f" order by 1 {w.pick('', 'desc')}, 2 desc {w.pick('', w.limit())}",
        f"select {w.ref}, max(c.created) {rows} group by 1",
        f"select id, n from (select c.id, row_number() over (partition by {w.ref}"
        f" {w.order('c')}) n {rows}) s where n <= {w.pick(1, 3)}")


@shape(ordered=True)
def running(w):
    order = w.order("c")
    call = w.pick(f"sum(c.amount) over ({order})", f"lag(c.name) over ({order})",
                  "count(*) over ()")
    return (f"select c.id, {call} from {w.child} where {w.of_child()} {order}"
            f" {w.limit()}")


@shape(ordered=True)
def derived(w):
    return (f"with s as (select {w.ref} id, {w.aggregate('c')} n from {w.child}"
            f" where {w.of_child(0.2)} group by 1) select p.id, s.n from {w.parent}"
            f" {w.pick('join', 'left join')} s using (id) where {w.of_parent(0.7)}"
            f" {w.page('p')}")


@shape(ordered=True)
def union(w):
    how = w.pick("union all", "union all", "union", "except")
    return (f"select created from (select c.created from {w.child} where"
            f" {w.of_child()} {how} select p.created from {w.parent} where"
            f" {w.of_parent()}) s order by 1 desc {w.limit()}")


@shape()
def calendar(w):
    day = f"timestamp '{w.value(w.c, 'created').date()}'"
    return (f"select d, {w.aggregate('c')} from generate_series({day}, {day} +"
            f" interval '9 days', '1 day') d left join {w.child} on c.created >= d"
            f" and c.created < d + interval '1 day' and {w.of_child(0)} group by 1")


@shape()
def either(w):
    key = literal(w.value(w.p, "id"))
    return f"select {w.aggregate('c')} from {w.parent}, {w.child} where " + w.pick(
        f"p.id = {key} and ({w.link} or c.code = p.code)",
        f"{w.link} and ({w.narrow(w.p, 'p')} or {w.narrow(w.c, 'c')})",
        " or ".join(f"{w.link} and {w.of_parent(1)} and {w.of_child(0)}"
                    for _ in range(2)))


@shape()
def siblings(w):
    other = w.r.choice(w.p.children)
    return (f"select {w.aggregate('o')} from {other.name} o where o.{w.p.ref} in"
            f" (select {w.ref} from {w.child} where {w.of_child(1)})"
            f" and {w.where(other, 'o', 0)}")


@shape(2)
def wrapped(w):
    """A condition in the forms that query builders give it."""
    test, key = w.narrow(w.c, "c"), literal(w.value(w.p, "id"))
    ref = json.loads(w.value(w.c, "meta"))["ref"]
    return f"select c.id from {w.child} where " + w.pick(
        f"({test}) = true", f"not (not ({test}) or {w.broad(w.c, 'c')})",
        f"case when {key} is null then true else {test} end",
        f"{w.ref} = coalesce({key}, {w.ref}) and c.score = coalesce(null, c.score)",
        f"c.meta @? '$.ref ? (@ == {ref})'",
        f"c.meta @> any (array[jsonb_build_object('ref', {ref})])",
        f"exists (select from {w.parent} where p.id = {key} and not p.active)",
        f"({w.ref}, c.status) = (select id, status from {w.parent} where id = {key})",
        f"(c.id, c.kind) in (select id, kind from {w.child} {w.order('c')} limit 9)",
        f"{test} or exists (select from {w.parent} where {w.link} and p.id = {key})")


@shape()
def nested(w):
    """ANDs and ORs within each other."""
    def test(depth):
        if not depth:
            return w.pick(w.narrow, w.narrow, w.broad)(w.c, "c")
        parts = [test(w.r.randrange(depth)) for _ in range(w.pick(2, 2, 3))]
        return "(%s)" % w.pick(" or ", " or ", " and ").join(parts)

    same_key = [f"c.id = {literal(w.value(w.c, 'id'))}" for _ in range(3)]
    return f"select c.id from {w.child} where " + w.pick(
        test(4), f"{w.narrow(w.c, 'c')} or {w.broad(w.c, 'c')} and {test(1)}",
        "{} or {} and ({} or {} and c.active)".format(
            same_key[0], w.broad(w.c, "c"), *same_key[1:]),
        f"c.kind in ({w.values(w.c, 'kind')})"
        f" and c.score in ({w.values(w.c, 'score')})")


@shape(2)
def batch(w):
    """The rows whose columns have the values of a subquery."""
    columns = w.pick("id", "id", "kind,score", "status,created", f"{w.p.ref},id",
                     f"{w.p.ref},created", "created", "closed").split(",")
    cast = {"created": w.pick("", "::date", "::timestamptz"),
            "closed": w.pick("::timestamp", "::timestamptz")}
    rows = "select %s %s from %s s where %s %s" % (
        w.pick("", "distinct"),
        ", ".join(f"s.{n}{cast.get(n, '')} k{i}" for i, n in enumerate(columns)),
        w.c.name, w.where(w.c, "s", 0.8),
        w.pick("", "", "order by %s limit 300" % ", ".join("12"[:len(columns)])))
    equal = " and ".join(f"b.k{i} = c.{n}" for i, n in enumerate(columns))
    test = w.pick("(%s) in (%s)" % (", ".join(f"c.{n}" for n in columns), rows),
                  f"exists (select from ({rows}) b where {equal})")
    test = w.pick(test, test, f"{test} or {w.narrow(w.c, 'c')}",
                  f"case when 1 = 1 then {test} and {w.broad(w.c, 'c')} end")
    return w.pick(
        f"select c.id from {w.child} where {test} {w.pick('', 'for update')}",
        f"select count(c.id) from {w.parent} left join {w.child} on {w.link}"
        f" {w.pick('and', 'where')} ({test})",
        f"select count(*) from {w.c.name} where id in"
        f" (select c.id from {w.child} where {test})")


@shape(ordered=True)
def chosen_order(w):
    choice = w.pick(1, 2, 3)
    return (f"select c.id, {w.pick('c.name', 'unnest(c.tags)')} from {w.child} where"
            f" {w.of_child(0.2)} order by case when {choice} = 1 then c.created end"
            f" desc, case when {choice} = 2 then c.name end, c.id {w.limit()}")


@shape()
def chosen_groups(w):
    return (f"select {w.ref}, {w.aggregate('c')} from {w.child} group by 1"
            f" having {w.ref} in ({w.values(w.p, 'id')}) and count(*) > 1")


@shape()
def union_report(w):
    columns = "id::text, status, kind, score, created, amount, active"
    return (f"select {w.aggregate('s')} from (select {columns} from {w.child} where"
            f" {w.of_child(0.2)} union all select {columns} from {w.parent}) s"
            f" {w.pick('', 'where s.active', 'group by s.status')}")


@shape(2, writes=True)
def change(w):
    batch = f"select c.id from {w.child} where {w.of_child()} {w.page('c')}"
    return w.pick(
        f"update {w.child} set score = c.score + 1 where {w.of_child(1)}"
        " returning c.id, c.score",
        f"delete from {w.c.name} where id in ({batch}) returning id",
        f"update {w.child} set kind = p.kind from {w.parent} where {w.link}"
        f" and p.id = {literal(w.value(w.p, 'id'))} returning c.id, c.kind",
        f"update {w.parent} set score = (select count(*) from {w.child} where"
        f" {w.link}) where {w.of_parent(1)} returning p.id, p.score",
        batch + " for update skip locked")


def query(tables, seed):
    writer = Writer(tables, seed)
    fn, ordered, writes = writer.r.choice(SHAPES)
    return Query(fn.__name__, fn(writer), ordered, writes)


def answer(cursor, statement):
    """The rows that the cursor has, in a form that can be compared."""
    rows = [repr(row) for row in cursor.fetchall()]
    return rows if statement.ordered else sorted(rows)
