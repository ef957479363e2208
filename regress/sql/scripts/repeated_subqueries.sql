-- GROUP BY, DISTINCT and ORDER BY find a subquery that the select list repeats.
CREATE TABLE customer (id int PRIMARY KEY, name text, score numeric);
CREATE TABLE purchase (customer int, item text);
INSERT INTO customer VALUES (1, 'a', 1.5), (2, 'b', 2), (3, 'c', NULL);
INSERT INTO purchase VALUES (1, 'a'), (1, 'x'), (2, 'y');
CREATE VIEW buyers AS SELECT id IN (SELECT customer FROM purchase) AS bought, count(*) FROM customer
GROUP BY id IN (SELECT customer FROM purchase);
SELECT * FROM buyers ORDER BY 1;
SELECT id NOT IN (SELECT customer FROM purchase) AS idle, count(*) FROM customer
GROUP BY id NOT IN (SELECT customer FROM purchase) HAVING id NOT IN (SELECT customer FROM purchase);
SELECT id <> ALL (SELECT customer FROM purchase) AS idle, count(*) FROM customer
GROUP BY id <> ALL (SELECT customer FROM purchase) ORDER BY 1;
SELECT DISTINCT (id, name) IN (SELECT * FROM purchase) FROM customer ORDER BY (id, name) IN (SELECT * FROM purchase);
SELECT DISTINCT 'x' = ANY (SELECT item FROM purchase p WHERE p.customer = c.id) FROM customer c
ORDER BY 'x' = ANY (SELECT item FROM purchase p WHERE p.customer = c.id);

-- The same subquery with another left side or operator is another expression.
SELECT id IN (SELECT customer FROM purchase), id + 1 IN (SELECT customer FROM purchase),
    score IN (SELECT customer FROM purchase), '2' IN (SELECT customer FROM purchase), '3' IN (SELECT customer FROM purchase),
    id > ALL (SELECT customer FROM purchase), id > ANY (SELECT customer FROM purchase),
    (SELECT 2) IN (SELECT customer FROM purchase), (SELECT 3) IN (SELECT customer FROM purchase)
FROM customer ORDER BY id;
SELECT 1 IN (SELECT customer FROM purchase), 7 IN (SELECT customer FROM purchase), 1 IN (SELECT customer FROM purchase);
SELECT 1 OPERATOR(pg_catalog.=) ANY (SELECT 1), 1 OPERATOR(pg_catalog.=) ANY (SELECT 2),
    1 operator (pg_catalog.=) ANY (SELECT length(name)), 1 operator (pg_catalog.=) ANY (SELECT id) FROM customer ORDER BY id;
SELECT DISTINCT id OPERATOR(pg_catalog.=) ANY (SELECT 1) FROM customer ORDER BY id OPERATOR(pg_catalog.=) ANY (SELECT 1);
SELECT name < ANY (SELECT 'B'), name COLLATE "en-x-icu" < ANY (SELECT 'B') FROM customer ORDER BY id;
\set VERBOSITY sqlstate
SELECT id + 1 IN (SELECT customer FROM purchase) FROM customer GROUP BY id IN (SELECT customer FROM purchase);
\set VERBOSITY default

-- A volatile subquery runs once for both places, but twice if the select list has it twice.
CREATE FUNCTION upto(int) RETURNS SETOF int LANGUAGE sql AS 'SELECT generate_series(1, $1)';
SELECT DISTINCT (SELECT count(*) FROM upto(customer)) FROM purchase ORDER BY (SELECT count(*) FROM upto(customer));
SELECT (SELECT count(*) FROM upto(customer)), count(*) FROM purchase GROUP BY (SELECT count(*) FROM upto(customer)) ORDER BY 1;
CREATE SEQUENCE s;
SELECT (SELECT nextval('s')), (SELECT nextval('s'));
SELECT DISTINCT ON ((SELECT nextval('s') + 0 * id)) (SELECT nextval('s') + 0 * id) FROM customer ORDER BY 1;
SELECT currval('s');
SELECT (SELECT nextval('s')) > 0 FROM customer ORDER BY id + (SELECT nextval('s'));
SELECT (SELECT nextval('s') + 0 * id) > 0 FROM customer ORDER BY id + (SELECT nextval('s') + 0 * id);
SELECT currval('s');
SELECT (SELECT count(*) FROM upto(customer)) FROM purchase
GROUP BY (SELECT count(*) FROM upto(customer)) HAVING (SELECT count(*) FROM upto(customer)) > 1;
SELECT DISTINCT (SELECT count(*) FROM upto(customer)), (SELECT count(*) FROM upto(customer)) + 1 FROM purchase
ORDER BY (SELECT count(*) FROM upto(customer));
