-- skaidb: raising the retention never brings back a sample that was replaced
create table s (k int, ts timestamptz, v text) with (series_key = 'k', chunk_interval = '400y');
insert into s select 1, make_timestamptz(y, 1, 1, 0, 0, 0, 'UTC'), 'first'
    from generate_series(2001, 2200, 20) y;
insert into s values (1, '2001-01-01 00:00+00', 'corrected');
alter table s set (retention = 1y);
select count(*) from s where ts < '2002-01-01';
vacuum s;
alter table s reset (retention);
select count(*) from s where ts < '2002-01-01' and v = 'first';
select count(*) from s where ts > '2100-01-01';
