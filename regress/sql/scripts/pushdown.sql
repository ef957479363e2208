-- Aggregates and top-k that nodes compute, also below a join.
CREATE TABLE pd_shop (id int PRIMARY KEY, name text, region int);
CREATE TABLE pd_sale (id bigint PRIMARY KEY, shop int, qty smallint, cents bigint, price numeric(8,2), day date, note text, ok bool, f float8);
CREATE INDEX ON pd_sale (day);
INSERT INTO pd_shop SELECT g, 'shop ' || g % 4, g % 2 FROM generate_series(0, 6) g WHERE g <> 2;
INSERT INTO pd_sale SELECT g, nullif(g % 6, 5), g % 9, nullif(g * 7919 % 1000, 1), g % 50 / 4.0, date '2026-01-01' + g % 60,
    nullif('n' || g % 3, 'n0'), g % 7 > 0, g % 8 * 0.5 FROM generate_series(1, 1500) g;
ANALYZE pd_sale;
SELECT count(*), count(cents), sum(cents), avg(qty), min(note), max(day), sum(price), bool_and(ok), sum(f) FROM pd_sale WHERE qty > 2;
SELECT count(*), sum(cents), max(note) FROM pd_sale WHERE qty > 100;
SELECT shop, count(*) FROM pd_sale WHERE qty > 100 GROUP BY shop;
SELECT shop, count(*), sum(cents), avg(price), var_pop(qty) FROM pd_sale GROUP BY shop ORDER BY shop;
SELECT note, ok, count(*) FILTER (WHERE qty = 0), sum(100 / qty) FILTER (WHERE qty > 0) FROM pd_sale GROUP BY note, ok ORDER BY 1, 2;
SELECT qty % 2, sum(cents) FROM pd_sale WHERE day < '2026-01-10' GROUP BY 1 HAVING count(*) > 1 ORDER BY 1;
SELECT note FROM pd_sale GROUP BY note ORDER BY 1;
SELECT note, ok, sum(qty) FROM pd_sale GROUP BY ROLLUP (note, ok) ORDER BY 1, 2, 3;
SELECT count(*), sum(s) FROM (SELECT sum(qty) s FROM pd_sale GROUP BY cents) x;
SELECT count(DISTINCT qty), sum(qty) FROM pd_sale;
SELECT sum(cents / qty) FROM pd_sale;
-- A group that fits no page: the gateway aggregates the rows.
SELECT length(k), n FROM (SELECT repeat(note, CASE WHEN id = 700 THEN 1600000 ELSE 1 END) k, count(*) n FROM pd_sale GROUP BY 1) x ORDER BY 1, 2;
-- top-k
SELECT id, cents FROM pd_sale ORDER BY cents DESC, id LIMIT 4;
SELECT id, cents FROM pd_sale ORDER BY cents DESC NULLS LAST, id DESC LIMIT 3 OFFSET 2;
SELECT id, note FROM pd_sale WHERE day = '2026-01-05' ORDER BY note NULLS FIRST, -id LIMIT 3;
SELECT id FROM pd_sale ORDER BY price * qty DESC, id LIMIT 2;
SELECT count(*) FROM (SELECT qty FROM pd_sale ORDER BY qty FETCH FIRST 2 ROWS WITH TIES) x;
SELECT DISTINCT qty FROM pd_sale ORDER BY qty LIMIT 3;
SELECT DISTINCT ON (qty) qty, id FROM pd_sale ORDER BY qty, id LIMIT 3;
SELECT id, count(*) OVER () FROM pd_sale ORDER BY cents, id LIMIT 2;
SELECT id, generate_series(1, qty - 7) FROM pd_sale ORDER BY qty, id LIMIT 2;
-- below a join
SELECT h.name, sum(s.cents), count(*), max(s.note) FROM pd_sale s JOIN pd_shop h ON h.id = s.shop GROUP BY 1 ORDER BY 1;
SELECT h.id, count(*), count(s.id), sum(coalesce(s.cents, 5)) FROM pd_shop h LEFT JOIN pd_sale s ON h.id = s.shop AND s.id <> 3 GROUP BY 1 ORDER BY 1;
SELECT h.region, avg(s.price * s.qty) FROM pd_sale s LEFT JOIN pd_shop h ON h.id = s.shop AND h.id < 4 GROUP BY 1 ORDER BY 1;
SELECT count(*), sum(s.qty) FROM pd_sale s, pd_shop h, pd_shop k WHERE h.id = s.shop AND k.region = h.region AND s.id <> 9;
SELECT count(*) FROM pd_shop h LEFT JOIN pd_sale s ON h.id = s.shop WHERE s.shop IS NULL;
SELECT sum(10 / (s.shop - 2)) FROM pd_sale s JOIN pd_shop h ON h.id = s.shop;
SELECT s.shop, sum(s.qty) FROM pd_sale s WHERE EXISTS (SELECT FROM pd_shop h WHERE h.region = s.shop) GROUP BY 1 ORDER BY 1;
SELECT count(*), sum(s.qty) FROM pd_sale s WHERE NOT EXISTS (SELECT FROM pd_shop h WHERE h.id = s.shop);
SELECT count(*), sum(s.qty) FROM pd_sale s FULL JOIN pd_shop h ON h.id = s.shop;
SELECT h.id, (SELECT sum(s.cents + h.id) FROM pd_sale s WHERE s.shop = h.id) FROM pd_shop h ORDER BY 1;
-- with the transaction's own writes
BEGIN;
DELETE FROM pd_sale WHERE id <= 10;
INSERT INTO pd_sale (id, shop, cents) VALUES (0, 1, 5000);
SELECT shop, sum(cents) FROM pd_sale GROUP BY shop ORDER BY shop;
SELECT id FROM pd_sale ORDER BY cents DESC NULLS LAST, id LIMIT 2;
SELECT h.name, sum(s.cents) FROM pd_sale s JOIN pd_shop h ON h.id = s.shop GROUP BY 1 ORDER BY 1;
ROLLBACK;
-- Tables that are placed by the same key.
CREATE TABLE pd_more (id int PRIMARY KEY, extra text);
INSERT INTO pd_more SELECT g * 3, 'e' || g % 2 FROM generate_series(1, 600) g;
SELECT m.extra, count(*), sum(s.cents * length(m.extra)) FROM pd_sale s JOIN pd_more m ON m.id = s.id GROUP BY 1 ORDER BY 1;
SELECT s.id, m.extra FROM pd_sale s LEFT JOIN pd_more m ON m.id = s.id AND m.extra = 'e1' AND s.qty > 0 WHERE s.id < 11 ORDER BY 1;
SELECT count(*) FROM pd_sale s LEFT JOIN pd_more m USING (id) WHERE m.extra IS NULL;
SELECT s.id, m FROM pd_sale s LEFT JOIN pd_more m USING (id) WHERE s.id IN (2, 3) ORDER BY 1;
DROP TABLE pd_shop, pd_sale, pd_more;
