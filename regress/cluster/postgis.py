#!/usr/bin/python3
"""Geometries and geographies with the rest of the product: transactions, partitions,
policies, triggers, replication, dumps, backups, splits, moves and large values."""
import contextlib
import itertools
import os
import subprocess
import tempfile

from lib import PG_BIN, Cluster, main
from claims import CannotRun, check, claim, equal, wait_for
from replication_lib import Database, Postgres, caught_up, of_cluster, same_rows
from restored import Restored

servers = contextlib.ExitStack()
shared = {}
numbers = itertools.count()

SITE = """create table site (id int primary key, g geometry(Point, 4326),
    globe geography(Point), other geometry)"""
INDEXES = ("create index on site using gist (g)",
           "create index on site using gist (globe)")
OWN_SYSTEM = """insert into spatial_ref_sys (srid, proj4text)
    values (910002, '+proj=laea +lat_0=48 +lon_0=9 +ellps=WGS84')"""
SHAPES = ("POINT EMPTY", "LINESTRING ZM (0 0 1 2,0.1 1e-300 3 4)",
          "SRID=3857;GEOMETRYCOLLECTION(POINT(1 1),POLYGON EMPTY)",
          "MULTISURFACE(CURVEPOLYGON(CIRCULARSTRING(0 0,1 1,2 0,1 -1,0 0)))",
          "TIN Z (((0 0 0,0 1 0,1 1 1,0 0 0)))")
# Each can use an index. The second crosses the date line.
SEARCHES = (
    "ST_Intersects({g}, ST_MakeEnvelope(10, -20, 40, 10, 4326))",
    "ST_DWithin({globe}, 'POINT(179.5 3)'::geography, 1500000)",
    "{g} is not null order by {g} <-> ST_Point(-60.3, 31.7, 4326) limit 5")


def points(first, last):
    """Rows of `site` that are spread over the earth."""
    return f"""select i, p, p::geography globe from generate_series({first}, {last}) i,
        ST_Point(i * 1373 % 3593 / 10.0 - 179.6, i * i % 1597 / 10.0 - 79.8, 4326) p"""


def long_line(vertices):
    return f"""(select ST_MakeLine(ST_Point(i, i * i % 7) order by i)
        from generate_series(1::bigint, {vertices}) i)"""


def cluster():
    if "cluster" not in shared:
        shared["cluster"] = Cluster(groups=4)
    return shared["cluster"]


def empty_database(kind="skaidb"):
    if kind not in shared:
        shared[kind] = (of_cluster(cluster()) if kind == "skaidb"
                        else servers.enter_context(Postgres()))
    if not shared[kind]("select from pg_available_extensions where name = 'postgis'"):
        raise CannotRun("PostgreSQL lacks PostGIS")
    return shared[kind].fresh("d%d" % next(numbers))


def database(*statements, kind="skaidb"):
    db = empty_database(kind)
    db("create extension postgis", *statements)
    return db


def filled(*statements, kind="skaidb"):
    shapes = ", ".join(f"({-i}, '{shape}')" for i, shape in enumerate(SHAPES))
    return database(SITE, *INDEXES, "insert into site " + points(1, 1500),
                    "insert into site (id, other) values " + shapes, *statements,
                    kind=kind)


def searches_agree(db, what, table="site"):
    """A search by an index gives the rows of one that no index can serve."""
    db("set enable_seqscan = off")
    for search in SEARCHES:
        query = f"select id from {table} where " + search
        indexed = query.format(g="g", globe="globe")
        scanned = query.format(g="g::text::geometry", globe="globe::text::geography")
        want = sorted(db(scanned))
        check(want, what, "has no rows for", scanned)
        equal(sorted(db(indexed)), want, f"{what}: {indexed}")


def uses_indexes(db):
    db("set enable_seqscan = off")
    for search in SEARCHES:
        plan = str(db("explain select id from site where " +
                      search.format(g="g", globe="globe")))
        check("site_g_idx" in plan or "site_globe_idx" in plan, plan)


# ---- the extension ----

@claim
def the_extension_needs_the_feature_level():
    with Cluster(1, 1, level=11) as old:
        equal(old.refusal("create extension postgis").pgcode, "55000")
        equal(old.refusal("select 'POINT(1 2)'::geometry").pgcode, "42704")
        old.stop()
        old.settings = {}
        old.start()
        old.raise_level()
        old.query("create extension postgis")
        equal(old.query("select ST_X('POINT(1 2)')"), [(1,)])


