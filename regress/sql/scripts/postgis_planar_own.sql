-- skaidb: planar functions of postgis where PostGIS 3.3 has no answer, another SQLSTATE, or no limit.
create extension postgis;
create function state(call text) returns text language plpgsql as $$
begin
  execute 'select ' || call;
  return 'answered';
exception when others then
  return sqlstate;
end $$;
select call, state(call) from (values
  ($$ST_X('LINESTRING(0 0,1 1)')$$),
  ($$ST_MakePolygon('LINESTRING(0 0,1 1,1 0,0 1)')$$),
  ($$ST_Collect(ST_Point(1, 1), ST_PointZ(1, 1, 1))$$),
  ($$ST_MakeLine(ST_Point(1, 1), ST_Point(1, 1, 4326))$$),
  ($$ST_SetPoint('LINESTRING(0 0,1 1)', 2, 'POINT(0 0)')$$),
  ($$ST_DWithin(ST_Point(1, 1), ST_Point(1, 1), -1)$$),
  ($$ST_LineSubstring('LINESTRING(0 0,1 1)'::geometry, 0, 'NaN')$$),
  ($$ST_DumpRings('POINT(0 0)')$$),
  ($$ST_ClusterDBSCAN('POINT(0 0)', -1, 1) over ()$$),
  ($$ST_Length('CIRCULARSTRING(0 0,1 1,2 0)'::geometry)$$),
  ($$ST_Distance('CIRCULARSTRING(0 0,1 1,2 0)'::geometry, ST_Point(0, 0))$$),
  ($$ST_Segmentize('LINESTRING(0 0,1 1)'::geometry, 1e-30)$$),
  ($$ST_LineInterpolatePoints('LINESTRING(0 0,1 1)'::geometry, 1e-30)$$),
  ($$ST_CurveToLine('CIRCULARSTRING(0 0,1 1,2 0)', 1e30)$$),
  ($$ST_MinimumBoundingCircle('LINESTRING(0 0,1 1)', 2000000000)$$)) v (call);

select ST_HasZ('POINT(1 2 3)'), ST_HasM('POINT(1 2 3)'), ST_NumCurves(g), ST_AsText(ST_CurveN(g, 2))
  from (select 'COMPOUNDCURVE(CIRCULARSTRING(0 0,1 1,2 0),(2 0,0 0))'::geometry g) s;
select ST_AsText(ST_Project(ST_Point(1, 1), 2, pi() / 2), 6), ST_AsText(ST_Project(ST_Point(0, 0), ST_Point(3, 4), 10));
select ST_Distance('MULTIPOINT(EMPTY,3 4)'::geometry, ST_Point(0, 0)), ST_AsText(ST_RemoveRepeatedPoints('MULTIPOINT(1 1,EMPTY,1 1)'));

-- The work for two lines of n vertices, and for clusters of n points, grows less than with the square of n.
create function steps(query text) returns bigint language plpgsql as $$
declare before bigint := skaidb_steps();
begin
  execute query;
  return skaidb_steps() - before;
end $$;
create function zigzag(n int, y float8) returns geometry language sql
  return (select ST_MakeLine(ST_Point(i, y + i % 2) order by i) from generate_series(1, n) i);
select steps(format(query, 8000)) < 6 * steps(format(query, 2000)) from (values
  ('select ST_Distance(zigzag(%1$s, 0), zigzag(%1$s, 5))'),
  ('select ST_MaxDistance(zigzag(%1$s, 0), zigzag(%1$s, 5))'),
  ('select ST_ClusterDBSCAN(ST_Point(i, 0), 2, 3) over () from generate_series(1, %s) i')) v (query);

-- A vertex in a sloping face meets it, and a collapsed line is covered where its point is.
select ST_3DIntersects('POINT(499900 5500100 2)'::geometry,
    'POLYGON((500200 5500200 3,500000 5500400 5,499700 5500300 4,499700 5500000 1,499900 5499800 -1,500100 5500000 1,500200 5500200 3))');
select ST_Covers('POLYGON((0 0,4 0,4 4,0 0))'::geometry, 'LINESTRING(4 1,4 1)'), ST_Covers('LINESTRING(0 0,4 4)'::geometry, 'LINESTRING(3 1,3 1)');
