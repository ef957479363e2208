-- DO blocks: variables, control flow, SQL statements and exception handlers.
-- Returns the SQLSTATE and message of a statement's error, without its position.
CREATE FUNCTION pg_temp.error_of(command text) RETURNS text LANGUAGE plpgsql AS $$
BEGIN
    EXECUTE command;
    RETURN 'none';
EXCEPTION WHEN OTHERS THEN
    RETURN SQLSTATE || ' ' || SQLERRM;
END $$;

CREATE TABLE stock (id int PRIMARY KEY, name varchar(8) NOT NULL, qty int DEFAULT 0);
INSERT INTO stock VALUES (1, 'bolt', 10), (2, 'nut', 20), (3, 'washer', 0);

-- Variables and scopes.
DO $$
<<top>>
DECLARE
    n int := 2;
    price CONSTANT numeric(6,2) DEFAULT n * 1.005;
    label stock.name%TYPE = 'abc';
    same n%TYPE;
    list int[] := '{1,2}';
    doc jsonb := '{}';
    "Odd Name" date := '2020-02-28';
BEGIN
    DECLARE n text := n || '!'; BEGIN RAISE NOTICE '% % 100%%', n, top.n; top.n := 7.6; END;
    list[4] := n; doc['k'] := '1';
    "Odd Name" := "Odd Name" + 2;
    RAISE NOTICE '% % % % % % %', n, price, label, same, list, doc, "Odd Name";
END top $$;
SELECT pg_temp.error_of(c) FROM (VALUES
    (1, $q$DO $$ DECLARE s varchar(2); BEGIN s := 'abc'; END $$ $q$),
    (2, $q$DO $$ DECLARE n int NOT NULL := 1; BEGIN n := NULL; END $$ $q$),
    (3, $q$DO $$ DECLARE n CONSTANT int := 1; BEGIN n := 2; END $$ $q$),
    (4, $q$DO $$ DECLARE n int; BEGIN n := 'x'; END $$ $q$),
    (5, $q$DO $$ DECLARE n int; n text; BEGIN END $$ $q$),
    (6, $q$DO $$ BEGIN missing := 1; END $$ $q$)
) v (n, c) ORDER BY n;

-- Control flow.
DO LANGUAGE plpgsql $$
DECLARE seen text := ''; k int := 0; a int; b text;
BEGIN
    <<rows>>
    FOR i IN 1..4 LOOP
        FOR j IN REVERSE 5..1 BY 2 LOOP
            CONTINUE rows WHEN j < i;
            EXIT rows WHEN i = 4;
            seen := seen || i || j || ' ';
        END LOOP;
    END LOOP rows;
    WHILE k < 3 LOOP k := k + 1; END LOOP;
    LOOP k := k * 2; EXIT WHEN k > 20; END LOOP;
    FOR i IN 2147483646..2147483647 LOOP k := k + 1; END LOOP;
    RAISE NOTICE '% %', seen, k;
    FOREACH a IN ARRAY ARRAY[1, 2, NULL, 9] LOOP
        CASE a WHEN 1, 2 THEN b := 'low'; WHEN 9 THEN b := 'high'; ELSE b := 'none'; END CASE;
        IF a = 1 THEN b := b || '?'; ELSIF a > 1 THEN b := b || '!'; ELSE NULL; END IF;
        RAISE INFO '%', b;
    END LOOP;
    <<early>> BEGIN EXIT early; RAISE 'not reached'; END;
    RETURN;
    RAISE 'not reached';
END $$;
SELECT pg_temp.error_of(c) FROM (VALUES
    (1, $q$DO $$ BEGIN CASE WHEN false THEN NULL; END CASE; END $$ $q$),
    (2, $q$DO $$ BEGIN FOR i IN 1..2 BY 0 LOOP END LOOP; END $$ $q$),
    (3, $q$DO $$ BEGIN EXIT; END $$ $q$),
    (4, $q$DO $$ BEGIN RETURN 1; END $$ $q$),
    (5, $q$DO $$ BEGIN IF true; END $$ $q$),
    (6, $q$DO $$ BEGIN NULL END $$ $q$)
) v (n, c) ORDER BY n;

-- Queries.
DO $$
DECLARE r record; s stock%ROWTYPE; n bigint; who text; wanted int := 2;
BEGIN
    SELECT * INTO s FROM stock WHERE id = wanted;
    s.id := 4; s.qty := s.qty + 1;
    INSERT INTO stock SELECT s.* RETURNING name, qty INTO r;
    RAISE NOTICE '% % % %', s, r, r.qty, to_json(r);
    UPDATE stock SET qty = qty + wanted WHERE qty > 0;
    GET DIAGNOSTICS n = ROW_COUNT;
    RAISE NOTICE '% %', n, found;
    SELECT name INTO who FROM stock WHERE id = 99;
    RAISE NOTICE '% %', who, found;
    PERFORM 1 FROM stock;
    ASSERT found;
    FOR r IN SELECT id, name FROM stock ORDER BY id LOOP
        INSERT INTO stock VALUES (r.id + 10, upper(r.name));
    END LOOP;
    FOR n, who IN EXECUTE 'SELECT id, name FROM stock WHERE id > $1 ORDER BY 1' USING 12 LOOP
        RAISE NOTICE '% %', n, who;
    END LOOP;
    EXECUTE format('SELECT count(*) FROM %I WHERE id > $1', 'stock') INTO STRICT n USING wanted;
    CREATE TEMP TABLE some_stock AS SELECT id FROM stock WHERE id <= wanted;
    n := n * 100 + count(*) FROM some_stock;
    RAISE NOTICE '%', n;
