-- Every kind of join, its columns and its names.
create table dept (id int primary key, name text, floor int);
create table emp (id bigint primary key, dept int, name text, pay numeric);
create index on emp (dept);
insert into dept values (1, 'ops', 1), (2, 'dev', 2), (3, 'law', null);
insert into emp values (1, 1, 'ann', 10), (2, 1, 'bo', 20), (3, 2, 'cy', 30),
  (4, null, 'di', 40), (5, 9, 'ed', null);
select d.name, e.name from dept d full join emp e on e.dept = d.id order by 1, 2;
select d.name, e.name from dept d full join emp e on e.dept = d.id and e.pay > 10 order by 1, 2;
select d.name, e.name from dept d full join emp e on e.dept = d.id where d.floor > 0 order by 1, 2;
select d.name, e.name from dept d full join emp e on e.dept = d.id where e.pay > 10 order by 1, 2;
select d.name, e.name from dept d right join emp e on e.dept = d.id and d.floor = 2 order by 1, 2;
select count(*) from dept full join emp on false;
-- USING and NATURAL put the common columns first, with a common type.
select * from dept full join emp using (id) order by id;
select pg_typeof(id) from dept join emp using (id) limit 1;
select * from dept natural left join emp order by id;
select * from (select 1 a, 2 b) p join (select 1 a) q using (a) join (select 2 b) r using (b);
select u.id, dept.floor from dept join emp using (id) as u order by 1;
select u.floor from dept join emp using (id) as u;
select * from dept join emp using (id, id);
select * from dept join emp using (floor);
select * from (dept cross join emp) join dept x using (id);
-- The alias of a join hides its tables.
select j.k, j.pay from (dept join emp using (id)) j (k) order by 1;
select dept.id from (dept join emp using (id)) j;
select j.name from (dept join emp using (id)) j;
select * from dept, emp dept;
select x from (select 1 x, 2 x) s;
select * from dept d, emp e join dept f on f.id = d.id;
-- Whole rows are NULL where an outer join finds none.
select d, e, e is null from dept d left join emp e on e.dept = d.id order by d.id, e.id;
select count(e.*), count(s) from dept d left join emp e on e.dept = d.id
  left join (select null::int) s on d.id = 1;
-- Constants of a subquery become NULL, too.
select d.id, s.* from dept d left join (select dept, 7 as k from emp where pay > 15) s
  on s.dept = d.id order by 1;
-- LATERAL
select d.name, t.name from dept d,
  lateral (select name from emp where dept = d.id order by pay desc limit 1) t order by 1;
select d.name, t.n from dept d
  left join lateral (select id n from emp where dept = d.id) t on t.n > 1 order by 1, 2;
select d.id, g from dept d, generate_series(1, d.floor) g order by 1, 2;
select a.x, b.y, c.z from (values (1), (2)) a (x), lateral (values (x * 10)) b (y),
  lateral (select x + y union all select -x) c (z) order by 1, 3;
select * from dept d, (select d.id) s;
select * from dept d right join lateral (select d.id) s on true;
select * from dept d, lateral (select max(d.id)) s;
-- Functions
select * from generate_series(5, 6) with ordinality order by 1;
select * from rows from (generate_series(1, 3), generate_series(7, 8)) with ordinality t (a, b, n) order by n;
select * from upper('x') u, coalesce(null, 2) c;
select * from generate_series(1, generate_series(1, 2));
select * from generate_series(1, 2) as g (a int);
-- A volatile condition is tested for each joined row.
select count(*) between 300 and 700 from (select 1) s, generate_series(1, 1000) where random() < 0.5;
-- Joins that exceed work_mem give the same rows.
set work_mem = '64kB';
select count(*), count(a), count(b), sum(a), sum(b)
  from generate_series(1, 9000) a full join generate_series(4001, 12000) b on a = b;
select count(*), count(b), sum(b) from generate_series(1, 30) a
  left join generate_series(1, 6000) b on a % 3 = b % 2 and b % 1000 = a;
select count(*), count(b) from generate_series(1, 20) a
  left join generate_series(1, 5000) b on b < a - 10 or (b > 4998 and a = 1);
select count(*) from generate_series(1, 9000) a
  where not exists (select from generate_series(1, 6000) b where b * 2 = a);
select count(*) from generate_series(1, 40) a
  where exists (select from generate_series(1, 6000) b where b % 2 = a % 3 and b > a * 200);
-- a LATERAL subquery that reads the left side only in its outputs
create table tariff (id int primary key, zone int, fee int);
insert into tariff values (1, 10, 4), (2, 10, 0), (3, 20, null), (4, null, 9), (5, 99, 0);
create table parcel (id int primary key, zone int, weight int);
insert into parcel values (1, 10, 8), (2, 20, 6), (3, 30, 2), (4, null, 1);
select p.id, s.* from parcel p left join lateral (select t.zone, coalesce(t.fee, p.weight) as due, p.weight, 'flat'::varchar(6) as kind
  from tariff t) s on s.zone = p.zone order by 1, due;
select p.id, sum(share) from parcel p left join lateral (select zone, p.weight / fee as share from tariff where id <> 2) s
  on p.zone = s.zone group by 1 order by 1;
select p.id, share from parcel p, lateral (select zone, p.weight / fee as share from tariff where id <> 2) s
  where p.zone = s.zone order by 1;
select p.id, due from parcel p left join lateral (select zone, coalesce(fee, p.weight) as due from tariff) s on s.zone = p.zone
  where due is null or due > 4 order by 1;
select * from (select p.id, due from parcel p left join lateral (select zone, fee + p.weight as due from tariff) s on s.zone = p.zone) o
  where due > 8;
