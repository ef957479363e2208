-- UPDATE ... FROM, DELETE ... USING, and assignments of rows
create table stock (id int primary key, name text unique, amount int not null);
create table delivery (item int, amount int);
insert into stock select g, 'item ' || g, 10 * g from generate_series(1, 6) g;
insert into delivery values (1, 5), (2, 7), (2, 7), (9, 1), (null, 3);
\set QUIET off
-- a row that is joined twice changes once
update stock s set amount = s.amount + d.amount from delivery d where d.item = s.id;
update stock set amount = v.n from (values (3, 33)) v (id, n) where v.id = stock.id
  returning *, stock.amount - v.n as rest;
update stock s set amount = t.total
  from (select item + 3 as id, sum(amount) as total from delivery group by item) t
  where t.id = s.id;
update stock a set amount = b.amount from stock b where b.id = a.id % 6 + 1;
update stock s set name = coalesce(e.item::text, 'none')
  from delivery d left join delivery e on e.item = d.item + 100
  where d.item = s.id and s.id = 1 returning s.*, e.amount;
update stock set id = id + 10 from delivery d where d.item = id;
select * from stock order by id;
-- errors change nothing
update stock set amount = null from delivery where item = 9 and stock.id = 3;
update stock set name = 'same' from delivery where item = 9;
update stock set amount = 0 from delivery where item = 9 and id = 3 returning 1 / stock.amount;
update stock set amount = 0 where id = 3 returning 1 / amount;
insert into stock values (20, 'zero', 0) returning 1 / amount;
delete from stock where id = 3 returning 1 / (id - 3);
update stock set amount = amount from delivery;
update stock set amount = 1 from stock;
update stock set amount = 1 from (select stock.id) x;
update stock set amount = sum(item) from delivery;
select * from stock order by id;
-- subqueries in WHERE
update stock set amount = -amount where id in (select item + 10 from delivery) and id > 11;
update stock s set amount = 0 where not exists (select from delivery where amount = s.id);
delete from stock s where exists (select from delivery d where d.amount = s.id and d.item is null);
select * from stock order by id;
-- several columns from one source
update stock s set (name, amount) = (select 'n' || s.id, count(*) from delivery where item = s.id - 10);
update stock set (name, amount) = row(name || '!', amount + 1) where id = 4;
update stock s set (id, name, amount) = row(v.*) from (values (5, 'five', 5)) v (a, b, c) where a = id;
select * from stock order by id;
update delivery set (item, amount) = (select 1, 2 where false) where item = 9 returning *;
update stock set (name, amount) = (select 'x', item from delivery);
update stock set (name, amount) = (select 'x');
update stock set (name, amount) = (select 'x', true);
update stock set (name, amount) = now();
update stock set (amount, amount) = (select 1, 2);
insert into stock values (4, 'x', 1) on conflict (id) do update
  set (name, amount) = (select excluded.name || stock.name, 44) returning *;
-- a volatile source is evaluated once for each row
create sequence counter;
update delivery d set (item, amount) = (select n, n from (select nextval('counter') + 0 * coalesce(d.item, 0) as n) x);
select count(*) from delivery where item = amount;
-- DELETE ... USING, also from a table without a key
delete from stock s using delivery d, generate_series(1, 2) g where d.item = s.id and s.id = 5 returning s.name, d.item;
delete from delivery d using stock s where s.id = d.item;
select * from stock order by id;
-- many batches, and every target row many times
create table big (id int primary key, n int);
insert into big select g, 0 from generate_series(1, 1200) g;
begin isolation level serializable;
update big set n = n + 1 from generate_series(1, 2) g;
commit;
select n, count(*) from big group by n;
-- the key is not among the columns that the statement reads
update big set n = 5 where id > 1100;
delete from big where n in (select amount from stock union all select 5 from stock);
-- foreign keys
create table child (id int primary key, parent int references big on delete cascade);
insert into child values (1, 1), (2, 2);
update child set parent = g from generate_series(5000, 5000) g;
delete from big using child where big.id = child.parent and child.id = 1;
select * from child;
\set QUIET on
drop table child, big, stock, delivery;
drop sequence counter;
