-- skaidb: skaidb.compatibility_level gives a program the results of an earlier release
\pset format unaligned
create table t (id int primary key, a int);
insert into t select i, i % 3 from generate_series(1, 600) i;
create type pair as (a int, b text);
create function one() returns pair language plpgsql as $$ begin return (1, 'y'::text); end $$;
create view whole as select pg_typeof(f)::text as type from one() f;
create function plan_of(query text) returns jsonb language plpgsql as $$
declare
    plan json;
begin
    execute 'explain (format json) ' || query into plan;
    return plan -> 0 -> 'Plan';
end $$;
prepare results as
select pg_typeof(f), to_json(f), plan_of('select * from t order by a, id desc') -> 'Sort Key' as keys,
    (select count(*) from t tablesample system (10) repeatable (1)) as sample
from one() f (x, y);
execute results;
set skaidb.compatibility_level = 9;
execute results;
explain (analyze, costs off)
select (select count(*) from generate_series(1, g)) from generate_series(1, 4) g;
explain (analyze, costs off, timing, summary) select * from t where id < 7 and a = 1;
explain (costs off) select g from generate_series(1, 4) g group by rollup (g);
-- A view means the same to every session.
table whole;
set skaidb.compatibility_level = 8;
explain select * from t where id = 1;
begin;
select query from pg_stat_activity where pid = pg_backend_pid();
select query as later from pg_stat_activity where pid = pg_backend_pid();
commit;
set skaidb.compatibility_level = 10;
execute results;
set skaidb.compatibility_level = 7;
-- The program itself need not set it.
alter database :DBNAME set skaidb.compatibility_level = 9;
\c
select pg_typeof(f) from one() f;
-- A stored result does not depend on the writer's level, even through a helper.
create function attempt(t text) returns int language plpgsql
as $$ begin return t::int; exception when others then return null; end $$;
create function parsed(t text) returns int immutable language sql as 'select attempt(t)';
create table codes (t text, n int generated always as (parsed(t)) stored);
create unique index on codes (parsed(t));
insert into codes values ('1_0') returning n, attempt(t);
insert into codes values ('0xA');
alter function parsed set skaidb.compatibility_level = 9;
drop table codes;
alter function parsed set skaidb.compatibility_level = 9;
select parsed('1_0');
create function fits(t text) returns bool stable return pg_input_is_valid(t, 'int');
create function valid(t text) returns bool immutable language sql as 'select fits(t)';
select fits('1_0'), valid('1_0');
-- A function keeps its level while tables rely on its results. VERIFY finds those of another body.
set skaidb.compatibility_level = 11;
select '1_0'::int;
set skaidb.compatibility_level = 'current';
set enable_seqscan = off;
create function isint(t text) returns bool immutable language plpgsql
as $$ begin perform t::int; return true; exception when others then return false; end $$;
create function words(t text) returns text[] immutable language plpgsql
as $$ begin return array_fill(t, array[100000]); end $$;
create table plain (v text);
create index on plain (isint(v));
create index on plain using gin (words(v));
create table parted (v text) partition by list (isint(v));
create table numbers partition of parted for values in (true);
create table others partition of parted default;
create index on numbers (v) where isint(v);
create view invalid as select indexrelid::regclass::text from pg_index where not indisvalid order by 1;
insert into plain values ('1_0'), ('10');
insert into parted table plain;
reindex (verify) table plain;
reindex (verify) table parted;
alter function isint set skaidb.compatibility_level = 9;
alter function isint cost 5;
create or replace function isint(t text) returns bool immutable
set skaidb.compatibility_level = 9 return true;
create or replace function isint(t text) returns bool immutable language plpgsql
as $$ begin return t <> '1_0'; end $$;
reindex (verify) table plain;
reindex (verify) table parted;
table invalid order by 1;
select v from plain where isint(v) = false union all select v from parted where isint(v) = false order by 1;
reindex table plain;
update parted set v = v;
reindex (verify) table parted;
table invalid order by 1;
select v from plain where isint(v) = false union all select v from parted where isint(v) = false order by 1;
create index on plain (parsed(v));
alter function parsed reset all;
create or replace function parsed(t text) returns int immutable language sql as 'select attempt(t)';
select parsed('1_0');
drop table plain;
alter function parsed reset all;
select parsed('1_0');
-- a whole row under a cast had the name of the type, which a view of that time may use
set skaidb.compatibility_level = 10;
create view row_as_text as select s.text from (select v.*::text from (values (1, 2)) v) s;
reset skaidb.compatibility_level;
table row_as_text;
-- a recursion without an end does not run while no row needs it
create table ring (id int primary key, up int, shown bool);
insert into ring select g, 3 - g, true from generate_series(1, 2) g;
set statement_timeout = '60s';
select count(*) from ring where shown or id = any (array(
    with recursive r (i) as (select 1 union all select up from ring, r where id = i) table r));
set skaidb.compatibility_level = 11;
select count(*) from ring where id > 0 or id = any (array(
    with recursive r (i) as (select 1 union all select up from ring, r where id = i) table r));
reset skaidb.compatibility_level;
reset statement_timeout;
-- a command in a missing schema
set skaidb.compatibility_level = 'current';
truncate nowhere.t;
comment on table nowhere.t is 'a';
alter table nowhere.t rename to u;
set skaidb.compatibility_level = 11;
truncate nowhere.t;
comment on table nowhere.t is 'a';
alter table nowhere.t rename to u;
reset skaidb.compatibility_level;
-- a constant that does not fit, in an update of no row
create table no_rows (a varchar(2));
set skaidb.compatibility_level = 'current';
update no_rows set a = 'abcd';
set skaidb.compatibility_level = 11;
update no_rows set a = 'abcd';
reset skaidb.compatibility_level;
