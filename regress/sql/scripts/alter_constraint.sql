-- Each sub-command of ALTER TABLE sees what the others do: drops come first, then keys,
-- then foreign keys.

-- No foreign key onto a key that goes.
create table n (id int primary key, code int constraint k unique, up int);
insert into n values (1, 1, null);
alter table n drop constraint k cascade, add foreign key (up) references n (code);
alter table n add foreign key (up) references n (code) not valid, drop constraint k;
insert into n values (2, 1, null);
insert into n values (2, 2, 9);
delete from n where id = 2;
-- But onto a like one that stays.
alter table n add constraint k2 unique (code);
alter table n drop constraint k cascade, add constraint f foreign key (up) references n (code);
insert into n values (2, 2, 9);
alter table n drop constraint k2;
-- What has gone is in nobody's way, and does not go twice.
alter table n drop constraint f, drop constraint f;
alter table n drop constraint f, drop constraint k2, drop constraint k2;
alter table n drop constraint f, validate constraint f;
alter table n drop constraint f, drop constraint k2;
insert into n values (2, 1, 9);
drop table n;
-- The same of a primary key.
create table n (id int, up int);
alter table n add primary key (id);
alter table n drop constraint n_pkey cascade, add foreign key (up) references n;
alter table n drop constraint n_pkey cascade, add foreign key (up) references n (id);
alter table n add constraint f foreign key (up) references n;
-- The name of what goes by cascade is free.
alter table n drop constraint n_pkey cascade, add primary key (up),
    add constraint f foreign key (id) references n;
insert into n values (1, 2);
insert into n values (1, 1);
drop table n;

-- Constraints of all kinds share the names of their table.
create table p (id int primary key);
create table c (id int primary key, a int constraint f references p, b int constraint u unique);
alter table c add constraint f unique (a);
alter table c add constraint u foreign key (b) references p;
alter table c add constraint c_pkey foreign key (b) references p;
alter table c add constraint z foreign key (b) references p, add constraint z unique (a);
alter table c add constraint z unique (a), add constraint z foreign key (b) references p;
alter table c rename constraint u to f;
alter table c rename constraint c_pkey to f;
alter table c rename constraint f to u;
alter index u rename to f;
create table d (a int constraint f references p, b int constraint f unique);
create table d (a int constraint f references p, b int);
alter table d add constraint f primary key (b);
drop table d;
-- An index is no constraint.
create unique index f on c (a);
drop index f;
-- They may change hands.
alter table c drop constraint f, drop constraint u, add constraint f unique (b),
    add constraint u foreign key (a) references p;
insert into c values (1, 9, null);
insert into c values (1, null, 1), (2, null, 1);
alter table c drop constraint u, add constraint u foreign key (a) references p,
    add constraint u foreign key (b) references p;
drop table c;

-- A name that is made up is unlike those that stay, and may be one that goes.
create table c (id int, a int references p, b int constraint c_b_key references p);
alter table c add unique (b);
insert into c values (1, null, null);
insert into p values (1);
insert into c values (2, 1, 1), (3, 1, 1);
alter table c drop constraint c_a_fkey, add foreign key (a) references p on delete cascade,
    drop constraint c_b_key1, add unique (b);
insert into c values (2, 9, null);
insert into c values (2, 1, 1), (3, 1, 1);

-- What is refused for a name is so before the block's rows are committed.
begin;
insert into p values (2);
alter table c add constraint z foreign key (b) references p, add constraint z unique (a);
rollback;
begin;
insert into p values (3);
alter table c add primary key (id), add primary key (a);
rollback;
select * from p;
drop table c, p;

-- A primary key is replaced, in whichever order that is written.
create table rk (a int, b int);
alter table rk add primary key (a);
alter table rk add primary key (b);
alter table rk add primary key (b), drop constraint rk_pkey;
insert into rk values (1, 1), (1, 2);
insert into rk values (2, 2);
alter table rk drop constraint rk_pkey, add primary key (b, a);
insert into rk values (2, 2);
drop table rk;
