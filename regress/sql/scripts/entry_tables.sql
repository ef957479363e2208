-- skaidb: index scans by ordered entry rows, across shards and beside own writes.
alter cluster set (local_index_nodes = 0);
set enable_seqscan = off;
create table t (id int primary key, a int, b text, u int unique, g int, n numeric) with (sharding = 'range');
insert into t select i, nullif(i % 5, 0), 'v' || i % 3, nullif(i, 7), nullif(i / 2, 3), i % 2 * 1.50
  from generate_series(1, 20) i;
create index on t (a desc nulls last, b);
create index on t (upper(b)) where id > 15;
create index on t (n);
create global index on t (g);
select to_regproc('skaidb.split');
select skaidb.split('t', 4);
select index, count(*) from skaidb.shards where index is not null and (kept or shard = 0)
  and database = current_database() group by 1 order by 1;
select count(*) from pg_class where relnamespace = 'public'::regnamespace;
select id, a, b from t order by a desc nulls last, b, id limit 5;
select id, a, b from t order by a nulls first, b desc, id desc limit 5;
select array_agg(id order by id) from t where upper(b) = 'V1' and id > 15;
select array_agg(id order by id) from t where a = 1 or u in (2, 19);
select n from t where n = 1.5 limit 1;
-- The own entries of unique and global indexes lack NULLs.
select id from t order by u desc limit 2;
select id from t where g is null order by id;
select id from t where g >= 2 order by g, id offset 1 limit 4;
select count(*) from t where g between 2 and 5;
begin isolation level serializable;
select id from t where g > 1 order by g, id limit 1;
update t set a = 9, id = -id where a = 4 and b = 'v1';
savepoint s;
delete from t where a = 9;
rollback to s;
select id from t where a >= 4 order by id for update;
commit;
select id, a from t where a >= 4 order by id;
-- Under a language's order, an entry table serves lookups of whole values.
create table person (id int primary key, team int, name text collate "und-x-icu") with (sharding = 'range');
insert into person select i, i % 2, (array['a', 'B', 'é', 'Z', null])[1 + i % 5] from generate_series(1, 20) i;
create index on person (name);
create index on person (team, name desc);
select skaidb.split('person', 4);
select index from skaidb.shards where index like 'person%' and database = current_database() group by 1 order by 1;
select id, name from person where name = 'é' and id > 2 order by id limit 2;
select id, name from person where name in ('Z', 'é', 'a') order by name desc, id desc limit 6;
select name from person where name > 'a' order by name limit 1;
select count(*) from person where name is null;
select array_agg(id order by id) from person where team = 1 and name = 'Z' or name = 'B';
begin;
update person set name = 'B' where id in (2, 20);
select id from person where name in ('B', 'a') order by name, id;
commit;
select count(*) from person where name = 'B';
alter cluster set (local_index_nodes = 5);
