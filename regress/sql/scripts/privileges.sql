-- Privileges on tables, columns, views and sequences are enforced.
CREATE ROLE pv_owner;
CREATE ROLE pv_user;
CREATE SCHEMA pv AUTHORIZATION pv_owner;
GRANT USAGE ON SCHEMA pv TO pv_user;
SET search_path = pv;
SET ROLE pv_owner;
CREATE TABLE staff (id int PRIMARY KEY, name text UNIQUE,
    pay int NOT NULL DEFAULT 7 CHECK (pay > 0), note text CHECK (note <> 'bad'));
CREATE TABLE desk (id int PRIMARY KEY, staff int REFERENCES staff ON DELETE CASCADE);
INSERT INTO staff VALUES (1, 'ann', 10), (2, 'bo', 20);
INSERT INTO desk VALUES (1, 1), (2, 2);

-- Without privileges nothing works, whether or not a row is touched.
SET ROLE pv_user;
SELECT * FROM staff;
SELECT count(*) FROM staff;
SELECT 1 FROM staff WHERE false;
SELECT 1 FROM staff LIMIT 0;
SELECT random() < 2 OR EXISTS (SELECT FROM staff);
EXPLAIN SELECT 1 FROM staff;
INSERT INTO staff SELECT 3 WHERE false;
UPDATE staff SET pay = 1 WHERE false;
DELETE FROM staff WHERE false;
TRUNCATE desk;
COPY staff TO STDOUT;
CREATE TEMP TABLE copied AS SELECT * FROM staff;
CREATE TEMP TABLE copied (LIKE staff);
DO $$ BEGIN PERFORM 1 FROM staff; END $$;
BEGIN;
DECLARE c CURSOR FOR SELECT * FROM staff;
ROLLBACK;
BEGIN;
LOCK staff IN ACCESS SHARE MODE;
ROLLBACK;
CREATE TABLE mine (a int);
DROP TABLE desk;

-- Columns that are read.
SET ROLE pv_owner;
GRANT SELECT (id, name) ON staff TO pv_user;
GRANT SELECT ON desk TO pv_user;
SET ROLE pv_user;
SELECT id, name FROM staff ORDER BY id;
SELECT count(*) FROM staff;
COPY staff (name) TO STDOUT;
COPY staff TO STDOUT;
SELECT * FROM staff;
SELECT s FROM staff s;
SELECT to_json(s) FROM staff s;
SELECT tableoid > 0 FROM staff;
SELECT id FROM staff WHERE pay > 10;
SELECT id FROM staff ORDER BY pay;
SELECT count(*) FROM staff GROUP BY pay;
SELECT sum(pay) FROM staff;
SELECT rank() OVER (ORDER BY pay) FROM staff;
SELECT c FROM staff s (a, b, c);
SELECT id FROM (SELECT * FROM staff) s;
WITH w AS (SELECT id, pay FROM staff) SELECT id FROM w;
SELECT id FROM staff WHERE EXISTS (SELECT FROM desk WHERE desk.id = pay);
SELECT name FROM staff JOIN desk USING (id) ORDER BY name;
SELECT name FROM staff JOIN (SELECT 10 AS pay) p USING (pay);
SELECT name FROM staff NATURAL JOIN (SELECT 10 AS pay) p;
SELECT j FROM (staff JOIN desk USING (id)) j;
SELECT x FROM staff, LATERAL generate_series(1, pay) x;
SELECT id FROM staff WHERE id = 1 FOR SHARE;

