-- The functions that GEOS computes. Its versions order vertices differently.
create extension postgis;
set client_min_messages = warning;
create function shown(g geometry) returns text immutable return ST_AsEWKT(ST_Normalize(ST_SnapToGrid(g, 0.001)), 3);
create table t (id int primary key, a geometry, b geometry);
insert into t values (1, 'SRID=3857;POLYGON((0 0,4 0,4 4,0 4,0 0))', 'SRID=3857;POLYGON((2 2,6 2,6 6,2 6,2 2))'),
  (2, 'LINESTRING(0 0,4 4)', 'POLYGON((1 0,3 0,3 5,1 5,1 0))'), (3, 'MULTIPOINT(1 1,2 2)', 'POINT(2 2)'),
  (4, 'POINT EMPTY', 'LINESTRING(0 0,1 1)'), (5, null, 'POINT(0 0)');
select id, shown(ST_Intersection(a, b)), shown(ST_Difference(a, b)) from t order by 1;
select id, shown(ST_Union(a, b)), shown(ST_SymDifference(a, b)) from t order by 1;
select shown(ST_Intersection('LINESTRING(0.2 0.1,3.9 0.2)'::geometry, 'POLYGON((1.1 -1,9 -1,9 1,1.1 1,1.1 -1))', gridsize => 1));
select shown(ST_Union(g)), shown(ST_Union(g, 2)), shown(ST_Union(array_agg(g))), shown(ST_UnaryUnion(ST_Collect(g)))
  from (select ST_MakeEnvelope(0, 0, i * 1.9, 8 / i) g from generate_series(1, 2) i) s;
select ST_Union(a), ST_Polygonize(a), ST_Union(array_agg(a)) from t where id = 5;
select id from t where ST_Area(ST_Buffer(a, 1)) > 10 order by 1;

select style, ST_NPoints(g), round(ST_Area(g)::numeric, 2), round(ST_YMin(g)::numeric, 2)
  from unnest(array['', 'quad_segs=2', 'endcap=flat join=mitre', 'endcap=square join=bevel', 'side=left']) style,
    ST_Buffer('LINESTRING(0 0,10 0,10 10)'::geometry, 1, style) g;
select ST_NPoints(ST_Buffer('POINT(0 0)', 1, 1)), ST_AsText(ST_Buffer('POINT(0 0)'::geometry, -1)),
  shown(ST_OffsetCurve('LINESTRING(0 0,4 0,4 4)', -1, 'join=mitre'));
select id, shown(ST_Centroid(a)), ST_Covers(a, ST_PointOnSurface(a)), shown(ST_ConvexHull(ST_Collect(a, b))) from t order by 1;
select ST_Area(ST_ConcaveHull(g, 1)), ST_Area(ST_ConcaveHull(g, 0)) < 16, round(ST_Area(ST_OrientedEnvelope(g))),
    ST_NumGeometries(ST_DelaunayTriangles(g)), GeometryType(ST_DelaunayTriangles(g, flags => 2)),
    ST_NumGeometries(ST_VoronoiPolygons(g)), ST_Dimension(ST_VoronoiLines(g))
  from (select 'MULTIPOINT(0 0,4 0,4 4,2 3,0 4)'::geometry g) s;

select ST_IsValid(g), ST_IsValidReason(g), (ST_IsValidDetail(g)).reason, ST_AsText((ST_IsValidDetail(g)).location), shown(ST_MakeValid(g))
  from unnest(array['POLYGON((0 0,2 2,2 0,0 2,0 0))', 'LINESTRING(1 1,1 1)', 'POINT(1 1)', 'POLYGON EMPTY']::geometry[]) g;
select ST_IsValid(g), ST_IsValid(g, 1), ST_Area(ST_MakeValid(g, 'method=structure'))
  from (select 'POLYGON((0 0,8 0,8 8,4 8,5 6,3 6,4 8,0 8,0 0))'::geometry g) s;
select ST_IsSimple(g), ST_IsRing(g), ST_NumGeometries(ST_Node(g)), ST_Area(ST_BuildArea(ST_Node(g)))
  from unnest(array['LINESTRING(0 0,2 2,2 0,0 0)', 'LINESTRING(0 0,2 2,2 0,0 2)']::geometry[]) g;

select shown(ST_SimplifyPreserveTopology('LINESTRING(0 0,1 0.1,2 0,3 5)', 0.5)), shown(ST_ReducePrecision('POINT(1.26 2.74)', 0.5)),
  shown(ST_Snap('LINESTRING(0 0,4 0)', 'POINT(2 0.1)', 0.2)), shown(ST_ClipByBox2D('LINESTRING(0 0,4 4)', 'BOX(1 1,2 3)'));
select shown(ST_LineMerge(g)), ST_NumGeometries(ST_LineMerge(g, true)), ST_Length(ST_SharedPaths(g, 'LINESTRING(0.5 0,9 0)'))
  from (select 'MULTILINESTRING((0 0,1 0),(2 0,1 0))'::geometry g) s;
select ST_Area(ST_Polygonize(g)) from unnest(array['LINESTRING(0 0,2 0,2 2)', 'LINESTRING(2 2,0 0)']::geometry[]) g;
select ST_HausdorffDistance(a, b), ST_HausdorffDistance(a, b, 0.5), ST_FrechetDistance(a, b), ST_MinimumClearance(a)
  from (select 'LINESTRING(0 0,4 0)'::geometry a, 'LINESTRING(4 3,0 3)'::geometry b) s;
select ST_AsText(ST_Split('LINESTRING ZM(0 0 0 0,4 4 4 8)', 'MULTIPOINT(3 3,1 1,0 0,9 1)'));
select shown(ST_Split(a, ST_SetSRID('LINESTRING(1 -1,1 5)'::geometry, 3857))) from t where id = 1;
select shown(ST_Split(a, b)) from t where id = 2;
select count(*) > 4, max(ST_NPoints(p)) <= 12, round(sum(ST_Area(p))::numeric, 3), min(ST_SRID(p))
  from ST_Subdivide(ST_Buffer('SRID=3857;POINT(0 0)'::geometry, 10, 16), 12) p;
