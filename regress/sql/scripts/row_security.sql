-- Policies restrict the rows that a role reads and writes.
CREATE ROLE rs_owner;
CREATE ROLE rs_staff;
CREATE ROLE rs_ann IN ROLE rs_staff;
CREATE ROLE rs_bo IN ROLE rs_staff;
CREATE ROLE rs_audit BYPASSRLS;
CREATE SCHEMA rs AUTHORIZATION rs_owner;
GRANT USAGE ON SCHEMA rs TO PUBLIC;
SET search_path = rs;
SET ROLE rs_owner;
CREATE TABLE note (id int PRIMARY KEY, author text NOT NULL, stars int CHECK (stars < 10),
    code text UNIQUE, tags jsonb);
CREATE INDEX ON note (stars);
CREATE INDEX ON note USING gin (tags);
CREATE TABLE reply (id int PRIMARY KEY, note int REFERENCES note ON DELETE CASCADE);
CREATE TABLE lent (note int, reader text);
INSERT INTO note VALUES (1, 'rs_ann', 1, '1', '["a"]'), (2, 'rs_ann', 2, '2', '["b"]'),
    (3, 'rs_bo', 0, 'secret', '["a"]'), (4, 'rs_bo', 9, '4', NULL);
INSERT INTO reply VALUES (1, 1), (3, 3);
GRANT ALL ON note, reply, lent TO PUBLIC;
ALTER TABLE note ENABLE ROW LEVEL SECURITY;

-- Without a policy there are no rows.
SET ROLE rs_ann;
SELECT count(*) FROM note;
INSERT INTO note VALUES (5, 'rs_ann');
CREATE POLICY mine ON note USING (true);
ALTER TABLE note DISABLE ROW LEVEL SECURITY;
PREPARE ids AS SELECT array_agg(id ORDER BY id) FROM note;
EXECUTE ids;
SET ROLE rs_owner;
CREATE POLICY mine ON note TO rs_staff USING (author = current_user -- a remark )
);
EXECUTE ids;
SET ROLE rs_audit;
EXECUTE ids;
SET ROLE rs_bo;
EXECUTE ids;
SET ROLE rs_ann;
EXECUTE ids;
SET row_security = off;
EXECUTE ids;
RESET row_security;
SELECT row_security_active('note'), row_security_active('reply');

-- Every way of reading.
SELECT count(*), min(stars), max(id), sum(stars) FROM note;
SELECT author, count(*) FROM note GROUP BY 1;
SELECT id FROM note WHERE id IN (1, 3) ORDER BY 1;
SELECT id FROM note WHERE code = 'secret';
SELECT count(*) FROM note WHERE code = 'secret';
SELECT id FROM note ORDER BY stars DESC LIMIT 1;
SELECT id FROM note WHERE tags @> '["a"]';
SELECT r.id, n.id FROM reply r LEFT JOIN note n ON n.id = r.note ORDER BY 1;
SELECT r.id, n.id FROM reply r FULL JOIN note n ON n.id = r.note ORDER BY 1, 2;
SELECT count(*) FROM note a JOIN note b USING (id);
SELECT r.id, count(*) FROM reply r JOIN note n ON n.id = r.note GROUP BY 1;
SELECT id FROM reply r WHERE NOT EXISTS (SELECT FROM note WHERE id = r.note);
SELECT sum((SELECT count(*) FROM note WHERE id = g % 5)) FROM generate_series(1, 100) g;
WITH w AS (SELECT * FROM note) SELECT id FROM w UNION ALL SELECT id FROM note ORDER BY 1;
COPY (SELECT id FROM note ORDER BY 1) TO STDOUT;
COPY note (author) TO STDOUT;

-- Conditions that can fail or have effects do not see hidden rows.
SELECT id FROM note WHERE 2 / stars > 0 AND code::int > 0 ORDER BY 1;
SELECT id FROM (SELECT id, code::int AS n FROM note) s WHERE n = 1;
SELECT count(*) FROM reply r JOIN note n ON n.code::int = r.id;
UPDATE note SET stars = stars WHERE 2 / stars > 0;
UPDATE note SET stars = stars WHERE id = 3 AND code::int > 0;
UPDATE note SET stars = stars FROM reply WHERE reply.id = code::int AND 2 / stars > 0;
DELETE FROM note WHERE code::int < 0;

