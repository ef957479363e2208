-- Row values, and operands that are computed once.
SELECT ROW(1, 'a b', NULL, '', 'q"\', ARRAY[1, 2]), ROW(), (1, (2, 'x y')), ARRAY[(1, 'a'), (2, NULL)], ROW(1.0)::text;
SELECT (ROW(1, 2.5)).f2, f1(ROW(7)), (-3).abs, ROW((ROW(1, 2)).*, 3);
SELECT (ROW(1)).x;
SELECT (1).x;
SELECT ROW((1).*);
SELECT '(1)'::record;
SELECT (1, 2) = (1, 2.0), (1, NULL) = (2, 1), (1, NULL) = (1, 1), (1, NULL) <> (2, 1), ('a', 1) = ('a', 1);
SELECT a, b, (a, b) < (1, 1) AS lt, (a, b) <= (1, 1) AS le, (a, b) > (1, 1) AS gt, (a, b) >= (1, 1) AS ge,
  (a, b) IS NULL AS n, (a, b) IS NOT NULL AS nn, (a, b) IS DISTINCT FROM (1, NULL) AS d, (a, b) IN ((0, 0), (1, 2)) AS i,
  (a, b) BETWEEN (0, 2) AND (1, 1) AS w
FROM (VALUES (0), (1), (2), (NULL)) x (a), (VALUES (0), (1), (2), (NULL)) y (b) ORDER BY a, b;
SELECT (1, 2) = (1, 2, 3);
SELECT ROW() = ROW();
SELECT (1, 2) + (1, 2);
SELECT ('a', 'b') ~~ ('a', 'b');
SELECT (1, 2) = (1, true);
SELECT ROW() IS NULL, ROW() IS NOT NULL, ROW(ROW(NULL)) IS NULL, ROW() IS DISTINCT FROM ROW(), ROW(NULL) IS DISTINCT FROM NULL;

-- As values, records compare with NULL equal to NULL.
SELECT x = y, x < y, x *= y, x IS DISTINCT FROM y FROM (SELECT ROW(1.0, NULL::int) AS x, ROW(1.00, NULL::int) AS y) s;
SELECT x = y FROM (SELECT ROW(1) AS x, ROW(1::int8) AS y) s;
SELECT x = y FROM (SELECT ROW(1) AS x, ROW(1, 2) AS y) s;
SELECT x < x FROM (SELECT ROW('1'::json) AS x) s;
SELECT ROW(a % 2, NULLIF(a, a)) AS r, count(*) FROM generate_series(1, 5) a GROUP BY 1 ORDER BY 1;
SELECT (1, 2) = ANY (ARRAY[(0, 1), (1, 2)]);

-- NULLIF, IS DISTINCT FROM and IN use the operator for their operands' types.
SELECT NULLIF(1::int2, 70000), pg_typeof(NULLIF(1, 1::int8)), pg_typeof(NULLIF(1, 1.5)), 1::int8 IS DISTINCT FROM 1, NULL::int8 IS NOT DISTINCT FROM NULL::int;
SELECT date '5000000-01-01' IS DISTINCT FROM timestamp '2000-01-01', 1 IN (1.5, 2, 1::int8), 'a'::name IN ('a', 'b'::text);
SELECT x IN (y, 1.1, 2) FROM (SELECT 1.1::float4 AS x, 0::float8 AS y) s;
SELECT 1 IN (true, false);

CREATE SEQUENCE records_s;
SELECT CASE nextval('records_s') WHEN 3 THEN 'c' WHEN 2 THEN 'b' WHEN 1 THEN 'a' END;
SELECT CASE nextval('records_s') WHEN 0 THEN 0 WHEN CASE nextval('records_s') WHEN 0 THEN 0 WHEN 3 THEN 2 END THEN 1 END;
SELECT NULLIF(nextval('records_s'), 0), nextval('records_s') IS DISTINCT FROM 5, (nextval('records_s'), 1) <= (6, 1);
SELECT currval('records_s');
DROP SEQUENCE records_s;

-- Composite types
CREATE TYPE records_pair AS (n int, s varchar(3));
CREATE TABLE records_t (p records_pair PRIMARY KEY, ps records_pair[]);
INSERT INTO records_t VALUES ((1, 'a'), ARRAY[(2, 'b c')]::records_pair[]), ('(-1,)', '{"(,)",NULL}');
INSERT INTO records_t VALUES ((1, 'a'), NULL);
INSERT INTO records_t VALUES ('(2,long)', NULL);
INSERT INTO records_t VALUES ('(2)', NULL);
INSERT INTO records_t VALUES (ROW(true, 'a'), NULL);
SELECT p, (p).*, ps[1].s, s(p), ps[1] IS NULL, p *< (0, 'a')::records_pair FROM records_t ORDER BY p;
SELECT ps FROM records_t WHERE p IN ('(1,a)', (3, 'c')::records_pair);
SELECT ps || p, ARRAY[p]::text[] FROM records_t WHERE p = (1, 'a')::records_pair;
SELECT (r).f2, (r).* FROM (SELECT ROW(1, 2.5) AS r) s;
DROP TABLE records_t;
DROP TYPE records_pair;
