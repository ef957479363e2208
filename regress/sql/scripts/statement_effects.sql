-- Calls see what earlier calls and earlier rows of their statement have done.
CREATE FUNCTION enter(who text) RETURNS text LANGUAGE plpgsql AS $$
BEGIN PERFORM set_config('app.tenant', who, false); RETURN who; END $$;
CREATE FUNCTION enter_sql(who text) RETURNS text LANGUAGE sql AS 'SELECT enter(who)';
CREATE FUNCTION run(command text) RETURNS int LANGUAGE plpgsql AS $$
BEGIN EXECUTE command; RETURN 0; END $$;
CREATE FUNCTION tenant() RETURNS text STABLE RETURN current_setting('app.tenant');
CREATE FUNCTION tenant_pl() RETURNS text STABLE LANGUAGE plpgsql AS $$
BEGIN RETURN current_setting('app.tenant'); END $$;
CREATE VIEW whoami AS SELECT current_setting('app.tenant') AS who;
SET app.tenant = 'first';
SELECT tenant(), enter('a'), current_setting('app.tenant'), tenant(), tenant_pl();
SELECT run('SET app.tenant = b'), upper(tenant()), (SELECT who FROM whoami);
SELECT tenant(), set_config('app.tenant', g::text, false) FROM generate_series(1, 3) g;
SELECT tenant() FROM generate_series(4, 5) g WHERE enter_sql(g::text) <> '';
SELECT string_agg(enter(g::text) || tenant(), ' ') FROM generate_series(1, 3) g;
SELECT tenant() FROM enter('c');
VALUES (enter('d')), (tenant());
SELECT enter('e') UNION ALL SELECT tenant();
CREATE TABLE copied AS SELECT enter('f'), tenant();
TABLE copied;
CREATE TABLE owned (who text PRIMARY KEY);
INSERT INTO owned VALUES ('f'), ('g'), ('h'), ('i');
SELECT enter('g'), (SELECT who FROM owned WHERE who = tenant());
SELECT enter('h') UNION ALL SELECT who FROM owned WHERE who = tenant_pl() ORDER BY 1;
WITH e AS (SELECT enter('i')) SELECT (SELECT count(*) FROM owned WHERE who < tenant()) FROM e;

-- Parameters that other functions depend on.
SELECT set_config('timezone', 'Asia/Tokyo', true), '2020-01-01 00:00+00'::timestamptz::text;
SELECT run('SET LOCAL datestyle = german'), date '2020-01-02', date '2020-01-02'::text;
CREATE SCHEMA other;
SELECT set_config('search_path', 'other', true), current_schema;
CREATE ROLE statement_effects_user;
SELECT set_config('role', 'statement_effects_user', true), current_user;
DROP ROLE statement_effects_user;
SELECT to_regclass('made'), run('CREATE TABLE made ()'), to_regclass('made');

-- Changes.
CREATE TABLE t (id int PRIMARY KEY, a text, b text DEFAULT current_setting('app.tenant'));
INSERT INTO t SELECT g, enter('i' || g) FROM generate_series(1, 2) g RETURNING *, tenant();
INSERT INTO t VALUES (3, enter('v')) RETURNING *;
UPDATE t SET a = enter('u' || id), b = tenant() RETURNING a = b, a = tenant();
UPDATE t SET a = enter('k'), b = tenant() WHERE id = 1 RETURNING *;
INSERT INTO t VALUES (1), (2) ON CONFLICT (id) DO UPDATE SET a = enter('c' || t.id), b = tenant()
    RETURNING *;
MERGE INTO t USING generate_series(3, 4) g ON id = g
    WHEN MATCHED THEN UPDATE SET a = enter('m' || g), b = tenant()
    WHEN NOT MATCHED THEN INSERT VALUES (g, enter('n' || g));
SELECT * FROM t ORDER BY id;
DELETE FROM t WHERE enter(a) <> '' RETURNING a = tenant();
CREATE FUNCTION switch() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN PERFORM enter(TG_LEVEL || coalesce(NEW.id, 0)); RETURN NEW; END $$;
CREATE TRIGGER each_row BEFORE INSERT OR UPDATE ON t FOR EACH ROW EXECUTE FUNCTION switch();
CREATE TRIGGER once BEFORE INSERT OR DELETE ON t EXECUTE FUNCTION switch();
INSERT INTO t VALUES (1), (2) RETURNING *, tenant();
UPDATE t SET a = '' RETURNING tenant() = 'ROW' || id;
DELETE FROM t WHERE b = tenant() RETURNING id;

