-- skaidb: the index that is made for a foreign key stays while one needs it, and no longer
create table p (id int primary key, u int constraint pu unique);
create table c (id int primary key, p int constraint f references p);

-- Replaced in one statement.
alter table c drop constraint f, add constraint f foreign key (p) references p on delete cascade;
show indexes;
-- In two.
alter table c add constraint g foreign key (p) references p not valid;
alter table c drop constraint f;
show indexes;
-- A statement that fails takes none away.
insert into p values (1, 2);
insert into c values (1, 1);
alter table c drop constraint g, add constraint h foreign key (p) references p (u);
show indexes;
delete from c;
-- It goes with the last one.
alter table c add constraint f foreign key (p) references p (u);
alter table c drop constraint g, drop constraint f;
show indexes;
drop table c;

-- One serves all of its columns, also when these go by cascade.
create table q (id int primary key);
create table c (id int primary key, p int references p (u) references q);
show indexes;
alter table p drop constraint pu cascade;
show indexes;
drop table q cascade;
show indexes;
drop table c;

-- A key that goes finds no children.
create table c (id int primary key, p int constraint one unique);
alter table c drop constraint one, add foreign key (p) references p;
show indexes;

-- An index that becomes a constraint takes the name along.
create unique index c_p_fkey on c (p);
alter table c add unique using index c_p_fkey;
drop table c, p;