-- Columns that are written.
SET ROLE pv_owner;
GRANT INSERT (id, name), UPDATE (note) ON staff TO pv_user;
SET ROLE pv_user;
SELECT id FROM staff WHERE id = 1 FOR UPDATE;
INSERT INTO staff VALUES (3, 'cy') RETURNING id;
INSERT INTO staff VALUES (4, 'di', DEFAULT);
INSERT INTO staff VALUES (4, 'di') RETURNING pay;
INSERT INTO staff VALUES (3) ON CONFLICT (id) DO UPDATE SET note = excluded.name;
INSERT INTO staff VALUES (3) ON CONFLICT (id) DO UPDATE SET name = 'x';
INSERT INTO staff VALUES (3) ON CONFLICT (id) DO UPDATE SET note = staff.pay;
INSERT INTO staff VALUES (3) ON CONFLICT (id) DO UPDATE SET note = excluded.pay;
COPY staff (id, name) FROM STDIN;
5	ed
\.
UPDATE staff SET note = name WHERE id = 1;
UPDATE staff SET note = note || '!';
UPDATE staff SET note = 'x' WHERE pay = 10;
UPDATE staff SET (note, pay) = ('x', 1);
WITH w AS (UPDATE staff SET pay = 1) SELECT 1;
MERGE INTO staff s USING desk d ON s.id = d.id WHEN MATCHED THEN UPDATE SET note = 'm';
MERGE INTO staff s USING desk d ON s.pay = d.id WHEN MATCHED THEN UPDATE SET note = 'm';
MERGE INTO staff s USING desk d ON s.id = d.id WHEN MATCHED THEN DELETE;
MERGE INTO staff s USING desk d ON s.id = d.id WHEN NOT MATCHED THEN INSERT (id, pay) VALUES (9, 9);

-- Errors show only what the role may read or has given.
UPDATE staff SET note = 'bad' WHERE id = 1;
INSERT INTO staff VALUES (1, 'x');
SET ROLE pv_owner;
REVOKE SELECT ON staff, desk FROM pv_user;
GRANT DELETE ON staff TO pv_user;
GRANT INSERT ON desk TO pv_user;
SET ROLE pv_user;
INSERT INTO staff VALUES (1, 'x');
INSERT INTO staff VALUES (8, 'ann');
INSERT INTO staff (name) VALUES ('x');
INSERT INTO staff VALUES (1) ON CONFLICT DO NOTHING;
INSERT INTO staff VALUES (1) ON CONFLICT (id) DO NOTHING;
INSERT INTO staff VALUES (1) ON CONFLICT ON CONSTRAINT staff_name_key DO NOTHING;

-- Foreign keys work without the caller's privileges.
INSERT INTO desk VALUES (3, 3);
INSERT INTO desk VALUES (4, 44);
DELETE FROM staff WHERE id = 1;
DELETE FROM staff;
SET ROLE pv_owner;
SELECT count(*) FROM desk;
INSERT INTO staff VALUES (1, 'ann', 10);
GRANT CREATE ON SCHEMA pv TO pv_user;
GRANT REFERENCES (name) ON staff TO pv_user;
SET ROLE pv_user;
CREATE TABLE badge (staff int REFERENCES staff);
CREATE TABLE badge (name text REFERENCES staff (name));
DROP TABLE badge;

-- A view reads with its owner's privileges, unless it is security_invoker.
CREATE VIEW peek AS SELECT pay FROM staff;
SELECT * FROM peek;
RESET ROLE;
SELECT * FROM peek;
SET ROLE pv_owner;
DROP VIEW peek;
CREATE VIEW names AS SELECT name, pay > 5 AS rich FROM staff;
CREATE VIEW invoked WITH (security_invoker) AS SELECT name FROM staff;
GRANT SELECT (name) ON names TO pv_user;
GRANT SELECT ON invoked TO pv_user;
CREATE OR REPLACE VIEW names AS SELECT name, pay > 5 AS rich, id FROM staff;
SET ROLE pv_user;
SELECT name FROM names;
SELECT rich FROM names;
SELECT name FROM names FOR UPDATE;
SELECT name FROM invoked;

-- A reader's conditions do not see the rows behind a security barrier.
SET ROLE pv_owner;
INSERT INTO staff VALUES (2, '22', 1);
CREATE VIEW junior WITH (security_barrier) AS SELECT id, name FROM staff s
    WHERE EXISTS (SELECT FROM generate_series(1, 5) g WHERE g = s.pay);
GRANT SELECT ON junior TO pv_user;
SET ROLE pv_user;
SELECT * FROM junior WHERE name::int > 0;
SELECT * FROM junior JOIN (VALUES (1), (22)) v (n) ON n = name::int;
SET ROLE pv_owner;
DELETE FROM staff WHERE id = 2;
SET ROLE pv_user;

