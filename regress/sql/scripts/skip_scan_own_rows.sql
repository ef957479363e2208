-- Skip scans in a transaction whose writes add, move and hide rows of each key prefix.
CREATE TABLE so_t (a int, id int, c int, d text, r int, f int, PRIMARY KEY (a, id));
CREATE INDEX ON so_t (c);
CREATE INDEX ON so_t (d DESC, r DESC NULLS LAST);
CREATE FUNCTION so_add(low int, high int, width int) RETURNS void LANGUAGE sql AS $$
    INSERT INTO so_t SELECT abs(g) % width, g, nullif(abs(g) % (width + 1), 3), nullif(repeat('x', abs(g) % width), 'xx'),
        nullif(g / 40, 2), abs(g) % 13 FROM generate_series(low, high) g $$;
SELECT so_add(1, 6000, 6);
CREATE TABLE so_keys (k int PRIMARY KEY);
INSERT INTO so_keys SELECT generate_series(-1, 11);
ANALYZE so_t, so_keys;
CREATE FUNCTION so_answers() RETURNS TABLE (n bigint, rows bigint, digest text) LANGUAGE plpgsql AS $$
DECLARE query text;
BEGIN
    FOR query, n IN SELECT * FROM unnest(ARRAY[
        'SELECT k FROM so_keys WHERE EXISTS (SELECT FROM so_t WHERE c = k)',
        'SELECT k FROM so_keys WHERE NOT EXISTS (SELECT FROM so_t WHERE c = k)',
        'SELECT k FROM so_keys WHERE EXISTS (SELECT FROM so_t WHERE a = k AND f = 12)',
        'SELECT k FROM so_keys WHERE EXISTS (SELECT FROM so_t WHERE a = k AND id > k * 1000)',
        'SELECT k FROM so_keys WHERE k IN (SELECT c FROM so_t)',
        'SELECT DISTINCT c FROM so_t',
        'SELECT DISTINCT d FROM so_t',
        'SELECT DISTINCT c FROM so_t WHERE c IN (1, 2, 5, 8) OR c IS NULL',
        'SELECT DISTINCT ON (a) a, id, f FROM so_t ORDER BY a, id',
        'SELECT DISTINCT ON (a) a, id, f FROM so_t ORDER BY a DESC, id DESC',
        'SELECT DISTINCT ON (a) a, id FROM so_t WHERE a IN (0, 2, 3, 7) AND f > 9 ORDER BY a, id DESC',
        'SELECT DISTINCT ON (c) c, a, id FROM so_t WHERE c IN (0, 2, 4, 7) ORDER BY c DESC, a DESC, id DESC',
        'SELECT DISTINCT ON (c) c, a, id FROM so_t WHERE c BETWEEN 2 AND 7 AND f > 9 ORDER BY c, a, id',
        'SELECT DISTINCT ON (d) d, r, f, id FROM so_t ORDER BY d DESC, r DESC NULLS LAST, f, id',
        'SELECT DISTINCT ON (d) d, r, f, id FROM so_t ORDER BY d, r NULLS FIRST, f DESC, id',
        'SELECT a, min(id) FROM so_t GROUP BY a',
        'SELECT d, max(r) FROM so_t GROUP BY d',
        'SELECT count(DISTINCT c) FROM so_t',
        'SELECT * FROM (SELECT a, id, row_number() OVER (PARTITION BY a ORDER BY id DESC) n FROM so_t) s WHERE n <= 3',
        'SELECT * FROM (SELECT d, id, rank() OVER (PARTITION BY d ORDER BY r DESC NULLS LAST) n FROM so_t) s WHERE n <= 9',
        'SELECT a, id FROM so_t ORDER BY d DESC, r DESC NULLS LAST FETCH FIRST 9 ROWS WITH TIES',
        'SELECT k, array(SELECT id FROM so_t WHERE a = k AND id < 3000 ORDER BY id DESC LIMIT 2) FROM so_keys']) WITH ORDINALITY
    LOOP
        EXECUTE format('SELECT count(*), left(md5(string_agg(q::text, '' '' ORDER BY q::text)), 8) FROM (%s) q', query)
            INTO rows, digest;
        RETURN NEXT;
    END LOOP;
END $$;
CREATE VIEW so_all AS SELECT concat_ws(':', n, rows, digest) answer, (n - 1) / 6 line, n FROM so_answers();
CREATE VIEW so_lines AS SELECT line, string_agg(answer, ' ' ORDER BY n) answers FROM so_all GROUP BY line;
SELECT answers FROM so_lines ORDER BY line;
-- Own rows before and after the stored ones, and in prefixes of their own.
BEGIN;
SELECT so_add(-900, -1, 9);
SELECT answers FROM so_lines ORDER BY line;
SELECT so_add(6001, 6900, 8);
SELECT answers FROM so_lines ORDER BY line;
SAVEPOINT inserted;
DELETE FROM so_t WHERE c = 8 OR id < -500 OR a = 7 AND id > 0;
SELECT answers FROM so_lines ORDER BY line;
UPDATE so_t SET c = 10, d = 'y', r = -r WHERE c = 1;
SELECT answers FROM so_lines ORDER BY line;
ROLLBACK TO inserted;
SELECT answers FROM so_lines ORDER BY line;
DELETE FROM so_keys WHERE NOT EXISTS (SELECT FROM so_t WHERE c = k);
SELECT array_agg(k ORDER BY k) FROM so_keys;
ROLLBACK;
-- Hidden rows at both ends of each prefix, with few or no own rows in their place.
BEGIN;
DELETE FROM so_t WHERE id < 400 OR id > 5700;
SELECT answers FROM so_lines ORDER BY line;
INSERT INTO so_t VALUES (1, -1, 1, 'x', 149, 12), (3, 200, 2, NULL, 145, 0), (4, 5900, NULL, 'xxxx', NULL, 11);
SELECT answers FROM so_lines ORDER BY line;
DELETE FROM so_t WHERE c = 5 OR a = 2;
SELECT answers FROM so_lines ORDER BY line;
ROLLBACK;
-- Every stored row is replaced, in place or elsewhere.
BEGIN ISOLATION LEVEL REPEATABLE READ;
UPDATE so_t SET f = 12 - f;
SELECT answers FROM so_lines ORDER BY line;
UPDATE so_t SET c = c + 2, r = r % 50, id = id + 10000 WHERE id % 1000 < 700;
SELECT answers FROM so_lines ORDER BY line;
ROLLBACK;
BEGIN ISOLATION LEVEL SERIALIZABLE;
SELECT so_add(-300, -1, 9);
DELETE FROM so_t WHERE id BETWEEN 1 AND 400 OR c = 4;
SELECT answers FROM so_lines ORDER BY line;
COMMIT;
SELECT answers FROM so_lines ORDER BY line;
DROP VIEW so_lines, so_all;
DROP FUNCTION so_answers, so_add;
DROP TABLE so_t, so_keys;
