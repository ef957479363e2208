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
-- Pivots, also over UNION ALL, and calls that read the time zone.
EXPLAIN (COSTS OFF) SELECT sum(CASE WHEN c.owner = 'o1' THEN n END), sum(n) FILTER (WHERE c.owner = 'o2')
    FROM (TABLE po_sale UNION ALL TABLE po_sale) s JOIN po_cart c ON c.id = s.cart;
EXPLAIN (COSTS OFF) SELECT date_trunc('hour', to_timestamp(n)), count(*) FROM po_sale
    WHERE to_timestamp(n)::date = '1970-01-01' GROUP BY 1;
-- An empty side is read first, and saves the others.
EXPLAIN (ANALYZE, COSTS OFF, TIMING OFF, SUMMARY OFF) SELECT sum(s.n * c.id * d.id) FROM po_sale s
    LEFT JOIN po_cart c ON c.id = s.cart JOIN po_cart d ON d.id = s.n % 50 + coalesce(c.id, 0) AND d.owner || '' = 'none';
DROP TABLE po_cart, po_sale;
