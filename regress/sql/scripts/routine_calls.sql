-- Calls of stored functions: resolution, results, bodies in SQL, stored SQL.
CREATE FUNCTION pick(integer) RETURNS text LANGUAGE sql AS $$SELECT 'integer'$$;
CREATE FUNCTION pick(numeric) RETURNS text LANGUAGE sql AS $$SELECT 'numeric'$$;
CREATE FUNCTION pick(text) RETURNS text LANGUAGE sql AS $$SELECT 'text'$$;
CREATE DOMAIN positive AS integer CHECK (VALUE > 0);
CREATE FUNCTION pick(positive) RETURNS text LANGUAGE sql AS $$SELECT 'positive'$$;
SELECT pick(1), pick(1.5), pick('a'), pick(1::bigint), pick(1::positive);
SELECT pick(true);
SELECT public.pick(1, 2);

-- Built-in functions come first, unless a stored one fits better.
CREATE FUNCTION abs(integer) RETURNS integer LANGUAGE sql RETURN 7;
CREATE FUNCTION abs(boolean) RETURNS integer LANGUAGE sql RETURN 8;
SELECT abs(-1), public.abs(-1), abs(true);

-- Named, default and variadic arguments.
CREATE FUNCTION join3(a text, b text DEFAULT 'b', c integer DEFAULT 3) RETURNS text
    LANGUAGE sql AS $$SELECT a || join3.b || $3$$;
SELECT join3('a'), join3('a', c => 9), join3(c => 1, a => 'x', b => 'y');
SELECT join3(b => 'y');
CREATE FUNCTION join3(a text) RETURNS text LANGUAGE sql RETURN a;
SELECT join3('a');
CREATE FUNCTION total(VARIADIC n numeric[]) RETURNS numeric
    LANGUAGE sql AS $$SELECT sum(x) FROM unnest(n) x$$;
SELECT total(1), total(1, 2.5, '3'), total(VARIADIC ARRAY[4, 5]);
SELECT total();
CREATE FUNCTION ten(int, int, int, int, int, int, int, int, int, bigint) RETURNS bigint
    LANGUAGE sql AS $$SELECT $1 + $9 * $10 WHERE true$$;
SELECT ten(1, 2, 3, 4, 5, 6, 7, 8, 9, 10);

-- Polymorphic types.
CREATE FUNCTION twice(anyelement) RETURNS anyarray LANGUAGE sql AS $$SELECT ARRAY[$1, $1]$$;
CREATE FUNCTION larger(anycompatible, anycompatible) RETURNS anycompatible
    LANGUAGE sql AS $$SELECT greatest($1, $2)$$;
CREATE FUNCTION bounds(anyrange, OUT low anyelement, OUT high anyelement)
    LANGUAGE sql AS $$SELECT lower($1), upper($1)$$;
SELECT twice(1), twice('a'::text), larger(1, 2.5), pg_typeof(larger(1, 2::bigint));
SELECT twice('a');
SELECT * FROM bounds(int4range(1, 5));

-- Rows and sets.
CREATE TABLE item (id integer PRIMARY KEY, name text, price numeric);
INSERT INTO item VALUES (1, 'nut', 1.5), (2, 'bolt', 4), (3, NULL, 9);
CREATE FUNCTION label(item) RETURNS text LANGUAGE sql AS $$SELECT $1.id || ':' || $1.name$$;
SELECT i.label, label(i) FROM item i ORDER BY id;
CREATE FUNCTION dearer(price numeric) RETURNS SETOF item LANGUAGE sql STABLE
    AS $$SELECT * FROM item WHERE price > dearer.price ORDER BY id$$;