-- A prepared statement is checked at each execution.
PREPARE q AS SELECT name FROM names;
EXECUTE q;
SET ROLE pv_owner;
BEGIN;
REVOKE ALL ON names FROM pv_user;
SET LOCAL ROLE pv_user;
EXECUTE q;
ROLLBACK;
SET ROLE pv_user;
EXECUTE q;

-- A serial column needs its sequence, and an identity column does not.
SET ROLE pv_owner;
CREATE TABLE by_serial (id serial, v int);
CREATE TABLE by_identity (id int GENERATED ALWAYS AS IDENTITY, v int);
GRANT INSERT, TRUNCATE ON by_serial, by_identity TO pv_user;
SET ROLE pv_user;
INSERT INTO by_serial (v) VALUES (1);
INSERT INTO by_identity (v) VALUES (1), (2);
SELECT nextval('by_identity_id_seq');
SELECT lastval();
TRUNCATE by_serial RESTART IDENTITY;
TRUNCATE by_serial;
SET ROLE pv_owner;
GRANT USAGE ON by_serial_id_seq TO pv_user;
SET ROLE pv_user;
INSERT INTO by_serial (v) VALUES (1);
SELECT currval('by_serial_id_seq');
SELECT setval('by_serial_id_seq', 5);
SELECT last_value FROM by_serial_id_seq;

-- Types and schemas.
SET ROLE pv_owner;
CREATE DOMAIN amount AS int;
REVOKE USAGE ON DOMAIN amount FROM PUBLIC;
SET ROLE pv_user;
SELECT 1::amount;
CREATE TABLE mine (a amount[]);
CREATE TABLE mine AS SELECT 1::amount;
CREATE TABLE public.mine (a int);
CREATE SCHEMA pv_mine;
SET ROLE pv_owner;
REVOKE ALL ON SCHEMA pv FROM pv_user;
SET ROLE pv_user;
SELECT current_schemas(false);
SELECT name FROM names;
SELECT name FROM pv.names;
SELECT 1::pv.amount;
SELECT 'pv.names'::regclass;
DROP VIEW IF EXISTS pv.names;

-- ALTER evaluates expressions with the privileges of its user.
SET ROLE pv_owner;
GRANT ALL ON SCHEMA pv TO pv_user;
CREATE SEQUENCE guarded;
SET ROLE pv_user;
CREATE DOMAIN drawn AS bigint DEFAULT nextval('guarded');
CREATE DOMAIN plain AS int;
CREATE TABLE altered (a bigint, b plain);
INSERT INTO altered VALUES (1, 1);
ALTER TABLE altered ALTER a TYPE bigint USING setval('guarded', 50);
ALTER TABLE altered ADD c bigint DEFAULT nextval('guarded');
ALTER TABLE altered ADD c drawn;
ALTER TABLE altered ADD CHECK (nextval('guarded') > 0);
ALTER DOMAIN plain ADD CHECK (nextval('guarded') > 0);
ALTER TABLE altered ADD s serial, ADD i int GENERATED ALWAYS AS IDENTITY;
SELECT * FROM altered;

-- A superuser does not lend its privileges to the view that it reads.
CREATE VIEW verifiers AS SELECT rolpassword FROM pg_authid;
CREATE VIEW shadows AS SELECT (SELECT max(passwd) FROM pg_shadow);
SELECT 1 FROM pg_authid LIMIT 0;
RESET ROLE;
SELECT last_value, is_called FROM guarded;
SELECT count(*) > 0 FROM verifiers;
SELECT * FROM shadows;
ALTER VIEW verifiers OWNER TO CURRENT_USER;
SELECT count(*) > 0 FROM verifiers;

-- Owners can lose their own privileges, and grant them again.
SET ROLE pv_owner;
REVOKE ALL ON staff FROM pv_owner;
SELECT * FROM staff;
GRANT SELECT ON staff TO CURRENT_USER;
SELECT * FROM staff;

RESET ROLE;
SET client_min_messages = warning;
DROP SCHEMA pv CASCADE;
DROP ROLE pv_owner, pv_user;
