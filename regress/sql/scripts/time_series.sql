-- skaidb: time-series tables, their syntax and their aggregates
set timezone = 'UTC';
set datestyle = 'ISO';
set intervalstyle = 'postgres';

-- Durations
select 15m, 1h30m, -2d, 1.5w, 500ms, 7us, 1y, 2 * 10s as twice;
select '15m' as text, 15 m, 1 "2d";
select 15x;
select 15M;
comment on schema public is 15m;
do $$ declare t date := '2024-01-01'; begin raise notice '%', t + 36h; end $$;

-- time_bucket
select w, time_bucket(w, timestamptz '2024-05-17 10:47:13.5+00')
  from unnest(array[500ms, 15m, 1h, 1d, 1w, '1 month', '3 months', 1y]) w order by w;
select time_bucket(1h, timestamp '1969-12-31 23:59:59'), time_bucket(1h, timestamp 'infinity'),
       time_bucket(1d, timestamp '2024-05-17 03:00', timestamp '2000-01-01 06:00'),
       time_bucket(1h, null::timestamp), time_bucket('1 month', timestamp '0044-03-15 BC');
select time_bucket(0s, now());
select time_bucket('-1 month', now());
select time_bucket('1 month 1 day', now());
select time_bucket('300000 years', timestamp '1990-01-01');

-- An open table: a column keeps the type of its first value, and numbers are float8.
create timeseries table power (series key (site, meter), retention 200y, ooo 10m);
select count(*) from power;
insert into power (site, meter, ts, joules) values
  ('a', 1, 1700000000000, 10), ('a', 1, 1700000010000, 25.5), ('a', 1, 1700000020000, 4),
  ('a', 2, 1700000000000, 5), ('a', 2, 1700000030000, 8), ('b', 1, 1700000005000, 1);
insert into power (site, meter, ts, state) values ('b', '1', '2023-11-14 22:14:00+00', 'off');
insert into power (site, meter, ts, joules) values ('b', 1, 1700000050000, 'many');
insert into power (site, meter, volts) values ('b', 1, 230);
insert into power (site, ts, volts) values ('b', now(), 230);
insert into power (site, meter, ts, volts) values ('b', 1, 0, 1), ('b', 1, null, 2);
insert into power (site, meter, ts, volts) values ('b', 1, 0, 1), ('b', 1, 1, 'high');
insert into power (site, meter, ts) select 'b', 1, null;
insert into power (site, meter, ts) values (null, 1, 0);
insert into power (site, meter, ts) values ('b', 1, 1.5);
insert into power (site, meter, ts) values ('b', 1, 9223372036854775807);
describe power;
select * from power order by site, meter, ts;
select site, first(joules), last(joules), last(state), rate(joules), increase(joules), delta(joules)
  from power group by site order by site;
select site, meter, increase(joules) from power group by rollup (site, meter) order by site, meter;
select time_bucket(20s, ts) as b, increase(joules), delta(joules) filter (where meter = 1)
  from power group by b order by b;
select rate(joules), first(joules), last(unwritten) from power where site = 'none';
select p.meter, increase(p.joules) from power p join (values (1), (2), (2)) v (m) on m = p.meter
  group by 1 order by 1;
select increase(joules, ts, site, meter) from (select * from power order by joules) p;
select ts, last(joules) over (order by ts) from power where site = 'a' and meter = 1 order by ts;
select rate(joules) over () from power;
select rate(distinct joules) from power;
select rate(state) from power;
select rate(joules) from (select * from power) p;
select rate(a.joules + b.joules) from power a, power b;

-- A declared table. A sample replaces the one of the same series and time.
create table heat (site text, ts timestamptz, deg float8 check (deg > -274))
  with (series_key = 'site', retention = 200y, chunk_interval = '1 hour');
copy heat from stdin;
x	0	1
x	1000	2
x	2024-01-01 00:00+00	3
y	-1000	4
\.
copy heat from stdin;
z	5	1
z	\N	2
\.
copy heat from stdin;
z	99999999999999999	1
\.
insert into heat select 'x', 1000, 20 returning *;
insert into heat values ('x', 0, 10) on conflict do nothing;
insert into heat values ('x', 0, -300);
select * from heat order by site, ts;
explain (costs off) select time_bucket(1h, ts), avg(deg), rate(deg), last(deg) from heat group by 1;
create view hourly as select time_bucket(1h, ts) as hour, delta(deg), first(deg) from heat group by 1;
select pg_get_viewdef('hourly');
select * from hourly order by hour;
drop view hourly;

