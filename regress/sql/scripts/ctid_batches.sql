-- Changes in batches, whose lookups by ctid reuse the rows of their subquery.
CREATE TABLE job (id int PRIMARY KEY, at int, code int UNIQUE, body text);
INSERT INTO job SELECT g, g, g, md5(g::text) FROM generate_series(1, 6000) g;
CREATE VIEW total AS SELECT count(*), min(id), max(id), sum(at) AS at, sum(length(body)) AS bytes FROM job;
DELETE FROM job WHERE ctid = ANY (ARRAY(SELECT ctid FROM job WHERE at > 0 ORDER BY id LIMIT 1100));
DELETE FROM job WHERE ctid IN (SELECT ctid FROM job ORDER BY at DESC LIMIT 1100) AND id % 2 = 0;
DELETE FROM job j USING (SELECT ctid FROM job ORDER BY body LIMIT 50) d WHERE j.ctid = d.ctid;
WITH d AS (SELECT ctid FROM job ORDER BY id LIMIT 3 FOR UPDATE SKIP LOCKED),
  gone AS (DELETE FROM job j USING d WHERE j.ctid = d.ctid RETURNING j.*)
SELECT * FROM gone ORDER BY id;
SELECT * FROM total;
-- The unique values of deleted rows are free, and other columns are kept.
INSERT INTO job VALUES (1, 1, 1, 'again');
UPDATE job SET at = -at WHERE ctid IN (SELECT ctid FROM job WHERE at > 1 ORDER BY id LIMIT 1500);
UPDATE job SET at = at + code WHERE ctid IN (SELECT ctid FROM job WHERE at < -2000);
UPDATE job SET code = -code WHERE ctid IN (SELECT ctid FROM job ORDER BY code LIMIT 1) RETURNING *;
SELECT * FROM total;
-- Two scans that read different columns.
UPDATE job SET at = length(body) WHERE ctid IN
  ((SELECT ctid FROM job WHERE at > 0 ORDER BY id LIMIT 5) UNION ALL (SELECT ctid FROM job WHERE body LIKE 'ab%'));
SELECT * FROM total;
-- The transaction's own writes, and values of versions that it has replaced.
BEGIN;
CREATE TEMP TABLE old AS SELECT ctid AS t FROM job WHERE id > 4000;
UPDATE job SET body = 'own' WHERE id BETWEEN 4001 AND 4100;
DELETE FROM job WHERE id BETWEEN 4101 AND 4110;
UPDATE job SET at = 7 WHERE ctid = ANY (ARRAY(SELECT t FROM old));
SELECT body = 'own' AS own, at = 7 AS changed, count(*) FROM job WHERE id > 4000 GROUP BY 1, 2 ORDER BY 1, 2;
UPDATE job SET at = 8 WHERE ctid = ANY (ARRAY(SELECT t FROM old UNION ALL SELECT ctid FROM job WHERE id > 3000));
DELETE FROM job WHERE ctid IN (SELECT ctid FROM job WHERE at = 8 ORDER BY id LIMIT 1200);
COMMIT;
SELECT * FROM total;
BEGIN ISOLATION LEVEL SERIALIZABLE;
DELETE FROM job WHERE ctid IN (SELECT ctid FROM job ORDER BY id LIMIT 1100);
COMMIT;
SELECT * FROM total;

-- Large values, and more rows than a statement retains.
CREATE TABLE wide (id numeric PRIMARY KEY, n int, body text);
INSERT INTO wide SELECT g + 0.50, 0, repeat('x', 1500) FROM generate_series(1, 4000) g;
INSERT INTO wide VALUES (0.10, 0, repeat('large', 600000));
UPDATE wide SET n = 1 WHERE ctid IN (SELECT ctid FROM wide WHERE n = 0 LIMIT 5000);
SELECT n, count(*), sum(length(body)) FROM wide GROUP BY n;
DELETE FROM wide WHERE ctid IN (SELECT ctid FROM wide ORDER BY id LIMIT 1) RETURNING id, length(body);
DELETE FROM wide WHERE ctid IN (SELECT ctid FROM wide ORDER BY id LIMIT 1) RETURNING id;

-- Partitions with equal keys in different layouts, a trigger and a foreign key.
CREATE TABLE parted (k int, id int, note text) PARTITION BY LIST (k);
CREATE TABLE parted1 (note text, id int PRIMARY KEY, k int);
ALTER TABLE parted ATTACH PARTITION parted1 FOR VALUES IN (1);
CREATE TABLE parted2 PARTITION OF parted (PRIMARY KEY (id)) FOR VALUES IN (2);
CREATE TABLE child (id int REFERENCES parted2 ON DELETE CASCADE);
CREATE FUNCTION tell() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN RAISE NOTICE '% %', OLD.id, OLD.note; RETURN OLD; END $$;
CREATE TRIGGER tell BEFORE DELETE ON parted2 FOR EACH ROW EXECUTE FUNCTION tell();
INSERT INTO parted SELECT k, id, k || '/' || id FROM generate_series(1, 2) k, generate_series(1, 3) id;
INSERT INTO child VALUES (1), (2);
DELETE FROM parted WHERE (tableoid, ctid) IN (SELECT tableoid, ctid FROM parted WHERE id = 1 LIMIT 5);
DELETE FROM parted2 WHERE ctid IN (SELECT ctid FROM parted2 ORDER BY id DESC LIMIT 1);
UPDATE parted SET note = note || '!' WHERE (tableoid, ctid) IN (SELECT tableoid, ctid FROM parted LIMIT 5);
SELECT * FROM parted ORDER BY k, id;
SELECT * FROM child;
