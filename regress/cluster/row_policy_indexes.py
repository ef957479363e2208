#!/usr/bin/python3
"""A row policy costs a query none of its indexes, and hidden rows stay hidden."""
import itertools

from lib import Cluster, free_ports, main
from claims import check, claim, equal
from scanned import rows_read

ROWS = 4000
# Even ids are visible. The odd rows have values that make careless conditions fail.
SETUP = f"""
create extension pg_trgm; create extension vector; create role tenant;
create function shout(t text) returns text immutable language plpgsql
    as 'begin return upper(t); end';
create table doc (id int primary key, owner int, n int, email text, name text,
    j jsonb, lo int, at point, body text, v vector(3), day int, code text, u text);
insert into doc select i, i % 2, i, 'User' || i, md5(i::text),
    jsonb_build_object('k', i), 10 * i, point(i % 70, i / 70.0),
    'word' || i || ' common', array[i % 17, i % 101, i / 100.0]::vector, i,
    case i % 2 when 0 then i::text else 'secret' end, 'U' || i
    from generate_series(1, {ROWS}) i;
update doc set at = point(1e308, 1e308) where id = 1;
create index by_n on doc (n);
create index by_lower on doc (lower(email));
create index by_prefix on doc (email);
create index by_partial on doc (lo) where n % 500 = 0;
create index by_stored on doc (shout(name));
create unique index by_unique on doc (lower(u));
create index by_field on doc (((j ->> 'k')::int));
create index by_gin on doc using gin (j);
create index by_words on doc using gin (to_tsvector('simple', body));
create index by_trigram on doc using gin (name gin_trgm_ops);
create index by_range on doc using gist (int4range(lo, lo + 5));
create index by_point on doc using gist (at);
create index by_search on doc using search (body);
create index by_vector on doc using hnsw (v vector_l2_ops);
create index by_brin on doc using brin (day);
create table member (who text, owner int); insert into member values ('tenant', 0);
create table wanted (email text primary key);
insert into wanted values ('user10'), ('user11');
create function in_sql() returns int stable language sql
    as $$ select owner from member where who = current_user $$;
create function stable_pl() returns int stable language plpgsql
    as $$ begin return current_setting('app.tenant'); end $$;
create function volatile_pl() returns int language plpgsql
    as $$ begin return current_setting('app.tenant'); end $$;
create function may_see(o int) returns bool stable language plpgsql
    as $$ begin return o = 0; end $$;
create function peek(code text) returns bool cost 0.001 language plpgsql
    as $$ begin raise notice '%', code; return true; end $$;
grant all on doc, member, wanted to tenant;
alter table doc enable row level security; create policy own on doc using (false);
"""
POLICIES = [
    "owner = current_setting('app.tenant')::int",
    "owner = nullif(current_setting('app.tenant', true), '')::int",
    "owner = in_sql()",
    "owner = (select stable_pl())",
    "owner = volatile_pl()",
    "may_see(owner)",
    "owner in (select owner from member where who = current_user)",
    "exists (select from member m where m.owner = doc.owner or m.owner > doc.n)",
]
FILTERS = [
    ("by_n", "n between 10 and 13"),
    ("by_lower", "lower(email) in ('user10', 'user11')"),
    ("by_lower", "lower(email) = (select min(email) from wanted)"),
    ("by_lower", "lower(email) = 'user10' or n = 11"),
    ("by_prefix", "email like 'User123%'"),
    ("by_partial", "n % 500 = 0"),
    ("by_stored", "shout(name) in (upper(md5('10')), upper(md5('11')))"),
    ("by_unique", "lower(u) in ('u10', 'u11')"),
    ("by_field", "(j ->> 'k')::int between 10 and 13"),
    ("by_gin", "j @? '$.k ? (@ == 10)'"),
    ("by_words", "to_tsvector('simple', body) @@ 'word10 | word11'"),
    ("by_trigram", "name ilike '%' || substr(md5('10'), 3, 9) || '%'"),
    ("by_trigram", "name % md5('10')"),
    ("by_range", "int4range(lo, lo + 5) && int4range(100, 130)"),
    ("by_point", "at <@ box '(10,0),(11,2)'"),
    ("by_search", "match(body, 'word10 word11')"),
    ("by_brin", "day between 10 and 13"),
]
ORDERS = [("by_point", "at <-> point(20.2, 20.1)"),
          ("by_vector", "v <-> '[3.1,50.2,7.3]'")]
CARELESS = "peek(code) and code::int > 0"

cluster = admin = user = None


