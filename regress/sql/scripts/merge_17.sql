-- skaidb and PostgreSQL 17: MERGE with RETURNING, BY SOURCE, in WITH and on views
create table stock (id int primary key, n int default 5, note text);
create table delivery (id int, n int);
insert into stock values (1, 10), (2, 20), (3, 30), (4, 40);
insert into delivery values (1, 1), (2, 0), (7, 70);
with m as (
	merge into stock s using delivery d on s.id = d.id
	when matched and d.n = 0 then delete
	when matched then update set n = s.n + d.n
	when not matched by target then insert values (d.id, d.n)
	when not matched by source and s.id = 3 then update set note = 'idle'
	when not matched by source then delete
	returning merge_action(), s.*, d.n as came, d as source, (select lower(merge_action())))
select * from m order by id;
table stock order by id;
-- the source's columns come first
merge into stock s using (values (1, 'x')) v (k, w) on s.id = k
	when matched then update set note = w returning *;
-- a source that is a join, a constant, or empty
merge into stock s using delivery a join delivery b using (id) on s.id = a.id
	when not matched by source then update set n = -1 returning s.id, a.id, s.n;
merge into stock s using (select 1 as k) on s.id = k or s.id > k + 5
	when not matched by source then delete returning s.id, k;
with m as (merge into stock using (select 1 where false) on true
	when not matched then insert values (9)
	when not matched by source then update set note = null returning id)
select count(*) from m;
copy (merge into stock using (select 8 as k) on id = k
	when not matched then insert (id) values (k) returning merge_action(), id, n) to stdout;
select merge_action();
merge into stock using delivery d on true when not matched by source then delete
	when not matched by source then do nothing;
create function restock(k int) returns text language plpgsql as $$
declare what text;
begin
	merge into stock using (select k as wanted) w on id = wanted
	when matched then update set n = n + 1
	when not matched then insert values (wanted) returning merge_action() into what;
	return what;
end $$;
select restock(8), restock(9);
create function sweep() returns setof text begin atomic
	merge into stock s using delivery d on s.id = d.id
	when not matched by source then delete returning merge_action();
end;
select * from sweep() order by 1;
-- partitions
create table part (id int primary key, n int) partition by range (id);
create table part1 partition of part for values from (0) to (5);
create table part2 partition of part for values from (5) to (99);
insert into part values (1, 1), (3, 3), (6, 6);
with m as (merge into part p using delivery d on p.id = d.id
	when not matched then insert values (d.id, d.n)
	when not matched by source then update set id = p.id + 10
	returning merge_action(), p.tableoid::regclass, p.id)
select * from m order by id;
-- updatable views
create view few (k, amount, twice) as select id, n, n * 2 from stock where n < 50 with check option;
with m as (merge into few using (values (1, 2), (2, 3)) v (a, b) on k = a
	when matched then update set amount = b
	when not matched then insert values (a, b)
	when not matched by source then delete returning merge_action(), few.*)
select * from m order by k;
table stock order by id;
merge into few using (select 1 as a) v on k = a when matched then update set twice = 1;
\set VERBOSITY terse
merge into few using (select 1 as a) v on k = a when matched then update set amount = 99;
merge into few using (select 5 as a) v on k = a when not matched then insert values (a, 99);
\set VERBOSITY default
-- INSTEAD OF triggers
create view totals as select id, sum(n)::int as n from stock group by id;
merge into totals using delivery d on totals.id = d.id when matched then delete;
create function say() returns trigger language plpgsql as $$
begin
	raise notice '% % % %', tg_when, tg_op, old, new;
	return coalesce(new, old);
end $$;
create trigger say instead of insert or update or delete on totals for each row execute function say();
create trigger first before insert or update on totals execute function say();
merge into totals t using (select 1 as k) on id = k when matched then update set n = 0
	returning merge_action(), *;
merge into totals t using (select 50 as k) on id = k
	when not matched then insert values (k, 1) returning merge_action(), *;
merge into totals t using (select 1 as k) on id = k
	when not matched by source and id = 7 then delete returning merge_action(), *;
create trigger say instead of delete on few for each row execute function say();
merge into few using delivery d on k = d.id when matched then delete
	when not matched then insert values (d.id);
