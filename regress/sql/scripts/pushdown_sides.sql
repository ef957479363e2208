-- Joins with small sides, DISTINCT and uncommitted writes at the nodes, and
-- scans whose rows the nodes have cached.
CREATE TABLE shop (id bigint PRIMARY KEY, region int, code varchar(8), rate numeric);
CREATE TABLE region (id int PRIMARY KEY, name text);
CREATE TABLE sale (id int PRIMARY KEY, shop int, code text, amount numeric(8,2), day date, paid boolean, note text);
INSERT INTO region SELECT g, 'region ' || g FROM generate_series(0, 2) g;
INSERT INTO shop SELECT g, nullif(g % 5, 4), 'c' || g % 10, g / 4.0 FROM generate_series(1, 30) g;
INSERT INTO shop VALUES (4294967297, 1, NULL, NULL);
INSERT INTO sale SELECT g, nullif(g % 41, 40), 'c' || g % 13, nullif(g % 700, 3) / 4.0, date '2024-01-01' + g % 90,
    nullif(g % 3, 2) = 1, 'note ' || g FROM generate_series(1, 6000) g;
ANALYZE shop, region, sale;
-- Pivots: conditions on one table choose among the values of another.
CREATE VIEW sales AS SELECT shop, id, amount FROM sale UNION ALL SELECT id % 7 + 25, -id, 1.5 FROM sale WHERE paid;
SELECT h.code, sum(CASE WHEN h.region = 1 THEN amount END), sum(CASE WHEN h.region = 2 THEN amount ELSE 0 END),
    max(CASE WHEN h.region = 0 THEN s.id WHEN h.id > s.shop / 2 + 9 THEN -1 END), count(*) FILTER (WHERE h.region > 2),
    count(CASE WHEN 6 / h.region > 2 THEN amount END) FILTER (WHERE h.region <> 0), count(*)
    FROM sales s JOIN shop h ON h.id = s.shop WHERE s.id < 5000 GROUP BY 1 ORDER BY 1;
SELECT h.region, sum(CASE WHEN h.rate > 3 THEN coalesce(amount, 7) ELSE 1 END), count(*) FILTER (WHERE h.rate < 7)
    FROM shop h LEFT JOIN sales s ON h.id * 2 = s.shop AND s.id > -90 GROUP BY 1 ORDER BY 1;
SELECT sum(CASE WHEN h.id IS NULL THEN amount END), avg(s.id) FILTER (WHERE h.region = 1)
    FROM sale s LEFT JOIN shop h ON h.code = s.code AND h.id > s.shop / 20;
SELECT sum(CASE WHEN h.id > 1 THEN 100 / (s.shop - 1) END) FROM sales s JOIN shop h ON h.id = s.shop;
SELECT count(*) FROM (SELECT shop, 9 / (id % 4) AS n FROM sale WHERE id % 4 > 0 UNION ALL SELECT shop, id FROM sale) s
    JOIN shop h ON h.id = s.shop WHERE n > 3;
DROP VIEW sales;
-- Nodes use the session's time zone. CET is also an abbreviation without summer time.
CREATE TABLE visit AS SELECT timestamptz '2024-10-26 20:00+00' + g * interval '10 minutes' AS at FROM generate_series(1, 200) g;
PREPARE visits AS SELECT date_trunc('day', at), to_char(at, 'DD TZ'), count(*), sum(extract(hour FROM at)), min(at::time),
    max(at + interval '1 day'), min(at::timestamp::timestamptz), max(at::date::timestamptz)
    FROM visit WHERE at::date < '2024-10-28' AND date_part('minute', at - interval '1 day') < 40 GROUP BY 1, 2 ORDER BY 1, 2;
SET TIME ZONE 'CET';
EXECUTE visits;
SET TIME ZONE -3.5;
EXECUTE visits;
RESET TIME ZONE;
EXECUTE visits;
SELECT count(*) FROM visit WHERE date_trunc('eon', at) = at;
DROP TABLE visit;
CREATE VIEW totals AS SELECT r.name, count(*), sum(s.amount * h.rate)::numeric(12,2) AS total
    FROM sale s JOIN shop h ON h.id = s.shop JOIN region r ON r.id = h.region GROUP BY 1 ORDER BY 1;
