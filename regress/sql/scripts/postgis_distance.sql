-- Planar and spatial distances.
create extension postgis;
set client_min_messages = warning;
create table s (id int primary key, g geometry);
insert into s values (1, 'POINT(5 5)'), (2, 'POINT(1.5 1)'), (3, 'POINT EMPTY'), (4, 'LINESTRING(-3 1,-1 4,-4 9)'),
  (5, 'POLYGON((0 0,10 0,11 10,0 12,0 0),(3 3,7 4,8 7,4 8,3 3))'), (6, 'LINESTRING(-2 -3,3 2)'),
  (7, 'MULTIPOINT(20 1,-7 30)'), (8, 'POLYGON((4.5 4.5,6 5,5 6.5,4.5 4.5))');
select a.id, b.id, round(ST_Distance(a.g, b.g)::numeric, 9), ST_DWithin(a.g, b.g, 1.5), ST_AsText(ST_ShortestLine(a.g, b.g), 6),
  ST_AsText(ST_ClosestPoint(b.g, a.g), 6) from s a join s b on a.id < b.id order by 1, 2;
select id, round(ST_MaxDistance(g, p)::numeric, 9), ST_DFullyWithin(p, g, 33), ST_AsText(ST_LongestLine(g, p))
  from s, ST_Point(-20, -13) p order by id;
select ST_Distance('POINT(0 0)', 'POINT(3 4)'), ST_DWithin('POINT(0 0)', 'LINESTRING(5 -1,5 1)', 5);
select round(ST_3DDistance(a::geometry, b::geometry)::numeric, 9), ST_3DDWithin(a::geometry, b::geometry, 2) from (values
  ('POINT(0 0 0)', 'POINT(3 4 12)'), ('POINT(0 0)', 'POINT(3 4 12)'), ('LINESTRING(0 0 0,4 4 0)', 'LINESTRING(0 4 1,4 0 2)'),
  ('POLYGON((0 0 0,9 0 0,9 9 0,0 0 0))', 'LINESTRING(5 1 -1,5 1 1)'), ('POINT(5 1 7)', 'POLYGON((0 0 0,9 0 0,9 9 9,0 0 0))'),
  ('POLYGON((0 0 0,0 9 0,0 9 9,0 0 9,0 0 0),(0 3 3,0 6 3,0 6 6,0 3 6,0 3 3))', 'LINESTRING(-1 4 4.5,1 4 4.5)')) v (a, b);

-- Shapes with many parts and vertices. A call site keeps such an argument while it repeats.
create table big (id int primary key, g geometry);
insert into big select k, ST_MakeLine(ST_Point(i * 37 % 101 + k * 45, i * i % 89 + k * 31 + i / 1000.0) order by i)
  from generate_series(1, 4) k, generate_series(1, 60) i group by k;
insert into big select id + 10, ST_Translate(ST_Points(g), 0.25, 70.125) from big;
insert into big select id + 20, ST_Segmentize(ST_Expand(ST_StartPoint(g), 9), 1) from big where id < 5;
select count(*), round(sum(d)::numeric, 6), count(*) filter (where ST_DWithin(a, b, 20)),
  bool_and(abs(ST_Length(near) - d) < 1e-9 and ST_DWithin(ST_StartPoint(near), a, 1e-9) and ST_DWithin(ST_EndPoint(near), b, 1e-9)) nearest
  from (select a.g a, b.g b, ST_Distance(a.g, b.g) d, ST_ShortestLine(a.g, b.g) near from big a, big b) p;
select count(*), bool_and(abs(ST_Length(far) - d) < 1e-9 and ST_DWithin(ST_StartPoint(far), a, 0) and ST_DWithin(ST_EndPoint(far), b, 0)) farthest
  from (select a.g a, b.g b, ST_LongestLine(a.g, b.g) far,
          (select max(ST_Distance(p.geom, q.geom)) from ST_DumpPoints(a.g) p, ST_DumpPoints(b.g) q) d
        from big a, big b where a.id in (11, 12) and b.id in (3, 14)) p;
