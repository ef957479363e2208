-- skaidb
-- The table option sharding, and conversions between its two kinds.
create view ordered as
    select distinct name from skaidb.shards
    where sharding = 'range' and index is null and database = current_database();
create table t (id int primary key, u int unique, k int) with (sharding = 'hash');
create index on t (k);
create table child (id int primary key, t int references t) with (sharding = 'range');
insert into t select g, -g, g % 10 from generate_series(1, 1000) g;
insert into child values (1, 500);
select * from ordered order by 1;
alter table t set (sharding = 'range');
select * from ordered order by 1;
select skaidb.split('t', 4);
select count(*), sum(id) from t where k = 3;
select id from t where u = -777;
insert into t values (0, -900, 0);
delete from t where id = 500;
alter table t set (sharding = 'hash');
select * from ordered order by 1;
select count(*), sum(u) from t;
begin;
alter table t set (sharding = 'range');
rollback;
select * from ordered order by 1;

-- Other rewrites keep the kind, and distribute_by needs hashing.
create table pairs (a int, b int) with (sharding = 'range');
alter table pairs add primary key (a, b);
truncate pairs;
select * from ordered order by 1;
alter table pairs set (distribute_by = a);
select * from ordered order by 1;
alter table pairs set (sharding = 'range');
create table bad (id int) with (sharding = 'list');
create table bad (id int) with (sharding = 'hash', sharding = 'range');
create temporary table bad (id int) with (sharding = 'range');

-- A partition has its parent's kind.
create table parted (id int primary key) partition by range (id) with (sharding = 'range');
create table rest partition of parted default;
select * from ordered order by 1;

-- A table without a key keeps the order of its load.
create table load (n int) with (sharding = 'range');
insert into load select generate_series(1, 5000);
alter table load add id serial primary key;
select count(*) from load where n <> id;

-- Only hashed rows have a hash slot. Naming the whole key co-locates a parent.
create table tenant (a int primary key) with (sharding = 'range');
select skaidb.placement_of('tenant', 7) -> 'hash_slot' as slot;
alter table tenant set (distribute_by = a);
select skaidb.placement_of('tenant', 7)::text = skaidb.placement_of('pairs', 7)::text as same;

-- A table's shard list does not repeat its rows in the catalogs.
create function nothing() returns trigger language plpgsql as 'begin return null; end';
create trigger once after insert on load execute function nothing();
select skaidb.split('load', 2) as shards \gset
select tgname from pg_trigger where tgrelid = 'load'::regclass;
