-- The readers and writers of postgis.
create extension postgis;
set client_min_messages = error;
\pset format unaligned
create table shapes (id serial primary key, g geometry);
insert into shapes (g) values ('POINT(1.123456789012 -2)'), ('SRID=4326;POINT(1 2 3)'), ('SRID=3857;POINTM(1 2 3)'),
    ('SRID=4326;LINESTRING(1.25 2 3 4,4 5.75 6 7)'), ('SRID=4326;POLYGON((0 0,4 0,4 4,0 0),(2 1,3 1,3 2,2 1))'),
    ('SRID=4326;MULTIPOINT(1 2,(3 4))'), ('SRID=4326;MULTILINESTRING((1 2,3 4),(5 6,7 8))'),
    ('SRID=4326;MULTIPOLYGON(((0 0,4 0,4 4,0 0)),((5 5,6 5,6 6,5 5)))'), ('GEOMETRYCOLLECTION(POINT(1 2),MULTIPOINT(3 4))'),
    ('POINT Z EMPTY'), ('SRID=4326;POLYGON EMPTY'), ('GEOMETRYCOLLECTION EMPTY'),
    ('TRIANGLE((0 0,4 0,4 4,0 0))'), ('TIN(((0 0 1,4 0 1,4 4 1,0 0 1)))'), ('POLYHEDRALSURFACE(((0 0,4 0,4 4,0 0)))'),
    ('CIRCULARSTRING(0 0,1 1,2 0)'), ('COMPOUNDCURVEM(CIRCULARSTRING(0 0 1,1 1 1,2 0 1),(2 0 1,3 3 1))'),
    ('SRID=4326;CURVEPOLYGON(CIRCULARSTRING(0 0,9 9,0 0),(2 1,3 1,3 2,2 1))'), ('MULTICURVE((0 0,1 1),CIRCULARSTRING(0 0,1 1,2 0))'),
    ('MULTISURFACE(((0 0,4 0,4 4,0 0)),CURVEPOLYGON(CIRCULARSTRING(0 0,1 1,0 0)))'), ('MULTIPOINT(EMPTY)');

-- WKT and WKB.
select ST_AsText(g), ST_AsEWKT(g, 1), md5(g::text), md5(ST_AsBinary(g)), md5(ST_AsEWKB(g, 'XDR')) from shapes order by id;
select id from shapes where not (g::text::geometry = g and ST_GeomFromEWKB(ST_AsEWKB(g, 'XDR')) = g
    and ST_GeomFromText(ST_AsText(g), ST_SRID(g)) = g and ST_GeomFromWKB(ST_AsBinary(g), ST_SRID(g)) = g);
select ST_AsHEXEWKB('SRID=3;MULTIPOINT ZM (1 2 3 4)', 'xdr'), ST_AsBinary('POINT M EMPTY'::geometry), ST_AsBinary('POINT(1 2)'::geography, null);
select ST_AsEWKT(t) from unnest(array[' srid=4326 ; point zm(1. .5 -1E+2 NaN) ', 'SRID=-5;POINTEMPTY', 'SRID=1000001;POINT(1 2)',
    'SRID=3;0101000000000000000000f03f0000000000000040', '010200000001000000000000000000F03F0000000000000040',
    'GEOMETRYCOLLECTION Z(POINT EMPTY,POINT(1 2 3))', '{"type":"Point","coordinates":[1,2]}']) t;
select ST_AsEWKT(ST_PointFromText('POINT(1 2)', 3)), ST_PolyFromText('POINT(1 2)'), ST_AsEWKT(ST_MLineFromWKB(ST_AsBinary(g))),
       ST_GeomCollFromWKB(ST_AsBinary(g)), ST_AsEWKT(ST_GeogFromWKB(ST_AsBinary(g))), ST_AsEWKT(ST_GeogFromText('POINT(1 2)'))
    from shapes where id = 7;

-- The shortest digits are rounded half to even.
select x, ST_AsText(ST_Point(x, -x)), ST_AsText(ST_Point(x, -x), 2), ST_AsText(ST_Point(x, -x), 0), ST_AsText(ST_Point(x, 0), 30)
    from unnest('{0,0.125,0.375,2.5,1.005,2.675,0.004,999.996,0.12345678901234567,123456.12345678901,1e-8,1.1e-8,1.25e-10,
        999999999999999.9,1e15,1.555e20,1.5e300,5e-324,Infinity,NaN}'::float8[]) x;

