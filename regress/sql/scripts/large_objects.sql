-- Large objects: contents, descriptors, transactions and privileges.
SELECT lo_get(1);
SELECT count(*) FROM pg_largeobject_metadata;
CREATE VIEW stored AS SELECT loid, pageno, length(data), md5(data) FROM pg_largeobject;
CREATE TEMP TABLE objects (n int);
-- The first use, in a transaction with schema changes.
BEGIN ISOLATION LEVEL REPEATABLE READ;
CREATE TABLE gone (o oid);
INSERT INTO gone VALUES (lo_from_bytea(1, 'abc'));
SELECT lo_get(o) FROM gone;
ROLLBACK;
SELECT lo_unlink(1);
SELECT lo_from_bytea(1, repeat('0123456789', 500)::bytea), lo_create(4000000000);
SELECT lo_create(1);
SELECT lo_get(4000000000), lo_get(1, 2046, 4), lo_get(1, 4998, 9), lo_get(1, 6000, 1), lo_get(NULL);
SELECT lo_get(1, -1, 1);
SELECT lo_get(1, 0, -1);
SELECT lo_put(1, 2047, 'xy'), lo_put(1, 0, 'z'), lo_put(1, 9000, 'far'), lo_put(1, 20000, '');
SELECT * FROM stored ORDER BY 1, 2;
SELECT md5(lo_get(1));
SELECT nspname FROM pg_namespace WHERE nspname ~ 'large';
SELECT relname FROM pg_class WHERE relname = 'pages' UNION ALL SELECT typname FROM pg_type WHERE typname = 'pages';
SELECT * FROM pg_large_objects.pages;
DROP SCHEMA pg_large_objects CASCADE;

-- A descriptor for reading keeps its snapshot.
BEGIN;
SELECT lo_open(1, 262144), lo_open(1, 131072);
SELECT lowrite(1, 'new'), lo_tell(1), loread(1, 2), loread(0, 4), loread(0, -1);
SELECT lo_truncate(1, 2050), lo_lseek(1, -4, 2), loread(1, 100), lo_lseek(0, 0, 2);
SELECT lo_truncate64(1, 5000000000), lo_lseek64(1, -1, 2), lowrite(1, 'end'), lo_tell64(1);
SELECT lo_lseek64(1, -5, 1), loread(1, 10), lo_get(1, 2048, 4);
SELECT * FROM stored ORDER BY 1, 2;
SAVEPOINT s;
SELECT lo_tell(1);
ROLLBACK TO s;
SELECT lo_lseek(1, 0, 2);
ROLLBACK TO s;
SELECT lo_get(1);
ROLLBACK TO s;
SELECT lowrite(0, 'x');
ROLLBACK TO s;
SELECT lo_lseek(0, 0, 3);
ROLLBACK TO s;
SELECT lo_lseek64(1, 9223372036854775807, 1);
ROLLBACK TO s;
SELECT lo_truncate(1, -1);
ROLLBACK TO s;
SELECT lo_put(1, 4398046509055, 'ab');
ROLLBACK TO s;
SELECT lo_open(1, 262144), lo_lseek(1, 0, 0), lowrite(1, 'undone'), lo_close(0);
ROLLBACK TO s;
SELECT loread(2, 1);
ROLLBACK TO s;
SELECT lo_tell(1), lo_get(1, 0, 6), lo_open(1, 262144);
SELECT lo_unlink(1), lo_tell(0);
ROLLBACK TO s;
SELECT lo_truncate(lo_open(1, 131072), 3);
COMMIT;
SELECT lo_close(0);
SELECT lo_open(1, 0);
BEGIN READ ONLY;
SELECT loread(lo_open(1, 393216), 10);
COMMIT;

