-- ALTER TABLE commands that copy the table: primary keys, types, computed columns.

-- A key that is added later; NULLs and duplicates leave the table as it was.
CREATE TABLE item (id int, code text, price int CHECK (price >= 0));
INSERT INTO item VALUES (1, 'a', 10), (2, 'b', 20), (2, 'c', 30);
CREATE UNIQUE INDEX item_code ON item (code);
CREATE INDEX item_double ON item ((price * 2)) WHERE price > 10;
CREATE VIEW dear AS SELECT code FROM item WHERE price > 10;
CREATE TABLE before AS SELECT 'item'::regclass::oid AS t, 'item_code'::regclass::oid AS i,
    'item'::regtype::oid AS r;
ALTER TABLE item ADD PRIMARY KEY (id);
UPDATE item SET id = NULL WHERE code = 'c';
ALTER TABLE item ADD PRIMARY KEY (id);
ALTER TABLE item ADD PRIMARY KEY (nothing);
ALTER TABLE item ADD CONSTRAINT item_code PRIMARY KEY (code);
UPDATE item SET id = 3 WHERE code = 'c';
ALTER TABLE item ADD PRIMARY KEY (id);
ALTER TABLE item ADD PRIMARY KEY (code);
INSERT INTO item VALUES (1, 'd', 1);
INSERT INTO item VALUES (4, 'a', 1);
INSERT INTO item VALUES (NULL, 'd', 1);
INSERT INTO item VALUES (4, 'd', -1);
INSERT INTO item VALUES (1, 'z', 5) ON CONFLICT (id) DO UPDATE SET price = excluded.price;
SELECT * FROM item ORDER BY id;
SELECT * FROM dear ORDER BY code;
SELECT id FROM item WHERE price * 2 = 60 AND price > 10;
SELECT t = 'item'::regclass::oid AS t, i = 'item_code'::regclass::oid AS i,
    r = 'item'::regtype::oid AS r FROM before;

-- Foreign keys follow the table, and keep the key from being dropped.
CREATE TABLE part (id serial PRIMARY KEY, item int REFERENCES item ON DELETE CASCADE,
    code text REFERENCES item (code), whole int REFERENCES part);
INSERT INTO part (item, code, whole) VALUES (1, 'a', NULL), (2, 'a', 1);
ALTER TABLE item DROP CONSTRAINT item_pkey;
ALTER TABLE item ALTER id TYPE bigint;
ALTER TABLE part ALTER id TYPE bigint, ALTER item TYPE bigint;
INSERT INTO part (item) VALUES (9);
INSERT INTO part (whole) VALUES (9);
ALTER TABLE item ALTER id TYPE bigint USING id + 10 * (id = 2)::int;
ALTER TABLE part ALTER item TYPE bigint USING item * item;
ALTER TABLE part ALTER item TYPE text;
DELETE FROM item WHERE id = 2;
INSERT INTO part (item) VALUES (3);
SELECT * FROM part ORDER BY id;
ALTER TABLE item DROP CONSTRAINT item_pkey CASCADE;
INSERT INTO item VALUES (1, 'e', 1);
INSERT INTO item VALUES (NULL, 'f', 1);
INSERT INTO part (item) VALUES (9);

-- An index becomes the key, with the foreign keys that reference it.
ALTER TABLE item ADD CONSTRAINT item_key PRIMARY KEY USING INDEX item_code;
INSERT INTO item VALUES (5, 'a', 1);
INSERT INTO item VALUES (5, NULL, 1);
INSERT INTO part (code) VALUES ('nothing');
DELETE FROM item WHERE code = 'a';
ALTER TABLE item DROP CONSTRAINT item_key;
DROP TABLE part;

-- One statement changes the key and keeps its name.
ALTER TABLE item DROP CONSTRAINT item_key, ADD CONSTRAINT item_key PRIMARY KEY (id, code);
INSERT INTO item VALUES (2, 'a', 1);
INSERT INTO item VALUES (2, 'a', 2);
ALTER TABLE item DROP CONSTRAINT item_key, ADD PRIMARY KEY (code);
SELECT * FROM item ORDER BY id, code;
DROP VIEW dear;

-- A view that groups by the key needs it.
CREATE VIEW prices AS SELECT price FROM item GROUP BY id, code;
ALTER TABLE item DROP CONSTRAINT item_key;
ALTER TABLE item DROP CONSTRAINT item_key CASCADE;
SELECT * FROM prices;

-- The key goes with a column that it has or includes.
ALTER TABLE item ADD PRIMARY KEY (id, code) INCLUDE (price);
ALTER TABLE item DROP price;
ALTER TABLE item ADD PRIMARY KEY (id, code);
ALTER TABLE item DROP id;
SELECT count(*) FROM pg_index WHERE indrelid = 'item'::regclass;
SELECT attnum FROM pg_attribute WHERE attrelid = 'item'::regclass AND attname = 'code';

-- An index keeps the types and labels that it names.
CREATE SCHEMA other;
CREATE TYPE other.state AS ENUM ('new', 'done');
CREATE TABLE job (n int, state other.state);
SET search_path = other, public;
CREATE UNIQUE INDEX job_n ON job (n) WHERE state = 'new'::state;
RESET search_path;
ALTER TYPE other.state RENAME VALUE 'new' TO 'open';
INSERT INTO job VALUES (1, 'open'), (1, 'done');
ALTER TABLE job ALTER n TYPE bigint;
INSERT INTO job VALUES (1, 'open');

