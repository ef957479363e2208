-- skaidb: bad input to the readers and writers of postgis gets class 22, where PostGIS gives XX000.
create extension postgis;
\pset format unaligned
create function pg_temp.attempt(sql text) returns text language plpgsql as $$
declare result text;
begin
    execute 'select (' || sql || ')::text' into result;
    return result;
exception when others then
    return sqlstate || ' ' || sqlerrm;
end $$;
select t, pg_temp.attempt(format('%L::geometry', t)) from unnest(array['', 'POINT(1)', 'POINT(1-2)', 'POINT(1 2,3 4)', 'POINT(1 2) x',
    'POINT Z (1 2)', 'LINESTRING(0 0)', 'LINESTRING(0 0,1 1 1)', 'POLYGON((0 0,1 0,1 1,0 1))', 'CIRCULARSTRING(0 0,1 1,2 0,3 3)',
    'COMPOUNDCURVE((0 0,1 1),(2 2,3 3))', 'TRIANGLE((0 0,1 1,1 0,2 2,0 0))', 'MULTIPOINT(POINT(1 2))', '010', '01xx', '0201000000',
    '0102000000FFFFFF7F', '0107000000FFFFFFFF', '016300000000000000', '010400000001000000010200000000000000', '{"type":"Point"}',
    '{"type":"Point","coordinates":[1]}', '{"type":"LineString","coordinates":[1,2]}', '{"type"']) t;
select s, pg_temp.attempt(s) from unnest(array[
    $$(repeat('GEOMETRYCOLLECTION(', 300) || 'POINT(1 2)' || repeat(')', 300))::geometry$$,
    $$repeat('010700000001000000', 100000)::geometry$$,
    $$ST_GeomFromGeoJSON(repeat('{"type":"GeometryCollection","geometries":[', 300) || repeat(']}', 300))$$,
    $$ST_GeomFromTWKB(decode(repeat('070001', 100000), 'hex'))$$,
    $$ST_GeomFromTWKB('\x0200ffffffff0f')$$,
    $$ST_GeomFromWKB('\x010200000001000000000000000000F03F0000000000000040')$$,
    $$ST_LineFromEncodedPolyline('CAC')$$, $$ST_PointFromGeoHash('ua')$$, $$ST_GeoHash('POINT(181 0)'::geometry)$$,
    $$ST_GeoHash('POINT(1 0)'::geometry, 2000000000)$$, $$ST_GeomFromGML('<Point>')$$,
    $$ST_GeomFromGML('<Point><pos>1</pos></Point>')$$, $$ST_GeomFromGML('<Point srsName="x"><pos>1 2</pos></Point>')$$,
    $$ST_GeomFromKML('<Curve/>')$$, $$'BOX(1 2)'::box2d$$, $$'BOX(1 2,3 4)'::box3d$$,
    $$null::geometry(pointy)$$, $$null::geometry(point, point)$$, $$null::numeric(point)$$, $$null::geography(point, 3857)$$,
    $$'LINESTRING EMPTY'::geometry::point$$, $$ST_AsGeoJSON('CIRCULARSTRING(0 0,1 1,2 0)'::geometry)$$,
    $$ST_AsGeoJSON('SRID=990002;POINT(1 2)'::geometry)$$, $$'POINT(NaN 2)'::geometry::json$$, $$ST_AsGeoJSON(row(1, 2))$$,
    $$ST_AsGML(4, 'POINT(1 2)'::geometry)$$, $$ST_AsKML('POINT(1 2)'::geometry)$$, $$ST_AsTWKB('POINT(1e30 2)'::geometry)$$,
    $$ST_AsTWKB('POINT(1 2)'::geometry, 8)$$, $$ST_AsEncodedPolyline('SRID=4326;LINESTRING(0 0,1 1)', 400)$$]) s;

-- These follow PostGIS 3.6.
select ST_AsEWKT('POINT(1 2)'::geometry(multipoint, 4326)), ST_AsEWKT('LINESTRING EMPTY'::geography(multilinestring));
select ST_AsGeoJSON('MULTIPOINT(EMPTY,1 2)'::geometry), 'POINT(1 2)'::geometry <> 'POINT(2 1)';
select ST_AsGeoJSON(t, 'h', 1, true, 'id') from (select 1 id, 'x' name, 'POINT(1 2)'::geometry g, 'POINT(3.25 4)'::geography h) t;
select ST_AsGeoJSON(t, id_column => 'id') from (select null::int id, null::geometry g) t;
drop extension postgis;
