-- Statements that routines run inside another statement.
CREATE TABLE item (id int PRIMARY KEY, code text UNIQUE, n int DEFAULT 0);
CREATE TABLE part (id int PRIMARY KEY, item int REFERENCES item);
CREATE TABLE audit (what text);
CREATE FUNCTION note(x int) RETURNS int LANGUAGE sql
    AS $$ INSERT INTO audit VALUES (x); SELECT x $$;
CREATE FUNCTION notes_now() RETURNS bigint LANGUAGE sql VOLATILE
    AS $$ SELECT count(*) FROM audit $$;
CREATE FUNCTION notes_then() RETURNS bigint LANGUAGE sql STABLE
    AS $$ SELECT count(*) FROM audit $$;

-- A volatile function sees earlier writes, a stable one the caller's snapshot.
SELECT note(i), notes_now(), notes_then() FROM generate_series(1, 3) i;
BEGIN;
SELECT note(4);
SELECT note(5), notes_now(), notes_then();
ROLLBACK;

-- A statement is atomic with the writes of its functions.
SELECT 1 / (note(i) - 8) FROM generate_series(6, 8) i;
INSERT INTO item (id) VALUES (note(1)), (note(1));
INSERT INTO item (id, code) VALUES (note(10), 'a'), (note(20), 'b') RETURNING note(id + 1);
UPDATE item SET n = note(id + 2);
WITH gone AS (DELETE FROM item RETURNING id) SELECT 1 / (note(id) - 20) FROM gone;
PREPARE add (int) AS INSERT INTO item (id) VALUES (note($1));
EXECUTE add(30);
EXECUTE add(30);
DEALLOCATE add;
COPY (SELECT note(40)) TO STDOUT;
CREATE TABLE filled (id int PRIMARY KEY, n int DEFAULT note(50));
COPY filled (id) FROM STDIN;
1
2
\.
COPY filled (id) FROM STDIN;
3
3
\.
CREATE TABLE made AS SELECT note(60) AS n;
DECLARE held CURSOR WITH HOLD FOR SELECT note(70);
FETCH held;
CLOSE held;
SELECT string_agg(what, ' ' ORDER BY what::int) FROM audit;
SELECT * FROM item ORDER BY id;

-- Keys hold between a statement and those inside it.
CREATE FUNCTION add_item(i int, c text) RETURNS int LANGUAGE sql
    AS $$ INSERT INTO item (id, code) VALUES (i, c) RETURNING id $$;
CREATE FUNCTION drop_item(i int) RETURNS int LANGUAGE sql
    AS $$ DELETE FROM item WHERE id = i; SELECT i $$;
CREATE FUNCTION add_part(i int) RETURNS int LANGUAGE sql
    AS $$ INSERT INTO part VALUES (i, i); SELECT i $$;
CREATE FUNCTION bump(i int) RETURNS int LANGUAGE sql
    AS $$ UPDATE item SET n = n + 1 WHERE id = i; SELECT i $$;
INSERT INTO item (id) VALUES (add_item(40, 'c'));
INSERT INTO item (id, code) VALUES (add_item(40, 'c') + 1, 'c');
INSERT INTO item (id) VALUES (add_item(40, 'c')) ON CONFLICT DO NOTHING;
INSERT INTO item (id, code) VALUES (add_item(41, 'd') + 1, 'd') ON CONFLICT (code) DO NOTHING;
UPDATE item SET code = 'e', n = add_item(42, 'e') WHERE id = 10;
INSERT INTO part VALUES (1, add_item(50, 'f'));
INSERT INTO part VALUES (2, drop_item(30));
INSERT INTO part VALUES (3, 30) RETURNING drop_item(30);
DELETE FROM item WHERE id = 20 AND add_part(id) > 0;
DELETE FROM item WHERE id = 20 RETURNING add_part(id);
-- A row that a nested statement has changed is not overwritten.
UPDATE item SET n = bump(id) WHERE id = 10;
DELETE FROM item WHERE id = 10 AND bump(id) > 0;
UPDATE item SET n = bump(20) WHERE id = 10;
BEGIN;
INSERT INTO item (id) VALUES (60);
UPDATE item SET n = drop_item(id) WHERE id = 60;
ROLLBACK;
SELECT * FROM item ORDER BY id;
SELECT * FROM part ORDER BY id;

-- The same for a temporary table.
CREATE TEMP TABLE scratch (id int PRIMARY KEY, n int);
CREATE FUNCTION scribble(i int) RETURNS int LANGUAGE sql
    AS $$ INSERT INTO scratch VALUES (i, 0) ON CONFLICT (id) DO UPDATE SET n = 9; SELECT i $$;
