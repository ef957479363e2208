-- skaidb: brin, gist and spgist indexes give the answers of a table without them
\pset format unaligned
SELECT setseed(0.61);
CREATE FUNCTION pick(n int) RETURNS int LANGUAGE sql AS 'SELECT floor(random() * n)::int';
-- A grid with offsets around the tolerance, and a few extreme numbers.
CREATE FUNCTION num() RETURNS float8 LANGUAGE sql AS $$
    SELECT coalesce(('{NaN,Infinity,-Infinity,-0,1e-300,3e11,-1e30}'::float8[])[pick(300)], pick(13) - 6 + pick(4) * 4.5e-7) $$;
CREATE FUNCTION pt() RETURNS point LANGUAGE sql AS 'SELECT point(num(), num())';
CREATE VIEW fresh AS SELECT id, CASE WHEN pick(20) > 0 THEN pt() END p, box(pt(), pt()) b, circle(pt(), abs(num()) / 2) c,
    concat_ws(',', pt(), pt(), pt())::polygon g,
    CASE pick(3) WHEN 0 THEN format('10.%s.0.%s/%s', pick(2), pick(3), 8 * pick(5))
        ELSE format('a00:0:0:%s:%s::%s/%s', pick(2), pick(2), pick(3), 16 * pick(9)) END::inet net,
    format('w%s w%s:1A', pick(30), pick(30))::tsvector words, nullif(num(), 1) f, pick(50) n,
    repeat('x', 19 * pick(4)) || pick(200) s, int4range(pick(9), 8 + pick(9)) r
FROM generate_series(1, 400) id;
CREATE TABLE plain AS SELECT * FROM fresh;
CREATE TABLE t (LIKE plain, PRIMARY KEY (id));
INSERT INTO t SELECT * FROM plain WHERE id % 2 = 0;
CREATE INDEX ON t USING gist (p, c, words);
CREATE INDEX ON t USING spgist (g);
CREATE INDEX ON t USING gist (net inet_ops);
CREATE INDEX ON t USING brin (f);
CREATE INDEX ON t USING brin (n, b, r);
CREATE INDEX ON t USING spgist (s);
INSERT INTO t SELECT * FROM plain WHERE id % 2 = 1;

-- Each query has the table as %1$s, and a random value of column `operand` as %2$s.
CREATE TABLE query (kind text, operand text, sql text);
INSERT INTO query SELECT col, operand, 'SELECT id FROM %1$s WHERE ' || test || ' ORDER BY id + 0'
FROM (VALUES ('p', 'p', '~= << >> <^ >^'), ('b', 'b', '~= && @> <@ << >> &< &> <<| |>> &<| |&>'),
        ('c', 'c', '~= && @> <@ << &> |>>'), ('g', 'g', '~= && @> <@ >> &<|'), ('net', 'net', '= && << <<= >> >>='),
        ('f', 'f', '= < >='), ('n', 'n', '= < >='), ('s', 's', '= < >='), ('r', 'r', '@>')) v (col, operand, ops),
    string_to_table(ops, ' ') op, unnest(ARRAY[concat_ws(' ', col, op, '%2$s'), concat_ws(' ', '%2$s', op, col)]) test;
INSERT INTO query SELECT 'mixed', operand, 'SELECT id FROM %1$s WHERE ' || test || ' ORDER BY id + 0'
FROM (VALUES ('b', 'p <@ %2$s'), ('c', 'p <@ %2$s'), ('g', '%2$s @> p'), ('p', 'b @> %2$s'), ('p', 'c @> %2$s OR g @> %2$s'),
    ('p', 'p <-> %2$s <= 2'), ('c', '1 > %2$s <-> g'), ('b', 'b <-> %2$s < 1'), ('s', 's LIKE %2$s || ''%%'''),
    ('n', 'n BETWEEN %2$s - 1.5 AND %2$s OR n > 48'), ('n', 'words @@ (''!w2 & w'' || %2$s / 9 || '':*A'')::tsquery')) v (operand, test);
