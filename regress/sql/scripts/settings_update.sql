-- An UPDATE of pg_settings acts as SET for each row that it chooses.
UPDATE pg_settings SET setting = '5000' WHERE name = 'work_mem';
UPDATE pg_catalog.pg_settings s SET setting = s.setting::int * 2 WHERE s.name = 'work_mem';
SHOW work_mem;
UPDATE pg_settings SET setting = '1' WHERE name = 'no_such_parameter';
UPDATE pg_settings SET setting = v FROM (VALUES ('application_name', 'loader')) x (n, v) WHERE name = n;
WITH x AS (SELECT '6000' v) UPDATE pg_settings SET setting = (SELECT v FROM x) WHERE name = 'work_mem';

-- Other columns are ignored, and a row whose name would change is skipped.
UPDATE pg_settings SET (setting, unit) = ('7000', 'x') WHERE name = 'work_mem';
UPDATE pg_settings SET name = 'other', setting = '8000' WHERE name = 'work_mem';
SHOW work_mem;

-- NULL and DEFAULT reset the parameter.
UPDATE pg_settings SET setting = NULL WHERE name = 'statement_timeout';
UPDATE pg_settings SET setting = DEFAULT WHERE name = 'lock_timeout';

-- A rollback undoes it.
BEGIN;
UPDATE pg_settings SET setting = '9000' WHERE name = 'work_mem';
ROLLBACK;
SHOW work_mem;

-- It works with parameters, and in a routine.
DO $$ BEGIN EXECUTE 'UPDATE pg_settings SET setting = $2 WHERE name = $1' USING 'work_mem', '3000'; END $$;
SHOW work_mem;
DO $$ DECLARE size int := 2000; BEGIN UPDATE pg_settings SET setting = size WHERE name = 'work_mem'; END $$;
SHOW work_mem;

-- It has the errors and needs the privileges of SET.
\set VERBOSITY terse
UPDATE pg_settings SET setting = 'much' WHERE name = 'work_mem';
UPDATE pg_settings SET nothing = '1' WHERE name = 'work_mem';
UPDATE pg_settings SET setting = '5000' WHERE name = 'work_mem' RETURNING name;
CREATE ROLE settings_update_user;
SET ROLE settings_update_user;
UPDATE pg_settings SET setting = '4000' WHERE name = 'work_mem';
UPDATE pg_settings SET setting = 'replica' WHERE name = 'session_replication_role';
RESET ROLE;
DROP ROLE settings_update_user;
