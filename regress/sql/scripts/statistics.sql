-- ANALYZE and pg_stats. The samples are complete, so the figures are exact.
SET default_statistics_target = 5;
CREATE TYPE mood AS ENUM ('sad', 'fine', 'glad');
CREATE TABLE t (id int PRIMARY KEY, state text, n int, down bigint, m mood, day date,
                doc json, nothing int) WITH (autovacuum_enabled = false);
CREATE INDEX t_upper ON t (upper(state));
INSERT INTO t SELECT i, CASE WHEN i % 100 = 0 THEN 'new' WHEN i % 10 = 0 THEN NULL ELSE 'done' END,
       1000 / i, -i, (enum_range(NULL::mood))[1 + i / 450], date '2024-01-01' + i / 300, '{}'
  FROM generate_series(1, 1000) i;
CREATE VIEW s AS
  SELECT tablename, attname, inherited, null_frac, n_distinct, most_common_vals::text AS common,
         most_common_freqs, histogram_bounds::text AS bounds,
         round(correlation::numeric, 3) AS correlation
    FROM pg_stats WHERE schemaname = 'public' OR schemaname LIKE 'pg_temp%';
SELECT count(*) FROM s;
ANALYZE t (state, n);
SELECT attname FROM s ORDER BY tablename, attname;
ANALYZE t;
SELECT * FROM s ORDER BY tablename, attname;
SELECT attname, avg_width FROM pg_stats WHERE tablename = 't' AND attname <> 'm' ORDER BY 1;
SELECT last_analyze IS NOT NULL, last_autoanalyze, analyze_count, pg_stat_get_analyze_count(relid)
  FROM pg_stat_user_tables WHERE relname = 't';

-- A list of columns leaves the others as they were.
ALTER TABLE t ALTER id SET STATISTICS 10, ALTER n SET (n_distinct = -0.25),
              ALTER down SET STATISTICS 0;
DELETE FROM t WHERE id > 500;
VACUUM ANALYZE t (id, n, down);
SELECT attname, n_distinct, bounds FROM s WHERE attname IN ('id', 'n', 'down', 'day') ORDER BY tablename, attname;

-- Changes of the definition.
ALTER TYPE mood RENAME VALUE 'sad' TO 'blue';
ALTER TYPE mood ADD VALUE 'grim' BEFORE 'blue';
ALTER TABLE t RENAME m TO mood;
ALTER TABLE t DROP day;
SELECT attname, common FROM s WHERE attname IN ('mood', 'day') ORDER BY tablename, attname;
ALTER TABLE t ALTER n TYPE text;
SELECT count(*) FROM s WHERE attname = 'n';
VACUUM (FULL, ANALYZE) t;
SELECT bounds FROM s WHERE attname = 'n' ORDER BY tablename, attname;

-- Privileges and policies.
CREATE ROLE statistics_reader;
GRANT SELECT ON s TO statistics_reader;
SET ROLE statistics_reader;
ANALYZE t;
SELECT count(*) FROM s;
RESET ROLE;
GRANT SELECT (state) ON t TO statistics_reader;
SET ROLE statistics_reader;
SELECT tablename, attname FROM s ORDER BY tablename, attname;
RESET ROLE;
GRANT SELECT ON t TO statistics_reader;
ALTER TABLE t ENABLE ROW LEVEL SECURITY;
SET ROLE statistics_reader;
SELECT count(*) FROM s;
RESET ROLE;
DROP OWNED BY statistics_reader;
DROP ROLE statistics_reader;
DROP TABLE t;

-- Transactions.
BEGIN;
CREATE TABLE u (id int PRIMARY KEY, v text) WITH (autovacuum_enabled = false);
INSERT INTO u SELECT i, 'first' FROM generate_series(1, 10) i;
ANALYZE u;
SELECT attname, common, bounds FROM s ORDER BY tablename, attname;
COMMIT;
SELECT attname, common, bounds FROM s ORDER BY tablename, attname;
BEGIN;
UPDATE u SET v = 'second' WHERE id > 4;
DELETE FROM u WHERE id < 3;
ANALYZE u;
SELECT attname, common, most_common_freqs, bounds FROM s ORDER BY tablename, attname;
ROLLBACK;
SELECT attname, common, bounds FROM s ORDER BY tablename, attname;
TRUNCATE u;
DO $$ BEGIN INSERT INTO u VALUES (1, 'third'), (2, 'third'); ANALYZE u; END $$;
SELECT attname, common, bounds FROM s ORDER BY tablename, attname;

-- Other kinds of table, all in one statement.
CREATE TEMP TABLE scratch AS SELECT i / 4 AS k FROM generate_series(1, 9) i;
CREATE MATERIALIZED VIEW summary AS SELECT v FROM u;
CREATE TABLE p (k int, v text) PARTITION BY RANGE (k);
CREATE TABLE p1 PARTITION OF p FOR VALUES FROM (0) TO (10);
CREATE TABLE p2 (v text, k int) PARTITION BY LIST (v);
CREATE TABLE p2a PARTITION OF p2 DEFAULT;
ALTER TABLE p ATTACH PARTITION p2 FOR VALUES FROM (10) TO (40);
INSERT INTO p SELECT i, CASE WHEN i < 15 THEN 'a' ELSE 'b' END FROM generate_series(0, 39) i;
ANALYZE;
SELECT tablename, attname, inherited, n_distinct, common, most_common_freqs, bounds FROM s ORDER BY tablename, attname;

-- Arrays, collations, wide values, and a column that the rows do not store.
CREATE TABLE w (id int PRIMARY KEY, tags text[], word text COLLATE "en-x-icu", body text);
INSERT INTO w VALUES (1, '{a,b,a}', 'b', repeat('x', 5000)), (2, '{b}', 'C', 'short'),
       (3, NULL, 'A', 'short'),
       (4, '{b,c}', 'd', (SELECT string_agg(md5(i::text), '') FROM generate_series(1, 9000) i)),
       (5, '{}', NULL, NULL);
ALTER TABLE w ADD later int DEFAULT 7;
ANALYZE w;
SELECT attname, null_frac, n_distinct, common, bounds FROM s WHERE tablename = 'w' ORDER BY tablename, attname;
SELECT most_common_elems::text, most_common_elem_freqs[1:5] FROM pg_stats
 WHERE tablename = 'w' AND attname = 'tags';
