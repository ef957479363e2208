-- A load into an empty table gives its rows the keys that ADD PRIMARY KEY needs.
-- No statement may notice that, before or after the key is added.
create function fill(t text, k text default 'g') returns void language plpgsql as $$
begin
  execute format('insert into %I select %s, g, ''row '' || g from generate_series(1, 600) g', t, k);
end $$;

-- The usual case, with indexes that precede the key.
create table a (id bigint not null, n int, note text) with (sharding = 'range');
select fill('a');
alter table a add constraint a_note_key unique (note);
create index a_n on a (n);
create unique index a_id_n on a (id, n);
create index a_n_id on a (n, id);
-- A table without a key is read in the order of its inserts.
select array(select id from a limit 3);
update a set n = -n where id % 100 = 0;
delete from a where id = 7;
select id, n from a where ctid = (select ctid from a where id = 100);
alter table a add primary key (id);
select count(*), sum(id), sum(n) from a;
select * from a where id between 5 and 9 order by id;
insert into a values (-8, 8, 'row 8');
insert into a values (8, 9, 'other');
insert into a values (7, 7, 'row 7'), (-1, 0, 'first'), (9223372036854775807, 0, 'last');
insert into a values (9, 0, 'x') on conflict (id) do update set n = 99 returning *;
update a set id = 1000 where id = 2;
select id from a order by id limit 3;
select id from a order by id desc limit 3;
set enable_seqscan = off;
select id from a where n between 1 and 3 order by n;
select id from a where note = 'row 2';
reset enable_seqscan;
select attname, attnum from pg_attribute where attrelid = 'a'::regclass and attnum > 0 order by 2;
select a from a where id = 1;
alter table a alter n type bigint;
alter table a drop constraint a_pkey;
insert into a values (1, 5, 'twin');
select count(*), sum(id), sum(n) from a;

-- Duplicates in the load, values that descend, and later inserts.
create table b (id int not null, n int, note text);
select fill('b', 'least(g, 599)');
select count(*), count(distinct id) from b;
alter table b add primary key (id);
delete from b where n = 600;
alter table b add primary key (id);
select * from b where id > 597 order by id;
create table c (id smallint not null, n int, note text) with (sharding = 'range');
select fill('c', 'case when g > 500 then -g else g end');
insert into c values (0, 601, 'later');
select array(select id from c offset 498 limit 4), array(select id from c offset 599);
alter table c add primary key (id);
select id from c order by id limit 2;

-- A second load of the same values.
create table d (id int not null, n int, note text);
select fill('d');
select fill('d');
select count(*), count(distinct id) from d;
truncate d;
begin;
select fill('d');
rollback;
select fill('d');
alter table d add primary key (id);
select count(*) from d where id <= 10;

-- The column changes after the load.
create table e (id int not null, n int, note text);
select fill('e');
update e set id = 5 where id = 6;
alter table e add primary key (id);
update e set id = 700 where n = 6;
alter table e alter id drop not null;
update e set id = null where n = 9;
select n from e where id is null;
alter table e add primary key (id);
update e set id = 9 where n = 9;
alter table e alter id set not null;
alter table e add primary key (id);
select * from e where id in (6, 9, 700) order by id;

-- Transactions.
begin;
create table f (id serial, n int, note text unique);
insert into f (n, note) select g, g from generate_series(1, 600) g;
savepoint s;
alter table f add primary key (id);
insert into f values (5);
rollback to s;
insert into f values (5, 0, 'twin');
delete from f where note = 'twin';
alter table f add primary key (id);
insert into f (n) values (0) returning id;
update f set n = 0 where id = 3;
alter table f alter n type bigint using n + id;
commit;
select count(*), sum(id), sum(n) from f;
create table g (id int not null, n int, note text);
select fill('g');
begin isolation level repeatable read;
select count(*) from g;
alter table g add primary key (id);
insert into g values (601, 0, 'new');
select * from g where id > 599 order by id;
rollback;
insert into g values (1, 0, 'twin');
select * from g where id = 1 order by n;
delete from g where note = 'twin';
begin;
alter table g add constraint first_name primary key (id);
alter table g add extra int;
savepoint s;
alter index first_name rename to second_name;
rollback to s;
select conname from pg_constraint where conrelid = 'g'::regclass and contype = 'p';
alter table g rename constraint first_name to third_name;
commit;
insert into g values (1);

-- A unique index whose entries would begin with the key, and a covering one.
create table h (id int not null, n int, note text, unique (n, id));
create index on h (note) include (n);
select fill('h');
alter table h add primary key (id);
insert into h values (5, 5, 'x') on conflict (n, id) do nothing;
select id, n from h where note = 'row 5';

-- Foreign keys in both directions.
create table parent (id int not null, n int unique, note text);
create table child (id int not null, n int references parent (n) on delete cascade, note text);
select fill('parent'), fill('child');
alter table parent add primary key (id);
alter table child add primary key (id), add foreign key (id) references parent on delete cascade;
delete from parent where id = 4;
insert into child values (601, 1);
select count(*) from child;

-- Partitions that are loaded one by one, and an inheritance child.
create table p (id int not null, n int, note text) partition by range (id);
create table p1 partition of p for values from (1) to (1000);
create table p2 partition of p for values from (1000) to (2000);
select fill('p1'), fill('p2', 'g + 1000');
update p set n = 0 where id in (3, 1003);
delete from p where id = 1004;
alter table p add primary key (id);
update p set id = 1004 where id = 4;
insert into p values (1005);
select tableoid::regclass, * from p where id in (3, 4, 1003, 1004) order by id;
create table top (id int not null, n int, note text);
create table below () inherits (top);
select fill('top'), fill('below');
update top set n = 0 where id = 3;
alter table top add primary key (id);
select tableoid::regclass::text, * from top where id = 3 order by 1;

-- A restore may have its keys in any order.
set check_function_bodies = off;
set row_security = off;
create table u (id uuid not null, n int, note text);
create table v (id uuid not null, n int, note text);
create table w (id bigint not null, n int, note text);
select fill('u', 'md5(g::text)::uuid'), fill('v', 'md5(least(g, 599)::text)::uuid'),
  fill('w', 'g * 7919 % 1009 - 500');
reset all;
alter table u add unique (note);
update u set n = 0 where n = 5;
alter table u add primary key (id);
insert into u values (md5('9')::uuid);
insert into u values ('ffffffff-ffff-ffff-ffff-ffffffffffff', 1, 'last');
select * from u where id = md5('5')::uuid or note = 'last' order by id;
select n from u order by id limit 3;
insert into v values ('ffffffff-ffff-ffff-ffff-ffffffffffff', 601), (md5('x')::uuid, 602);
update v set note = 'changed' where n > 598;
select n, note from v where n > 597 order by n;
alter table v add primary key (id);
delete from v where n = 600;
alter table v add primary key (id);
select count(*) from v;
alter table w add primary key (id);
select id from w order by id limit 3;

-- Rows move between partitions whose hidden keys have different types.
create table m (id uuid not null, n int, note text) partition by range (n);
create table m1 partition of m for values from (1) to (1000);
create table m2 (note text, n int not null, id uuid not null);
alter table m attach partition m2 for values from (1000) to (2000);
select fill('m1', 'lpad(g::text, 32, ''0'')::uuid');
update m set n = n + 1000 where n < 4;
update m set n = 700 where n = 1002;
select tableoid::regclass, * from m where n > 599 order by n;
alter table m add primary key (id, n);
select count(*) from m;
