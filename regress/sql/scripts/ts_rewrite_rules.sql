-- ts_rewrite takes its rules from a query.
SET client_min_messages = warning;
CREATE TABLE alias (id int PRIMARY KEY, target tsquery, substitute tsquery);
INSERT INTO alias VALUES (1, 'rose', 'rose:* | flower'), (2, 'flower', 'bloom <-> open'), (3, 'bed & soft', 'sofa'),
    (4, 'weed', ''), (5, NULL, 'x'), (6, 'stone', NULL), (7, '', 'x');
SELECT q, ts_rewrite(q, 'SELECT target, substitute FROM alias ORDER BY id')
FROM unnest('{rose,"soft & old & bed","weed | stone",weed,"!rose & weed","c | b | a"}'::tsquery[]) q;
SELECT ts_rewrite('rose', 'SELECT target, substitute FROM alias ORDER BY id DESC');
SELECT ts_rewrite('a & b & (c | d | e)', 'SELECT target, substitute FROM alias WHERE false');
SELECT ts_rewrite('x & y', $$SELECT 'x'::tsquery, 'a & b'::tsquery$$);
SELECT ts_rewrite('rose', 'SELECT target FROM alias');
SELECT ts_rewrite('rose', 'SELECT target, id FROM alias');
SELECT ts_rewrite('rose', NULL::text) IS NULL;