-- In defaults, triggers and routines.
CREATE TABLE doc (id int PRIMARY KEY, body oid DEFAULT lo_from_bytea(0, 'draft'));
CREATE FUNCTION forget() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN PERFORM lo_unlink(OLD.body); RETURN OLD; END';
CREATE TRIGGER forget BEFORE DELETE ON doc FOR EACH ROW EXECUTE FUNCTION forget();
INSERT INTO doc SELECT generate_series(1, 3);
INSERT INTO doc VALUES (4), (1);
COPY doc (id) FROM STDIN;
5
\.
SELECT id, lo_get(body) FROM doc ORDER BY id;
DELETE FROM doc;
ALTER TABLE doc ADD note text;
INSERT INTO doc VALUES (1, NULL, 'converted');
ALTER TABLE doc ALTER note TYPE oid USING lo_from_bytea(0, note::bytea);
SELECT lo_get(note), lo_unlink(note) FROM doc;
DO $$
DECLARE d int := lo_open(4000000000, 131072);
BEGIN
  FOR i IN 1..4 LOOP
    BEGIN
      PERFORM lowrite(d, i::text::bytea), 1 / (lo_tell(d) % 2);
    EXCEPTION WHEN division_by_zero THEN
    END;
  END LOOP;
END $$;
SELECT oid, lo_get(oid) FROM pg_largeobject_metadata ORDER BY 1;

-- Owners, privileges and comments.
CREATE ROLE lo_owner;
CREATE ROLE lo_reader;
ALTER LARGE OBJECT 1 OWNER TO lo_owner;
ALTER LARGE OBJECT 2 OWNER TO lo_owner;
GRANT INSERT ON LARGE OBJECT 1 TO lo_reader;
GRANT SELECT ON LARGE OBJECT 1.5 TO lo_reader;
SET ROLE lo_reader;
SELECT lo_get(1);
SELECT lo_unlink(1);
SELECT * FROM pg_largeobject;
COMMENT ON LARGE OBJECT 1 IS 'mine';
ALTER LARGE OBJECT 1 OWNER TO lo_reader;
GRANT ALL ON LARGE OBJECT 1 TO lo_reader;
SET ROLE lo_owner;
COMMENT ON LARGE OBJECT 1 IS 'it''s new';
ALTER LARGE OBJECT 1 OWNER TO lo_reader;
GRANT SELECT ON LARGE OBJECT 1 TO lo_reader WITH GRANT OPTION;
SET ROLE lo_reader;
SELECT lo_get(1), lo_create(2);
SELECT lo_put(1, 0, 'x');
SELECT lo_open(1, 131072);
GRANT SELECT, UPDATE ON LARGE OBJECT 1, 2 TO PUBLIC;
\lo_list+
RESET ROLE;
REVOKE ALL ON LARGE OBJECT 1 FROM lo_reader;
REVOKE ALL ON LARGE OBJECT 2 FROM lo_reader, PUBLIC;
SET lo_compat_privileges = on;
SET ROLE lo_owner;
SELECT lo_get(2);
RESET ROLE;
RESET lo_compat_privileges;
SELECT objoid, description FROM pg_description WHERE classoid = 'pg_largeobject'::regclass;
SELECT objid, refobjid::regrole, deptype FROM pg_shdepend WHERE classid = 'pg_largeobject'::regclass ORDER BY 1, 3;
DROP ROLE lo_reader;
DROP OWNED BY lo_reader;
DROP ROLE lo_reader;
BEGIN;
REASSIGN OWNED BY lo_owner TO postgres;
DROP ROLE lo_owner;
\lo_list+
ROLLBACK;
CREATE SCHEMA owned AUTHORIZATION lo_owner;
DROP OWNED BY lo_owner;
DROP ROLE lo_owner;
SELECT lo_create(1), to_regnamespace('owned');
\lo_list
SELECT * FROM stored ORDER BY 1, 2;

CREATE FUNCTION report() RETURNS event_trigger LANGUAGE plpgsql AS $$
BEGIN
  RAISE NOTICE '%', (SELECT (command_tag, classid, objid, object_type, object_identity) FROM pg_event_trigger_ddl_commands());
END $$;
CREATE EVENT TRIGGER report ON ddl_command_end EXECUTE FUNCTION report();
GRANT ALL ON LARGE OBJECT 1 TO PUBLIC;
COMMENT ON LARGE OBJECT 1 IS NULL;
ALTER LARGE OBJECT 1 OWNER TO CURRENT_USER;
DROP EVENT TRIGGER report;
