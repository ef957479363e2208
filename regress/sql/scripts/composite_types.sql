-- Composite types, row types and user-defined ranges.
create domain posint as int check (value > 0);
create type dims as (w posint, h numeric(4,1), unit varchar(2));
create table box (id int primary key, d dims unique, alternatives dims[]);
insert into box values (1, (2, 3.14, 'cm'), array[(1, 1, 'm')::dims]), (2, '(1,9,)', '{"(5,5,mm)",null}');
insert into box values (3, (2, 3.1, 'cm'));
insert into box values (3, (0, 1, 'cm'));
select row(1, 2)::dims;
select '(1,2,long)'::dims;
select id, d, (d).h, alternatives[1].unit from box order by d;
select (d).* from box where d = '(2,3.1,cm)'::dims;
create domain square as dims check ((value).w = (value).h);
select (2, 2, 'm')::square, ((2, 2, 'm')::square).unit;
select (2, 3, 'm')::square;
create type keyed as (a int, b text);
create table by_record (k keyed primary key);
insert into by_record values ('(2,a)'), ('(1,z)'), ('(1,)');
select * from by_record where k > '(1,a)'::keyed order by k;
create type bad as (a int, a int);
create type bad as (a record);
create table dims (a int);

-- The row type of a table outlives TRUNCATE.
create table point2 (x int, y int);
create table path2 (start point2);
insert into path2 values ((1, 2));
truncate point2;
insert into point2 values (3, 4);
insert into path2 select p from point2 as p;
select (start).y, start, pg_typeof(start) from path2 order by 1;
drop table point2;
drop type dims;
drop type dims cascade;
select * from box order by id;

create type floatrange as range (subtype = float8, subtype_diff = float8mi);
create type size as enum ('s', 'm', 'l');
create type sizes as range (subtype = size);
select floatrange(1, 2.5), floatrange(1, 2, '[]') @> 2::float8, '(1,3]'::floatrange * '[2,4)';
select floatmultirange(floatrange(1, 2), floatrange(2, 3)), '{[s,m]}'::sizes_multirange, upper(sizes('s', 'l'));
create table booked (r floatrange primary key);
insert into booked values ('[2,3)'), ('empty'), ('(,1]');
select * from booked order by r;
select floatrange(2, 1);
create type bad as range (subtype = json);
create type bad as range (subtype_diff = float8mi);
drop type floatmultirange;
drop type size;
