-- The aggregates of postgis, and its window function.
create extension postgis;
set client_min_messages = warning;
create table t (id int primary key, kind int, g geometry);
insert into t select i, i % 3, ST_PointZ(i, i * i, -i, 3857) from generate_series(1, 9) i;
insert into t values (10, 0, null), (11, 3, 'SRID=3857;POINT Z EMPTY'), (12, 4, null),
  (13, 1, 'SRID=3857;LINESTRING(-1 0 0,0 0.5 7)');
select kind, ST_Extent(g), ST_3DExtent(g), ST_SRID(ST_3DExtent(g)::geometry) from t group by 1 order by 1;
select ST_Extent(g), ST_Collect(g), ST_MakeLine(g) from t where id < 0;
select ST_Extent(g) over (order by id rows 1 preceding) from t where id < 5 order by id;
select kind, ST_AsEWKT(ST_Collect(g order by id)), ST_AsEWKT(ST_MakeLine(g order by id desc)) from t group by 1 order by 1;
select ST_NumGeometries(ST_Collect(distinct ST_Point(kind, 0))) from t where id < 10;

-- Plain functions have the same names.
select ST_AsText(ST_Collect(g, 'SRID=3857;POINT(0 0 0)')), ST_AsText(public.ST_MakeLine(array[g, g])) from t where id = 1;
select ST_AsText(ST_MakeLine(array_agg(g order by id))), ST_AsText(ST_Collect(ST_MakeLine(g order by id), ST_Collect(g order by id)))
  from t where id < 3;
select ST_Collect(g, g order by id) from t;
create view extents as select kind, ST_Extent(g) box, ST_NPoints(ST_Collect(ST_Collect(g, g))) n from t group by 1;
select * from extents order by 1;

select kind, ST_Area(ST_Union(ST_Expand(ST_Force2D(g), 4))), ST_Area(ST_MemUnion(ST_Expand(ST_Force2D(g), 4))),
  ST_Area(ST_Union(ST_Expand(ST_Force2D(g), 4.25), 1)), ST_SRID(ST_Union(g)) from t where id <> 11 group by 1 order by 1;
select ST_NumGeometries(ST_Union(g, 'SRID=3857;POINT(0 0 0)')), ST_NumGeometries(ST_Union(array[g, g])) from t where id = 1;
select ST_Area(ST_Polygonize(g)), ST_Polygonize(g) filter (where false)
  from unnest(array['LINESTRING(0 0,4 0,4 4)'::geometry, null, 'LINESTRING(4 4,0 0)']) g;

create table site (id int primary key, zone int, g geometry);
insert into site values (1, 1, 'POINT(9 9)'), (2, 1, 'POINT(0 0)'), (3, 1, 'POINT(5 0)'), (4, 2, 'POINT(5 1)'),
  (5, 2, 'POINT(5 2)'), (6, 2, null), (7, 1, 'POINT EMPTY'), (8, 1, 'POINT(1 0)'), (9, 2, 'POINT(2 0)'),
  (10, 1, 'POLYGON((20 0,30 0,30 10,20 0))'), (11, 1, 'POINT(28 3)'), (12, 1, 'LINESTRING(31 0,31 9)');
select id, ST_ClusterDBSCAN(g, 1, 3) over w, ST_ClusterDBSCAN(g, minpoints => 1, eps => 1) over w,
  ST_ClusterDBSCAN(g, eps := 1, minpoints := 2) over (partition by zone order by id), row_number() over w
  from site window w as (order by id) order by id;
select id, ST_ClusterDBSCAN(g, 1, 2) over (order by id) from site order by id limit 2;
select count(distinct c), count(c) from (select ST_ClusterDBSCAN(ST_Point(i % 100 + i % 100 / 10 * 5, i / 100), 1, 5) over () c
  from generate_series(0, 9999) i) s;
select ST_ClusterDBSCAN(g, 1, 2) from site;
select ST_ClusterDBSCAN(g, radius => 1, minpoints => 2) over () from site;
