-- skaidb: what ALTER TABLE refuses; unique indexes in lists and of open tables
create table t (id int primary key, a int unique, b text);
create unique index tb on t (lower(b)) where a > 0;
create table o (primary key (id), unique (mail), unique (id));
insert into o (id, mail) values (1, 'x');
select id from o where mail = 'x';
show indexes;
-- What stands behind them does not show.
select skaidb.placement_of('t_a_key', 1);
select * from t_a_key;

create table k (x int);
alter table t add primary key (a);

-- Not there yet.
alter table t add constraint f foreign key (a) references k (x);
alter table t add unique (b) with (nothing = 1);
alter table t validate constraint t_a_key;
alter table t add unique (b), of k;
insert into t values (1, 1) on conflict (a) do nothing;
-- A primary key that came later is shown as any.
create table later (x int, y int);
insert into later values (1, 2);
alter table later add primary key (y, x);
describe later;
drop index later_pkey;
show indexes;
drop table t, o, k, later;
