-- Queries that gin indexes on arrays, jsonb and tsvector serve.
CREATE TABLE g (id int PRIMARY KEY, tags int[], nums numeric[], names text[], j jsonb, p jsonb, live bool);
INSERT INTO g VALUES
  (1, '{1,2,3}', '{1.0,2.50}', '{a,b}', '{"a": 1.0, "b": [1, {"c": "x"}], "s": "k"}', '{"a": {"b": 100}}', true),
  (2, '{2,2,NULL}', '{NaN}', '{""}', '["a", "k", 10, [null]]', '{"a": [{"b": 100.00}]}', true),
  (3, '{}', '{}', '{}', '"a"', '[]', false),
  (4, NULL, NULL, NULL, NULL, NULL, NULL),
  (5, '{{1,4},{5,6}}', '{1,0.00}', ARRAY[repeat('x', 60) || 'y', E'\x01'], '{"a": {}, "b": []}', 'true', true),
  (6, '{NULL}', '{100}', ARRAY[repeat('x', 60) || 'z'], '{"": null, "q\"": false}', '{"a": {"b": 1}}', false);
CREATE INDEX ON g USING gin (tags, nums, names);
CREATE INDEX ON g USING gin (j);
CREATE INDEX ON g USING gin (p jsonb_path_ops);
CREATE INDEX ON g USING gin ((j -> 'b')) WHERE live;
SELECT id FROM g WHERE tags @> '{1}' ORDER BY id;
SELECT id FROM g WHERE tags @> '{}' ORDER BY id;
SELECT id FROM g WHERE tags @> '{NULL}' ORDER BY id;
SELECT id FROM g WHERE '{2,3}' <@ tags ORDER BY id;
SELECT id FROM g WHERE tags <@ '{1,2,3,NULL}' ORDER BY id;
SELECT id FROM g WHERE tags <@ '{}' ORDER BY id;
SELECT id FROM g WHERE tags && '{3,6,NULL}' ORDER BY id;
SELECT id FROM g WHERE tags && '{}' ORDER BY id;
SELECT id FROM g WHERE NOT tags && '{1}' ORDER BY id;
SELECT id FROM g WHERE tags @> '{3}' OR id = 4 ORDER BY id;
SELECT id FROM g WHERE tags @> '{1}' AND nums @> '{0}' OR names @> '{""}' ORDER BY id;
SELECT id FROM g WHERE nums && '{1.000,NaN}' AND id > 1 ORDER BY id DESC;
SELECT id FROM g WHERE names @> ARRAY[repeat('x', 60) || 'z'] ORDER BY id;
SELECT id FROM g WHERE names && ARRAY[E'\x01', 'b'] ORDER BY id;
SELECT count(*) FROM g WHERE tags && (SELECT array_agg(i) FROM generate_series(3, 3000) i);
SELECT id FROM g WHERE j @> '{"a": 1}' ORDER BY id;
SELECT id FROM g WHERE j @> '{"b": [{"c": "x"}], "s": "k"}' ORDER BY id;
SELECT id FROM g WHERE j @> '"a"' ORDER BY id;
SELECT id FROM g WHERE j @> '[10.0, [null]]' ORDER BY id;
SELECT id FROM g WHERE j @> '{"b": []}' ORDER BY id;
SELECT id FROM g WHERE j <@ '["a", "b"]' ORDER BY id;
SELECT id FROM g WHERE j ? 'a' ORDER BY id;
SELECT id FROM g WHERE j ? 'k' ORDER BY id;
SELECT id FROM g WHERE j ?| ARRAY['q"', 's', NULL] ORDER BY id;
SELECT id FROM g WHERE j ?& ARRAY['a', 'b', NULL] ORDER BY id;
SELECT id FROM g WHERE j ?& '{}' ORDER BY id;
SELECT id FROM g WHERE p @> '{"a": {"b": 1e2}}' OR p @> '{"a": [{"b": 100}]}' ORDER BY id;
SELECT id FROM g WHERE p ? 'a' ORDER BY id;
SELECT id FROM g WHERE j -> 'b' @> '[1]' AND live ORDER BY id;
PREPARE q(int[]) AS SELECT id FROM g WHERE tags @> $1 ORDER BY id;
EXECUTE q('{2}');
EXECUTE q(NULL);
-- Changes, also the transaction's own.
BEGIN;
UPDATE g SET tags = '{7,2}' WHERE tags @> '{3}';
INSERT INTO g (id, tags) VALUES (7, '{7}');
DELETE FROM g WHERE tags && '{5}';
SELECT id FROM g WHERE tags && '{7,1}' ORDER BY id;
COMMIT;
SELECT id FROM g WHERE tags && '{7,1}' ORDER BY id;
BEGIN ISOLATION LEVEL SERIALIZABLE;
UPDATE g SET id = id + 10 WHERE tags @> '{7}';
COMMIT;
REINDEX TABLE g;
SELECT id FROM g WHERE tags @> '{7}' ORDER BY id;
ALTER TABLE g ALTER tags TYPE bigint[];
SELECT id FROM g WHERE tags @> '{2}' ORDER BY id;
CREATE TABLE d (id int PRIMARY KEY, body text);
INSERT INTO d VALUES (1, 'The disks failed'), (2, 'a failing test'), (3, 'diskless nodes'), (4, ''), (5, NULL);
CREATE INDEX ON d USING gin (to_tsvector('english', body));
SELECT id FROM d WHERE to_tsvector('english', body) @@ to_tsquery('english', 'fail') ORDER BY id;
SELECT id FROM d WHERE to_tsquery('english', 'disk:* & !fail') @@ to_tsvector('english', body) ORDER BY id;
SELECT id FROM d WHERE to_tsvector('english', body) @@ to_tsquery('english', '!fail') ORDER BY id;
SELECT id FROM d WHERE to_tsvector('english', body) @@ to_tsquery('english', 'fail <-> test | node') ORDER BY id;
SELECT id, q FROM d, to_tsquery('english', 'fail') q WHERE to_tsvector('english', body) @@ q ORDER BY id LIMIT 1;
SELECT q, id FROM to_tsquery('english', 'node') q JOIN d ON to_tsvector('english', body) @@ q ORDER BY id;
SELECT q, r, count(*) FROM to_tsquery('english', 'a | cat') q, to_tsquery('english', NULL) r, d GROUP BY q, r;
SELECT x.id, q FROM d x LEFT JOIN (d CROSS JOIN to_tsquery('english', 'cat') q) ON x.id = d.id + 4 ORDER BY x.id;
SELECT id, (SELECT count(*) FROM d, plainto_tsquery('english', x.body) q WHERE to_tsvector('english', body) @@ q) FROM d x WHERE id < 3 ORDER BY id;
SELECT id, n FROM d, to_tsquery('english', 'test') q, LATERAL (SELECT numnode(q) + id AS n) l WHERE id < 3 ORDER BY id;
-- An expression that fails refuses the row, or the index.
CREATE TABLE e (id int PRIMARY KEY, t text);
INSERT INTO e VALUES (1, '{');
CREATE INDEX ON e USING gin (string_to_array((1 / (length(t) - 1))::text, ','));
DELETE FROM e;
CREATE INDEX ON e USING gin (string_to_array((1 / (length(t) - 1))::text, ','));
INSERT INTO e VALUES (1, '{');
-- A row with very many terms.
CREATE TABLE big (id int PRIMARY KEY, tags int[]);
CREATE INDEX ON big USING gin (tags);
INSERT INTO big SELECT 1, array_agg(i) FROM generate_series(1, 100001) i;
INSERT INTO big VALUES (2, '{0,5}');
SELECT id FROM big WHERE tags @> '{5}' ORDER BY id;
SELECT id FROM big WHERE tags @> '{0}' ORDER BY id;
CREATE TEMP TABLE tmp (tags int[]);
CREATE INDEX ON tmp USING gin (tags);
INSERT INTO tmp VALUES ('{1}'), ('{2}');
SELECT * FROM tmp WHERE tags @> '{2}';
