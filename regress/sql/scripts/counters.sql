-- The cumulative statistics of tables, indexes and the database.
\pset format unaligned
\set flush 'select from pg_stat_force_next_flush()'
\set tables 'select relname, seq_scan, idx_scan, n_tup_ins, n_tup_upd, n_tup_del from pg_stat_user_tables order by 1'
\set indexes 'select indexrelname, idx_scan from pg_stat_user_indexes order by 1'
create table item (id int primary key, code int unique, size int, tags int[], note text);
create index on item (size);
create index on item using gin (tags);
create index unused on item (note);
create table plain (n int);
create table pair (k int primary key, v int);
create table tree (n int primary key) partition by list (n);
create table one partition of tree for values in (1);
create table rest partition of tree default;
create temp table scratch (n int);
insert into item select i, i, i, array[i] from generate_series(1, 300) i;
:flush;
select pg_stat_reset();
insert into plain select generate_series(1, 50);
copy plain from stdin;
51
\.
select n from plain where n = 7;
select count(*) from plain;
select sum(n) from plain;
set enable_seqscan = off;
select size from item where id in (1, 2, 1000) order by size;
select id from item where code = 5;
select id from item where size = 6;
select id from item where tags @> '{8}';
select count(note) from item where size = 9 or code = 10;
insert into pair values (1, 1) on conflict (k) do update set v = 2;
insert into pair values (1, 1) on conflict (k) do update set v = 2;
update pair set v = 3 where k = 1;
update pair set k = 2 where k = 1;
delete from pair where k = 2;
insert into tree values (1), (2);
update tree set n = 3 where n = 1;
insert into scratch values (1), (2);
delete from scratch where n = 1;
:flush;
:tables;
:indexes;
select seq_tup_read, pg_stat_get_tuples_returned(relid) from pg_stat_user_tables where relname = 'plain';
select idx_tup_read, pg_stat_get_numscans(indexrelid) from pg_stat_user_indexes where indexrelname = 'item_pkey';
-- A transaction's own counts, which stay after a rollback.
begin;
insert into plain values (0), (0);
select n_tup_ins, pg_stat_get_xact_tuples_inserted(relid) from pg_stat_xact_user_tables where relname = 'plain';
rollback;
select nothing;
select 1 / (random() * 0)::int;
-- Counts follow a relation through rewrites.
truncate plain;
reindex index item_size_idx;
reindex index concurrently item_code_key;
vacuum full item;
:flush;
select pg_stat_get_tuples_inserted('plain'::regclass), pg_stat_get_numscans(0);
select pg_stat_reset_single_table_counters('item_pkey'::regclass);
:indexes;
-- VACUUM leaves its time; ANALYZE and VACUUM FULL do not.
\set vacuums 'select relname, vacuum_count, now() - last_vacuum < ''1 min'' as lately from pg_stat_user_tables order by 1'
vacuum tree, scratch;
vacuum analyze pair, one;
analyze plain;
:flush;
:vacuums;
vacuum;
select pg_stat_reset_single_table_counters('pair'::regclass);
:flush;
:vacuums;
select pg_stat_get_vacuum_count(relid), pg_stat_get_last_vacuum_time(relid) = last_vacuum
from pg_stat_user_tables where relname = 'one';
select pg_stat_get_db_blocks_hit(oid) > 0, pg_stat_get_db_blocks_fetched(oid) > 0 from pg_database where datname = current_database();
select xact_commit > 15, xact_rollback, tup_inserted >= 59, deadlocks, active_time > 0, stats_reset is not null
from pg_stat_database where datname = current_database();
set role pg_monitor;
select pg_stat_reset();
