-- RENAME TO, SET SCHEMA and OWNER TO of every kind of object.
CREATE SCHEMA ao_a;
CREATE SCHEMA ao_b;
CREATE TYPE ao_a.mood AS ENUM ('low', 'high');
CREATE DOMAIN ao_a.size AS int CHECK (VALUE > 0);
CREATE TABLE ao_a.item (id serial PRIMARY KEY, code text UNIQUE, m ao_a.mood DEFAULT 'low', s ao_a.size);
CREATE TABLE ao_a.part (item int REFERENCES ao_a.item);
CREATE INDEX item_m ON ao_a.item (m);
CREATE SEQUENCE ao_a.counter;
CREATE VIEW ao_a.codes AS SELECT ao_a.item.code, item.m FROM ao_a.item;
INSERT INTO ao_a.item (code) VALUES ('x');

ALTER TABLE ao_a.item RENAME TO part;
ALTER TABLE ao_a.item RENAME TO item;
ALTER TABLE ao_a.item RENAME TO item_pkey;
ALTER TABLE ao_a.item RENAME TO mood;
ALTER TABLE ao_a.item RENAME TO thing;
ALTER TABLE ao_a.item RENAME TO thing;
ALTER TABLE IF EXISTS ao_a.item RENAME TO thing;
ALTER TABLE ao_none.item RENAME TO thing;
ALTER INDEX ao_a.item_pkey RENAME TO thing_pkey;
ALTER TABLE ao_a.item_code_key RENAME TO thing_code_key;
ALTER TABLE ao_a.item_id_seq RENAME TO thing_id_seq;
ALTER TABLE ao_a.codes RENAME TO labels;
ALTER VIEW ao_a.thing RENAME TO other;
ALTER SEQUENCE ao_a.thing RENAME TO other;
SET search_path = ao_a;
DROP INDEX ao_a.thing_pkey;
RESET search_path;
INSERT INTO ao_a.thing (id) VALUES (1);
INSERT INTO ao_a.thing (code) VALUES ('x');
INSERT INTO ao_a.part VALUES (7);

-- A table takes its indexes and sequences along.
CREATE TABLE ao_b.item_m (a int);
ALTER TABLE ao_a.thing SET SCHEMA ao_b;
DROP TABLE ao_b.item_m;
ALTER TABLE ao_a.thing SET SCHEMA ao_none;
ALTER TABLE ao_a.thing SET SCHEMA pg_temp;
ALTER TABLE ao_a.thing SET SCHEMA ao_a;
ALTER TABLE ao_a.item_m SET SCHEMA ao_b;
ALTER SEQUENCE ao_a.thing_id_seq SET SCHEMA ao_b;
ALTER TABLE ao_a.thing SET SCHEMA ao_b;
ALTER TABLE IF EXISTS ao_a.thing SET SCHEMA ao_b;
SELECT nextval('ao_b.thing_id_seq');
DROP INDEX ao_b.item_m;
ALTER SEQUENCE ao_a.counter SET SCHEMA ao_b;
ALTER SEQUENCE ao_b.counter SET LOGGED;
ALTER VIEW ao_a.labels SET SCHEMA ao_b;
CREATE TYPE ao_b.mood AS (a int);
ALTER TYPE ao_a.mood SET SCHEMA ao_b;
DROP TYPE ao_b.mood;
ALTER TYPE ao_a.mood SET SCHEMA ao_b;
ALTER DOMAIN ao_a.size SET SCHEMA ao_b;
ALTER DOMAIN ao_b.mood SET SCHEMA ao_a;

ALTER SCHEMA ao_b RENAME TO ao_a;
ALTER SCHEMA ao_none RENAME TO ao_c;
ALTER SCHEMA ao_b RENAME TO ao_c;
INSERT INTO ao_c.thing (code, s) VALUES ('y', 0);
INSERT INTO ao_c.thing (code, s) VALUES ('y', nextval('ao_c.counter'));
SELECT *, pg_typeof(m) FROM ao_c.labels ORDER BY code;

-- Owners.
CREATE ROLE ao_role;
ALTER ROLE ao_role RENAME TO ao_owner;
ALTER ROLE ao_role RENAME TO ao_owner;
ALTER TABLE ao_c.thing OWNER TO ao_role;
ALTER SEQUENCE ao_c.thing_id_seq OWNER TO ao_owner;
ALTER INDEX ao_c.thing_pkey OWNER TO ao_owner;
ALTER TABLE ao_c.thing OWNER TO ao_owner;
ALTER TABLE ao_c.thing_id_seq OWNER TO ao_owner;
ALTER TABLE ao_c.thing OWNER TO CURRENT_USER;
ALTER VIEW ao_c.thing OWNER TO ao_owner;
\set VERBOSITY terse
ALTER VIEW ao_c.labels OWNER TO ao_owner;
DROP ROLE ao_owner;
ALTER TABLE ao_c.labels OWNER TO SESSION_USER;
ALTER TYPE ao_c.mood OWNER TO ao_owner;
DROP ROLE ao_owner;
ALTER TYPE ao_c.mood OWNER TO CURRENT_USER;
ALTER SCHEMA ao_c OWNER TO ao_owner;
DROP ROLE ao_owner;
ALTER SCHEMA ao_c OWNER TO CURRENT_USER;

-- Elements are created in the order in which they can use each other.
CREATE SCHEMA AUTHORIZATION ao_owner
  CREATE VIEW doubled AS SELECT n * 2 AS create FROM numbers
  CREATE INDEX ON numbers (n)
  CREATE TABLE numbers (n int DEFAULT nextval('source'))
  CREATE SEQUENCE source START 21;
INSERT INTO ao_owner.numbers DEFAULT VALUES;
SELECT * FROM ao_owner.doubled;
SHOW search_path;
DROP ROLE ao_owner;
CREATE SCHEMA ao_d CREATE TABLE ao_a.t (a int);
CREATE SCHEMA ao_d CREATE TABLE t (a int) CREATE VIEW v AS SELECT b FROM t;
DROP SCHEMA ao_d;
CREATE SCHEMA ao_d AUTHORIZATION ao_none;

-- Databases.
CREATE DATABASE ao_db ENCODING 'none';
CREATE DATABASE ao_db TEMPLATE ao_none;
CREATE DATABASE ao_db OWNER ao_owner ENCODING 'unicode' TEMPLATE template0 LC_COLLATE 'C' LC_CTYPE 'C';
ALTER DATABASE ao_db RENAME TO postgres;
ALTER DATABASE ao_db RENAME TO ao_db2;
ALTER DATABASE ao_db OWNER TO CURRENT_USER;
ALTER DATABASE ao_db2 OWNER TO CURRENT_USER;
ALTER DATABASE ao_db2 CONNECTION LIMIT -1 ALLOW_CONNECTIONS true;
ALTER DATABASE ao_db2 ENCODING 'UTF8';
DROP DATABASE ao_db2;

SET client_min_messages = warning;
DROP SCHEMA ao_a, ao_c, ao_owner CASCADE;
DROP ROLE ao_owner;
