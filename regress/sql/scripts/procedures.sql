-- Transaction control in procedures and DO blocks.
CREATE TABLE step (n int PRIMARY KEY);
CREATE PROCEDURE keep_even(upto int, INOUT kept int DEFAULT 0) LANGUAGE plpgsql AS $$
BEGIN
    FOR i IN 1..upto LOOP
        INSERT INTO step VALUES (i);
        IF i % 2 = 0 THEN
            COMMIT;
            kept := kept + 1;
        ELSE
            ROLLBACK;
        END IF;
    END LOOP;
END $$;
CALL keep_even(5);
SELECT * FROM step ORDER BY n;

-- An error undoes only the last transaction.
DO $$
BEGIN
    DELETE FROM step;
    CALL keep_even(0, NULL);
END $$;
DO $$
DECLARE
    kept int := 0;
BEGIN
    DELETE FROM step;
    COMMIT;
    CALL keep_even(2, kept);
    INSERT INTO step VALUES (10);
    CREATE TABLE committed_table (n int);
    COMMIT;
    INSERT INTO step VALUES (11);
    CREATE TABLE undone_table (n int);
    RAISE 'kept %', kept;
END $$;
SELECT n, to_regclass('committed_table'), to_regclass('undone_table') FROM step ORDER BY n;

-- A loop over a query goes on after COMMIT.
DO $$
DECLARE
    r record;
BEGIN
    FOR r IN SELECT n FROM step ORDER BY n LOOP
        INSERT INTO step VALUES (r.n + 100);
        COMMIT;
    END LOOP;
END $$;
SELECT * FROM step ORDER BY n;

-- AND CHAIN keeps the transaction's properties, and COMMIT ends SET LOCAL.
DO $$
BEGIN
    COMMIT;
    SET TRANSACTION ISOLATION LEVEL REPEATABLE READ;
    SET LOCAL app.x = 'local';
    COMMIT AND CHAIN;
    RAISE NOTICE '% [%]', current_setting('transaction_isolation'), current_setting('app.x');
    COMMIT;
    RAISE NOTICE '%', current_setting('transaction_isolation');
END $$;

-- A deferred constraint fails the COMMIT.
CREATE TABLE child (n int REFERENCES step INITIALLY DEFERRED);
DO $$ BEGIN INSERT INTO child VALUES (2); COMMIT; INSERT INTO child VALUES (3); COMMIT; END $$;
DO $$ BEGIN INSERT INTO child VALUES (4); END $$;
SELECT * FROM child;

-- Where a transaction cannot end.
CREATE PROCEDURE just_commit() LANGUAGE plpgsql AS $$ BEGIN COMMIT; END $$;
CREATE FUNCTION calls_it() RETURNS int LANGUAGE plpgsql AS $$ BEGIN CALL just_commit(); RETURN 1; END $$;
CREATE PROCEDURE in_sql() LANGUAGE sql AS $$ CALL just_commit() $$;
CALL just_commit();
BEGIN;
CALL just_commit();
ROLLBACK;
SELECT 1 \; CALL just_commit();
SELECT calls_it();
CALL in_sql();
DO $$ BEGIN CALL just_commit(); EXCEPTION WHEN division_by_zero THEN NULL; END $$;
ALTER PROCEDURE just_commit() SECURITY DEFINER;
CALL just_commit();
ALTER PROCEDURE just_commit() SECURITY INVOKER SET work_mem = '8MB';
CALL just_commit();

-- A stable function in an expression of a volatile one sees its writes.
CREATE FUNCTION steps() RETURNS bigint LANGUAGE plpgsql STABLE AS $$
BEGIN RETURN (SELECT count(*) FROM step); END $$;
CREATE FUNCTION add_step(i int) RETURNS bigint LANGUAGE plpgsql AS $$
BEGIN INSERT INTO step VALUES (i); RETURN steps(); END $$;
SELECT add_step(i), steps() FROM generate_series(20, 22) i;

-- A function that first needs SQL in the middle of a large statement.
CREATE TABLE load (id int PRIMARY KEY, pad text);
CREATE FUNCTION late(i int, fail boolean) RETURNS int LANGUAGE plpgsql AS $$
BEGIN
    IF i = 2500 THEN
        INSERT INTO step VALUES (i);
    END IF;
    RETURN CASE WHEN fail AND i = 3000 THEN 1 ELSE i END;
END $$;
INSERT INTO load SELECT late(i, true), repeat('x', 4000) FROM generate_series(1, 3000) i;
SELECT (SELECT count(*) FROM load), steps();
INSERT INTO load SELECT late(i, false), repeat('x', 4000) FROM generate_series(1, 3000) i;
SELECT (SELECT count(*) FROM load), steps();
-- statement_timestamp() is that of the client's statement, also after COMMIT.
CREATE FUNCTION nested_time() RETURNS timestamptz LANGUAGE plpgsql AS $$
BEGIN
    PERFORM pg_sleep(0.002);
    RETURN (SELECT statement_timestamp() FROM (SELECT count(*) FROM load) s);
END $$;
SELECT nested_time() = statement_timestamp() AS same;
DO $$
DECLARE
    sent timestamptz := statement_timestamp();
    begun timestamptz := now();
BEGIN
    FOR i IN 1..3 LOOP
        PERFORM pg_sleep(0.002);
        IF i = 1 THEN COMMIT; ELSIF i = 2 THEN ROLLBACK; ELSE COMMIT AND CHAIN; END IF;
        RAISE NOTICE '% % %', statement_timestamp() = sent, nested_time() = sent, now() > begun;
        begun := now();
    END LOOP;
END $$;
