-- The relations of postgis, and its functions that manage columns.
\set VERBOSITY sqlstate
SET client_min_messages = error;
CREATE EXTENSION postgis;

-- spatial_ref_sys has the systems of EPSG and ESRI.
SELECT srid, auth_name, auth_srid, split_part(srtext, '[', 1) kind, split_part(proj4text, ' ', 1) projection
FROM spatial_ref_sys WHERE srid IN (2154, 3857, 4326, 4978, 27700, 54009, 102003, 900913) ORDER BY 1;
SELECT srtext, get_proj4_from_srid(4326), get_proj4_from_srid(1) FROM spatial_ref_sys WHERE srid = 4326;
SELECT count(*) > 8000 many, count(*) = count(DISTINCT (auth_name, auth_srid)) distinct_codes FROM spatial_ref_sys;
INSERT INTO spatial_ref_sys (srid) VALUES (0);
INSERT INTO spatial_ref_sys (srid) VALUES (999000);
INSERT INTO spatial_ref_sys (srid) VALUES (4326);

-- A dump has only the user's rows, also between the built-in ones.
INSERT INTO spatial_ref_sys (srid) VALUES (1), (40000), (900914);
SELECT extcondition[1] dumped FROM pg_extension WHERE extname = 'postgis' ORDER BY 1 \gset
\set ECHO none
SELECT srid FROM spatial_ref_sys :dumped ORDER BY 1;
\set ECHO all
DELETE FROM spatial_ref_sys WHERE auth_name IS NULL;

SELECT attrelid::regclass, attname, format_type(atttypid, atttypmod) FROM pg_attribute
WHERE attrelid IN ('spatial_ref_sys'::regclass, 'geometry_columns'::regclass, 'geography_columns'::regclass) AND attnum > 0
ORDER BY attrelid::regclass::text, attnum;
DROP TABLE spatial_ref_sys;
DROP VIEW geometry_columns;
CREATE SCHEMA other;
ALTER EXTENSION postgis SET SCHEMA other;

-- The views list the columns of all kinds of relation, but no domains, arrays, fields or indexes.
CREATE VIEW shapes AS
SELECT f_table_name relation, f_geometry_column, coord_dimension, srid, type FROM geometry_columns;
CREATE DOMAIN place AS geometry(Point, 4326);
CREATE TYPE pair AS (g geometry);
CREATE TABLE kinds (a geometry(PointM, 4326), b geometry(PointZM), c geometry(GeometryZ), d place, e geometry[],
    f geography(PointZ), g geography, h geography(PolygonM, 4269), i geometry(GeometryM), j geometry(TinZ), gone geometry);
ALTER TABLE kinds DROP gone;
CREATE INDEX ON kinds (a);
CREATE TABLE checked (a geometry CHECK (ST_SRID(a) = 3857), "b (""x"")" geometry CHECK (ST_NDims("b (""x"")") = 3),
    c geometry(Geometry, 4326) CHECK (GeometryType(c) = 'POINT' OR c IS NULL), d geometry CHECK (d IS NOT NULL));
CREATE TABLE parts (i int, g geometry(Point, 4326), h geography) PARTITION BY LIST (i);
CREATE TABLE part PARTITION OF parts FOR VALUES IN (1);
CREATE TEMPORARY TABLE own (g geometry(LineString));
CREATE VIEW seen AS SELECT a, b::geometry(Polygon, 2154) cast_b, f FROM kinds;
CREATE MATERIALIZED VIEW kept AS SELECT a, f FROM kinds;
TABLE shapes ORDER BY 1, 2;
SELECT f_table_name, f_geography_column, coord_dimension, srid, type FROM geography_columns ORDER BY 1, 2;
SELECT postgis_constraint_srid('public', 'checked', 'a'), postgis_constraint_dims('public', 'checked', 'b ("x")'),
    postgis_constraint_type('public', 'checked', 'c'), postgis_constraint_srid('public', 'kinds', 'a');

-- A role sees the relations that it may read.
CREATE ROLE postgis_catalog_reader;
GRANT SELECT ON kept TO postgis_catalog_reader;
GRANT INSERT ON parts TO postgis_catalog_reader;
SET ROLE postgis_catalog_reader;
SELECT f_table_name FROM geometry_columns UNION ALL SELECT f_table_name FROM geography_columns ORDER BY 1;
SELECT auth_name FROM spatial_ref_sys WHERE srid = 4326;
DELETE FROM spatial_ref_sys;
SELECT AddGeometryColumn('kinds', 'mine', 0, 'POINT', 2);
RESET ROLE;
DROP TABLE kinds, checked, parts, own CASCADE;
DROP ROLE postgis_catalog_reader;