-- Writing.
INSERT INTO note VALUES (5, 'rs_ann') RETURNING id;
INSERT INTO note VALUES (6, 'rs_ann'), (7, 'rs_bo');
UPDATE note SET author = 'rs_bo' WHERE id = 1;
UPDATE note SET stars = 5 WHERE id = 3;
DELETE FROM note WHERE id = 3;
DELETE FROM note USING reply WHERE reply.note = note.id AND reply.id = 3;
INSERT INTO note VALUES (3, 'rs_ann');
INSERT INTO note VALUES (8, 'rs_ann', 1, 'secret');
UPDATE note SET stars = 11 WHERE id = 1;
INSERT INTO note VALUES (3, 'rs_ann') ON CONFLICT DO NOTHING;
INSERT INTO note VALUES (3, 'rs_ann') ON CONFLICT (id) DO UPDATE SET author = 'rs_ann';
INSERT INTO note VALUES (1, 'rs_ann') ON CONFLICT (id) DO UPDATE SET author = 'rs_bo';
INSERT INTO note VALUES (1, 'rs_ann') ON CONFLICT (id) DO UPDATE SET stars = 3 RETURNING stars;
MERGE INTO note USING (VALUES (2), (9)) v(n) ON id = n
    WHEN MATCHED THEN UPDATE SET stars = 4 WHEN NOT MATCHED THEN INSERT VALUES (n, 'rs_ann');
MERGE INTO note USING (VALUES (3)) v(n) ON id = n WHEN MATCHED THEN DELETE;
MERGE INTO note USING (VALUES (10)) v(n) ON id = n
    WHEN NOT MATCHED THEN INSERT VALUES (n, 'rs_bo');
-- A foreign key finds a hidden parent.
INSERT INTO reply VALUES (4, 4);

-- Policies for one command, subqueries, and restrictive policies.
SET ROLE rs_owner;
INSERT INTO lent VALUES (4, 'rs_ann');
CREATE POLICY borrowed ON note FOR SELECT
    USING (EXISTS (SELECT FROM lent WHERE lent.note = note.id AND reader = current_user));
CREATE POLICY modest ON note AS RESTRICTIVE FOR UPDATE USING (true) WITH CHECK (stars < 8);
CREATE POLICY gift ON note FOR INSERT TO rs_ann WITH CHECK (id > 100);
SET ROLE rs_ann;
EXECUTE ids;
SELECT id FROM note WHERE id > 2 ORDER BY 1 FOR UPDATE;
SELECT id FROM (SELECT * FROM note) s WHERE id = 4 FOR SHARE;
UPDATE note SET stars = 8 WHERE id = 1;
MERGE INTO note USING (VALUES (4)) v(n) ON id = n WHEN MATCHED THEN UPDATE SET stars = 1;
MERGE INTO note USING (VALUES (4)) v(n) ON id = n WHEN MATCHED THEN DELETE;
INSERT INTO note VALUES (101, 'rs_bo') RETURNING id;
INSERT INTO note VALUES (101, 'rs_bo');
BEGIN;
DECLARE c CURSOR FOR SELECT id FROM note WHERE id = 4;
FETCH c;
DELETE FROM note WHERE CURRENT OF c;
ROLLBACK;

-- A view has its owner's policies, unless it is security_invoker.
SET ROLE rs_owner;
CREATE VIEW every_note AS SELECT id FROM note;
CREATE VIEW my_note WITH (security_invoker) AS SELECT id FROM note;
GRANT ALL ON every_note, my_note TO PUBLIC;
SET ROLE rs_bo;
SELECT (SELECT count(*) FROM every_note), (SELECT count(*) FROM my_note);
DELETE FROM my_note WHERE id = 9;
DELETE FROM every_note WHERE id = 9;
SET ROLE rs_owner;
ALTER TABLE note FORCE ROW LEVEL SECURITY;
EXECUTE ids;
RESET ROLE;
SELECT count(*) FROM every_note;
ALTER TABLE note NO FORCE ROW LEVEL SECURITY;
DROP VIEW every_note, my_note;

-- A BEFORE trigger runs ahead of the check.
CREATE FUNCTION sign() RETURNS trigger LANGUAGE plpgsql AS
    $$ BEGIN NEW.author := CASE NEW.id WHEN 20 THEN current_user ELSE 'x' END; RETURN NEW; END $$;
CREATE TRIGGER sign BEFORE INSERT ON note FOR EACH ROW EXECUTE FUNCTION sign();
CREATE FUNCTION seen() RETURNS bigint LANGUAGE plpgsql AS
    $$ BEGIN RETURN (SELECT count(*) FROM note); END $$;
SELECT seen();
SET ROLE rs_bo;
INSERT INTO note VALUES (20, 'x');
INSERT INTO note VALUES (21, 'rs_bo');
SELECT seen();
RESET ROLE;
DROP TRIGGER sign ON note;

