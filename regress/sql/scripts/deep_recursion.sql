-- Recursions with many small iterations, which reuse their plan and read keys ahead.
CREATE TABLE link (id int PRIMARY KEY, parent bigint, jump int);
CREATE INDEX ON link (parent);
CREATE TABLE entry (account text, n smallint, amount int, PRIMARY KEY (account, n));
CREATE TABLE far (id bigint PRIMARY KEY) PARTITION BY HASH (id);
CREATE TABLE far0 PARTITION OF far FOR VALUES WITH (MODULUS 2, REMAINDER 0);
CREATE TABLE far1 PARTITION OF far FOR VALUES WITH (MODULUS 2, REMAINDER 1);
INSERT INTO link SELECT g, CASE WHEN g <= 1200 THEN nullif(g - 1, 0) WHEN g <= 1240 THEN 500 ELSE -g END,
    CASE WHEN g % 50 = 0 THEN g * 7 % 4001 ELSE g + 1 END FROM generate_series(1, 5000) g;
INSERT INTO entry SELECT a, g, ascii(a) * g % 13 FROM unnest('{a,b}'::text[]) a, generate_series(31000, 32767) g;
INSERT INTO far SELECT 9223372036854775807 - g FROM generate_series(0, 2000) g;
ANALYZE;

-- One level is wide. Rows still come level by level.
CREATE RECURSIVE VIEW down (id, depth) AS
    SELECT 1, 1 UNION ALL SELECT l.id, depth + 1 FROM link l JOIN down ON l.parent = down.id;
SELECT count(*), sum(id * depth), bool_and(depth >= previous) FROM (SELECT *, lag(depth) OVER () AS previous FROM down) d;
WITH RECURSIVE t AS (SELECT * FROM link WHERE id = 1200 UNION SELECT l.* FROM link l, t WHERE l.id = t.parent)
    SELECT count(*), sum(jump) FROM t;
WITH RECURSIVE t (id) AS (VALUES (1), (7) UNION SELECT jump FROM t JOIN link USING (id)) SELECT count(*), sum(id) FROM t;
WITH RECURSIVE t (id) AS (SELECT 300::bigint UNION ALL SELECT (SELECT parent FROM link WHERE id = t.id) FROM t WHERE id > 0)
    SELECT count(*), sum(id) FROM t;
WITH RECURSIVE t (id) AS (SELECT 400 UNION ALL SELECT l.id FROM t, LATERAL (SELECT id FROM link WHERE parent = t.id ORDER BY id DESC LIMIT 1) l)
    SELECT count(*), sum(id) FROM t;

-- Joins of each kind, and terms that need all rows of an iteration.
WITH RECURSIVE t (n, v) AS (SELECT 1, 0 UNION ALL
    SELECT n + 1, g FROM t LEFT JOIN generate_series(3, 90, 3) g ON g = n
    WHERE EXISTS (SELECT FROM link WHERE id = n) AND NOT EXISTS (SELECT FROM link WHERE parent = -10 * n))
    SELECT count(*), sum(v) FROM t;
WITH RECURSIVE t (n) AS (SELECT 1 UNION SELECT g FROM t JOIN generate_series(1, 99) g ON g BETWEEN n AND n + 2)
    SELECT count(*), sum(n) FROM t;
WITH RECURSIVE t (n) AS (VALUES (1::bigint), (2) UNION ALL SELECT DISTINCT n + rank() OVER (ORDER BY n) FROM t WHERE n < 50)
    SELECT count(*), sum(n) FROM t;
WITH RECURSIVE t (n) AS (SELECT 1 UNION ALL (WITH w AS (TABLE t) SELECT a.n + b.n FROM w a, w b WHERE a.n < 999))
    SELECT count(*), sum(n) FROM t;
WITH RECURSIVE t (n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM t) SELECT n FROM t OFFSET 2500 LIMIT 1;

-- A window belongs to one value of the other keys, and may pass the end of its type.
WITH RECURSIVE t (account, n, total) AS (SELECT 'a', 32500, 0 UNION ALL
    SELECT CASE WHEN t.n / 30 % 2 = 0 THEN 'a' ELSE 'b' END, t.n + 1, total + amount FROM t JOIN entry USING (account, n))
    SELECT count(*), max(total) FROM t;
WITH RECURSIVE t (id) AS (SELECT 9223372036854775700 UNION ALL
    SELECT f.id FROM t JOIN far f ON f.id = nullif(t.id, 9223372036854775807) + 1) SELECT count(*) FROM t;

-- Rows that are only read ahead raise no error.
WITH RECURSIVE t (id) AS (SELECT 1 UNION ALL
    SELECT (SELECT jump FROM link WHERE id = t.id AND 1 / (jump - 33) < 9) FROM t WHERE id < 30) SELECT count(*) FROM t;
WITH RECURSIVE t (id) AS (SELECT 1 UNION ALL SELECT t.id + 1 FROM t WHERE t.id < 40 AND
    (SELECT count(*) FROM link WHERE 1 / (jump - 33) < 9 AND id = t.id AND id < 30) >= 0) SELECT count(*) FROM t;
SELECT count(*) FROM link WHERE 1 / (jump - 33) < 9 AND id = 32 AND id < 30;

BEGIN ISOLATION LEVEL SERIALIZABLE;
DELETE FROM link WHERE id = 900;
UPDATE link SET parent = 100 WHERE id = 1100;
SELECT count(*), sum(id * depth) FROM down;
SET LOCAL work_mem = '64kB';
SELECT count(*), sum(id * depth) FROM down;
ROLLBACK;
