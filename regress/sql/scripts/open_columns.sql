-- skaidb: column commands on open tables
create table o (primary key (id));
insert into o (id, a, b) values (1, 1, 'x'), (2, 2, 'y');
-- A declared type is widened as written values are, and stays open.
alter table o add c int not null default 5, add d varchar(3) default 'abc';
insert into o (id, c) values (3, null);
insert into o (id, d) values (3, null);
select id from o where c = 5 and d is not null order by id;
insert into o (id, c) values (4, 'five');
select id, c from o where c = '5' order by id;
-- A renamed or dropped name is free for a new column.
alter table o rename a to z;
alter table o drop b;
insert into o (id, a, b) values (5, true, 1.5);
begin;
insert into o (id, h) values (6, 1);
rollback;
alter table o add h text default 'h', alter c type int using length(c);
select * from o order by id;
describe o;
alter table o alter z set not null;
alter table o add g int generated always as (1) stored;
-- Without a key, the hidden one is out of reach.
alter table o drop id;
insert into o (z, __block) values (7, 'mine');
select z, __block from o where z is not null order by z;
create table g (a int, b int generated always as (a + 1) stored);
describe g;
drop table o, g;
