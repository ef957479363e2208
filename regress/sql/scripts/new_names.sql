-- skaidb: what a name means if a user's object and a newer built-in both have it.
\pset format unaligned
\pset tuples_only on
\set VERBOSITY sqlstate
CREATE ROLE new_names_a;
CREATE ROLE new_names_b;
GRANT CREATE ON SCHEMA public TO new_names_a;
ALTER DATABASE :"DBNAME" OWNER TO new_names_a;

-- As in PostgreSQL, a built-in that version 15 has comes before an ordinary role's object, for every role.
SET ROLE new_names_a;
CREATE DOMAIN circle AS text;
CREATE FUNCTION hashint8(bigint) RETURNS int RETURN 44;
CREATE FUNCTION hashint4(numeric) RETURNS int RETURN 45;
CREATE FUNCTION slope(point, point) RETURNS int RETURN 43;
CREATE OPERATOR + (FUNCTION = public.slope, LEFTARG = point, RIGHTARG = point);
CREATE FUNCTION text(xml) RETURNS text RETURN 'mine';
CREATE FUNCTION "like"(name, text) RETURNS bool RETURN false;
CREATE FUNCTION to_json(anyelement) RETURNS json LANGUAGE sql AS $$ SELECT '0'::json $$;
CREATE FUNCTION never(char, char) RETURNS bool RETURN false;
CREATE OPERATOR ~<~ (FUNCTION = never, LEFTARG = char, RIGHTARG = char);
\set names 'SELECT ''0,0,1''::circle AS a, circle(''0,0,1'') AS b, hashint8(1), point(1, 1) + point(1, 1) AS c, '
\set names :names 'text(''<a/>''::xml), "like"(name ''a'', text ''a''), char ''a'' ~<~ char ''b'' AS d'
:names, to_json(1);
CREATE VIEW built_in AS :names, hashint4(1) AS e, hashint4(1.5) AS f;
CREATE TABLE hashes (k int DEFAULT 1, n int DEFAULT hashint4(1) + hashint4(1.5),
    CHECK (hashint4(k) <> hashint4(k::numeric)));
SET ROLE new_names_b;
:names, to_json(1);
RESET ROLE;
:names, to_json(1);
SET search_path = public, pg_catalog;
:names, 'hashint8(bigint)'::regprocedure::oid = 949, 949::regprocedure, pg_function_is_visible(949);
RESET search_path;

-- A program of 0.5.0 finds its own objects, and so do the views and routines that it creates.
SET skaidb.compatibility_level = 11;
SET ROLE new_names_a;
:names;
CREATE VIEW for_11 AS :names;
CREATE FUNCTION hash_for_11() RETURNS int IMMUTABLE LANGUAGE plpgsql AS 'BEGIN RETURN hashint8(1); END';
CREATE TABLE column_for_11 (c circle);
PREPARE own_hash AS SELECT hashint8(1), hash_for_11();
EXECUTE own_hash;
SET ROLE new_names_b;
EXECUTE own_hash;
-- The caller's objects and level mean nothing to another role's routine.
RESET ROLE;
CREATE FUNCTION hash_of_other() RETURNS int IMMUTABLE LANGUAGE plpgsql AS 'BEGIN RETURN hashint8(1); END';
SET ROLE new_names_a;
SELECT hash_of_other();
RESET skaidb.compatibility_level;
EXECUTE own_hash;
TABLE for_11;
INSERT INTO column_for_11 VALUES ('no circle');
RESET ROLE;
DROP VIEW for_11;
DROP TABLE column_for_11;
DROP FUNCTION hash_for_11, hash_of_other;

