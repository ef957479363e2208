-- skaidb
-- Geography, projections and tiles: errors, and the answers that PostGIS 3.3 lacks or gets wrong.
create extension postgis;
create function state(query text) returns text language plpgsql as $$
begin
    execute 'select ' || query;
    return 'none';
exception when others then
    return sqlstate || ' ' || sqlerrm;
end $$;
insert into spatial_ref_sys values (910001, null, null, null, '+proj=longlat +ellps=bessel'),
    (910004, null, null, null, '+proj=longlat +ellps=none'),
    (910002, null, null, null, '+proj=longlat +ellps=bessel +nadgrids=/nonexistent/grid');

select state(q) from unnest(array[
    $$ST_Point(1, 1, 3857)::geography$$, $$ST_Point(1, 1, 99)::geography$$, $$'CIRCULARSTRING(0 0,1 1,2 0)'::geography$$,
    $$ST_Length('SRID=910004;LINESTRING(0 0,1 1)'::geography)$$,
    $$ST_Distance('POINT(0 0)'::geography, 'SRID=4269;POINT(0 0)'::geography)$$,
    $$ST_Project('POINT(0 0)'::geography, 3e7, 1)$$, $$ST_Segmentize('LINESTRING(0 0,90 0)'::geography, 1e-9)$$,
    $$ST_LineInterpolatePoints('LINESTRING(0 0,90 0)'::geography, 1e-300)$$, $$'SPHEROID["x",1]'::spheroid$$,
    $$ST_Transform(ST_Point(1, 1), 3857)$$, $$ST_Transform(ST_Point(1, 91, 4326), 3857)$$,
    $$ST_Transform(ST_Point(1, 1, 4326), 99)$$, $$ST_Transform(ST_Point(1, 1, 4326), '+proj=none')$$,
    $$ST_TileEnvelope(1, 2, 0)$$, $$ST_AsMVTGeom(ST_Point(1, 1), 'BOX(0 0,0 1)')$$, $$ST_AsMVT(1)$$,
    $$ST_AsMVT(t) from (select 1 n) t$$, $$ST_AsMVT(t, 'a', 1, 'g', 'id') from (select ST_Point(1, 1) g) t$$]) q;

-- No text makes PROJ open a file outside its own directory.
select state(format('ST_Transform(ST_Point(1, 1, 4326), %L)', t)) from unnest(array[
    '+init=/nonexistent/file:1', '+proj=longlat +ellps=bessel +nadgrids=@../grid',
    '+proj=longlat +ellps=bessel +nadgrids = /nonexistent/grid', '+proj=longlat +datum=WGS84 +geoidgrids=./grid',
    'GEOGCS["a",DATUM["b",SPHEROID["c",6378000,300],EXTENSION["PROJ4_GRIDS","/nonexistent/grid"]],PRIMEM["Greenwich",0],UNIT["degree",0.0174532925199433]]',
    '+proj=merc +a=6378137 +b=6378137 +nadgrids=@null']) t;
select state($$ST_Transform(ST_Point(1, 1, 4326), 910002)$$);
select state(format('ST_TransformPipeline(ST_Point(1, 1), %L)', t)) from unnest(array[
    '+proj=tinshift +file="/nonexistent/file"', '+proj=pipeline +step +proj=hgridshift +grids="a b/../../grid"']) t;

-- Each statement sees the present definition of a user's system.
begin;
insert into spatial_ref_sys values (910003, null, null, null, '+proj=eqc +datum=WGS84 +x_0=1');
select ST_AsText(ST_Transform(ST_Point(0, 0, 4326), 910003), 3);
update spatial_ref_sys set proj4text = '+proj=eqc +datum=WGS84 +x_0=2' where srid = 910003;
select ST_AsText(ST_Transform(ST_Point(0, 0, 4326), 910003), 3);
rollback;
select state($$ST_Transform(ST_Point(0, 0, 4326), 910003)$$);

select ST_AsText(ST_TransformPipeline(ST_Point(2, 49), op), 1), ST_AsEWKT(ST_InverseTransformPipeline(ST_Point(426858, 5427937.5), op, 4326), 5)
from unnest(array['urn:ogc:def:coordinateOperation:EPSG::16031', '+proj=utm +zone=31']) op;

