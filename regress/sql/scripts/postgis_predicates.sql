-- The spatial predicates and the intersection matrix.
create extension postgis;
create table s (id int primary key, g geometry);
insert into s values
  (1, 'POLYGON((0 0,8 0,8 8,0 8,0 0),(2 2,2 4,4 4,4 2,2 2))'), (2, 'POLYGON((5 5,7 5,7 7,5 5))'),
  (3, 'MULTIPOLYGON(((8 0,9 0,9 1,8 0)),((2.5 2.5,3.5 2.5,3 3.5,2.5 2.5)))'), (4, 'POLYGON((6 6,12 6,12 12,6 6))'),
  (5, 'LINESTRING(-1 1,9 1)'), (6, 'LINESTRING(0 0,8 0)'), (7, 'MULTILINESTRING((4 0,12 0),(1 0,1 5))'),
  (8, 'POINT(1 1)'), (9, 'POINT Z(8 0 3)'), (10, 'POINT(3 3)'), (11, 'MULTIPOINT(1 1,8 0)'), (12, 'MULTIPOINT(1 1,3 3)'),
  (13, 'POINT EMPTY'), (14, 'POLYGON EMPTY'), (15, 'LINESTRING(8 0,4 0,0 0)');
-- Each cell has a letter for each predicate that holds.
select a.id, string_agg(b.id || ':' || concat(
    case when ST_Intersects(a.g, b.g) then 'i' end, case when ST_Contains(a.g, b.g) then 'c' end,
    case when ST_ContainsProperly(a.g, b.g) then 'p' end, case when ST_Within(a.g, b.g) then 'w' end,
    case when ST_Covers(a.g, b.g) then 'v' end, case when ST_CoveredBy(a.g, b.g) then 'b' end,
    case when ST_Touches(a.g, b.g) then 't' end, case when ST_Crosses(a.g, b.g) then 'x' end,
    case when ST_Overlaps(a.g, b.g) then 'o' end, case when ST_Equals(a.g, b.g) then 'e' end), ' ' order by b.id)
  from s a, s b where not ST_Disjoint(a.g, b.g) or ST_Equals(a.g, b.g) group by 1 order by 1;
select id, ST_Relate(g, 'LINESTRING(0 0,8 0)'), ST_Relate(g, 'LINESTRING(0 0,8 0)', 't********'), _ST_Covers(g, 'POINT(1 1)'::geometry)
  from s where id < 13 order by 1;
-- The answer for rule 3 depends on the version of GEOS.
select rule, ST_Relate('MULTILINESTRING((0 0,1 1),(1 1,2 0))', 'POINT(1 1)', rule) from unnest(array[1, 2, 4]) rule;
select ST_RelateMatch('101202FFF', 'TTTTTTFFF'), ST_RelateMatch('101202FFF', 'TTTTTTTFF'), ST_RelateMatch('101', '1*1F*****');
select ST_Intersects('POINT(0 0)', 'LINESTRING(-1 0,1 0)'), ST_Covers('POINT(0 0)', 'POINT(0 1)'), ST_Within(null, 'POINT(0 0)');

-- Prepared arguments: combs of many edges, with holes, against a grid.
create table comb as select n, ST_Multi(ST_MakePolygon(ST_MakeLine(array[ST_Point(40, -3), ST_Point(0, -3)] ||
    array(select ST_Point(i / 4.0, i * n % 17) from generate_series(0, 160) i order by i) || ST_Point(40, -3)),
    array['LINESTRING(2 -2,2 -1,9 -1,9 -2,2 -2)'::geometry])) g from generate_series(3, 7, 2) n;
create table grid (id int primary key, p geometry, dash geometry);
insert into grid select i, ST_Point(i % 41, i / 41 - 3), ST_MakeLine(ST_Point(i % 41, i / 41 - 3), ST_Point(i % 41 + 0.125, i / 41 - 3))
  from generate_series(0, 819) i;
select n, sum(ST_Contains(g, p)::int * id) inside, sum(ST_Touches(p, g)::int * id) on_edge, sum(ST_Intersects(dash, g)::int * id) met,
    sum(ST_CoveredBy(dash, g)::int * id) covered from comb, grid group by 1 order by 1;
select count(*) from grid where ST_Within(dash, 'POLYGON((0 0,30 1,9 14,0 0))');
select count(*) from grid where ST_Crosses(dash, 'LINESTRING(0.1 -5,0.1 20,9.1 20,9.1 0)');
