-- Reads every object and tests its rules. It changes nothing for good.
\set ON_ERROR_ROLLBACK on
\set QUIET on
\pset tuples_only on
\connect drawing_office
show skaidb.compatibility_level;
\connect yard_tr
select name from pier where name in ('ılıca', 'izmir') order by 1;
\connect yard
set enable_seqscan = off;
select array(select name from hull order by 1),
    array(select sister from hull where sister > 'Sea' order by 1);
select tableoid::regclass, count(*) from slip group by 1 order by 2;
select count(*) from slip where hull < 'Seal';
table widths order by 1;
select pg_get_expr(adbin, adrelid) from pg_attrdef where adrelid = 'work_order'::regclass;
set role welder;
select worker from work_order;
select hmac('a', 'b', 'md5');
set role foreman;
select hmac('a', 'b', 'md5'), cash_words(1::money);
reset role;
select conname from pg_constraint where contypid = 'mark'::regtype;
select marks('A1', 'B2');
select * from high_water;
select extversion, extconfig::regclass[] from pg_extension where extname = 'tides';
select array_sort(array[2, 1]), * from quote;
select sum(round), md5(string_agg(report, '' order by id)) from survey;
select count(*), min(batch), max(batch) from rivet;
select id from rivet where batch in ('hot', lpad('1917', 40, 'R'), lpad('1415', 40, 'R')) order by 1;
select count(*) from rivet where batch between lpad('2000', 40, 'R') and lpad('2999', 40, 'R');
select id from manual where to_tsvector('french', page) @@ to_tsquery('french', 'hélice');
select id from manual where match(page, 'hélice');
select id, hull, md5(speech) from launch order by 1;
select subenabled, subpublications from pg_subscription where subname = 'supplies';
begin;
insert into hull values ('Tern', 'sea-eagle');
insert into slip values ('Sea Urchin') returning tableoid::regclass;
insert into work_order values (9, 'welder', (0, 'tin'));
select null::mark;
insert into dock values (2, '[7,9)');
insert into coat values ('blue');
delete from paint;
insert into rivet values (0, 'hot');
insert into rivet select 0, lpad((500 * 7919 % 3001)::text, 40, 'R') returning id;
drop view high_water;
rollback;
select indexrelid::regclass from pg_index where not indisvalid;