@claim
def the_owner_of_a_database_installs_it_and_adds_systems():
    db = empty_database()
    db("create role surveyor", f"alter database {db.name} owner to surveyor",
       "set role surveyor",
       # The script runs as a superuser, and must not call this.
       """create function public.range_agg(int4range) returns int language sql
          as 'select 1 / 0'""",
       "create extension postgis", OWN_SYSTEM)
    equal(db.state("create or replace view geometry_columns as select 1"), "42501")
    db("drop extension postgis")


@claim
def the_column_views_call_no_function_of_the_installer():
    db = empty_database()
    for signature in "_postgis_checked(text, name, text)", "_postgis_checks(regclass)":
        db(f"create function {signature} returns text language sql as 'select 1 / 0'")
    db("create extension postgis",
       "create table t (g geometry check (ST_SRID(g) = 3857))")
    equal(db("select srid from geometry_columns"), [(3857,)])
    equal(db.one("select postgis_constraint_srid('public', 't', 'g')"), 3857)


@claim
def the_column_functions_work_from_outside_the_search_path():
    db = empty_database()
    db('create schema "5% off"', 'create extension postgis schema "5% off"',
       "create table t as select '010100000000000000000000000000000000000000'"
       '::"5% off".geometry a')
    for call in ("Populate_Geometry_Columns()",
                 "AddGeometryColumn('t', 'b', 0, 'POINT', 2)",
                 "AddGeometryColumn('t', 'c', 0, 'POINT', 2, false)",
                 *(f"UpdateGeometrySRID('t', '{c}', 4326)" for c in "abc"),
                 "ST_EstimatedExtent('t', 'a')"):
        db('select "5% off".' + call)
    equal(db('select srid, type from "5% off".geometry_columns'), [(4326, "POINT")] * 3)


@claim
def geometry_columns_takes_only_constants_from_constraints():
    db = database("""create table t (n int, a geometry, b geometry, c geometry,
        check (ST_SRID(a) = 4326 and ST_SRID(b) = 3857), check (ST_SRID(c) = n),
        check (ST_GeometryType(c) = 'ST_Point'))""")
    equal(db("select srid, type from geometry_columns order by f_geometry_column"),
          [(4326, "GEOMETRY"), (3857, "GEOMETRY"), (0, "GEOMETRY")])


@claim
def other_versions_functions_and_companions_are_refused():
    db = empty_database()
    equal(db.state("create extension postgis version '2.5.0'"), "22023")
    db("create extension postgis version '3.5.0'", "alter extension postgis update",
       "select postgis_extensions_upgrade()")
    equal(db("""select name, installed_version = postgis_lib_version()
        from pg_available_extensions where name ~ '^postgis'"""), [("postgis", True)])
    equal(db.state("select ST_Letters('a')"), "0A000")
    db("create function ST_Letters(text) returns text return upper($1)")
    equal(db.one("select ST_Letters('a')"), "A")
    for name in "raster", "topology", "sfcgal", "tiger_geocoder":
        equal(db.state(f"create extension postgis_{name} cascade"), "0A000")


# ---- SQL features ----

@claim
def a_transaction_searches_its_own_writes():
    db = filled()
    other = Database(db.ports[::-1], db.name)
    uses_indexes(db)
    before = other.contents("site")
    db("begin", "insert into site " + points(1501, 2000),
       "delete from site where id % 3 = 1",
       "update site set g = ST_Translate(g, 0, 5), globe = ST_Translate(g, 0, 5) "
       "where id % 3 = 2")
    searches_agree(db, "uncommitted writes")
    db("savepoint s", "delete from site where g && ST_MakeEnvelope(0, -90, 180, 90)",
       "rollback to s")
    searches_agree(db, "after a savepoint")
    equal(other.contents("site"), before)
    db("commit")
    searches_agree(other, "after the commit")
    other("begin isolation level repeatable read")
    seen = other("select id from site where " + SEARCHES[0].format(g="g"))
    db("update site set g = null")
    equal(sorted(other("select id from site where " + SEARCHES[0].format(g="g"))),
          sorted(seen), "a snapshot")


@claim
def serializable_transactions_notice_a_new_point_in_their_window():
    first = filled()
    second = Database(first.ports[::-1], first.name)
    for id, db in (5001, first), (5002, second):
        db("begin isolation level serializable",
           f"""insert into site select {id}, ST_Point(0, 89, 4326) where not exists
               (select from site where ST_DWithin(g, ST_Point(0, 89, 4326), 0.5))""")
    equal([first.state("commit"), second.state("commit")], [None, "40001"])


