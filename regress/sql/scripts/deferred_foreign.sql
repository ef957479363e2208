-- Deferrable foreign keys and SET CONSTRAINTS.
CREATE TABLE df_team (id int PRIMARY KEY, code text UNIQUE);
CREATE TABLE df_player (id int PRIMARY KEY, note text,
  team int CONSTRAINT df_late REFERENCES df_team DEFERRABLE INITIALLY DEFERRED,
  code text CONSTRAINT df_early REFERENCES df_team (code) DEFERRABLE,
  CONSTRAINT df_positive CHECK (id > 0));

-- Outside a block the statement is the transaction.
INSERT INTO df_player (id, team) VALUES (1, 1);

-- The child may come first.
BEGIN;
INSERT INTO df_player (id, team) VALUES (1, 1), (2, 1), (3, NULL);
INSERT INTO df_team VALUES (1, 'red');
COMMIT;

-- COMMIT reports the oldest violation and applies nothing.
BEGIN;
INSERT INTO df_team VALUES (2, 'blue');
INSERT INTO df_player (id, team) VALUES (9, 8);
DELETE FROM df_team WHERE id = 1;
INSERT INTO df_player (id, team) VALUES (4, 7);
COMMIT;
BEGIN;
DELETE FROM df_team WHERE id = 1;
INSERT INTO df_player (id, team) VALUES (4, 7);
COMMIT;
SELECT * FROM df_team ORDER BY id;

-- A violation that is repaired in time is none.
BEGIN;
INSERT INTO df_player (id, team) VALUES (4, 7), (5, 7), (6, 7);
DELETE FROM df_player WHERE id = 4;
UPDATE df_player SET team = 1 WHERE id = 5;
UPDATE df_player SET team = NULL WHERE id = 6;
DELETE FROM df_team WHERE id = 1;
INSERT INTO df_team VALUES (1, 'green');
COMMIT;

-- Changing another column or the primary key does not lose the check.
BEGIN;
INSERT INTO df_player (id, team) VALUES (7, 7);
UPDATE df_player SET note = 'x' WHERE id = 7;
UPDATE df_player SET id = 8 WHERE id = 7;
COMMIT;

-- Modes.
BEGIN;
INSERT INTO df_player (id, code) VALUES (10, 'none');
ROLLBACK;
BEGIN;
SET CONSTRAINTS df_early DEFERRED;
INSERT INTO df_player (id, code, team) VALUES (10, 'pink', 3);
INSERT INTO df_team VALUES (4, 'pink');
SET CONSTRAINTS public.df_early IMMEDIATE;
SET CONSTRAINTS ALL IMMEDIATE;
ROLLBACK;
BEGIN;
SET CONSTRAINTS ALL IMMEDIATE;
SET CONSTRAINTS df_late DEFERRED;
INSERT INTO df_player (id, team) VALUES (10, 3);
SET CONSTRAINTS ALL DEFERRED;
INSERT INTO df_player (id, code) VALUES (11, 'grey');
INSERT INTO df_team VALUES (3, 'grey');
COMMIT;
BEGIN;
INSERT INTO df_player (id, code) VALUES (12, 'none');
ROLLBACK;
BEGIN;
SET CONSTRAINTS df_positive IMMEDIATE;
SET CONSTRAINTS df_positive DEFERRED;
ROLLBACK;
BEGIN;
SET CONSTRAINTS df_none IMMEDIATE;
ROLLBACK;

-- A savepoint restores the mode and the queue.
BEGIN;
SAVEPOINT a;
SET CONSTRAINTS ALL IMMEDIATE;
ROLLBACK TO a;
INSERT INTO df_player (id, team) VALUES (20, 20);
SAVEPOINT b;
INSERT INTO df_team VALUES (20);
SET CONSTRAINTS df_late IMMEDIATE;
ROLLBACK TO b;
COMMIT;
BEGIN;
SAVEPOINT a;
INSERT INTO df_player (id, team) VALUES (20, 20);
SET CONSTRAINTS ALL IMMEDIATE;
ROLLBACK TO a;
COMMIT;

-- More checks than are run together.
BEGIN;
INSERT INTO df_player (id, team) SELECT i, i FROM generate_series(100, 700) i;
INSERT INTO df_team SELECT i FROM generate_series(100, 700) i WHERE i <> 650;
COMMIT;

-- A table with open checks keeps its shape.
BEGIN;
INSERT INTO df_player (id, team) VALUES (30, 1);
SAVEPOINT a;
TRUNCATE df_player;
ROLLBACK TO a;
CREATE INDEX ON df_player (note);
ROLLBACK TO a;
ALTER TABLE df_player DROP CONSTRAINT df_late;
ROLLBACK TO a;
DROP TABLE df_player;
ROLLBACK TO a;
SET CONSTRAINTS df_late IMMEDIATE;
TRUNCATE df_player;
ROLLBACK;
BEGIN;
DELETE FROM df_team WHERE id = 1;
ALTER TABLE df_player DROP CONSTRAINT df_late;
ROLLBACK;

-- Actions and RESTRICT never wait; MATCH FULL does.
CREATE TABLE df_pair (a int, b int, PRIMARY KEY (a, b));
CREATE TABLE df_ref (id int PRIMARY KEY, a int, b bigint,
  FOREIGN KEY (a, b) REFERENCES df_pair MATCH FULL
  ON DELETE RESTRICT ON UPDATE CASCADE INITIALLY DEFERRED);
BEGIN;
INSERT INTO df_ref VALUES (1, 1, NULL), (2, 1, 5000000000);
INSERT INTO df_pair VALUES (1, 1);
UPDATE df_ref SET b = 1;
UPDATE df_pair SET a = 2;
SELECT * FROM df_ref ORDER BY id;
COMMIT;
BEGIN;
DELETE FROM df_pair;
ROLLBACK;
BEGIN;
INSERT INTO df_ref VALUES (3, 1, NULL);
COMMIT;
BEGIN;
INSERT INTO df_ref VALUES (3, 2, 5000000000);
COMMIT;

-- Temporary tables.
CREATE TEMP TABLE df_node (id int PRIMARY KEY, up int REFERENCES df_node INITIALLY DEFERRED);
BEGIN;
INSERT INTO df_node VALUES (1, 2);
INSERT INTO df_node VALUES (2, 3);
COMMIT;

-- The replica role ignores foreign keys, also if it ends before COMMIT.
BEGIN;
SET session_replication_role = replica;
DELETE FROM df_pair;
INSERT INTO df_ref VALUES (9, 9, 9);
RESET session_replication_role;
COMMIT;
SELECT * FROM df_ref ORDER BY id;
INSERT INTO df_ref VALUES (10, 9, 9);
SET session_replication_role = other;

DROP TABLE df_player, df_team, df_ref, df_pair, df_node;
