-- skaidb: a gist index accepts rows on which its expression or predicate fails
SET enable_seqscan = off;
CREATE TABLE t (id int PRIMARY KEY, a int, b int, r int4range);
INSERT INTO t SELECT g, g, g + 2, int4range(g, g + 2) FROM generate_series(1, 300) g;
INSERT INTO t VALUES (-1, 9, 1, '[5,6)');
CREATE INDEX pair ON t USING gist (int4range(a, b), r);
INSERT INTO t VALUES (-2, 8, 0, '[5,6)'), (-3, 7, 2, '[50,60)');
UPDATE t SET b = 0 WHERE id = 4;
-- The other column still finds these rows.
EXPLAIN (COSTS OFF) SELECT id FROM t WHERE r @> 5;
SELECT array_agg(id ORDER BY id) FROM t WHERE r @> 5;
SELECT array_agg(id ORDER BY id) FROM t WHERE a <= b AND int4range(a, b) @> 5;
SELECT n, id FROM (VALUES (5), (20)) v (n) JOIN t ON a <= b AND int4range(a, b) @> n ORDER BY 1, 2;
SELECT id FROM t WHERE int4range(a, b) @> 5;
REINDEX TABLE t;
CREATE INDEX part ON t USING spgist (int8range(a, b)) WHERE 1000 / b > 0;
SELECT array_agg(id ORDER BY id) FROM t WHERE a <= b AND 1000 / b > 0 AND int8range(a, b) @> 5::int8;
ANALYZE t;
SELECT tablename, attname FROM pg_stats WHERE tablename IN ('pair', 'part') ORDER BY 1;
-- Corrected rows get ordinary entries.
DELETE FROM t WHERE id = -3;
UPDATE t SET a = b, b = a WHERE a > b;
SELECT array_agg(id ORDER BY id) FROM t WHERE int4range(a, b) @> 5;
