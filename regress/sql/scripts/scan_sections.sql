-- Scans that a node divides among its threads. The first rows are short, so they mispredict the size of a page.
\pset format unaligned
CREATE TABLE t (a int, b int, k int, price numeric, note text, PRIMARY KEY (a, b));
INSERT INTO t SELECT g / 4, g % 4, g * 37 % 6007, nullif(g % 97, 5) / 4.0,
    repeat('x', CASE WHEN g BETWEEN 3000 AND 4500 OR g > 21000 THEN 900 ELSE g % 3 END) FROM generate_series(0, 23999) g;
CREATE INDEX ON t (k);
CREATE TABLE wanted AS SELECT g * 6 + g % 5 AS v, g % 7 AS w FROM generate_series(0, 989) g;
DELETE FROM t WHERE a % 50 = 7;
ANALYZE t, wanted;
CREATE FUNCTION digest(query text, OUT n int, OUT sum bigint) LANGUAGE plpgsql AS $$
DECLARE r record;
BEGIN
    n := 0; sum := 0;
    FOR r IN EXECUTE query LOOP n := n + 1; sum := sum + hashtext(r::text); END LOOP;
END $$;
-- Extrapolated bounds, and aggregates in batches.
SELECT b, sum(price * (1 - price)), max(price * 2), count(price + k), length(max(note)) FROM t GROUP BY 1 ORDER BY 1;
SELECT sum(1 / (a - 5999)) FROM t;
SELECT * FROM digest('SELECT k, sum(price * b) FROM t GROUP BY 1');
SELECT * FROM digest('SELECT * FROM t WHERE b = 1');
SELECT w, sum(price * w) FROM t JOIN wanted ON v = k + 1 GROUP BY 1 ORDER BY 1;
SET enable_seqscan = off;
SELECT array_agg(v) AS list FROM wanted \gset
SELECT array_agg(g) AS dense FROM generate_series(600, 1500) g \gset
SELECT array_agg(g) AS late FROM generate_series(4700, 5700) g \gset
-- Ranges, with and without skipping.
SELECT q, i, d.* FROM unnest(ARRAY[
    'SELECT * FROM t WHERE a = ANY (%L)',
    'SELECT a, b, row_number() OVER (ORDER BY a, b), note FROM t WHERE a = ANY (%L)',
    'SELECT k, row_number() OVER (ORDER BY k, a, b), note FROM t WHERE k = ANY (%L)',
    'SELECT DISTINCT ON (a) * FROM t WHERE a = ANY (%L) AND price > 3 ORDER BY a, b',
    'SELECT * FROM unnest(%L::int[]) v, LATERAL (SELECT * FROM t WHERE a = v ORDER BY b LIMIT 3) x',
    'SELECT * FROM unnest(%L::int[]) v WHERE NOT EXISTS (SELECT FROM t WHERE k = v AND b = 2)',
    'SELECT * FROM t WHERE k = ANY (%L)']) q,
    unnest(ARRAY[:'list', :'dense', :'late']) WITH ORDINALITY l (list, i), digest(format(q, list)) d ORDER BY 1, 2;
-- Key lists.
SELECT top, d.* FROM generate_series(300, 1500, 300) top, digest('SELECT * FROM t WHERE k < ' || top) d ORDER BY 1;
SELECT count(*), sum(price * b), sum(k) FROM t WHERE k BETWEEN 100 AND 900;
SELECT * FROM digest('SELECT k, a FROM t WHERE k < 800');
SELECT a, b FROM t WHERE k < 800 ORDER BY price, a, b LIMIT 3;
RESET enable_seqscan;
CREATE TABLE label AS SELECT g % 4 AS b, repeat('x', g / 4) AS note, g AS w FROM generate_series(0, 11) g;
ANALYZE label;
SELECT w, sum(price * w) FROM t JOIN label USING (b, note) WHERE a = ANY (:'list') GROUP BY 1 ORDER BY 1;
SELECT * FROM digest(format('SELECT DISTINCT ON (k) * FROM t WHERE k = ANY (%L) ORDER BY k, a, b', :'list'));
SET enable_seqscan = off;
UPDATE t SET k = k + 400 WHERE k < 800;
SELECT count(*), sum(k) FROM t WHERE k < 900;