SELECT * FROM dearer(2) WITH ORDINALITY ORDER BY id;
SELECT dearer(5), (dearer(5)).price;
CREATE FUNCTION pairs() RETURNS SETOF record LANGUAGE sql AS $$SELECT id, name FROM item ORDER BY id$$;
SELECT * FROM pairs() AS p(a bigint, b text) ORDER BY a;
SELECT * FROM pairs() AS p(a bigint);
SELECT * FROM pairs();
CREATE FUNCTION squares(n integer) RETURNS TABLE (i integer, square bigint)
    LANGUAGE sql BEGIN ATOMIC SELECT g, g * g FROM generate_series(1, n) g; END;
SELECT id, s.* FROM item, squares(id) s WHERE id < 3 ORDER BY 1, 2;

-- The result of a body is checked.
CREATE FUNCTION bad() RETURNS integer LANGUAGE sql AS $$SELECT true$$;
CREATE FUNCTION bad() RETURNS integer LANGUAGE sql AS $$SELECT 1, 2$$;
CREATE FUNCTION bad() RETURNS item LANGUAGE sql AS $$SELECT 1, 'a'$$;
CREATE FUNCTION bad() RETURNS integer LANGUAGE sql AS $$DELETE FROM item$$;
CREATE FUNCTION less(n positive) RETURNS positive LANGUAGE sql RETURN n - 1;
SELECT less(2);
SELECT less(1);
SELECT less(0);

-- Inlining keeps STRICT, single evaluation and recursion.
CREATE FUNCTION or_zero(n integer) RETURNS integer STRICT IMMUTABLE LANGUAGE sql RETURN coalesce(n, 0);
SELECT or_zero(NULL), or_zero(3);
CREATE SEQUENCE counter;
SELECT twice(nextval('counter'));
CREATE FUNCTION fact(n integer) RETURNS numeric IMMUTABLE LANGUAGE sql
    AS $$SELECT CASE WHEN n < 2 THEN 1 ELSE n * fact(n - 1) END$$;
SELECT fact(6);
SELECT fact(id), count(*) FROM item GROUP BY fact(id) ORDER BY 1;
CREATE FUNCTION last_id() RETURNS integer STABLE LANGUAGE sql AS $$SELECT max(id) FROM item$$;
SELECT price FROM item WHERE id = last_id();
CREATE FUNCTION endless() RETURNS integer STABLE LANGUAGE sql AS $$SELECT id FROM item WHERE id = endless()$$;
\set VERBOSITY sqlstate
SELECT endless();
\set VERBOSITY default

-- Stored SQL keeps its functions through a rename, and finds no new ones.
CREATE FUNCTION is_even(n integer) RETURNS boolean IMMUTABLE LANGUAGE sql AS $$SELECT true WHERE n % 2 = 0 UNION ALL SELECT false LIMIT 1$$;
CREATE FUNCTION shout(t text) RETURNS text IMMUTABLE STRICT LANGUAGE sql RETURN upper(t);
CREATE DOMAIN even AS integer CHECK (is_even(VALUE));
CREATE TABLE kept (
    id integer PRIMARY KEY DEFAULT last_id(),
    a integer CHECK (is_even(a)),
    b even DEFAULT 2,
    name text DEFAULT lower('X'::varchar),
    f numeric GENERATED ALWAYS AS (fact(a)) STORED);
