-- Correlated subqueries and LATERAL items over many outer rows, on each kind of
-- table. Shop 3 has a third of the sales.
CREATE TABLE shop (id int PRIMARY KEY, parent int, name text, total bigint);
CREATE TABLE sale (id int PRIMARY KEY, shop int NOT NULL, day int, price numeric, buyer text);
CREATE INDEX ON sale (shop, day DESC);
CREATE INDEX ON sale (day);
CREATE TABLE visit (day int, id int, shop int, PRIMARY KEY (day, id)) PARTITION BY RANGE (day);
CREATE TABLE visit_early PARTITION OF visit FOR VALUES FROM (0) TO (50);
CREATE TABLE visit_late PARTITION OF visit DEFAULT;
CREATE TEMP TABLE mark (shop int, n int, PRIMARY KEY (shop, n));
INSERT INTO shop SELECT g, nullif(g / 4, 0), 'shop ' || g FROM generate_series(1, 300) g;
INSERT INTO sale SELECT g, CASE WHEN g % 3 = 0 THEN 3 ELSE g % 281 END, nullif(g * 7 % 3001, 14),
    g % 40 / 4.0, 'shop ' || g % 500 FROM generate_series(1, 3000) g;
INSERT INTO visit SELECT g % 100, g, g % 290 FROM generate_series(1, 900) g;
INSERT INTO mark SELECT g % 200, g FROM generate_series(1, 500) g;
CREATE VIEW facts AS SELECT
    sum(id * (SELECT count(*) FROM sale WHERE shop = s.id)) AS counted,
    sum(id * (SELECT day FROM sale WHERE shop = s.id ORDER BY day DESC LIMIT 1)) AS latest,
    sum(id * (SELECT id FROM sale WHERE shop = s.parent AND day <= s.id * 9 ORDER BY day DESC LIMIT 1)) AS as_of,
    sum(id * (SELECT min(day) FROM sale WHERE day > s.id * 10)) AS following,
    sum(id * (SELECT id FROM sale WHERE shop = s.id ORDER BY price, id LIMIT 1 OFFSET 2)) AS third,
    sum(id * (SELECT count(*) FROM sale WHERE buyer = s.name OR shop = s.id)) AS either,
    sum(id) FILTER (WHERE EXISTS (SELECT FROM sale WHERE shop = s.id AND price > 9)) AS dear
    FROM shop s;
SELECT * FROM facts;
SET work_mem = '64kB';
SELECT * FROM facts;
RESET work_mem;
SELECT sum(id * (SELECT max(day) FROM visit WHERE shop = s.id AND day < s.id)),
    sum(id * (SELECT n FROM mark WHERE shop = s.id ORDER BY n DESC LIMIT 1)) FROM shop s;
SELECT count(*) FROM sale l WHERE day < 9 OR EXISTS (SELECT FROM shop WHERE parent = l.day AND id > 9);
SELECT sum(id * (SELECT count(*) FROM visit WHERE id BETWEEN s.id AND s.id + 1 AND day > 9)) FROM shop s;

-- The transaction's own writes.
BEGIN ISOLATION LEVEL SERIALIZABLE;
DELETE FROM sale WHERE day > 2500 OR day % 10 = 1;
UPDATE sale SET shop = shop + 1 WHERE id % 7 = 0;
SELECT * FROM facts;
ROLLBACK;

-- Nested relations, as ORMs load them.
SELECT md5(string_agg(c.doc::text, '' ORDER BY s.id)) FROM shop s LEFT JOIN LATERAL (
    SELECT coalesce(jsonb_agg(doc), '[]') AS doc FROM (
        SELECT jsonb_build_object('name', c.name, 'sales', l.ids) AS doc
        FROM (SELECT * FROM shop WHERE parent = s.id ORDER BY id LIMIT 3) c
        LEFT JOIN LATERAL (SELECT jsonb_agg(id) AS ids FROM (
            SELECT id FROM sale WHERE shop = c.id AND id > s.id ORDER BY day LIMIT 2) l) l ON true
    ) c) c ON true;
SELECT count(*), count(l), sum(l.day) FROM shop s LEFT JOIN LATERAL (
    SELECT day FROM sale WHERE shop = s.id ORDER BY day LIMIT 2) l ON l.day > s.id;
SELECT count(*), sum(l.day), sum(twice) FROM shop s
    LEFT JOIN LATERAL (SELECT day FROM sale WHERE shop = s.id AND price > 9) l ON l.day > s.id,
    LATERAL (SELECT 2 * l.day + s.id AS twice) t;
SELECT count(*) FROM shop s, LATERAL (SELECT 100 / (s.id - 7) AS share) t WHERE share > 1 AND s.id <> 7;

-- Rows that are only read ahead raise no error and have no effect.
SELECT id FROM shop s WHERE (SELECT 10 / (id - 5) FROM sale WHERE id = s.id) < -2 ORDER BY id LIMIT 2;
SELECT id, (SELECT id FROM sale WHERE shop = s.id) FROM shop s;
CREATE SEQUENCE calls;
SELECT count((SELECT nextval('calls') FROM sale WHERE id = s.parent)) FROM shop s;
SELECT currval('calls');
BEGIN;
DECLARE c CURSOR FOR SELECT id, (SELECT 10 / (id - 4) FROM sale WHERE id = s.id) FROM shop s ORDER BY id;
FETCH 3 FROM c;
FETCH 1 FROM c;
ROLLBACK;

