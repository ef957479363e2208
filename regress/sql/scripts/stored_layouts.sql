-- Row types gain and lose fields while tables store their values.
create type pt as (x int, y int);
create type site as (name text, at pt, ways pt[]);
create table places (id int primary key, n int, p pt, s site, ps pt[]);
create table copy_before as table places;
insert into places values
    (1, 0, '(1,2)', row('a', '(3,4)', '{"(5,6)",null}'), '{"(7,8)"}'),
    (2, 0, '(1,)', row('b', null, null), '{}'),
    (3, 0, null, null, null);
analyze places;

-- New fields are NULL in old values, which equal new ones.
alter type pt add attribute z text;
insert into places values
    (4, 0, '(1,2,)', row('a', '(3,4,)', '{"(5,6,)",null}'), '{"(7,8,)"}'),
    (5, 0, '(1,2,up)', row('a', '(3,4,up)', '{"(5,6,up)"}'), '{"(7,8,up)"}');
prepare look as select id, p, s, ps from places order by id;
execute look;
select p, count(*) from places group by p order by p;
select s, count(*) from places group by s order by s;
select count(distinct ps) from places;
select id from places where p = '(1,2,)'::pt order by id;
select id from places where (s).at = '(3,4,)'::pt order by id;
select id from places where '(7,8,)'::pt = any (ps) order by id;
select id from places where p is not null order by id;
select id from places order by p, id limit 2;
select (p).z, count(*) from places where (p).x = 1 group by 1 order by 1;
select a.id, b.id from places a join places b on a.p = b.p and a.id < b.id;
select to_json(s) from places where id = 1;
update places set n = n + 1 where id = 1 and p is not null;
update places set n = n + 10 where id = 5 and p is not null;
update places set p.z = 'down' where id = 2 returning p;
select id, n from places order by id;

-- A dropped field is gone from old values, also if a new one takes its name.
alter type pt drop attribute x;
alter type pt add attribute x date;
insert into places values (6, 0, '(2,up,2001-02-03)', null, '{"(8,,)"}');
execute look;
select id from places where (p).y = 2 order by id;
select id from places where ((s).at).z = 'up' order by id;
select sum((p).y), max((p).x) - date '2001-01-01' from places;
select id from places order by (p).z, id limit 2;
update places set n = (p).y where id = 5 returning n, p;
update places set n = 7 where id = 4 returning n, p;
delete from places where id = 6 and (p).y = 1;
insert into places (id, p) values (1, '(9,new,)') on conflict (id)
    do update set n = (excluded.p).y + (places.p).y returning n;
insert into copy_before table places;
select count(*) from (table places except table copy_before) d;

-- Copies of the definition follow later changes by themselves.
create table alike (like places);
create table heir () inherits (places);
insert into alike table places;
insert into heir select id + 10, n, p, s, ps from only places where id = 5;
alter type pt drop attribute z, add attribute w int;
select id, p, s from alike order by id;
select id, p from places where (p).y = 2 order by id;
drop table heir, alike, copy_before;

-- Later indexes have the present fields.
create unique index on places (p);
create index by_p on places (p);
create index by_y on places (((p).y));
set enable_seqscan = off;
select id from places where p = '(2,,)'::pt order by id;
select id from places where (p).y = 2 order by id;
alter type pt add attribute v int;
select id from places where p = '(2,,,)'::pt order by id;
drop index by_p;
alter type pt add attribute u int;
update places set p.u = 1, p.y = 3 where id = 4;
select id, p from places where (p).y = 3;
alter type pt drop attribute w;
select id, p from places where (p).y = 3;
reset enable_seqscan;
drop table places;

-- A type leaves a column, changes, and returns.
create table sites (id int primary key, s site);
insert into sites values (1, row('a', '(1,,2,3)', null));
alter type pt drop attribute v;
alter type site drop attribute at, drop attribute ways;
alter type pt drop attribute x;
alter type site add attribute at pt;
insert into sites values (2, row('b', '(4,5)'));
select * from sites order by id;

-- Transactions
begin;
insert into sites values (3, row('c', '(6,7)'));
savepoint s;
alter type pt drop attribute y, add attribute t text;
insert into sites values (4, row('d', '(8,eight)'));
select * from sites order by id;
rollback to s;
alter type pt add attribute b bool;
update sites set s.at.b = true where id = 2;
create index on sites (s);
commit;
select * from sites order by s;
drop table sites;

-- Defaults, large values, partitions and rewrites
create type note as (a int, body text);
create table notes (id int primary key) partition by range (id);
create table notes1 partition of notes for values from (0) to (10);
insert into notes values (1);
alter table notes add v note default '(1,old)';
insert into notes select 2, row(2, string_agg(md5(g::text), ''))::note
    from generate_series(1, 40000) g;
alter type note drop attribute a, add attribute c int;
create table notes2 partition of notes for values from (10) to (20);
insert into notes values (11, '(new,3)');
update notes set id = 12 where id = 1;
select id, length((v).body), (v).c from notes order by id;
select count(*) from notes where length((v).body) = 3;
vacuum full notes1;
alter table notes add n int;
alter table notes alter n type bigint;
select id, length((v).body), (v).c from notes order by id;
drop table notes;

-- The row type of a table
create table shape (a int, b text, c int);
create table shapes (id int primary key, v shape);
create materialized view shown as table shapes;
insert into shapes values (1, '(1,one,2)');
refresh materialized view shown;
alter table shape drop b;
alter table shape add d text, add primary key (a);
alter table shape add e int;
insert into shapes values (2, '(3,4,five,6)');
select * from shapes union all select * from shown order by id;
refresh materialized view shown;
alter table shape drop c;
select * from shown order by id;
truncate shapes;
insert into shapes values (3, '(7,eight,9)');
select (v).* from shapes;