-- New values must satisfy the casts, checks and indexes.
CREATE TABLE reading (id int PRIMARY KEY, raw text NOT NULL, n int UNIQUE CHECK (n < 100));
CREATE INDEX reading_ratio ON reading ((100 / n));
INSERT INTO reading VALUES (1, '1.5', 1), (2, 'x', 2), (3, '3', 3);
ALTER TABLE reading ALTER raw TYPE numeric USING raw::numeric;
ALTER TABLE reading ALTER raw TYPE numeric USING nullif(raw, 'x')::numeric;
ALTER TABLE reading ALTER n TYPE int USING n * 50;
ALTER TABLE reading ALTER n TYPE int USING greatest(n, 2);
ALTER TABLE reading ALTER n TYPE int USING n - 1;
ALTER TABLE reading ALTER id TYPE int USING id / 2;
ALTER TABLE reading ALTER id TYPE json USING to_json(id);
ALTER TABLE reading ALTER n TYPE numeric USING n * 4, ALTER id TYPE text USING 'r' || n;
SELECT * FROM reading ORDER BY id;
SELECT id FROM reading WHERE 100 / n = 12.5;
INSERT INTO reading VALUES ('r4', '', 8.0);

CREATE TABLE seat (id int, place int UNIQUE DEFERRABLE);
INSERT INTO seat VALUES (1, 1), (2, 2);
ALTER TABLE seat ALTER place TYPE int USING 1;
ALTER TABLE seat ADD PRIMARY KEY (id);
UPDATE seat SET place = 3 - place;
INSERT INTO seat VALUES (3, 1);

-- Columns with a value of their own in each row.
CREATE TABLE note (body text);
INSERT INTO note VALUES ('a'), ('b'), ('c');
ALTER TABLE note ADD flag bool DEFAULT true;
ALTER TABLE note ADD id serial PRIMARY KEY, ADD token uuid DEFAULT gen_random_uuid(),
    ADD loud text GENERATED ALWAYS AS (upper(body)) STORED;
INSERT INTO note (body, flag) VALUES ('d', NULL);
SELECT count(DISTINCT id) AS ids, max(id), count(DISTINCT token) AS tokens,
    count(flag) AS flags, string_agg(loud, '' ORDER BY loud) FROM note;

-- A block rewrites its own rows, and a rollback restores the table.
CREATE TABLE account (id int, amount int);
INSERT INTO account VALUES (1, 10), (2, 20);
BEGIN;
INSERT INTO account VALUES (3, 30);
DELETE FROM account WHERE id = 1;
ALTER TABLE account ADD PRIMARY KEY (id);
UPDATE account SET amount = 21 WHERE id = 2;
SAVEPOINT s;
ALTER TABLE account ALTER amount TYPE text USING amount || '!';
SELECT * FROM account ORDER BY id;
ROLLBACK TO s;
SELECT * FROM account ORDER BY id;
ROLLBACK;
INSERT INTO account VALUES (1, 11);
SELECT * FROM account ORDER BY id, amount;
BEGIN;
DELETE FROM account WHERE amount = 10;
ALTER TABLE account ADD PRIMARY KEY (id);
ALTER TABLE account ALTER amount TYPE numeric(6, 1);
INSERT INTO account VALUES (3, 0.5);
COMMIT;
SELECT * FROM account ORDER BY id;

-- Temporary tables.
CREATE TEMP TABLE scratch (a int, b text UNIQUE);
INSERT INTO scratch VALUES (2, '20'), (1, '10'), (1, '11');
ALTER TABLE scratch ADD PRIMARY KEY (a);
ALTER TABLE scratch ADD PRIMARY KEY (a, b), ALTER b TYPE int USING b::int;
INSERT INTO scratch VALUES (3, 20);
ALTER TABLE scratch DROP CONSTRAINT scratch_pkey;
SELECT * FROM scratch ORDER BY b;

-- TRUNCATE keeps the OIDs too.
TRUNCATE before;
INSERT INTO before VALUES ('note'::regclass, 'note_id_seq'::regclass, 'note'::regtype);
TRUNCATE note RESTART IDENTITY;
SELECT t = 'note'::regclass::oid AS t, i = 'note_id_seq'::regclass::oid AS i,
    r = 'note'::regtype::oid AS r FROM before;
INSERT INTO note (body) VALUES ('e') RETURNING id;
SELECT nextval(i::regclass), currval('note_id_seq') FROM before;
DROP SEQUENCE note_id_seq;

-- A conversion follows the session's settings.
CREATE TABLE spelled (id int PRIMARY KEY, list text, word text);
INSERT INTO spelled VALUES (1, '{NULL,x}', 'abc');
SET array_nulls = off;
ALTER TABLE spelled ALTER list TYPE text[] USING list::text[];
RESET array_nulls;
SET quote_all_identifiers = on;
ALTER TABLE spelled ALTER word TYPE text USING quote_ident(word);
RESET quote_all_identifiers;
SELECT list, word FROM spelled;
