-- Triggers: the order of firing, what they see, and every kind of write.
CREATE TABLE item (id int PRIMARY KEY, name text NOT NULL, price int CHECK (price >= 0),
    doubled int GENERATED ALWAYS AS (price * 2) STORED);
CREATE FUNCTION tell() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    RAISE NOTICE '% % % % on %: % -> %', TG_NAME, TG_WHEN, TG_LEVEL, TG_OP, TG_TABLE_NAME, OLD, NEW;
    RETURN coalesce(NEW, OLD);
END $$;
CREATE TRIGGER b_row BEFORE INSERT OR UPDATE OR DELETE ON item FOR EACH ROW EXECUTE FUNCTION tell();
CREATE TRIGGER a_row AFTER INSERT OR UPDATE OR DELETE ON item FOR EACH ROW EXECUTE FUNCTION tell();
CREATE TRIGGER b_all BEFORE INSERT OR UPDATE OR DELETE OR TRUNCATE ON item EXECUTE FUNCTION tell();
CREATE TRIGGER a_all AFTER INSERT OR UPDATE OR DELETE OR TRUNCATE ON item EXECUTE FUNCTION tell();
INSERT INTO item VALUES (1, 'a', 10), (2, 'b', 20);
UPDATE item SET price = 11 WHERE id = 1;
UPDATE item SET price = 0 WHERE id = 99;
INSERT INTO item VALUES (1, 'c', 1), (3, 'c', 3) ON CONFLICT (id) DO UPDATE SET name = excluded.name;
INSERT INTO item VALUES (1, 'd', 1) ON CONFLICT DO NOTHING;
UPDATE item SET price = s.p FROM (VALUES (2, 5)) s (id, p) WHERE item.id = s.id;
MERGE INTO item USING (VALUES (4)) s (id) ON item.id = s.id
    WHEN MATCHED THEN DELETE WHEN NOT MATCHED THEN INSERT VALUES (s.id, 'm', 4);
WITH gone AS (DELETE FROM item WHERE id = 4) INSERT INTO item VALUES (5, 'w', 5);
COPY item FROM STDIN;
6	copied	6
\.
SELECT * FROM item ORDER BY id;
\d item
TRUNCATE item;
INSERT INTO item VALUES (1, 'a', 10);

-- ENABLE, DISABLE and session_replication_role
ALTER TABLE item DISABLE TRIGGER USER;
ALTER TABLE item ENABLE REPLICA TRIGGER a_row, ENABLE ALWAYS TRIGGER a_all, ENABLE TRIGGER b_all;
UPDATE item SET price = 1;
SET session_replication_role = replica;
UPDATE item SET price = 2;
RESET session_replication_role;
ALTER TABLE item ENABLE TRIGGER missing;
ALTER TRIGGER a_all ON item RENAME TO b_all;
ALTER TRIGGER a_all ON item RENAME TO z_all;
COMMENT ON TRIGGER z_all ON item IS 'last';
SELECT tgname, tgtype, tgenabled, obj_description(oid, 'pg_trigger') FROM pg_trigger
    WHERE tgrelid = 'item'::regclass ORDER BY 1;
DROP FUNCTION tell();
DROP TRIGGER a_row ON item;
DROP TRIGGER b_row ON item;
DROP TRIGGER b_all ON item;
DROP TRIGGER z_all ON item;
DROP TRIGGER z_all ON item;
DROP TRIGGER IF EXISTS z_all ON item;

-- BEFORE triggers change or skip rows; constraints and generated columns follow.
CREATE FUNCTION adjust() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    IF NEW.name = 'skip' THEN
        RETURN NULL;
    ELSIF NEW.name = 'move' THEN
        NEW.id := NEW.id + 100;
    END IF;
    NEW.name := coalesce(NEW.name, TG_ARGV[0]);
    NEW.price := abs(NEW.price);
    RETURN NEW;
END $$;
CREATE TRIGGER adjust BEFORE INSERT OR UPDATE ON item FOR EACH ROW EXECUTE FUNCTION adjust('unnamed');
INSERT INTO item VALUES (2, NULL, -4), (3, 'skip', 1) RETURNING *;
UPDATE item SET name = 'move' WHERE id = 2 RETURNING *;
UPDATE item SET name = 'skip';
INSERT INTO item VALUES (1, 'x', 1) ON CONFLICT (id) DO UPDATE SET name = 'move' RETURNING *;
SELECT * FROM item ORDER BY id;

-- WHEN and UPDATE OF follow a renamed column.
CREATE TRIGGER dearer AFTER UPDATE OF price ON item FOR EACH ROW
    WHEN (NEW.price > OLD.price AND OLD.* IS DISTINCT FROM NEW.*) EXECUTE FUNCTION tell();
