-- Writes to automatically updatable views, and through INSTEAD OF triggers.
CREATE SCHEMA vw;
SET search_path = vw;
CREATE TABLE item (id serial PRIMARY KEY, name text DEFAULT 'unnamed', price int, sizes int[]);
CREATE VIEW cheap (n, label, cost, sizes, gross) AS
    SELECT id, name, price, sizes, price * 2 FROM item WHERE price < 100;
CREATE VIEW paid AS SELECT cost AS c, n, gross + 1 AS billed FROM cheap WHERE cost > 0;

INSERT INTO cheap VALUES (10, 'pen', 5) RETURNING *;
INSERT INTO cheap (cost) VALUES (500), (0) RETURNING cheap;
INSERT INTO paid AS p SELECT 7, 11 RETURNING p.billed;
UPDATE paid SET c = billed WHERE n IN (1, 2, 10) RETURNING *;
UPDATE cheap SET sizes[1] = 4, (label, cost) = (SELECT 'ink', gross) WHERE n = 11 RETURNING *;
UPDATE paid p SET c = c + k FROM (VALUES (10, 1), (1, 1)) v(id, k) WHERE p.n = v.id RETURNING p.*, k;
INSERT INTO paid VALUES (3, 10) ON CONFLICT (n) DO UPDATE SET c = excluded.billed + paid.c
    RETURNING *;
WITH gone AS (DELETE FROM paid WHERE n IN (SELECT id FROM item WHERE name = 'ink') RETURNING n)
    SELECT * FROM gone;
DELETE FROM paid WHERE n = 2;
SELECT * FROM item ORDER BY id;

-- Columns and views that are not updatable.
INSERT INTO cheap VALUES (20, 'a', 1, NULL, 2);
UPDATE paid SET billed = 1;
UPDATE paid SET price = 1;
CREATE VIEW twice AS SELECT id, id AS again FROM item;
INSERT INTO twice VALUES (30, 30);
CREATE VIEW total AS SELECT sum(price) FROM item;
CREATE VIEW pairs AS SELECT a.id FROM item a, item b;
CREATE VIEW above AS SELECT * FROM pairs;
CREATE VIEW ranked AS SELECT id, rank() OVER (ORDER BY price) FROM item;
CREATE VIEW doubled AS SELECT price * 2 AS p FROM item;
DELETE FROM total;
INSERT INTO above VALUES (1);
UPDATE ranked SET id = 1;
UPDATE doubled SET p = 1;
DELETE FROM doubled WHERE p = 1000;
CREATE VIEW bad AS SELECT DISTINCT id FROM item WITH CHECK OPTION;
ALTER VIEW total SET (check_option = local);
ALTER VIEW paid SET (check_option = sometimes);

-- Defaults.
ALTER VIEW cheap ALTER label SET DEFAULT 'bargain';
ALTER TABLE paid ALTER c SET DEFAULT 42;
INSERT INTO paid (n) VALUES (40);
INSERT INTO cheap VALUES (41, DEFAULT, DEFAULT);
UPDATE cheap SET label = DEFAULT WHERE n = 10;
SELECT * FROM item WHERE id >= 10 ORDER BY id;
CREATE SEQUENCE numbers START 50;
ALTER VIEW paid ALTER n SET DEFAULT nextval('numbers');
INSERT INTO paid DEFAULT VALUES RETURNING *;
SELECT column_name, column_default, is_updatable FROM information_schema.columns
    WHERE table_schema = 'vw' AND table_name = 'paid' ORDER BY ordinal_position;
DROP SEQUENCE numbers CASCADE;

-- Check options.
ALTER VIEW paid SET (check_option = local);
INSERT INTO paid VALUES (0, 60);
INSERT INTO paid VALUES (NULL, 60);
INSERT INTO paid VALUES (200, 60);
INSERT INTO paid VALUES (0, 60) ON CONFLICT DO NOTHING;
INSERT INTO paid VALUES (0, 61) ON CONFLICT DO NOTHING;
INSERT INTO paid VALUES (1, 60) ON CONFLICT (n) DO UPDATE SET c = 1 WHERE false;
INSERT INTO paid VALUES (1, 10) ON CONFLICT (n) DO UPDATE SET c = 0;
ALTER VIEW paid SET (check_option = cascaded);
UPDATE paid SET c = 200 WHERE n = 10;
CREATE TABLE allowed (price int);
INSERT INTO allowed VALUES (1);
CREATE VIEW listed AS SELECT * FROM item i
    WHERE EXISTS (SELECT FROM allowed a WHERE a.price = i.price) WITH CHECK OPTION;
