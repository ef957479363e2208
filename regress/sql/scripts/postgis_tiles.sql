-- Vector tiles.
create extension postgis;

select ST_AsEWKT(e, 3) from unnest(array[ST_TileEnvelope(0, 0, 0), ST_TileEnvelope(3, 5, 1), ST_TileEnvelope(31, 2, 1),
    ST_TileEnvelope(2, 1, 0, margin => 0.1), ST_TileEnvelope(1, 1, 1, margin => 0.6),
    ST_TileEnvelope(1, 1, 1, 'LINESTRING(0 0,10 20)')]) e;

select ST_AsEWKT(ST_AsMVTGeom(g, 'BOX(0 0,100 100)', 100, 10)), ST_AsText(ST_AsMVTGeom(g, 'BOX(0 0,100 100)', 100, 10, false))
from unnest(array['SRID=3857;POINT(25.5 74.5)', 'POINT(110.4 0)', 'POINT(110.6 0)', 'POINT EMPTY', 'MULTIPOINT(5 5)',
    'MULTIPOINT(5 5,1 1,500 0)', 'LINESTRING(0 0,1 1,2 2,2.2 2.2,5 5,3 3,9 3.4,20 3,20 4)', 'LINESTRING(0.4 0.4,0.6 0.6)',
    'LINESTRING(50 50,200 77,50 90,60 10)', 'GEOMETRYCOLLECTION(POINT(1 1),LINESTRING(0 0,5 5),LINESTRING(7 7,9 9))']::geometry[]) g;

-- Polygons become valid, and their shells run clockwise on the screen.
select ST_NumGeometries(m), ST_NRings(m), ST_Area(m), Box2D(m), ST_IsValid(m), ST_IsPolygonCCW(m)
from unnest(array['POLYGON((0 0,0 5,10 5,10 0,0 0))', 'POLYGON((0 0,10 0,10 5,0 5,0 0))', 'POLYGON((0 0,10 10,10 0,0 10,0 0))',
    'POLYGON((0 0,50 0,50 50,0 50,0 0),(10 10,20 10,20 20,10 20,10 10))', 'POLYGON((-500 -500,500 -500,500 500,-500 500,-500 -500))',
    'POLYGON((50 10,200 10,200 90,50 90,50 70,150 70,150 30,50 30,50 10))',
    'POLYGON((50 0,200 0,200 90,50 90,50 0),(90 20,150 20,150 40,90 40,90 20))',
    'POLYGON((-90 -90,190 -90,190 190,-90 190,-90 -90),(-50 -50,150 -50,150 150,-50 150,-50 -50))',
    'POLYGON((0 0,50 0.1,50 0.2,0 0))']::geometry[]) g,
    lateral (select ST_AsMVTGeom(g, 'BOX(0 0,100 100)', 100, 10) m) s;

select ST_AsMVT(t) from (select 'POINT(1 2)'::geometry g, 1::int2 a, -1 b, 5000000000 c, 1.5::float4 d, 1.5::float8 e, 1.5 f,
    true h, 'x'::text i, null::int j, date '2020-01-01' k, 1::int8 l) t;
select ST_AsMVT(t, 'j') from (select 'POINT(1 2)'::geometry g, 1 z, '[1]'::jsonb other,
    '{"a":1,"b":1.5,"c":"x\n","d":true,"e":null,"f":[1],"i":-2,"j":1e30,"k":2.0,"z":7}'::jsonb j) t;
create table features (id int primary key, kind text, g geometry);
insert into features values (-1, 'a', 'MULTIPOINT(1.7 -1.7,3 3)'), (0, 'a', 'MULTILINESTRING((0 0,1 1),(5 5,4 4,9 0))'),
    (2, null, 'MULTIPOLYGON(((0 0,9 0,9 9,0 0),(5 1,7 3,7 1,5 1)),((20 20,30 20,30 30,20 20)))'), (3, 'b', null);
select ST_AsMVT(f, 'layer', 256, 'g', 'id' order by id) from features f;
select ST_AsMVT(f, null, null, null, null) from features f where id = 0;
select length(ST_AsMVT(f)) from features f where id = 3;
select length(ST_AsMVT(f)) from features f where false;
