-- skaidb and PostgreSQL 18: WITHOUT OVERLAPS and PERIOD
\set VERBOSITY sqlstate
\pset format unaligned
\pset tuples_only
select current_database() as db \gset
alter database :db set skaidb.postgres_version = 18;
\connect :db
create extension btree_gist;
create table price (shop text, item int, valid int4range, cents int, primary key (shop, item, valid without overlaps));
insert into price values ('a', 1, '[0,10)', 1), ('a', 1, '[10,20)', 2), ('a', 1, '[25,)', 3), ('b', 1, '(,)', 4);
insert into price values ('a', 1, '[19,21)');
insert into price values ('a', 2, 'empty');
insert into price values ('a', 2, null);
insert into price values ('a', 1, '[5,6)') on conflict do nothing;
create table bad (a int, b int, primary key (a, b without overlaps));
create table bad (b int4range, primary key (b without overlaps));
-- Parents cover a child together.
create table sale (id int primary key, item int, shop text, during int4range,
  constraint priced foreign key (item, shop, period during) references price (item, shop, period valid) deferrable);
select conname, contype, conperiod, pg_get_constraintdef(oid) from pg_constraint where conperiod order by 1;
insert into sale values (1, 1, 'a', '[5,15)'), (2, 1, 'a', '[30,)'), (3, 1, 'b', '(,0)'), (4, null, 'a', '[22,23)');
insert into sale values (5, 1, 'a', '[15,27)');
insert into sale values (5, 1, 'a', '[20,21)');
insert into sale values (5, 2, 'a', '[1,2)');
insert into sale values (5, 1, 'a', 'empty');
update sale set during = '[5,21)' where id = 1;
-- A parent may lose only the instants that no child needs, or that another takes over.
delete from price where cents = 2;
update price set valid = '[11,20)' where cents = 2;
update price set valid = '[10,15)' where cents = 2;
update price set cents = 5 where cents = 2;
update price set item = 2 where cents = 3;
with gone as (delete from price where cents = 1 returning *)
  insert into price select shop, item, r, 6 from gone, unnest('{"[0,7)","[7,10)"}'::int4range[]) r;
delete from price where valid = '[7,10)';
begin;
set constraints priced deferred;
delete from price where cents = 3;
insert into price values ('a', 1, '[28,40)', 7), ('a', 1, '[40,)', 8);
commit;
begin;
set constraints priced deferred;
delete from price where cents = 8;
insert into price values ('a', 1, '[41,)', 9);
commit;
truncate price;
select * from price order by shop, valid;
-- Existing rows are validated, also after a rewrite.
alter table sale alter id type bigint;
alter table price alter cents type bigint;
delete from price where cents = 7;
alter table sale drop constraint priced;
insert into sale values (6, 1, 'a', '[14,16)');
alter table sale add foreign key (shop, item, period during) references price;
delete from sale where id = 6;
alter table sale add foreign key (shop, item, period during) references price;
alter table sale add foreign key (shop, item, during) references price;
alter table sale add foreign key (shop, item, period during) references price on delete cascade;
-- Multiranges, bounds of both kinds, and a table that refers to itself.
create table unit (id int, valid nummultirange, above int, unique (id, valid without overlaps),
  foreign key (above, period valid) references unit (id, period valid));
insert into unit values (1, '{[0,1], [5,6)}', null), (1, '{(1,2)}', null), (2, '{[0.5,1.5], [5,5]}', 1);
insert into unit values (3, '{[1,2]}', 1);
insert into unit values (null, '{}', null);
delete from unit where valid = '{(1,2)}';
delete from unit;
-- A partition cannot get a second primary key.
create table stay (id int, valid int4range, primary key (id, valid without overlaps)) partition by list (id);
create table stay_1 (id int, valid int4range, primary key (id, valid));
alter table stay attach partition stay_1 for values in (1);
-- A temporal primary key determines the other columns of a group.
create table rate (id int, valid int4range, amount int, primary key (id, valid without overlaps));
insert into rate select 1, int4range(g * 10, g * 10 + 10), g from generate_series(1, 300) g where g <> 200;
insert into rate values (1, '(,10)', 0), (1, '[4000,)', 0), (1, '[3010,3900)', 0), (2, '[0,5)', 0);
create view totals as select amount, count(*) from rate group by id, valid;
select sum(amount), sum(count) from totals;
select amount from rate group by id;
select count(*) from pg_depend where refobjid = (select oid from pg_constraint where conname = 'rate_pkey') and deptype = 'n';
alter table rate drop constraint rate_pkey;
-- A parent with many periods is searched by ranges.
create table charge (id int, during int4range, foreign key (id, period during) references rate);
insert into charge values (1, '[15,16)'), (2, '[1,2)'), (1, '[2995,3500)'), (1, '[5000,)'), (1, '(,25)');
insert into charge values (1, '[10,2000)');
insert into charge values (1, '[2010,2011)');
insert into charge values (1, '[1999,2001)');
insert into charge values (1, '[2009,2011)');
insert into charge values (1, '[3899,4001)');
delete from rate where amount = 300;
delete from rate where amount = 250;
insert into charge values (1, '[2500,2501)');
drop table charge;
alter table rate drop constraint rate_pkey cascade;
select to_regclass('totals');
