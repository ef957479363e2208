-- CREATE STATISTICS: what ANALYZE collects, and the life of the objects.
CREATE TABLE t (id int PRIMARY KEY, zip int, "City" text, land varchar(5), doc json)
  WITH (autovacuum_enabled = false);
INSERT INTO t SELECT i, z, 'City ' || z / 2, nullif(z / 4, 0)
  FROM generate_series(1, 64) i, ceil(sqrt(i)) f, CAST(f AS int) z;
CREATE FUNCTION half(int) RETURNS int IMMUTABLE RETURN $1 / 2;
CREATE STATISTICS places ON land, zip, "City" FROM t;
CREATE STATISTICS mixed (dependencies, ndistinct) ON (zip % 3), lower(land), zip FROM t;
CREATE STATISTICS single ON half(zip) FROM t;
CREATE VIEW defs AS
  SELECT pg_get_statisticsobjdef(oid), stxkeys, stxkind, stxstattarget,
         obj_description(oid, 'pg_statistic_ext'), pg_statistics_obj_is_visible(oid)
    FROM pg_statistic_ext;
SELECT * FROM defs ORDER BY 1;
SELECT pg_get_statisticsobjdef_columns(oid), pg_get_statisticsobjdef_expressions(oid),
       pg_get_expr(stxexprs, stxrelid) FROM pg_statistic_ext ORDER BY stxname;
SELECT count(*) FROM pg_stats_ext;
ANALYZE t;
SELECT statistics_name, attnames, exprs, kinds, inherited, n_distinct, dependencies,
       most_common_vals, most_common_val_nulls, most_common_freqs, most_common_base_freqs
  FROM pg_stats_ext ORDER BY 1;
SELECT expr, null_frac, n_distinct, most_common_vals::text FROM pg_stats_ext_exprs ORDER BY 1;
SELECT stxdndistinct FROM pg_statistic_ext_data ORDER BY stxoid;
\d t
\dX

CREATE STATISTICS places ON id, zip FROM t;
CREATE STATISTICS IF NOT EXISTS places ON id, zip FROM t;
CREATE STATISTICS bad ON zip FROM t;
CREATE STATISTICS bad ON zip, zip FROM t;
CREATE STATISTICS bad ON (zip + 1), (zip + 1) FROM t;
CREATE STATISTICS bad ON zip, missing FROM t;
CREATE STATISTICS bad ON zip, doc FROM t;
CREATE STATISTICS bad ON id, id, id, id, id, id, id, id, id FROM t;
CREATE STATISTICS bad (histogram) ON id, zip FROM t;
CREATE STATISTICS bad (mcv) ON (zip + 1) FROM t;
CREATE STATISTICS bad ON stxkeys, stxkind FROM defs;
CREATE STATISTICS bad ON id, zip FROM t, defs;
DROP STATISTICS bad;
DROP STATISTICS IF EXISTS bad, nowhere.bad;
ALTER STATISTICS IF EXISTS bad SET STATISTICS 1;
ALTER STATISTICS places SET STATISTICS -2;

CREATE SCHEMA other;
ALTER STATISTICS places SET STATISTICS 2;
ALTER STATISTICS places RENAME TO towns;
ALTER STATISTICS towns SET SCHEMA other;
COMMENT ON STATISTICS other.towns IS 'by postal code';
ALTER TABLE t RENAME zip TO code;
ALTER TABLE t ALTER code TYPE smallint USING code * 10000;
CREATE TABLE copy (first int, LIKE t INCLUDING ALL);
SELECT * FROM defs ORDER BY 1;
DROP TABLE copy;
ANALYZE t;
SELECT most_common_vals FROM pg_stats_ext WHERE statistics_name = 'towns';
SELECT expr, most_common_vals::text FROM pg_stats_ext_exprs ORDER BY 1;
DROP FUNCTION half;
DROP FUNCTION half CASCADE;
ALTER TABLE t ALTER code TYPE numeric, ALTER land TYPE text;
TRUNCATE t;
INSERT INTO t VALUES (1, 4.5, 'x', 'Y'), (2, 4.5, 'x', 'Y');
ANALYZE t;
SELECT expr, most_common_vals::text FROM pg_stats_ext_exprs ORDER BY 1;

CREATE ROLE statistics_user;
GRANT SELECT ON t TO statistics_user;
SET ROLE statistics_user;
SELECT (SELECT count(*) FROM pg_stats_ext), (SELECT count(*) FROM pg_stats_ext_exprs);
CREATE STATISTICS bad ON id, code FROM t;
DROP STATISTICS mixed;
RESET ROLE;
ALTER STATISTICS mixed OWNER TO statistics_user;
DROP ROLE statistics_user;
DROP OWNED BY statistics_user;
DROP ROLE statistics_user;

BEGIN;
DROP STATISTICS other.towns;
CREATE STATISTICS brief ON id, code FROM t;
ANALYZE t;
SELECT statistics_name, n_distinct FROM pg_stats_ext;
ROLLBACK;
SELECT statistics_name FROM pg_stats_ext;
ALTER TABLE t DROP "City";
SELECT count(*) FROM defs;

CREATE TEMP TABLE scratch AS SELECT i % 2 AS a, i % 4 AS b FROM generate_series(1, 8) i;
CREATE STATISTICS of_scratch ON a, b FROM scratch;
CREATE TABLE p (a int, b int) PARTITION BY LIST (a);
CREATE TABLE p0 PARTITION OF p FOR VALUES IN (0);
CREATE TABLE p1 PARTITION OF p FOR VALUES IN (1);
INSERT INTO p TABLE scratch;
CREATE STATISTICS other.of_p ON a, b FROM p;
ANALYZE scratch, p;
SELECT statistics_name, inherited, n_distinct, dependencies FROM pg_stats_ext ORDER BY 1;
DROP STATISTICS of_scratch;
DROP TABLE p;
SELECT count(*) FROM defs;
