-- Stored routines in PL/pgSQL: the cache of programs, and the rest of the language.
CREATE TABLE gauge (id int PRIMARY KEY, reading numeric(5, 1), changed timestamptz, note text);

-- One routine, several types; recursion; no state is left from an earlier call.
CREATE FUNCTION twice(x anyelement) RETURNS anyelement LANGUAGE plpgsql AS $$
DECLARE result ALIAS FOR $0; copy x%TYPE := x;
BEGIN result := x + copy; RETURN result; END $$;
SELECT twice(2), twice(1.25), twice(interval '1 day'), twice(3);
CREATE FUNCTION fib(n int) RETURNS bigint LANGUAGE plpgsql AS $$
DECLARE a bigint;
BEGIN
    IF n < 2 THEN RETURN n; END IF;
    a := fib(n - 1);
    RETURN a + fib(n - 2);
END $$;
SELECT fib(15);
CREATE FUNCTION field(q text) RETURNS text LANGUAGE plpgsql AS $$
DECLARE r record; s text;
BEGIN
    IF q IS NOT NULL THEN EXECUTE q INTO r; s := r; END IF;
    RETURN s;
END $$;
SELECT field('SELECT 1, 2'), field(NULL), field($$SELECT repeat('x', 3) AS a$$);

-- A routine that replaces itself finishes with its old body.
CREATE FUNCTION molt() RETURNS text LANGUAGE plpgsql AS $$
BEGIN
    CREATE OR REPLACE FUNCTION molt() RETURNS text LANGUAGE plpgsql
        AS 'BEGIN RETURN ''new''; END';
    RETURN 'old, then ' || molt();
END $$;
BEGIN;
SELECT molt();
SELECT molt();
ROLLBACK;
SELECT molt();

-- Cached expressions follow the search path, settings and earlier writes.
CREATE SCHEMA east;
CREATE SCHEMA west;
CREATE FUNCTION east.side() RETURNS text LANGUAGE plpgsql AS $$BEGIN RETURN 'east'; END$$;
CREATE FUNCTION west.side() RETURNS text LANGUAGE plpgsql AS $$BEGIN RETURN 'west'; END$$;
CREATE FUNCTION gauges() RETURNS bigint STABLE LANGUAGE plpgsql AS $$
BEGIN RETURN (SELECT count(*) FROM gauge); END $$;
DO $$
DECLARE s text; ignored text; t text;
BEGIN
    FOREACH s IN ARRAY '{east,west}'::text[] LOOP
        ignored := set_config('search_path', s || ', public', true);
        ignored := set_config('timezone', CASE s WHEN 'east' THEN 'Asia/Tokyo' ELSE 'UTC' END, true);
        t := timestamptz '2020-01-01 00:00+00';
        INSERT INTO gauge VALUES (gauges());
        RAISE NOTICE '% % % %', side(), current_schema(), t, gauges();
    END LOOP;
END $$;

-- A trigger that runs no SQL, on two tables, and after a change of the row type.
CREATE FUNCTION touch() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    NEW.changed := now();
    NEW.note := concat_ws(' ', TG_NAME, TG_WHEN, TG_LEVEL, TG_OP, TG_TABLE_NAME, TG_NARGS, TG_ARGV[0], OLD.id);
    RETURN NEW;
END $$;
CREATE TABLE dial (note text, id int PRIMARY KEY, changed timestamptz);
CREATE TRIGGER a BEFORE INSERT OR UPDATE ON gauge FOR EACH ROW EXECUTE FUNCTION touch('x');
CREATE TRIGGER b BEFORE INSERT ON dial FOR EACH ROW EXECUTE FUNCTION touch();
INSERT INTO gauge VALUES (5) RETURNING note, changed = now();
INSERT INTO dial (id) VALUES (5) RETURNING note, changed = now();
ALTER TABLE gauge DROP COLUMN reading;
UPDATE gauge SET id = 6 WHERE id = 5 RETURNING note, changed = now();
SELECT touch();

-- Whole rows in statements.
CREATE TABLE dial_log (op text, note text, id int, changed timestamptz);
CREATE FUNCTION log_dial() RETURNS trigger LANGUAGE plpgsql AS $$
DECLARE r record := NEW;
BEGIN
    INSERT INTO dial_log VALUES ('static', NEW.*);
    r.note := 'changed';
    EXECUTE 'INSERT INTO dial_log VALUES ($2, ($1).*)' USING r, 'dynamic';
    RETURN NULL;
END $$;
CREATE TRIGGER c AFTER UPDATE ON dial FOR EACH ROW EXECUTE FUNCTION log_dial();
UPDATE dial SET note = 'set';
SELECT op, note, id FROM dial_log ORDER BY op;
-- OLD has the columns that the DELETE itself does not read.
CREATE FUNCTION show_old() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN RAISE NOTICE '% %', OLD.id, OLD.note; RETURN OLD; END $$;
CREATE TRIGGER d AFTER DELETE ON gauge FOR EACH ROW EXECUTE FUNCTION show_old();
INSERT INTO gauge VALUES (7), (8);
DELETE FROM gauge WHERE id = 6;
DELETE FROM gauge USING dial WHERE gauge.id = dial.id + 2;
MERGE INTO gauge USING dial ON gauge.id = dial.id + 3 WHEN MATCHED THEN DELETE;

