-- skaidb: indexes whose entries lie by value
create table visits (id int primary key, page text, at int, note text);
insert into visits select i, 'p' || i % 7, i, 'n' from generate_series(1, 70) i;
insert into visits values (71, null, 0, 'n');
create global index visits_page on visits (page);
create index visits_at on visits (at) with (global = true);
create index visits_note on visits (note) with (global = false);
create index on visits (note) with (global = 'maybe');
create unique index visits_at_id on visits (at, id) with (global = true);
show indexes;

-- By value, in any order, with what is asked beside it.
-- (One node needs no probe, so its EXPLAIN is in regress/cluster/probes.py.)
explain (costs off) select id from visits where page > 'p3' order by page, id;
select id from visits where page = 'p3' order by id;
select id from visits where page in ('p1', 'p6', 'none') and at > 60 order by id desc;
select count(*) from visits where page = 'none';
select id from visits where page is null;
select id from visits where page > 'p5' and at < 15 order by id;
select id from visits where at = 7;

-- Entries follow rows.
update visits set page = 'p3' where id = 1;
update visits set page = null where id = 3;
update visits set id = 100 where id = 10;
delete from visits where id = 17;
select id from visits where page = 'p3' order by id;
select id from visits where page = 'p1' and id < 20 order by id;
select id from visits where page is null order by id;
insert into visits values (1, 'p3') on conflict (id) do update set page = 'p4' returning *;
insert into visits values (1, 'p3') on conflict do nothing;
insert into visits values (2, 'p3') on conflict (page) do nothing;
select id from visits where page = 'p4' and id < 5 order by id;

select count(*) from visits where page = 'p3';
select count(*) from visits where page = 'p3' and id > 40;

-- In transactions.
begin;
insert into visits values (200, 'new'), (201, 'new'), (2, 'p3') on conflict (id) do update set page = excluded.page;
select id from visits where page = 'new' order by id;
select id from visits where page = 'p3' order by id limit 3;
select id from visits where page = 'p3' order by id desc limit 2 for update;
select count(*) from visits where page = 'p3';
rollback;
select id from visits where page = 'new';
begin atomic;
insert into visits values (200, 'new'), (201, 'new');
delete from visits where id = 200;
select id from visits where page = 'new' order by id;
commit;
select id from visits where page = 'new';

-- More rows than are looked up one by one.
insert into visits select i, 'many' from generate_series(1000, 1399) i;
select count(*), min(id), max(id) from visits where page = 'many';
select id from visits where page = 'many' order by id limit 3;
select id from visits where page in ('many', 'new') order by id limit 1;

-- Expressions, parts of tables, several columns, rows that lie by tenant.
create global index on visits (lower(page), at) where at is not null;
explain (costs off) select id from visits where lower(page) = 'p5' and at > 5;
select id from visits where lower(page) = 'p5' and at = 5;
create table orders (tenant int, id int, sku text, primary key (tenant, id))
    with (distribute_by = 'tenant');
create global index on orders (sku);
create global index on orders (tenant, sku);
insert into orders select t, i, 's' || (t + i) % 5
    from generate_series(1, 6) t, generate_series(1, 4) i;
select tenant, id from orders where sku = 's2' order by tenant, id;
select id from orders where tenant = 3 and sku = 's2';
create table o (primary key (id));
insert into o (id, v) values (1, 'x'), (2, '5'), (3, 5);
create global index on o (v);
select id from o where v = 'x';

-- Lists of values.
create table l (id int primary key, a int, b text, u int unique);
create global index on l (a desc, b);
insert into l select i, i % 5, 'b' || i % 2, 100 - i from generate_series(1, 20) i;
select id from l where u in (99, null, 97, 99, 98.0, 96.5, 0) order by u;
select count(*) from l where u in (99, null, 97, 99, 0);
select id from l where u in (null, null);
select * from l where a in (1, 3) and b in ('b0', 'b1') order by a desc, b, id limit 5;
select * from l where a in (1, 3) and b in ('b0', 'b1') order by a, b desc, id desc limit 3;
prepare some_of (int, int, int) as select id from l where u in ($1, $2, $3) order by u desc;
execute some_of(90, null, 91);
begin isolation level serializable;
update l set a = a + 1 where a in (1, 2, 3) and b = 'b0';
delete from l where u in (98, 97) and id = 2;
insert into l values (21, 2, 'b0', 98);
select id, a from l where a in (1, 2, 3) and b = 'b0' order by a desc, id for update;
select count(*) from l where a in (1, 2, 3) and b = 'b0';
execute some_of(97, 98, 99);
commit;
select id, a from l where a in (1, 2, 3) and b = 'b0' order by id;
begin atomic partition (tenant = 3);
select id from orders where tenant = 3 and sku in ('s1', 's2') order by id;
commit;
drop table l;

-- Open tables: equal numbers, and then a column of several types.
insert into o (id, n) values (4, 1.0), (5, 1.00);
create global index on o (n);
insert into o (id, n) values (6, 2.5), (7, 2.0);
select id from o where n = 1 order by id;
update o set n = 2.0 where n in (2.50, 3, null);
delete from o where id = 5;
select id from o where n in (1, 2) order by id;
select count(*) from o where n = 2;
insert into o (id, n) values (8, 'x');
delete from o where id = 6;
select id from o where n in ('2.0', 'x') order by id;

-- An entry has the row's key, too, and must not be too long.
create table long (id bytea primary key, v text);
insert into long select decode(repeat('00', 3500) || lpad(to_hex(i), 4, '0'), 'hex'), 'b' from generate_series(1, 20) i;
create global index on long (v);
delete from long;
create global index on long (v);
insert into long values (decode(repeat('00', 3500), 'hex'), 'b');
insert into long values (decode(repeat('00', 2000), 'hex'), 'b');
select length(id) from long where v = 'b';

-- Said where it means nothing.
create unique index on visits (at, id) with (global = false);
create table k (a int, unique (a) with (global = true));

-- No value is there once only.
alter table visits add constraint u unique using index visits_page;
create table refers (page text references visits (page));

-- Entries move with their table.
alter table visits set (nodes = ['skai1']);
insert into visits values (-1, 'p3', -1, 'n');
select id from visits where page = 'p3' order by id limit 2;
delete from visits where id = -1;
drop index visits_page;
select id from visits where page = 'p3' order by id limit 2;
drop table visits, orders, o, long;