-- A partitioned table has its own policies, and its partitions theirs.
CREATE TABLE log (k int PRIMARY KEY, who text, n text) PARTITION BY RANGE (k);
CREATE TABLE log_low PARTITION OF log FOR VALUES FROM (0) TO (10);
CREATE TABLE log_high (n text, who text, k int NOT NULL);
ALTER TABLE log ATTACH PARTITION log_high FOR VALUES FROM (10) TO (20);
INSERT INTO log VALUES (1, 'rs_ann', '1'), (2, 'rs_bo', 'x'), (11, 'rs_ann', '2'), (12, 'rs_bo', 'y');
GRANT ALL ON log, log_low TO rs_ann;
ALTER TABLE log ENABLE ROW LEVEL SECURITY;
ALTER TABLE log_high ENABLE ROW LEVEL SECURITY;
CREATE POLICY mine ON log USING (who = current_user) WITH CHECK (who = current_user AND k <> 15);
CREATE VIEW low_log WITH (security_invoker) AS SELECT n, k FROM log WHERE k < 10 WITH CHECK OPTION;
GRANT ALL ON low_log TO rs_ann;
COPY log TO STDOUT;
SET ROLE rs_ann;
SELECT k FROM log WHERE n::int > 0 ORDER BY 1;
SELECT count(*), max(k), (SELECT count(*) FROM log_low) FROM log;
SELECT k FROM log WHERE k > 5 FOR UPDATE;
COPY log (who) TO STDOUT;
INSERT INTO log VALUES (13, 'rs_bo');
INSERT INTO log VALUES (13, 'rs_ann');
INSERT INTO log VALUES (13, 'rs_ann');
INSERT INTO log VALUES (12, 'rs_ann') ON CONFLICT (k) DO UPDATE SET n = '0';
INSERT INTO log VALUES (11, 'rs_ann') ON CONFLICT (k) DO UPDATE SET who = 'rs_bo';
UPDATE log SET k = 15 WHERE k = 1;
UPDATE low_log SET k = 14;
UPDATE log SET n = n::int + 1 WHERE n::int > 0;
MERGE INTO log USING (VALUES (12), (11)) v(j) ON k = j WHEN MATCHED THEN UPDATE SET k = 3;
MERGE INTO log USING (VALUES (15)) v(j) ON k = j WHEN NOT MATCHED THEN INSERT VALUES (j, 'rs_ann');
DELETE FROM log WHERE k > 10;
RESET ROLE;
SELECT * FROM log ORDER BY k;
DROP TABLE log CASCADE;

-- Recursion.
CREATE POLICY circle ON lent USING (note IN (SELECT id FROM note));
ALTER TABLE lent ENABLE ROW LEVEL SECURITY;
SET ROLE rs_ann;
SELECT count(*) FROM note;
RESET ROLE;
DROP POLICY circle ON lent;
ALTER TABLE lent DISABLE ROW LEVEL SECURITY;

-- Mistakes.
CREATE POLICY mine ON note USING (true);
CREATE POLICY p ON note FOR INSERT USING (true);
CREATE POLICY p ON note FOR DELETE WITH CHECK (true);
CREATE POLICY p ON note TO rs_nobody;
CREATE POLICY p ON note USING (stars);
CREATE POLICY p ON note USING (count(*) > 0);
ALTER POLICY p ON note USING (true);
ALTER POLICY gift ON note RENAME TO mine;
DROP POLICY p ON note;
DROP POLICY IF EXISTS p ON note;

-- Policies follow renames and TRUNCATE, and hold on to what they read.
ALTER POLICY gift ON note RENAME TO present;
ALTER POLICY present ON note TO rs_ann, rs_bo WITH CHECK (id > 200);
COMMENT ON POLICY mine ON note IS 'own notes';
ALTER TABLE note RENAME author TO writer;
ALTER TABLE note RENAME TO memo;
TRUNCATE memo, reply, lent;
INSERT INTO memo VALUES (1, 'rs_ann'), (2, 'rs_bo');
SET ROLE rs_ann;
SELECT id FROM memo;
RESET ROLE;
SELECT * FROM pg_policies WHERE schemaname = 'rs' ORDER BY policyname;
SELECT obj_description(oid, 'pg_policy') FROM pg_policy WHERE polname = 'mine';
SELECT relrowsecurity, relforcerowsecurity FROM pg_class WHERE oid = 'memo'::regclass;
ALTER TABLE memo DROP writer;
ALTER TABLE memo ALTER stars TYPE bigint;
ALTER TABLE lent DROP reader;
DROP TABLE lent CASCADE;
DROP ROLE rs_bo;
DROP OWNED BY rs_bo, rs_staff;
SELECT policyname, roles FROM pg_policies WHERE schemaname = 'rs' ORDER BY 1;
BEGIN;
CREATE POLICY everything ON memo USING (true);
SET LOCAL ROLE rs_ann;
SELECT count(*) FROM memo;
ROLLBACK;
SET ROLE rs_ann;
SELECT count(*) FROM memo;
RESET ROLE;

SET client_min_messages = warning;
DROP SCHEMA rs CASCADE;
DROP ROLE rs_owner, rs_ann, rs_bo, rs_staff, rs_audit;