-- Changes and locks.
UPDATE shop s SET total = (SELECT count(*) FROM sale WHERE shop = s.id);
UPDATE shop s SET (name, total) = (SELECT min(name), sum(total) FROM shop WHERE parent = s.id)
    WHERE (SELECT count(*) FROM shop WHERE parent = s.id) > 0;
DELETE FROM shop s WHERE id > 250 AND (SELECT max(price) FROM sale WHERE shop = s.id) < 9;
SELECT count(*), sum(id * total) FROM shop;
SELECT id FROM shop s WHERE (SELECT min(day) FROM sale WHERE shop = s.id) > 900 ORDER BY id LIMIT 3 FOR UPDATE;

-- Policies, inside a batch and around it.
CREATE ROLE subquery_batches_reader;
GRANT SELECT ON shop, sale TO subquery_batches_reader;
ALTER TABLE sale ENABLE ROW LEVEL SECURITY;
CREATE POLICY seen ON sale USING (price > 0 AND (SELECT parent % 2 = 0 FROM shop WHERE id = sale.shop));
SET ROLE subquery_batches_reader;
SELECT count(*) FROM sale;
SELECT sum((SELECT day FROM sale WHERE shop = s.id AND s.id / price > 0 ORDER BY day LIMIT 1)) FROM shop s;
RESET ROLE;
REVOKE ALL ON shop, sale FROM subquery_batches_reader;
DROP ROLE subquery_batches_reader;

-- Uncorrelated subqueries under OR and NOT, and large ones.
SELECT count(*) FROM sale WHERE day < 20 OR day IN (SELECT parent FROM shop);
SELECT count(*) FROM sale WHERE day NOT IN (SELECT id FROM shop);
SELECT count(*) FROM sale WHERE day < 20 OR day NOT IN (SELECT parent FROM shop);
SELECT count(*) FROM sale WHERE day NOT IN (SELECT id FROM shop WHERE id < 0);
SELECT count(*) FROM sale WHERE day NOT IN (SELECT id + 5000000000 FROM shop);
SELECT count(*) FROM sale WHERE id > 0 OR day IN (SELECT 1 / (id - 9) FROM shop);
SELECT count(*) FROM shop WHERE id IN (SELECT shop FROM sale) AND parent > 60;
SELECT count(*) FROM shop WHERE id NOT IN (SELECT shop FROM sale);
SELECT count(*) FROM shop WHERE id NOT IN (SELECT day FROM sale);
SELECT count(*) FROM shop WHERE id NOT IN (SELECT day FROM sale WHERE day IS NOT NULL);
SELECT count(*) FROM shop s LEFT JOIN shop p ON p.id = s.id + 200 WHERE p.id NOT IN (SELECT shop FROM sale);

-- WITH queries: several references, unused columns, and a deep recursion.
WITH dear AS (SELECT * FROM sale WHERE price > 0)
SELECT a.day, b.day FROM dear a, dear b WHERE a.id = 5 AND b.id IN (6, 40) AND 1 / b.price > 0;
SELECT count(id) FROM (SELECT id, 1 / (id - 2) FROM shop ORDER BY id LIMIT 5) s;
WITH RECURSIVE walk AS (SELECT id FROM shop WHERE id < 3
    UNION ALL SELECT s.id FROM walk w JOIN shop s ON s.id = w.id + 2)
SELECT count(*), sum(id) FROM walk;

-- Subqueries in changes see the rows from before the statement.
CREATE TABLE tally (id int PRIMARY KEY, n bigint);
INSERT INTO tally SELECT g, g FROM generate_series(1, 40) g;
WITH w AS (INSERT INTO tally AS t SELECT g, g - 1 FROM generate_series(21, 60) g
    ON CONFLICT (id) DO UPDATE SET n = (SELECT 900 / (n - 29) FROM tally WHERE id = excluded.n)
    WHERE (SELECT n FROM tally WHERE id = t.id) <> 30
    RETURNING id, n, (SELECT n FROM tally WHERE id = t.id - 1) AS previous)
    SELECT count(*), sum(id * n), sum(previous), sum((SELECT n FROM tally WHERE id = w.id)) FROM w;
MERGE INTO tally t USING generate_series(1, 80) g ON t.id = g
    WHEN MATCHED AND (SELECT n FROM tally WHERE id = g + 1) = 8 THEN DO NOTHING
    WHEN MATCHED AND EXISTS (SELECT FROM tally WHERE n = -10 * g) THEN DELETE
    WHEN MATCHED THEN UPDATE SET n = (SELECT 99 / (n - 7) FROM tally WHERE id = g)
    WHEN NOT MATCHED THEN INSERT VALUES (g, (SELECT n FROM tally WHERE id = g - 30));
WITH w AS (UPDATE tally t SET n = g + 1 FROM generate_series(1, 70) g WHERE id = g
    RETURNING g * (SELECT n FROM tally WHERE id = t.n) AS v) SELECT count(*), sum(v) FROM w;
SELECT count(*), sum(id * n) FROM tally;