-- A superuser's objects come first for every role, whatever other roles create.
CREATE TYPE polygon AS (corners int);
CREATE FUNCTION hashint2(numeric) RETURNS int RETURN 46;
CREATE OPERATOR - (FUNCTION = public.slope, LEFTARG = point, RIGHTARG = point);
SET ROLE new_names_a;
SELECT '(3)'::polygon, hashint2(1::int2), point(1, 1) - point(1, 1);
CREATE FUNCTION hashint2(int2) RETURNS int RETURN 47;
CREATE SCHEMA earlier;
CREATE DOMAIN earlier.polygon AS text;
CREATE FUNCTION earlier.hashint2(numeric) RETURNS int RETURN 48;
CREATE FUNCTION earlier.hashint8(bigint) RETURNS int RETURN 49;
CREATE OPERATOR earlier.- (FUNCTION = point_eq, LEFTARG = point, RIGHTARG = point);
RESET ROLE;
CREATE FUNCTION hashoid(oid) RETURNS int RETURN 50;
CREATE FUNCTION hashint8(text) RETURNS int RETURN 51;
SET ROLE new_names_a;
CREATE FUNCTION earlier.hashoid(oid) RETURNS int RETURN 52;
SET search_path = earlier, public;
CREATE VIEW first_of_all AS SELECT '(3)'::polygon AS p, hashint2(1::int2), point(1, 1) - point(1, 1) AS d, hashint8(1), hashoid(1);
SELECT *, (p).corners, hashint2(1::int2), hashint8(1), hashoid(1) FROM first_of_all;
SELECT 'hashoid(oid)'::regprocedure = 'public.hashoid(oid)'::regprocedure, 'earlier.hashoid(oid)'::regprocedure,
    'earlier.polygon'::regtype, pg_type_is_visible('earlier.polygon'::regtype), pg_type_is_visible('public.polygon'::regtype);
RESET search_path;
RESET ROLE;
SET client_min_messages = warning;
DROP SCHEMA earlier CASCADE;
RESET client_min_messages;
DROP TYPE polygon;

-- A change of the list names the tables whose stored results it can affect.
CREATE FUNCTION hashed(bigint) RETURNS int IMMUTABLE LANGUAGE plpgsql AS 'BEGIN RETURN hashint8($1); END';
CREATE TABLE indexed (k bigint);
CREATE INDEX ON indexed (hashed(k));
\set VERBOSITY terse
ALTER DATABASE :"DBNAME" SET skaidb.overridable_names = 'hashint8';
\set VERBOSITY sqlstate
-- So does a change of the version, for the names that only one of the two has.
SET ROLE new_names_a;
CREATE FUNCTION crc32(bytea) RETURNS bigint IMMUTABLE RETURN 0;
RESET ROLE;
CREATE FUNCTION summed(bytea) RETURNS bigint IMMUTABLE LANGUAGE plpgsql AS 'BEGIN RETURN crc32($1); END';
CREATE TABLE checked (k bytea);
CREATE INDEX ON checked (summed(k));
\set VERBOSITY terse
ALTER DATABASE :"DBNAME" SET skaidb.postgres_version = 17;
ALTER DATABASE :"DBNAME" SET skaidb.postgres_version = 18;
ALTER DATABASE :"DBNAME" RESET skaidb.postgres_version;
DROP TABLE checked;
-- An object that passes from a superuser to an ordinary role can lose its name.
CREATE ROLE new_names_admin SUPERUSER;
CREATE FUNCTION diameter(int) RETURNS int RETURN 1;
CREATE TABLE box ();
ALTER FUNCTION summed OWNER TO new_names_a;
ALTER FUNCTION public.diameter OWNER TO new_names_admin;
ALTER TABLE box OWNER TO new_names_a;
ALTER ROLE new_names_admin NOSUPERUSER;
ALTER ROLE new_names_admin SUPERUSER;
REASSIGN OWNED BY new_names_admin TO new_names_a;
ALTER FUNCTION public.diameter OWNER TO postgres;
ALTER FUNCTION public.crc32 OWNER TO postgres;
ALTER FUNCTION public.crc32 OWNER TO new_names_a;
ALTER FUNCTION public.diameter OWNER TO new_names_a;
DROP FUNCTION summed, public.diameter, public.crc32;
DROP TABLE box;
DROP ROLE new_names_admin;
\set VERBOSITY sqlstate
DROP TABLE indexed;
ALTER DATABASE :"DBNAME" RESET skaidb.overridable_names;

