-- Subqueries that read the query around them.
create table dept (id int primary key, name text);
create table emp (id int primary key, dept int, pay int);
insert into dept values (1, 'ops'), (2, 'dev'), (3, 'law');
insert into emp values (1, 1, 10), (2, 1, 20), (3, 2, 30), (4, null, 40);
select name, (select sum(pay) from emp where dept = d.id) from dept d order by 1;
select name, (select pay from emp where dept = d.id) from dept d order by 1;
select name, array(select pay from emp where dept = d.id order by pay desc) from dept d order by 1;
select array(select array[id, pay] from emp order by id);
select id from emp e where pay > (select avg(pay) from emp where dept = e.dept) order by 1;
select name from dept d where exists (select from emp where dept = d.id and pay > 15) order by 1;
select name from dept d where not exists (select from emp where dept = d.id) order by 1;
select name from dept d where id = 3 or exists (select from emp where dept = d.id and pay < 15) order by 1;
select name from dept d where exists (select from emp e where dept = d.id
  and exists (select from emp where pay = e.pay + 10 * d.id)) order by 1;
select name from dept order by (select max(pay) from emp where dept = dept.id) nulls first;
select id, (select pay from emp order by pay limit 1 offset d.id) from dept d order by 1;
select id, (select count(*) from (select from emp where dept = d.id union all select) s) from dept d order by 1;
select (select * from (select 1 as one) s)::text, row(g.*, 1) from generate_series(1, 1) g;
-- A repeated subquery is the same expression.
select (select name from dept where id = e.dept), count(*) from emp e
  group by (SELECT name  FROM dept WHERE id=e.dept) order by (select name from dept where id = e.dept);
select distinct exists (select from dept where id = e.id) from emp e
  where e.id > 0 order by exists (select from dept where id = e.id);
select (select 'a' || id), (select 'A' || id), (select id <-1), (select id < 1) from dept order by 1;
-- NULLs in IN, ANY and ALL
select id, id in (select dept from emp), id not in (select dept from emp),
  id not in (select dept from emp where false) from dept order by 1;
select id from dept where id in (select dept from emp group by dept) order by 1;
select id from dept where id not in (select dept from emp where dept is not null) order by 1;
select id, id > any (select dept from emp), id >= all (select dept from emp) from dept order by 1;
select id, (id, 10) in (select dept, pay from emp), (id, 40) in (select dept, pay from emp) from dept order by 1;
select id, (id, 15) < (select dept, pay from emp where emp.id = dept.id) from dept order by 1;
select null::int in (select 1), null::int in (select 1 where false), '1' in (select 1);
select 0.1::real in (select 0.1), 1 in (select 1.0), 3000000000 in (select id from emp);
select id from dept where id in (select 3000000000 union select 2 limit 5);
select (1, 2) in (select 1);
select (1, 2) = (select id, pay from emp);
-- Aggregates belong to the query whose columns they read.
select (select sum(e.pay)) from emp e;
select dept, (select name from dept where id = min(e.id)) from emp e group by dept order by 1;
select dept from emp e group by dept having exists (select from dept where id * 30 = sum(e.pay)) order by 1;
\set VERBOSITY sqlstate
select dept, (select e.pay) from emp e group by dept;
\set VERBOSITY default
select id from emp e where (select sum(e.pay)) > 1;
-- A subquery runs only if its value is needed, and a volatile one for each row.
select coalesce(1, (select g from generate_series(1, 2) g));
create sequence s;
select count(distinct (select nextval('s') + g * 0)) from (values (1), (1), (1)) v (g);
select count(distinct (select nextval('s'))) from generate_series(1, 3);
-- A list that exceeds work_mem
set work_mem = '64kB';
select count(*), sum(g) from generate_series(-5, 9000) g where g not in (select 3 * (h % 2900) from generate_series(1, 5000) h);
-- In data changes
update emp e set pay = (select max(pay) from emp where dept = e.dept) + 1 where dept is not null;
delete from dept where not exists (select from emp where dept = dept.id)
  returning id, (select count(*) from emp where id > dept.id);
insert into dept values (1, 'x') on conflict (id)
  do update set name = (select excluded.name || count(*) from emp where dept = dept.id) returning *;
select * from emp order by id;
-- Many runs of one subquery, which come to read a copy of the table
create table part (id int primary key, grp smallint, tag varchar(5));
insert into part select g, nullif(g % 70, 3), 't' || g % 90 from generate_series(1, 300) g;
select sum((select sum(id) from part where grp = g)), sum((select count(*) from part where tag = 't' || g and id > g)),
  sum((select max(id) from part where id < g)) from generate_series(1::bigint, 120) g;
