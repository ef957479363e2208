-- skaidb
-- AS OF SYSTEM TIME: its forms, its errors, and schema changes after that time.
create table stock (id int primary key, item text, n int);
create index on stock (item);
insert into stock values (1, 'bolt', 10), (2, 'nut', 20), (3, 'washer', 30);
create table emptied (id int primary key);
create table retyped (id int primary key, n int);
create table renewed (id int primary key);
insert into emptied values (1);
insert into retyped values (1, 1);
truncate renewed;
insert into renewed values (7);
select from pg_sleep(0.02);
select now() as before \gset
select from pg_sleep(0.02);
update stock set item = 'screw', n = 11 where id = 1;
delete from stock where id = 2;
insert into stock values (4, 'nut', 40);

-- The clause follows FROM, or ends the statement.
select * from stock as of system time :'before' order by id;
select id from stock s where item = 'nut' as of system time :'before';
select count(*), sum(n) from stock as of system time :'before'::timestamptz + interval '1 us';
select sum(n) from stock as of system time now();
select a.id, b.id from stock a join stock b on b.n = 2 * a.n as of system time :'before' order by 1;
select 'as of system time ''-1s''' as "as of system time" /* as of system time 'x' */;
select id from stock as of system time '-0s' except select id from stock;
select * from (select id from stock except select 1) s as of system time :'before' order by 1;
set storage.history_retention = '1h';
prepare past as select n from stock as of system time $1 where id = $2;
execute past(:'before', 1);
execute past('-0s', 1);
create table copied as execute past(:'before', 1);
copy (select * from stock as of system time :'before' order by id) to stdout;
set consistency one;
select sum(n) from stock as of system time :'before';
set consistency quorum;

-- In a READ COMMITTED block the query does not see the block's own writes.
begin;
update stock set n = 0;
declare old cursor for select n from stock as of system time :'before' order by id;
fetch 2 from old;
select sum(n) from stock as of system time :'before';
select sum(n) from stock;
fetch from old;
rollback;
set default_transaction_isolation = serializable;
select sum(n) from stock as of system time :'before';
reset default_transaction_isolation;

-- A block.
begin as of system time :'before';
select current_setting('transaction_isolation'), current_setting('transaction_read_only');
select sum(n) from stock;
select sum(n) from stock as of system time :'before';
select sum(n) from stock as of system time '-1ms';
rollback;
begin isolation level serializable;
set transaction as of system time :'before';
select item from stock where id = 2;
commit;
select item from stock where id = 2;
begin;
select sum(n) from stock;
set transaction as of system time :'before';
rollback;
begin isolation level repeatable read;
select sum(n) from stock as of system time :'before';
rollback;

-- The past is read-only.
create sequence ticket;
delete from stock as of system time :'before';
select * from stock as of system time :'before' for update;
select nextval('ticket') as of system time :'before';
begin read write as of system time :'before';
begin as of system time :'before';
insert into stock values (9);
rollback;
begin as of system time :'before';
set transaction read write;
rollback;
begin as of system time :'before';
reset transaction_read_only;
delete from stock;
rollback;

-- Times that cannot be read. The details name the present time.
\set VERBOSITY sqlstate
select * from stock as of system time '1 minute';
select * from stock as of system time 'infinity';
select * from stock as of system time '178000000 years';
select * from stock as of system time '-1 day';
select * from stock as of system time '1960-01-01';
select * from stock as of system time '-178000000 years';
\set VERBOSITY default
select * from stock as of system time 'soon';
select * from stock as of system time null;
select * from stock as of system time 5;
select * from stock as of system time n;
select * from stock as of system time (select now());
select * from (select * from stock as of system time '-1s') s;
select * from stock as of system time '-1s' join emptied using (id);
create view old_stock as select * from stock as of system time '-1s';

-- Later indexes are not used.
create index late on stock (n);
create unique index late_unique on stock (n, item);
create global index late_global on stock ((n + 1));
select id from stock as of system time :'before' where n = 20;
select id from stock as of system time :'before' where n = 10 and item = 'bolt';
select id from stock as of system time :'before' where n + 1 = 21;
explain (costs off) select id from stock as of system time :'before' where item = 'nut';
explain (costs off) select id from stock as of system time :'before' where n = 20;

-- A later table or column is refused, and so is a table that has lost its rows.
create table later as select 1 as id;
truncate emptied;
alter table retyped alter n type text;
alter table renewed add note text default 'none';
select * from later as of system time :'before';
select * from emptied as of system time :'before';
select count(*) from retyped as of system time :'before';
select * from renewed as of system time :'before';
alter table stock drop item cascade, add item text;
select id from stock as of system time :'before' order by id;
select item from stock as of system time :'before' order by id;

drop table stock, emptied, retyped, renewed, later;
drop sequence ticket;
