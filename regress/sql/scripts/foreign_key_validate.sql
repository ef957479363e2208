-- ADD FOREIGN KEY and VALIDATE CONSTRAINT over several batches of values, by each way of reading the children.
set work_mem = '64kB';
create table p (id int primary key, name text unique, a int, b int, unique (a, b));
insert into p select g, 'n' || g, g / 50, g % 50 from generate_series(1, 3000) g;
create table c (id int primary key, pid bigint, name varchar(10), a int, b int, wide int, ratio int);
insert into c select g, v, 'n' || v, v / 50, v % 50, v, v from generate_series(1, 7000) g, lateral (select 1 + g * 7 % 3000 as v) x;
insert into c (id) select generate_series(7001, 7010);
create index on c (wide, id desc);
create index on c (name desc);
create table f (id float8 primary key);
insert into f select id from p;

-- Its own index, a descending one, other column order, a wider index, and a lossy cast.
alter table c add constraint by_id foreign key (pid) references p;
alter table c add constraint by_name foreign key (name) references p (name);
alter table c add constraint by_pair foreign key (b, a) references p (b, a) match full;
alter table c add constraint by_wide foreign key (wide) references p;
alter table c add constraint by_float foreign key (ratio) references f;
alter table c drop constraint by_id, drop constraint by_name, drop constraint by_pair, drop constraint by_wide, drop constraint by_float;

-- The only orphan has the greatest value, or one that the parent's type lacks.
insert into c values (7011, 3001, 'a', 61, 0, 3001, 3001);
alter table c add foreign key (pid) references p;
alter table c add foreign key (name) references p (name);
alter table c add foreign key (b, a) references p (b, a);
alter table c add foreign key (wide) references p;
alter table c add foreign key (ratio) references f;
update c set pid = 5000000000, a = null where id = 7011;
alter table c add foreign key (pid) references p;
alter table c add foreign key (a, b) references p (a, b) match full;
alter table c add constraint simple foreign key (a, b) references p (a, b);
delete from c where id = 7011;

-- The transaction's own rows count.
alter table c add constraint later foreign key (pid) references p not valid;
begin;
insert into p values (3001);
insert into c values (7011, 3001);
alter table c validate constraint later;
rollback;
alter table c drop constraint later;
begin;
insert into c values (7011, 3001);
alter table c add foreign key (pid) references p;
rollback;
insert into c values (7011, 3001), (7012, 3001);
begin;
delete from c where id = 7011;
alter table c add foreign key (pid) references p;
rollback;
begin isolation level repeatable read;
delete from c where id > 7010 or id <= 100;
alter table c add foreign key (pid) references p;
rollback;
begin isolation level serializable;
select count(*) from p;
alter table c add foreign key (pid) references p;
rollback;
delete from c where id > 7010;

-- A rewrite checks the new values.
alter table c add foreign key (pid) references p;
alter table c alter pid type int using pid + 1;
alter table c alter pid type int;

-- The primary key begins with the column, and the parent has partitions.
create table parts (id int primary key) partition by range (id);
create table parts_1 partition of parts for values from (1) to (1500);
create table parts_2 partition of parts for values from (1500) to (3001);
insert into parts select id from p;
create table line (pid int, n int, primary key (pid, n));
insert into line select id, n from p, generate_series(1, 2) n;
alter table line add constraint k foreign key (pid) references parts;
alter table line drop constraint k;
delete from parts where id = 2500;
alter table line add constraint k foreign key (pid) references parts;

-- The missed values do not fit in memory.
create table nobody (id int primary key);
alter table line add constraint k foreign key (pid) references nobody;

-- A table without a primary key, loaded in the order of its first column.
create table bare (id int not null, pid int);
insert into bare select g, g from generate_series(1, 3001) g;
alter table bare add foreign key (pid) references p;
alter table bare add foreign key (id) references p;