CREATE FUNCTION scribbles() RETURNS bigint LANGUAGE sql STABLE
    AS $$ SELECT count(*) FROM scratch $$;
INSERT INTO scratch VALUES (scribble(1), 1);
INSERT INTO scratch VALUES (scribble(1) + 1, 1);
UPDATE scratch SET n = scribble(id);
SELECT scribble(3), scribbles();
SELECT * FROM scratch ORDER BY id;

-- Bodies in SQL.
CREATE FUNCTION items(least_id int) RETURNS SETOF item LANGUAGE sql
    AS $$ SELECT 1; SELECT * FROM item WHERE id >= least_id ORDER BY id $$;
SELECT * FROM items(40) ORDER BY id;
SELECT items(50);
CREATE FUNCTION first_of(anyarray) RETURNS anyelement LANGUAGE sql
    AS $$ SELECT 1; SELECT x FROM unnest($1) x $$;
SELECT first_of(ARRAY[1, 2]), first_of(ARRAY['a']), first_of('{}'::date[]);
CREATE OR REPLACE FUNCTION notes_then() RETURNS bigint LANGUAGE sql STABLE
    AS $$ DELETE FROM audit; SELECT 1 $$;
SELECT notes_then();
CREATE FUNCTION depth(n int) RETURNS int LANGUAGE sql
    AS $$ SELECT 1; SELECT CASE WHEN n = 0 THEN 0 ELSE depth(n - 1) + 1 END $$;
SELECT depth(300);
\set VERBOSITY sqlstate
SELECT depth(-1);
\set VERBOSITY default
BEGIN READ ONLY;
SELECT note(1);
ROLLBACK;

-- SECURITY DEFINER and SET end with the call.
CREATE ROLE routine_statements_user;
CREATE FUNCTION as_owner() RETURNS text LANGUAGE sql SECURITY DEFINER SET app.x = 'inner'
    AS $$ SELECT note(80); SELECT (current_user = session_user) || ' ' || current_setting('app.x') $$;
CREATE FUNCTION switch_role() RETURNS void LANGUAGE sql SECURITY DEFINER AS $$ RESET ROLE $$;
SET app.x = 'outer';
SET ROLE routine_statements_user;
SELECT as_owner(), current_user, current_setting('app.x');
SELECT note(81);
SELECT switch_role();
RESET ROLE;
DROP ROLE routine_statements_user;

-- CALL.
CREATE PROCEDURE store(i int, INOUT total bigint DEFAULT NULL) LANGUAGE sql
    AS $$ INSERT INTO item (id) VALUES (i); SELECT count(*) FROM item $$;
CREATE PROCEDURE clear() LANGUAGE sql AS $$ DELETE FROM audit $$;
CALL store(note(90));
CALL store(total => 1, i => 91);
CALL store(91);
CALL clear();
SELECT notes_now();
CALL note(1);
SELECT clear();

-- A function may not change the definition of a table that its caller uses.
CREATE FUNCTION run(command text) RETURNS int LANGUAGE plpgsql
    AS $$ BEGIN EXECUTE command; RETURN 1; END $$;
SELECT run('TRUNCATE part') FROM part;
UPDATE item SET n = run('ALTER TABLE item ADD COLUMN z int');
INSERT INTO audit VALUES (run('DROP TABLE audit'));
INSERT INTO audit VALUES (run('ALTER TABLE item ADD COLUMN z int'));

-- A volatile function sees the rows that its caller has written so far.
CREATE TABLE ranked (id serial PRIMARY KEY, rank int UNIQUE, seen bigint);
CREATE FUNCTION next_rank() RETURNS int LANGUAGE sql
    AS $$ SELECT coalesce(max(rank), 0) + 1 FROM ranked $$;
CREATE FUNCTION unseen() RETURNS bigint LANGUAGE sql
    AS $$ SELECT count(*) FROM ranked WHERE seen IS NULL $$;
INSERT INTO ranked (rank) VALUES (next_rank()), (next_rank());
INSERT INTO ranked (rank) SELECT next_rank() FROM generate_series(1, 2);
ALTER TABLE ranked ALTER rank SET DEFAULT next_rank();
COPY ranked (seen) FROM STDIN;
\N
\N
\.
SELECT id, rank FROM ranked ORDER BY id;
UPDATE ranked SET seen = unseen();
SELECT seen FROM ranked ORDER BY seen;
