-- Cases for dumps.py, separated by empty lines. Each one runs in its own schema,
-- which has the tables l (a, b), r (a, c) and m (d, e). The lines that begin with
-- "?" must give the same answers before and after a restore, and so must view v.

create view v as select * from (l cross join m) j (w, x, y, z)
alter table l add y int default 99

create view v as select * from ((l join r using (a)) i (p, q) cross join m) j (w, x, y, z)
alter table l add n int default 99
alter table r add n int default 98
alter table r rename c to b

create view v (w, x, y, z) as select * from (l cross join r) j

create view v as select * from (l join m on a = d join r x (f, g) on b < g) j

create view v as select to_json(j) from (l cross join m) j
alter table l add n int default 99

create view v as select j.d from (l cross join m) j (x, y)
alter table m drop e

create view v (w, x, y, z) as with c as (select 1 a, 2 a) select * from (select 3, 4) s, c

create view v (x, y) as select * from unnest(array[1], array[2])

create view v as select to_json(s) from (select 1 a, 2 a) s

create view v (p, q, s, t, u) as select * from l full join r using (a), l x

create view v as select (select max(d + a) from m) from l full join r using (a)
alter table m add a int default 99

create view v (a) as select -a as x from l full join r using (a) order by a limit 1

create view v as select a from l full join r using (a) full join l x using (a), m
alter table m rename d to a

create view v as select to_json(l) from l join r using (a)
alter table l rename b to z

create view v as select a as x, a as y, count(*) from l group by rollup (x, y)

create view v as select a in (select d from m) x, count(*) from l group by 1 order by 1

create view v as select distinct a > all (select d from m) x from l order by x

create sequence s
create view v as select nextval('s') % 2 x, nextval('s') % 3 y from l order by 2 limit 1

create sequence s
create view v as select nextval('s') between 1 and 1 x, nextval('s') in (a, b::int8) from l

create view v as select 1 = any ((select array_agg(a) from l)::int[]) x, 1 < all ((select '{2}'::int[])::int[]) y

create view v as select (row(a, null::int), 1) = (row(a, null::int), 1) x from l

create view v as select row(a, null::int)::record = row(a, null::int)::record x from l

create view v as values (1), (2) order by -column1 limit 1

create view v as select 1 union (values (2), (3) order by column1 desc limit 1)

create function f() returns setof l language sql as 'select * from case_schema.l'
create view v as select * from f() with ordinality
alter table l add n int default 99

create function f() returns setof l language sql as 'select * from case_schema.l'
create view v as select * from (f() x cross join m) j (w, x, y, z)
alter table l add d int default 99

create function f(l) returns int language sql as 'select 7'
create view v as select l.f x, (l).f y, b(l) z from l

create function f(l) returns int language sql as 'select 7'
create view v as select l.f x, (l).f y from l
alter table l add f int default 99

create view v as select b(l) from l
alter table l rename b to z

create view v as select (x).* from (select l x from l) s
alter table l add n int default 99

create view v as select x < 'B' from json_to_record('{"x": "a"}') t (x text collate "en-x-icu")

create view u as select a from l
create view v as select * from (u cross join m) j (x, y)
create or replace view u as select a, b from l

create view v as select * from l natural join m
alter table m add a int default 1

create view v as with x as (select 5 a) select * from x, m
alter table m rename to x

create view v as select (select tableoid::regclass::text from m limit 1) from l

set intervalstyle = sql_standard
create view v as select count(*) over (order by date '2024-01-01' + a range '-1 year +361 days' preceding), interval '-1 2:00' from l
reset intervalstyle

create view v as select (-1)::text a, (-2147483648)::int8 b, 1e3 c, 'a'::char(3)::bpchar d, '-0'::float8 e

create function f() returns setof m begin atomic insert into m select * from l returning *; end
alter table l add n int default 99
? select * from f()

create function f(n int) returns setof int begin atomic update l set b = n where l.a = 1 returning b; end
alter table l add n int default 99
? select * from f(5)

create function f() returns setof int begin atomic delete from l using m where l.a = m.d returning e; end
alter table l rename to k
alter table k add e int
? select * from f()

create function f() returns setof int begin atomic update l set b = a + 1 returning b; end
alter table l rename a to z
alter table l rename b to a
? select * from f()

create function f() returns table (x int, y int) begin atomic with w as (delete from r returning *) select * from w; end
alter table r add n int
? select * from f()

create unique index on l (a)
create function f() returns setof int begin atomic insert into l values (1, 5), (9, default) on conflict (a) do update set (b) = row(excluded.b + l.b) where l.b > 0 returning b; end
alter table l rename b to z
alter table l rename a to y
alter table l rename to k
? select * from f()

