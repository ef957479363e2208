-- skaidb: infinite intervals. The expected output is that of PostgreSQL 17.
\pset format unaligned
\pset tuples_only on
\pset null (null)
create function try(expression text) returns text language plpgsql as $$
declare result text;
begin
  execute format('select (%s)::text', expression) into result;
  return result;
exception when others then
  return sqlstate || ' ' || sqlerrm;
end $$;
select interval ' Infinity ', interval '+infinity', interval '-infinity' year, interval(0) 'infinity', date '+infinity';
select try(format('%L::interval', t)) from unnest('{infinity ago,1 day infinity,infinity days,inf}'::text[]) t;
select try(format('%L::interval(2)', t)) from unnest('{2562047788:00:54.775807,-2562047788:00:54.775807,2562047788:00:54.77}'::text[]) t;
set intervalstyle = iso_8601;
select '{infinity,-infinity,1 day}'::interval[], to_json(interval 'infinity'), interval_send('infinity'), interval_send('-infinity');
reset intervalstyle;
create table span (id int primary key, v interval unique);
insert into span values (1, '-infinity'), (2, '-170000000 years'), (3, '0'), (4, '2 days'), (5, 'infinity');
insert into span values (6, 'infinity');
create view ends as select id, v, format('%L::interval', v) as sql from span where id in (1, 4, 5);
select a.v, b.v, try(a.sql || '+' || b.sql), try(a.sql || '-' || b.sql), a.v < b.v from ends a, ends b order by a.id, b.id;
select v, f, try(format('%s * %L::float8', sql, f)), try(format('%s / %L::float8', sql, f))
from ends, unnest('{0,-2,inf,nan}'::float8[]) f order by id, f;
select try($$interval '0' * 'inf'::float8$$);
select v, t, try(format('%L::timestamp + %s', t, sql)), try(format('%L::timestamptz - %s', t, sql)), try(format('%L::date + %s', t, sql))
from ends, unnest('{-infinity,2024-01-01,infinity}'::date[]) t order by id, t;
select a, b, try(format('%L::timestamp - %L', a, b)), try(format('age(%L::timestamptz, %L)', a, b))
from unnest('{-infinity,2024-01-01,infinity}'::date[]) a, unnest('{-infinity,infinity}'::date[]) b order by a, b;
select -v, isfinite(v), justify_days(v), justify_hours(v), justify_interval(v), date_trunc('hour', v), to_char(v, 'DD') from ends order by id;
select u, try(format('extract(%s from interval %L)', u, 'infinity')), try(format('date_part(%L, interval %L)', u, '-infinity'))
from unnest('{second,minute,hour,day,month,quarter,year,millennium,epoch,dow}'::text[]) u;
select try(format(e, $$interval 'infinity'$$)) from unnest(array['%s::time', 'localtime + %s', 'localtime - %s', 'current_time + %s',
  'current_time - %s', 'now() at time zone %s', 'date_bin(%s, now(), now())', 'select count(*) from generate_series(now(), now(), %s)']) e;
-- Keys and indexes
set enable_seqscan = off;
select id from span where v = 'infinity';
select id from span where v > '-infinity' and v < 'infinity' order by v desc;
reset enable_seqscan;
create table keyed (v interval primary key);
insert into keyed select v from span;
select v from keyed order by v desc;
create extension btree_gist;
create index on keyed using gist (v);
select v from keyed where v >= '1 day' order by v;
update span set v = timestamp 'infinity' - timestamp '2024-01-01' + v where id = 5 returning v;
create table stay (id int primary key, since timestamp, until timestamp, length interval);
create index on stay ((until - since));
insert into stay values (1, '2024-01-01', 'infinity'), (2, '2024-01-01', '2024-01-02');
update stay set length = until - since where id = 1;
select id, length from stay where until - since > '1 year';
-- Aggregates and frames
select min(v), max(v), sum(v) filter (where id > 1), avg(v) filter (where id < 5), sum(v) filter (where id in (3, 4)) from span;
select try('select sum(v) from span'), try('select avg(v) from span');
select sum(v) over w, avg(v) over w from span where id <> 2 window w as (order by id rows 1 preceding) order by id;
select array_agg(id) over (order by v range between 'infinity' preceding and '1 day' following),
  array_agg(id) over (order by v range between 'infinity' following and 'infinity' following),
  array_agg(id) over (order by v desc range between 'infinity' preceding and 'infinity' preceding) from span order by id;
select t, count(*) over (order by t range between 'infinity' preceding and 'infinity' preceding),
  count(*) over (order by t::timestamptz range between current row and 'infinity' following)
from unnest('{-infinity,2024-01-01,infinity}'::date[]) t order by t;
select count(*) over (order by t range 'infinity' preceding), count(*) over (order by t::timetz range between current row and 'infinity' following)
from unnest('{01:00,23:00}'::time[]) t order by t;
select try($$select count(*) over (order by v range '-infinity' preceding) from span$$);
