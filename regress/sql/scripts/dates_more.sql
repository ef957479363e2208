-- timetz, OVERLAPS, date_bin, labelled input and the patterns of to_char and its inverses.
set time zone 'America/New_York';
create table tz (t timetz primary key, p time(2) with time zone, n int);
create index on tz (p desc);
insert into tz values ('12:00+02', '01:02:03.456-08', 1), ('10:00+00', '24:00+15:59', 2),
    ('04:05 PST', 'allballs', 3), ('2003-07-07 15:36 Europe/Paris', '040506.789+08', 4);
insert into tz values ('12:00:00+02:00', null, 5);
select * from tz order by t;
select n from tz where t > '12:00+02' order by n;
select n from tz where p = '01:02:03.46-08';
select timetz '15:36 America/New_York';
select timetz '25:00 PDT';
select timetz '12:00+16';
select t + interval '15 hours', t - interval '1 day 13 hours', date '2024-01-01' + t, t::time,
    t at time zone 'UTC', t at time zone interval '5:30' from tz order by t;
select extract(timezone from t), extract(epoch from t), date_part('hour', t) from tz order by t;
select extract(day from timetz '12:00+02');
select timestamptz '2024-07-01 12:00+00'::timetz, '12:00+03'::text::timetz, current_time is not null;
select (date '2001-02-16', date '2001-12-21') overlaps (date '2001-10-30', date '2002-10-30'),
    (time '01:00', interval '1 hour') overlaps (time '02:00', interval '1 hour'),
    (time '01:00', null::time) overlaps (time '03:00', time '00:30'),
    (time '01:00', null::time) overlaps (time '02:00', time '03:00'),
    (timetz '01:00+00', timetz '01:00+00') overlaps (timetz '01:00+00', timetz '01:00+00');
select date_bin('15 min', timestamp '2020-02-11 15:44:17', '2001-01-01 00:02:30'),
    date_bin('7 days', timestamptz '1990-02-11 15:44:17', '2001-01-01');
select date_bin('1 month', timestamp '2020-02-11', '2001-01-01');
select date_bin('0', timestamp '2020-02-11', '2001-01-01');
select date_trunc('hour', timestamptz '2024-11-03 05:30+00'), date_trunc('hour', timestamptz '2024-11-03 06:30+00');
select timestamptz 'y2010m03d04h05mm06s07.5+01', timestamptz 'J2455000-03';
select make_timestamptz(2020, 1, 2, 3, 4, 5, '+2'), make_timestamptz(2020, 1, 2, 3, 4, 5, 'UTC+2');
select make_timestamptz(2020, 1, 2, 3, 4, 5, '3');
select interval '2 millenniums', interval 'P1.5e2D', justify_interval('2147483647 days 48 hours');
set intervalstyle = sql_standard;
select interval '-3 hours 20 min';
reset intervalstyle;
select p, to_timestamp(t, p) from (values ('2,024th IX 05', 'Y,YYYth FMRM DD'), ('202410', 'YYYYWW'),
    ('24107', 'IYIWID'), ('2024366', 'YYYYDDD'), ('2021 100', 'IYYY IDDD'), ('2 7 20 99', 'W MM CC YY'),
    ('2024-01-02 03:04:05.6789', 'YYYY-MM-DD HH24:MI:SS.FF2'), ('2024 -05 30', 'YYYY TZH TZM'),
    ('2024   MAR', 'YYYY MON'), ('2024x03', 'FXYYYY MM'), ('2024y03m', 'YYYY"y"MM"m"'),
    ('2024 3.04 p.m.', 'YYYY HH.MI a.m.'), ('2460000 3661', 'J SSSS'), ('3 BC', 'CC AD')) v(t, p) order by p collate "C";
select to_date('2024107', 'YYYYIWID');
select to_date('20241', 'YYYYMMDD');
select to_date('2024 03 Jan', 'YYYY MM Mon');
select to_date('2023 366', 'YYYY DDD');
select to_date('2024 99999999999', 'YYYY MM');
select to_date('100', 'DDD');
select to_char(date '2024-03-05', 'TMMonth|Month|Y,YYYth|FXDD\"\D'), to_char(interval '-14 months', 'RM');
select to_char(12.45, '99V9'), to_char(12, '99V999'), to_char(1.2345e-400, '9.99EEEE'),
    to_char('NaN'::numeric, '9.9EEEE'), to_char('Infinity'::float8, '999999999.9'), to_char(7, 'FM9.');
select to_number('1245', '99V99'), to_number('1 2 . 5-', '9 9 . 9S'), to_number('<12>', '99PR'),
    to_number('$1,234.567', 'L9,999.99'), to_number('21st', '99th');
select round(4.5e3000, -3000) = 5e3000, trunc(1e-3000, 5000) = 1e-3000;
-- int4 and oid share their bits.
create table o (k oid primary key, i int);
insert into o values (-1, 4294967294::oid), ((-3)::int2, 1);
select k, i, k::int as ki, i::oid as io from o order by k;
select k from o where k::int = -1;
select k from o where k::int < 0 order by k;
