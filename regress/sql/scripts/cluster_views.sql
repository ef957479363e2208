-- skaidb
-- SHOW TABLES, INDEXES, CLUSTER and DATABASES as views, and what the statistics
-- views say where skaidb keeps no counter.
create table listed (a int, b text, primary key (a, b));
create unique index listed_b on listed (b) where a > 0;
select name, schema, primary_key, rows, bytes, transition from skaidb.tables;
select * from skaidb.indexes order by name;
select count(*) > 0 as any, bool_and(state = 'up') as up from skaidb.cluster;
select count(*) from skaidb.databases where name = current_database();
select t.name, count(*) from skaidb.tables t join skaidb.indexes i on i."table" = t.name
  group by 1;
delete from skaidb.tables;
select relname, n_live_tup, seq_scan, last_vacuum from pg_stat_user_tables;
select xact_commit > 0 as xact_commit, blks_hit > 0 as blks_hit from pg_stat_database where datname = current_database();
select (select sum(blks_hit) / sum(blks_hit + blks_read) between 0.5 and 1 from pg_stat_database) as hit_ratio,
  (select wal_sync_time / wal_sync from pg_stat_wal) as sync_time;
select pg_relation_size(indexrelid) from pg_stat_user_indexes
  where indexrelname = 'listed_pkey';
select count(*) from pg_stat_replication;
alter role all set work_mem = '5MB';
