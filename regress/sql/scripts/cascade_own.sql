-- skaidb: long cascades, within statement_size_limit and page by page
create table p (id int primary key, note text);
create table c (id int primary key, pid int references p on delete cascade on update cascade);
create table g (id int primary key, cid int references c on delete cascade);
create table s (id int primary key, cid int references c on delete set null);
create table d (id int primary key, pid int default 9 references p on delete set default);
insert into p select i, 'x' from generate_series(1, 9) i;
insert into c select i, 1 + i % 2 from generate_series(1, 500) i;
insert into g select i, 1 + i % 3 from generate_series(1, 3300) i;
insert into s select i, i from generate_series(1, 500) i;
insert into d select i, 2 from generate_series(1, 1200) i;

-- All or nothing, as far as that goes.
set statement_size_limit = '200kB';
delete from p where id = 2;
select count(*) from c;

-- Page by page.
set skaidb.statement_atomicity = off;
delete from p where id = 2;
select count(*), min(pid), max(pid) from c;
select cid, count(*) from g group by cid order by cid;
select count(*), count(cid), min(cid % 2) from s;
select pid, count(*) from d group by pid;

-- A key that changes takes its children along in one transaction.
create table u (id int primary key, pid int references p on update cascade, t text);
reset statement_size_limit;
insert into u select i, 8 from generate_series(1, 3000) i;
set statement_size_limit = '200kB';
update p set id = 10 where id = 8;
select pid, count(*) from u group by pid;

-- Rows that only refer to others are applied batch by batch, up to an error.
set statement_size_limit = '10MB';
insert into u select i, 9, repeat('x', 100000) from generate_series(5001, 5150) i;
select count(*) from u where pid = 9;
insert into u select i, 9 + 0 / (5450 - i), repeat('x', 100000) from generate_series(5301, 5450) i;
select count(*) between 50 and 100 from u where id > 5300;
reset skaidb.statement_atomicity;
insert into u select i, 9, repeat('x', 100000) from generate_series(6001, 6150) i;
set skaidb.statement_atomicity = off;
set statement_size_limit = '200kB';

-- Rows that refer to each other; and NO ACTION, which may mean rows that go
-- later: then all of it is one transaction.
create table tree (id int primary key, up int references tree on delete cascade);
insert into tree values (0, null);
insert into tree select i, i / 10 from generate_series(1, 400) i;
insert into tree select i, i - 1 from generate_series(401, 430) i;
delete from tree where id = 0;
select count(*) from tree;
-- What the statement has yet to look at is as it was when it began.
create table list (id int primary key, up int references list on delete set null);
insert into list values (0, null);
insert into list select i, i - 1 from generate_series(1, 2500) i;
delete from list where up is not null;
select * from list;
insert into tree select i, nullif(i / 2, 0) from generate_series(1, 2500) i;
delete from tree where id > 1;
\echo :ROW_COUNT
create table boss (id int primary key, dept int);
create table dept (id int primary key, boss int references boss on delete set null);
alter table boss add foreign key (dept) references dept on delete cascade;
insert into dept select i from generate_series(1, 3000) i;
insert into boss select i, i from generate_series(1, 3000) i;
update dept set boss = id % 3000 + 1;
delete from dept where boss <> 3;
select * from dept;
alter table dept drop constraint dept_boss_fkey;
drop table list, boss, dept;
create table h (id int primary key, pid int references p on delete cascade, after int references h);
reset statement_size_limit;
insert into h select i, 7, case when i < 3000 then i + 1 end from generate_series(1, 3000) i;
set statement_size_limit = '200kB';
delete from p where id = 7;
select count(*) from h;
create table head (id int primary key);
create table follows (id int primary key, hid int references head on update cascade);
insert into head values (1);
reset statement_size_limit;
insert into follows select i, 1 from generate_series(1, 4000) i;
set statement_size_limit = '100kB';
update head set id = 3 where id = 1;
select count(*) from follows where hid = 3;
drop table follows, head;
drop table h, u, tree, d, s, g, c, p;

-- A condition on the whole row cannot follow a change of columns during the cascade.
create table duty (id int primary key);
create table task (id int primary key references duty on delete cascade);
create table shift (id int primary key, pad int, n int, task int references task on delete set null);
create function unpad() returns trigger language plpgsql as 'begin alter table shift drop pad; return old; end';
create trigger unpad before delete on task for each row execute function unpad();
create function is_small(s shift) returns bool language plpgsql as 'begin return s.n < 5; end';
insert into duty values (1);
insert into task values (1);
insert into shift values (1, 2, 3, 1);
alter table shift add constraint small check (is_small(shift));
delete from duty;
alter table shift drop constraint small;
create trigger same before update on shift for each row when (is_small(old)) execute function suppress_redundant_updates_trigger();
delete from duty;
table shift;
