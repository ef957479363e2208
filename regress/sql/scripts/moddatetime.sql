-- The extension moddatetime.
CREATE SCHEMA ext;
CREATE EXTENSION moddatetime SCHEMA ext;
CREATE TABLE t (id int PRIMARY KEY, at timestamptz, local timestamp);
CREATE TRIGGER a BEFORE UPDATE ON t FOR EACH ROW EXECUTE FUNCTION moddatetime(at);
CREATE TRIGGER a BEFORE UPDATE ON t FOR EACH ROW EXECUTE FUNCTION ext.moddatetime(at);
CREATE TRIGGER b BEFORE UPDATE ON t FOR EACH ROW EXECUTE FUNCTION ext.moddatetime(local);
SELECT tgfoid::regproc, pg_get_triggerdef(oid) FROM pg_trigger ORDER BY tgname;
INSERT INTO t VALUES (1) RETURNING *;
SET timezone = 'Asia/Tokyo';
PREPARE touch AS UPDATE t SET at = NULL RETURNING at = now(), local = localtimestamp;
EXECUTE touch;
EXECUTE touch;
CREATE OR REPLACE TRIGGER b BEFORE UPDATE ON t FOR EACH ROW EXECUTE FUNCTION ext.moddatetime(id);
EXECUTE touch;
DROP TRIGGER b ON t;
DROP EXTENSION moddatetime CASCADE;
EXECUTE touch;