select ST_AsText(ST_ClosestPoint(l, p), 6), ST_AsText(ST_ShortestLine(p, l), 6), round(ST_LineLocatePoint(l, p)::numeric, 6),
    ST_AsText(ST_LineInterpolatePoint(l, 0.2), 6), ST_AsText(ST_LineInterpolatePoints(l, 0.4), 6),
    ST_AsText(ST_LineSubstring(l, 0.2, 0.5), 6), ST_AsText(ST_Project(p, 'POINT(0 6)'::geography, 1000), 6)
from (select 'LINESTRING(0 0,10 10,10 50)'::geography l, 'POINT(0 5)'::geography p) s;

-- A hole moves the centroid away from it, and is not covered.
select ST_AsText(ST_Centroid(holed), 3), ST_Covers(holed, holed), ST_Covers(holed, whole), ST_Covers(whole, holed),
    ST_Covers(holed, 'POLYGON((1 1,4 1,4 4,1 4,1 1))'::geography), ST_Covers(holed, 'LINESTRING(1 1,4 4)'::geography),
    ST_Covers(holed, 'LINESTRING(1 2,1 6)'::geography)
from (select 'POLYGON((0 0,10 0,10 10,0 10,0 0),(1 1,4 1,4 4,1 4,1 1))'::geography holed,
    'POLYGON((0 0,10 0,10 10,0 10,0 0))'::geography whole) s;

-- The point in the east is nearer on the sphere, and the one in the north on the spheroid.
select round(ST_DistanceSpheroid('POINT(0 0)', 'MULTIPOINT(1 0,0 1.002)')), round(ST_DistanceSpheroid('POINT(0 0)', 'POINT(0 1.002)'));

-- An edge between antipodes has a length, but no course.
select state($$'POLYGON((-180 -90,180 -90,180 90,-180 90,-180 -90))'::geography$$), state($$'LINESTRING(1 1,10 20,-170 -20)'::geography$$),
    round(ST_Length('LINESTRING(0 0,180 0)'::geography)), round(ST_LengthSpheroid('LINESTRING(0 0,180 0,0 0)', 'SPHEROID["x",1000,0]'));
select ST_AsText(ST_PointFromText('POINT M (1 2 3)')), ST_PointFromText('LINESTRING M (1 2 3,4 5 6)');

select 'SPHEROID["WGS 84",6378137,298.257223563]'::spheroid, ST_Length2DSpheroid('LINESTRING(0 0 0,0 0 5)', 'SPHEROID["x",1000,0]');

-- GEOS would search this box with a grid of 10^17 cells.
select state($$ST_MaximumInscribedCircle('POLYGON((0 0,1e17 0,0 1,0 0))')$$);
-- A standard SRID keeps its meaning.
update spatial_ref_sys set auth_name = null, proj4text = '+proj=eqc +datum=WGS84' where srid = 27700;
update spatial_ref_sys set auth_srid = 4269 where srid = 4326;
update spatial_ref_sys set auth_name = 'epsg', srtext = null where srid = 27700;
delete from spatial_ref_sys where srid = 3857;
insert into spatial_ref_sys values (3857, 'ACME', 1);
insert into spatial_ref_sys values (3857, 'EPSG', 3857);
insert into spatial_ref_sys values (3857, 'ACME', 1) on conflict do nothing;
-- An added row is read again, even if it names a code of the EPSG.
insert into spatial_ref_sys values (15001, 'EPSG', 15001, null, '+proj=eqc +datum=WGS84 +x_0=1');
select ST_X(ST_Transform('SRID=4326;POINT(0 0)', 15001));
update spatial_ref_sys set proj4text = '+proj=eqc +datum=WGS84 +x_0=2' where srid = 15001;
select ST_X(ST_Transform('SRID=4326;POINT(0 0)', 15001));
-- Only a role that can read the table can use an added system.
create role geodetic_guest;
revoke select on spatial_ref_sys from public;
set role geodetic_guest;
select ST_X(ST_Transform('SRID=4326;POINT(0 0)', 15001));
select round(ST_X(ST_Transform('SRID=4326;POINT(9 0)', 32632)));
reset role;
grant select on spatial_ref_sys to public;
alter table spatial_ref_sys enable row level security;
set role geodetic_guest;
select ST_X(ST_Transform('SRID=4326;POINT(0 0)', 15001));
reset role;
alter table spatial_ref_sys disable row level security;
set role geodetic_guest;
select ST_X(ST_Transform('SRID=4326;POINT(0 0)', 15001));
reset role;
drop role geodetic_guest;
