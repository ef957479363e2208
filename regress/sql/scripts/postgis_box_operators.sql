-- The box operators, and the indexes that serve them.
create extension postgis;
create table shapes (id int primary key, g geometry);
insert into shapes values (1, 'POINT EMPTY'), (2, 'POINT(1 1)'), (3, 'POINT(1.00000001 1)'), (4, 'POINT(1.00000002 1)'),
  (5, 'POINT(1 1 5)'), (6, 'POINTM(1 1 7)'), (7, 'LINESTRING(0 0 0 0,2 2 2 8)'), (8, 'POLYGON((2 2,5 2,5 9,2 2))'),
  (9, 'CIRCULARSTRING(0 0,1.6 0.8,2 0)'), (10, 'POINT(1 0.9)'), (11, null);
select a.id, b.id, concat(a.g && b.g, a.g ~ b.g, a.g @ b.g, a.g ~= b.g) as meet,
       concat(a.g << b.g, a.g &< b.g, a.g >> b.g, a.g &> b.g, a.g <<| b.g, a.g &<| b.g, a.g |>> b.g, a.g |&> b.g) as beside,
       concat(a.g &&& b.g, a.g ~~ b.g, a.g @@ b.g, a.g ~~= b.g) as nd, round((a.g <#> b.g)::numeric, 5) as apart
from shapes a join shapes b on a.id <= b.id order by 1, 2;
select a.id, b.id, a.g &/& b.g, a.g @>> b.g, a.g <<@ b.g, a.g ~== b.g
from shapes a, shapes b where a.id in (2, 5, 7) and b.id in (2, 5, 7) order by 1, 2;
select id from shapes where g && 'BOX(1.5 1.5,3 3)'::box2d order by 1;
select id from shapes where 'BOX3D(0 0 0,2 2 2)'::box3d ~ g order by 1;

-- Each class gives the answers of the scan above.
create table grid (id int primary key, kind int, g geometry);
insert into grid select i, i % 7, format('POINT(%s %s)', i / 50 * 0.1, i % 50 * 0.1)::geometry from generate_series(0, 2499) i;
insert into grid select -id, 0, g from shapes;
create function answers() returns text language sql as $$
  select concat_ws(' ',
    array(select id from grid where g && 'LINESTRING(0.9 0.9,1.00000003 1)' order by 1),
    array(select id from grid where 'POINT(1.00000003 1)' ~= g order by 1),
    array(select id from grid where kind = 3 and g @ 'LINESTRING(4 4,4.3 4.3)' order by 1),
    (select count(*) from grid where g << 'POINT(0.2 0)'), (select count(*) from grid where 'POINT(0 4.7)' <<| g),
    (select count(*) from grid where g &&& 'POINT(1 1 1)'))
$$;
select answers();
set enable_seqscan = off;
create extension btree_gist;
create index spatial on grid using gist (g) with (fillfactor = 80, buffering = off);
select pg_get_indexdef('spatial'::regclass), answers();
drop index spatial;
create index spatial on grid using gist (kind, g gist_geometry_ops_nd) where kind < 5;
select pg_get_indexdef('spatial'::regclass), answers();
drop index spatial;
create index spatial on grid using spgist (g);
select pg_get_indexdef('spatial'::regclass);
select count(*) from grid where g && 'LINESTRING(0.9 0.9,1.00000003 1)';
drop index spatial;
create index spatial on grid using brin (g) with (pages_per_range = 4);
select pg_get_indexdef('spatial'::regclass), answers();
reset enable_seqscan;
select amname, opcname, opcintype::regtype, opcdefault from pg_opclass c join pg_am a on a.oid = opcmethod
where opcname like '%geo%' order by 1, 2;
-- Shapes whose x is not a number are the same, but differ from empty ones.
create table odd as select n, a::geometry g from unnest(array['POINT(NaN 1)', 'POINT(1 NaN)', 'POINT(NaN NaN)', 'POINT EMPTY',
    'POINT(1 1)', 'LINESTRING(NaN NaN,NaN NaN,NaN NaN)', 'MULTIPOINT(NaN 1)', 'MULTIPOINT(1 NaN)']) with ordinality x (a, n);
select a.n, string_agg((a.g ~= b.g)::int::text, '' order by b.n) from odd a, odd b group by 1 order by 1;
