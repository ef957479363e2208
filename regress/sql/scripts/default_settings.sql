-- The literals of a default are read with the settings of its creator.
set datestyle = 'iso, dmy';
set timezone = 'Asia/Tokyo';
set intervalstyle = 'sql_standard';
create type ds_pair as (d date, f float8);
create domain ds_day as date default '01/02/2020';
create domain ds_later as date;
alter domain ds_later set default '03/04/2020';
create table ds (id int, d date default '01/02/2020', e date default date '01/02/2020' + 1,
  z timestamptz(0) default '01/02/2020 10:00', tz timetz default '10:00',
  i interval default '-1 2:00:00', m interval default interval '1:30' minute to second,
  a date[] default '{01/02/2020}', b date[] default array['01/02/2020']::date[],
  r daterange default '[01/02/2020,01/03/2020)', p ds_pair default '(01/02/2020,0.1)',
  q ds_pair default row('01/02/2020', 1), x ds_day, y ds_later,
  c date default coalesce(null::date, '01/02/2020'), t text default '01/02/2020',
  late date default '01/02/2020'::text::date);
create table ds_now (id int, fixed timestamptz default 'now', moving timestamptz default now());
set datestyle = 'iso, mdy';
set timezone = 'UTC';
set intervalstyle = 'postgres';
insert into ds (id) values (1) returning *;
update ds set d = default, z = default returning d, z;
insert into ds_now (id) values (1);
insert into ds_now (id) values (2);
select count(distinct fixed), count(distinct moving) from ds_now;
set intervalstyle = 'postgres';
create table ds_signs (i interval default '-1 2:00:00');
set intervalstyle = 'sql_standard';
insert into ds_signs default values returning extract(epoch from i);
drop table ds, ds_now, ds_signs;
drop domain ds_day, ds_later;
drop type ds_pair;