CREATE UNIQUE INDEX kept_name ON kept (shout(name));
CREATE VIEW shown AS SELECT id, shout(name) AS loud, is_even(id) AS even, total(1, id) AS t FROM kept;
ALTER FUNCTION is_even RENAME TO is_pair;
ALTER FUNCTION last_id RENAME TO top_id;
ALTER FUNCTION shout RENAME TO yell;
CREATE FUNCTION lower(varchar) RETURNS text LANGUAGE sql RETURN 'other';
INSERT INTO kept (a) VALUES (4);
INSERT INTO kept (id, a, name) VALUES (4, 3, 'y');
INSERT INTO kept (id, a, b, name) VALUES (4, 2, 3, 'y');
\set VERBOSITY terse
INSERT INTO kept (id, a, name) VALUES (4, 2, 'X');
\set VERBOSITY default
INSERT INTO kept (id, a, name) VALUES (4, 2, 'X') ON CONFLICT (yell(name)) DO UPDATE SET a = 6;
COPY kept (id, a, name) FROM stdin;
8	2	z
\.
SELECT * FROM kept ORDER BY id;
SELECT * FROM shown ORDER BY id;
SELECT 5::even;
ALTER TABLE kept ADD CHECK (is_pair(id));
ALTER TABLE kept ADD CHECK (is_pair(b));
ALTER TABLE kept ADD COLUMN c integer DEFAULT top_id();
ALTER TABLE kept ALTER COLUMN c TYPE numeric USING fact(c);
SELECT id, c FROM kept ORDER BY id;
SELECT pg_get_viewdef('shown'::regclass, true);
SELECT pg_get_constraintdef(oid) FROM pg_constraint WHERE conname = 'kept_a_check';
SELECT pg_get_expr(adbin, adrelid) FROM pg_attrdef WHERE adrelid = 'kept'::regclass AND adnum = 1;
SELECT pg_get_indexdef('kept_name'::regclass);
\set VERBOSITY terse
DROP FUNCTION top_id;
DROP FUNCTION yell;
DROP FUNCTION fact;
\set VERBOSITY default

-- A view does not see the fields that a function's row type gains later.
CREATE VIEW numbered AS SELECT * FROM dearer(2) WITH ORDINALITY;
ALTER TABLE item ADD COLUMN stock integer DEFAULT 7;
SELECT * FROM numbered ORDER BY id;
SELECT * FROM dearer(5);
ALTER TABLE item DROP COLUMN price;

-- A star in VALUES stands for the fields of a row.
CREATE FUNCTION add_item(i item) RETURNS void LANGUAGE sql AS $$INSERT INTO item VALUES (i.*)$$;
SELECT add_item(ROW(4, 'pin', 1, 1));
INSERT INTO item VALUES (5, (ROW('cap', 2)).*, DEFAULT), (6, 'lid', 3, 3);
SELECT * FROM item WHERE id > 3 ORDER BY id;

-- Temporary functions, and functions of temporary types.
CREATE FUNCTION pg_temp.same(integer) RETURNS integer LANGUAGE sql RETURN $1;
SELECT pg_temp.same(1);
SELECT same(1);
CREATE TEMP TABLE scratch (n integer);
CREATE FUNCTION next_of(scratch) RETURNS integer LANGUAGE sql AS 'SELECT $1.n + 1';
SELECT next_of(ROW(1)), public.next_of(ROW(2));
DROP FUNCTION next_of(scratch);

-- A range tests the domain of its bounds.
CREATE TYPE positive_range AS RANGE (SUBTYPE = positive);
SELECT '[1,4)'::positive_range @> 2::positive, positive_range(1, NULL);
SELECT '{[0,4)}'::positive_multirange;
SELECT positive_range(0, 4);

-- EXECUTE is required wherever the call stands.
CREATE ROLE routine_calls_user;
CREATE FUNCTION secret() RETURNS integer IMMUTABLE LANGUAGE sql RETURN 1;
REVOKE EXECUTE ON FUNCTION secret FROM PUBLIC;
CREATE TABLE by_check (n integer CHECK (n >= secret()));
CREATE TABLE by_default (n integer, d integer DEFAULT secret());
CREATE TABLE by_generation (n integer, g integer GENERATED ALWAYS AS (n + secret()) STORED);
GRANT ALL ON by_check, by_default, by_generation TO routine_calls_user;
PREPARE echo(integer) AS SELECT $1;
SET ROLE routine_calls_user;
PREPARE reveal AS SELECT secret();
EXECUTE reveal;
EXECUTE echo(secret());
INSERT INTO by_check VALUES (1);
INSERT INTO by_default (n) VALUES (1);
INSERT INTO by_generation VALUES (1);
DO $$DECLARE n integer := secret(); BEGIN END$$;
RESET ROLE;
EXECUTE reveal;
DROP TABLE by_check, by_default, by_generation;
DROP ROLE routine_calls_user;