-- AddGeometryColumn gives a column a type modifier, or constraints.
CREATE TABLE t (id int);
CREATE TABLE other."Odd %s" (id int);
SELECT AddGeometryColumn('t', 'a', 4326, 'POINT', 2), AddGeometryColumn('public', 't', 'b', -1, 'linestring', 3);
SELECT AddGeometryColumn('', '', 't', 'c', 0, 'POINTM', 3), AddGeometryColumn('t', 'd', 0, 'GEOMETRY', 4);
SELECT AddGeometryColumn('t', 'e', 4326, 'POINT', 2, false), AddGeometryColumn('t', 'f', 0, 'GEOMETRY', 3, false);
SELECT AddGeometryColumn('other', 'Odd %s', 'A "b" %I', 3857, 'MULTIPOLYGON', 2, false);
SELECT AddGeometryColumn('t', 'x', 0, 'POINTM', 2);
SELECT AddGeometryColumn('t', 'x', 0, 'POINT); DROP TABLE t; --', 2);
SELECT AddGeometryColumn('t', 'x', 1, 'POINT', 2);
SELECT AddGeometryColumn('Odd %s', 'x', 0, 'POINT', 2);
SELECT AddGeometryColumn('t', 'a', 0, 'POINT', 2);
TABLE shapes ORDER BY 1, 2;
SELECT conname, pg_get_constraintdef(oid) FROM pg_constraint WHERE conrelid = 't'::regclass ORDER BY 1;
INSERT INTO t (e) VALUES ('POINT(1 2)');
SELECT postgis_type_name('POINT', 3), postgis_type_name('tinzm', 4), postgis_type_name('POINTM', 3, false),
    postgis_type_name('POLYGON', 4, false), postgis_type_name('POINTM', 4);

-- UpdateGeometrySRID relabels the values in both cases.
INSERT INTO t (a, c, e) VALUES ('SRID=4326;POINT(1 2)', 'POINTM(1 2 3)', 'SRID=4326;POINT(3 4)');
SELECT UpdateGeometrySRID('t', 'a', 4258), UpdateGeometrySRID('public', 't', 'c', 3857), UpdateGeometrySRID('t', 'e', -1);
SELECT ST_AsEWKT(a), ST_AsEWKT(c), ST_AsEWKT(e) FROM t;
SELECT Find_SRID('public', 't', 'a'), Find_SRID('', 't', 'c'), Find_SRID('', 't', 'e'), Find_SRID('', 'other.Odd %s', 'A "b" %I');
SELECT UpdateGeometrySRID('t', 'a', 1);
SELECT UpdateGeometrySRID('t', 'id', 4326);
SELECT Find_SRID('other', 't', 'a');

SELECT DropGeometryColumn('t', 'a'), DropGeometryColumn('other', 'Odd %s', 'A "b" %I');
SELECT DropGeometryColumn('t', 'id');
TABLE shapes ORDER BY 1, 2;
SELECT DropGeometryTable('t'), DropGeometryTable('other', 'Odd %s'), DropGeometryTable('missing');
TABLE shapes ORDER BY 1, 2;

-- Populate_Geometry_Columns restricts columns to what they hold.
CREATE TABLE one (a geometry, b geometry);
INSERT INTO one VALUES ('SRID=4326;POINT(1 2 3)', 'MULTIPOINTM(1 2 3)');
CREATE TABLE two AS TABLE one;
CREATE TABLE mixed (a geometry);
INSERT INTO mixed VALUES ('POINT(1 2)'), ('LINESTRING(1 2,3 4)');
SELECT Populate_Geometry_Columns('one'::regclass), Populate_Geometry_Columns('two'::regclass, false),
    Populate_Geometry_Columns('mixed'::regclass);
TABLE shapes ORDER BY 1, 2;
DROP TABLE one, two;
DELETE FROM mixed WHERE GeometryType(a) = 'POINT';
SELECT Populate_Geometry_Columns();
TABLE shapes ORDER BY 1, 2;

-- ST_EstimatedExtent is near the true extent.
CREATE TABLE grid (id int PRIMARY KEY, g geometry, nothing geometry);
INSERT INTO grid SELECT i, ST_Point(i / 30, i % 30 + 100) FROM generate_series(0, 899) i;
ANALYZE grid;
SELECT round(ST_XMin(e)) + 0 x_min, round(ST_YMin(e)) y_min, round(ST_XMax(e)) x_max, round(ST_YMax(e)) y_max
FROM (VALUES (ST_EstimatedExtent('grid', 'g')), (ST_EstimatedExtent('public', 'grid', 'g', true))) v (e);
SELECT ST_EstimatedExtent('public', 'grid', 'nothing') IS NULL unknown;
SELECT ST_EstimatedExtent('missing', 'g');

-- Dropping the extension drops its relations and functions.
DROP EXTENSION postgis;
DROP EXTENSION postgis CASCADE;
SELECT to_regclass('spatial_ref_sys'), to_regclass('geometry_columns'), to_regproc('find_srid');

-- The views work from outside the search path, and in a transaction.
BEGIN;
CREATE SCHEMA "Far away";
CREATE EXTENSION postgis SCHEMA "Far away";
CREATE EXTENSION IF NOT EXISTS postgis;
ALTER TABLE grid ADD g "Far away".geometry(Point, 4326);
ALTER TABLE grid ADD h "Far away".geometry CHECK ("Far away".ST_SRID(h) = 3857);
SELECT "Far away".Find_SRID('public', 'grid', 'h');
SELECT f_geometry_column, srid, type FROM "Far away".geometry_columns ORDER BY 1;
SELECT "Far away".postgis_full_version() ~ '^POSTGIS="3\.\d+\.\d+.* PGSQL="\d+0" GEOS="3\..* PROJ="\d' AS version;
ROLLBACK;
SELECT count(*) FROM pg_extension WHERE extname = 'postgis';
