-- skaidb
-- The plans of broadcast joins, and of aggregates after uncommitted writes.
CREATE TABLE po_cart (id int PRIMARY KEY, owner text);
INSERT INTO po_cart SELECT g, 'o' || g % 3 FROM generate_series(1, 50) g;
CREATE TABLE po_sale AS SELECT g AS n, g % 50 AS cart FROM generate_series(1, 3000) g;
ANALYZE po_cart, po_sale;
EXPLAIN (COSTS OFF) SELECT c.owner, sum(s.n * c.id) FROM po_sale s JOIN po_cart c ON c.id = s.cart GROUP BY 1;
BEGIN;
DELETE FROM po_sale WHERE n = 1;
EXPLAIN (COSTS OFF) SELECT count(DISTINCT cart), sum(n) FROM po_sale;
ROLLBACK;
EXPLAIN (ANALYZE, COSTS OFF, TIMING OFF, SUMMARY OFF) SELECT count(t) FROM po_sale s
    LEFT JOIN regexp_split_to_table(repeat('7', 5000), '') t ON t::int = s.n;
DROP TABLE po_cart, po_sale;
