-- What pgTAP needs: the functions of type modifiers, and cursors over prepared statements.
SELECT typname, typmodin, typmodout FROM pg_type WHERE typname IN ('varchar', '_numeric', 'int4') ORDER BY 1;
SELECT numerictypmodin('{8,3}'), varchartypmodout(14), timestamptztypmodout(2), timetypmodout(-1), bittypmodout(-1);
SELECT varchartypmodin('{0}');
SELECT varchartypmodin('{NULL}');
CREATE TABLE bad (c cstring[]);
DO $$ DECLARE args cstring[] := '{12}'::text; BEGIN RAISE NOTICE '%', bpchartypmodin(args); END $$;

CREATE TABLE t AS SELECT generate_series(1, 4) AS n;
PREPARE above (int) AS SELECT n FROM t WHERE n > $1 ORDER BY n;
CREATE FUNCTION opened(c refcursor) RETURNS int LANGUAGE plpgsql AS $$
DECLARE first int;
BEGIN OPEN c SCROLL FOR EXECUTE 'EXECUTE above(1)'; FETCH c INTO first; DELETE FROM t; RETURN first; END $$;
BEGIN;
SELECT opened('c');
FETCH ALL c;
FETCH FIRST c;
DEALLOCATE above;
COMMIT;
