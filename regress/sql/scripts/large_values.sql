-- Values that are compressed in their rows or stored in chunks.
CREATE TABLE lv_noise AS SELECT seed, string_agg(md5(seed || ':' || i), '' ORDER BY i) AS s
    FROM generate_series(1, 11) seed, generate_series(1, 5000) i GROUP BY seed;
CREATE TABLE lv (id int PRIMARY KEY, hits int CHECK (hits >= 0), t text, b bytea,
    j jsonb, a int[]);
INSERT INTO lv VALUES (1, 0, 'small', '\x01', '{}', '{1}'),
    (2, 0, repeat('ab', 50000), NULL, NULL, NULL),
    (3, 0, (SELECT left(s, 160000) FROM lv_noise WHERE seed = 3), (SELECT left(s, 32000) FROM lv_noise WHERE seed = 4)::bytea,
     jsonb_build_object('k', (SELECT left(s, 32000) FROM lv_noise WHERE seed = 5)), ARRAY(SELECT generate_series(1, 20000))),
    (4, 0, repeat((SELECT left(s, 3200) FROM lv_noise WHERE seed = 6), 1000), NULL, NULL, NULL);
CREATE VIEW lv_sums AS SELECT id, hits, length(t) AS n, md5(t) AS t, md5(b) AS b,
    md5(j ->> 'k') AS j, a[20000] AS a FROM lv;
SELECT * FROM lv_sums ORDER BY id;
SELECT count(*) FROM lv;
SELECT id FROM lv ORDER BY id DESC;

-- Filters and aggregates see the values.
SELECT id FROM lv WHERE t LIKE '%' || md5('3:4000') || '%';
SELECT id FROM lv WHERE length(t) > 100000 ORDER BY id;
SELECT count(*), sum(length(t)), max(md5(b)) FROM lv WHERE hits = 0;
SELECT id FROM lv ORDER BY length(t) DESC LIMIT 2;

-- An UPDATE keeps the values that it does not assign.
UPDATE lv SET hits = hits + 1;
UPDATE lv SET hits = hits + 1 WHERE id = 3;
UPDATE lv SET hits = (SELECT length(lv.t) + 0 * g FROM generate_series(1, 1) g) WHERE id = 4;
UPDATE lv SET hits = hits + 1 WHERE id = 3 RETURNING md5(lv::text);
UPDATE lv SET hits = hits + 1 WHERE id = 3 AND EXISTS (SELECT WHERE length(t) > 9);
UPDATE lv SET b = NULL, t = t || 'x' WHERE id = 3 RETURNING length(t);
UPDATE lv SET id = 13 WHERE id = 3;
UPDATE lv SET hits = s.n FROM (VALUES (13, 7)) s (id, n) WHERE lv.id = s.id;
SELECT * FROM lv_sums ORDER BY id;
INSERT INTO lv (id, hits, t) VALUES (13, 0, (SELECT left(s, 32000) FROM lv_noise WHERE seed = 7));
INSERT INTO lv (id, hits, t) VALUES (13, 0, (SELECT left(s, 32000) FROM lv_noise WHERE seed = 7)), (1, 0, (SELECT left(s, 32000) FROM lv_noise WHERE seed = 8))
    ON CONFLICT (id) DO UPDATE SET t = excluded.t;
INSERT INTO lv (id, hits) VALUES (13, 9) ON CONFLICT (id) DO UPDATE SET hits = excluded.hits;
SELECT * FROM lv_sums ORDER BY id;

-- A transaction sees its own values, and savepoints undo them.
BEGIN;
UPDATE lv SET hits = 20 WHERE id = 13;
SELECT * FROM lv_sums WHERE id = 13;
SAVEPOINT s;
UPDATE lv SET t = (SELECT left(s, 64000) FROM lv_noise WHERE seed = 9) WHERE id = 13;
DELETE FROM lv WHERE id = 1;
SELECT * FROM lv_sums ORDER BY id;
ROLLBACK TO s;
UPDATE lv SET hits = 21 WHERE id = 13;
INSERT INTO lv (id, t) VALUES (5, (SELECT left(s, 32000) FROM lv_noise WHERE seed = 10));
COMMIT;
SELECT * FROM lv_sums ORDER BY id;

-- Indexes.
CREATE INDEX lv_start ON lv (left(t, 8));
CREATE UNIQUE INDEX lv_md5 ON lv (md5(t));
CREATE INDEX lv_long ON lv (hits) WHERE length(t) > 30000;
SET enable_seqscan = off;
SELECT id FROM lv WHERE left(t, 8) = left(md5('7:1'), 8);
UPDATE lv SET t = (SELECT left(s, 32000) FROM lv_noise WHERE seed = 11) WHERE id = 13;
SELECT id FROM lv WHERE left(t, 8) = left(md5('7:1'), 8);
SELECT id FROM lv WHERE left(t, 8) = left(md5('11:1'), 8);
SELECT id FROM lv WHERE hits = 21 AND length(t) > 30000;
INSERT INTO lv (id, t) VALUES (6, (SELECT left(s, 32000) FROM lv_noise WHERE seed = 11));
DELETE FROM lv WHERE id = 13;
SELECT id FROM lv WHERE left(t, 8) = left(md5('11:1'), 8);
RESET enable_seqscan;

-- Copies and rewrites.
DROP VIEW lv_sums;
ALTER TABLE lv ALTER hits TYPE numeric USING hits + 0.5;
CREATE TABLE lv_copy AS SELECT * FROM lv;
CREATE TEMP TABLE lv_temp AS SELECT * FROM lv;
SELECT id, hits, md5(t) FROM lv_copy JOIN lv_temp USING (id, hits, t) ORDER BY id;
DELETE FROM lv_copy WHERE id > 1 RETURNING id > 1, length(t) > 0;
SELECT count(*) FROM lv_copy;

-- The controls of PostgreSQL change no result.
CREATE TABLE lv_set (id int PRIMARY KEY, p text, m text, e text)
    WITH (toast_tuple_target = 128);
ALTER TABLE lv_set ALTER m SET STORAGE MAIN, ALTER e SET STORAGE EXTERNAL;
INSERT INTO lv_set VALUES (1, (SELECT left(s, 3200) FROM lv_noise WHERE seed = 1), repeat('m', 9000), repeat('e', 9000));
SELECT md5(p), md5(m), md5(e) FROM lv_set;
-- An index that is newer than the transaction's update of other columns.
CREATE TABLE lv_late (id int PRIMARY KEY, n int, s text);
INSERT INTO lv_late SELECT seed, 0, s FROM lv_noise WHERE seed < 3;
BEGIN;
UPDATE lv_late SET n = 1;
CREATE INDEX ON lv_late (left(s, 4));
SAVEPOINT before_change;
UPDATE lv_late SET s = 'short' WHERE id = 1;
SELECT id FROM lv_late WHERE left(s, 4) = 'shor';
ROLLBACK TO before_change;
SELECT id, n FROM lv_late WHERE left(s, 4) = left(md5('1:1'), 4);
COMMIT;
DROP TABLE lv_late;
DROP TABLE lv, lv_copy, lv_temp, lv_set, lv_noise;