TABLE totals ORDER BY 1;
SELECT h.region, count(*), sum(s.id + h.id) FROM sale s LEFT JOIN shop h ON h.id = s.shop AND h.rate < s.amount GROUP BY 1 ORDER BY 1;
SELECT count(*), sum(s.id + coalesce(h.id, 0)) FROM shop h RIGHT JOIN sale s ON h.id = s.shop WHERE h.region IS NULL;
SELECT count(*), count(s.id), sum(s.id + h.id) FROM shop h LEFT JOIN sale s ON h.id = s.shop;
SELECT count(*), sum(s.id + h.id) FROM sale s FULL JOIN shop h ON h.id = s.shop;
SELECT count(*), sum(s.id * h.id) FROM sale s JOIN shop h ON h.code = s.code;
SELECT count(*), sum(s.id * h.id) FROM sale s JOIN shop h ON h.rate = s.amount;
SELECT count(*), sum(s.id * h.id) FROM sale s JOIN shop h ON h.id = s.shop AND h.code = s.code;
SELECT count(*), sum(s.id * h.id) FROM sale s JOIN shop h ON h.id = s.shop WHERE h.code || '' = 'none';
SELECT sum(id) FROM sale s WHERE EXISTS (SELECT FROM shop h WHERE h.code = s.code AND h.id * 100 > s.id);
SELECT sum(id) FROM sale s WHERE NOT EXISTS (SELECT FROM shop h WHERE h.code = s.code AND h.id * 100 > s.id);
SELECT s.id, s.note, h.code FROM sale s JOIN shop h ON h.id = s.shop % 31 AND s.id + h.id = 2000 ORDER BY 1;
SELECT count(h.id), sum(s.id * h.id) FROM sale s LEFT JOIN shop h ON h.rate = s.amount;
SELECT count(h.id), sum(s.id + h.id) FROM sale s LEFT JOIN shop h ON h.id * 99 = s.id;
SELECT count(h.id), sum(s.id + h.id) FROM sale s LEFT JOIN shop h ON h.id = s.shop AND h.code || '' = 'none';
SELECT count(x.one), sum(s.id + x.one) FROM sale s LEFT JOIN (SELECT id, 1 AS one FROM shop) x ON x.id = s.shop;

-- Sides that are larger than their estimates, in bytes or in rows of one key.
SELECT count(*), sum(length(w.t) + s.id) FROM sale s
    JOIN (SELECT id, repeat(code, 15000) AS t FROM shop OFFSET 0) w ON w.id = s.shop AND s.id % 50 < w.id / 20;
SELECT count(*), sum(n + s.id) FROM sale s LEFT JOIN regexp_split_to_table(repeat('7', 5000), '') WITH ORDINALITY r (t, n) ON t::int = s.id + 0;

SELECT paid, count(DISTINCT shop), count(*), round(avg(amount), 3), max(note) FILTER (WHERE shop = 3) FROM sale GROUP BY 1 ORDER BY 1;
SELECT count(DISTINCT 100 / shop) FILTER (WHERE shop <> 0), array_agg(DISTINCT paid) FILTER (WHERE paid IS NOT NULL) FROM sale;
SELECT count(DISTINCT shop), count(*), sum(amount) FROM sale WHERE note = 'none';
SELECT paid, count(DISTINCT code), sum(id) FROM sale GROUP BY ROLLUP (1) ORDER BY 1, 3;
SELECT h.region, count(DISTINCT s.code), sum(s.id) FROM sale s JOIN shop h ON h.id = s.shop GROUP BY 1 ORDER BY 1;
SELECT DISTINCT paid, shop / 30 FROM sale WHERE day < timestamp '2024-02-01 12:00' ORDER BY 1, 2;

CREATE VIEW summary AS SELECT count(*) AS n, sum(amount), min(day), count(paid) AS known FROM sale WHERE note NOT LIKE '%7%7';
TABLE summary;
BEGIN;
UPDATE sale SET amount = 9000, shop = 1 WHERE id % 1000 = 5;
DELETE FROM sale WHERE amount BETWEEN 174 AND 175;
INSERT INTO sale VALUES (-1, 2, 'new', 9001, '2020-01-01', true, 'new');
TABLE summary;
TABLE totals ORDER BY 1;
SELECT count(*) FROM sale;
SELECT count(DISTINCT code) FROM sale;
SELECT id, amount FROM sale ORDER BY amount DESC NULLS LAST, id LIMIT 9;
SAVEPOINT p;
DELETE FROM sale WHERE id < 100;
TABLE summary;
ROLLBACK TO p;
TABLE summary;
COMMIT;
TABLE summary;
TABLE summary;
TABLE totals ORDER BY 1;

-- A cursor does not see later writes, and cached columns follow the schema.
BEGIN;
DECLARE c CURSOR FOR TABLE summary;
UPDATE sale SET amount = 0 WHERE id < 50;
FETCH c;
COMMIT;
ALTER TABLE sale ADD COLUMN fee int DEFAULT 2;
SELECT sum(fee), sum(amount) FROM sale WHERE fee > 1;
ALTER TABLE sale DROP COLUMN fee, ADD COLUMN fee text;
SELECT count(fee), count(*) FROM sale WHERE fee IS NULL;
TRUNCATE sale;
TABLE summary;

-- A member's name also occurs in values, in nested objects and beside escapes.
SELECT j -> 'k', j ->> 'k', j ->> '', j ->> 'a"k' FROM (VALUES ('{"a": "k", "b": {"k": 1}, "c": ["k"], "k": "x\\"}'::jsonb),
    ('{"": "\"k\": {", "a\"k": 2, "k": [{}]}'), ('[{"k": 1}, "k"]'), ('"k"'), ('{"k": 0}'), ('{"a": "\\", "k": null}')) v (j);
