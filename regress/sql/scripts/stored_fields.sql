-- Row types that gain and lose fields while tables store their values.
create type spot as (x int, y int);
create type trip as (name text, stops spot[]);
create table place (at spot primary key, near spot[], way trip);
create index on place (near);
insert into place values ('(1,2)', '[0:1]={"(3,4)",NULL}', row('a', array['(5,6)'::spot])),
    ('(2,2)', '{}', null);
alter type spot add attribute z text;
select * from place order by at;
insert into place (at) values ('(1,2,up)');
insert into place (at) values ('(1,2,)');
begin;
alter type spot drop attribute y, add attribute y date;
select (at).*, to_json(way) from place order by at;
rollback;
alter type spot drop attribute y;
select * from place where at = '(1,)'::spot;
create table owner (id int);
create table pet (o owner);
insert into pet values (row(1));
alter table owner add name text;
alter table owner add age int default 1;
update pet set o.name = 'Ann' returning o;
