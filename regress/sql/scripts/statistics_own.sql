-- skaidb: forms of ANALYZE and VACUUM that PostgreSQL refuses and earlier releases accept
CREATE TABLE t AS SELECT 1 AS a, 2 AS b;
VACUUM t (missing);
SELECT analyze_count FROM pg_stat_user_tables WHERE relname = 't';
VACUUM ANALYZE t (b, b);
SELECT attname FROM pg_stats WHERE tablename = 't';
ANALYZE (SKIP_LOCKED maybe, VERBOSE maybe) t;
SELECT attname FROM pg_stats WHERE tablename = 't' ORDER BY 1;
