-- skaidb: users' objects keep the names that the geometric built-ins have taken.
\pset format unaligned
\pset tuples_only on
CREATE ROLE new_names_a;
CREATE ROLE new_names_b;
GRANT CREATE ON SCHEMA public TO new_names_a;
CREATE VIEW earlier AS SELECT box '(1,1),(0,0)' AS b;
CREATE TABLE box (id int PRIMARY KEY, width int);
INSERT INTO box VALUES (1, 7);
GRANT SELECT ON box TO PUBLIC;
CREATE FUNCTION boxes() RETURNS SETOF box LANGUAGE plpgsql AS
$$ DECLARE b box; BEGIN SELECT * INTO b FROM box; RETURN NEXT b; END $$;
CREATE FUNCTION area(box) RETURNS int LANGUAGE sql AS 'SELECT $1.width * 2';
CREATE FUNCTION radius(int) RETURNS int LANGUAGE sql AS 'SELECT $1';
CREATE FUNCTION hashint4(int) RETURNS int LANGUAGE sql AS 'SELECT 42';
CREATE FUNCTION slope(point, point) RETURNS int LANGUAGE sql AS 'SELECT 43';
CREATE OPERATOR - (FUNCTION = public.slope, LEFTARG = point, RIGHTARG = point);
SET ROLE new_names_b;
SELECT b, area(b), b.area, width(b) FROM boxes() b;
SELECT json_populate_record(NULL::box, '{"id": 2}'), '{"(3,4)"}'::box[];
SELECT radius('5'), hashint4(1), slope(point(0, 0), point(1, 1)), point(0, 0) - point(1, 1);
SELECT typtype, oid::regtype, pg_type_is_visible(oid) FROM pg_type WHERE typname = 'box' ORDER BY 1;
SELECT area(box(point(0, 0), point(2, 2))), radius(circle '<(0,0),3>'), pg_catalog.hashint4(1);
RESET ROLE;
SELECT b, pg_get_viewdef('earlier') FROM earlier;

-- A dump has an empty path, and a table that uses the built-in type does not hide it.
SET search_path = '';
SELECT '(1,1),(0,0)'::box, 'public.box'::regtype;
RESET search_path;
CREATE TABLE polygon (id int PRIMARY KEY, outline polygon);
INSERT INTO polygon VALUES (1, polygon '(0,0),(1,1),(1,0)') RETURNING *;

-- An ordinary role's objects hide nothing from other roles.
SET ROLE new_names_a;
CREATE DOMAIN circle AS text;
CREATE FUNCTION hashint8(bigint) RETURNS int LANGUAGE sql AS 'SELECT 44';
CREATE OPERATOR + (FUNCTION = public.slope, LEFTARG = point, RIGHTARG = point);
\set names 'SELECT ''0,0,1''::circle AS a, circle(''0,0,1'') AS b, hashint8(1), point(1, 1) + point(1, 1)'
:names;
CREATE VIEW own AS :names;
SET ROLE new_names_b;
:names;
RESET ROLE;
:names;
TABLE own;
-- Nor do those of the database's owner.
ALTER DATABASE :"DBNAME" OWNER TO new_names_a;
SET ROLE new_names_b;
:names;
RESET ROLE;
ALTER DATABASE :"DBNAME" OWNER TO postgres;
SET client_min_messages = warning;
DROP OWNED BY new_names_a CASCADE;
DROP ROLE new_names_a, new_names_b;

-- The names of built-ins that only PostgreSQL has follow the same rule.
\set VERBOSITY sqlstate
CREATE ROLE new_names_a;
CREATE ROLE new_names_b;
GRANT CREATE ON SCHEMA public TO new_names_a;
CREATE EXTENSION fuzzystrmatch;
SET ROLE new_names_a;
CREATE TABLE line (k int, note text);
CREATE DOMAIN pg_class AS int;
CREATE VIEW pg_wait_events AS SELECT 1;
GRANT ALL ON line, pg_wait_events TO PUBLIC;
CREATE FUNCTION text(xml) RETURNS text RETURN 'mine';
CREATE FUNCTION "like"(name, text) RETURNS bool RETURN false;
CREATE FUNCTION never(char, char) RETURNS bool RETURN false;
CREATE OPERATOR ~<~ (FUNCTION = never, LEFTARG = char, RIGHTARG = char);
CREATE FUNCTION to_ascii(varchar) RETURNS text RETURN 'overload';
CREATE FUNCTION in_sql() RETURNS text LANGUAGE sql AS $$ SELECT text('<a/>'::xml) $$;
CREATE FUNCTION fill() RETURNS trigger LANGUAGE plpgsql AS
$$ BEGIN NEW.note := text('<a/>'::xml); RETURN NEW; END $$;
CREATE TRIGGER fill BEFORE INSERT ON line FOR EACH ROW EXECUTE FUNCTION fill();
\set calls 'SELECT text(''<a/>''::xml), "like"(name ''a'', text ''a''), char ''a'' ~<~ char ''b'' AS less'
:calls, '(1,a)'::line, 2::pg_class, to_ascii('a'), (TABLE pg_wait_events);
SET ROLE new_names_b;
:calls, '(1,a)'::public.line, in_sql(), to_ascii(varchar 'a');
SELECT NULL::line;
SELECT 2::pg_class;
SELECT to_ascii('a');
TABLE pg_wait_events;
DO $$ DECLARE l line%ROWTYPE; k line.k%TYPE; BEGIN l.k := k; END $$;
INSERT INTO line SELECT generate_series(1, 300);
SELECT DISTINCT note, pg_typeof(line) FROM line;
SET skaidb.prefer_user_objects = on;
RESET ROLE;
PREPARE calls AS :calls;
EXECUTE calls;
SET search_path = public, pg_catalog;
EXECUTE calls;
RESET search_path;
EXECUTE calls;

-- A setting restores the rules of the level 9 release.
SET skaidb.prefer_user_objects = on;
EXECUTE calls;
SET ROLE new_names_a;
CREATE DOMAIN xml AS int;
CREATE DOMAIN circle AS int;
CREATE FUNCTION lo_get(oid) RETURNS int RETURN 3;
CREATE FUNCTION soundex(text) RETURNS int RETURN 4;
SET ROLE new_names_b;
SELECT 1::xml, 2::circle, lo_get(0), soundex('a');
RESET ROLE;
DROP OWNED BY new_names_a CASCADE;
DROP ROLE new_names_a, new_names_b;
