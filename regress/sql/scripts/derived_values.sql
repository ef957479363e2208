-- Domains and collations of results, volatile operands, and disputed characters.
\pset format unaligned
\pset tuples_only on
\set VERBOSITY sqlstate
create domain d as int check (value > 0);
create table t (id int primary key, a d, b int);
insert into t values (1, 1, 2);
select pg_typeof(array[a]), pg_typeof(array[a, b]), pg_typeof(array(select a from t)),
  pg_typeof((array[a])[1]), pg_typeof(array[a] || a), pg_typeof(array[a] || 1),
  pg_typeof(unnest(array[a])), pg_typeof(array[a]::int[]) from t;
select pg_typeof(coalesce(a, a)), pg_typeof(coalesce(a, 1)), pg_typeof((select a)),
  pg_typeof(case when b > 0 then a else a end), pg_typeof(case when b > 0 then a end),
  pg_typeof(lag(a) over ()), pg_typeof(('(1,1,1)'::t).a) from t;
select pg_typeof(array_agg(a)), pg_typeof(max(a)) from t;
select pg_typeof(a) from (select a from t union select a from t) s;
select pg_typeof(x) from (values (1::d), (0)) v (x);
create table copied as select array[a] x from t;
insert into copied values ('{0}');

select x < 'B' from json_to_record('{"x": "a"}') r (x text collate "en-x-icu");
select * from json_to_record('{}') r (x int collate "C");
create type named as (x text collate "en-x-icu");
select x < 'B' from json_populate_record(null::named, '{"x": "a"}');

create sequence s;
select nextval('s') between 1 and 1, nextval('s') in (a, b), currval('s') from t;
select lag(g, 1, nextval('s')::int) over (partition by g / 3 order by g)
  from generate_series(1, 5) g order by g;
select first_value(nextval('s') + 100 * sum(g)) over (order by g)
  from generate_series(1, 3) g group by g order by g;
select (select lead(0, 1, (g + 0 * random())::int) over ()) from generate_series(1, 2) g;

select ascii(convert_from('\xa145', 'BIG5')), ascii(convert_from('\xa3a7', 'EUC_CN')),
  ascii(convert_from('\xa1ea', 'EUC_TW')), ascii(convert_from('\xa8bc', 'GB18030'));
select convert_to(U&'\2116', 'SJIS'), convert_to(U&'\4e28', 'EUC_JP'),
  convert_to(U&'\1e3f', 'GB18030'), convert_to(U&'\ff0f', 'BIG5');

-- A materialized view depends on the key that it groups by.
create materialized view grouped as select * from t group by id;
create view above as select t.* from t, grouped group by t.id;
create materialized view top as select t.* from t, above group by t.id;
alter table t drop constraint t_pkey;
alter table t drop constraint t_pkey cascade;
select to_regclass('grouped'), to_regclass('above'), to_regclass('top');

-- A standard body keeps writing to the same columns.
create table w (x int, y int, z int);
create procedure p() begin atomic insert into w values (1, 2); update w set y = w.x + 10; end;
alter table w drop x;
alter table w drop z;
alter table w rename x to z;
alter table w rename y to x;
alter table w rename to renamed;
call p();
table renamed;
