-- The whole row of a function in FROM has the function's result type
\pset format unaligned
CREATE TYPE pair AS (a int, b text);
CREATE TABLE t (id int PRIMARY KEY, p pair);
INSERT INTO t VALUES (1, (2, 'x'));
CREATE FUNCTION inlined() RETURNS SETOF t LANGUAGE sql STABLE AS 'SELECT * FROM t';
CREATE FUNCTION single() RETURNS pair LANGUAGE plpgsql AS $$ BEGIN RETURN (1, 'y'::text); END $$;
CREATE FUNCTION outs(OUT a int, OUT b int) LANGUAGE sql AS 'SELECT 1, 2';
SELECT pg_typeof(f), f, (f).id FROM inlined() f;
SELECT pg_typeof(f), to_json(f), (f).x FROM single() f (x, y);
SELECT pg_typeof(f) FROM outs() f;
SELECT pg_typeof(f) FROM single() WITH ORDINALITY f;
SELECT pg_typeof(f) FROM ROWS FROM (single(), inlined()) f;
SELECT pg_typeof(f), pg_typeof(ARRAY[f]) FROM t, unnest(ARRAY[p]) f;
SELECT pg_typeof(f), f FROM t LEFT JOIN json_populate_record(NULL::pair, '{"a": 3}') f ON a = id;
CREATE VIEW v AS SELECT f FROM single() f;
SELECT pg_typeof(f), f, pg_get_viewdef('v') FROM v;