-- A function that first reads the table for a later row.
CREATE TABLE n (id int PRIMARY KEY, seen bigint);
CREATE VIEW filled AS SELECT count(seen) FROM n;
CREATE SEQUENCE calls;
CREATE FUNCTION third() RETURNS bigint LANGUAGE plpgsql AS $$
BEGIN
    IF nextval('calls') % 3 <> 0 THEN RETURN 0; END IF;
    RETURN (TABLE filled);
END $$;
INSERT INTO n SELECT g, third() FROM generate_series(1, 3) g RETURNING seen;
UPDATE n SET seen = NULL;
UPDATE n SET seen = third() RETURNING seen;
UPDATE n SET seen = NULL;
UPDATE n SET seen = third() FROM generate_series(1, 3) g WHERE id = g RETURNING seen;
MERGE INTO n USING generate_series(4, 6) g ON id = g WHEN NOT MATCHED THEN INSERT VALUES (g, third());
SELECT max(seen) FROM n;
ALTER TABLE n ALTER seen SET DEFAULT third();
COPY n (id) FROM STDIN;
7
8
9
\.
SELECT max(seen) FROM n;
DELETE FROM n WHERE third() < 9;
SELECT count(*) FROM n;

-- Sequences.
CREATE TABLE tree (id serial PRIMARY KEY, root bigint);
INSERT INTO tree (root) VALUES (currval('tree_id_seq')) RETURNING *;
INSERT INTO tree (root) SELECT lastval() FROM generate_series(1, 2) RETURNING *;
INSERT INTO tree (root) VALUES (0), (0) RETURNING id, lastval();
INSERT INTO tree (root) VALUES (nextval('tree_id_seq')) RETURNING *;
INSERT INTO tree (root) SELECT nextval('tree_id_seq') FROM generate_series(1, 2) RETURNING *;
CREATE TEMP SEQUENCE own;
SELECT setval('own', 10);
BEGIN;
ALTER SEQUENCE own RESTART 20;
SAVEPOINT s;
ALTER SEQUENCE own RESTART 30 INCREMENT 5;
SELECT nextval('own');
ROLLBACK TO s;
SELECT nextval('own');
ROLLBACK;
SELECT nextval('own');

-- A plain SET outlasts a SET clause.
CREATE FUNCTION scoped(command text) RETURNS int SET app.tenant = 'clause' RETURN run(command);
BEGIN;
SELECT scoped('SET app.tenant = plain'), tenant();
SELECT scoped('SET LOCAL app.tenant = brief'), tenant();

-- Cursors compute a row when it is fetched.
DECLARE c CURSOR FOR SELECT tenant(), date '2020-01-02'::text FROM generate_series(1, 2);
FETCH c;
SET LOCAL app.tenant = 'later';
SET LOCAL datestyle = german;
FETCH c;
COMMIT;
CREATE FUNCTION first_only() RETURNS text LANGUAGE plpgsql AS $$
DECLARE c CURSOR FOR SELECT enter(g::text) FROM generate_series(1, 100) g;
BEGIN
    FOR r IN c LOOP RETURN tenant(); END LOOP;
END $$;
SELECT first_only();
DO $$
DECLARE c CURSOR FOR SELECT enter(g::text) FROM generate_series(1, 4) g;
BEGIN
    FOR r IN c LOOP
        RAISE NOTICE '% %', r.enter, tenant();
        IF r.enter = '2' THEN COMMIT; END IF;
        IF r.enter = '3' THEN ROLLBACK; END IF;
    END LOOP;
END $$;

-- A schema before pg_catalog hides built-in functions.
CREATE FUNCTION other.lower(text) RETURNS text RETURN 'mine';
CREATE FUNCTION other.now() RETURNS int RETURN 1;
SET search_path = other, pg_catalog;
SELECT lower('A'), pg_catalog.lower('A'), now();
SET search_path = public, pg_catalog, other;
SELECT lower('A');
RESET search_path;

