-- A view over a function depends on those columns of a row type that it reads.
CREATE TABLE t (a int, b int, c int, d int, e int);
INSERT INTO t VALUES (1, 2, 3, 4, 5);
CREATE FUNCTION all_rows() RETURNS SETOF t STABLE LANGUAGE sql AS 'TABLE t';
CREATE VIEW by_column AS SELECT c, f FROM all_rows(), (VALUES (0)) other (f);
CREATE VIEW by_field AS SELECT (all_rows()).d;
CREATE VIEW beside AS SELECT e, ordinality FROM ROWS FROM (abs(1), all_rows()) WITH ORDINALITY;
CREATE VIEW by_star AS SELECT * FROM all_rows();
\set VERBOSITY sqlstate
ALTER TABLE t DROP b;
DROP VIEW by_star;
ALTER TABLE t DROP b;
ALTER TABLE t DROP c;
ALTER TABLE t DROP d;
ALTER TABLE t DROP e;
ALTER TABLE t ADD f int DEFAULT 6;
SELECT * FROM by_column, by_field, beside;
SELECT 'CREATE VIEW copied AS ' || pg_get_viewdef('by_column') AS definition \gset
:definition
TABLE copied;
