-- skaidb: views over open tables, and what views and temporary tables refuse
create table doc (primary key (id));
insert into doc (id, a) values (1, 10);
create view seen as select * from doc;
create view unseen as select b from doc;
-- A later column does not appear, and a column keeps its type.
insert into doc (id, a, b) values (2, '20'::text, true);
select *, a + 1 as next from seen order by id;
describe seen;

insert into seen values (3, 30);
update seen set a = 0 where id = 1;
delete from seen where a = 30;
select * from seen order by id;

create temp table t (primary key (id));
create temp table t (id int primary key) with (replication = 1);
create temp table t (id int primary key);
alter table t set (replication = 1);
create temp sequence s;
create table permanent (a int default nextval('s'));

-- A view is read only by its owner.
create role view_reader login;
\c - view_reader
select * from seen;
drop view seen;
create temp view mine as select * from doc;
select * from mine;
\c - postgres
drop role view_reader;
-- Before a subquery, a built-in operator stands in for one that the schema lacks.
create view any_schema as select 1 operator(public.=) any (select 1) as a,
  1 operator(nowhere.<>) all (select 1) as b, (1, 2) operator(public.<) (select 1, 3) as c;
table any_schema;
select pg_get_viewdef('any_schema');