-- Only a superuser can leave those names to the objects of a database.
SET ROLE new_names_a;
ALTER DATABASE :"DBNAME" SET skaidb.overridable_names = 'circle';
SET skaidb.prefer_user_objects = on;
SET skaidb.compatibility_level = 9;
:names;
RESET skaidb.compatibility_level;
RESET ROLE;
SET skaidb.overridable_names = 'circle';
ALTER ROLE new_names_a SET skaidb.overridable_names = 'circle';
ALTER DATABASE :"DBNAME" SET skaidb.overridable_names =
    'circle, hashint8, hashint4, +, text, like, ~<~, box, polygon, radius, area, width, to_json, lower';
:names;
SET ROLE new_names_b;
:names, to_json(1);
SET ROLE new_names_a;
CREATE VIEW own AS :names;
CREATE FUNCTION lower(text) RETURNS text RETURN 'mine';
SELECT lower('A');
TABLE built_in;
ALTER TABLE hashes RENAME k TO j;
INSERT INTO hashes DEFAULT VALUES RETURNING n;
SELECT pg_get_viewdef('built_in');

CREATE VIEW earlier AS SELECT box '(1,1),(0,0)' AS b;
CREATE TABLE box (id int PRIMARY KEY, width int);
INSERT INTO box VALUES (1, 7);
GRANT SELECT ON box TO PUBLIC;
CREATE FUNCTION boxes() RETURNS SETOF box LANGUAGE plpgsql AS
$$ DECLARE b box; BEGIN SELECT * INTO b FROM box; RETURN NEXT b; END $$;
CREATE FUNCTION area(box) RETURNS int LANGUAGE sql AS 'SELECT $1.width * 2';
CREATE FUNCTION radius(int) RETURNS int LANGUAGE sql AS 'SELECT $1';
RESET ROLE;
SELECT b, area(b), b.area, width(b), radius('5') FROM boxes() b;
SELECT json_populate_record(NULL::box, '{"id": 2}'), '{"(3,4)"}'::box[];
SELECT typtype, oid::regtype, pg_type_is_visible(oid) FROM pg_type WHERE typname = 'box' ORDER BY 1;
SELECT area(box(point(0, 0), point(2, 2))), radius(pg_catalog.circle '<(0,0),3>'), pg_catalog.hashint4(1);
SELECT b, pg_get_viewdef('earlier') FROM earlier;

-- A dump has an empty path, and a table that uses the built-in type does not hide it.
SET search_path = '';
SELECT '(1,1),(0,0)'::box, 'public.box'::regtype;
RESET search_path;
CREATE TABLE polygon (id int PRIMARY KEY, outline polygon);
INSERT INTO polygon VALUES (1, polygon '(0,0),(1,1),(1,0)') RETURNING *;
ALTER DATABASE :"DBNAME" RESET skaidb.overridable_names;
TABLE own;
SELECT hashint8(1), '(1,1),(0,0)'::box;

-- A built-in that version 15 lacks is found after the path, also by DDL. Older ones, such as time_bucket, come first.
SELECT 'uuidv4'::regproc, 'uuidv7()'::regprocedure;
SET ROLE new_names_a;
CREATE FUNCTION uuidv7() RETURNS int RETURN 7;
CREATE FUNCTION time_bucket(interval, timestamp) RETURNS int RETURN 8;
CREATE FUNCTION rate(numeric) RETURNS int RETURN 9;
CREATE FUNCTION random(int, int) RETURNS int RETURN 10;
CREATE AGGREGATE any_value(anyelement) (SFUNC = array_append, STYPE = anyarray);
CREATE AGGREGATE draw(int) (SFUNC = random, STYPE = int, INITCOND = 1);
CREATE VIEW pg_stat_io AS SELECT 11 AS mine;
RESET ROLE;
CREATE VIEW newer AS SELECT uuidv7(), time_bucket('1 day', timestamp '2020-01-01'), any_value(1), draw(1),
    uuid_extract_version(pg_catalog.uuidv7()) AS version, (TABLE pg_stat_io);
TABLE newer;
SELECT pg_get_viewdef('newer'), pg_table_is_visible('pg_stat_io'::regclass);
SELECT pronamespace::regnamespace, oid::regprocedure, pg_function_is_visible(oid),
    oid::regprocedure::text::regprocedure = oid, oid = to_regproc(proname)
