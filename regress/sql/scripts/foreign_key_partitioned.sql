-- Foreign keys that refer to partitioned tables.
\set VERBOSITY terse
CREATE TABLE build (id int, shard int, tag text, PRIMARY KEY (id, shard), UNIQUE (shard, tag, id))
    PARTITION BY LIST (shard);
CREATE TABLE build1 PARTITION OF build FOR VALUES IN (1);
CREATE TABLE build2 PARTITION OF build FOR VALUES IN (2) PARTITION BY RANGE (id);
CREATE TABLE build2a (gone int, tag text, shard int NOT NULL, id int NOT NULL);
ALTER TABLE build2a DROP gone;
CREATE TABLE job (n int, id bigint, shard int,
    FOREIGN KEY (shard, id) REFERENCES build (shard, id) ON UPDATE CASCADE ON DELETE SET NULL)
    PARTITION BY LIST (shard);
CREATE TABLE job1 PARTITION OF job FOR VALUES IN (1);
CREATE TABLE job_rest PARTITION OF job DEFAULT;
ALTER TABLE build2 ATTACH PARTITION build2a FOR VALUES FROM (0) TO (100);
INSERT INTO build VALUES (1, 1, 'a'), (2, 1, 'b'), (3, 2, 'c'), (4, 2, 'd');
INSERT INTO job SELECT id, id, shard FROM build;
INSERT INTO job VALUES (9, 3, 1);
INSERT INTO job VALUES (9, 500, 2);
INSERT INTO job VALUES (9, 1, 7);

-- Parents and children move to other partitions.
UPDATE build SET shard = 3 - shard WHERE id IN (1, 3);
DELETE FROM build1 WHERE id = 2;
UPDATE build2a SET id = 40 WHERE id = 4;
SELECT tableoid::regclass, * FROM job ORDER BY n;
BEGIN ISOLATION LEVEL REPEATABLE READ;
UPDATE build SET shard = 1;
SELECT tableoid::regclass, * FROM job ORDER BY n;
ROLLBACK;

-- A unique key, validation, and deferred checks.
CREATE TABLE note (tag text, id int, shard int);
INSERT INTO note VALUES ('a', 1, 2), ('x', 3, 1);
ALTER TABLE note ADD CONSTRAINT about FOREIGN KEY (tag, id, shard) REFERENCES build (tag, id, shard)
    DEFERRABLE NOT VALID;
ALTER TABLE note VALIDATE CONSTRAINT about;
DELETE FROM note WHERE tag = 'x';
ALTER TABLE note VALIDATE CONSTRAINT about;
REINDEX TABLE build2a;
UPDATE build2a SET tag = 'z';
UPDATE build SET shard = 1 WHERE id = 1;
BEGIN;
SET CONSTRAINTS about DEFERRED;
UPDATE build SET shard = 1 WHERE id = 1;
UPDATE build SET shard = 2 WHERE id = 1;
COMMIT;
BEGIN;
SET CONSTRAINTS about DEFERRED;
DELETE FROM build2 WHERE id = 1;
COMMIT;
ALTER TABLE build ALTER tag TYPE varchar(9) USING tag || '!';
ALTER TABLE build ALTER tag TYPE varchar(9);

-- A referenced partition stays until nothing refers to its rows.
TRUNCATE build2a;
DROP TABLE build2a;
ALTER TABLE build DETACH PARTITION build2;
DELETE FROM job WHERE shard = 2;
ALTER TABLE build2 DETACH PARTITION build2a;
BEGIN;
DELETE FROM note;
ALTER TABLE build DETACH PARTITION build2;
COMMIT;
INSERT INTO note VALUES ('a', 1, 2);
DROP TABLE build2;

-- The new partition has had a row whose key belongs to another one.
CREATE TABLE build3 (LIKE build INCLUDING ALL);
INSERT INTO build3 TABLE build;
BEGIN;
UPDATE build3 SET shard = 3;
ALTER TABLE build ATTACH PARTITION build3 FOR VALUES IN (3);
COMMIT;
DROP TABLE build3 CASCADE;
SELECT count(*) FROM pg_constraint WHERE contype = 'f';

-- A table that refers to itself, by a key that the same statement adds.
CREATE TABLE node (id int, up int) PARTITION BY RANGE (id);
CREATE TABLE node_low PARTITION OF node FOR VALUES FROM (0) TO (10);
CREATE TABLE node_high PARTITION OF node DEFAULT;
INSERT INTO node VALUES (1, 11), (11, NULL);
ALTER TABLE node ADD PRIMARY KEY (id),
    ADD FOREIGN KEY (up) REFERENCES node ON UPDATE CASCADE ON DELETE CASCADE;
INSERT INTO node VALUES (2, 12), (12, 1), (3, 3);
UPDATE node SET id = id + 20 WHERE id < 3;
SELECT * FROM node ORDER BY id;
DELETE FROM node WHERE id = 11;
SELECT * FROM node;

-- A trigger drops a row on its way to another partition.
CREATE FUNCTION skip() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN NULL; END';
CREATE TRIGGER skip BEFORE INSERT ON job1 FOR EACH ROW EXECUTE FUNCTION skip();
UPDATE job SET shard = 1 RETURNING n;
SELECT n FROM job;

CREATE TABLE seat (n int CONSTRAINT once UNIQUE DEFERRABLE) PARTITION BY LIST (n);
CREATE TABLE seats PARTITION OF seat DEFAULT;
BEGIN;
SET CONSTRAINTS once DEFERRED;
INSERT INTO seat VALUES (1), (1);
SET CONSTRAINTS once IMMEDIATE;
ROLLBACK;

-- One action moves a child by the declaring table's default; the next finds it.
CREATE TABLE team (id int PRIMARY KEY);
CREATE TABLE game (host int DEFAULT 0 REFERENCES team ON DELETE SET DEFAULT,
    guest int REFERENCES team ON DELETE CASCADE) PARTITION BY LIST (host);
CREATE TABLE game0 PARTITION OF game FOR VALUES IN (0);
CREATE TABLE game1 PARTITION OF game (host DEFAULT 5) DEFAULT;
INSERT INTO team VALUES (0), (1);
INSERT INTO game VALUES (1, 1), (1, 0);
DELETE FROM team WHERE id = 1;
TABLE game0;
