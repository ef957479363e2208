-- An error with the text of an internal one does not restart the statement.
CREATE SEQUENCE runs;
CREATE TABLE t (id int PRIMARY KEY, n int);
INSERT INTO t VALUES (1, 0);
CREATE FUNCTION fails_once() RETURNS int LANGUAGE plpgsql AS $$
BEGIN
  IF nextval('runs') = 1 THEN
    RAISE serialization_failure USING
      HINT = 'Retry the transaction. A new snapshot shows the row where it is now.';
  END IF;
  RETURN 1;
END $$;
BEGIN;
INSERT INTO t VALUES (2, 0);
UPDATE t SET n = fails_once() WHERE id = 1;
ROLLBACK;
SELECT last_value FROM runs;
SELECT id FROM t WHERE grouping(id) = 0 GROUP BY id;
SELECT - true;
SELECT true - 1;
