-- skaidb: stored definitions follow changes that PostgreSQL refuses or prints wrongly.
\set VERBOSITY terse
SET client_min_messages = warning;
-- A printed view means the same after its fields have changed their names.
CREATE TABLE seat AS SELECT 1 AS team, 2 AS level;
CREATE FUNCTION seats() RETURNS SETOF seat STABLE LANGUAGE sql AS 'TABLE seat';
CREATE VIEW starred AS SELECT q.team, (s).level, to_json(s)::text AS whole
    FROM (SELECT (one).* FROM (SELECT seat AS one FROM seat) p) q NATURAL JOIN seats() s;
CREATE MATERIALIZED VIEW packed AS SELECT seat FROM seat;
ALTER TABLE seat RENAME level TO rank;
ALTER TABLE seat RENAME team TO level;
ALTER TABLE seat ADD team int;
SELECT * FROM starred, packed ORDER BY 1;
SELECT pg_get_viewdef('starred') AS query \gset
CREATE OR REPLACE VIEW starred AS :query
ALTER TABLE seat DROP team;
SELECT * FROM starred, packed ORDER BY 1;
-- Constants that do not fit a column's new type are read again.
CREATE TYPE stage AS ENUM ('new', 'done');
CREATE TABLE task (s text CHECK (s <> 'done'), at timestamp);
CREATE INDEX task_late ON task (s) WHERE at > '2020-01-01';
ALTER TABLE task ALTER s TYPE stage USING s::stage, ALTER at TYPE timestamptz;
ALTER TYPE stage RENAME VALUE 'done' TO 'over';
INSERT INTO task VALUES ('over');
SELECT pg_get_indexdef('task_late'::regclass);
-- A copied check of the whole row reads the row of the copy.
CREATE TABLE filled (spare int, a int, CHECK (filled IS NOT NULL));
ALTER TABLE filled DROP spare;
CREATE TEMP TABLE twin (LIKE filled INCLUDING ALL);
BEGIN;
ALTER TABLE twin RENAME a TO twin;
ALTER TABLE filled RENAME a TO b;
ALTER TABLE filled ADD CHECK (b > 0);
CREATE INDEX ON filled ((b + 1));
COMMIT;
INSERT INTO twin VALUES (1);
INSERT INTO twin VALUES (NULL);
-- Roles in constants.
CREATE ROLE identity_before;
CREATE VIEW whose AS SELECT 'identity_before'::regrole;
ALTER ROLE identity_before RENAME TO identity_after;
SELECT * FROM whose ORDER BY 1;
DROP ROLE identity_after;
-- A body can be printed although it cannot run.
CREATE PROCEDURE put() BEGIN ATOMIC INSERT INTO filled VALUES (1) ON CONFLICT DO NOTHING; END;
ALTER TABLE filled ADD UNIQUE (b) DEFERRABLE;
SELECT pg_get_function_sqlbody('put'::regproc);
-- Literals of a view's row type, when the view gains a column.
CREATE VIEW narrow AS SELECT 1 AS a;
CREATE TABLE copy (t text DEFAULT '{(1)}'::narrow[]);
CREATE OR REPLACE VIEW narrow AS SELECT 1 AS a, 2 AS b;
INSERT INTO copy DEFAULT VALUES RETURNING t;
