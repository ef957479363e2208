-- skaidb
-- pg_stat_statements, which the reference server does not load.
CREATE TABLE counted (id int PRIMARY KEY, note text);
CREATE VIEW mine AS
SELECT query, calls, rows FROM pg_stat_statements
WHERE dbid = (SELECT oid FROM pg_database WHERE datname = current_database())
  AND query ~ 'counted' AND query !~ '^CREATE (TABLE|VIEW)';

-- Constants, comments and case do not separate entries. Failures do not count.
INSERT INTO counted VALUES (1, 'one');
insert /* again */ into Counted values (-2, NULL);
INSERT INTO counted VALUES (1, 'duplicate');
SELECT id FROM counted WHERE id < 5 ORDER BY 1;
SELECT id FROM counted WHERE id < 0 ORDER BY 1;
UPDATE counted SET note = 'x' WHERE note IS NOT NULL;
PREPARE find (int) AS SELECT note FROM counted WHERE id = $1 LIMIT 7;
EXECUTE find(1);
EXECUTE find(9);
COPY counted FROM STDIN;
3	three
4	four
\.
SELECT * FROM mine ORDER BY query COLLATE "C";

SELECT min_exec_time <= mean_exec_time AND mean_exec_time <= max_exec_time AS ordered,
       abs(total_exec_time - min_exec_time - max_exec_time) < 1e-6 AS total,
       abs(stddev_exec_time - (max_exec_time - min_exec_time) / 2) < 1e-6 AS deviation,
       toplevel, userid = current_user::regrole AS own, plans, shared_blks_hit, wal_bytes
FROM pg_stat_statements WHERE query LIKE 'INSERT INTO counted%';
SELECT count(*) > 0 AS some, count(query) AS texts FROM pg_stat_statements(false);

-- One entry can be reset.
SELECT pg_stat_statements_reset(0, 0, queryid)
FROM pg_stat_statements WHERE query LIKE 'UPDATE counted%';
SELECT count(*) FROM mine;

-- The extension adds the names to its schema.
SELECT count(*) FROM public.pg_stat_statements;
CREATE EXTENSION pg_stat_statements;
SELECT public.pg_stat_statements_reset();
SELECT dealloc, stats_reset > now() - interval '1 hour' AS recent
FROM public.pg_stat_statements_info;
SELECT count(*) FROM mine;
DROP EXTENSION pg_stat_statements;

-- Tracking can be turned off.
SET pg_stat_statements.track = none;
DELETE FROM counted WHERE id = 3;
RESET pg_stat_statements.track;
SET pg_stat_statements.track_utility = off;
TRUNCATE counted;
RESET pg_stat_statements.track_utility;
SELECT count(*) FROM mine;

-- Passwords are hidden from everyone, and other roles' texts from most.
CREATE ROLE counted_reader PASSWORD 'swordfish';
SELECT * FROM mine;
SELECT query FROM pg_stat_activity WHERE pid = pg_backend_pid() /* PASSWORD 'swordfish' */;
SET ROLE counted_reader;
SELECT DISTINCT query, queryid FROM pg_stat_statements WHERE userid <> current_user::regrole;
SELECT pg_stat_statements_reset();
SET pg_stat_statements.track = none;
SET log_min_duration_statement = 0;
RESET ROLE;
GRANT pg_read_all_stats TO counted_reader;
SET ROLE counted_reader;
SELECT query FROM pg_stat_statements WHERE query LIKE 'GRANT%counted_reader';
RESET ROLE;

-- A role cannot remove the logging that a superuser has set for it.
ALTER ROLE counted_reader SET log_min_duration_statement = '1s';
ALTER ROLE counted_reader SET work_mem = '8MB';
SET ROLE counted_reader;
ALTER ROLE counted_reader RESET log_min_duration_statement;
ALTER ROLE counted_reader RESET ALL;
RESET ROLE;
SELECT rolconfig FROM pg_roles WHERE rolname = 'counted_reader';
DROP ROLE counted_reader;

SET log_min_duration_statement = 60000;
SHOW log_min_duration_statement;
SET log_min_duration_statement = -2;
SELECT setting, unit, context FROM pg_settings WHERE name = 'log_min_duration_statement';
