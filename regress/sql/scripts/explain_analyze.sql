-- skaidb
-- EXPLAIN ANALYZE: the rows of steps that run at the nodes, times, triggers, and the fields of JSON.
create table shop (id int primary key, town text);
insert into shop select g, 't' || g % 3 from generate_series(1, 40) g;
create table sale (id int primary key, shop int, n int, note text);
insert into sale select g, g % 50, g % 10, 'n' || g from generate_series(1, 3000) g;
create index on sale (shop, note);
create table basket (id int primary key, n int) with (sharding = 'hash');
create table line (basket int, no int, n int, primary key (basket, no)) with (sharding = 'hash', distribute_by = 'basket');
insert into basket select g, g % 4 from generate_series(1, 1000) g;
insert into line select g, no, no from generate_series(1, 1000) g, generate_series(1, 3) no;
create table part (id int primary key, n int) partition by range (id);
create table part1 partition of part for values from (1) to (1001);
create table part2 partition of part default;
insert into part select g, g % 10 from generate_series(1, 3000) g;
create table heat (site int, ts timestamptz, deg float8) with (series_key = 'site');
insert into heat select g % 2, timestamptz '2020-01-01' + g * interval '1 s', g % 10 from generate_series(1, 3000) g;
vacuum analyze;
create function plan(query text, options text default '') returns jsonb language plpgsql as $$
declare
    plan json;
begin
    execute 'explain (analyze, format json' || options || ') ' || query into plan;
    return plan -> 0;
end $$;
-- The number of partial aggregates depends on the number of nodes.
create function counts(query text) returns table (step text, rows text, loops text, removed text) language sql as $$
    select s ->> 'Description', s ->> 'Actual Rows', s ->> 'Actual Loops', s ->> 'Rows Removed by Filter'
    from jsonb_path_query(plan(query), 'strict $.** ? (exists (@."Node Type"))') s
    where s ->> 'Node Type' !~ '^Partial' order by 1 $$;
create function lines(statement text) returns setof text language plpgsql as $$
declare
    line text;
begin
    for line in execute statement loop
        return next regexp_replace(line, '\d+\.\d{3}', 'T', 'g');
    end loop;
end $$;
\pset format unaligned
\pset tuples_only on
-- The second scan of a table may come from the scan cache.
select * from counts('select count(*) from sale where n < 3');
select * from counts('select count(*) from sale where n < 3');
select * from counts('select sum(id) from sale where n < 3');
select * from counts($$select n, sum(id) from sale where note like '%5' or n < 3 group by n having sum(id) > 449000$$);
select * from counts('select * from sale where n = 1 order by note limit 5');
select * from counts('select * from sale where n = 1 and random() < 2 and id % 20 = 1');
select * from counts('select * from sale where id in (1, 2, 3, 9999) and n > 1');
select * from counts($$select n from sale where shop = 7 and note like '%57'$$);
select * from counts('select town, sum(n * shop.id) from sale join shop on shop.id = sale.shop where n < 5 group by 1');
select * from counts('select sum(l.n + b.n) from basket b join line l on l.basket = b.id where b.n = 1 and l.no > b.n');
select * from counts('select n, sum(id) from part where n < 2 group by n');
select * from counts('select sum(deg) from heat where deg < 3');
select * from counts('select count(*) from heat where site + 0 = 1');
begin;
delete from sale where id = 1;
insert into sale values (3001, 1, 1), (3002, 1, 2), (3003, 1, 9);
select * from counts('select sum(id) from sale where n < 3');
rollback;
create temp table own as select generate_series(1, 10) as n;
select * from counts('select * from own where n < 3');
set skaidb.repartition = always;
select * from counts('select a.note, b.note from sale a join sale b on a.note = b.note where a.n < 3');
reset skaidb.repartition;
-- Rows and times are means of one loop.
select * from counts('with recursive r (i) as (select 1 union all select i + 1 from r where i < 10) select * from r');
select lines('explain (analyze, costs off) select * from generate_series(1, 9) g where g % 3 = 0');
select lines('explain (analyze, costs off, timing off, summary off) select * from shop limit 0');
select lines('explain (costs off, summary) select 1');
select lines('explain (analyze, costs off, timing off, serialize) select 1');
-- A step has the time of its outputs. A subquery that the planner runs counts as execution.
select (p #> '{Plan,Actual Total Time}')::float8 >= 20, (p -> 'Execution Time')::float8 >= 20, p ? 'Planning Time'
from plan('select pg_sleep(0.02)') p;
select (p #> '{Plan,Actual Startup Time}')::float8 + 20 <= (p #> '{Plan,Actual Total Time}')::float8
from plan('select pg_sleep((g - 1) * 0.021) from generate_series(1, 2) g') p;
create function slow() returns int stable language plpgsql as 'begin perform pg_sleep(0.02); return 1; end';
select (p -> 'Execution Time')::float8 >= 20 from plan('select * from shop where id = (select slow() + id - 1 from basket where id = 1)') p;
select (s -> 'Round Trips')::int > 0, (s -> 'Remote Wait Time')::float8 between 0.001 and (s -> 'Actual Total Time')::float8
from jsonb_extract_path(plan('select * from shop'), 'Plan') s;
-- Triggers
create table audit (id int primary key);
create function note() returns trigger language plpgsql as 'begin insert into audit values (new.id); return null; end';
create function pass() returns trigger language plpgsql as 'begin return new; end';
create trigger noted after insert on shop for each row execute function note();
create trigger odd before insert on shop for each row when (new.id % 2 = 1) execute function pass();
create trigger once before insert on shop execute function pass();
select lines('explain (analyze, costs off) insert into shop select generate_series(101, 200)');
select jsonb_pretty(plan('insert into shop values (202)', ', timing off') -> 'Triggers');
-- JSON
explain (analyze, verbose, costs off, timing off, summary off, format json)
with w as materialized (select g from generate_series(1, 2) g)
select town, count(*) from w left join shop s on s.id = g group by 1 order by 2 desc, 1;
select plan('delete from shop where id = 1', ', costs off, timing off') -> 'Plan' #- '{Plans}';
-- No object repeats a member.
create function json_plan(query text) returns json language plpgsql as $$
declare
    plan json;
begin
    execute 'explain (costs off, format json) ' || query into plan;
    assert plan is json with unique keys, plan;
    return plan -> 0 -> 'Plan';
end $$;
select json_plan('select count(*) from sale group by rollup (n, shop)') -> 'Grouping Sets';
set enable_hashagg = off;
select json_plan('select count(*) from sale group by rollup (n, shop)')::jsonb -> 'Grouping Sets';
reset enable_hashagg;
select json_plan('select count(*) from sale group by grouping sets ((), ())')::jsonb -> 'Grouping Sets';
select lines('explain (costs off) select count(*) from own group by rollup (n)');
-- Each SubPlan that a line names is printed: one whose keys were hashed, and one that no row needed.
select lines('explain (analyze, costs off, timing off, summary off)
select from sale where not exists (select from shop where shop.id = sale.shop) for update');
select lines('explain (analyze, costs off, timing off, summary off)
select from shop where length(town) > 9 and exists (select from sale where sale.n > shop.id) for update');
-- A literal names no SubPlan, and a quote in a column's name hides none.
select lines($$explain (analyze, costs off, timing off, summary off)
select (select max(n) from sale where sale.n > shop.id) from shop where town = 'it''s (SubPlan 1)' for update$$);
create table quoted (id int primary key, "it's" text);
select lines($$explain (analyze, costs off, timing off, summary off)
select from quoted where "it's" is null and exists (select from sale where sale.n > quoted.id or "it's" = 'x')
for update$$);
