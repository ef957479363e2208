-- Table inheritance.
CREATE TABLE item (id serial PRIMARY KEY, name text NOT NULL DEFAULT 'new' CHECK (name <> ''),
    CONSTRAINT small CHECK (id < 100) NO INHERIT);
CREATE TABLE priced (name text DEFAULT 'free', price int);
CREATE TABLE book (isbn text UNIQUE, label text GENERATED ALWAYS AS (name || isbn) STORED,
    PRIMARY KEY (name)) INHERITS (item);
CREATE TABLE offer () INHERITS (book, priced);
CREATE TABLE offer (price text) INHERITS (priced);
CREATE TABLE offer () INHERITS (item, item);
CREATE TABLE offer (name text DEFAULT 'sale') INHERITS (priced, book, item);
\d offer
\d item
CREATE VIEW origins AS
    SELECT attrelid::regclass::text AS rel, attname, attislocal, attinhcount FROM pg_attribute
    WHERE attrelid::regclass::text IN ('book', 'offer') AND attnum > 0 AND NOT attisdropped
    UNION ALL SELECT conrelid::regclass::text, conname, conislocal, coninhcount FROM pg_constraint
    WHERE contype = 'c' AND conrelid <> 0 ORDER BY 1, 2;
TABLE origins ORDER BY 1, 2;

-- Queries. The parent's key is not unique among its children.
INSERT INTO item (name) VALUES ('pen');
INSERT INTO book VALUES (1, 'atlas', 'a1'), (200, 'novel', 'n1');
INSERT INTO offer (price, isbn) VALUES (5, 's1');
SELECT tableoid::regclass, * FROM item ORDER BY id, name;
SELECT * FROM ONLY item;
SELECT count(*) FROM (VALUES (1)) v (id) LEFT JOIN item USING (id);
SELECT tableoid::regclass, count(*), max(id) FROM item GROUP BY 1 ORDER BY 1;
SELECT name FROM item WHERE tableoid = 'book'::regclass ORDER BY id DESC LIMIT 1 FOR UPDATE;
CREATE FUNCTION title(item) RETURNS text LANGUAGE sql AS 'SELECT upper($1.name)';
SELECT o::item, o::priced, title(o), NULL::offer::item FROM offer o;

-- Changes keep a child's own columns, and fire its row triggers.
CREATE FUNCTION show() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    IF TG_LEVEL = 'STATEMENT' THEN
        RAISE NOTICE '%', (SELECT array_agg(changed::text ORDER BY name) FROM changed);
    ELSE
        RAISE NOTICE '% % % %', TG_OP, TG_TABLE_NAME, OLD, NEW;
        NEW.price := NEW.price + 1;
    END IF;
    RETURN NEW;
END $$;
UPDATE item SET name = name || '!' WHERE id = 200 RETURNING tableoid::regclass, *;
UPDATE item SET name = 'atlas' WHERE id = 200;
CREATE TRIGGER one BEFORE UPDATE ON offer FOR EACH ROW EXECUTE FUNCTION show();
CREATE TRIGGER every AFTER UPDATE ON item REFERENCING NEW TABLE changed EXECUTE FUNCTION show();
UPDATE item SET id = id + 10;
DROP TRIGGER every ON item;
MERGE INTO item USING (VALUES (11), (12), (13)) s (id) ON item.id = s.id
    WHEN MATCHED AND name = 'atlas' THEN DELETE WHEN MATCHED THEN UPDATE SET name = upper(name)
    WHEN NOT MATCHED THEN INSERT VALUES (s.id);
INSERT INTO book VALUES (14, 'atlas', 'a1');
TABLE offer;
CREATE VIEW own AS SELECT * FROM ONLY item;
CREATE VIEW everything AS SELECT *, tableoid::regclass::text AS source FROM item;
DELETE FROM own WHERE id > 12 RETURNING *;
UPDATE everything SET id = id WHERE source = 'offer' RETURNING *;
DROP VIEW own, everything;
BEGIN;
DECLARE c CURSOR FOR SELECT name FROM item WHERE id = 14 FOR UPDATE;
FETCH c;
DELETE FROM ONLY item WHERE CURRENT OF c;
UPDATE item SET id = 15 WHERE CURRENT OF c;
UPDATE book SET isbn = 'a2' WHERE CURRENT OF c RETURNING *;
COMMIT;

-- The privileges and policies are those of the table that is named.
CREATE ROLE inheritance_clerk;
GRANT ALL ON item TO inheritance_clerk;
ALTER TABLE item ENABLE ROW LEVEL SECURITY;
CREATE POLICY high ON item USING (id > 12);
SET ROLE inheritance_clerk;
SELECT * FROM item ORDER BY id;
UPDATE item SET id = 1 WHERE id = 15;
UPDATE item SET id = 16 WHERE id = 15;
TABLE book;
CREATE TEMP TABLE mine () INHERITS (item);
RESET ROLE;
DROP POLICY high ON item;
DROP OWNED BY inheritance_clerk;
DROP ROLE inheritance_clerk;

-- ALTER TABLE reaches the descendants.
ALTER TABLE ONLY item ADD size int;
ALTER TABLE item ADD price text;
ALTER TABLE item ADD size int DEFAULT 3 CHECK (size > 0), ALTER id TYPE bigint;
ALTER TABLE priced ADD ticket serial;
ALTER TABLE priced ADD CHECK (price > 100);
ALTER TABLE item RENAME size TO pages;
ALTER TABLE item RENAME name TO title;
ALTER TABLE book DROP pages;
ALTER TABLE book DROP CONSTRAINT item_name_check;
ALTER TABLE book ADD CONSTRAINT item_name_check CHECK (name <> '');
ALTER TABLE item DROP CONSTRAINT item_name_check;
TABLE offer;
ALTER TABLE item DROP pages;
ALTER TABLE priced DROP ticket;
ALTER TABLE ONLY priced DROP price;
ALTER TABLE item INHERIT offer;
ALTER TABLE priced INHERIT book;
ALTER TABLE offer NO INHERIT priced;
ALTER TABLE offer NO INHERIT priced;
TABLE priced;
ALTER TABLE offer INHERIT priced;
TABLE priced;
TABLE origins ORDER BY 1, 2;

BEGIN;
LOCK item;
TRUNCATE ONLY book;
SELECT count(*) FROM item;
TRUNCATE item;
SELECT count(*) FROM priced;
ROLLBACK;
DROP TABLE book;
DROP TABLE book CASCADE;

-- A trigger on the parent creates the children and sends the rows there.
CREATE TABLE log (day int, line text);
CREATE FUNCTION distribute() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    IF to_regclass('log' || NEW.day) IS NULL THEN
        EXECUTE format('CREATE TABLE log%s (CHECK (day = %1$s)) INHERITS (log)', NEW.day);
    END IF;
    EXECUTE format('INSERT INTO log%s SELECT $1.*', NEW.day) USING NEW;
    RETURN NULL;
END $$;
CREATE TRIGGER distribute BEFORE INSERT ON log FOR EACH ROW EXECUTE FUNCTION distribute();
PREPARE lines AS SELECT tableoid::regclass, * FROM log ORDER BY line;
EXECUTE lines;
INSERT INTO log VALUES (1, 'a'), (2, 'b'), (1, 'c');
CREATE TEMP TABLE scratch (extra int) INHERITS (log);
INSERT INTO scratch VALUES (0, 'd', 7);
UPDATE log SET line = upper(line);
DROP TABLE log2;
EXECUTE lines;
