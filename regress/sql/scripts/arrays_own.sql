-- skaidb
-- Open tables store arrays, but not in keys.
CREATE TABLE arrays_open (PRIMARY KEY (id));
INSERT INTO arrays_open (id, a, r) VALUES (1, ARRAY[1, 2], ROW(1, 'x'));
SELECT a[2], r FROM arrays_open WHERE a @> '{1}';
INSERT INTO arrays_open (id, a) VALUES (2, ARRAY['x']);
SELECT id, a FROM arrays_open WHERE a = ANY (ARRAY['{1,2}', '{x}']) ORDER BY id;
INSERT INTO arrays_open (id) VALUES (ARRAY[1]);
INSERT INTO arrays_open (id, b) VALUES (3, 1);
CREATE INDEX ON arrays_open (b);
INSERT INTO arrays_open (id, b) VALUES (4, ARRAY[1]);
SELECT id FROM arrays_open ORDER BY id;
DROP TABLE arrays_open;

-- How EXPLAIN shows array and record syntax.
CREATE TABLE arrays_plan (id int PRIMARY KEY, a int[]);
EXPLAIN (COSTS OFF) SELECT * FROM arrays_plan WHERE id = ANY ('{1,2}'::int8[]);
EXPLAIN (COSTS OFF) SELECT * FROM arrays_plan
WHERE a[1] < ALL (a[2:]) AND ROW(ARRAY[id]) IS NOT NULL AND num_nulls(VARIADIC a) = 0 AND id * random() BETWEEN 1 AND 2;
DROP TABLE arrays_plan;
