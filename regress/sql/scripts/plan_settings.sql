-- The plans for large tables give the same rows under locks, in cursors and when nested.
CREATE TABLE owner (id int PRIMARY KEY, name text);
CREATE TABLE item (id int PRIMARY KEY, owner int NOT NULL, kind int, price int, made timestamptz);
INSERT INTO owner SELECT g, 'o' || g FROM generate_series(1, 2500) g;
INSERT INTO item SELECT g, g * 7 % 2400 + 1, g % 3, nullif(g * 31 % 1009, 5), '2026-01-01 23:00+00' FROM generate_series(1, 5000) g;
CREATE INDEX ON item (owner);
ANALYZE owner, item;
-- IN as a join.
SELECT * FROM owner WHERE id IN (7, 2450) AND id IN (SELECT owner FROM item) FOR UPDATE;
SELECT * FROM owner WHERE id IN (7, 2450) AND id NOT IN (SELECT owner FROM item) FOR UPDATE;
SELECT id FROM item WHERE id IN (1, 2) AND (owner, kind + 1) IN (SELECT id, kind FROM item WHERE id <> 15) FOR UPDATE;
SELECT id FROM owner WHERE id IN (8, 9, 2450) AND id IN (SELECT owner FROM item GROUP BY 1 HAVING count(*) > 2);
SELECT id FROM owner WHERE id IN (2450, 2451) AND id IN (SELECT owner FROM item UNION ALL SELECT id FROM item WHERE kind = 0);
SELECT id FROM owner WHERE id = 2450 AND id NOT IN (SELECT price FROM item GROUP BY 1);
SELECT id FROM item WHERE id < 5 AND kind <> 0 AND 6000 / kind IN (SELECT id FROM item) FOR UPDATE;
SELECT EXISTS (SELECT FROM owner WHERE id = 2450 AND id IN (SELECT owner FROM item));
WITH RECURSIVE r (n) AS (SELECT 2300 UNION ALL SELECT id FROM r, owner WHERE id = n + 1 AND id IN (SELECT owner FROM item)) SELECT max(n) FROM r;
BEGIN;
DECLARE locked CURSOR FOR SELECT name FROM owner WHERE id IN (7, 8, 2450) AND id IN (SELECT owner FROM item) ORDER BY name DESC FOR UPDATE;
FETCH locked;
UPDATE owner SET name = 'eight' WHERE CURRENT OF locked RETURNING id;
-- A cursor's later lookups do not see its transaction's changes.
DECLARE joined CURSOR FOR SELECT i.id, o.name FROM item i JOIN owner o ON o.id = i.owner ORDER BY i.id;
FETCH 2 FROM joined;
DELETE FROM owner WHERE id > 1390 AND id < 1410;
MOVE 4996 FROM joined;
FETCH ALL FROM joined;
-- A sort computes its rows at the first fetch.
DECLARE sorted CURSOR FOR SELECT i.id, made::date, name FROM item i JOIN owner o ON o.id = i.owner ORDER BY price, i.id LIMIT 2;
FETCH sorted;
SET LOCAL TimeZone = 'Asia/Tokyo';
FETCH sorted;
ROLLBACK;
-- The first rows that the nodes select have their versions.
BEGIN ISOLATION LEVEL REPEATABLE READ;
SELECT id, price FROM item ORDER BY price DESC, id LIMIT 3 OFFSET 4 FOR UPDATE;
COMMIT;
-- A volatile output is computed after the sort, for the rows that are locked.
CREATE SEQUENCE calls;
SELECT id, nextval('calls') + kind FROM item ORDER BY price, id LIMIT 2 OFFSET 1 FOR UPDATE SKIP LOCKED;
SELECT name, nextval('calls') FROM item i JOIN owner o ON o.id = i.owner WHERE i.id < 4 ORDER BY price DESC FOR SHARE;
BEGIN;
DECLARE jobs CURSOR FOR SELECT nextval('calls'), id FROM item ORDER BY price, id FOR UPDATE;
FETCH 2 FROM jobs;
DELETE FROM item WHERE CURRENT OF jobs RETURNING id, nextval('calls');
ROLLBACK;
-- A bound on dense_rank().
SELECT kind, n, count(*), min(price) FROM (SELECT *, dense_rank() OVER (PARTITION BY kind ORDER BY price DESC) n FROM item) s WHERE n <= 3 GROUP BY 1, 2 ORDER BY 1, 2;
SELECT count(*), max(owner) FROM (SELECT owner, dense_rank() OVER (ORDER BY owner) n FROM item) s WHERE n < 5;
-- A sample of blocks does not depend on the plan, or on the keys that ANALYZE has seen.
INSERT INTO item SELECT g * 100, 1 FROM generate_series(-200, 300) g WHERE g NOT BETWEEN 1 AND 50;
SELECT bool_and(whole = in_parts), avg(whole) BETWEEN 600 AND 1600 FROM generate_series(1, 20) seed,
    LATERAL (SELECT count(*) whole FROM item TABLESAMPLE SYSTEM (20) REPEATABLE (seed)) a,
    LATERAL (SELECT count(*) in_parts FROM item TABLESAMPLE SYSTEM (20) REPEATABLE (seed) WHERE id < 777 OR id >= 777) b;