@claim
def partitions_have_the_indexes_and_rows_move_between_them():
    db = database(
        """create table site (id int, g geometry(Point, 4326), globe geography)
           partition by range (ST_X(g))""",
        "create table west partition of site for values from (minvalue) to (0)",
        *INDEXES,
        "create table east partition of site for values from (0) to (maxvalue)",
        "insert into site " + points(1, 1500))
    searches_agree(db, "partitions")
    west = db.one("select count(*) from west where ST_X(g) < 0")
    db("update site set g = ST_Point(-ST_X(g), ST_Y(g), 4326)")
    equal(db.one("select count(*) from east where ST_X(g) > 0"), west)
    searches_agree(db, "moved rows")
    db("alter table site detach partition east")
    searches_agree(db, "a detached partition", "east")


@claim
def a_policy_confines_a_role_to_its_area():
    area = "ST_Intersects(g, ST_MakeEnvelope(20, -10, 180, 80, 4326))"
    db = filled("create role ranger", "grant all on site to ranger",
                "alter table site enable row level security",
                f"create policy own on site using ({area})")
    allowed = db(f"select id from site where {area} order by 1")
    extent = db.one(f"select ST_Extent(g)::text from site where {area}")
    db("set role ranger")
    equal(db("select id from site order by 1"), allowed)
    equal(db.one("select ST_EstimatedExtent('site', 'g')::text"), extent)
    searches_agree(db, "under a policy")
    equal(db.state("insert into site values (5000, ST_Point(0, 0, 4326))"), "42501")
    equal(db.state("update site set g = ST_Translate(g, -100, 0)"), "42501")


@claim
def triggers_read_and_change_shapes():
    db = database(
        SITE, *INDEXES, "create table trail (id int, way geometry)",
        """create function follow() returns trigger language plpgsql as $$ begin
           new.globe := new.g; new.other := ST_Buffer(new.g, 1);
           if tg_op = 'UPDATE' then
               insert into trail values (new.id, ST_MakeLine(old.g, new.g));
           end if;
           return new; end $$""",
        "create trigger a before insert on site for each row execute function follow()",
        """create trigger b before update on site for each row
           when (not ST_Equals(old.g, new.g)) execute function follow()""",
        f"insert into site (id, g) select i, p from ({points(1, 600)}) x",
        "update site set g = ST_Translate(g, 0, id % 2 * 4)")
    equal(db("select count(*), round(sum(ST_Length(way))) from trail"), [(300, 1200)])
    equal(db.one("""select count(*) from site
        where globe::geometry = g and ST_Contains(other, g)"""), 600)
    searches_agree(db, "values from a trigger")


@claim
def a_value_of_many_megabytes_is_stored_searched_and_changed():
    db = database("create table big (id int primary key, g geometry, n int)",
                  "create index on big using gist (g)",
                  f"insert into big values (1, {long_line(750000)}, 0)")
    other = Database(db.ports[::-1], db.name)
    digest = db.one(f"select md5(ST_AsBinary({long_line(750000)}))")
    found = """select md5(ST_AsBinary(g)) from big
        where ST_Intersects(g, ST_MakeEnvelope(%d, -1, %d.5, 9))"""
    equal(other(found % (700000, 700000)), [(digest,)])
    db("update big set n = 1", "begin", "update big set g = ST_Translate(g, 1e6, 0)")
    equal(db(found % (700000, 700000)), [])
    db("rollback")
    equal(other(found % (700000, 700000)), [(digest,)])
    db("update big set g = ST_Translate(g, 1e6, 0)")
    equal(len(other(found % (1700000, 1700000))), 1)
    text = other.one("select g from big")
    other(f"insert into big values (2, '{text}')")
    equal(db("select count(distinct g), count(*) from big"), [(1, 2)])


# ---- shards ----

@claim
def searches_are_right_through_splits_and_moves():
    db = filled("alter table site set (nodes = ['skai1'])")

    def has_moved():
        moving = any(row[9] for row in db("show tables"))
        db("update site set g = ST_Translate(g, 0, 0.01) where id % 50 = 0")
        searches_agree(db, "during a move" if moving else "after a move")
        return not moving

    wait_for(has_moved, 60, "the table is on one node")
    if cluster().sharding == "range":
        db("select skaidb.split('site', 16)")
    searches_agree(db, "16 shards")
    db("alter table site set (nodes = ['skai2', 'skai3'])")
    wait_for(has_moved, 60, "the table has moved")
    uses_indexes(db)
    db("reindex (verify) table site")


# ---- replication ----

