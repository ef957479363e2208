-- current_query() is the client's whole query string, however deep the call.
SELECT current_query();
SELECT 1 AS first \; SELECT current_query() /* of both */;
CREATE TABLE audit (n serial, statement text);
CREATE TABLE t (id int);
CREATE FUNCTION note() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    INSERT INTO audit (statement) VALUES (current_query());
    RETURN NULL;
END $$;
CREATE TRIGGER note AFTER INSERT ON t FOR EACH ROW EXECUTE FUNCTION note();
CREATE CONSTRAINT TRIGGER late AFTER DELETE ON t INITIALLY DEFERRED FOR EACH ROW EXECUTE FUNCTION note();
INSERT INTO t VALUES (1);
COPY t FROM STDIN;
2
\.
DO $$ BEGIN EXECUTE 'INSERT INTO t VALUES (3)'; END $$;
PREPARE p AS INSERT INTO t VALUES (4);
EXECUTE p;
DELETE FROM t WHERE id = 1;
BEGIN;
DELETE FROM t WHERE id = 2;
COMMIT;
SELECT statement FROM audit ORDER BY n;
-- Unlike pg_stat_activity.query, it is not cut.
SELECT repeat('x', 5000) AS padding \gset
SELECT length(current_query()) WHERE :'padding' <> '';