-- Parts of variables, slices and collations.
CREATE TYPE span AS (low int, marks int[]);
CREATE TYPE route AS (name text, legs span[], first span);
DO $$
DECLARE
    r route; a int[] := '{1,2,3,4}'; part int[]; n int; doc jsonb := '{}';
    s text := 'abcdef'; x text COLLATE "C" := 'B';
BEGIN
    r.first.low := '7';
    r.legs[2].marks[3] := 9.4;
    a[2:3] := '{20,30}';
    a[:1] := ARRAY[10];
    doc['k']['m'] := '1';
    s := substr(s, 3);
    RAISE NOTICE '% % % % %', r, a, doc, s, x < 'a';
    FOREACH n IN ARRAY a LOOP a := a[2:] || n * 2; END LOOP;
    RAISE NOTICE '%', a;
    FOREACH part SLICE 1 IN ARRAY '{{1,2},{3,4}}'::int[] LOOP RAISE NOTICE '%', part; END LOOP;
END $$;
DO $$ DECLARE n int; BEGIN FOREACH n SLICE 1 IN ARRAY '{1}'::int[] LOOP END LOOP; END $$;

-- Procedures.
CREATE PROCEDURE divide(a int, b int, OUT quotient int, INOUT calls int) LANGUAGE plpgsql AS $$
BEGIN quotient := a / b; calls := calls + 1; END $$;
DO $$
DECLARE q int; n int := 0;
BEGIN
    CALL divide(7, 2, q, n);
    CALL divide(calls => n, quotient => q, b => 3, a => q * 9);
    RAISE NOTICE '% %', q, n;
END $$;
DO $$ DECLARE q int; BEGIN CALL divide(1, 1, q, 0); END $$;
CREATE PROCEDURE keep_one() LANGUAGE plpgsql AS $$
BEGIN
    INSERT INTO dial (id) VALUES (1);
    COMMIT;
    INSERT INTO dial (id) VALUES (2);
    RAISE 'stop';
END $$;
DO $$ BEGIN CALL keep_one(); END $$;
SELECT id FROM dial ORDER BY id;
DO $$ BEGIN COMMIT; EXCEPTION WHEN division_by_zero THEN NULL; END $$;

-- The call stack, and details of errors.
CREATE FUNCTION inner_stack(n int) RETURNS text LANGUAGE plpgsql AS $$
DECLARE s text;
BEGIN
    IF n = 0 THEN GET DIAGNOSTICS s = PG_CONTEXT; RETURN s; END IF;
    RETURN 1 / (n - 1);
EXCEPTION WHEN division_by_zero THEN
    GET STACKED DIAGNOSTICS s = PG_EXCEPTION_CONTEXT;
    RETURN s;
END $$;
CREATE FUNCTION outer_stack(n int) RETURNS text LANGUAGE plpgsql AS $$
DECLARE s text;
BEGIN
    IF n = 0 THEN RETURN inner_stack(n); END IF;
    EXECUTE 'SELECT inner_stack($1)' INTO s USING n;
    RETURN s;
END $$;
SELECT outer_stack(0), outer_stack(1);
DO $$
#print_strict_params on
DECLARE n int := -1; t text := 'it''s'; found_id int;
BEGIN SELECT id INTO STRICT found_id FROM dial WHERE id = n AND note = t; END $$;
SET plpgsql.extra_errors = 'too_many_rows';
DO $$ DECLARE n int; BEGIN SELECT id INTO n FROM dial; END $$;
RESET plpgsql.extra_errors;
CREATE FUNCTION narrow() RETURNS span LANGUAGE plpgsql AS $$BEGIN RETURN ROW(1); END$$;
SELECT narrow();
DO $$ BEGIN
    CREATE FUNCTION broken() RETURNS int LANGUAGE plpgsql AS 'DECLARE x nothing; BEGIN END';
EXCEPTION WHEN undefined_object THEN RAISE NOTICE '%', SQLERRM;
END $$;

-- A loop without SQL obeys the timeout.
SET statement_timeout = '100ms';
DO $$ BEGIN LOOP END LOOP; END $$;
RESET statement_timeout;

DROP TABLE gauge, dial, dial_log;
DROP FUNCTION twice, fib, field, molt, gauges, touch, log_dial, show_old, inner_stack, outer_stack, narrow, east.side, west.side;
DROP PROCEDURE divide, keep_one;
DROP TYPE route, span;
DROP SCHEMA east, west;

-- A domain's constraint runs while the literal of a composite type is read.
CREATE FUNCTION is_even(n int) RETURNS bool LANGUAGE plpgsql AS 'BEGIN RETURN n % 2 = 0; END';
CREATE DOMAIN even AS int CHECK (is_even(VALUE));
CREATE TYPE box_of_even AS (n even);
SELECT '(2)'::box_of_even, '{(4),(6)}'::box_of_even[];
SELECT '(3)'::box_of_even;
DROP TYPE box_of_even, even;
DROP FUNCTION is_even;
