-- skaidb: cases of random migrations in which PostgreSQL differs
\set VERBOSITY terse

-- VALIDATE finds a domain's values inside other values. PostgreSQL refuses.
create domain digit as int;
create type pair as (n int, d digit);
create type stretch as range (subtype = digit);
create table holder (list digit[], pairs pair[], s stretch);
insert into holder values ('{1,10}', '{"(1,10)"}', '[1,10)');
alter domain digit add constraint small check (value < 10) not valid;
alter domain digit validate constraint small;
update holder set list = '{1,null}';
alter domain digit validate constraint small;
update holder set pairs = '{"(10,1)"}';
alter domain digit validate constraint small;
update holder set s = '[1,)';
alter domain digit validate constraint small;

-- PostgreSQL makes an array of the domain.
create domain list as int[];
select array['{1}'::list, '{2}'::list];
select array['{1}'::list, '{2}'::int[]];

-- A pending check survives a change of the referenced table.
create table parent (k varchar(5) primary key);
create table child (k text references parent initially deferred);
begin;
insert into child values ('x');
alter table parent alter k type text;
commit;

-- A stored row constant must fit a field's new type. PostgreSQL misreads its bytes.
create table note (n int, body text);
create type line_item as (n int, body text);
create view samples as select '(1,abc)'::note as a, '(1,abc)'::line_item as b;
alter table note alter body type int using 1;
alter type line_item alter attribute body type int;
alter table note alter n type numeric(3, 1);
select * from samples;

-- A cursor keeps the fields that it began with. PostgreSQL shows the new ones.
begin;
declare early cursor for select pairs from holder;
alter type pair add attribute extra int;
fetch early;
commit;
