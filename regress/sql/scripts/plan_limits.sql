-- Statements for which a cheaper plan would change the answer, fail or not end.
CREATE TABLE kind (id int PRIMARY KEY, family int, code int, name text);
CREATE TABLE fact (id int PRIMARY KEY, kind int, n int, value text);
CREATE INDEX ON fact (kind, n);
INSERT INTO kind SELECT g, g % 5, g * 3, CASE WHEN g < 30 THEN 'int' ELSE 'text' END
    FROM generate_series(0, 44) g;
INSERT INTO fact SELECT g, g % 40, g * 7 % 501, CASE WHEN g % 40 < 30 THEN g::text ELSE 'word' END
    FROM generate_series(1, 3000) g;
ANALYZE kind, fact;

-- The small side of a join is the target of a change.
BEGIN;
UPDATE kind SET code = -1 FROM fact WHERE kind.id = fact.kind AND n > 20;
SELECT sum(code) FROM kind;
ROLLBACK;
BEGIN;
DELETE FROM kind USING fact WHERE kind.id = fact.kind AND family = 1;
SELECT count(*) FROM kind;
ROLLBACK;
BEGIN;
MERGE INTO kind USING fact ON fact.id = kind.id WHEN NOT MATCHED AND fact.id < 60 THEN INSERT VALUES (fact.id);
SELECT count(*) FROM kind;
ROLLBACK;

-- A subquery's output fails for rows that the subquery removes.
CREATE VIEW number AS SELECT value::int AS v FROM fact JOIN kind ON kind.id = fact.kind WHERE name = 'int';
SELECT count(*) FROM kind WHERE id IN (SELECT v FROM number);
SELECT count(*) FROM fact WHERE id < 5 AND n IN (SELECT v FROM number);
SELECT count(*) FROM (SELECT v, count(*) FROM number GROUP BY v) s JOIN kind ON code = v WHERE family = 1;
SELECT count(*) FROM (SELECT v FROM number UNION SELECT 48) s JOIN kind ON code = v WHERE family = 1;

-- Only LIMIT ends the recursion.
CREATE RECURSIVE VIEW counter (i) AS SELECT 1 UNION ALL SELECT i + 1 FROM counter;
SET statement_timeout = '20s';
SELECT count(s.*) FROM (SELECT i FROM counter JOIN kind ON id = i LIMIT 3) s;
SELECT count(s.*) FROM (SELECT i, n FROM counter LEFT JOIN fact ON id = i LIMIT 3) s;
SELECT count(s.*) FROM (SELECT i FROM counter WHERE i IN (SELECT id FROM fact) LIMIT 3) s;
RESET statement_timeout;

-- Casts that make different values equal, or change their order.
SET timezone = 'America/New_York';
CREATE TABLE sample (id int PRIMARY KEY, word text, big bigint, wall timestamp, moment timestamptz);
CREATE INDEX ON sample (word, id);
CREATE INDEX ON sample (big, id);
CREATE INDEX ON sample (wall, id);
INSERT INTO sample SELECT g, (ARRAY['a', 'a ', E'a\t'])[g % 3 + 1], 9007199254740992 + g % 2,
    timestamp '2024-03-10 02:20' + g % 3 * interval '20 min',
    timestamptz '2024-03-10 07:00Z' + g % 7 * interval '10 min' FROM generate_series(1, 600) g;
ANALYZE sample;
SET enable_sort = off;
SELECT id FROM sample ORDER BY word::bpchar, id LIMIT 3;
SELECT id FROM sample ORDER BY big::float8, id LIMIT 3;
SELECT id FROM sample ORDER BY wall::timestamptz, id LIMIT 3;
SELECT DISTINCT ON (big::float8) id FROM sample ORDER BY big::float8, id;
SELECT length(max(word::bpchar)) FROM sample;
RESET enable_sort;
SELECT id, (SELECT count(*) FROM sample WHERE moment < s.wall AND id % 50 = s.id)
    FROM sample s WHERE id < 7 ORDER BY id;
