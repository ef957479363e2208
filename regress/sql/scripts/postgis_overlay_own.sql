-- skaidb: bad input for the predicates and for GEOS gets class 22, and curves 0A000.
create extension postgis;
\set VERBOSITY sqlstate
select ST_Contains('SRID=4326;POINT(0 0)'::geometry, 'POINT(0 0)');
select ST_Union('SRID=4326;POINT(0 0)'::geometry, 'POINT(0 0)');
select ST_Relate('POINT(0 0)', 'POINT(0 0)', 'T*');
select ST_RelateMatch('x', '*********');
select ST_Buffer('POINT(0 0)'::geometry, 1, 'endcap=pointed');
select ST_Buffer('POINT(0 0)'::geometry, 1, 'quad_segs');
select ST_Buffer('POINT(0 0)'::geometry, 1, 2000000000);
select ST_Buffer('POINT(0 0)'::geometry, 'NaN'::float8);
select ST_ConvexHull(ST_Point('Infinity', 0));
select ST_SimplifyPreserveTopology('POLYGON((0 0,1 -5,1e308 -2,1e30 0,0 0))', 3);
select ST_HausdorffDistance('POINT(0 0)', 'LINESTRING(0 0,1 1)', 1e-9);
select ST_OffsetCurve('POINT(0 0)', 1);
select ST_Split('POINT(0 0)', 'POINT(0 0)');
select ST_Split('LINESTRING(0 0,4 4)', 'LINESTRING(1 1,2 2)');
select ST_Subdivide('POINT(0 0)', 4);
select ST_Centroid('CIRCULARSTRING(0 0,1 1,2 0)'::geometry);
select ST_Intersects('CIRCULARSTRING(0 0,1 1,2 0)'::geometry, 'POINT(1 1)');
-- A line without length still has a place.
select ST_Intersects('LINESTRING(1 1,1 1)'::geometry, 'LINESTRING(0 0,2 2)');
-- A ring that is not closed.
select ST_IsValidReason(g), ST_Area(ST_MakeValid(g)) from (select
  '01030000000100000003000000000000000000000000000000000000000000000000000040000000000000000000000000000000400000000000000040'::geometry g) s;
-- Rounding must not put a point on a line.
select k, ST_Intersects('LINESTRING(-12 -12,24 24)', ST_Point(0.5, 0.5 + k * 2::float8 ^ -53)),
    ST_Contains('POLYGON((-12 -12,24 24,-12 24,-12 -12))', ST_Point(0.5, 0.5 + k * 2::float8 ^ -53)) from generate_series(-1, 1) k;
-- Products of such coordinates overflow.
select ST_Buffer('POLYGON((0 -1e308,5 5,0 9,0 -1e308))'::geometry, 200);
-- As in PostGIS 3.5, each point of the second shape must be that near to the first.
select a, b, ST_DFullyWithin(a, b, r) from (values ('LINESTRING(0 0,9 0)', 'POINT(5 1)', 1), ('POINT(5 1)', 'LINESTRING(0 0,9 0)', 1),
    ('POINT(0 0)', 'LINESTRING(3 4,0 5)', 5), ('LINESTRING(0 0,9 0)', 'LINESTRING(1 1,8 -1)', 1),
    ('LINESTRING(0 0,0 9,9 9,9 0)', 'LINESTRING(0 0,9 0)', 4), ('POLYGON((0 0,9 0,0 9,0 0))', 'LINESTRING(0 0,1 1)', 0),
    ('LINESTRING(0 0,9 0)', 'GEOMETRYCOLLECTION(POINT(9 1),LINESTRING(1 0,2 0))', 2), ('LINESTRING(0 0,9 0)', 'POINT EMPTY', 1),
    ('LINESTRING(10.037 50.034,9.982 49.971,9.978 49.993,10.037 50.034)', 'LINESTRING(10 50,10.02 49.96)', 3.4),
    ('LINESTRING(0 0,9 0)', 'LINESTRING(0 50,1 60)', 'Infinity'::float8)) v (a, b, r);
select ST_DFullyWithin('POINT(0 0)', 'POINT(0 0)', -1);
