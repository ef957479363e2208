-- The types of postgis: modifiers, arrays, order, keys and casts.
create extension postgis;
set client_min_messages = error;
create table t (id int primary key, a geometry, b geometry(point), c public.geometry(MultiPolygonZ, 3857),
    d geography(linestring), e geometry('Geometry', '4326'), f geometry("PointZM", 4326)[], g geometry(geometry));
select attname, format_type(atttypid, atttypmod), atttypmod, postgis_typmod_type(atttypmod),
       postgis_typmod_srid(atttypmod), postgis_typmod_dims(atttypmod)
    from pg_attribute where attrelid = 't'::regclass and attnum > 1 order by attnum;
select typname, typdelim, typmodin, typmodout, typcategory from pg_type
    where typname in ('geometry', '_geometry', 'geography', '_geography', 'box2d', 'box3d') order by typname collate "C";
select geometry_typmod_in('{tinzm,999999}'), geometry_typmod_in('{" point ",1000005}'), geometry_typmod_in('{pointm,-1}'),
       geography_typmod_in('{point,0}'), geometry_typmod_out(0), geometry_typmod_out(256), geography_typmod_out(1107460);

-- A column gives its SRID to a value that has none.
insert into t (id, b, d, e, f) values (1, 'SRID=3;POINT(1 2)', 'LINESTRING(0 0,1 1)', 'POINT(3 4)', '{POINT(1 2 3 4):NULL}');
insert into t (id, b) values (2, 'MULTIPOINT EMPTY');
copy t (id, e, f) from stdin;
3	0101000000000000000000F03F0000000000000040	{POINT(5 6 7 8):POINT ZM EMPTY}
\.
select id, ST_AsEWKT(b), ST_AsEWKT(d), ST_AsEWKT(e), ST_AsEWKT(f[1]), f from t order by id;
insert into t (id, b) values (4, 'LINESTRING(0 0,1 1)');
insert into t (id, b) values (4, 'POINT(0 0 0)');
insert into t (id, c) values (4, 'MULTIPOLYGON EMPTY');
insert into t (id, g) values (4, 'POINT M (0 0 0)');
insert into t (id, f) values (4, '{SRID=3;POINT(1 2 3 4)}');
update t set e = b where id = 1;
update t set f[2] = 'POINT(1 2)' where id = 1;
select 'POINT(1 2)'::geography(point, 4269);
select null::geometry(4326);
copy t (id, b) from stdin;
4	LINESTRING(0 0,1 1)
\.
alter table t alter b type geometry(linestring);
alter table t alter b type geometry(point, 3);
select ST_AsEWKT(b) from t order by id;
create domain place as geometry(point, 4326);
select ST_AsEWKT('POINT(1 2)'::place), ST_AsEWKT(('{POINT(1 2):POINT(3 4)}'::place[])[2]);
select 'POINT(1 2 3)'::place;
create view v as select b, a::geometry(PolygonM, 25832) as m from t;
select pg_get_viewdef('v');
create table copied as select * from v;
select attrelid::regclass, format_type(atttypid, atttypmod) from pg_attribute
    where attrelid in ('v'::regclass, 'copied'::regclass) and attnum > 0 order by attrelid::regclass::text, attnum;
select '{POINT(1 2):"LINESTRING(0 0,1 1)"}'::geometry[], '{{POINT(1 2)}:{POINT(3 4)}}'::geography[], array['BOX(1 2,3 4)'::box2d, null];
select '7.25'::numeric('5', '1');

-- Equal values have the same SRID, structure and bits.
select x::geometry = y::geometry as equal from (values
    ('POINT(0 0)', 'POINT(0 0)'), ('POINT(0 0)', 'POINT(-0 0)'), ('POINT(NaN 0)', 'POINT(NaN 0)'), ('POINT(1 2 3)', 'POINTM(1 2 3)'),
    ('POINT(1 2)', 'SRID=3;POINT(1 2)'), ('POINT EMPTY', 'POINT Z EMPTY'), ('LINESTRING(0 0,1 1)', 'LINESTRING(1 1,0 0)')) p (x, y);
create table places (g geometry primary key, h geography unique);
insert into places select format('SRID=%s;POINT(%s %s)', s, x * 7.3, y * 5.1)::geometry
    from generate_series(-3, 3) x, generate_series(-3, 3) y, unnest(array[0, 3857, 4326]) s;
select left(ST_AsEWKT(g), 6) as system, string_agg(g::point::text, '' order by g) from places group by 1 order by 1 limit 1;
select string_agg(g::point::text, '' order by g) from places where ST_AsEWKT(g) like 'SRID=4326%';
select string_agg(g::point::text, '' order by g) from places where ST_AsEWKT(g) like 'SRID=3857%';
insert into places values ('POINT EMPTY', 'LINESTRING(0 0,10 10)'), ('LINESTRING(1 1,2 2)', 'POINT EMPTY');
insert into places values ('POINT EMPTY', null) on conflict do nothing;
insert into places values ('LINESTRING EMPTY', 'LINESTRING(0 0,10 10)') on conflict do nothing;
select ST_AsText(g), ST_AsText(h) from places order by g limit 1;
select ST_AsText(g) from places where h = 'LINESTRING(0 0,10 10)';
create index on places using hash (g);
analyze places;
select count(*), count(distinct g), count(distinct h) from (select * from places union all select * from places) s;
select count(*) from places x join places y using (g);

-- A value of several megabytes.
create table long_lines (id int primary key, g geometry(linestring));
insert into long_lines select id, (select 'LINESTRING(' || string_agg(i || ' ' || i % 7, ',') || ')' from generate_series(1, 200000) i)
    from generate_series(1, 2) id;
analyze long_lines;
select count(*), g::box2d, md5(g::bytea) from long_lines group by g;

-- Boxes and the built-in shapes.
select 'box(3 4, 1.123456789012345678 2)'::box2d, 'BOX3D(3 4,1 2)'::box3d, 'BOX3D(3 4 9 , 1 2 1e20)'::box3d;
select b, ST_AsText(b::geometry), b::box3d from unnest(array['BOX(1 2,3 4)', 'BOX(1 2,1 4)', 'BOX(1 2,1 2)']::box2d[]) b;
select ST_AsText(b::geometry), b::box2d, b::box from unnest(array['BOX3D(1 2 3,4 5 6)', 'BOX3D(1 2 3,1 5 6)', 'BOX3D(1 2 3,4 2 6)',
    'BOX3D(1 2 3,4 5 3)', 'BOX3D(1 2 3,1 2 6)', 'BOX3D(1 2 3,1 2 3)']::box3d[]) b;
select g::box2d, g::box3d, g::box, ST_AsEWKT(g::box3d::geometry) from unnest('{POINT EMPTY:SRID=3;LINESTRING(0.1 2,3 4):
    CIRCULARSTRING(0 0 1,1 1 1,2 0 1)}'::geometry[]) g;
select ST_AsText(point '(1,2)'::geometry), ST_AsText(polygon '((1,2),(3,4),(5,5))'::geometry), 'POINT EMPTY'::geometry::point,
       'POLYGON((0 0,9 9,9 0,0 0),(2 1,3 2,3 1,2 1))'::geometry::polygon;
select 'POINT(1 2)'::text::geometry::text, 'POINT(1 2)'::geometry::bytea::geography::bytea, 'POINT(1 2)'::geography::geometry;
drop view v;
drop table t, copied, places, long_lines;
drop domain place;
drop extension postgis;
