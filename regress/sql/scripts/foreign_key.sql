-- Foreign keys: definitions, what rows they allow, what happens to children.
\pset null '(null)'

-- Definitions, and what is wrong with some.
create table p (id int primary key, email text unique, a int, b int, note text, unique (a, b));
create table q (id int);
create table c (id int primary key, pid int references p);
create table d (id int primary key, pid bigint references p (id), mail varchar(20) references p (email), x int, y int, foreign key (x, y) references p (a, b));
create table e (id int references nowhere);
create table e (id int references q);
create table e (id int references q (id));
create table e (id int references p (a));
create table e (id int references p (a, b));
create table e (id int references p (nix));
create table e (id text references p);
create table e (id int, foreign key (nix) references p);
create table e (id int, foreign key (id, id) references p (a, a));
create table e (id int references p on delete set null (id));
create table e (id int, other int, foreign key (id) references p on delete set null (other));
create table e (id int primary key, constraint z foreign key (id) references p, constraint z foreign key (id) references p);
create table e (id int primary key, up int references e, mail text unique references e (mail));
drop table e;

-- Children need a parent.
insert into c values (1, 1);
insert into p values (1, 'ann', 1, 1), (2, 'bob', 1, 2), (3, 'eve', null, 3);
insert into c values (1, 1), (2, null);
insert into c values (3, 1), (4, 9), (5, 8);
insert into c values (1, 9);
update c set pid = 9 where id = 1;
update c set pid = 2 where id = 1;
update c set id = 10 where id = 1;
insert into d values (1, 1, 'ann', 1, 2);
insert into d values (2, 1, 'nobody', 1, 2);
insert into d values (2, 5000000000, 'ann', 1, 2);
insert into d values (2, 1, 'ann', 1, 3);
insert into d values (2, 1, 'ann', null, 3);
select * from c order by id;
select * from d order by id;

-- Parents keep their children.
delete from p where id = 2;
delete from p where id = 1;
delete from p where id = 3;
update p set id = 7 where id = 1;
update p set email = 'x' where id = 1;
update p set email = 'y', note = 'changed' where id = 2;
update p set b = 5 where id = 2;
update p set id = 1 where id = 1;
delete from c;
delete from d;
delete from p;
select count(*) from p;

-- What is gone from both at once, and keys that change hands.
insert into p values (1, 'ann', 1, 1), (2, 'bob', 1, 2);
insert into c values (1, 1), (2, 2);
delete from c where pid = 1;
delete from p where id = 1;
delete from p where id = 2;
drop table p;
drop table p, c;
drop table p cascade;
insert into c values (5, 99);
drop table c, d, q;

-- Actions.
create table p (id int primary key, code text unique);
create table c1 (id int primary key, pid int references p on delete cascade on update cascade);
create table c2 (id int primary key, pid int references p on delete set null on update set null, code text references p (code) on update cascade on delete set null);
create table c3 (id int primary key, pid int default 1 references p on delete set default on update set default);
create table g (id int primary key, cid int references c1 on delete cascade on update cascade);
insert into p values (1, 'one'), (2, 'two'), (3, 'three'), (4, 'four');
insert into c1 select i, 1 + i % 4 from generate_series(1, 12) i;
insert into c2 values (1, 2, 'two'), (2, 3, 'three'), (3, 4, 'one');
insert into c3 values (1, 2), (2, 3), (3, default);
insert into g select i, i from generate_series(1, 12) i;
delete from p where id = 2;
update p set id = 30, code = 'thirty' where id = 3;
select * from c1 order by id;
select * from c2 order by id;
select * from c3 order by id;
select count(*), min(cid) from g;
delete from p where id = 1;
update c1 set id = id + 100;
select * from g order by id;
delete from c3;
delete from p;
select count(*) from c1;
select count(*) from g;
select * from c2 order by id;
drop table g, c1, c2, c3, p;

-- Only the columns that are named get their defaults.
create table p (a int, b int, primary key (a, b));
create table c (id int primary key, a int default 1, b int default 2, foreign key (a, b) references p on delete set default (b));
insert into p values (7, 2), (7, 8), (1, 2);
insert into c values (1, 7, 8), (2, 7, 2);
delete from p where b = 8;
select * from c order by id;
delete from p where a = 7;
drop table c, p;

-- RESTRICT, and columns that may not be NULL.
create table p (id int primary key);
create table c (id int primary key, pid int not null references p on delete set null on update restrict);
insert into p values (1), (2);
insert into c values (1, 1);
delete from p where id = 1;
update p set id = 3 where id = 1;
update p set id = 4 where id = 2;
drop table c, p;

