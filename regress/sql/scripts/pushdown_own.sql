-- skaidb
-- Joins within partitions, and the plans of work that nodes do.
CREATE TABLE po_cart (id int PRIMARY KEY, owner text) WITH (distribute_by = 'id');
CREATE TABLE po_line (cart bigint, n int, qty int, tag int, pad text, PRIMARY KEY (cart, n)) WITH (distribute_by = 'cart');
CREATE INDEX po_tag ON po_line (tag);
INSERT INTO po_cart SELECT g, 'o' || g % 3 FROM generate_series(1, 50) g;
INSERT INTO po_line SELECT g % 40, g, g % 5, g % 100, NULL FROM generate_series(1, 400) g;
-- The matches of cart 45 are too large for a page, so that the gateway joins them.
INSERT INTO po_line SELECT 45, g, 1, -1, repeat('x', 30000) FROM generate_series(1, 10) g;
ANALYZE;
EXPLAIN (COSTS OFF) SELECT c.owner, l.qty FROM po_cart c JOIN po_line l ON l.cart = c.id WHERE c.id = 7 AND l.qty > 1;
EXPLAIN (COSTS OFF) SELECT c.owner, sum(l.qty) FROM po_cart c LEFT JOIN po_line l ON l.cart = c.id GROUP BY 1;
EXPLAIN (COSTS OFF) SELECT qty, count(*) FROM po_line WHERE n > 3 GROUP BY qty;
EXPLAIN (COSTS OFF) SELECT n FROM po_line ORDER BY qty DESC LIMIT 5;
EXPLAIN (COSTS OFF) SELECT n FROM po_line WHERE cart = 3 OR tag = 5;
EXPLAIN (COSTS OFF) SELECT max(tag) FROM po_line;
PREPARE po_checks AS
    SELECT 'grouped', sum(s * length(owner)) FROM (SELECT c.owner, sum(l.qty) s FROM po_cart c JOIN po_line l ON l.cart = c.id GROUP BY 1) x
    UNION ALL SELECT 'left', count(*) FROM po_cart c LEFT JOIN po_line l ON l.cart = c.id AND l.qty > 3
    UNION ALL SELECT 'rows', sum(DISTINCT l.n + c.id + coalesce(length(l.pad), 0)) FROM po_cart c JOIN po_line l ON l.cart = c.id
    UNION ALL SELECT 'by index', sum(c.id) FROM po_line l JOIN po_cart c ON l.cart = c.id WHERE l.tag = 5
    UNION ALL SELECT 'points', count(*) FROM po_cart c JOIN po_line l ON l.cart = c.id WHERE c.id IN (1, 2, 45, 46, 99)
    UNION ALL SELECT 'self', count(*) FROM po_line a JOIN po_line b ON b.cart = a.cart AND b.n = a.tag
    UNION ALL SELECT 'pairs', count(*) FROM po_line a JOIN po_line b ON b.cart = a.cart AND b.n < a.n
    UNION ALL SELECT 'partitions', count(*) FROM po_line WHERE cart IN (1, 2, 3, 45, 77) AND n > 2
    ORDER BY 1;
EXECUTE po_checks;
SET skaidb.pushdown = off;
EXECUTE po_checks;
EXPLAIN (COSTS OFF) SELECT qty, count(*) FROM po_line WHERE n > 3 GROUP BY qty;
RESET skaidb.pushdown;
BEGIN ISOLATION LEVEL SERIALIZABLE;
EXPLAIN (COSTS OFF) SELECT sum(qty) FROM po_line;
COMMIT;
DROP TABLE po_cart, po_line;
