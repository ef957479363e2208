-- restrict_nonsystem_relation_kind, which pg_dump sets.
CREATE TABLE plain (n int);
CREATE VIEW shown AS SELECT n FROM plain;
SET restrict_nonsystem_relation_kind = 'view, foreign-table';
SELECT * FROM shown;
INSERT INTO shown VALUES (1);
COPY (SELECT * FROM shown) TO STDOUT;
SELECT count(*) FROM plain;
SELECT viewname, definition FROM pg_views WHERE viewname = 'shown';
SET restrict_nonsystem_relation_kind = 'foreign-table';
SELECT * FROM shown;
