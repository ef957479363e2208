-- Plans whose work must not grow: their answers at the edges.
create table t (id int primary key, g int, v int, s text, at timestamptz);
insert into t select i, i / 60, i * 7 % 3001, 's' || i % 500,
    timestamptz '2026-03-28 00:00+01' + i * interval '30 min'
from generate_series(1, 3000) i;
create index on t (v);
create index on t (g, v);
create index on t (at);
create table probe as select i * 37 k from generate_series(0, 85) i;
analyze t, probe;

-- Own writes hide the first rows of ranges and of groups.
create view firsts as select
    (select md5(string_agg(array(select id from t where id >= k order by id limit 3)::text, '' order by k)) from probe) a,
    (select md5(string_agg(array(select id from t where id < k order by id desc limit 2)::text, '' order by k)) from probe where k % 5 = 0) b,
    (select md5(string_agg(array(select v from t where v > k order by v limit 2)::text, '' order by k)) from probe where k % 7 = 0) c,
    (select sum((select max(v) from t where v <= k)) from probe) d,
    (select sum((select min(v) from t where g = k % 51 and v % 3 = 0)) from probe) e,
    (select sum(v) from (select distinct on (g) v from t order by g, v) s) f,
    (select sum(v) from (select max(v) v from t group by g) s) g;
begin;
delete from t where id % 100 < 17;
select * from firsts;
update t set s = 'x' where id between 500 and 1500;
select * from firsts;
delete from t where id between 1000 and 1900 or v between 100 and 1100;
select * from firsts;
update t set v = v + 1200 where id % 3 = 0;
insert into t select i, i % 51, i % 3500 from generate_series(3001, 3400) i;
insert into t select i, 3, 500 from generate_series(1400, 1402) i;
select * from firsts;
rollback;

-- A join that cannot spill has more arms than its index has room for.
create table few as select generate_series(1, 1900) k;
analyze few;
set jit = off;
do $$
declare
    found int[];
begin
    execute format('select array(select t.id from t join few on %s order by 1 limit 3)',
        (select string_agg('k = id + ' || i * 7, ' or ') from generate_series(0, 5999) i))
    into found;
    raise notice '%', found;
end $$;

-- Two local times are one instant where the clock skips. Some are no instant.
set timezone = 'Europe/Berlin';
create table local_time (ts timestamp, d date);
insert into local_time values ('2026-03-29 02:30', '2026-03-29'),
    ('2026-03-29 03:30', '2026-03-29'), (null, '5874897-12-31'),
    ('infinity', '5874897-12-30'), ('2026-03-30 01:00', null),
    ('4714-11-24 00:00 BC', '2026-04-01');
analyze local_time;
-- PostgreSQL 15 returns a row twice if these lead to its index.
set random_page_cost = 1000000;
select id from t where at in (select ts from local_time) order by 1;
select id from t where exists (select from local_time where d = at) order by 1;
reset all;

-- Actions of two foreign keys on one child.
create table person (id int primary key);
create table note (id int primary key,
    owner int references person on delete cascade,
    editor int references person on delete set null);
create table strict_note (id int primary key,
    editor int references person on delete set null check (editor is not null),
    owner int references person on delete cascade);
create table kept_note (id int primary key,
    editor int references person on delete restrict,
    owner int references person on delete cascade);
insert into person select generate_series(1, 9);
insert into note select i, i % 9 + 1, i / 9 + 1 from generate_series(0, 80) i;
insert into strict_note values (1, 2, 1);
insert into kept_note values (1, 4, 3), (2, 6, 7);
delete from person where id <= 4;
select count(*), count(editor) from note;
delete from person where id in (6, 7);

drop view firsts;
drop table t, probe, few, local_time, note, strict_note, kept_note, person;
