-- Deferred checks beside schema changes of the same transaction, and after
-- every statement that writes.
BEGIN;
CREATE TABLE dd_p (id int PRIMARY KEY, pos int UNIQUE INITIALLY DEFERRED);
CREATE TABLE dd_c (id int, p int);
INSERT INTO dd_p VALUES (1, 1);
SET CONSTRAINTS ALL IMMEDIATE;
SET CONSTRAINTS ALL DEFERRED;
INSERT INTO dd_c VALUES (1, 1);
ALTER TABLE dd_c ADD CONSTRAINT dd_fk FOREIGN KEY (p) REFERENCES dd_p INITIALLY DEFERRED;
INSERT INTO dd_c VALUES (2, 2);
INSERT INTO dd_p VALUES (2, 2);
COMMIT;

-- The checks follow a renamed table, and a parent that is rewritten.
BEGIN;
INSERT INTO dd_c VALUES (3, 3);
ALTER TABLE dd_c RENAME TO dd_d;
ALTER TABLE dd_p ALTER id TYPE bigint;
COMMIT;
BEGIN;
INSERT INTO dd_c VALUES (3, 3);
ALTER TABLE dd_p ALTER id TYPE bigint;
INSERT INTO dd_p VALUES (3, 3);
COMMIT;

-- They go with their constraint.
BEGIN;
INSERT INTO dd_c VALUES (4, 4);
ALTER TABLE dd_p DROP CONSTRAINT dd_p_pkey CASCADE;
SET CONSTRAINTS ALL IMMEDIATE;
ROLLBACK;
BEGIN;
SET CONSTRAINTS dd_fk IMMEDIATE;
ALTER TABLE dd_c DROP CONSTRAINT dd_fk;
DELETE FROM dd_p WHERE id = 3;
COMMIT;
DELETE FROM dd_c WHERE p = 3;
ALTER TABLE dd_c ADD CONSTRAINT dd_fk FOREIGN KEY (p) REFERENCES dd_p
  ON DELETE SET NULL (p, p) INITIALLY DEFERRED;
SELECT pg_get_constraintdef(oid), condeferrable, condeferred FROM pg_constraint
  WHERE conrelid IN ('dd_c'::regclass, 'dd_p'::regclass) ORDER BY conname;

BEGIN;
COPY dd_c FROM stdin;
5	5
\.
COMMIT;
COPY dd_p FROM stdin;
5	1
\.
BEGIN;
MERGE INTO dd_p USING (VALUES (1), (6)) v(id) ON dd_p.id = v.id
  WHEN MATCHED THEN UPDATE SET pos = 6 WHEN NOT MATCHED THEN INSERT VALUES (v.id, 1);
WITH a AS (INSERT INTO dd_c VALUES (7, 7)) INSERT INTO dd_p VALUES (8, 2);
UPDATE dd_p SET id = 7, pos = 7 WHERE id = 8;
COMMIT;
WITH a AS (UPDATE dd_p SET pos = 2 WHERE id = 1) UPDATE dd_p SET pos = 6 WHERE id = 2;
BEGIN ISOLATION LEVEL SERIALIZABLE;
INSERT INTO dd_c VALUES (9, 9);
INSERT INTO dd_p VALUES (9, 1);
UPDATE dd_p SET pos = 9 WHERE id = 6;
COMMIT;
SELECT * FROM dd_p ORDER BY id;

CREATE TEMP TABLE dd_t (a int UNIQUE INITIALLY DEFERRED, b int);
BEGIN;
INSERT INTO dd_t VALUES (1, 1), (1, 2);
UPDATE dd_t SET a = b;
COMMIT;
BEGIN;
INSERT INTO dd_t VALUES (2, 3);
COMMIT;
DROP TABLE dd_c, dd_p, dd_t;
