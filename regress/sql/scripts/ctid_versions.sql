-- Each version that a transaction writes under one key has its own ctid.
set client_min_messages = warning; -- for the notice about xmin, which PostgreSQL lacks
do $$begin create table first_use (n int); perform xmin from first_use; drop table first_use; end$$;
reset client_min_messages;
CREATE TABLE plain (id int PRIMARY KEY, n int, body text);
CREATE UNIQUE INDEX ON plain (n);
CREATE TABLE child (id int REFERENCES plain ON UPDATE CASCADE);
CREATE TEMP TABLE scratch (id int PRIMARY KEY, n int, body text);
CREATE TABLE parted (id int PRIMARY KEY, n int, body text) PARTITION BY LIST (id);
CREATE TABLE parted1 PARTITION OF parted FOR VALUES IN (1);
CREATE TABLE parted2 PARTITION OF parted DEFAULT;
CREATE TABLE seen (tab text, step int, rel oid, returned tid, stored tid);
CREATE TABLE fired (rel oid, was tid, is_now tid);
CREATE FUNCTION note() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
  INSERT INTO fired VALUES (TG_RELID, OLD.ctid, NEW.ctid);
  RETURN NULL;
END $$;
CREATE TRIGGER note AFTER UPDATE ON plain FOR EACH ROW EXECUTE FUNCTION note();
CREATE TRIGGER note AFTER UPDATE ON parted FOR EACH ROW EXECUTE FUNCTION note();
CREATE PROCEDURE rewrite(tab text) LANGUAGE plpgsql AS $$
DECLARE change text; t tid; step int = 0;
BEGIN
  FOREACH change IN ARRAY ARRAY[
    'INSERT INTO %I VALUES (1, 0)',
    'UPDATE %I SET n = 1',
    'UPDATE %I SET n = 1 WHERE ctid = $1',
    'DELETE FROM %I WHERE ctid = $1',
    'INSERT INTO %I VALUES (1, 1)',
    'INSERT INTO %I AS t VALUES (1, 2) ON CONFLICT (id) DO UPDATE SET n = 2 WHERE t.ctid = $1',
    'UPDATE %I SET n = g FROM generate_series(3, 4) g WHERE g = 3 AND ctid = $1',
    'UPDATE %I SET id = 2',
    'UPDATE %I SET id = 1',
    'UPDATE %I SET body = repeat(''x'', 3000000)'] LOOP
    step := step + 1;
    EXECUTE format(change || ' RETURNING ctid', tab) INTO STRICT t USING t;
    EXECUTE format('INSERT INTO seen SELECT $1, $2, tableoid, $3, ctid FROM %I', tab) USING tab, step, t;
  END LOOP;
END $$;
CALL rewrite('scratch');
CALL rewrite('plain');
BEGIN;
CALL rewrite('parted');
COMMIT;
SELECT tab, count(*), count(DISTINCT (rel, stored)), bool_and(returned = stored) FROM seen GROUP BY 1 ORDER BY 1;
SELECT count(*), bool_and(was <> is_now AND (rel, was) IN (SELECT rel, stored FROM seen)
  AND (rel, is_now) IN (SELECT rel, stored FROM seen)) FROM fired;

-- Only the last one finds the row, also after the commit and a row lock.
SELECT id FROM plain FOR UPDATE;
SELECT step, length(body) FROM plain t JOIN seen ON t.ctid = stored AND t.tableoid = rel;
SELECT step, length(body) FROM scratch t JOIN seen ON t.ctid = stored AND t.tableoid = rel;
SELECT step, length(body) FROM parted t JOIN seen ON t.ctid = stored AND t.tableoid = rel;

BEGIN;
INSERT INTO child VALUES (1) RETURNING ctid AS referring \gset
UPDATE plain SET body = NULL, id = 3;
SELECT ctid = :'referring' FROM child;
SELECT ctid AS first, xmin AS writer FROM plain \gset
SAVEPOINT s;
UPDATE plain SET n = 5 RETURNING ctid AS undone \gset
ROLLBACK TO s;
RELEASE s;
SELECT ctid = :'first', ctid = :'undone' FROM plain;
MERGE INTO plain USING child ON plain.ctid = :'first' WHEN MATCHED THEN UPDATE SET n = 6;
SELECT n, ctid = :'first', ctid = :'undone', xmin = :'writer' FROM plain;
SELECT ctid AS last FROM child \gset
DELETE FROM child RETURNING ctid = :'last';
ALTER TABLE plain ADD extra int DEFAULT 7;
CREATE INDEX ON plain (extra, n);
UPDATE plain SET n = 8 RETURNING ctid AS last \gset
COMMIT;
SELECT n, ctid = :'last' FROM plain WHERE extra = 7;
BEGIN;
UPDATE plain SET n = 9 RETURNING ctid AS last \gset
UPDATE plain SET n = 10;
ALTER TABLE plain ALTER n TYPE bigint;
COMMIT;
SELECT id, n, extra FROM plain;