def before():
    global cluster, admin, user
    if cluster:
        return
    cluster = Cluster(2, 1)
    admin, user = cluster.connect().cursor(), cluster.connect().cursor()
    for sql in SETUP.split(";\n"):
        admin.execute(sql) if sql.strip() else None
    admin.execute("analyze")
    user.execute("set role tenant; set app.tenant = 0")


def rows(cursor, sql):
    cursor.execute(sql)
    return cursor.fetchall()


def under_each_policy(cases):
    for policy in POLICIES:
        admin.execute(f"alter policy own on doc using ({policy})")
        user.execute("select from pg_class limit 1")  # waits for the new catalog
        yield from zip(itertools.repeat(policy), cases)


def lost_index(index, sql):
    """Returns the plan, unless it names the index."""
    plan = "\n".join(line for line, in rows(user, "explain (costs off) " + sql))
    return [] if index in plan else [f"{sql}\n{plan}"]


def check_rows(sql, expected, policy):
    user.connection.notices = seen = []
    equal(sorted(rows(user, sql)), sorted(rows(admin, expected)), f"{policy}: {sql}")
    check("secret" not in "".join(seen), policy, sql)


@claim
def conditions_use_their_indexes():
    lost = []
    for policy, (index, test) in under_each_policy(FILTERS):
        expected = f"select id from doc where owner = 0 and ({test})"
        check(rows(admin, expected), test, "finds nothing")
        lost += lost_index(index, f"select id from doc where {test}")
        lost += lost_index(index, f"delete from doc where {test}")
        check_rows(f"select id from doc where {CARELESS} and ({test})",
                   expected, policy)
        user.execute("begin")
        check_rows(f"update doc set owner = 0 where {CARELESS} and ({test}) "
                   "returning id", expected, policy)
        user.execute("rollback")
    check(not lost, "\n".join(lost))


@claim
def a_stable_function_selects_the_keys_of_a_write():
    admin.execute("alter policy own on doc using (n = stable_pl())")
    user.execute("select from pg_class limit 1")
    for sql in "select from doc", "update doc set lo = 0", "delete from doc":
        equal(lost_index("by_n", sql), [])


@claim
def joins_look_up_an_indexed_expression():
    join = "select id from wanted w join doc d on lower(d.email) = w.email"
    lost = []
    for policy, sql in under_each_policy([join]):
        lost += lost_index("by_lower", sql)
        check_rows(f"{sql} where {CARELESS}", "select 10", policy)
    check(not lost, "\n".join(lost))


@claim
def nearest_neighbours_use_their_indexes():
    lost = []
    for policy, (index, distance) in under_each_policy(ORDERS):
        order = f"order by {distance} limit 5"
        expected = ("with own as materialized (select * from doc where owner = 0) "
                    f"select id from own {order}")
        lost += lost_index(index, f"select id from doc {order}")
        check_rows(f"select id from doc {order}", expected, policy)
        check_rows(f"select id from doc where {CARELESS} {order}", expected, policy)
    check(not lost, "\n".join(lost))


@claim
def a_search_goes_on_if_the_nearest_rows_are_hidden():
    order = "order by v <-> '[0,0,0]' limit 3"
    admin.execute(f"alter policy own on doc using (may_see(id / {ROWS - 2} - 1))")
    user.execute("select from pg_class limit 1")
    check_rows(f"select id from doc {order}",
               f"select id from doc where id >= {ROWS - 2}", "the last rows")


@claim
def a_search_reads_few_rows_if_nearly_all_are_hidden():
    http = free_ports()
    with Cluster(1, 1, options=("--http-port", str(http)), groups=1) as own:
        owner, tenant = own.connect().cursor(), own.connect().cursor()
        # Each distance occurs seven times, so the rings end within ties.
        owner.execute("""create extension vector; create role tenant;
            create table far (id int primary key, owner int, v vector(2));
            insert into far select i, i % 100, case when i < 19900 then
                array[i / 7, 0]::vector end from generate_series(0, 19999) i;
            create index on far using hnsw (v vector_l2_ops);
            create index on far (owner);
            create table member (owner int); insert into member values (7);
            create function may_see(o int) returns bool stable language plpgsql
                as 'begin return o = 7; end';
            create function peek(o int) returns bool cost 0.001 language plpgsql
                as 'begin assert o = 7; return true; end';
            alter table far enable row level security;
            grant select on far, member to tenant;
            create policy own on far using (false)""")
        owner.execute("analyze far, member")
        tenant.execute("set role tenant; set hnsw.ef_search = 1000")
        search = "select id from far %s order by v <-> '[-1,0]', id limit %d"

        def search_under(policy, where, limit, expected):
            owner.execute(f"alter policy own on far using ({policy})")
            equal([i for i, in rows(tenant, search % (where, limit))],
                  list(expected), policy)
            return rows_read(http + 1, tenant, search % (where, limit))

        for policy, most in (
                ("may_see(owner)", 10000),
                ("owner in (select owner from member)", 1000),
                ("owner = any (array(select owner from member))", 1000),
                ("exists (select from member m where m.owner = far.owner)", 1000)):
            for where in "", "where peek(owner)":
                read = search_under(policy, where, 8, range(7, 800, 100))
                check(read < most, policy, where, read)
        # These rows lie in all rings, and the last one has no distance.
        search_under("may_see(id % 3980 - 3)", "", 8,
                     [10, 3990, 7970, 11950, 15930, 19910])
        search_under("may_see(id % 3 + 7)", "", 100, range(0, 300, 3))


