-- skaidb: an expression raises no error for a row that a join removes. In PostgreSQL that depends on the plan.
create table attr (id int primary key, name text, kind text);
insert into attr select g, 'a' || g, case when g <= 10 then 'number' else 'word' end from generate_series(1, 12) g;
create table fact (id int primary key, attr int, value text) with (sharding = 'hash');
create index on fact (attr);
insert into fact select g, 1 + g % 12, case when g % 12 < 10 then (g % 50)::text else 'w' || g % 7 end from generate_series(1, 2400) g;
create table thing (id int primary key, size int) with (sharding = 'hash');
insert into thing select g, g % 25 from generate_series(1, 2400) g where g % 12 < 10;
analyze attr, fact, thing;
create function number(t text) returns int stable language plpgsql as $$
begin
  if t like 'w%' then raise 'no number'; end if;
  return t::int;
end $$;

-- Returns the different answers or SQLSTATEs of a query under several settings.
create function answers(query text) returns text language plpgsql as $$
declare
  found text[];
  answer text;
  setting text;
begin
  foreach setting in array '{enable_material,enable_nestloop,enable_hashjoin}'::text[] loop
    perform set_config(setting, 'off', true);
    begin
      execute 'select count(*) || '' '' || sum(x) from (' || query || ' offset 0) s (x)' into answer;
    exception when others then
      answer := sqlstate;
    end;
    perform set_config(setting, 'on', true);
    found := found || answer;
  end loop;
  return (select string_agg(distinct a, ', ') from unnest(found) a);
end $$;

create table shape (name text primary key, query text);
insert into shape values
  ('inner', 'select f.id from attr a join fact f on f.attr = a.id where KIND and value::int > 40'),
  ('or', 'select f.id from attr a join fact f on f.attr = a.id where KIND and (value::int in (1, 2) or f.id < 9)'),
  ('function', 'select f.id from attr a join fact f on f.attr = a.id where KIND and f.id < 99 and number(value) > 40'),
  ('scalar', 'select f.id from attr a join fact f on f.attr = a.id where KIND and value::int > (select max(id) from attr)'),
  ('list', 'select f.id from attr a join fact f on f.attr = a.id where KIND and value::int in (select id from attr)'),
  ('correlated', 'select f.id from attr a join fact f on f.attr = a.id where KIND and value::int > (select max(id) from attr where id < f.attr)'),
  ('nested', 'select f.id from attr a left join (fact f join attr b on b.id = f.attr and value::int > 48) on b.name = a.name where a.KIND'),
  ('grouped', 'select count(*) from attr a join fact f on f.attr = a.id where KIND and value::int > 4 group by name'),
  ('ordered', 'select f.id from attr a join fact f on f.attr = a.id where KIND and value::int > 40 order by f.id limit 5'),
  ('extreme', 'select max(f.id) from attr a join fact f on f.attr = a.id where KIND and value::int > 40'),
  ('union', 'select f.id from attr a join (table fact union all table fact) f on f.attr = a.id where KIND and value::int > 40'),
  ('left', 'select f.id from attr a left join fact f on f.attr = a.id and value::int > 48 where KIND'),
  ('semi', 'select id from attr a where KIND and exists (select from fact where attr = a.id and value::int > 48)'),
  ('anti', 'select id from attr a where KIND and not exists (select from fact where attr = a.id and value::int > 48)'),
  ('by semi', 'select id from fact f where value::int > 40 and exists (select from attr where id = f.attr and KIND)'),
  ('by anti', 'select id from fact f where value::int > 40 and not exists (select from attr where id = f.attr and not KIND)'),
  ('far semi', 'select f.id from attr a join fact f on f.attr = a.id where KIND and exists (select from fact where id = f.id and value::int = 7)'),
  ('far anti', 'select f.id from attr a join fact f on f.attr = a.id where KIND and not exists (select from fact where id = f.id and value::int > 0)'),
  ('pair', 'select f.id from attr a join fact f on f.attr = a.id join fact g on g.id = f.id + 1 and f.value::int < g.attr where KIND'),
  ('key', 'select f.id from attr a join fact f on f.attr = a.id join thing t on t.id = value::int where KIND and size = 3'),
  ('second key', 'select f.id from attr a join fact f on f.attr = a.id and value::int = length(name) + 1 where KIND'),
  ('lateral', 'select g from attr a join fact f on f.attr = a.id, generate_series(49, value::int) g where KIND and f.id < 200');