ALTER TABLE item RENAME price TO cost;
UPDATE item SET cost = 3;
SELECT pg_get_triggerdef(oid) FROM pg_trigger WHERE tgrelid = 'item'::regclass ORDER BY 1;
SELECT trigger_name, event_manipulation, action_order, action_condition, action_statement
    FROM information_schema.triggers WHERE event_object_table = 'item' ORDER BY 1, 2;
ALTER TABLE item DROP doubled;
ALTER TABLE item ALTER cost TYPE bigint;
ALTER TABLE item DROP cost;
ALTER TABLE item DROP cost CASCADE;
DROP TABLE item;

-- A trigger's SQL sees the rows that were written before.
CREATE TABLE entry (id int PRIMARY KEY, seen bigint);
CREATE FUNCTION count_rows() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    SELECT count(*) INTO NEW.seen FROM entry;
    RETURN NEW;
END $$;
CREATE TRIGGER count_rows BEFORE INSERT ON entry FOR EACH ROW EXECUTE FUNCTION count_rows();
INSERT INTO entry SELECT generate_series(1, 3) RETURNING *;
CREATE FUNCTION meddle() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    IF pg_trigger_depth() = 1 THEN
        UPDATE entry SET seen = -1 WHERE id = OLD.id;
    END IF;
    RETURN NEW;
END $$;
CREATE TRIGGER meddle BEFORE UPDATE ON entry FOR EACH ROW EXECUTE FUNCTION meddle();
UPDATE entry SET seen = 7 WHERE id = 1;
CREATE OR REPLACE TRIGGER meddle AFTER UPDATE ON entry FOR EACH ROW EXECUTE FUNCTION meddle();
UPDATE entry SET seen = 7 WHERE id = 1 RETURNING *;
SELECT * FROM entry ORDER BY id;
DROP TRIGGER meddle ON entry;

-- A failing AFTER trigger undoes the statement.
CREATE FUNCTION refuse() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN RAISE 'no'; END $$;
CREATE TRIGGER refuse AFTER INSERT ON entry FOR EACH ROW WHEN (NEW.id = 5) EXECUTE FUNCTION refuse();
INSERT INTO entry VALUES (4), (5);
COPY entry (id) FROM STDIN;
4
5
\.
CREATE TRIGGER keep AFTER TRUNCATE ON entry EXECUTE FUNCTION refuse();
TRUNCATE entry;
SELECT count(*) FROM entry;

CREATE FUNCTION empty_it() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN TRUNCATE entry; RETURN NULL; END $$;
CREATE TRIGGER empty_it AFTER UPDATE ON entry EXECUTE FUNCTION empty_it();
UPDATE entry SET seen = 0;
DROP FUNCTION empty_it CASCADE;

-- Transition tables and foreign key actions
CREATE TABLE detail (id int PRIMARY KEY, entry int REFERENCES entry ON DELETE CASCADE ON UPDATE SET NULL);
INSERT INTO detail VALUES (1, 1), (2, 1), (3, 2);
CREATE FUNCTION summarize() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    RAISE NOTICE '% %', TG_OP, (SELECT string_agg(o::text, ' ' ORDER BY id) FROM before o);
    RETURN NULL;
END $$;
CREATE TRIGGER deleted AFTER DELETE ON detail REFERENCING OLD TABLE before EXECUTE FUNCTION summarize();
CREATE TRIGGER updated AFTER UPDATE ON detail REFERENCING OLD TABLE before EXECUTE FUNCTION summarize();
CREATE TRIGGER each BEFORE UPDATE OF entry ON detail FOR EACH ROW EXECUTE FUNCTION tell();
DELETE FROM entry WHERE id = 1;
UPDATE entry SET id = 20 WHERE id = 2;
SELECT * FROM detail ORDER BY id;

-- OLD has the columns that the statement itself does not read.
CREATE TABLE wide (id int PRIMARY KEY, entry int REFERENCES entry ON DELETE CASCADE, note text);
INSERT INTO entry VALUES (30);
INSERT INTO wide SELECT i, 30, 'n' || i FROM generate_series(1, 5) i;
CREATE TRIGGER gone AFTER DELETE OR UPDATE ON wide FOR EACH ROW EXECUTE FUNCTION tell();
CREATE VIEW narrow AS SELECT id FROM wide;
DELETE FROM wide WHERE id = 1;
DELETE FROM wide USING (VALUES (2)) s (id) WHERE wide.id = s.id;
MERGE INTO wide USING (VALUES (3)) s (id) ON wide.id = s.id WHEN MATCHED THEN DELETE;
UPDATE narrow SET id = 40 WHERE id = 4;
DELETE FROM narrow WHERE id = 40;
DELETE FROM entry WHERE id = 30;
DROP VIEW narrow;
DROP TABLE wide;

-- Constraint triggers
CREATE CONSTRAINT TRIGGER late AFTER INSERT ON detail DEFERRABLE INITIALLY DEFERRED
    FOR EACH ROW EXECUTE FUNCTION tell();
