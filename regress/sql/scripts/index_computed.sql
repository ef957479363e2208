-- Indexes on stored functions that are not inlined.
CREATE FUNCTION canon(t text) RETURNS text IMMUTABLE LANGUAGE plpgsql AS 'BEGIN RETURN lower(trim(t)); END';
CREATE FUNCTION words(t text) RETURNS text[] IMMUTABLE LANGUAGE sql
  AS $$SELECT array_agg(w ORDER BY w) FROM string_to_table(t, ' ') w$$;
CREATE FUNCTION share(n int) RETURNS int IMMUTABLE LANGUAGE plpgsql AS 'BEGIN RETURN 1000 / n; END';
CREATE FUNCTION odd(n int) RETURNS bool IMMUTABLE LANGUAGE plpgsql AS 'BEGIN RETURN n % 2 = 1; END';
CREATE FUNCTION uses(index text, query text) RETURNS bool LANGUAGE plpgsql SET enable_seqscan = off AS $$
DECLARE line text;
BEGIN
  FOR line IN EXECUTE 'EXPLAIN ' || query LOOP
    IF line ~ index THEN RETURN true; END IF;
  END LOOP;
  RETURN false;
END $$;
CREATE TABLE item (id int PRIMARY KEY, name text, n int);
INSERT INTO item SELECT g, 'Item ' || g, g FROM generate_series(0, 200) g;
CREATE UNIQUE INDEX by_name ON item (canon(name));
CREATE INDEX IF NOT EXISTS by_name ON item (odd(n));
CREATE INDEX CONCURRENTLY ON item USING gin (words(name));
CREATE INDEX by_share ON item (share(n));
CREATE INDEX by_share ON item (share(n) DESC, id) WHERE odd(n);
CREATE UNIQUE INDEX ON item (odd(n)) WHERE n IN (1, 3);
CREATE INDEX ON item (uses(name, name));
ALTER TABLE item ADD note text DEFAULT 'none';
\d item
SELECT attnum, attname FROM pg_attribute WHERE attrelid = 'item'::regclass AND attnum > 0 ORDER BY 1;
ANALYZE item;
SELECT uses('by_name', $$SELECT * FROM item WHERE canon(name) = canon(' ITEM 7')$$),
  uses('by_name', 'SELECT * FROM item ORDER BY canon(name) LIMIT 1'),
  uses('by_name', 'SELECT * FROM item a JOIN item b ON canon(b.name) = a.note WHERE a.id = 1'),
  uses('words_idx', $$SELECT * FROM item WHERE words(name) @> '{7}'$$),
  uses('by_share', 'SELECT * FROM item WHERE odd(n) AND share(n) > 300'),
  uses('by_share', 'SELECT * FROM item WHERE share(n) > 300');
INSERT INTO item VALUES (300, ' item 7 ', 0);
INSERT INTO item VALUES (300, ' item 7 ', 0), (301, 'new', 0) ON CONFLICT (canon(name)) DO UPDATE SET n = 1 RETURNING *;
INSERT INTO item VALUES (302, 'NEW', 0) ON CONFLICT DO NOTHING RETURNING *;
INSERT INTO item VALUES (NULL, 'null', 0);
UPDATE item SET name = 'Other 7' WHERE id = 8;
UPDATE item SET n = 2 WHERE id = 3;
UPDATE item SET note = 'kept' WHERE id = 1;
DELETE FROM item WHERE canon(name) = 'item 9';
COPY item FROM stdin;
303	item 8	3	copied
304	item 9	4	copied
\.
MERGE INTO item USING (VALUES (10), (305)) v (k) ON id = k WHEN MATCHED THEN UPDATE SET name = 'merged 7'
  WHEN NOT MATCHED THEN INSERT VALUES (k, 'added 7');
BEGIN;
INSERT INTO item VALUES (306, 'Own 7', 1);
SELECT item FROM item WHERE canon(name) = 'own 7';
SELECT id FROM item WHERE words(name) @> '{7}' ORDER BY 1;
SELECT id FROM item WHERE odd(n) AND share(n) > 300 ORDER BY 1;
DROP INDEX by_name;
INSERT INTO item VALUES (307, 'own 7');
ROLLBACK;
SELECT canon(name) FROM item ORDER BY 1 LIMIT 2;

