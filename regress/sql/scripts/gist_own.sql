-- skaidb: rows on which the expression or predicate of a gist index fails
SET enable_seqscan = off;
CREATE TABLE t (id int PRIMARY KEY, a int, b int, r int4range);
INSERT INTO t SELECT g, g, g + 2, int4range(g, g + 2) FROM generate_series(1, 300) g;
INSERT INTO t VALUES (-1, 9, 1, '[5,6)');
CREATE INDEX pair ON t USING gist (int4range(a, b), r);
-- A program of 0.5.0 may index and write them.
SET skaidb.compatibility_level = 11;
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
RESET skaidb.compatibility_level;
CREATE INDEX IF NOT EXISTS pair ON t USING gist (int4range(a, b), r);
INSERT INTO t VALUES (-4, 9, 1);
INSERT INTO t VALUES (-4, -1, 0);
UPDATE t SET a = 99 WHERE id = 7;
UPDATE t SET a = 99 WHERE id BETWEEN 7 AND 9;
\copy t (id, a, b) FROM PROGRAM 'echo -4,9,1' CSV
-- The test of the rows shows them to no other role, and includes uncommitted ones.
CREATE ROLE gist_stranger;
SET ROLE gist_stranger;
CREATE INDEX ON t USING gist (int4range(a, b));
RESET ROLE;
DROP ROLE gist_stranger;
BEGIN;
CREATE TABLE fresh AS SELECT 2 a, 1 b;
CREATE INDEX ON fresh USING gist (int4range(a, b));
ROLLBACK;
CREATE TEMP TABLE scratch AS SELECT 2 a, 1 b;
CREATE INDEX ON scratch USING gist (int4range(a, b));
CREATE INDEX CONCURRENTLY ON t USING gist (int4range(a, b)) WHERE a <= b;
-- They fail no search, whatever the plan. Other errors remain.
SELECT n, id FROM (VALUES (5), (20)) v (n) JOIN t ON int4range(a, b) @> n ORDER BY 1, 2;
SELECT array_agg(id ORDER BY id) FROM t WHERE 1000 / b > 0 AND int8range(a, b) @> 5::int8;
RESET enable_seqscan;
SELECT array_agg(id ORDER BY id) FROM t WHERE int4range(a, b) @> 5 OR id + 0 = -1;
SELECT array_agg(id ORDER BY id) FROM t WHERE int4range(a, b) IS NULL;
UPDATE t SET r = NULL WHERE int4range(a, b) @> 20 RETURNING 1;
SELECT count(*) FROM t WHERE int4range(a, b) @> 1 / (id - 9);
CREATE TABLE whole (a int, b int) PARTITION BY RANGE (a);
CREATE TABLE rest PARTITION OF whole DEFAULT;
INSERT INTO whole VALUES (1, 9), (9, 1);
CREATE INDEX ON whole USING gist (int4range(a, b));
SET skaidb.compatibility_level = 11;
CREATE INDEX ON rest USING gist (int4range(a, b));
SELECT * FROM whole WHERE int4range(a, b) @> 5;
RESET skaidb.compatibility_level;
SET enable_seqscan = off;
-- Corrected rows get ordinary entries.
DELETE FROM t WHERE id = -3;
UPDATE t SET a = b, b = a WHERE a > b;
SELECT array_agg(id ORDER BY id) FROM t WHERE int4range(a, b) @> 5;
-- A valid row outside the predicate fails the expression, and no statement takes that for NULL.
CREATE TABLE span (s int, e int);
CREATE INDEX ON span USING gist (int4range(s, e)) WHERE s <= e;
INSERT INTO span VALUES (1, 5), (9, 3);
DELETE FROM span WHERE NOT EXISTS (SELECT FROM generate_series(1, 10) i WHERE int4range(s, e) @> i);
SELECT count(*) FROM span;