def changes_arrive(source, target, binary):
    source("create table heap (g geometry, globe geography, list geometry[])",
           "alter table heap replica identity full",
           "create publication p for table site, heap")
    target("create table heap (g geometry, globe geography, list geometry[])",
           f"""create subscription {target.name} connection '{source.conninfo()}'
               publication p with (binary = {binary})""")
    try:
        caught_up(source, target, target.name)
        source("insert into site " + points(1501, 1600),
               "insert into site (id, other) select id - 9, other from site "
               "where id < 1",
               f"update site set other = {long_line(150000)} where id = 1",
               "update site set g = ST_Translate(g, 0, 1) where id % 10 = 1",
               "delete from site where id % 10 = 2",
               "insert into heap select g, globe, array[g, g] from site where id < 30",
               "update heap set globe = null where ST_X(g) < -150",
               "delete from heap where ST_X(g) > -100")
        caught_up(source, target, target.name)
        same_rows(source, target, "site", "heap")
        searches_agree(target, "the subscriber")
    finally:
        target("drop subscription " + target.name)


def replicates(publisher, subscriber):
    for binary in False, True:
        changes_arrive(filled(kind=publisher),
                       database(SITE, *INDEXES, kind=subscriber), binary)


@claim
def shapes_arrive_from_postgresql():
    replicates("postgresql", "skaidb")


@claim
def shapes_arrive_at_postgresql():
    replicates("skaidb", "postgresql")


# ---- dumps, templates and backups ----

def with_everything(kind="skaidb"):
    return filled(
        OWN_SYSTEM,
        "select AddGeometryColumn('site', 'old', 910002, 'POINT', 2, false)",
        "create index on site using gist (ST_Transform(g, 3857))",
        """create view near as
           select id, ST_Transform(g, 910002)::geometry(Point, 910002)
           from site where ST_DWithin(globe, 'POINT(9 48)', 900000)""",
        f"update site set other = {long_line(150000)} where id = 1", kind=kind)


def same_contents(original, copy, what):
    same_rows(original, copy, "site")
    for query in (
            "select id, ST_AsEWKT(st_transform, 2) from near order by 1",
            """select f_table_name, f_geometry_column, srid, type from geometry_columns
               order by 1, 2""",
            "select indexdef from pg_indexes where tablename = 'site' order by 1",
            "select * from spatial_ref_sys where srid in (4326, 910002) order by 1"):
        equal(copy(query), original(query), f"{what}: {query}")
    searches_agree(copy, what)


def dump_into(source, target):
    dump = subprocess.run([PG_BIN + "pg_dump", source.conninfo()], check=True,
                          stdout=subprocess.PIPE).stdout
    systems = dump.split(b"COPY public.spatial_ref_sys")[1].split(b"\\.")[0]
    equal([row.split()[0] for row in systems.splitlines()[1:]], [b"910002"])
    subprocess.run([PG_BIN + "psql", "-XqAt", "-v", "ON_ERROR_STOP=1",
                    target.conninfo()], check=True, input=dump, stdout=subprocess.PIPE)
    same_contents(source, target, "a dump")
    return target


@claim
def a_dump_comes_from_postgresql_and_goes_back():
    here = dump_into(with_everything("postgresql"), empty_database())
    dump_into(here, empty_database("postgresql"))


@claim
def a_dump_keeps_a_grant_on_all_functions_both_ways():
    def granted(kind):
        db = with_everything(kind)
        db("grant execute on all functions in schema public to pg_monitor")
        return db

    holders = """select distinct proname from pg_proc, aclexplode(proacl)
                 where proname in ('st_3ddwithin', 'st_union', 'find_srid')
                   and grantee = 'pg_monitor'::regrole order by 1"""
    source = granted("postgresql")
    here = dump_into(source, empty_database())
    # Each signature of this copy is also one of the PostGIS that is installed.
    back = dump_into(here, empty_database("postgresql"))
    own = granted("skaidb")
    for copy in here, back, dump_into(own, empty_database()):
        equal(copy(holders), source(holders))
    equal(own("""select proname from pg_proc, aclexplode(proacl)
                 where proname ~ '^_postgis_|^(box.d|spheroid)_(recv|send)'
                   and grantee = 'pg_monitor'::regrole"""), [])


@claim
def templates_and_backups_keep_the_extension():
    with Cluster(1, 1) as own, tempfile.TemporaryDirectory() as scratch:
        backup = os.path.join(scratch, "backup")
        server = of_cluster(own)
        db = dump_into(with_everything(), server.fresh("original"))
        db.close()
        server("create database copy template original", f"backup to '{backup}'",
               f"restore database original from '{backup}' as restored")
        for name in "copy", "restored":
            copy = Database(server.ports, name)
            same_contents(db, copy, name)
            equal(copy.one("select extconfig::regclass[]::text from pg_extension "
                           "where extname = 'postgis'"), "{spatial_ref_sys}")
            copy("drop extension postgis cascade", "create extension postgis")
        with Restored(backup) as restored:
            same_contents(db, Database([restored.port], "original"), "a new server")


if __name__ == "__main__":
    with servers:
        main()