-- Schema changes
ALTER TABLE item RENAME name TO title;

ALTER TABLE item ALTER title TYPE varchar(20) USING title || '!', DROP CONSTRAINT item_pkey;
\set VERBOSITY terse
INSERT INTO item VALUES (1, 'NEW!');
CREATE OR REPLACE FUNCTION canon(t text) RETURNS text IMMUTABLE LANGUAGE plpgsql AS 'BEGIN RETURN upper(t); END';
REINDEX INDEX CONCURRENTLY by_name;
SELECT id FROM item WHERE canon(title) = 'NEW!';
CREATE TEMP TABLE twin (LIKE item INCLUDING ALL);
INSERT INTO twin VALUES (1, 'a'), (2, 'A');
CREATE INDEX ON twin (odd(id));
DROP TABLE twin;
\set VERBOSITY default
ALTER FUNCTION canon RENAME TO folded;
VACUUM (FULL, ANALYZE) item;
SELECT id FROM item WHERE words(name) @> '{7}' ORDER BY 1;
DROP FUNCTION words;
DROP FUNCTION words CASCADE;
ALTER TABLE item DROP n;
TRUNCATE item;
INSERT INTO item VALUES (1, 'a'), (2, 'b');
ALTER TABLE item ADD CONSTRAINT parity EXCLUDE (odd(id) WITH =) DEFERRABLE;
UPDATE item SET id = id + 1;
INSERT INTO item VALUES (5, 'c');
CREATE FUNCTION label(item) RETURNS text IMMUTABLE LANGUAGE plpgsql AS 'BEGIN RETURN $1.title || $1.id; END';
CREATE INDEX by_label ON item (label(item));
ALTER TABLE item RENAME TO thing;
UPDATE thing SET title = 'z' WHERE id = 2;
SELECT * FROM thing WHERE label(thing) = 'z2';
CREATE MATERIALIZED VIEW titles AS SELECT id, title FROM thing;
CREATE UNIQUE INDEX ON titles (id);
CREATE INDEX ON titles (folded(title));
REFRESH MATERIALIZED VIEW titles;
UPDATE thing SET title = 'y' WHERE id = 2;
REFRESH MATERIALIZED VIEW CONCURRENTLY titles;
SELECT * FROM titles WHERE folded(title) = 'Y';

-- Partitions and cascades
CREATE TABLE tag (name text PRIMARY KEY);
CREATE TABLE post (day int, name text REFERENCES tag ON UPDATE CASCADE ON DELETE CASCADE) PARTITION BY LIST (day);
CREATE TABLE post1 PARTITION OF post FOR VALUES IN (1);
INSERT INTO tag VALUES ('a'), ('A'), ('b');
INSERT INTO post VALUES (1, 'a'), (1, 'b');
CREATE UNIQUE INDEX ON post (day, folded(name));
CREATE TABLE post2 PARTITION OF post FOR VALUES IN (2);
CREATE TABLE post3 (name text, day int);
INSERT INTO post3 VALUES ('a', 3);
ALTER TABLE post ATTACH PARTITION post3 FOR VALUES IN (3);
INSERT INTO post VALUES (3, 'A');
UPDATE post SET day = 2 WHERE day = 1 AND name = 'a';
INSERT INTO post VALUES (1, 'A'), (2, 'A') ON CONFLICT (day, folded(name)) DO UPDATE SET name = 'b' RETURNING *;
UPDATE tag SET name = 'c' WHERE name = 'b';
DELETE FROM tag WHERE name = 'a';
INSERT INTO post VALUES (2, 'A'), (3, 'A');
SELECT *, uses('post2_day', $$SELECT * FROM post WHERE day = 2 AND folded(name) = 'C'$$)
  FROM post WHERE day = 2 AND folded(name) = 'C';
SELECT indexname FROM pg_indexes WHERE tablename ~ '^post' ORDER BY 1;
DROP INDEX post_day_folded_idx;
INSERT INTO post VALUES (2, 'A') RETURNING *;
SET client_min_messages = warning;
DROP TABLE post, tag, thing CASCADE;
DROP FUNCTION folded, share, odd, uses;