-- REINDEX takes the new body of an indexed function.
CREATE FUNCTION bucket(int) RETURNS int IMMUTABLE RETURN $1 % 100;
CREATE TABLE spread (id int PRIMARY KEY);
CREATE UNIQUE INDEX spread_bucket ON spread (bucket(id));
INSERT INTO spread VALUES (1);
CREATE OR REPLACE FUNCTION bucket(int) RETURNS int IMMUTABLE RETURN $1 % 10;
REINDEX TABLE spread;
INSERT INTO spread VALUES (11);

-- A setting reaches the rest of an expression, and the SET clause of its row.
DO $$
DECLARE d date := '2020-01-02';
BEGIN RAISE NOTICE '%', set_config('datestyle', 'german', true) || ' ' || d::text; END $$;
UPDATE tree SET root = tenant()::int WHERE enter(id::text) <> '';
SELECT bool_and(root = id) FROM tree;

-- The name of an AFTER trigger places it before or after a cascade.
CREATE TABLE leaf (id int REFERENCES tree ON DELETE CASCADE);
INSERT INTO leaf VALUES (1);
CREATE FUNCTION leaves() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN RAISE NOTICE '% sees %', TG_NAME, (SELECT count(*) FROM leaf); RETURN NULL; END $$;
CREATE TRIGGER "Early" AFTER DELETE ON tree FOR EACH ROW EXECUTE FUNCTION leaves();
CREATE TRIGGER late AFTER DELETE ON tree FOR EACH ROW EXECUTE FUNCTION leaves();
DELETE FROM tree WHERE id = 1;
-- SET lists and a single row of VALUES are computed in the table's column order.
create table ordered (id int primary key, b int, c int, d int);
create sequence turn;
insert into ordered (c, b, id) values (nextval('turn'), nextval('turn'), 1) returning *;
update ordered set c = nextval('turn'), b = nextval('turn') returning *;
update ordered set c = currval('turn'), b = nextval('turn') returning *;
update ordered set (d, b) = (nextval('turn'), nextval('turn')), c = nextval('turn') returning *;
update ordered set c = nextval('turn'), (d, b) = (select nextval('turn'), 0) returning *;
update ordered set (d, c) = (select 4, 3), (b, id) = (select 2, 1) returning *;
insert into ordered values (1) on conflict (id)
    do update set d = nextval('turn'), b = nextval('turn') returning *;
merge into ordered using (select) s on true
    when matched then update set d = nextval('turn'), c = nextval('turn');
-- Other sources are computed as written.
insert into ordered (c, b, id) values (nextval('turn'), nextval('turn'), 2), (0, 0, 3);
insert into ordered (c, b, id) select nextval('turn'), nextval('turn'), 4;
select * from ordered order by id;

-- The WHEN of an AFTER ROW trigger runs before the next row is computed.
create table watched (id serial primary key, who text);
create table watched_parts (id int primary key, who text) partition by range (id);
create table watched_part partition of watched_parts for values from (0) to (100);
create function fired() returns trigger language plpgsql as $$
begin raise notice '% for %', TG_NAME, coalesce(new.id, old.id); return null; end $$;
create trigger by_routine after insert or update on watched
    for each row when (tenant_pl() = new.who) execute function fired();
create trigger by_builtin after insert on watched
    for each row when (current_setting('app.tenant') = new.who) execute function fired();
create trigger on_delete after delete on watched
    for each row when (tenant() = old.who) execute function fired();
create trigger on_part after insert on watched_part
    for each row when (tenant() = new.who) execute function fired();
insert into watched (who) select enter(g::text) from generate_series(1, 2) g;
insert into watched (who) values (set_config('app.tenant', 'x', false)), (enter('y'));
insert into watched values (11, enter('p')), (12, enter('q')) on conflict do nothing;
insert into watched_parts select g, enter(g::text) from generate_series(1, 2) g;
update watched set who = enter(who || '!') where id = 1;
merge into watched using generate_series(21, 22) g on id = g
    when not matched then insert values (g, enter(g::text));
delete from watched where id = 2 and enter(who) <> '';
-- Its own calls see the statement's, and the next row sees their effects.
drop trigger by_routine on watched;
drop trigger by_builtin on watched;
create trigger latest after insert on watched
    for each row when (currval('watched_id_seq') = new.id) execute function fired();
insert into watched (who) values ('a'), ('b');
drop trigger latest on watched;
create trigger setter after insert on watched
    for each row when (set_config('app.tenant', new.id::text, false) = '') execute function fired();
insert into watched select g, tenant() from generate_series(31, 33) g;
select * from watched where id > 30 order by id;
