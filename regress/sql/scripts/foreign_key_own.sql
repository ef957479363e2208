-- skaidb: foreign keys in BEGIN ATOMIC and over partitions, in parts, and what is refused
create table p (id int primary key);
create table c (id int primary key, pid int references p on delete cascade);
show indexes;
insert into p values (1), (2);

-- BEGIN ATOMIC: a statement that fails leaves the transaction open.
begin atomic;
insert into c values (1, 9);
insert into c values (1, 1), (2, 2);
delete from p where id = 2;
select * from c;
insert into p values (3);
insert into c values (3, 3);
commit;
select * from c order by id;

-- In a partition: both sides of it, and one that is elsewhere.
create table tp (t int, id int, primary key (t, id)) with (distribute_by = (t));
create table tc (t int, id int, pid int, primary key (t, id), foreign key (t, pid) references tp on delete cascade) with (distribute_by = (t));
insert into tp values (1, 1), (2, 1);
begin atomic partition (t = 1);
insert into tc values (1, 1, 1), (1, 2, 7);
insert into tc values (1, 1, 1);
insert into tp values (1, 7);
insert into tc values (1, 2, 7);
delete from tp where t = 1 and id = 1;
commit;
select * from tc;
create table codes (id int primary key, code text unique);
insert into codes values (1, 'a');
create table far (t int, id int, pid int references codes, code text references codes (code), primary key (t, id)) with (distribute_by = (t));
begin atomic partition (t = 1);
insert into far values (1, 1, 1, null), (1, 2, null, 'a');
insert into far values (1, 3, 2, null);
insert into far values (1, 3, null, 'b');
select * from codes;
commit;
select * from far order by id;
delete from codes;
-- Children elsewhere are seen, however they are found, and cannot be changed.
insert into tp values (1, 11), (1, 12), (1, 13), (1, 14), (1, 15);
create table by_index (t int, id int, pt int, pid int, primary key (t, id), foreign key (pt, pid) references tp on update cascade) with (distribute_by = (t));
create table by_key (t int, pt int, primary key (t, pt), foreign key (pt, t) references tp on delete restrict) with (distribute_by = (t));
create table unplaced (id int primary key, pt int, pid int, foreign key (pt, pid) references tp on delete cascade);
insert into by_index values (2, 1, 1, 11);
insert into by_key values (12, 1);
insert into unplaced values (1, 1, 13);
begin atomic partition (t = 1);
delete from tp where t = 1 and id = 11;
update tp set id = 21 where t = 1 and id = 11;
delete from tp where t = 1 and id = 12;
delete from tp where t = 1 and id = 13;
delete from tp where t = 1 and id = 14;
insert into by_index values (1, 1, 2, 1);
insert into by_index values (1, 2, 2, 2);
commit;
select * from tp order by t, id;
select * from by_index order by t;
drop table by_index, by_key, unplaced;

-- Copies are compared and mended as they are: only VALIDATE finds an orphan.
create table late (id int primary key, pid int);
insert into late values (1, 1), (2, 99);
alter table late add constraint late_fk foreign key (pid) references p not valid;
repair cluster \g /dev/null
select * from late order by id;
alter table late validate constraint late_fk;
drop table late;

-- Bit by bit is not for tables with relatives.
set skaidb.statement_atomicity = off;
insert into c values (10, 1), (11, 9);
delete from p where id in (1, 3);
select * from c order by id;
reset skaidb.statement_atomicity;

-- Rows of ON CONFLICT that meet each other are written in rounds: each is checked.
set skaidb.statement_atomicity = off;
insert into c values (20, 9), (20, 9) on conflict do nothing;
insert into c values (20, 9), (20, 9), (21, null) on conflict do nothing;
insert into c values (22, null), (22, 9), (23, 9) on conflict do nothing;
insert into c values (24, null), (24, 9), (25, null) on conflict do nothing;
insert into c values (26, 9), (26, 9) on conflict (id) do update set pid = null;
select * from c order by id;
reset skaidb.statement_atomicity;

-- The default mode may be spelled out.
create table x (id int references p not deferrable initially immediate);
drop table x, far, codes, tc, tp, c, p;
-- keys that move onto each other's, in one statement: PostgreSQL depends on the order
create table mv (id int primary key);
insert into mv select i from generate_series(1, 40) i;
create table mc (id int primary key, r int references mv on update cascade);
insert into mc select id, id from mv;
update mv set id = id - 1;
select count(*) from mc where r = id - 1;
update mv set id = id + 1;
select count(*) from mc where r = id;
update mv set id = 3 - id where id < 3;
select count(*) from mc where r = id;
drop table mc, mv;
-- Each stays with its parent, also where the key reaches it on several paths.
create table tenant (id int primary key, name text, unique (name, id));
create table project (t int references tenant on update cascade, id int, primary key (t, id));
create table task (was int primary key, t int references tenant on update cascade, name text, project int,
    foreign key (t, project) references project on update cascade,
    foreign key (name, t) references tenant (name, id) on update cascade);
insert into tenant select i, 'n' || i % 2 from generate_series(1, 5) i;
insert into project select id, 1 from tenant;
insert into task select id, id, name, 1 from tenant;
update tenant set id = id + 1;
select was, t from task order by was;
update tenant set id = id - 2;
select was, t from task order by was;
drop table task, project, tenant;
-- Rows may exchange keys that nobody follows.
create table mv (id int primary key);
create table mc (id int primary key, r int references mv on update set null, s int references mv);
insert into mv values (1), (2), (3);
insert into mc select id, id, id from mv;
update mv set id = 3 - id where id < 3;
select * from mc order by id;
drop table mc, mv;
