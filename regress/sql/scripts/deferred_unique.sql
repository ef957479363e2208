-- Deferrable UNIQUE constraints.
CREATE TABLE du_seat (id int PRIMARY KEY, pos int CONSTRAINT du_pos UNIQUE DEFERRABLE,
  tag text CONSTRAINT du_tag UNIQUE INITIALLY DEFERRED, note text UNIQUE);
INSERT INTO du_seat SELECT i, i, 't' || i FROM generate_series(1, 1500) i;

-- An immediate one is checked when the statement ends.
UPDATE du_seat SET pos = pos + 1;
UPDATE du_seat SET pos = 1503 - pos;
SELECT id, pos FROM du_seat WHERE pos IN (1, 2, 1501) ORDER BY id;
INSERT INTO du_seat VALUES (0, 2);
INSERT INTO du_seat VALUES (0, 0), (-1, 0);
INSERT INTO du_seat VALUES (0, 0, 't1');
DELETE FROM du_seat WHERE id > 3;
UPDATE du_seat SET pos = id;
BEGIN;
UPDATE du_seat SET pos = 2 WHERE id = 1;
ROLLBACK;

-- Duplicates are visible until they are repaired.
BEGIN;
UPDATE du_seat SET tag = 't2' WHERE id = 1;
INSERT INTO du_seat VALUES (4, 4, 't2');
SELECT id FROM du_seat WHERE tag = 't2' ORDER BY id;
SELECT count(*) FROM du_seat WHERE tag = 't2';
UPDATE du_seat SET tag = 't1' WHERE id = 2;
DELETE FROM du_seat WHERE id = 4;
COMMIT;
SELECT * FROM du_seat ORDER BY id;

-- A duplicate that goes leaves the value to its first holder.
BEGIN;
INSERT INTO du_seat VALUES (4, 4, 't3'), (5, 5, 't3');
DELETE FROM du_seat WHERE id = 4;
UPDATE du_seat SET id = 6 WHERE id = 5;
UPDATE du_seat SET tag = 't6' WHERE id = 6;
UPDATE du_seat SET id = 7 WHERE id = 3;
COMMIT;
INSERT INTO du_seat VALUES (8, 8, 't3');
INSERT INTO du_seat VALUES (8, 8, 't6');
BEGIN;
INSERT INTO du_seat VALUES (8, 8, 't1');
UPDATE du_seat SET note = 'n', id = 9 WHERE id = 8;
COMMIT;

-- Modes and savepoints.
BEGIN;
SET CONSTRAINTS du_pos DEFERRED;
INSERT INTO du_seat VALUES (8, 1, 't8');
SAVEPOINT a;
DELETE FROM du_seat WHERE id = 1;
SET CONSTRAINTS ALL IMMEDIATE;
ROLLBACK TO a;
SET CONSTRAINTS du_tag IMMEDIATE;
COMMIT;
SELECT * FROM du_seat ORDER BY id;

-- What needs a key that always holds.
INSERT INTO du_seat VALUES (1, 1) ON CONFLICT (pos) DO NOTHING;
INSERT INTO du_seat VALUES (20, 1) ON CONFLICT DO NOTHING;
INSERT INTO du_seat VALUES (1, 1) ON CONFLICT (id) DO UPDATE SET pos = 10;
INSERT INTO du_seat VALUES (1, 1) ON CONFLICT (id) DO UPDATE SET pos = 2;
CREATE TABLE du_ref (pos int REFERENCES du_seat (pos));

-- Added later.
CREATE TABLE du_late (a int, b int);
INSERT INTO du_late VALUES (1, 1), (2, 1);
ALTER TABLE du_late ADD UNIQUE (b) DEFERRABLE;
ALTER TABLE du_late ADD UNIQUE NULLS NOT DISTINCT (a) INITIALLY DEFERRED;
BEGIN;
UPDATE du_late SET a = NULL;
SELECT count(*) FROM du_late WHERE a IS NULL;
COMMIT;

CREATE UNIQUE INDEX du_both ON du_late (b, a);
ALTER TABLE du_late ADD UNIQUE USING INDEX du_both INITIALLY DEFERRED;

-- A primary key, and a copy of it.
CREATE TABLE du_key (id int PRIMARY KEY INITIALLY DEFERRED, v text);
CREATE TABLE du_copy (LIKE du_key INCLUDING ALL);
INSERT INTO du_key VALUES (NULL);
INSERT INTO du_key VALUES (1, 'a'), (2, 'b');
BEGIN;
UPDATE du_key SET id = 2 WHERE v = 'a';
INSERT INTO du_copy SELECT * FROM du_key;
UPDATE du_key SET id = 1 WHERE v = 'b';
SET CONSTRAINTS du_key_pkey IMMEDIATE;
SELECT * FROM du_key ORDER BY id;
COMMIT;
SELECT id, v FROM du_key GROUP BY id;
CREATE TABLE du_ref (id int REFERENCES du_key);
ALTER TABLE du_key ADD PRIMARY KEY (v);
ALTER TABLE du_key DROP CONSTRAINT du_key_pkey, ADD PRIMARY KEY (v) DEFERRABLE;
UPDATE du_key SET v = 'a';

-- The constraint stays deferrable when its table gets new storage.
ALTER TABLE du_copy ALTER id TYPE bigint;
BEGIN;
SET CONSTRAINTS du_copy_pkey IMMEDIATE;
TRUNCATE du_copy;
INSERT INTO du_copy VALUES (1), (1);
ROLLBACK;
TRUNCATE du_copy;
BEGIN;
INSERT INTO du_copy VALUES (1), (1);
COMMIT;

DROP TABLE du_seat, du_late, du_key, du_copy;
