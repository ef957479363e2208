-- A read-only transaction may change temporary tables, and no others.
CREATE TABLE kept (n int);
INSERT INTO kept VALUES (1);
CREATE TEMP TABLE scratch (id serial PRIMARY KEY, n int UNIQUE);
CREATE TEMP VIEW over_kept AS TABLE kept;
CREATE FUNCTION leak() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN DELETE FROM kept; RETURN NULL; END';
CREATE TRIGGER leak AFTER DELETE ON scratch EXECUTE FUNCTION leak();
BEGIN ISOLATION LEVEL SERIALIZABLE READ ONLY;
INSERT INTO scratch (n) TABLE kept;
COPY scratch (n) FROM STDIN;
5
\.
UPDATE scratch SET n = scratch.n + kept.n FROM kept;
SELECT setval('scratch_id_seq', 10);
COMMIT;
SET default_transaction_read_only = on;
MERGE INTO scratch USING kept ON false WHEN NOT MATCHED THEN INSERT (n) VALUES (9);
SELECT * FROM scratch ORDER BY id FOR UPDATE;
\set VERBOSITY sqlstate
DELETE FROM scratch;
INSERT INTO over_kept VALUES (2);
WITH gone AS (DELETE FROM kept RETURNING n) INSERT INTO scratch (n) TABLE gone;
INSERT INTO scratch (n) SELECT n FROM kept FOR SHARE;
TRUNCATE scratch;
RESET default_transaction_read_only;
TABLE kept;
ANALYZE kept (n, missing);
