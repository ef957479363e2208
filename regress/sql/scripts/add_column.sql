-- ADD COLUMN: missing values, constraints and sequences.
create table item (id int primary key, name text);
insert into item values (1, 'one'), (2, 'two'), (3, null);
alter table item add note text, add qty int not null default 7;
alter table item add column price numeric(6, 2) default 1.5;
alter table item add tags text[] default '{a,b}', add doc jsonb default '{"k": 1}';
insert into item (id, price, tags) values (4, null, null), (5, 9, '{}');
select * from item order by id;
-- The old rows keep the value when the default changes.
alter table item alter price set default 3, alter qty drop default;
insert into item (id, qty) values (6, 1);
update item set price = null where id = 2;
update item set name = 'uno' where id = 1;
select id, price from item where price is null order by id;
select id, name from item where price = 1.5 order by id;
select sum(qty), count(price), min(price) from item;
select price, count(*) from item group by price order by price;
create index item_price on item (price);
create index item_double on item ((qty * 2)) where price > 1;
select id from item where price = 1.5 order by id;
select id from item where qty * 2 = 14 and price > 1 order by id;
create unique index on item (qty);
insert into item (id, qty) values (3, 0)
    on conflict (id) do update set qty = item.qty + 1 returning *;
-- A stable default is evaluated once, a volatile one for each row.
alter table item add born timestamptz default now(), add luck float8 default random();
select count(distinct born), count(distinct luck) from item;
alter table item add n serial, add g bigint generated always as identity (start 10);
select min(n), max(n), min(g), max(g) from item;
insert into item (id, qty) values (7, 1) returning n, g;
-- Errors leave nothing behind.
alter table item add name text;
alter table item add if not exists name int unique;
alter table item add xmin int;
alter table item add x nothing;
alter table item add x record;
alter table item add x item;
alter table item add x int default 'a';
alter table item add x int default true;
alter table item add x varchar(2) default 'abc';
alter table item add x int null not null;
alter table item add x int default 1 default 2;
alter table item add x int, add y int not null;
alter table item add x int default 0 check (x > 0);
alter table item add x int default 0 unique;
alter table item add x int primary key;
alter table item add x int default 99 references item;
select x from item;
alter table item add parent int references item on delete cascade,
    add code text unique check (code <> '');
update item set parent = 99;
alter table item drop born, drop luck, drop n, drop g;
update item set code = '' where id = 1;
update item set code = 'a';
create domain positive as int not null check (value > 0);
alter table item add p positive;
alter table item add p positive default 0;
alter table item add p positive default 2;
select distinct p from item;
-- A key for a table that had none.
create table log (line text);
alter table log add level int not null;
insert into log values ('a', 1), ('b', 2);
create view lines as select * from log;
alter table log add id serial primary key;
insert into log values ('c', 3, 1);
select count(distinct id) from log;
select * from lines order by line;
-- Rows that the transaction wrote before the column existed.
begin;
insert into log values ('d', 4);
alter table log add seen boolean not null default false;
insert into log (line, level, seen) values ('e', 5, true);
select line, seen from log order by line;
commit;
select line from log where not seen order by line;
-- A prepared statement is planned again, but may not change its result.
prepare every as select * from log where line = 'z';
prepare one as select level from log where line = 'a';
execute every;
execute one;
alter table log add extra int;
execute every;
execute one;
create temporary table scratch (a int);
insert into scratch values (1), (2);
alter table scratch add b text default 'x', add c serial unique;
insert into scratch values (3, null);
select * from scratch order by a;
alter table scratch add d int not null;
select * from scratch where b = 'x' order by a;
-- A view's whole row gains the column; its star does not.
create table w (a int);
insert into w values (1);
create view whole as select w, to_json(w), w.* from w;
create view either as select b from w natural join (select 1 a, 2 b) s;
alter table w add b int default 3;
select * from whole;
select * from either;
