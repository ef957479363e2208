-- Grids, generalization, clusters and other shapes that derive from a geometry.
CREATE EXTENSION postgis;

SELECT ST_AsEWKT(ST_Square(2, 1, -1, 'SRID=3857;POINT(10 20)')), ST_AsText(ST_Hexagon(2, -1, 1), 6);
SELECT i, j, ST_AsEWKT(geom) FROM ST_SquareGrid(2, 'SRID=3857;LINESTRING(-1 0,2 1)') ORDER BY i, j;
SELECT i, j FROM ST_HexagonGrid(1, 'LINESTRING(-1 -1,2 1)') ORDER BY i, j;
SELECT count(*) FROM ST_SquareGrid(0, 'POINT(1 1)');
SELECT count(*) FROM ST_HexagonGrid(1, 'POINT EMPTY');
-- The cells cover the bounds and leave no gaps.
SELECT ST_Covers(u, ST_MakeEnvelope(-3, -2, 5, 4)), GeometryType(u), ST_NumInteriorRings(u)
FROM (SELECT ST_Union(geom) u FROM ST_HexagonGrid(0.7, ST_MakeEnvelope(-3, -2, 5, 4))) s;

CREATE TABLE shape (id int PRIMARY KEY, g geometry);
INSERT INTO shape VALUES (1, 'LINESTRING(0 0,1 1,2 0,3 0,8 8,16 0)'), (2, 'LINESTRING(0 0 0,1 0 4,2 0 0)'),
    (3, 'POLYGON((0 0,8 0,9 6,0 4,0 0),(1 1,2 1,2 2,1 1))'), (4, 'MULTIPOINT(1 1,2 2)'), (5, 'LINESTRING EMPTY');
SELECT id, ST_AsText(ST_SimplifyVW(g, 2)), ST_AsText(ST_SimplifyVW(g, 1000)) FROM shape ORDER BY id;
SELECT id, ST_AsText(ST_ChaikinSmoothing(g)), ST_NPoints(ST_ChaikinSmoothing(g, 3, true)) FROM shape ORDER BY id;
SELECT id, ST_AsText(ST_BoundingDiagonal(g)) FROM shape WHERE id IN (2, 5) ORDER BY id;
SELECT ST_AsText(ST_BoundingDiagonal('POINT(0.1 0.2)')), ST_AsText(ST_BoundingDiagonal('POINT(0.1 0.2)', true));
SELECT ST_3DIntersects('LINESTRING(0 0 0,2 2 0)', 'LINESTRING(0 2 1,2 0 1)'), ST_3DIntersects('LINESTRING(0 0 0,2 2 2)', 'POINT(1 1 1)');
SELECT round(ST_X(center)), round(ST_Y(center)), round(radius), round(ST_Distance(center, nearest))
FROM ST_MaximumInscribedCircle('POLYGON((0 0,40 0,0 30,0 0))');

SELECT t, ST_AsLatLonText('POINT(7.4475 -46.948)', t) FROM unnest(array['', 'D.DDD', 'DDDD MM.MM C', 'C D:M:SS']) t;
SELECT ST_AsLatLonText('POINT(200 100)');

SELECT p::geometry <<->> q::geometry FROM (VALUES ('POINT(0 0 0 0)', 'POINT(1 2 2 4)'), ('LINESTRING(0 0,10 0)', 'POINT(1 1 5)'),
    ('LINESTRING(0 0 0,10 0 0)', 'POINT(1 3 4)'), ('LINESTRING M(0 0 0,10 0 10)', 'POINT M(1 3 5)')) v (p, q);

CREATE TABLE spot (id int PRIMARY KEY, g geometry);
INSERT INTO spot VALUES (1, 'POINT(0 0)'), (2, 'POINT(50 50)'), (3, 'LINESTRING(0 0,2 0)'), (4, 'POINT(3 0)'),
    (5, 'POINT(51 50)'), (6, NULL), (7, 'POINT(100 0)');
SELECT ST_AsText(unnest(ST_ClusterWithin(g, 1 ORDER BY id))) FROM spot;
SELECT ST_AsText(unnest(ST_ClusterIntersecting(array_agg(g ORDER BY id)))) FROM spot;
SELECT ST_ClusterIntersecting(g) IS NULL FROM spot WHERE id = 6;
SELECT array_agg(id ORDER BY id), max(c) < 3 FROM (SELECT id, ST_ClusterKMeans(g, 3) OVER () c FROM spot) s GROUP BY c ORDER BY 1;
SELECT max(ST_MaxDistance(g, g)) <= 20 FROM (SELECT ST_Collect(g) g FROM
    (SELECT g, ST_ClusterKMeans(g, 1, 10) OVER () c FROM spot WHERE id <> 6) s GROUP BY c) s;
-- A line or polygon stands at its centroid, and not at the centre of its box.
SELECT shape, c[1] = c[2] with_left FROM unnest(ARRAY['POLYGON((0 0,110 0,0 3,0 0))', 'LINESTRING(110 0,0 0,0 3,20 3)',
    'POLYGON((0 0,0 9,110 9,110 0,0 0),(60 1,109 1,109 8,60 8,60 1))', 'MULTIPOINT(0 0,1 0,110 0)',
    'GEOMETRYCOLLECTION(POINT(200 0),POLYGON((0 0,1 0,0 1,0 0)))', 'POLYGON((0 0,90 0,90 3,0 0))']) shape,
    LATERAL (SELECT array_agg(c ORDER BY n) c FROM (SELECT n, ST_ClusterKMeans(g::geometry, 2) OVER () c
        FROM unnest(ARRAY[shape, 'POINT(0 0)', 'POINT(100 0)']) WITH ORDINALITY u (g, n)) s) s;

-- Random points lie in the area, each part has its share, and a seed repeats them.
SELECT ST_NPoints(p), ST_SRID(p), ST_Covers(a, p), ST_NPoints(ST_Intersection(p, ST_GeometryN(a, 2))) BETWEEN 150 AND 250,
    ST_GeneratePoints(a, 9, 1) = ST_GeneratePoints(a, 9, 1), ST_GeneratePoints(a, 9, 1) = ST_GeneratePoints(a, 9, 2)
FROM CAST('SRID=3857;MULTIPOLYGON(((0 0,3 0,3 3,0 3,0 0),(1 1,2 1,2 2,1 2,1 1)),((5 0,7 0,7 2,5 0)))' AS geometry) a,
    ST_GeneratePoints(a, 1000) p;
