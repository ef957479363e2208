-- skaidb: after a schema change, a definition keeps its meaning or gives an error.
CREATE TABLE t (a int, b int);
INSERT INTO t VALUES (1, 2);
CREATE FUNCTION put(n int) RETURNS int BEGIN ATOMIC UPDATE t SET a = n RETURNING a; END;
ALTER TABLE t ADD n int;
SELECT put(3);
ALTER TABLE t RENAME n TO m;
SELECT put(4);
ALTER TABLE t RENAME a TO old;
ALTER TABLE t RENAME b TO a;
SELECT put(5);
TABLE t;

CREATE TYPE triple AS (a int, b int, c int);
CREATE TYPE wrapper AS (items triple[]);
CREATE TEMP TABLE own (id int, w wrapper);
INSERT INTO own VALUES (1, ROW(ARRAY[(1, 2, 3)::triple]));
ALTER TYPE triple DROP ATTRIBUTE a;
SELECT (w).items[1].c FROM own;
\! psql -Xqc 'ALTER TYPE triple DROP ATTRIBUTE b'
SELECT (w).items[1].c FROM own;
ALTER TABLE own DROP w;
TABLE own;