-- Several columns: SET NULL of some, MATCH FULL.
create table p (t int, id int, primary key (t, id));
create table c (t int, id int, pid int, primary key (t, id), foreign key (t, pid) references p on delete set null (pid));
create table f (id int primary key, t int, pid int, foreign key (pid, t) references p (id, t) match full on update cascade);
insert into p values (1, 1), (1, 2), (2, 1);
insert into c values (1, 1, 1), (1, 2, 2), (2, 1, 1), (2, 2, null);
delete from p where t = 1 and id = 2;
select * from c order by t, id;
insert into f values (1, 1, 1), (2, null, null);
insert into f values (3, 1, null);
insert into f values (3, 1, 9);
update p set id = 5 where t = 2;
update p set t = 7 where t = 1;
drop table c;
update p set t = 7 where t = 1;
select * from f order by id;
drop table f, p;

-- A table that refers to itself.
create table tree (id int primary key, up int references tree on delete cascade);
insert into tree values (2, 1), (3, 2), (1, null), (4, 4);
insert into tree values (5, 6);
delete from tree where id = 1;
select * from tree;
delete from tree;
drop table tree;
create table emp (id int primary key, boss int references emp);
insert into emp values (1, null), (2, 1), (3, 2);
delete from emp where id = 1;
delete from emp where id in (1, 2);
delete from emp where id in (2, 3);
update emp set id = 10, boss = 10;
select * from emp;
drop table emp;

-- ALTER TABLE.
create table p (id int primary key, mail text constraint pm unique);
create table c (id int primary key, pid int, mail text);
insert into p values (1, 'a'), (2, 'b');
insert into c values (1, 1, 'a'), (2, 2, 'b'), (3, 5, null);
alter table c add foreign key (pid) references p;
insert into c values (4, 5, null);
alter table c add constraint cp foreign key (pid) references p not valid;
alter table c add constraint cp foreign key (pid) references p not valid;
insert into c values (5, 6, null);
alter table c validate constraint cp;
delete from c where pid > 2;
alter table c validate constraint cp;
alter table c validate constraint c_pkey;
alter table c validate constraint nix;
alter table c add foreign key (mail) references p (mail) on delete cascade;
alter table p drop constraint pm;
alter table p drop constraint pm cascade;
insert into c values (6, 1, 'z');
alter table c rename constraint cp to cq;
alter table c rename constraint cq to c_pkey;
delete from p where id = 1;
alter table c drop constraint cq, add constraint cq foreign key (pid) references p on delete cascade;
delete from p where id = 1;
select * from c order by id;
alter table c drop constraint cq;
alter table c drop constraint cq;
delete from p;
drop table p;
drop table c;

-- In a block.
create table p (id int primary key);
create table c (id int primary key, pid int references p on delete cascade);
begin;
insert into p values (1);
insert into c values (1, 1), (2, 1);
savepoint s;
insert into c values (3, 2);
rollback to s;
insert into p values (2);
insert into c values (3, 2);
delete from p where id = 1;
select * from c;
commit;
select * from c;
begin;
delete from p;
insert into c values (4, 2);
rollback;
begin;
delete from p;
select count(*) from c;
rollback;
select count(*) from c;
insert into c values (3, 9) on conflict do nothing;
insert into c values (3, 9) on conflict (id) do update set pid = excluded.pid;
drop table c, p;
-- keys that move onto each other's places, children with them
create table mv (id int primary key);
insert into mv values (3), (1), (2), (5), (4);
create table mc (id int primary key, r int references mv on update cascade);
insert into mc select id, id from mv;
update mv set id = id + 100 where id > 0;
update mv set id = id - 101 where id = 101;
update mv set id = id - 101 where id = 102;
select id, r from mc order by id;
drop table mc, mv;

-- A key that changes twice in one statement, the second time to one that was given up.
create table usr (id int primary key);
create table pair (a int references usr on update cascade, b int references usr on update cascade, primary key (a, b));
create table msg (id int primary key, a int, b int, foreign key (a, b) references pair on update cascade);
insert into usr values (2), (1), (0);
insert into pair values (2, 1), (2, 0), (1, 2);
insert into msg values (1, 2, 1), (2, 2, 0), (3, 1, 2);
update usr set id = id + 1;
select * from msg order by id;
update usr set id = id + 100;
select * from msg order by id;
drop table msg, pair, usr;
-- And one that comes back to where it has been.
create table usr (id int primary key, x int, y int, unique (x, y));
create table pair (a int default 2 references usr on update cascade, b int default 1 references usr on update cascade, primary key (a, b),
    foreign key (a, b) references usr (x, y) on update set default);
create table msg (id int primary key, a int, b int, foreign key (a, b) references pair on update cascade);
insert into usr values (1, 2, 2), (7, 1, 1), (8, 2, 1);
insert into pair values (1, 1);
insert into msg values (1, 1, 1);
update usr set id = 2, x = 9 where id = 1;
select * from msg;
drop table msg, pair, usr;

