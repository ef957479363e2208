-- Constructors, accessors, editors and planar measures.
create extension postgis;
set client_min_messages = warning;
create function t(geometry) returns text language sql return ST_AsEWKT($1, 6);
create table s (id int primary key, g geometry);
insert into s values (1, 'SRID=3857;POINT(1 2 3 4)'), (2, 'POINT EMPTY'), (3, 'LINESTRING(0 0,3 4,3 8)'),
  (4, 'LINESTRING(0 0 1,0 4 2,0 0 3)'), (5, 'LINESTRINGM(0 0 1,3 4 2,0 0 3)'),
  (6, 'POLYGON((0 0,8 0,8 8,0 8,0 0),(2 1,3 1,3 2,2 1))'), (7, 'POLYGON EMPTY'), (8, 'MULTIPOINT(3 4,1 2,3 4)'),
  (9, 'MULTILINESTRING((0 0,1 1),(5 5,6 6),(1 1,2 0))'), (10, 'MULTIPOLYGON(((0 0,0 4,4 4,0 0)))'),
  (11, 'GEOMETRYCOLLECTION(POINT(1 1),GEOMETRYCOLLECTION(MULTIPOINT(5 5)),POLYGON((0 0,4 0,4 4,0 0)))');
create table curved (id int primary key, g geometry);
insert into curved values (21, 'CIRCULARSTRING(0 0,1 1,2 0)'), (22, 'MULTICURVE((0 0,1 1),CIRCULARSTRING(5 0,4 3,-3 4))'),
  (23, 'POLYHEDRALSURFACE(((0 0 0,0 0 1,0 1 0,0 0 0)),((0 0 0,0 1 0,1 0 0,0 0 0)),((0 0 0,1 0 0,0 0 1,0 0 0)),((1 0 0,0 1 0,0 0 1,1 0 0)))');
create view every as select * from s union all select * from curved;

select t(ST_Point(1, 2)), t(ST_Point(1, 2, srid => 1000005)), t(ST_PointZ(1, 2, 3, 4326)), t(ST_PointM(1, 2, 3)),
  t(ST_PointZM(1, 2, 3, 4)), t(ST_MakePoint(1, 2, 3, 4)), t(ST_MakePointM(1, 2, 3)), t(ST_MakeEnvelope(0, 1, 2, 3, -1));
select t(ST_MakeLine(array['POINT(0 0)'::geometry, null, 'LINESTRING(0 0,1 1)', 'POINT(1 1)', 'POLYGON EMPTY', 'MULTIPOINT(2 2)'])),
  t(ST_MakeLine('POINT(0 0 1)'::geometry, 'POINTM(1 1 2)'::geometry)), t(ST_LineFromMultiPoint('MULTIPOINT(1 1,2 2)'));
select t(ST_MakePolygon('LINESTRING(0 0,4 0,4 4,0 0)', array['LINESTRING(2 1,3 1,3 2,2 1)'::geometry])),
  t(ST_Polygon('LINESTRING(0 0,4 0,4 4,0 0)', 4326));
select t(ST_Collect(null::geometry, 'POINT(1 1)')), t(ST_Collect(array['POINT(1 1)'::geometry, 'LINESTRING EMPTY'])),
  ST_Collect('{}'::geometry[]);
select ST_MakeBox2D('POINT(3 4)', 'POINT(1 2)'), b, ST_XMin(b), ST_YMax(b), ST_ZMin(b), ST_Expand(b, 1, 2), ST_Expand(b::box2d, 1)
  from ST_3DMakeBox('POINT(1 2 3)', 'POINT(4 5 6)') b;
select id, ST_X(g), ST_Y(g), ST_Z(g), ST_M(g), ST_SRID(g), ST_SRID(ST_SetSRID(g, 4326)) from s where id < 3 order by id;

select id, GeometryType(g), ST_GeometryType(g), ST_NDims(g), ST_Zmflag(g), ST_Dimension(g), ST_IsEmpty(g), ST_IsClosed(g),
  ST_IsCollection(g), ST_HasArc(g), ST_MemSize(g) from every order by id;
select id, ST_NPoints(g), ST_NRings(g), ST_NumPoints(g), ST_NumGeometries(g), ST_NumInteriorRings(g), ST_NumPatches(g),
  ST_OrderingEquals(g, ST_Reverse(g)) from every order by id;
select ST_Summary(g) from s where id in (1, 11) order by id;
select id, t(ST_Envelope(g)), t(ST_Expand(g, 1)) from every order by id;
select id, t(ST_GeometryN(g, 2)), t(ST_PointN(g, -2)), t(ST_EndPoint(g)), t(ST_ExteriorRing(g)), t(ST_InteriorRingN(g, 1))
  from every order by id;