END $$;
SELECT * FROM stock ORDER BY id;
SELECT pg_temp.error_of(c) FROM (VALUES
    (1, $q$DO $$ DECLARE n int; BEGIN SELECT id INTO STRICT n FROM stock; END $$ $q$),
    (2, $q$DO $$ DECLARE n int; BEGIN SELECT id INTO STRICT n FROM stock WHERE false; END $$ $q$),
    (3, $q$DO $$ DECLARE n int; BEGIN DELETE FROM stock RETURNING id INTO n; END $$ $q$),
    (4, $q$DO $$ BEGIN SELECT 1; END $$ $q$),
    (5, $q$DO $$ DECLARE r record; BEGIN RAISE NOTICE '%', r.a; END $$ $q$),
    (6, $q$DO $$ DECLARE r record; BEGIN SELECT 1 AS a INTO r; RAISE NOTICE '%', r.b; END $$ $q$),
    (7, $q$DO $$ DECLARE id int := 1; BEGIN PERFORM id FROM stock; END $$ $q$)
) v (n, c) ORDER BY n;
DO $$ #variable_conflict use_column
DECLARE id int := 1; BEGIN RAISE NOTICE '%', (SELECT max(id) FROM stock); END $$;
SELECT pg_temp.error_of(c) FROM (VALUES
    (1, $q$DO $$ BEGIN EXECUTE NULL; END $$ $q$)
) v (n, c) ORDER BY n;
DO $$ BEGIN VACUUM; END $$;

-- A handler undoes its block's rows, schema changes and settings, but not variables.
DO $$
DECLARE step int := 0; detail text; key text;
BEGIN
    INSERT INTO stock VALUES (20, 'kept');
    BEGIN
        step := 1;
        CREATE TABLE undone (a int);
        ALTER TABLE stock ADD COLUMN extra int;
        SET work_mem = '9MB';
        INSERT INTO stock VALUES (21, 'lost');
        INSERT INTO stock VALUES (1, 'twice');
    EXCEPTION
        WHEN division_by_zero OR SQLSTATE '22003' THEN RAISE 'wrong handler';
        WHEN integrity_constraint_violation THEN
            GET STACKED DIAGNOSTICS detail = PG_EXCEPTION_DETAIL, key = CONSTRAINT_NAME;
            RAISE NOTICE '% % % % %', step, SQLSTATE, SQLERRM, detail, key;
    END;
    RAISE NOTICE '% %', to_regclass('undone'), current_setting('work_mem');
END $$;
SELECT * FROM stock WHERE id >= 20 ORDER BY id;
DO 'BEGIN CREATE TYPE finish AS ENUM (''matt''); EXCEPTION WHEN duplicate_object THEN RAISE NOTICE ''exists''; END';
DO 'BEGIN CREATE TYPE finish AS ENUM (''matt''); EXCEPTION WHEN duplicate_object THEN RAISE NOTICE ''exists''; END';
DO $$ BEGIN
    BEGIN PERFORM 1 / 0; EXCEPTION WHEN OTHERS THEN RAISE WARNING 'first %', SQLERRM; RAISE; END;
EXCEPTION WHEN division_by_zero THEN
    RAISE EXCEPTION 'second' USING ERRCODE = 'check_violation', HINT = 'h', DETAIL = SQLSTATE;
END $$;
DO $$ BEGIN ASSERT 1 > 2, 'no'; EXCEPTION WHEN OTHERS THEN NULL; END $$;
SELECT pg_temp.error_of(c) FROM (VALUES
    (1, $q$DO $$ BEGIN RAISE unique_violation; END $$ $q$),
    (2, $q$DO $$ BEGIN RAISE; END $$ $q$),
    (3, $q$DO $$ BEGIN RAISE '% %', 1; END $$ $q$),
    (4, $q$DO $$ BEGIN NULL; EXCEPTION WHEN no_such_condition THEN NULL; END $$ $q$)
) v (n, c) ORDER BY n;

-- A block is atomic, and part of its transaction.
DO $$ BEGIN DELETE FROM stock; DROP TYPE finish; RAISE 'stop'; END $$;
BEGIN;
DO $$ BEGIN DO $inner$ BEGIN DELETE FROM stock; END $inner$; END $$;
SELECT count(*) FROM stock;
ROLLBACK;
SELECT count(*), 'matt'::finish FROM stock;
BEGIN READ ONLY;
DO $$ BEGIN DELETE FROM stock; END $$;
ROLLBACK;
SET statement_timeout = 30;
DO $$ BEGIN LOOP BEGIN PERFORM 1; EXCEPTION WHEN OTHERS THEN NULL; END; END LOOP; END $$;
DO $$ BEGIN LOOP END LOOP; END $$;
RESET statement_timeout;
DROP TABLE stock, some_stock;
DROP TYPE finish;

-- A handler also discards its block's deferred checks and notifications.
CREATE TABLE parent (id int PRIMARY KEY);
CREATE TABLE child (id int REFERENCES parent DEFERRABLE INITIALLY DEFERRED);
LISTEN news;
DO $$ BEGIN
    INSERT INTO child VALUES (1);
    NOTIFY news;
    RAISE 'undo';
EXCEPTION WHEN raise_exception THEN
    INSERT INTO child VALUES (2);
    INSERT INTO parent VALUES (2);
END $$;
DO $$ BEGIN INSERT INTO child VALUES (3); EXCEPTION WHEN OTHERS THEN NULL; END $$;
SELECT * FROM child;
DROP TABLE child, parent;
