-- Measures and predicates of geography.
create extension postgis;
set client_min_messages = warning;

-- Coordinates are brought into range.
select ST_AsEWKT(g::geography) from unnest(array['POINT(190 10)', 'POINT(-540 270)', 'POINT(180 100)',
    'POINT(180.00000000001 90.00000000001)', 'SRID=4269;LINESTRING(-180 0,720.5 -200)']::geometry[]) g;

create table places (id int primary key, g geography);
insert into places values (1, 'POINT(2.35 48.85)'), (2, 'POINT(-74 40.7)'), (3, 'POINT(180 0)'), (4, 'POINT(77 90)'),
    (5, 'LINESTRING(-60 60,60 60)'), (6, 'LINESTRING Z (179 -20 0,-179 20 50000)'),
    (7, 'POLYGON((170 -10,-170 -10,-170 10,170 10,170 -10),(172 2,174 2,174 4,172 4,172 2))'),
    (8, 'POLYGON((0 80,120 80,-120 80,0 80))'), (9, 'MULTIPOINT(173 3,10 10)'), (10, 'POLYGON EMPTY');
select id, round(ST_Length(g)), round(ST_Length(g, false)), round(ST_Perimeter(g)), round(ST_Area(g) / 1e4),
    round(ST_Area(g, false) / 1e6) from places order by id;
select x.id, y.id, round(ST_Distance(x.g, y.g)), round(ST_Distance(x.g, y.g, false)), ST_Intersects(x.g, y.g),
    ST_DWithin(x.g, y.g, 3e6) from places x, places y where x.id < y.id order by 1, 2;
select x.id, y.id from places x, places y where x.id <> y.id and x.id in (7, 8) and ST_Covers(x.g, y.g) and ST_CoveredBy(y.g, x.g) order by 1, 2;

-- The shortcut of ST_DWithin agrees with the distance, just inside and just outside it.
select count(*), bool_and(ST_DWithin(p, q, d + 1e-6, s)), bool_or(ST_DWithin(p, q, d - 1e-6, s))
from generate_series(1, 300) i, unnest(array[true, false]) s,
    lateral (select ST_Point(i * 37 % 360 - 180, i * 11 % 181 - 90)::geography p) a,
    lateral (select ST_Project(p, 1.055 ^ i, i) q) b, lateral (select ST_Distance(p, q, s) d) c;

-- Long shapes are searched through their trees.
select count(*) filter (where ST_Intersects(ring, p)), round(sum(ST_Distance(ring, p)) / 10)
from (select ST_Segmentize('POLYGON((0 0,40 0,40 40,20 11,0 40,0 0))'::geography, 20000) ring) r,
    (select ST_Point(i % 10 * 5 - 2.5, i / 10 * 5 - 2.5)::geography p from generate_series(0, 99) i) s;

-- Each system has its ellipsoid.
select srid, round(ST_Distance(ST_Point(0, 0, srid)::geography, ST_Point(1, 1.1, srid)::geography)::numeric, 3)
from unnest(array[4326, 4267, 4269, 4314]) srid;
select ST_SRID(ST_SetSRID('POINT(1 1)'::geography, 4258));

select round(ST_Azimuth(p, 'POINT(-1 1)'::geography)::numeric, 9), ST_Azimuth(p, p), ST_AsText(ST_Project(p, -1000, 100), 9),
    ST_AsText(ST_Project(p, 1000, null), 9) from (select 'POINT(0 0)'::geography p) s;
select ST_AsText(ST_Segmentize('LINESTRING(0 0 0,5 5 10,5 5 20,5 5 20,5 6 0)'::geography, 300000), 6);
select ST_AsText(ST_Centroid(g), 6) from unnest(array['MULTIPOINT(179 0,-179 10)', 'LINESTRING(0 0,10 0,10 40)',
    'POLYGON((0 0,10 0,10 40,0 30,0 0))', 'POLYGON EMPTY']::geography[]) g;
select ST_AsText(ST_Buffer(g, 1000, 1), 6) from unnest(array['POINT(9.5 50)', 'POINT(179.999 -30)', 'POINT(10 80)',
    'POINT EMPTY']::geography[]) g;
select ST_AsText(ST_Intersection('LINESTRING(9 50,10 51)'::geography, 'LINESTRING(9 51,10 50)'::geography), 6);

-- Geometries in degrees.
select round(ST_DistanceSpheroid('POINT(0 0)', 'LINESTRING(1 1,2 0)', s)::numeric, 3),
    round(ST_LengthSpheroid('LINESTRING(0 0 0,1 0 50000)', s)::numeric, 3),
    round(ST_Length2DSpheroid('POLYGON((0 0,1 0,1 1,0 0))', s)::numeric, 3)
from unnest(array['SPHEROID["WGS 84",6378137,298.257223563]', 'SPHEROID("Bessel",6377397.155, 299.1528128)']::spheroid[]) s;
select round(ST_DistanceSphere('POINT(0 0)', 'POINT(1 1.1)')::numeric, 3), ST_DistanceSphere('POINT(0 0)', 'POINT EMPTY');