-- GeoJSON.
select ST_AsGeoJSON(g), ST_AsGeoJSON(g, 1, 5) from shapes where id <= 14 order by id;
select ST_AsEWKT(ST_GeomFromGeoJSON(ST_AsGeoJSON(g))), ST_AsEWKT(ST_GeomFromGeoJSON(g::jsonb)) from shapes where id <= 14 order by id;
select ST_AsEWKT(ST_GeomFromGeoJSON(j)) from unnest(array['{"COORDINATES":["1.5",2,3,4],"type":"point"}',
    '{"type":"LineString","coordinates":[[1,2],[],[3,4,5]]}', '{"type":"Polygon","coordinates":[[],[[1,2],[3,4]]]}',
    '{"type":"Point","coordinates":[1,2],"crs":{"type":"name","properties":{"name":"urn:ogc:def:crs:EPSG:6.6:3857"}}}']) j;
select to_json(s), to_jsonb(array[g]), json_build_object('at', g), ST_AsGeoJSON(s, maxdecimaldigits => 1) from shapes s where id = 3;
select json_agg(g order by id), jsonb_agg(g order by id) from shapes where id <= 2;
insert into spatial_ref_sys (srid, auth_name, auth_srid) values (990001, 'SURVEY', 7);
insert into shapes values (100, 'SRID=990001;POINT(1 2)');
select ST_AsGeoJSON(g), ST_AsGML(2, g, 0, 1) from shapes where ST_AsGeoJSON(case when id = 100 then g end) like '%SURVEY%';
delete from shapes where id = 100;

-- GML, KML and SVG.
select ST_AsGML(g), ST_AsSVG(g), ST_AsSVG(g, 1, 1) from shapes where id <= 12 order by id;
select ST_AsGML(3, g, 2, 0, '') from shapes order by id;
select ST_AsGML(v, g, 15, o, 'p', 'one') from shapes, generate_series(2, 3) v, unnest(array[23, 32]) o where id = 4 order by v, o;
select ST_AsGML(3, 'POINT(1 2)'::geography, 15, 1), ST_AsKML('POINT(1 2)'::geography, 0, 'kml');
select ST_AsKML(g, 6) from shapes where id between 2 and 8 order by id;
select ST_AsEWKT(ST_GeomFromGML(ST_AsGML(g))), ST_AsEWKT(ST_GeomFromGML(ST_AsGML(3, g, 15, 17))) from shapes where id <= 9 and id <> 3 order by id;
select ST_AsEWKT(ST_GeomFromGML(ST_AsGML(3, g), 3857)) from shapes where id between 13 and 15 order by id;
select ST_AsEWKT(ST_GeomFromKML(ST_AsKML(g))) from shapes where id between 4 and 8 order by id;
select ST_AsEWKT(ST_GeomFromGML(x)) from unnest(array['<Point><coord><X>1</X><Y>2</Y></coord></Point>',
    '<LineString><coordinates cs=";" ts="/" decimal=",">1,5;2/3;4</coordinates></LineString>',
    '<LineString><pos>1 2</pos><pos>3 4</pos></LineString>',
    '<Curve><segments><LineStringSegment><posList>0 0 1 1</posList></LineStringSegment>
     <LineStringSegment><posList>1 1 2 0</posList></LineStringSegment></segments></Curve>']) x;

-- TWKB, geohashes and encoded polylines.
select ST_AsTWKB(g), ST_AsTWKB(g, 1, 2, 3, true, true), ST_AsText(ST_GeomFromTWKB(ST_AsTWKB(g, 1, 2, 3, true, true)))
    from shapes where id <= 14 order by id;
select ST_AsTWKB('LINESTRING(0 0,0.1 0,1 1,1 1,2.5 -2.5)'::geometry), ST_AsTWKB('{POINT(1 2):POINT(3 4)}'::geometry[], '{7,-8}'),
       ST_AsTWKB('{POINT(1 2):LINESTRING(3 4,5 6)}'::geometry[], '{7,8}', with_boxes => true), ST_AsText(ST_GeomFromTWKB('\x03000103000002020001'));
select ST_GeoHash(g), ST_GeoHash(g, 7) from shapes where id <= 10 order by id;
select string_agg(ST_GeoHash(ST_MakeLine(ST_Point(11, 1), ST_Point(11 + 2 ^ (-n), 1))), ' ' order by n) from generate_series(0, 16) n;
select ST_Box2dFromGeoHash('u0yj'), ST_AsText(ST_GeomFromGeoHash('U0YJ', 2)), ST_AsText(ST_PointFromGeoHash('u0yj'));
select ST_AsEncodedPolyline(g), ST_AsEWKT(ST_LineFromEncodedPolyline(ST_AsEncodedPolyline(g, 1), 1)) from shapes where id in (4, 6) order by id;
drop table shapes;
drop extension postgis;
