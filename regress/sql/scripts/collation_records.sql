-- skaidb
-- Records with a collated field are not ordered by bytes, but refused.
create type cr as (a int, b text collate "en-x-icu");
create type cr_nest as (p cr[]);
create type cr_bytes as (a int, b text collate "C");
create table cr_t (id int primary key, s text collate "en-x-icu", p cr);
insert into cr_t values (1, 'B', (1, 'B')), (2, 'a', (1, 'a'));
select (1, 'B')::cr > (1, 'a')::cr;
select null::cr_nest < null::cr_nest;
select id from cr_t order by p;
select id from cr_t t order by t;
select id from cr_t order by (s, id);
select id from cr_t where p between (1, 'a')::cr and (1, 'z')::cr order by id;
select id from cr_t where p < any (select p from cr_t) order by id;
select id from cr_t where p < any (array[(1, 'B')::cr]) order by id;
select greatest(p, p) from cr_t order by id;
select max(array[p]) from cr_t;
select array_agg(id order by p) from cr_t;
select rank() over (order by p) from cr_t order by id;
select r from (select row(s, id) r from cr_t) q order by r;
select r from (select q r from (select s from cr_t) q) w order by r;
select id from cr_t order by array[row(s)];
select unnest(array_agg(row(s))) from cr_t order by 1;
select row('x'::text) union all select row(s) from cr_t order by 1;
select id from cr_t order by (select coalesce(null, row(s)));
select r from (select row(s collate "C") r from cr_t) q order by r;
-- Equality, single fields and row comparisons work.
select id from cr_t where p = (1, 'a')::cr;
select count(distinct p) from cr_t;
select id from cr_t order by (p).b;
select id from cr_t where (s, id) > ('a', 2);
select (1, 'B')::cr_bytes > (1, 'a')::cr_bytes;
drop table cr_t;
drop type cr_nest, cr, cr_bytes;