-- An action gives a column that is GENERATED ALWAYS nothing but its default.
create table p (a int, b int, primary key (a, b));
insert into p values (1, 1), (2, 1), (9, 9);
create table c (a int generated always as identity, b int, foreign key (a, b) references p on update cascade on delete cascade);
insert into c (b) values (1);
update p set a = 3 where a = 1;
update p set b = 8 where a = 9;
delete from p where a = 1;
insert into p values (1, 1);
drop table c;
create table c (a int generated always as identity, b int, foreign key (a, b) references p on update set null on delete set null);
insert into c (b) values (1);
update p set a = 3 where a = 1;
delete from p where a = 1;
drop table c;
create table c (a int generated always as identity, b int default 1, foreign key (a, b) references p on update set default on delete set null (b));
insert into c (b) values (1);
update p set a = 3 where a = 1;
delete from p where a = 2;
select * from c;
drop table c, p;

-- Nobody refers to a NULL, not even where NULLs are not distinct.
create table np (id int primary key, k int unique nulls not distinct);
create table nc (id int primary key, k int references np (k) on delete cascade on update cascade);
create table nn (id int primary key, k int references np (k));
insert into np values (1, null), (2, 2);
insert into nc values (1, null), (2, 2);
insert into nn values (1, null);
update np set k = 9 where id = 1;
update np set k = null where id = 1;
delete from np;
select * from nc;
drop table nc, nn, np;

-- Names are a table's own.
create table np (id int primary key);
create table nc (r int, s int, constraint fk foreign key (r) references np);
create table nd (r int, s int, constraint o foreign key (s) references np, constraint fk foreign key (r) references np);
alter table nc add constraint f foreign key (r) references np, add constraint f foreign key (s) references np;
alter table nc add constraint fk foreign key (s) references np;
alter table nc add constraint fk foreign key (s) references np not valid, validate constraint fk;
alter table nc add constraint f foreign key (s) references np not valid, validate constraint f;
alter table nc add constraint fk foreign key (s) references np, drop constraint fk;
insert into nc values (1, null);
insert into nc values (null, 1);
drop table nc, nd, np;

-- Thousands of keys that change, and children that go before their parents.
create table np (id int primary key, a int unique);
create table nc (id int primary key, p int references np on update cascade, a int references np (a) on update cascade);
insert into np select i, i from generate_series(1, 3000) i;
insert into nc select i, i, 3001 - i from generate_series(1, 3000) i;
update np set a = a + 100000;
update np set id = id * 2 + 100000;
select count(*) from nc join np on nc.p = np.id where np.a = 100000 + nc.id;
select count(*) from nc join np on nc.a = np.a where np.id = 100000 + 2 * (3001 - nc.id);
delete from nc;
delete from np;
drop table nc, np;

-- Onto a key that the same statement adds: both, or neither.
create table own (a int, b int, c text);
insert into own values (1, 1, 'x'), (2, 3, 'x');
alter table own add unique (a), add foreign key (b) references own (a);
alter table own add unique (c), add foreign key (c) references own (c);
alter table own add unique (a, c), add foreign key (b) references own (a);
begin;
insert into own values (9, 9, 'x');
alter table own add unique (a), add foreign key (c) references own (a);
rollback;
insert into own values (1, 7, 'y');
delete from own where b in (3, 7);
alter table own add unique (a), add foreign key (b) references own (a);
insert into own values (1, 1);
insert into own values (2, 3);
alter table own drop constraint own_a_key;
alter table own drop constraint own_b_fkey;
alter table own drop constraint own_a_key, add constraint own_a_key unique (a),
    add foreign key (b) references own (a);
alter table own drop constraint own_a_key cascade;
alter table own add foreign key (b, c) references own on delete cascade,
    add foreign key (c, b) references own (c, a), add primary key (a, c);
insert into own values (2, 1, 'x');
insert into own values (3, 1, 'y');
delete from own where a = 1;
select * from own;
drop table own;

-- The order in which two keys delete children decides whether a descendant is refused.
create table team (id int primary key);
create table game (id int primary key, home int references team on delete cascade,
    away int references team on delete cascade);
create table ticket (id int primary key, game int references game on delete cascade);
create table swap (id int primary key, given int references ticket on delete cascade,
    taken int references ticket on delete restrict);
create table rematch (id int primary key, first int references game on delete cascade,
    second int references game on delete restrict);
insert into team values (1), (2);
insert into game values (1, null, 1), (2, 2, null);
insert into rematch values (1, 1, 2);
delete from team;
select count(*) from rematch;
drop table rematch;
insert into team values (1), (2);
insert into game values (1, null, 1), (2, 2, null);
insert into ticket values (1, 1), (2, 2);
insert into swap values (1, 1, 2);
delete from team;
select count(*) from swap;
drop table swap, ticket, game, team;