-- The ways to name the key and the time
create timeseries table if not exists heat (series key (a));
create time series table t1 (at timestamp, series key ("K"), "K" int, retention interval, ooo '1 hour');
create timeseries table t2 (k int, a timestamp, b timestamp, series key (k)) with (time_column = b);
create table t3 (k int, ts timestamptz, primary key (k, ts)) with (series_key = (k), ooo = 1500ms);
create table t4 (like t3 including all);
insert into t1 values (86400000, 1) returning *;
select relname, reloptions from pg_class where relname ~ '^t[1-4]$' order by 1;
select name, kind, primary_key, series_key, retention from skaidb.tables order by name;
select name, kind, series_key, retention from skaidb.placements where name = 'power';
drop table t1, t2, t3, t4;

create timeseries table bad (retention 1d);
create timeseries table bad (series key ());
create timeseries table bad (series key (a), series key (b));
create timeseries table bad (series key (a), retention 90);
create timeseries table bad (series key (a),);
create timeseries table bad (series key (a, a));
create timeseries table bad (series key (ts));
create timeseries table bad (series key (a), retention 1d) with (retention = 2d);
create timeseries table bad (series key (a)) with (retention = 90);
create timeseries table bad (series key (a)) with (retention = '-1 day');
create timeseries table bad (series key (a)) with (chunk_interval = 0);
create timeseries table bad (series key (a)) with (distribute_by = a);
create temp timeseries table bad (series key (a));
create timeseries table bad (series key (a), a int);
create timeseries table bad (series key (a), a int, ts bigint);
create timeseries table bad (series key (b), a int, ts timestamp);
create timeseries table bad (series key (a), a json, ts timestamp);
create timeseries table bad (series key (a), a int primary key, ts timestamp);
create timeseries table bad (series key (a), a int, ts timestamp unique);
create table bad with (series_key = site) as select * from heat;
create table bad (a int) with (retention = 1d);

-- Other tables: two arguments, and the same words as names
create table plain (id int primary key, first text, rate int, at date);
insert into plain values (1, 'b', 5, '2024-01-02'), (2, 'a', 9, '2024-01-02'), (3, null, 2, '2024-01-01');
select first(first, at), last(first, at), first(rate, at), last(array[rate], id), delta(rate, id * 1d + at, 0)
  from plain;
select first(p), rate(p) from plain p order by id;
select first(rate) from plain;
create domain delta as int;
select delta(5);
drop domain delta;

-- Refusals
update heat set deg = 0;
delete from heat;
with d as (delete from heat returning *) select * from d;
merge into heat using plain on false when not matched then do nothing;
insert into heat values ('x', 0, 1) on conflict (site, ts) do update set deg = 2;
select * from (select * from heat) h for share;
create index on heat (deg);
alter table heat add unique (deg);
alter table heat add n int references plain;
create table bad (s text, t timestamptz, foreign key (s, t) references heat);
alter table heat drop constraint heat_pkey;
alter table heat drop site;
alter table heat alter deg type numeric;
alter table heat alter ts type timestamp;
alter table heat alter ts drop not null;
alter table heat add r float8 default random();
alter table heat set (series_key = deg);
alter table heat reset (chunk_interval);
alter table heat reset (distribute_by);
alter table plain set (retention = 1d);

-- BEGIN ATOMIC refuses samples and commits the rest; a plain BEGIN takes them.
begin atomic;
insert into plain (id) values (4);
insert into heat values ('t', 0, 0);
with i as (insert into power (site, meter, ts, fresh) values ('t', 1, 0, 1)) select 1;
select count(*) from heat;
commit;
begin;
insert into heat values ('x', 500, 0.5);
select increase(deg) from heat;
commit;
select (select count(*) from plain) as plain, (select count(*) from heat) as heat;

-- Changes that work
alter table heat add unit text default 'C', add note text;
alter table heat rename ts to at;
alter table heat rename site to place;
alter table heat alter deg set not null, add check (deg < 100), drop note;
alter table heat set (retention = 100y, ooo = 1h, fillfactor = 50);
alter table heat reset (ooo);
alter table heat set (retention = 'soon');
select reloptions from pg_class where relname = 'heat';
insert into heat values ('y', 0, 7);
select place, last(deg), last(unit) from heat group by 1 order by 1;
truncate heat;
select count(*), (select kind from skaidb.tables where name = 'heat') from heat;
drop table heat, power, plain;