-- The second answer is for a join that keeps the words, which must fail.
select name, answers(replace(query, 'KIND', 'kind = ''number''')), answers(replace(query, 'KIND', 'kind > ''''')) as with_words
  from shape order by name;

-- A relation that cannot defer its errors is read by a lookup.
alter function number volatile;
select count(*) from attr a join fact f on f.attr = a.id where kind = 'number' and number(value) > 40;
select sum(n) from attr a join (select attr, sum(value::int) n from fact group by 1) f on f.attr = a.id where kind = 'number';
select sum(n) from attr a left join (select attr, value::int n from fact) f on f.attr = a.id where kind = 'number';
select count(*) from attr a join (select distinct attr from fact where value::int > 48) f on f.attr = a.id where kind = 'number';
-- The nodes still filter, and the last join tests the condition again.
explain (costs off) select f.id from attr a join fact f on f.attr = a.id where kind = 'number' and value::int > 47;
-- An inlined WITH query still hides the rows that it removes, and a long chain is not expanded.
explain (costs off) with f as not materialized (table fact) select from f a, f b where a.id = 1 and b.id = 2;
with f as not materialized (select value::int as n from fact where attr = any (select id from attr where kind = 'number' and id = attr offset 0))
  select (select count(*) from f where n = 7), (select count(*) from f where n > 40);
with f as not materialized (table fact) select count(*) from f where value::int = 7 and attr = 11 and id < 12 and exists (table f);
select answers('with c0 as (select 1 as n)' || string_agg(format(', c%s as not materialized (table c%s union table c%2$s)', g, g - 1), '')
  || ' table c24') from generate_series(1, 24) g;
-- Co-located joins.
explain (costs off) select count(*) from fact f join thing t using (id) where value::int = 7;
select count(*) from fact f join thing t using (id) where value::int = 7;
select answers('select count(*) from fact f join fact g using (id) where f.value::int = 7');
-- Partitions, own writes, row locks and changes.
create table part (like fact) partition by range (id);
create table part1 partition of part for values from (1) to (100);
create table part2 partition of part default;
begin;
insert into part select * from fact where id < 200;
select count(*) from part join thing using (id) where value::int > 40;
select id from fact join thing using (id) where value::int = 7 and id < 200 order by id for update;
with changed as (update thing t set size = 0 from fact f where f.id = t.id and value::int = 7 returning 1) select count(*) from changed;
commit;
select count(*) from part join thing using (id) where value::int > 40;
-- A policy still comes first, so a hidden row raises no error.
create role join_errors_reader;
grant select on attr, fact to join_errors_reader;
alter table fact enable row level security;
create policy visible on fact using (attr <> 12);
set role join_errors_reader;
select n, answers('select f.id from attr a join fact f on f.attr = a.id where value::int > 40 and name <> ''a' || n || '''')
  from generate_series(11, 12) n;
reset role;
drop table attr, fact;
drop role join_errors_reader;

-- A co-located join takes the session's time zone and compatibility level to the nodes.
reset all;
create table stamped (id int primary key, at timestamptz, code text) with (sharding = 'hash');
create table wanted (id int primary key, hour int) with (sharding = 'hash');
insert into stamped select g, '2024-01-01 00:00+00', '1_0' from generate_series(1, 2400) g;
insert into wanted select g, g % 10 + 1 from generate_series(1, 2400) g;
analyze stamped, wanted;
set timezone = 'Asia/Tokyo';
explain (costs off) select count(*) from stamped join wanted using (id) where extract(hour from at) >= hour;
select count(*) from stamped join wanted using (id) where extract(hour from at) >= hour;
select count(*) from stamped join wanted using (id) where code::int = hour;
set skaidb.compatibility_level = 9;
select count(*) from stamped join wanted using (id) where code::int = hour;
