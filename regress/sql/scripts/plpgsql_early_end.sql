-- Loops that may end early read their query on demand.
CREATE TABLE ee_lot (id int PRIMARY KEY, n int, at timestamptz);
CREATE TABLE ee_log (id int PRIMARY KEY, n int);
INSERT INTO ee_lot SELECT g, g * 7 % 1000, '2026-01-01 00:00+00'::timestamptz + g * interval '1 hour' FROM generate_series(1, 3000) g;
CREATE FUNCTION ee_walk(query text, last int) RETURNS text LANGUAGE plpgsql AS $$
DECLARE r record; rows int := 0; seen text := '';
BEGIN
    FOR r IN EXECUTE query LOOP
        rows := rows + 1; seen := md5(seen || r::text);
        EXIT WHEN rows = last;
    END LOOP;
    RETURN concat_ws(' ', found, rows, seen);
END $$;
SET timezone = 'UTC';
SELECT n, last, ee_walk('SELECT id, n FROM ee_lot WHERE id <= ' || n || ' ORDER BY id', last)
FROM unnest('{0,59,60,61,120,121,3000}'::int[]) n, unnest('{1,60,61,9999}'::int[]) last ORDER BY 1, 2;
SELECT last, ee_walk('SELECT id FROM ee_lot ORDER BY n, id', last), ee_walk('SELECT n, count(*) FROM ee_lot GROUP BY n ORDER BY n', last)
FROM unnest('{5,500,9999}'::int[]) last;
SELECT ee_walk('SELECT at::text FROM ee_lot WHERE at::date > ''2026-01-02'' ORDER BY id DESC', 700);
-- A row that the loop does not approach raises no error, and an endless query ends.
SELECT ee_walk('SELECT 1 / (id - 2900) FROM ee_lot ORDER BY id', 5);
SELECT ee_walk('WITH RECURSIVE s (n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM s) TABLE s', 300);
DO $$ BEGIN PERFORM ee_walk('SELECT 1 / (id - 2900) FROM ee_lot ORDER BY id', 2950);
EXCEPTION WHEN division_by_zero THEN RAISE NOTICE 'failed'; END $$;
-- The query keeps its snapshot and its variables, and the text of a dynamic one is computed once.
CREATE SEQUENCE ee_calls;
DO $$
DECLARE r record; total bigint := 0; bound int := 2000;
BEGIN
    <<outer>> FOR i IN 1..2 LOOP
        FOR r IN SELECT id, n FROM ee_lot WHERE id <= bound ORDER BY id LOOP
            bound := 600; total := total + r.n;
            UPDATE ee_lot SET n = n + 1 WHERE id = r.id + 300;
            INSERT INTO ee_log VALUES (i * 10000 + r.id, r.n);
            IF r.id = 200 THEN DELETE FROM ee_lot WHERE id BETWEEN 500 AND 510; END IF;
            CONTINUE outer WHEN r.id = 900;
        END LOOP;
    END LOOP;
    FOR r IN EXECUTE 'SELECT id + $1 id FROM ee_lot ORDER BY 1' USING nextval('ee_calls') LOOP
        EXIT WHEN r.id > 2500;
    END LOOP;
    RAISE NOTICE '% % %', total, r.id, nextval('ee_calls');
END $$;
SELECT count(*), sum(n) FROM ee_log;
-- It outlasts a handler, a change of a setting, COMMIT and ROLLBACK.
DO $$
DECLARE r record; total bigint := 0;
BEGIN
    FOR r IN SELECT id, n FROM ee_lot ORDER BY id LOOP
        BEGIN
            INSERT INTO ee_log VALUES (r.id % 300, r.n);
        EXCEPTION WHEN unique_violation THEN total := total + r.n;
        END;
        IF r.id = 150 THEN COMMIT; ELSIF r.id = 200 THEN DELETE FROM ee_lot; ROLLBACK; END IF;
        EXIT WHEN r.id = 700;
    END LOOP;
    RAISE NOTICE '%', total;
END $$;
CREATE FUNCTION ee_move() RETURNS text LANGUAGE sql AS $$ SELECT set_config('timezone', 'Asia/Tokyo', true) $$;
DO $$
DECLARE r record;
BEGIN
    FOR r IN SELECT id, at::text FROM ee_lot ORDER BY id LOOP
        IF r.id = 20 THEN PERFORM ee_move(); END IF;
        EXIT WHEN r.id = 400;
    END LOOP;
    RAISE NOTICE '%', r.at;
END $$;
SELECT count(*) FROM pg_cursors;
RESET timezone;
DROP TABLE ee_lot, ee_log;
DROP SEQUENCE ee_calls;
DROP FUNCTION ee_walk, ee_move;