@claim
def dynamic_and_volatile_policies_leave_reads_by_key_short():
    http = free_ports()
    with Cluster(1, 1, options=("--http-port", str(http)), groups=1) as own:
        owner, tenant = own.connect().cursor(), own.connect().cursor()
        owner.execute("""create role tenant; create table t (id int primary key, o int);
            insert into t select i, i % 2 from generate_series(1, 3001) i;
            create function dynamic() returns int stable language plpgsql
                as $$ declare o int; begin execute 'select 0' into o; return o; end $$;
            create function changing() returns int language plpgsql
                as 'begin return 0; end';
            create function setting() returns int stable language plpgsql as $$
                begin execute 'select set_config(''app.id'', ''8'', true)';
                return 0; end $$;
            alter table t enable row level security; grant select on t to tenant;
            create policy own on t using (false)""")
        tenant.execute("set role tenant; set app.id = 100")
        by_key = "select id from t where id = current_setting('app.id')::int"
        for function, sql, expected in (
                ("dynamic", by_key, (100,)), ("changing", by_key, (100,)),
                ("dynamic", "select max(id) from t", (3000,)),
                ("changing", "select min(id), max(id) from t", (2, 3000))):
            owner.execute(f"alter policy own on t using (o = {function}())")
            tenant.execute("select from pg_class limit 1")
            read = rows_read(http + 1, tenant, sql)
            equal(tenant.fetchall(), [expected], function)
            check(read < 1000, function, sql, read)
        # The condition follows a parameter that a stable function does set.
        owner.execute("alter policy own on t using (o = setting())")
        tenant.execute("select from pg_class limit 1")
        equal(rows(tenant, by_key), [(8,)])


@claim
def explain_shows_whether_a_stable_condition_selects_a_key():
    http = free_ports()
    with Cluster(1, 1, options=("--http-port", str(http)), groups=1) as own:
        owner, tenant = own.connect().cursor(), own.connect().cursor()
        owner.execute("""create role tenant; create table t (id int primary key, o int);
            insert into t select i, i % 2 from generate_series(1, 1500) i;
            create function me() returns int stable language plpgsql
                as 'begin return 100; end';
            create function plain() returns int language plpgsql
                as 'begin return 0; end';
            create function setting() returns int language plpgsql
                as $$ begin perform set_config('app.x', '1', true); return 0; end $$;
            create function noting() returns trigger language plpgsql
                as 'begin perform setting(); return new; end';
            create trigger noting before update on t
                for each row execute function noting();
            alter table t enable row level security; grant select on t to tenant;
            create policy own on t using (false); set app.id = 100""")
        tenant.execute("set role tenant; set app.id = 100")

        def check_plan(cur, sql, by_key):
            plan = str(rows(cur, "explain " + sql))
            read = rows_read(http + 1, cur, sql)
            equal(("Seq Scan" not in plan, read < 1000), (by_key, by_key), sql + plan)

        for key in "current_setting('app.id')::int", "me()":
            query = "select id from t where id = " + key
            for function in "plain", "setting":
                owner.execute(f"alter policy own on t using (o = {function}())")
                tenant.execute("select from pg_class limit 1")
                check_plan(tenant, query, function == "plain")
                check_plan(owner, f"{query} and o = {function}()", function == "plain")
            check_plan(tenant, "select id from t where id = 100", True)
            check_plan(owner, "update t set o = 0 where id = " + key, True)


@claim
def an_expression_key_prunes_partitions():
    admin.execute("""create table split (k int, owner int) partition by list (abs(k));
        create table one partition of split for values in (1);
        create table rest partition of split default;
        alter table split enable row level security; grant select on split to tenant;
        create policy own on split using (may_see(owner))""")
    plan = str(rows(user, "explain select from split where abs(k) = 1"))
    check(" one" in plan and "rest" not in plan, plan)


main(before)
