-- Stored generated columns, and LIKE.
create table box (id int primary key, w int, h int,
    area int generated always as (w * box.h) stored check (area < 100),
    label text generated always as ('#' || id::text) stored unique);
insert into box values (1, 2, 3), (2, 4, null) returning *;
insert into box values (3, 1, 1, default, default);
insert into box values (4, 1, 1, 1);
insert into box (id, area) overriding system value select 4, 1;
insert into box values (4, 10, 10);
update box set h = 5 where id = 2 returning *;
update box set area = 1;
update box set area = default, id = id + 10 where id = 3 returning *;
insert into box values (1, 7, 7) on conflict (id)
    do update set w = excluded.area / 7 returning *;
merge into box b using (values (2, 9), (5, 6)) s (id, w) on b.id = s.id
    when matched then update set w = s.w
    when not matched then insert (id, w, h) values (s.id, s.w, 2);
copy box from stdin;
6	3	3
\.
copy box (id, area) to stdout;
create index on box (area);
select * from box where area > 5 order by id;
alter table box rename w to width;
alter table box add edge int generated always as (2 * (width + h)) stored not null;
update box set width = 1 where id = 1;
select * from box order by id;
alter table box alter h type bigint;
alter table box alter area type bigint;
alter table box alter area type boolean using area > 0;
alter table box alter area set default 1;
alter table box alter area drop default;
alter table box drop h;
alter table box alter edge drop expression;
alter table box alter edge drop expression;
alter table box alter edge drop expression if exists;
update box set edge = 0 where id = 1 returning *;

create table plain (like box);
create table full_copy (like box including all);
insert into plain values (1, 2, 3, 4, 'x', 5) returning *;
insert into full_copy (id, width, h, edge) values (1, 2, 3, 0) returning *;
alter table box drop h cascade;
select * from box where id = 1;

create table keyed (a int, k int generated always as (a + 1) stored primary key);
insert into keyed values (1), (2);
update keyed set a = 2 where a = 1;
update keyed set a = 7 where a = 1;
select * from keyed where k = 8;
create table parent (id int primary key);
create table child (p int references parent on update cascade,
    twice int generated always as (p * 2) stored);
insert into parent values (1);
insert into child values (1);
update parent set id = 4;
select * from child;

create table bad (a int, b int generated always as (b) stored);
create table bad (a int, b int generated always as (c) stored);
create table bad (a int, b text generated always as (bad::text) stored);
create table bad (a float8 generated always as (random()) stored);
create table bad (a int, b int generated always as (sum(a)) stored);
create table bad (a int generated always as ((select 1)) stored);
create table bad (a int generated always as (true) stored);
create table bad (a int default 1 generated always as (1) stored);
create table bad (a int generated always as identity generated always as (1) stored);
create table bad (a int generated always as (1) stored generated always as (1) stored);
create table bad (a date, b text generated always as (a || '!') stored);
create table joined (a int, b text generated always as (a || '!') stored);
insert into joined values (1) returning b;
\copy joined from '/dev/null' where b <> ''
