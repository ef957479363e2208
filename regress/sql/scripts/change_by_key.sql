-- Changes of one row by its key, which the row's leader evaluates.
CREATE TYPE cbk_mood AS ENUM ('calm', 'busy');
CREATE DOMAIN cbk_small AS int CHECK (VALUE < 10);
CREATE TABLE cbk (
    id int PRIMARY KEY,
    gone text,
    n smallint NOT NULL CHECK (n >= 0),
    price numeric(5, 2),
    tag varchar(3),
    mood cbk_mood,
    few cbk_small,
    code text UNIQUE,
    twice int GENERATED ALWAYS AS (n * 2) STORED,
    doc jsonb
);
CREATE INDEX cbk_ratio ON cbk ((100 / (n - 7)));
INSERT INTO cbk (id, gone, n, price, tag, mood, few, code, doc)
VALUES (1, 'x', 1, 1.5, 'a', 'calm', 1, 'one', '{"a": 1}'),
       (2, 'y', 32767, 999.99, 'b', 'calm', 2, 'two', '{}');
ALTER TABLE cbk DROP COLUMN gone;
ALTER TABLE cbk ADD COLUMN late int DEFAULT 42;

UPDATE cbk SET n = n + 1 WHERE id = 1 RETURNING *;
UPDATE cbk SET n = late, late = n WHERE id = 1 RETURNING late, 'k', n, twice, id;
UPDATE cbk SET late = NULL, price = price / 7 WHERE id = 1 RETURNING late, price;
UPDATE cbk SET mood = 'busy', doc = doc || '{"b": 2}' WHERE id = 1 AND mood = 'calm'
RETURNING mood, doc;
UPDATE cbk SET n = 0 WHERE id = 1 AND mood = 'calm' RETURNING id;
UPDATE cbk SET n = 0 WHERE id = 1 AND late > 0;
UPDATE cbk SET n = n / 0 WHERE id = 3;
UPDATE cbk SET n = n, tag = tag WHERE id = 2;

-- Errors change nothing.
UPDATE cbk SET n = n + 1 WHERE id = 2;
UPDATE cbk SET price = price + 1 WHERE id = 2;
UPDATE cbk SET tag = tag || 'long' WHERE id = 2;
UPDATE cbk SET n = n - 43 WHERE id = 1;
UPDATE cbk SET n = late WHERE id = 1;
UPDATE cbk SET n = 7 WHERE id = 1;
UPDATE cbk SET n = 1 WHERE id = 1 AND 1 / (n - 42) = 0;
UPDATE cbk SET few = few + 9 WHERE id = 1;
UPDATE cbk SET code = 'two' WHERE id = 1;
UPDATE cbk SET n = 3 WHERE id = 1 RETURNING 1 / (n - 3);
SELECT * FROM cbk ORDER BY id;

-- Indexes follow the row.
UPDATE cbk SET n = 8 WHERE id = 1;
SELECT id FROM cbk WHERE 100 / (n - 7) = 100;
DELETE FROM cbk WHERE id = 1;
INSERT INTO cbk (id, n, code) VALUES (3, 0, 'one');

CREATE TABLE cbk_hits (site text, day int, hits int CHECK (hits < 100), note text,
    PRIMARY KEY (site, day));
INSERT INTO cbk_hits AS h VALUES ('a', 1, 5) ON CONFLICT (site, day)
DO UPDATE SET hits = h.hits + excluded.hits RETURNING *;
INSERT INTO cbk_hits AS h VALUES ('a', 1, 6, 'n') ON CONFLICT (site, day)
DO UPDATE SET hits = h.hits + excluded.hits, note = excluded.note RETURNING *;
INSERT INTO cbk_hits AS h VALUES ('a', 1, 6) ON CONFLICT (site, day)
DO UPDATE SET hits = excluded.hits WHERE h.hits < excluded.hits RETURNING *;
INSERT INTO cbk_hits AS h VALUES ('a', 1, 99) ON CONFLICT (site, day)
DO UPDATE SET hits = h.hits + excluded.hits;
INSERT INTO cbk_hits AS h VALUES ('a', 1, 1), ('a', 1, 2) ON CONFLICT (site, day)
DO UPDATE SET hits = 0;

-- A long value does not fit the record that answers a retry.
UPDATE cbk_hits SET note = repeat(site, 5000) WHERE site = 'a' AND day = 1;
\o /dev/null
UPDATE cbk_hits SET hits = hits + 1 WHERE site = 'a' AND day = 1 RETURNING note;
\o
DELETE FROM cbk_hits WHERE site = 'a' AND day = 1 AND hits = 0;
DELETE FROM cbk_hits WHERE site = 'a' AND day = 1 RETURNING day, hits;
DELETE FROM cbk_hits WHERE site = 'a' AND day = 1;
UPDATE cbk_hits SET hits = 1 WHERE site = 'a' AND day = 1;
INSERT INTO cbk_hits AS h VALUES ('a', 1, 5) ON CONFLICT (site, day)
DO UPDATE SET hits = h.hits + 1 RETURNING hits;

-- Foreign keys still hold.
CREATE TABLE cbk_parent (id int PRIMARY KEY, n int);
CREATE TABLE cbk_child (id int PRIMARY KEY, parent int REFERENCES cbk_parent, n int);
INSERT INTO cbk_parent VALUES (1, 0);
INSERT INTO cbk_child VALUES (1, 1, 0);
UPDATE cbk_parent SET n = n + 1 WHERE id = 1 RETURNING n;
UPDATE cbk_child SET n = n + 1 WHERE id = 1 RETURNING n;
UPDATE cbk_child SET parent = parent + 1 WHERE id = 1;
INSERT INTO cbk_child VALUES (2, 2, 0) ON CONFLICT (id) DO UPDATE SET n = 1;
DELETE FROM cbk_parent WHERE id = 1;
DELETE FROM cbk_child WHERE id = 1;
DELETE FROM cbk_parent WHERE id = 1;

-- Values that are reserved ahead do not show.
CREATE SEQUENCE cbk_seq MAXVALUE 40 CYCLE;
SELECT last_value, is_called FROM cbk_seq;
SELECT nextval('cbk_seq'), nextval('cbk_seq');
SELECT last_value, is_called FROM cbk_seq;
SELECT last_value FROM pg_sequences WHERE sequencename = 'cbk_seq';
ALTER SEQUENCE cbk_seq INCREMENT 10;
SELECT nextval('cbk_seq') FROM generate_series(1, 5) g ORDER BY g;
BEGIN;
ALTER SEQUENCE cbk_seq INCREMENT 2 NO CYCLE;
SELECT nextval('cbk_seq');
COMMIT;
SELECT nextval('cbk_seq');
SELECT setval('cbk_seq', 36, false);
SELECT last_value, is_called FROM cbk_seq;
SELECT nextval('cbk_seq') FROM generate_series(1, 4);
SELECT last_value, is_called FROM cbk_seq;
ALTER SEQUENCE cbk_seq RESTART;
SELECT nextval('cbk_seq');
ALTER SEQUENCE cbk_seq MAXVALUE 3;
SELECT nextval('cbk_seq');
SELECT nextval('cbk_seq');

DROP TABLE cbk, cbk_hits, cbk_child, cbk_parent;
DROP SEQUENCE cbk_seq;
DROP DOMAIN cbk_small;
DROP TYPE cbk_mood;
