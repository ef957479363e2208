-- Cursors in PL/pgSQL.
CREATE TABLE shelf (id int PRIMARY KEY, title text);
INSERT INTO shelf SELECT i, 'book ' || i FROM generate_series(1, 5) i;

-- Bound cursors, arguments and directions.
DO $$
DECLARE
    c SCROLL CURSOR (low int, high int) FOR
        SELECT * FROM shelf WHERE id BETWEEN low AND high ORDER BY id;
    r shelf;
    n int;
BEGIN
    OPEN c(high := 4, low := 2);
    FETCH c INTO r;                RAISE NOTICE '% % %', c, r, FOUND;
    FETCH LAST FROM c INTO r;      RAISE NOTICE '%', r;
    FETCH PRIOR IN c INTO r;       RAISE NOTICE '%', r;
    FETCH ABSOLUTE 1 FROM c INTO r; RAISE NOTICE '%', r;
    MOVE FORWARD ALL IN c;
    GET DIAGNOSTICS n = ROW_COUNT; RAISE NOTICE 'moved %', n;
    FETCH c INTO r;                RAISE NOTICE '% %', r, FOUND;
    FETCH RELATIVE -n FROM c INTO r; RAISE NOTICE '%', r;
    CLOSE c;
    FOR b IN c(4, 9) LOOP
        INSERT INTO shelf VALUES (b.id + 2, 'copy of ' || b.title);
    END LOOP;
END $$;

-- A cursor does not see later writes.
DO $$
DECLARE c refcursor; n int; seen int[] := '{}';
BEGIN
    OPEN c FOR EXECUTE 'SELECT id FROM shelf WHERE id > $1 ORDER BY id' USING 5;
    INSERT INTO shelf VALUES (8, 'late');
    LOOP
        FETCH c INTO n;
        EXIT WHEN NOT FOUND;
        seen := seen || n;
    END LOOP;
    RAISE NOTICE '%', seen;
END $$;

-- WHERE CURRENT OF.
DO $$
DECLARE
    c CURSOR FOR SELECT * FROM shelf WHERE id > 5 FOR UPDATE;
    other refcursor := 'named';
    r record;
BEGIN
    FOR b IN c LOOP
        UPDATE shelf SET title = upper(title) WHERE CURRENT OF c;
    END LOOP;
    OPEN other FOR SELECT * FROM shelf WHERE id = 8 FOR UPDATE;
    FETCH other INTO r;
    DELETE FROM shelf WHERE CURRENT OF other;
END $$;
SELECT * FROM shelf ORDER BY id;

-- A cursor outlives its function, and even its function's definition.
CREATE FUNCTION titles(c refcursor, after int) RETURNS refcursor LANGUAGE plpgsql AS $$
BEGIN
    OPEN c FOR SELECT title FROM shelf WHERE id > after ORDER BY id;
    RETURN c;
END $$;
BEGIN;
SELECT titles('one', 5), titles('two', 3);
DROP FUNCTION titles;
FETCH 2 FROM two;
FETCH ALL FROM one;
DO $$ DECLARE c refcursor := 'two'; t text;
BEGIN FETCH c INTO t; RAISE NOTICE '%', t; CLOSE c; END $$;
COMMIT;

-- Errors.
CREATE FUNCTION failure(body text) RETURNS text LANGUAGE plpgsql AS $$
BEGIN
    EXECUTE format('DO %L', body);
    RETURN 'ok';
EXCEPTION WHEN OTHERS THEN
    RETURN SQLSTATE || ' ' || SQLERRM;
END $$;
SELECT failure(b) FROM (VALUES
    (1, 'DECLARE c CURSOR FOR SELECT 1; BEGIN OPEN c; OPEN c; END'),
    (2, 'DECLARE c refcursor; BEGIN CLOSE c; END'),
    (3, 'DECLARE c CURSOR FOR SELECT 1; BEGIN MOVE c; END'),
    (4, 'DECLARE c CURSOR (a int) FOR SELECT a; BEGIN OPEN c; END'),
    (5, 'DECLARE c CURSOR (a int) FOR SELECT a; BEGIN OPEN c(1, 2); END'),
    (6, 'DECLARE c CURSOR (a int) FOR SELECT a; BEGIN OPEN c(b := 1); END'),
    (7, 'DECLARE c NO SCROLL CURSOR FOR SELECT 1; BEGIN OPEN c; MOVE LAST IN c; END'),
    (8, 'DECLARE c refcursor; n int; BEGIN FETCH ALL FROM c INTO n; END'),
    (9, 'DECLARE c text; BEGIN OPEN c FOR SELECT 1; END'),
    (10, 'DECLARE c refcursor; BEGIN OPEN c FOR DELETE FROM shelf; END'),
    (11, 'DECLARE c CURSOR FOR SELECT 1; BEGIN
          BEGIN OPEN c; RAISE ''undo''; EXCEPTION WHEN OTHERS THEN NULL; END; MOVE c; END')
) v (n, b) ORDER BY n;

-- Loops go on across COMMIT and ROLLBACK.
DO $$
DECLARE c CURSOR FOR SELECT id FROM shelf ORDER BY id;
BEGIN
    FOR b IN c LOOP
        DELETE FROM shelf WHERE id = b.id;
        IF b.id % 2 = 0 THEN COMMIT; ELSE ROLLBACK; END IF;
    END LOOP;
END $$;
SELECT id FROM shelf ORDER BY id;
DROP FUNCTION failure;
DROP TABLE shelf;