INSERT INTO detail VALUES (10);
BEGIN;
INSERT INTO detail VALUES (11);
SAVEPOINT s;
INSERT INTO detail VALUES (12);
ROLLBACK TO s;
SET CONSTRAINTS late IMMEDIATE;
INSERT INTO detail VALUES (13);
SET CONSTRAINTS ALL DEFERRED;
INSERT INTO detail VALUES (14);
SELECT 'before commit';
COMMIT;
CREATE CONSTRAINT TRIGGER veto AFTER INSERT ON detail INITIALLY DEFERRED
    FOR EACH ROW WHEN (NEW.id > 99) EXECUTE FUNCTION refuse();
INSERT INTO detail VALUES (100);
BEGIN;
INSERT INTO detail VALUES (100);
COMMIT;
SELECT max(id) FROM detail;
SELECT conname, pg_get_constraintdef(oid) FROM pg_constraint
    WHERE conrelid = 'detail'::regclass AND contype = 't' ORDER BY 1;

-- Definitions that are refused
CREATE TRIGGER bad BEFORE TRUNCATE ON entry FOR EACH ROW EXECUTE FUNCTION tell();
CREATE TRIGGER bad INSTEAD OF INSERT ON entry FOR EACH ROW EXECUTE FUNCTION tell();
CREATE TRIGGER bad AFTER UPDATE OF id, id ON entry EXECUTE FUNCTION tell();
CREATE TRIGGER bad AFTER INSERT ON entry FOR EACH ROW WHEN (OLD.id > 1) EXECUTE FUNCTION tell();
CREATE TRIGGER bad AFTER INSERT ON entry REFERENCING OLD TABLE o EXECUTE FUNCTION tell();
CREATE TRIGGER bad AFTER INSERT ON entry EXECUTE FUNCTION missing();
CREATE TRIGGER refuse AFTER INSERT ON entry EXECUTE FUNCTION tell();
CREATE ROLE triggers_guest;
SET ROLE triggers_guest;
CREATE TRIGGER bad AFTER INSERT ON entry EXECUTE FUNCTION tell();
DROP TRIGGER refuse ON entry;
RESET ROLE;
DROP ROLE triggers_guest;

-- A rolled back trigger does not fire. Temporary tables have triggers too.
BEGIN;
CREATE TRIGGER brief BEFORE DELETE ON entry EXECUTE FUNCTION tell();
DELETE FROM entry WHERE false;
ROLLBACK;
DELETE FROM entry WHERE false;
CREATE TEMP TABLE page (body text, words tsvector);
CREATE TRIGGER words BEFORE INSERT OR UPDATE ON page FOR EACH ROW
    EXECUTE FUNCTION tsvector_update_trigger(words, 'pg_catalog.english', body);
CREATE TRIGGER z BEFORE UPDATE ON page FOR EACH ROW EXECUTE FUNCTION suppress_redundant_updates_trigger();
CREATE TRIGGER changed AFTER UPDATE ON page FOR EACH ROW EXECUTE FUNCTION tell();
INSERT INTO page VALUES ('cats and dogs') RETURNING *;
UPDATE page SET body = body;
UPDATE page SET body = 'mice';
DROP TABLE page, detail, entry;
DROP FUNCTION tell, adjust, count_rows, meddle, refuse, summarize;

-- A row's foreign key is checked after the triggers of the earlier rows.
CREATE TABLE box (id int PRIMARY KEY);
CREATE TABLE thing (id int PRIMARY KEY, box int REFERENCES box);
CREATE FUNCTION next_box() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    INSERT INTO box VALUES (NEW.box + TG_ARGV[0]::int) ON CONFLICT DO NOTHING;
    RETURN NULL;
END $$;
CREATE TRIGGER next_box AFTER INSERT OR UPDATE ON thing FOR EACH ROW EXECUTE FUNCTION next_box(1);
INSERT INTO box VALUES (1);
INSERT INTO thing VALUES (2, 2), (1, 1);
INSERT INTO thing VALUES (1, 1), (2, 2), (3, 4), (4, 3);
INSERT INTO thing SELECT g, g FROM generate_series(1, 1100) g;
INSERT INTO thing VALUES (1, 1101), (2000, 1102), (2, 1103) ON CONFLICT (id) DO UPDATE SET box = excluded.box;
SELECT count(*), max(id) FROM box;
-- Its own triggers come first only if their names do.
CREATE TRIGGER own_box AFTER INSERT ON thing FOR EACH ROW EXECUTE FUNCTION next_box(0);
INSERT INTO thing VALUES (3000, 3000);
ALTER TRIGGER own_box ON thing RENAME TO "Own box";
INSERT INTO thing VALUES (3000, 3000), (4000, 4000);
SELECT * FROM box WHERE id > 2000 ORDER BY id;
DROP TABLE thing, box;
DROP FUNCTION next_box;
