-- The context of an error has the text of a query, unless a loop or a cursor
-- fetches its rows.
\pset format unaligned
CREATE FUNCTION caught() RETURNS text LANGUAGE plpgsql AS $$
DECLARE c text;
BEGIN
    RAISE 'no';
EXCEPTION WHEN others THEN
    GET STACKED DIAGNOSTICS c = PG_EXCEPTION_CONTEXT;
    RETURN c;
END $$;
CREATE FUNCTION stack() RETURNS text LANGUAGE plpgsql AS $$
DECLARE c text;
BEGIN
    GET DIAGNOSTICS c = PG_CONTEXT;
    RETURN c;
END $$;
CREATE FUNCTION contexts() RETURNS SETOF text LANGUAGE plpgsql AS $$
DECLARE t text; k CURSOR FOR SELECT caught() AS c; d refcursor;
BEGIN
    FOR t IN SELECT * FROM caught() LOOP RETURN NEXT t; END LOOP;
    FOR t IN SELECT stack() LOOP RETURN NEXT t; END LOOP;
    FOR t IN EXECUTE 'SELECT caught()' LOOP RETURN NEXT t; END LOOP;
    FOR r IN k LOOP RETURN NEXT r.c; END LOOP;
    OPEN d FOR SELECT caught();
    FETCH d INTO t;
    RETURN NEXT t;
    SELECT caught() INTO t FROM generate_series(1, 1);
    RETURN NEXT t;
    RETURN QUERY SELECT caught();
    RETURN QUERY EXECUTE 'SELECT caught()';
END $$;
SELECT contexts FROM contexts() WITH ORDINALITY ORDER BY ordinality;
\set SHOW_CONTEXT errors
DO $$ DECLARE n int; BEGIN
    FOR n IN SELECT 1 / (20 - g) FROM generate_series(1, 20) g LOOP END LOOP;
END $$;
DO $$ DECLARE n int; BEGIN
    FOR n IN EXECUTE 'SELECT 1 / g FROM generate_series(0, 1) g' LOOP END LOOP;
END $$;
-- An SQL function names its statement.
CREATE FUNCTION through_sql() RETURNS SETOF text LANGUAGE sql AS $$
    SELECT 1; SELECT caught() $$;
SELECT through_sql();
