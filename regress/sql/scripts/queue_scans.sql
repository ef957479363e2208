-- A table used as a queue: claims with SKIP LOCKED, and reads after its head,
-- its tail or all of it was deleted.
CREATE TABLE job (id int PRIMARY KEY, due int NOT NULL, state text NOT NULL);
CREATE INDEX ON job (due);
INSERT INTO job
SELECT g, 3001 - g, CASE WHEN g % 700 = 0 THEN 'ready' ELSE 'held' END FROM generate_series(1, 3000) g;

-- Claims of one row, of more than the first page holds, and of rare rows.
SELECT id FROM job ORDER BY due LIMIT 1 FOR UPDATE SKIP LOCKED;
SELECT count(*), count(DISTINCT id), min(id), max(id)
FROM (SELECT id FROM job ORDER BY due LIMIT 900 FOR UPDATE SKIP LOCKED) c;
SELECT id FROM job WHERE state = 'ready' ORDER BY due LIMIT 3 FOR UPDATE SKIP LOCKED;
SELECT id FROM job WHERE state = 'ready' ORDER BY id LIMIT 9 FOR UPDATE SKIP LOCKED;
SELECT count(*), count(DISTINCT id) FROM (SELECT id FROM job WHERE due < 500 LIMIT 600 FOR UPDATE SKIP LOCKED) c;

-- A claim as an array.
WITH u AS (
    UPDATE job SET state = 'running'
    WHERE id = ANY (ARRAY(SELECT id FROM job WHERE state = 'ready' ORDER BY id LIMIT 2 FOR UPDATE SKIP LOCKED))
    RETURNING id)
SELECT id FROM u ORDER BY id;
SELECT count(*) FROM job WHERE id = ANY (ARRAY(SELECT id FROM job WHERE state = 'lost'));
SELECT id FROM job WHERE id = ANY (ARRAY(SELECT nullif(g, 2) FROM generate_series(1, 3) g)) ORDER BY id;

-- Each read is made twice: the first one finds the deleted rows.
DELETE FROM job WHERE id <= 1200 OR id > 2000;
SELECT min(id), max(id), min(due), max(due) FROM job;
SELECT min(id), max(id), min(due), max(due) FROM job;
INSERT INTO job VALUES (600, 1, 'ready'), (2600, 9000, 'ready');
SELECT id FROM job ORDER BY id LIMIT 2;
SELECT id FROM job ORDER BY id DESC LIMIT 2;
SELECT count(*) FROM job;
DELETE FROM job;
SELECT min(id), max(id) FROM job;
SELECT count(*), sum(id) FROM job;
INSERT INTO job VALUES (1, 1, 'ready'), (1500, 2, 'ready'), (4000, 3, 'ready');
SELECT id FROM job ORDER BY id;
SELECT id FROM job ORDER BY id DESC;
SELECT count(*) FROM job;
DROP TABLE job;