select id, t(ST_StartPoint(g)), t(ST_Boundary(g)), ST_NumGeometries(ST_Points(g)) from s order by id;
select id, t(ST_Multi(g)), GeometryType(ST_ForceCollection(g)) from s where id < 8 order by id;
select id, t(ST_CollectionExtract(g)), t(ST_CollectionExtract(g, 1)), t(ST_CollectionHomogenize(g)) from s where id > 6 order by id;
select id, round(ST_Area(g)::numeric, 6), round(ST_Length(g)::numeric, 6), round(ST_3DLength(g)::numeric, 6),
  round(ST_Perimeter(g)::numeric, 6), round(ST_3DPerimeter(g)::numeric, 6) from s order by id;

select id, t(ST_Force2D(g)), t(ST_Force3D(g, 7)), t(ST_Force3DM(g)), t(ST_Force4D(g, mvalue => 8)) from s where id < 6 order by id;
select id, ST_IsPolygonCW(g), ST_IsPolygonCCW(g), t(ST_ForcePolygonCW(g)), t(ST_ForcePolygonCCW(g)) from s where id in (6, 7, 10, 11) order by id;
select t(ST_Translate(g, 1, 2, 3)), t(ST_Scale(g, 2, 3)), t(ST_Scale(g, 'POINT(2 3 4 5)', 'POINT(1 1 1)'::geometry)), t(ST_TransScale(g, 1, 2, 3, 4)),
  t(ST_Affine(g, 1, 2, 3, 4, 5, 6)), t(ST_Affine(g, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12)) from s where id = 1;
select t(ST_Rotate(g, 1)), t(ST_Rotate(g, 1, 5, 5)), t(ST_RotateX(g, 1)), t(ST_RotateY(g, 1)), t(ST_FlipCoordinates(g)),
  t(ST_SwapOrdinates(g, 'xM')), t(ST_ShiftLongitude('LINESTRING(-1 0,180 0,181 0)')) from s where id = 1;
select t(ST_AddPoint(g, 'POINT(9 9)')), t(ST_AddPoint(g, 'POINT(9 9)', 1)), t(ST_SetPoint(g, -1, 'POINT(9 9)')), t(ST_RemovePoint(g, 0))
  from s where id = 3;

select id, t(ST_Simplify(g, 6)), t(ST_Simplify(g, 60, true)) from s order by id;
select t(ST_Simplify('LINESTRING(0 0,1 0,1 0,2 0,1 0,3 0)', 0));
select id, t(ST_SnapToGrid(g, 5)), t(ST_RemoveRepeatedPoints(g, 4.5)) from s order by id;
select t(ST_SnapToGrid(g, 'POINT(0.5 0.5 0.5 0.5)', 2, 2, 2, 0)), t(ST_SnapToGrid(g, 0.5, 0.5, 3, 4)) from s where id = 1;
select id, t(ST_Segmentize(g, 3)) from s where id in (1, 3, 4, 10) order by id;

select id, round(ST_LineLocatePoint(g, 'POINT(4 5)')::numeric, 6), t(ST_LineInterpolatePoint(g, 0.25)), t(ST_LineInterpolatePoints(g, 0.4)),
  t(ST_LineSubstring(g, 0.25, 0.75)), t(ST_LineSubstring(g, 0.5, 0.5)) from s where id in (3, 4, 5) order by id;
select t(ST_LineSubstring(g, 0.2, 0.9)) from s where id = 9;
select round(degrees(ST_Azimuth(a, b))), ST_Azimuth(a, a), round(degrees(ST_Angle(a, b, c))), round(degrees(ST_Angle(a, b, c, a))),
  round(degrees(ST_Angle(ST_MakeLine(a, b), ST_MakeLine(a, c)))) from (values (ST_Point(0, 0), ST_Point(-1, 1), ST_Point(0, 1))) v (a, b, c);
select id, t(center), round(radius::numeric, 6), round(ST_Area(ST_MinimumBoundingCircle(g, 2))::numeric, 6)
  from s, ST_MinimumBoundingRadius(g) order by id;
select t(ST_CurveToLine('CIRCULARSTRING(5 0 0,4 3 10,-3 4 40)', tol, kind, flags))
  from (values (2, 0, 0), (3, 0, 1), (3, 0, 3), (0.2, 1, 0), (0.7, 2, 0), (7, 2, 0)) v (tol, kind, flags);
select id, GeometryType(ST_CurveToLine(g)), ST_NPoints(ST_CurveToLine(g)) from curved order by id;
-- These points miss their line only by rounding.
select Box2D('CIRCULARSTRING(10 50.01,9.97 50.04,10.04 49.97)'::geometry) && 'POINT(9 50)'::geometry;
