-- skaidb and PostgreSQL 18: virtual generated columns, and OLD and NEW in RETURNING
\set VERBOSITY sqlstate
\pset format unaligned
\pset tuples_only
select current_database() as db \gset
alter database :db set skaidb.postgres_version = 18;
\connect :db
create table t (id int primary key, a int, twice int generated always as (a * 2) not null,
  label text generated always as (coalesce(a::text, 'none')) virtual, minus int generated always as (-a) stored);
insert into t values (1, 5), (2, 6) returning *;
insert into t values (3, null);
insert into t values (3, 1, 2);
update t set twice = 3;
select id, to_jsonb(t) from t where twice = 10;
select i, twice, label from generate_series(2, 3) i left join t on id = i order by 1;
select twice / 20, count(*) from t group by 1;
alter table t add inverse int generated always as (10 / (a - 5));
select inverse from t where id = 2;
select sum(inverse) from t;
alter table t alter inverse set expression as (a + 100);
alter table t rename a to amount;
analyze t;
select id, inverse from t order by inverse desc;
select attname, attgenerated from pg_attribute where attrelid = 't'::regclass and attnum > 2 order by attnum;
select attname from pg_stats where tablename = 't' order by 1;
create index on t (twice);
create function own(int) returns int immutable language sql return $1;
alter table t add bad int generated always as (own(amount));
alter table t drop amount;
alter table t add check (twice < 100);
insert into t values (3, 50);
-- RETURNING has both versions of a row.
update t set amount = amount + 1 where id = 1 returning old.amount, new.amount, old.twice, new.minus, old, new.*;
insert into t values (1, 1), (3, 3) on conflict (id) do update set amount = t.amount + excluded.amount
  returning id, old.id is null, old.amount, new.amount;
delete from t where id = 3 returning with (old as was, new as now) was.label, now.label, now is null;
with m as (
  merge into t using (values (1, 9), (2, 0), (4, 4)) s (id, n) on t.id = s.id
  when matched and n = 0 then delete when matched then update set amount = n when not matched then insert values (s.id, n)
  returning s.id, merge_action(), old.twice, new.twice)
select * from m order by 1;
update t set amount = 2 where id = 4 returning (select count(*) from t x where x.amount = old.amount);
update t set amount = 3 where id = 4 returning with (old as t) 1;
create function raise(int) returns int language sql
begin atomic
  update t set amount = amount + 1 where id = $1 returning with (old as was) was.amount;
end;
select raise(4), raise(4);
-- A rule sees a virtual column on both sides.
create table log (was int, now int);
create rule logs as on update to t do also insert into log values (old.twice, new.twice);
update t set amount = 20 where id = 4;
table log;
-- A virtual column is not the same as an equal expression.
create table g (a int, v int generated always as (a * 2), w int generated always as (a * 2), k int generated always as (5));
insert into g values (1), (2);
select v, a * 2 from g group by rollup (v), a order by 1, 2;
select v, w, grouping(v, w) from g group by grouping sets (v, w) order by 1, 2;
select k, 5 from g group by rollup (k) order by 1;
create unique index on g (((g).v));
create function note() returns trigger language plpgsql as $$ begin insert into log values (0, 0); return null; end $$;
create trigger notes after update of v on g for each row execute function note();
update g set a = 3 where a = 2;
select count(*) from log where was = 0;
-- Only stored columns are published, and only on request.
create publication plain for table t;
create publication computed for table t with (publish_generated_columns = stored);
select pubname, attnames from pg_publication_tables order by 1;
select count(*) from pg_create_logical_replication_slot('columns_18', 'pgoutput');
insert into t values (5, 43);
select name, (select bool_or(position('-43' in data) > 0)
  from pg_logical_slot_peek_binary_changes('columns_18', null, null, 'proto_version', '1', 'publication_names', name))
from unnest(array['computed', 'plain']) name order by 1;
select count(*) from pg_drop_replication_slot('columns_18');
-- A row that moves to another partition.
create table p (k int, v text) partition by list (k);
create table p1 partition of p for values in (1);
create table p2 (v text, k int);
alter table p attach partition p2 for values in (2);
insert into p values (1, 'x');
update p set k = 2, v = 'y' returning old.tableoid::regclass, old.*, new.tableoid::regclass, new.*;
-- What PostgreSQL would refuse in a dump is refused here too.
create domain positive as int check (value > 0);
create type mood as enum ('low');
create table strict (a int, b int generated always as (a * 2), p positive, ps positive[], m mood);
create function passes() returns trigger language plpgsql as 'begin return new; end';
create trigger early before update on strict for each row when (new.b > 0) execute function passes();
create trigger early before update on strict for each row when (new.* is not null) execute function passes();
create trigger early before update on strict for each row when (old.b > 0) execute function passes();
create trigger late after update on strict for each row when (new.b > 0) execute function passes();
alter table strict add x int generated always as (p * 2);
alter table strict add x bool generated always as (ps is null);
alter table strict add x bool generated always as (m is null);
alter table strict alter b set expression as (p);
alter table strict alter b set statistics 10;
alter table strict add x int generated always as (p * 2) stored;
-- A view passes DEFAULT on to a virtual column.
create table base (id int primary key, a int, v int generated always as (a * 2));
create view whole as select * from base;
create view renamed as select id, w.v as doubled, a, v + 1 as more from whole w;
insert into whole values (1, 1, default), (2, 2, default) returning *;
insert into renamed (id, doubled, a) values (3, default, 3) returning *;
insert into whole values (3, 4, default) on conflict (id) do update set a = excluded.v + whole.v returning *;
update renamed set a = 5 where doubled = 2 returning *;
insert into whole values (4, 4, 8);
update renamed set doubled = 1;
update renamed set more = default;
select column_name, is_updatable from information_schema.columns where table_name = 'renamed' order by 1;
-- A partition can have its own generation expression.
create table sliced (k int, v int generated always as (k * 2), s int generated always as (k * 2) stored) partition by list (k);
create table slice partition of sliced (v generated always as (k * 3), s generated always as (k * 5) stored) for values in (1, 2);
create table bad partition of sliced (v generated always as (k) stored) default;
create table bad partition of sliced (k generated always as (1) stored) default;
insert into sliced values (1);
insert into slice values (2);
select * from sliced order by k;
select * from slice order by k;
update sliced set k = 2 returning s;