create type mood as enum ('sad', 'ok')
create table t (x mood default 'ok', y date, z int[], check (x >= 'sad'))
create index on t (y) where x = 'ok'
set datestyle = dmy
create function f() returns t begin atomic insert into t (x, y, z[2]) values ('ok', '1/2/2024', 3) returning t; end
create function g() returns setof t begin atomic update t set x = 'ok', y = '3/2/2024', z[1] = 4 returning *; end
create unique index on t (x) where y = '1/2/2024'
reset datestyle
alter type mood rename value 'ok' to 'fine'
? select f()::text
? select f()::text
? select g()::text
? insert into t default values returning x::text

create table o (primary key (k), unique (u))
insert into o (k, u, x) values (1, 1, true), ('1'::text, 1.0, 'a'::text), (1.0, '1'::text, now()), (2, null, array[1])
create view v as select k, u from o where k in (1, 2)
? select * from o where x <> 5
? insert into o (k) values (2)
? insert into o (k) values ('2'::text)
? insert into o (k, u) values (3, 1.0)

create table o (primary key (k))
create table p (primary key (k), foreign key (o) references o)
insert into o (k) values (1), ('a'::text)
insert into p (k, o) values (1, 1)
? delete from o where k = 1

create table o (primary key (k), unique (u))
? insert into o (k, u) values (10, 10), (9, 9)
? select max(k), max(u) from o

create table o (primary key (k))
insert into o (k, x) values (1, 10)
create view v as select x from o
insert into o (k, x) values (2, '09'::text)

create table o (primary key (k))
insert into o (k, x) values (1, 10)
create view v as select to_json(o) from o
insert into o (k, y) values (2, 5)
alter table o rename x to z

create table o (primary key (k))
insert into o (k, a, b, c, d, e) values (1, 'a'::char(3), B'101', array['a'::varchar], 1.5::real, '{}'::json)
alter table o add n int default 5
insert into o (k, n) values (2, 'x'::text)
? insert into o (k) values (3)
? select * from o

create table o (primary key (k))
insert into o (k, x) values (1, 10)
alter table o drop constraint o_pkey
? insert into o (k, y) values (1, 2) returning *

create table o (primary key (k), unique (a))
insert into o (k, a, b, c) values (1, 1::numeric, 1.5::float8, B'1'::varbit)
? select * from o

create function f(x m) returns void begin atomic merge into l using r on l.a = r.a when matched and c > 0 then update set b = c when not matched then insert values (r.a, x.e); insert into m values (x.*); insert into m select x.*; end
alter table l rename b to z
alter table l add c int
? select f((4, 5))
? select * from l, m

create view u as select * from l
create function f() returns setof int begin atomic insert into u (b) values (1); update u set b = a where a in (select * from (select d from m) s) returning u.b; end
alter view u rename b to z
alter view u rename to w
? select * from f()

create view v as select row(l.*)::text x, to_json(j) from l left join (r cross join m) j on l.a = j.a
alter table l add n int default 99
alter table r add n int default 98

create domain d as int
create function f(d) returns int return 1
create function f(int) returns int return 2
create view v as select f(1::d), pg_typeof(array_agg(a::d) || 1::d)::text from l

create table o (primary key (k))
insert into o (k) values (1)
create function f(n int) returns void begin atomic update o set n = n; end
? select f(1)
? select f(2)
? select 1 / (n - 1) from o

create recursive view v (x, y) as select 1, 5 union select x + 1, y from v where x < 2

create view v as table l union table m

create view v as with recursive c as (select a,b,a x,b y,a z from l union all select b,a,x,y,z from c) search depth first by a, b set o cycle a, b, x, y, z set seen using path select a, b, seen, path::text from c

create view v as select a,b,a x,b y,a z,b w,(with recursive c (p, q, r) as (select 1, 2, 3 union all select p, q, r from c) cycle p, q, r set seen using path select count(*) from c) from (table l) l

create view v as select l::text from l join r using (a) where (select (x).b > 0 from (select l x) s)
alter table r add b int

create view v as select (x).b from (select l x from l) s
alter table l rename b to z

create view v as select x::text from l x (p) where (x).p = 1 for update of x
alter table l rename to k

create view v as select j.a, to_json(j) from l full join r using (a) as j
alter table l rename a to z

create view v as select sum((select b)) filter (where a > 1), (select sum(l.a)) x from l

create view v as select (x).* from (select l x from l join r using (a)) s
alter table l rename b to z
alter table l rename a to b

create view v (x, y, z) as select a, (select a), a from l full join r using (a) group by rollup (3, 2, 1)
