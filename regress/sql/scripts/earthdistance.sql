-- The extensions cube and earthdistance.
CREATE EXTENSION earthdistance;
CREATE EXTENSION earthdistance CASCADE;
DROP EXTENSION cube;
CREATE TABLE shape (c cube PRIMARY KEY);
INSERT INTO shape VALUES ('4, -1'), ('[(6,5),(-2,0)]'), ('(0,3),(0,3)'), ('(0,-3)'), (cube(ARRAY[4, -1], ARRAY[9, 2]));
INSERT INTO shape VALUES ('(-2,5),(6,0)');
SELECT c, cube_size(c), c -> 3 AS third, c ~> -2 AS bound, c <-> '7,7' AS line, c <#> '7,7' AS taxi,
       c <=> '7,7' AS king, c && '(0,0),(4,4)' AS meets, c @> '5' AS has FROM shape ORDER BY c;
SELECT cube_union(c, '1,1,1'), cube_inter(c, '(0,0),(5,5)'), cube_enlarge(c, -2, 3), cube_subset(cube(c, 8), '{3,1}')
  FROM shape ORDER BY c DESC;
SELECT cube_send('(2),(-2)');
SELECT '(7,8),(9)'::cube;
SELECT '(7 8)'::cube;
SELECT cube(array_fill(1.5::float8, '{101}'));
SELECT cube(5)::earth;

CREATE TABLE place (id int PRIMARY KEY, lat float8, lon float8);
INSERT INTO place SELECT i, i / 20 * 0.1 - 1, i % 20 * 0.1 + 30 FROM generate_series(0, 399) i;
CREATE VIEW near AS
  SELECT id, round(earth_distance(ll_to_earth(0.02, 31.03), ll_to_earth(lat, lon))) AS meters
    FROM place WHERE earth_box(ll_to_earth(0.02, 31.03), 10000) @> ll_to_earth(lat, lon);
TABLE near ORDER BY meters;
CREATE INDEX by_position ON place USING gist (ll_to_earth(lat, lon));
SET enable_seqscan = off;
TABLE near ORDER BY meters;
DO $$ DECLARE plan json;
BEGIN EXECUTE 'EXPLAIN (FORMAT JSON) TABLE near' INTO plan; ASSERT plan::text ~ 'by_position'; END $$;
CREATE INDEX ON shape USING gist (c);
SELECT c FROM shape WHERE c && '(3.5,-1.5),(4.5,-0.5)' ORDER BY c;
SELECT latitude(e)::real, longitude(e)::real, (point(10, 50) <@> point(-175, -20))::real AS miles
  FROM ll_to_earth(-33.9, 151.2) e;
