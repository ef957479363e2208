-- Index-only scans return the columns of INCLUDE, whatever has changed them.
set enable_seqscan = off;
set enable_bitmapscan = off;
create function is_index_only(query text) returns bool language plpgsql as $$
declare
  line text;
begin
  for line in execute 'explain ' || query loop
    -- A hashed table without an entry table probes a unique index instead.
    if line ~ 'Index Only Scan|Probe:' then return true; end if;
  end loop;
  return false;
end $$;
create table t (id int primary key, a int, n numeric, s text, z timetz, other text, u text,
  unique (u) include (n));
insert into t select g, g / 3, g * 1.50, 's' || g, '10:00+01', 'other', 'u' || g from generate_series(1, 3000) g;
create index t_a on t (a) include (n, s, z);
create index t_n on t (n) include (a) where id < 100;
create index t_s on t (substring(s, '[0-9]+')) include (s, n);
vacuum analyze t;
create view five as select a, n, s, z from t where a = 5 order by s;
select is_index_only('table five'), is_index_only('select n from t where u = ''u998'''),
  is_index_only('select n, a from t where n < 4 and id < 100'),
  is_index_only('select s from t where substring(s, ''[0-9]+'') = ''7'''),
  is_index_only('select other from t where a = 5');
table five order by s;
select n, a from t where n < 4 and id < 100 order by n;
select sum(n), max(s) from t where a < 300 and s like '%1';
select a, s from t where a > 10 and n > 51 order by a desc, s limit 2;
-- Equal values that look different, and NULLs.
update t set n = 22.5000 where id = 15;
update t set z = '10:00+02' where id = 16;
update t set s = null where id = 17;
table five order by s;
select n from t where u = 'u15';
insert into t (id, n) values (15, null) on conflict (id) do update set n = excluded.n;
update t set s = upper(s) where a = 5;
table five order by s;
select s, n from t where substring(s, '[0-9]+') in ('15', '16') order by s;
-- Values that are stored apart from their row: another column, and an included one.
create table noise as select string_agg(md5(g::text), '') as words from generate_series(1, 900) g;
update t set other = words from noise where id = 15;
update t set n = 1 where id = 15;
update t set s = repeat('x', 4000) where id = 16;
select n, length(s) from five order by s;
update t set s = repeat('y', 20000) where id = 17;
select n, length(s) from five order by s;
-- A value that does not compress leaves its row when that grows.
create table wide (id int primary key, a int, n int, s text, b text, c text, d text);
create index on wide (a) include (n, s);
create index on wide (substring(a::text, '.')) include (a, s);
insert into wide select 1, 1, 0, left(words, 2600) from noise;
update wide set (b, c, d) = (select left(words, 2500), left(words, 2400), left(words, 2300) from noise);
select n, length(s) from wide where a = 1;
update wide set n = 1;
select n, length(s) from wide where a = 1;
select length(s) from wide where substring(a::text, '.') = '1';
create index on wide (n) include (s);
select length(s) from wide where n = 1;
drop table wide;
update t set s = 's' || id where a = 5;
table five order by s;
-- The transaction's own writes.
begin;
update t set n = -1 where id = 15;
savepoint p;
update t set a = 5, s = 'moved' where id = 900;
delete from t where id = 16;
table five order by s;
rollback to p;
table five order by s;
commit;
table five order by s;
-- A default that older rows do not store, and a type that they do not have.
alter table t add d int default 7, add v varchar(3) default 'abc';
create index t_d on t (a desc) include (d, v);
update t set d = null where id = 30;
update t set other = '' where id = 31;
alter table t alter v type varchar(9), alter d set default 8;
update t set v = 'longer' where id = 32;
select d, v from t where a = 10 order by d, v;
alter table t alter d type bigint;
select d, v from t where a = 10 order by d, v;
-- Privileges and policies.
create role include_reader;
grant select (a, n) on t to include_reader;
alter table t enable row level security;
create policy hide on t using (other <> '' and s <> 's32');
set role include_reader;
select a, n from t where a = 10;
select s from t where a = 10;
reset role;
alter policy hide on t using (s <> 's32');
set role include_reader;
select a, n from t where a = 10 order by n;
reset role;
create extension amcheck;
select count(bt_index_check(indexrelid, true)) from pg_index where indrelid = 't'::regclass;
drop table t cascade;
drop role include_reader;
