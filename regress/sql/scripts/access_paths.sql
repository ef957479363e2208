-- OR, prefixes, min and max, and filtered pages: the rows that keys and indexes find.
CREATE TABLE ap (id int PRIMARY KEY, a int, b int, t text, v varchar(20), n numeric);
CREATE INDEX ap_a ON ap (a);
CREATE INDEX ap_b ON ap (b DESC, a);
CREATE INDEX ap_t ON ap (t);
CREATE INDEX ap_v ON ap (v DESC NULLS LAST);
CREATE INDEX ap_n ON ap (n) WHERE n > 0;
INSERT INTO ap SELECT g, nullif(g % 40, 7), nullif(g % 13, 0), 'k' || g % 97 || CASE WHEN g % 5 = 0 THEN '%é' ELSE '_x' END,
    nullif('v' || g % 31, 'v3'), (g - 100) / 4.0 FROM generate_series(1, 600) g;
-- OR over one key
SELECT id FROM ap WHERE id = 5 OR id = 77 OR 5 = id OR id = NULL ORDER BY id;
SELECT id FROM ap WHERE id < 3 OR id > 598 OR id BETWEEN 2 AND 4 OR id = 300 ORDER BY id DESC;
SELECT id FROM ap WHERE (id = 5 AND a = 5) OR (id = 6 AND a = 0) OR id IN (8, 9) ORDER BY id;
SELECT id FROM ap WHERE id = 2.5 OR (id > 10 AND id < 5);
SELECT count(*), sum(id) FROM ap WHERE a IS NULL OR a < 1 OR a > 38;
SELECT count(*), sum(id) FROM ap WHERE b = 3 AND (a < 5 OR a >= 35);
SELECT b, a, id FROM ap WHERE b < 2 OR (b = 2 AND a > 37) ORDER BY b DESC, a, id LIMIT 5;
SELECT a, id FROM ap WHERE (a, id) > (38, 500) ORDER BY a, id LIMIT 5;
SELECT b, a, id FROM ap WHERE (b, a) <= (1, 2) ORDER BY id;
SELECT id FROM ap WHERE id = ANY (ARRAY[4, NULL, 9, 4]) ORDER BY id;
SELECT count(*), sum(id) FROM ap WHERE a = ANY ('{1,2}') OR id = ANY ('{}');
-- OR over several keys
SELECT id FROM ap WHERE id = 5 OR a = 39 ORDER BY id;
SELECT count(*) FROM ap WHERE a = 1 OR b = 1 OR id = 1;
SELECT count(*), sum(id) FROM ap WHERE id > 300 AND (a = 1 OR t = 'k4_x');
SELECT count(*), sum(id) FROM ap WHERE id < 500 OR a = 3;
SELECT id FROM ap WHERE (a = 3 AND random() < 2) OR id = 4 ORDER BY id LIMIT 3;
BEGIN;
UPDATE ap SET a = 39 WHERE id = 1 OR t = 'k2_x';
DELETE FROM ap WHERE id = 39 OR v = 'v5';
SELECT id FROM ap WHERE id = 5 OR a = 39 ORDER BY id;
SELECT min(id), max(a) FROM ap;
ROLLBACK;
BEGIN ISOLATION LEVEL SERIALIZABLE;
SELECT count(*), sum(id) FROM ap WHERE id = 5 OR a = 39;
UPDATE ap SET b = b WHERE id = 600;
COMMIT;
-- prefixes
SELECT count(*) FROM ap WHERE t LIKE 'k1%';
SELECT count(*) FROM ap WHERE t LIKE 'k1\_%';
SELECT count(*) FROM ap WHERE t LIKE 'k1_x';
SELECT count(*) FROM ap WHERE t LIKE 'k5\%é';
SELECT count(*) FROM ap WHERE t LIKE 'k1%' AND t > 'k15' AND t LIKE 'k%';
SELECT count(*) FROM ap WHERE 'k1_x' LIKE t;
SELECT count(*) FROM ap WHERE t NOT LIKE 'k1%';
SELECT count(*) FROM ap WHERE t ILIKE 'K1%';
SELECT count(*) FROM ap WHERE starts_with(t, 'k5%');
SELECT count(*) FROM ap WHERE v LIKE 'v2%' OR v LIKE 'v3%';
SELECT count(*) FROM ap WHERE t ~ '^k12?_';
SELECT count(*) FROM ap WHERE t ~ '^k1|2_';
SELECT count(*) FROM ap WHERE t < repeat('k', 9000);
-- min and max
SELECT min(id), max(id) FROM ap;
SELECT min(a), max(a), min(b), max(b), min(v), max(v), max(t) FROM ap;
SELECT max(a) - min(a) FROM ap WHERE b = 4 AND id > 500;
SELECT min(n), max(n) FROM ap WHERE n > 0;
SELECT min(id), max(a) FROM ap WHERE id > 1000;
SELECT min(a) FROM ap WHERE a IS NULL;
SELECT max(id) FROM ap WHERE id IN (3, 9, 700);
SELECT max(id) FROM ap HAVING max(id) < 5;
SELECT max(id), count(*) FROM ap;
-- pages
SELECT id FROM ap WHERE id > 100 AND b > 1 ORDER BY id LIMIT 3 OFFSET 1;
SELECT a FROM ap WHERE id % 2 = 0 AND a IS NOT NULL ORDER BY a DESC NULLS LAST LIMIT 2;
SELECT a FROM ap WHERE id % 2 = 1 ORDER BY a DESC LIMIT 2;
DROP TABLE ap;
