-- skaidb: the extension tablefunc. The expected output is that of PostgreSQL 17.
create extension tablefunc;
create table sale (shop text, region text, month int, amount numeric(6,2));
insert into sale values ('east', 'e', 1, 10), ('east', 'e', 2, 20), ('east', 'x', 3, 30), ('west', 'w', 2, null), ('west', 'w', 3, 5),
  (null, 'n', 1, 1), (null, 'n', null, 2), ('', 'b', 9, 3);
select * from crosstab('select shop, month, amount from sale order by 1, 2') as t (shop text, a numeric, b numeric);
select * from crosstab('select shop, month, amount from sale where false', 2) as t (shop text, a numeric);
select * from crosstab3('select shop, month, amount::text from sale order by 1, 2');
select crosstab2('select shop, month, amount::text from sale order by 1, 2');
create view pivot as select * from crosstab('select shop, region, month, amount from sale order by 1, 3', 'select generate_series(1, 3)')
  as t (shop text, region varchar(3), jan float8, feb text, mar numeric(4,1));
select * from pivot order by shop;
-- The query sees the caller's writes.
create function after_insert() returns bigint language plpgsql as $$
begin
  insert into sale values ('north', 'n', 1, 1);
  return (select count(*) from crosstab2('select shop, month, amount::text from sale order by 1'));
end $$;
select after_insert();
create table staff (id int primary key, boss int, name text);
insert into staff values (1, null, 'a'), (2, 1, 'z'), (3, 1, 'b'), (4, 2, 'c'), (5, 4, 'd'), (6, 6, 'e');
select * from connectby('staff', 'id', 'boss', 'name', '1', 0, '/') as t (id int, boss int, level int, branch text, pos int) order by pos;
select * from connectby('staff', 'id', 'boss', 'id', '1', 2) as t (id int, boss int, level int, pos int) order by pos;
select * from connectby('staff', 'id', 'boss', '2', 0, '') as t (id int, boss int, level int, branch text) order by level;
select * from connectby('staff', 'id', 'boss', '6', 0) as t (id int, boss int, level int);
select * from connectby('staff', 'name', 'id::text', 'it''s \', 0) as t (id text, boss text, level int);
select count(*), abs(avg(x) - 5) < 0.5, abs(stddev(x) - 2) < 0.5 from normal_rand(2000, 5, 2) x;
\set VERBOSITY sqlstate
update staff set boss = 5 where id = 1;
select * from connectby('staff', 'id', 'boss', '1', 0) as t (id int, boss int, level int);
select * from connectby('staff', 'id', 'boss', '1', 1) as t (id int, boss int);
select * from connectby('staff', 'id', 'boss', '1', 1) as t (id int, boss int, level text);
select * from connectby('staff', 'id', 'boss', '1', 1) as t (id text, boss int, level int);
select * from crosstab('select 1, 2') as t (a int, b int);
select * from crosstab('select 1, 2, 3') as t (a int, b text);
select * from crosstab('select 1, 2, 3', 'values (1), (1)') as t (a int, b int, c int);
select * from crosstab('select 1, 2, 3', 'select null') as t (a int, b int);
select * from crosstab('delete from sale returning 1, 2, 3') as t (a int, b int);
select crosstab('select 1, 2, 3');
select normal_rand(-1, 0, 1);
drop extension tablefunc;
select count(*) from pg_depend d join pg_extension e on e.oid = refobjid where extname = 'tablefunc' and classid = 'pg_proc'::regclass;
