-- skaidb: searches by hnsw and ivfflat indexes, compared with exact ones.
CREATE EXTENSION vector;
CREATE FUNCTION embedding(n int) RETURNS vector LANGUAGE sql IMMUTABLE RETURN
  ARRAY(SELECT sin(n % 7 * 40 + i * i) + sin(n * (i + 1.37) * i) / 2 FROM generate_series(1, 12) i)::vector;
CREATE TABLE doc (id int PRIMARY KEY, kind int, v vector(12), note text);
CREATE INDEX by_angle ON doc USING hnsw (v vector_cosine_ops);
INSERT INTO doc SELECT n, n % 50, embedding(n) FROM generate_series(1, 900) n;
INSERT INTO doc VALUES (901, 77, NULL), (902, 77, array_fill(0, '{12}')), (903, 77, embedding(3) * array_fill(1e12, '{12}')::vector);
CREATE INDEX by_line ON doc USING ivfflat (v);
CREATE INDEX by_product ON doc USING hnsw ((v::halfvec(12)) halfvec_ip_ops) WHERE kind < 25;
CREATE INDEX by_blocks ON doc USING hnsw (v vector_l1_ops);
SET hnsw.ef_search = 1000;
SET ivfflat.probes = 1000;

CREATE TABLE search (name text, sql text);
INSERT INTO search VALUES
  ('angle', 'SELECT id FROM doc ORDER BY v <=> $1, id LIMIT 5'),
  ('line', 'SELECT id FROM doc ORDER BY $1 <-> v LIMIT 5 OFFSET 2'),
  ('product', 'SELECT id FROM doc WHERE kind < 20 ORDER BY v::halfvec(12) <#> $1::halfvec(12), id LIMIT 5'),
  ('outside the predicate', 'SELECT id FROM doc WHERE kind < 30 ORDER BY v::halfvec(12) <#> $1::halfvec(12), id LIMIT 5'),
  ('filter', 'SELECT id FROM doc WHERE kind % 10 = 3 ORDER BY v <-> $1 LIMIT 5'),
  ('rare filter', 'SELECT id FROM doc WHERE kind = 3 ORDER BY v <-> $1 LIMIT 15'),
  ('NULL and NaN', 'SELECT id FROM doc WHERE kind = 77 ORDER BY v <=> $1 LIMIT 5'),
  ('key range', 'SELECT id FROM doc WHERE id BETWEEN 100 AND 700 ORDER BY v <-> $1 LIMIT 5'),
  ('ties', 'SELECT count(*) FROM (SELECT FROM doc ORDER BY v <=> $1 FETCH FIRST 3 ROWS WITH TIES) s'),
  ('scalar subquery', 'SELECT id FROM doc ORDER BY v <-> (SELECT v FROM doc ORDER BY id LIMIT 1) LIMIT 5'),
  ('join', 'SELECT d.id FROM doc d LEFT JOIN doc e ON e.id = d.kind ORDER BY d.v <-> $1 LIMIT 5'),
  ('inner join', 'SELECT d.id FROM doc d JOIN doc e ON e.id = d.kind WHERE e.note IS NULL ORDER BY d.v <-> $1 LIMIT 2'),
  ('function', 'SELECT id FROM doc ORDER BY v <-> embedding(5) LIMIT 5'),
  ('window', 'SELECT id, rank() OVER (ORDER BY v <-> $1) FROM doc ORDER BY v <-> $1 LIMIT 5'),
  ('locked', 'SELECT id FROM doc ORDER BY v <-> $1 LIMIT 5 FOR UPDATE'),
  ('farthest', 'SELECT id FROM doc ORDER BY v <-> $1 DESC LIMIT 5'),
  ('blocks', 'SELECT id FROM doc ORDER BY v <+> $1 LIMIT 5');