INSERT INTO query SELECT 'nearest', operand, format('SELECT id FROM %%1$s %s ORDER BY %s <-> %%2$s, id %s', filter, col, tail)
FROM (VALUES ('p', 'p', '', 'LIMIT 1'), ('p', 'p', '', 'LIMIT 999'), ('p', 'c', 'WHERE n < 9', 'LIMIT 20 OFFSET 5'),
    ('p', 'p', '', 'LIMIT 9 FOR UPDATE'), ('b', 'b', '', 'LIMIT 9'), ('c', 'p', '', 'LIMIT 9'), ('g', 'p', '', 'LIMIT 90'),
    ('p', 'p', 'LEFT JOIN generate_series(1, 400, 7) k ON k = id', 'LIMIT 9')) v (col, operand, filter, tail);
CREATE FUNCTION compare(q query, OUT differences text, OUT used bool, OUT hit bool) LANGUAGE plpgsql AS $$
DECLARE operand text; got text; want text; line text;
BEGIN
    used = false;
    FOR operand IN EXECUTE format('SELECT format(''%%L::%%s'', %1$s, pg_typeof(%1$s)) FROM plain
            ORDER BY hashtext(%2$L || id || n) LIMIT 3', q.operand, q.sql) LOOP
        EXECUTE format('SELECT ARRAY(%s)', format(q.sql, 't', operand)) INTO got;
        EXECUTE format('SELECT ARRAY(%s)', format(q.sql, 'plain', operand)) INTO want;
        IF got <> want THEN differences = format(q.sql, 't', operand); END IF;
        hit = hit OR want <> '{}';
        CONTINUE WHEN used;
        FOR line IN EXECUTE 'EXPLAIN ' || format(q.sql, 't', operand) LOOP
            used = used OR line LIKE '%\_idx%';
        END LOOP;
    END LOOP;
END $$;
CREATE VIEW verdict AS SELECT kind, count(*), count(hit) with_rows, string_agg(sql, '; ') FILTER (WHERE NOT used) unindexed,
    string_agg(differences, '; ') differences FROM query q, compare(q) GROUP BY 1 ORDER BY 1;
SET enable_seqscan = off;
SET enable_sort = off;
TABLE verdict ORDER BY kind;
-- With statistics, and with uncommitted writes.
ANALYZE t;
BEGIN;
DELETE FROM plain WHERE id % 4 = 0;
INSERT INTO plain SELECT * FROM fresh WHERE id % 8 = 0;
DELETE FROM t WHERE id % 8 = 4;
UPDATE t SET (p, b, c, g, net, words, f, n, s, r) = (SELECT p, b, c, g, net, words, f, n, s, r FROM plain WHERE id = t.id) WHERE id % 8 = 0;
TABLE verdict ORDER BY kind;
COMMIT;
TABLE verdict ORDER BY kind;
EXPLAIN (COSTS OFF) SELECT id FROM t WHERE f = 2;
EXPLAIN (COSTS OFF) SELECT id FROM t ORDER BY p <-> '1,1' LIMIT 3;
-- The later rings of a cursor see the rows that its first ring saw.
BEGIN;
DECLARE near CURSOR FOR SELECT id FROM t ORDER BY p <-> (SELECT point(min(id), 1) FROM plain), id;
MOVE 1 near;
DELETE FROM t WHERE id < 100;
UPDATE t SET p = '1,1';
MOVE ALL near;
SELECT count(*) - :ROW_COUNT AS passed FROM plain;
ROLLBACK;

-- A brin index refuses no row of a program of 0.5.0.
SET skaidb.compatibility_level = 11;
CREATE INDEX ON t USING brin ((100 / n), s);
INSERT INTO t (id, n, s) VALUES (0, 0, repeat('z', 20000));
DROP INDEX t_s_idx;
SELECT id FROM t WHERE s > 'y';
-- A new type changes how the entries are stored.
ALTER TABLE t ALTER f TYPE text;
UPDATE t SET f = s WHERE id = 0;
RESET skaidb.compatibility_level;
EXPLAIN (COSTS OFF) SELECT id FROM t WHERE f > 'y';
SELECT id FROM t WHERE f > 'y';
ALTER TABLE t ADD EXCLUDE USING gist (b WITH &&);
