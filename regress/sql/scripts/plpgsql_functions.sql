-- Functions in pg_temp.
-- Returns the SQLSTATE and message of a statement's error, without its position.
CREATE FUNCTION pg_temp.error_of(command text) RETURNS text LANGUAGE plpgsql AS $$
BEGIN
    EXECUTE command;
    RETURN 'none';
EXCEPTION WHEN OTHERS THEN
    RETURN SQLSTATE || ' ' || SQLERRM;
END $$;

CREATE TABLE member (id int PRIMARY KEY, email text UNIQUE);

CREATE FUNCTION pg_temp.enroll(n int, address text, OUT added member, OUT problem text) AS $$
BEGIN
    INSERT INTO member VALUES (n, $2) RETURNING * INTO added;
EXCEPTION WHEN unique_violation THEN
    GET STACKED DIAGNOSTICS problem = PG_EXCEPTION_DETAIL;
END $$ LANGUAGE plpgsql;
SELECT (enroll.added).email, problem FROM pg_temp.enroll(1, 'a@x');
SELECT (e.added).id, e.problem FROM pg_temp.enroll(2, 'a@x') e;
SELECT pg_temp.enroll(g, g || '@x') FROM generate_series(1, 3) g ORDER BY g;
SELECT pg_temp.enroll(g, g || '@x'), 1 / (5 - g) FROM generate_series(4, 5) g;
SELECT * FROM member ORDER BY id;

-- Overloads, recursion, STRICT and volatility.
CREATE FUNCTION pg_temp.f(n int) RETURNS numeric STRICT LANGUAGE plpgsql
    AS 'BEGIN IF n < 2 THEN RETURN 1; END IF; RETURN n * pg_temp.f(n - 1); END';
CREATE FUNCTION pg_temp.f(INOUT s text) LANGUAGE plpgsql AS 'BEGIN s := f.s || s; END';
SELECT pg_temp.f(10), pg_temp.f('ab'), pg_temp.f(NULL::int), pg_temp.f(3::smallint);
SELECT * FROM pg_temp.f('c');
SELECT pg_temp.f(true);
SELECT f(1);
SELECT pg_temp.error_of(c) FROM (VALUES
    (1, $q$SELECT pg_temp.f(1000000)$q$)
) v (n, c) ORDER BY n;
UPDATE member SET email = pg_temp.f(email) WHERE id = 1 RETURNING email;
CREATE TEMP TABLE doubled AS SELECT pg_temp.f(email) FROM member;
SELECT * FROM doubled ORDER BY f;
CREATE FUNCTION pg_temp.wipe() RETURNS void STABLE LANGUAGE plpgsql AS 'BEGIN DELETE FROM member; END';
SELECT pg_temp.wipe();
CREATE FUNCTION pg_temp.silent() RETURNS int LANGUAGE plpgsql AS 'BEGIN END';
SELECT pg_temp.silent();

-- Sets.
CREATE FUNCTION pg_temp.listing(low int) RETURNS TABLE (k int, v text) LANGUAGE plpgsql AS $$
BEGIN
    k := 0; v := 'head';
    RETURN NEXT;
    RETURN QUERY SELECT id, email FROM member WHERE id >= low;
END $$;
SELECT * FROM pg_temp.listing(2) ORDER BY k;
CREATE FUNCTION pg_temp.members(q text) RETURNS SETOF member LANGUAGE plpgsql
    AS 'BEGIN RETURN QUERY EXECUTE q; END';
SELECT * FROM pg_temp.members('TABLE member') ORDER BY id;
SELECT * FROM pg_temp.members('SELECT 1, 2');

-- Definitions are transactional, and prepared statements follow them.
CREATE FUNCTION pg_temp.version_of() RETURNS int LANGUAGE plpgsql AS 'BEGIN RETURN 1; END';
PREPARE ask AS SELECT pg_temp.version_of();
BEGIN;
CREATE OR REPLACE FUNCTION pg_temp.version_of() RETURNS int LANGUAGE plpgsql AS 'BEGIN RETURN 2; END';
SAVEPOINT s;
DROP FUNCTION pg_temp.version_of;
EXECUTE ask;
ROLLBACK TO s;
EXECUTE ask;
ROLLBACK;
EXECUTE ask;
CREATE FUNCTION pg_temp.version_of() RETURNS int LANGUAGE plpgsql AS 'BEGIN RETURN 3; END';
SELECT pg_temp.error_of(c) FROM (VALUES
    (1, $q$CREATE FUNCTION pg_temp.broken() RETURNS int LANGUAGE plpgsql AS 'BEGIN RETURN 1 +; END'$q$),
    (2, $q$CREATE FUNCTION pg_temp.broken(OUT a int) RETURNS text LANGUAGE plpgsql AS 'BEGIN END'$q$)
) v (n, c) ORDER BY n;
DROP FUNCTION pg_temp.f;
DROP FUNCTION pg_temp.f(text), pg_temp.absent(int);
SELECT pg_temp.f('still');
DROP FUNCTION IF EXISTS pg_temp.f(text), pg_temp.absent(), absent, nowhere.absent();
DROP FUNCTION lower(text);
DISCARD TEMP;
EXECUTE ask;
DROP TABLE member;
-- The fields of a record argument, by its number.
CREATE TYPE dose AS (grams int, unit text);
CREATE FUNCTION pg_temp.unit_of(record) RETURNS text LANGUAGE plpgsql AS 'BEGIN RETURN $1.unit; END';
SELECT pg_temp.unit_of(ROW(3, 'tea')::dose);
-- In a set, a composite NULL is a row of NULLs.
CREATE FUNCTION pg_temp.doses() RETURNS SETOF dose LANGUAGE plpgsql AS
    'DECLARE d dose; BEGIN RETURN NEXT d; RETURN NEXT NULL; d.grams := 1; RETURN NEXT d; END';
SELECT pg_temp.doses();
SET plpgsql.extra_errors = 'shadowed_variables';
\set VERBOSITY sqlstate
CREATE FUNCTION pg_temp.hides(n int) RETURNS void LANGUAGE plpgsql AS 'DECLARE c CURSOR (n int) FOR SELECT n; BEGIN END';
-- The types of a system table's columns.
CREATE FUNCTION pg_temp.kind_of(relation pg_class.oid%TYPE) RETURNS text LANGUAGE plpgsql AS $$
DECLARE
    kind pg_catalog.pg_class.relkind%TYPE := (SELECT relkind FROM pg_class WHERE oid = relation);
    label pg_class.relname%TYPE := 'x';
BEGIN
    RETURN concat_ws(' ', kind, pg_typeof(kind), pg_typeof(relation), pg_typeof(label), pg_collation_for(label));
END $$;
SELECT pg_temp.kind_of('dose'::regclass);
