-- blocks and statements are all or nothing
create table t (id int primary key, v text, n int not null default 0);
insert into t select i, 'v' || i from generate_series(1, 20) i;

-- A statement that fails half way leaves nothing.
insert into t select i, 'w' from generate_series(15, 40) i;
select count(*), max(id) from t;
insert into t values (100, 'a'), (101, 'b'), (100, 'c');
select count(*) from t where id >= 100;
update t set n = 10 / (id - 7);
select sum(n) from t;

-- A block shows its own writes, and ROLLBACK undoes them.
begin;
insert into t values (50, 'new');
update t set v = 'changed' where id <= 3;
delete from t where id between 4 and 6;
select id, v from t where id < 8 or id > 20 order by id;
select count(*) from t;
rollback;
select id, v from t where id < 8 or id > 20 order by id;

-- COMMIT keeps them.
begin;
update t set n = n + 1 where id = 1;
update t set n = n + 1 where id = 1;
insert into t values (60, 'kept') returning *;
commit;
select id, v, n from t where n > 0 or id = 60 order by id;

-- An error ends all but ROLLBACK, also back to a savepoint.
begin;
insert into t values (70, 'a');
savepoint s;
insert into t values (71, 'b');
insert into t values (70, 'again');
select 1;
rollback to s;
insert into t values (72, 'c');
commit;
select id from t where id >= 70 order by id;
begin;
delete from t;
insert into t values (1, 'x'), (1, 'y');
commit;
select count(*) from t;

-- ON CONFLICT, many rows at once.
insert into t values (1, 'one'), (200, 'two hundred') on conflict do nothing;
insert into t (id, v) values (1, 'one'), (201, 'new') on conflict (id) do update set v = excluded.v, n = t.n + 1 returning id, v, n;
begin;
insert into t (id, v) values (1, 'uno'), (202, 'new') on conflict (id) do update set v = excluded.v || t.v;
select id, v from t where id in (1, 202) order by id;
rollback;
select id, v from t where id in (1, 202) order by id;

-- A key that is changed.
update t set id = 301 where id = 201;
select id, v from t where id in (201, 301);
update t set id = 1 where id = 301;
begin;
update t set id = 302 where id = 301;
insert into t values (301, 'other');
commit;
select id, v from t where id > 300 order by id;
drop table t;

-- By an index, with what the block has written.
create table p (id int primary key, a int, b text);
create index p_a on p (a, b);
create index p_low on p (lower(b)) where a > 3;
insert into p select i, i % 7, 'B' || i from generate_series(1, 40) i;
begin;
update p set a = 3 where id = 5;
update p set a = 5 where id in (3, 10);
delete from p where id = 17;
insert into p values (50, 3, 'own'), (51, 4, 'OWN');
select id from p where a = 3 order by id;
select id, b from p where a = 3 order by b limit 4;
select id, b from p where a = 3 order by b desc limit 4;
select count(*) from p where a = 3;
select id from p where lower(b) = 'own' and a > 3;
update p set b = 'x' where a = 3 and b >= 'B3';
select id, b from p where a = 3 order by id;
rollback;
select count(*) from p where a = 3;
drop table p;

-- Row locks.
create table q (id int primary key, n int);
insert into q select i, i % 3 from generate_series(1, 9) i;
select * from q where n = 1 order by id for update;
select id + 1 as next, n from q order by n desc, id limit 2 for no key update skip locked;
select distinct n from q for update;
select n from q group by n for share;
select count(*) from q for update;
select id from q union select 1 for update;
select id from q for update of nope;
select 1 for update;
select id from q x where id = 2 for key share of x nowait;
begin;
select id from q where id < 3 order by id for update;
update q set n = 7 where id = 1;
delete from q where id = 2;
select * from q where id < 4 order by id for update;
commit;
select * from q where id < 4 order by id;
declare c cursor with hold for select * from q for share;
drop table q;

-- AND CHAIN: the next one has the properties of the one before it
begin read only;
commit and chain;
show transaction_read_only;
rollback and chain;
show transaction_read_only;
select 1/0;
commit and chain;
show transaction_read_only;
commit;
show transaction_read_only;
-- A failure undoes the modes of BEGIN, or those since the last savepoint.
begin isolation level serializable read only;
select 1/0;
commit and chain;
select current_setting('transaction_isolation'), current_setting('transaction_read_only');
rollback;
begin isolation level serializable;
savepoint p;
set transaction read only;
select 1/0;
rollback and chain;
select current_setting('transaction_isolation'), current_setting('transaction_read_only');
rollback;
