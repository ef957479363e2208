"""Indexes that 0.4.0 has built stay right and in use, although level 11 corrects
the rules by which their expressions would be read."""
from claims import check, equal, wait_for
from lib import Cluster
from steps import restart_with_current_build

SCHEMA = """create extension hstore;
    create collation folded (provider = icu, locale = 'und-u-ks-level2',
        deterministic = false);
    create domain label as name;
    create domain bytes as text collate "C";
    create domain days as interval day;
    create domain weeks as days[];
    create domain price as numeric(4, 1);
    create type prices as range (subtype = price);
    create type term as (one interval day, many interval day[]);
    create type mood as enum ('calm');
    create function shout(mood) returns json immutable return '"CALM"'::json;
    create cast (mood as json) with function shout;
    create function same(bytes) returns text immutable language plpgsql
        as 'begin return $1; end';
    create function kept(text) returns text immutable language plpgsql
        as 'begin return $1; end';
    create function up(name) returns text immutable language sql as 'select upper($1)';
    create function helper(text) returns text stable language plpgsql
        as 'declare d days[] := $1; begin return d; end'"""
# Keys that 0.4.0 accepts as they are, and those that need a function of w and n.
DIRECT = ["up(w)", "(d = '{3}')::text", "upper(coalesce(w::name, 'x'))"]
WRAPPED = ["upper(w::label)", "upper(same(w))", "up(w)",
           "w || ('{3}'::days[] = '{3 days}')", "prices(n::numeric + 0.26, null)",
           "('{' || n || '}')::days[]", "helper('{' || n || '}')",
           "('[' || n || '.26,12345)')::prices", "('(3,{' || n || '})')::term",
           "w || (('(3,{3})'::term).many[1] = '3 days')",
           "json_populate_record(null::term, json_build_object('one', n))",
           "populate_record(null::term, hstore('many', '{' || n || '}'))",
           "json_query(jsonb_build_array(n), '$' returning interval day[])",
           "pg_typeof(('{1 day}'::weeks)[1])", "to_json('calm'::mood)",
           "(select upper(m) from (select w::name m) s)",
           "w in (upper(w), n collate folded)"]
BODIES = ["language plpgsql as $$declare d interval day; begin d := '3';"
          " return d; end$$"] + [
    form % e for e in WRAPPED
    for form in ("language sql as $$select (%s)::text$$", "return (%s)::text",
                 "language plpgsql as $$begin return (%s)::text; end$$")]
KEYS = DIRECT + [f"f{i}(w, n)" for i in range(len(BODIES))]
# Predicates of partial indexes, and the rows of LISTS that meet them in PostgreSQL.
LISTS = """create table lists (k int, w varchar, n varchar, f varchar collate folded,
        t term default '(3,{3 days})');
    insert into lists values (1, 'a', 'a', 'x'), (2, 'a', 'A', 'x'),
        (3, 'a', 'x', 'A'), (4, 'B', 'x', 'x'), (5, 'b', 'x', 'x')"""
PREDICATES = {"w in (n, f)": [1, 3], "w in ('b', f)": [3, 5],
              "w in ('b', 'c', n collate folded)": [1, 2, 5],
              "w not in (n collate folded, f)": [4, 5],
              """w not in ('b', n collate "C")""": [2, 3, 4],
              "upper(coalesce(kept(w)::name, 'x')) = 'B'": [4, 5],
              "t = '(3,{3 days})'::term": [1, 2, 3, 4, 5]}
PER_TABLE = 6
TABLES = [f"t{i}" for i in range((len(KEYS) - 1) // PER_TABLE + 1)]


def define_functions(c: Cluster) -> None:
    for i, body in enumerate(BODIES):
        c.query(f"create or replace function f{i}(w text, n text) returns text"
                f" immutable {body}")


def check_indexes(c: Cluster, values: list[str], first: str = "") -> None:
    """Each index finds the old row and a new one under the old value."""
    link = c.connect()
    cur = link.cursor()
    cur.execute(first + "set enable_seqscan = off")
    for t in TABLES:
        cur.execute(f"delete from {t} where k = 2; insert into {t} values (2)")
    wrong = []
    for i, (key, value) in enumerate(zip(KEYS, values)):
        query = f"select k from t{i // PER_TABLE} where {key} = %s"
        cur.execute("explain " + query, (value,))
        # Inlining can make the keys of two indexes equal.
        used = " key_" in str(cur.fetchall())
        cur.execute(query, (value,))
        if sorted(cur.fetchall()) != [(1,), (2,)] or not used:
            wrong.append(((DIRECT + BODIES)[i], used))
    cur.execute(f"select {', '.join(KEYS)} from t0 where k = 1")
    check(not wrong, wrong)
    equal(list(cur.fetchone()), values)
    link.close()


def check_predicates(c: Cluster) -> None:
    for predicate, rows in PREDICATES.items():
        query = f"select k from lists where k > 0 and {predicate} order by k"
        plan = str(c.query(f"set local enable_seqscan = off; explain {query}"))
        check("lists_k_idx" in plan, (predicate, plan))
        equal([k for k, in c.query(f"set local enable_seqscan = off; {query}")], rows)


def keep_results(c: Cluster, folder: str) -> None:
    """The cluster runs 0.4.0, and has no tables yet."""
    c.query(SCHEMA)
    c.query(LISTS)
    for predicate in PREDICATES:
        c.query(f"create index on lists (k) where {predicate}")
    define_functions(c)
    for t in TABLES:
        c.query(f"create table {t} (k int primary key, w text default 'ä',"
                " n text default '3', d days[] default '{3 days}')")
    for i, key in enumerate(KEYS):
        c.query(f"create index key_{i} on t{i // PER_TABLE} (({key}))")
    for t in TABLES:
        c.query(f"insert into {t} values (1)")
    values = list(c.query(f"select {', '.join(KEYS)} from t0")[0])
    check_indexes(c, values)
    c.query(f"backup to '{folder}/old'")
    for process in c.gateways + c.nodes:
        restart_with_current_build(process)
        wait_for(c.works, 60, "the cluster serves")
        check_indexes(c, values)
    c.raise_level()
    check_indexes(c, values)
    c.query("alter database postgres set skaidb.compatibility_level = 'current'")
    check_predicates(c)
    check_indexes(c, values)
    define_functions(c)
    check_indexes(c, values)
    check_indexes(c, values, "set skaidb.compatibility_level = 10;")
    c.query(f"restore database postgres from '{folder}/old' as restored")
    check_indexes(c, values, "use restored;")
