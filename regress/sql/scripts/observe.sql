-- skaidb
-- Transactions as an operator sees them, and the hidden views behind them.
create table parent (id int primary key, code text unique);
create table child (id int primary key, parent_id int references parent (id), parent_code text constraint "By Code" references parent (code));
insert into parent select i, 'c' || i from generate_series(1, 60) i;
insert into child select i, i, 'c' || i from generate_series(1, 50) i;
-- A block that has locked rows, and is waited for by nobody.
begin;
update parent set code = 'x' where id = 55;
select state, name, keys > 0 as keys, waiting, id, age_ms >= 0 as age from skaidb.transactions where state = 'open';
select skaidb.txn_id() is not null as id;
select count(*) as found from skaidb.transactions t where t.id = skaidb.txn_id();
-- The parent's key is locked by a child, shared.
insert into child values (51, 7, null);
select referenced, shared > 0 as shared, exclusive, waiting from __fkref__child__child_parent_id_fkey where referenced = '(id)=(7)';
select referenced, exclusive > 0 as exclusive from "__fkref__child__By Code" where referenced in ('(code)=(c55)', '(code)=(x)') order by referenced;
rollback;
-- Columns.
describe skaidb.transactions;
describe __txnlog__;
describe __fkref__child__child_parent_id_fkey;
-- The log keeps what was decided. Two placements need two phases.
create table apart (id int primary key) with (replication = 1);
begin;
insert into apart values (1);
update parent set code = 'y' where id = 56;
commit;
select count(*) > 0 as any, count(distinct name) > 0 as named, min(age_ms) >= 0 as age from __txnlog__ where state in ('committed', 'settled');
select * from __txnlog__ where bytes is null or slot is null or state is null;
-- Names are those of the catalog, in the case that they have.
select * from __fkref__child__by_code;
select * from __fkref__child__nothing;
select * from __FKREF__CHILD__child_parent_id_fkey where shared < 0;
select * from "__FKREF__child__child_parent_id_fkey";
select * from public.__txnlog__;
alter table child rename constraint child_parent_id_fkey to renamed;
select * from __fkref__child__child_parent_id_fkey;
select count(*) from __fkref__child__renamed where shared < 0;
-- They can be read only.
insert into skaidb.transactions (state) values ('open');
insert into __txnlog__ (name) values ('x');
update __txnlog__ set name = 'x';
delete from __txnlog__;
\copy __txnlog__ from '/dev/null'
create table __txnlog__ (id int primary key);
drop table __txnlog__;
alter table __txnlog__ set (replication = 1);
alter table __txnlog__ add column x int;
create index on __txnlog__ (name);
insert into __fkref__child__renamed (shared) values (1);
update __fkref__child__renamed set shared = 1;
delete from __fkref__child__renamed;
\copy __fkref__child__renamed from '/dev/null'
drop table if exists __fkref__child__renamed;
alter table __fkref__child__renamed set (replication = 1);
-- A database shows the logs of its tables.
create database observe_other;
\c observe_other
select count(*) from __txnlog__;
select * from __fkref__child__renamed;
\c sql_observe
drop database observe_other;
-- Who is no superuser sees that there are transactions, no more.
create role watcher login;
\c - watcher
select count(*) >= 0 as may from skaidb.transactions;
select * from __txnlog__;
select * from __fkref__child__renamed;
\c - postgres
drop role watcher;
drop table child, parent;
select * from __fkref__child__renamed;