CREATE FUNCTION answer(sql text, n int, indexed bool) RETURNS text LANGUAGE plpgsql AS $$
DECLARE result text;
BEGIN
  PERFORM set_config('enable_indexscan', indexed::text, false);
  EXECUTE format('SELECT string_agg(s::text, '''') FROM (%s) s', sql) INTO result USING embedding(n);
  RESET enable_indexscan;
  RETURN result;
END $$;
CREATE FUNCTION index_of(sql text) RETURNS text LANGUAGE plpgsql AS $$
DECLARE line text;
BEGIN
  FOR line IN EXECUTE 'EXPLAIN ' || replace(sql, '$1', quote_literal(embedding(1))) LOOP
    IF line ~ 'using by_' THEN RETURN substring(line FROM 'by_\w+'); END IF;
  END LOOP;
  RETURN NULL;
END $$;
CREATE VIEW wrong AS SELECT name, n FROM search, (VALUES (3), (1000)) q (n)
  WHERE answer(sql, n, true) IS DISTINCT FROM answer(sql, n, false);
SELECT name, index_of(sql), answer(sql, 1000, true) FROM search ORDER BY name;
TABLE wrong;

-- A transaction sees its own writes, and a rollback takes them back.
BEGIN;
DELETE FROM doc WHERE id IN (SELECT id FROM doc ORDER BY v <-> embedding(1000) LIMIT 8);
UPDATE doc SET v = embedding(1000) WHERE id = 13;
INSERT INTO doc VALUES (1001, 3, embedding(1007));
SELECT id FROM doc ORDER BY v <=> embedding(1000) LIMIT 1;
TABLE wrong;
ROLLBACK;
UPDATE doc SET v = embedding(id + 2000) WHERE id % 2 = 0;
DELETE FROM doc WHERE id % 9 = 0;
UPDATE doc SET note = (SELECT string_agg(md5(i::text), '') FROM generate_series(1, 400) i) WHERE id % 100 = 1;
TABLE wrong;

-- The index never changes an error.
SELECT id FROM doc ORDER BY v <-> '[1,2]' LIMIT 1;
SELECT count(*) FROM (SELECT FROM doc ORDER BY v <=> array_fill(0, '{12}')::vector LIMIT 3) s;
SELECT count(*) FROM (SELECT FROM doc ORDER BY v <=> NULL LIMIT 3) s;
REINDEX TABLE doc;
TRUNCATE doc;
INSERT INTO doc VALUES (1, 1, embedding(1));
SELECT id FROM doc ORDER BY v <-> embedding(1000) LIMIT 3;

CREATE TABLE part (id int, v vector(12)) PARTITION BY HASH (id);
CREATE TABLE part0 PARTITION OF part FOR VALUES WITH (MODULUS 2, REMAINDER 0);
CREATE INDEX ON part USING hnsw (v vector_l2_ops);
CREATE TABLE part1 PARTITION OF part FOR VALUES WITH (MODULUS 2, REMAINDER 1);
INSERT INTO part SELECT n, embedding(n) FROM generate_series(1, 100) n;
EXPLAIN (COSTS OFF) SELECT id FROM part ORDER BY v <-> '[1,2,3,4,5,6,7,8,9,0,1,2]' LIMIT 3;
SELECT id FROM part ORDER BY v <-> embedding(42) LIMIT 1;
-- A call with constant arguments that fails during planning fails the statement.
CREATE FUNCTION broken(n int) RETURNS vector LANGUAGE sql IMMUTABLE RETURN ARRAY(SELECT 1 / n + i * n FROM generate_series(1, 12) i)::vector;
SELECT id FROM part0 ORDER BY v <-> broken(0) LIMIT 1;
CREATE TEMP TABLE scratch AS TABLE part;
CREATE INDEX ON scratch USING hnsw (v vector_l2_ops);
SELECT id FROM scratch ORDER BY v <-> embedding(42) LIMIT 1;

-- Without a small LIMIT, the nodes send distances in place of vectors.
EXPLAIN (COSTS OFF) SELECT id FROM part ORDER BY v <-> '[1,2,3,4,5,6,7,8,9,0,1,2]' LIMIT 3000;
CREATE VIEW ranking AS
  SELECT id, (SELECT count(*) FROM doc WHERE doc.id = p.id), 1 - (v <=> embedding(7)) AS likeness FROM part1 p ORDER BY v <-> embedding(7);
BEGIN;
UPDATE part SET v = embedding(7) WHERE id = (SELECT max(id) FROM part1);
DELETE FROM part WHERE id = 1;
SELECT md5(string_agg(r::text, '')) AS at_nodes FROM ranking r \gset
SET LOCAL skaidb.pushdown = off;
SELECT md5(string_agg(r::text, '')) = :'at_nodes' AS same FROM ranking r;
ROLLBACK;

-- The index of a filter wins only if it leaves few rows.
CREATE TABLE spot (id int PRIMARY KEY, owner int, v vector(2));
INSERT INTO spot SELECT n, greatest(n % 400 - 200, 0), ARRAY[sin(n), cos(3 * n)] FROM generate_series(1, 4000) n;
CREATE INDEX by_owner ON spot (owner);
CREATE INDEX by_place ON spot USING hnsw (v vector_l2_ops);
ANALYZE spot;
SET enable_seqscan = off;
SELECT owner, index_of(format('SELECT id FROM spot WHERE owner = %s ORDER BY v <-> ''[1,1]'' LIMIT 5', owner))
  FROM (VALUES (0), (7)) t (owner);
