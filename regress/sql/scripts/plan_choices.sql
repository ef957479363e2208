-- skaidb
-- Choices of the planner, and what EXPLAIN shows of them.
\pset format unaligned
\pset tuples_only on
CREATE EXTENSION btree_gist;
CREATE TABLE stay (id int PRIMARY KEY, room int, since int, until int, note text);
INSERT INTO stay SELECT g, g % 20, g, g + g % 7, 'word' || g % 1500 FROM generate_series(1, 6000) g;
CREATE INDEX stay_since ON stay (since);
CREATE INDEX stay_span ON stay USING gist (room, int4range(since, until));
CREATE INDEX stay_words ON stay USING gin (to_tsvector('simple', note));
CREATE INDEX stay_late ON stay USING gist (int8range(since + 3, until)) WHERE until - since > 2;
CREATE INDEX stay_most ON stay (until) WHERE room > 1;
CREATE TABLE room AS SELECT g AS id, 'r' || g % 3 AS wing FROM generate_series(0, 19) g;
CREATE TABLE fee (id int PRIMARY KEY, stay int, kind int) PARTITION BY HASH (id);
CREATE TABLE fee0 PARTITION OF fee FOR VALUES WITH (MODULUS 2, REMAINDER 0);
CREATE TABLE fee1 PARTITION OF fee FOR VALUES WITH (MODULUS 2, REMAINDER 1);
INSERT INTO fee SELECT g, g % 100 * 2, g % 17 FROM generate_series(1, 12000) g;
CREATE INDEX ON fee (stay);
ANALYZE;
-- Returns the parts of the executed plan that match a pattern.
CREATE FUNCTION shown(pattern text, query text, OUT parts text) LANGUAGE plpgsql AS $$
DECLARE
    line text;
BEGIN
    FOR line IN EXECUTE 'EXPLAIN ANALYZE ' || query LOOP
        parts := nullif(concat_ws('; ', parts, substring(regexp_replace(line, ' +\(cost=\S+', '') FROM pattern)), '');
    END LOOP;
END $$;
-- OFFSET computes the outputs that may fail.
SELECT 1 / (id - 2) FROM stay ORDER BY id OFFSET 5000 LIMIT 1;
SELECT 1 / (id - 2) FROM stay ORDER BY since OFFSET 5999;
SELECT 1 / (id - 2), * FROM stay ORDER BY until OFFSET 5000 LIMIT 1;
SELECT (SELECT id FROM room WHERE s.id = 2) FROM stay s ORDER BY s.id OFFSET 5000 LIMIT 1;
SELECT 1 / (b.id - 2) FROM stay a LEFT JOIN stay b ON b.id = a.since ORDER BY a.id OFFSET 9 LIMIT 1;
SELECT x FROM (SELECT id, 1 / (id - 2) AS x FROM stay) s ORDER BY id OFFSET 5000 LIMIT 1;
SELECT shown('Rows Skipped.*', 'SELECT *, lower(note), room > 3 FROM stay ORDER BY id OFFSET 5000 LIMIT 1');
-- Joins use expression indexes. A partial one must not be computed for other rows.
CREATE VIEW joins AS SELECT 'SELECT count(*), sum(b.id) FROM stay a JOIN stay b ON ' || c || ' WHERE a.id ' || w AS query
    FROM (VALUES (1, 'int4range(a.since, a.until) && int4range(b.since, b.until)'),
        (2, 'a.room = b.room AND int4range(b.since, b.until) @> a.since'),
        (3, $$to_tsvector('simple', b.note) @@ plainto_tsquery('simple', a.note)$$),
        (4, 'b.until - b.since > 2 AND int8range(b.since + 3, b.until) @> a.id::bigint')) v (n, c),
        (VALUES ('= 55'), ('BETWEEN 50 AND 61')) u (w) ORDER BY n, w;
SELECT shown('Lookup Join|Inverted Index Scan using \w+', query) FROM joins;
\set ECHO none
SELECT query FROM joins \gexec
SET enable_bitmapscan = off;
SELECT query FROM joins \gexec
RESET enable_bitmapscan;
\set ECHO all
-- The order of the primary key needs an index scan.
SET enable_indexscan = off;
SELECT shown('\w+ Scan', q) FROM unnest(ARRAY['SELECT * FROM stay ORDER BY id LIMIT 100', 'SELECT max(id) FROM stay',
    'SELECT * FROM stay WHERE id > 5 ORDER BY id DESC', 'SELECT * FROM fee ORDER BY id LIMIT 3']) q;
SELECT id FROM fee ORDER BY id DESC LIMIT 3;
RESET enable_indexscan;
-- Few outer rows look up their values in the subquery of IN.
SELECT shown('Semi Join|SubPlan', 'SELECT id FROM stay WHERE since < 3 AND id IN (SELECT stay FROM fee WHERE kind % 17 = 3)');
SELECT shown('Semi Join|Skip Scan', 'SELECT id FROM stay WHERE since < 7 AND 6 / (id - 3) > 0 AND id IN (SELECT stay FROM fee)');
SELECT id FROM stay WHERE since < 7 AND 6 / (id - 3) > 0 AND id IN (SELECT stay FROM fee) ORDER BY 1;
SELECT id FROM stay WHERE since < 7 AND id NOT IN (SELECT stay FROM fee WHERE stay IS NOT NULL) ORDER BY 1;
-- A partial index with most rows is no better than a full scan.
SELECT shown('\w+ Scan', $$SELECT * FROM stay WHERE room > 1 AND note = 'word7' FOR UPDATE$$);
-- Estimates.
SELECT shown('Limit rows=\d+', 'SELECT min(id), max(since) FROM stay');
SELECT shown('Partial \w+ rows=\d+', 'SELECT room, sum(until) FROM stay GROUP BY 1');
CREATE FUNCTION cheaper_than_input(query text) RETURNS SETOF text LANGUAGE plpgsql AS $$
DECLARE
    plan json;
BEGIN
    EXECUTE 'EXPLAIN (FORMAT JSON) ' || query INTO plan;
    RETURN QUERY SELECT jsonb_path_query_array(plan::jsonb,
        'strict $.** ? (@."Total Cost" < @.Plans[*]."Total Cost")."Node Type"')::text;
END $$;
SELECT cheaper_than_input('SELECT wing, sum(until * r.id) FROM stay s JOIN room r ON r.id = s.room GROUP BY 1');
SELECT cheaper_than_input('SELECT wing, sum(until) FROM stay s JOIN room r ON r.id = s.room GROUP BY 1');
SELECT cheaper_than_input('SELECT * FROM stay LIMIT 1');
-- Conditions. Only computed lists are shortened.
SELECT shown('Index Cond.*', 'SELECT * FROM stay WHERE (since, id) < (90, 5) ORDER BY since DESC, id DESC LIMIT 9');
SELECT shown('IN \(.*?\)', 'SELECT (SELECT sum(until) FROM stay WHERE since = s.id) FROM stay s ORDER BY id LIMIT 20');
SELECT shown('OR \d+ more', 'SELECT b.note FROM stay a JOIN stay b ON b.id BETWEEN a.id AND a.until WHERE a.id < 13');
SELECT shown('^ *(Filter.*)', $$SELECT * FROM room WHERE id::bigint IN (1, 2, 3, 4, 5, 6) AND wing = ANY ('{a,b,c,d,e,f}')$$);
SELECT shown('^ *(Filter.*)', $$SELECT * FROM room WHERE id < 1 OR id > 9 OR wing < 'a' OR wing > 'x' OR id = 5$$);
