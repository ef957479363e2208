-- skaidb: amcheck and pgstattuple. The simulator's scenario amcheck has the damaged indexes.
\pset format unaligned
\pset tuples_only on
\pset null (null)
create extension amcheck;
create extension pgstattuple;
create extension btree_gist;
create type mood as enum ('calm', 'glad');
create collation blind (provider = icu, locale = 'und-u-ks-level2', deterministic = false);
create function twice(int) returns int immutable language plpgsql as $$ begin return $1 * 2; end $$;
create table t (id numeric primary key, n int unique deferrable, word text collate blind unique, mood mood, tags int[], body text,
  span int4range, exclude using gist (mood with =, span with &&));
create index on t (mood desc, n) where n > 5;
create index on t using gin (tags);
create index on t using hash (n);
create index t_global on t (mood) with (global = true);
create unique index on t (md5(body)) nulls not distinct;
create unique index on t (twice(n));
insert into t select g / 10.0, nullif(g, 7), 'Word' || g, (enum_range(null::mood))[g % 3], array[g, g % 5],
  case when g = 3 then (select string_agg(md5(i::text), '') from generate_series(1, 9000) i) else g::text end, int4range(g, g + 1)
from generate_series(1, 300) g;
update t set n = -n, word = upper(word) where id < 5;
delete from t where id > 25;
create table hashed (a text, b int, c int unique, primary key (a, b)) with (sharding = 'hash');
create index on hashed (b);
insert into hashed select g % 7, g, g from generate_series(1, 100) g;
alter table hashed add d int default 4;
create unique index on hashed (d, c);
create table loose (primary key (id));
insert into loose (id, v) values (1, 1), (2, 2.5);
create unique index on loose (v);
insert into loose (id, v) values ('three', 'x');
create timeseries table powers (series key (site));
insert into powers (site, ts, watts) values ('a', '2024-01-01', 1), ('a', '2024-01-02', 2), ('b', '2024-01-01', 3);
create materialized view copied as select a, c from hashed;
create unique index on copied (c);
create index on copied using search (a);
select c.relname, bt_index_check(c.oid), bt_index_parent_check(index => c.oid, heapallindexed => true)
from pg_class c where relkind = 'i' and relnamespace = 'public'::regnamespace order by 1;
-- Only committed rows count, whatever the transaction sees.
begin isolation level repeatable read;
insert into hashed values ('new', 0, 0);
lock table hashed;
select bt_index_check('hashed_c_key', true, true), tuple_count from pgstattuple('hashed');
create index uncommitted on hashed (a);
select bt_index_check('uncommitted');
rollback;
select tuple_count, tuple_len = table_len, table_len = pg_relation_size('hashed'), dead_tuple_count, free_space from pgstattuple('hashed');
select approx_tuple_count, scanned_percent, approx_tuple_len < table_len from pgstattuple_approx('t');
create table parts (id int primary key) partition by hash (id);
create temp table scratch (id int primary key);
select bt_index_check('t');
select bt_index_check(1);
select bt_index_check('parts_pkey');
select bt_index_check('scratch_pkey');
select pgstattuple('t_pkey');
select pgstatindex('t_pkey');
select verify_heapam('t');
create role amcheck_user;
set role amcheck_user;
select bt_index_check('t_pkey');
select pgstattuple('t');
reset role;
grant pg_stat_scan_tables to amcheck_user;
set role amcheck_user;
select tuple_count from pgstattuple('t'::regclass);
reset role;
drop role amcheck_user;
-- an index that pg_class hides
create table word (w text collate "en-x-icu" primary key);
insert into word values ('a'), ('B');
select bt_index_check('word_pkey_order_idx');
