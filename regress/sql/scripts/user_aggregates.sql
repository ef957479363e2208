-- CREATE AGGREGATE.
CREATE TABLE v (id integer PRIMARY KEY, g text, n integer);
INSERT INTO v VALUES (1, 'a', 2), (2, 'a', NULL), (3, 'a', 5), (4, 'b', 7), (5, 'b', 7), (6, 'c', NULL);

CREATE AGGREGATE product(integer) (sfunc = int4mul, stype = integer);
CREATE AGGREGATE glue (basetype = text, sfunc = textcat, stype = text, initcond = '');
CREATE AGGREGATE collect(anycompatible) (sfunc = array_append, stype = anycompatiblearray, initcond = '{}');
SELECT g, product(n), product(DISTINCT n), glue(g ORDER BY id), collect(n ORDER BY id DESC) FILTER (WHERE id > 1)
    FROM v GROUP BY g ORDER BY g;
SELECT product(n), glue(g), collect(id) FROM v WHERE false;

CREATE FUNCTION keep_first(anyelement, anyelement) RETURNS anyelement IMMUTABLE STRICT LANGUAGE sql AS 'SELECT $1';
CREATE AGGREGATE first(anyelement) (sfunc = keep_first, stype = anyelement, parallel = safe);
SELECT first(n ORDER BY id DESC), first(g ORDER BY id) FROM v;

CREATE TYPE mean_state AS (total bigint, n bigint);
CREATE FUNCTION mean_add(s mean_state, x integer) RETURNS mean_state STRICT LANGUAGE sql AS 'SELECT s.total + x, s.n + 1';
CREATE FUNCTION mean_end(s mean_state) RETURNS numeric LANGUAGE sql AS 'SELECT round(s.total::numeric / nullif(s.n, 0), 2)';
CREATE AGGREGATE mean(integer) (sfunc = mean_add, stype = mean_state, finalfunc = mean_end, initcond = '(0,0)');
SELECT g, mean(n) FROM v GROUP BY ROLLUP (g) HAVING mean(n) > 0 ORDER BY g;
SELECT id, mean(n) OVER (ORDER BY id ROWS 1 PRECEDING), product(n) OVER (PARTITION BY g ORDER BY id) FROM v ORDER BY id;

CREATE FUNCTION bump(bigint) RETURNS bigint LANGUAGE sql RETURN $1 + 1;
CREATE AGGREGATE tally(*) (sfunc = bump, stype = bigint, initcond = 0);
SELECT tally(*) FROM v;
SELECT tally() FROM v;

-- The moving implementation serves frames whose start moves.
CREATE FUNCTION trail_in(text, integer) RETURNS text STRICT LANGUAGE sql RETURN $1 || '+' || $2;
CREATE FUNCTION trail_out(text, integer) RETURNS text STRICT LANGUAGE sql RETURN $1 || '-' || $2;
CREATE AGGREGATE trail(integer) (sfunc = trail_in, stype = text, initcond = 'p',
    msfunc = trail_in, minvfunc = trail_out, mstype = text, minitcond = 'm');
SELECT id, trail(id) OVER (ORDER BY id ROWS 1 PRECEDING), trail(id) OVER (ORDER BY id) FROM v ORDER BY id;

CREATE AGGREGATE spread(float8) (sfunc = float8_accum, stype = float8[], finalfunc = float8_stddev_samp,
    combinefunc = float8_combine, initcond = '{0,0,0}');
SELECT g, round(spread(n)::numeric, 6) FROM v GROUP BY g ORDER BY g;

CREATE AGGREGATE bad(integer) (sfunc = int4mul);
CREATE AGGREGATE bad(integer) (sfunc = missing, stype = integer);
CREATE AGGREGATE bad(integer) (sfunc = int4eq, stype = integer);
CREATE AGGREGATE bad(integer) (sfunc = trail_in, stype = text);
CREATE AGGREGATE bad(integer) (sfunc = int4mul, stype = integer, initcond = 'x');
CREATE AGGREGATE bad(integer) (sfunc = keep_first, stype = anyelement);
SELECT id FROM v WHERE product(n) > 0;

CREATE VIEW means AS SELECT g, mean(n) FROM v GROUP BY g;
ALTER AGGREGATE mean(integer) RENAME TO average;
ALTER FUNCTION mean_add RENAME TO average_add;
SELECT * FROM means ORDER BY g;
SELECT pg_get_viewdef('means'::regclass, true);
SELECT aggfnoid, aggkind, aggtransfn, aggfinalfn, aggtranstype::regtype, agginitval
    FROM pg_aggregate WHERE aggfnoid IN ('average'::regproc, 'glue'::regproc) ORDER BY aggfnoid::text;
DROP FUNCTION mean_end;
DROP FUNCTION mean_end CASCADE;
DROP AGGREGATE tally(*);
SELECT tally(*) FROM v;

-- Five arguments, also as a window function with a filter.
CREATE FUNCTION five_step(int, int, int, int, int, int) RETURNS int LANGUAGE sql
    RETURN $1 + $2 * $3 + $4 * $5 - $6;
CREATE AGGREGATE five(int, int, int, int, int) (sfunc = five_step, stype = int, initcond = 0);
SELECT five(i, 2, i, i, 1), five(DISTINCT i % 2, 1, 2, 3, 4) FROM generate_series(1, 4) i;
SELECT five(i, 2, i, i, 1) FILTER (WHERE i <> 2) OVER (ORDER BY i ROWS 1 PRECEDING) FROM generate_series(1, 4) i;
