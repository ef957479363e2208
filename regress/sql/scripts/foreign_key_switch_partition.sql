-- skaidb
-- TRIGGER ALL on a referenced partition warns if the foreign key does not follow.
create table parent (id int primary key) partition by range (id);
create table rest partition of parent default;
create table child (id int references parent);
alter table rest disable trigger all;
alter table parent disable trigger all;
alter table rest disable trigger all;
alter table rest enable trigger all;