INSERT INTO listed VALUES (70, 'a', 1);
UPDATE listed SET price = 2;
SELECT table_name, check_option, is_updatable, is_insertable_into,
       pg_relation_is_updatable(table_name::text::regclass, false)
    FROM information_schema.views WHERE table_schema = 'vw' ORDER BY 1;

-- A barrier keeps the statement's conditions from the rows that the view hides.
CREATE VIEW safe WITH (security_barrier) AS SELECT * FROM item WHERE abs(price) + 0 <> 0;
SELECT count(*) FROM safe WHERE 1000 / price > 0;
UPDATE safe SET name = name WHERE 1000 / price < 0;

-- The caller needs privileges on the view, and its owner on the table.
CREATE ROLE vw_user;
GRANT USAGE ON SCHEMA vw TO vw_user;
GRANT UPDATE (label), SELECT (n) ON cheap TO vw_user;
SET ROLE vw_user;
UPDATE cheap SET label = 'quill' WHERE n = 10;
UPDATE cheap SET cost = 1 WHERE n = 10;
UPDATE cheap SET label = 'x' WHERE gross = 10;
DELETE FROM cheap;
RESET ROLE;
ALTER VIEW cheap SET (security_invoker);
SET ROLE vw_user;
UPDATE cheap SET label = 'quill' WHERE n = 10;
RESET ROLE;

-- INSTEAD OF triggers.
CREATE TABLE shelf (item int PRIMARY KEY, place text);
CREATE VIEW stock AS SELECT id, name, place FROM item JOIN shelf ON item = id;
CREATE FUNCTION restock() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    RAISE NOTICE '% % %: % -> %', TG_WHEN, TG_OP, TG_LEVEL, OLD, NEW;
    IF TG_LEVEL = 'STATEMENT' OR NEW.name = 'skip' THEN
        RETURN NULL;
    ELSIF TG_OP = 'DELETE' THEN
        DELETE FROM shelf WHERE item = OLD.id;
        RETURN OLD;
    END IF;
    NEW.place := upper(NEW.place);
    INSERT INTO item VALUES (NEW.id, NEW.name) ON CONFLICT DO NOTHING;
    INSERT INTO shelf VALUES (NEW.id, NEW.place) ON CONFLICT (item) DO UPDATE SET place = NEW.place;
    RETURN NEW;
END $$;
CREATE TRIGGER each_row INSTEAD OF INSERT OR UPDATE OR DELETE ON stock
    FOR EACH ROW EXECUTE FUNCTION restock();
CREATE TRIGGER first BEFORE UPDATE ON stock EXECUTE FUNCTION restock();
CREATE TRIGGER last AFTER INSERT OR DELETE ON stock EXECUTE FUNCTION restock();
ALTER VIEW stock ALTER place SET DEFAULT 'floor';
INSERT INTO stock VALUES (80, 'box'), (81, 'skip') RETURNING *;
UPDATE stock SET place = p FROM (VALUES ('top')) v(p) WHERE id = 80 RETURNING *;
COPY stock (id, name) FROM STDIN;
83	jar
84	skip
\.
COPY stock TO STDOUT;
CREATE VIEW high AS SELECT place AS p, id FROM stock WHERE place = 'TOP' WITH CHECK OPTION;
INSERT INTO high VALUES ('top', 82) RETURNING *;
UPDATE high SET p = 'low' WHERE id = 82;
DELETE FROM high WHERE id IN (SELECT 80) RETURNING *;
SELECT * FROM stock ORDER BY id;
SELECT pg_relation_is_updatable('high', false), pg_relation_is_updatable('high', true),
       is_trigger_updatable FROM information_schema.views WHERE table_name = 'stock';

SET client_min_messages = warning;
DROP SCHEMA vw CASCADE;
DROP ROLE vw_user;