FROM pg_proc WHERE proname IN ('uuidv7', 'any_value') ORDER BY proname, pronamespace, pronargs;
COMMENT ON FUNCTION uuidv7() IS 'mine';
REVOKE EXECUTE ON FUNCTION uuidv7 FROM PUBLIC;
ALTER FUNCTION uuidv7() STABLE;
SELECT obj_description(oid), provolatile, has_function_privilege('new_names_b', 'uuidv7()', 'EXECUTE')
FROM pg_proc WHERE oid = 'public.uuidv7'::regproc;
DROP VIEW newer;
DROP FUNCTION uuidv7(), public.time_bucket(interval, timestamp), public.rate;
DROP FUNCTION uuidv7();

-- A name that skaidb does not implement hides nothing.
SET ROLE new_names_a;
CREATE TABLE line (k int, note text);
CREATE VIEW pg_wait_events AS SELECT 1;
CREATE VIEW pg_am AS SELECT 1;
CREATE FUNCTION to_ascii(text) RETURNS text RETURN 'mine';
GRANT ALL ON line, pg_wait_events TO PUBLIC;
SET ROLE new_names_b;
SELECT '(1,a)'::line, pg_typeof(NULL::line), to_ascii('a'), (TABLE pg_wait_events), 'public.pg_am'::regclass;
DO $$ DECLARE l line%ROWTYPE; k line.k%TYPE; BEGIN l.k := k; END $$;
SELECT NULL::lseg;
RESET ROLE;

-- A setting restores the rules of the level 9 release.
CREATE EXTENSION fuzzystrmatch;
SET skaidb.prefer_user_objects = on;
SET skaidb.kept_names = off;
:names;
SET ROLE new_names_a;
CREATE DOMAIN xml AS int;
CREATE FUNCTION lo_get(oid) RETURNS int RETURN 3;
CREATE FUNCTION soundex(text) RETURNS int RETURN 4;
SET ROLE new_names_b;
SELECT 1::xml, lo_get(0), soundex('a');
RESET ROLE;
RESET skaidb.prefer_user_objects;
SELECT '<a/>'::xml;
-- Without it, no other role runs an ordinary role's duplicate of an extension's member.
SELECT soundex('a');
SET skaidb.compatibility_level = 11;
SELECT soundex('a');
SET ROLE new_names_a;
SELECT soundex('a');
RESET skaidb.compatibility_level;
SELECT soundex('a');
DROP FUNCTION soundex(text);
SELECT soundex('a');
RESET ROLE;
-- A program of 0.5.0 may define the members that an extension has gained since, in any order.
CREATE SCHEMA shims AUTHORIZATION new_names_a;
CREATE SCHEMA moved AUTHORIZATION new_names_a;
CREATE FUNCTION shims.armor(bytea) RETURNS text RETURN 'own armor';
CREATE FUNCTION moved.dearmor(text) RETURNS bytea RETURN '\x01'::bytea;
CREATE EXTENSION pgcrypto SCHEMA shims;
SET skaidb.compatibility_level = 11;
CREATE EXTENSION pgcrypto SCHEMA shims;
SELECT shims.armor('a');
ALTER EXTENSION pgcrypto SET SCHEMA moved;
SET ROLE new_names_a;
SET search_path = moved;
CREATE FUNCTION encrypt(bytea, bytea, text) RETURNS bytea RETURN $2;
CREATE FUNCTION key_id(bytea) RETURNS text RETURN 'own id';
ALTER FUNCTION key_id RENAME TO pgp_key_id;
SELECT encrypt('a', 'b', 'aes'), moved.encrypt('a', 'c', 'aes'), pgp_key_id('a'), dearmor('a');
CREATE FUNCTION crypt(text, text) RETURNS text RETURN $2;
RESET skaidb.compatibility_level;
CREATE FUNCTION decrypt(bytea, bytea, text) RETURNS bytea RETURN $2;
RESET search_path;
RESET ROLE;
DROP EXTENSION pgcrypto;
ALTER DATABASE :"DBNAME" OWNER TO postgres;
SET client_min_messages = warning;
DROP OWNED BY new_names_a CASCADE;
DROP ROLE new_names_a, new_names_b;
