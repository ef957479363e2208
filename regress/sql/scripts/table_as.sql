-- CREATE TABLE AS and SELECT INTO.
create table src (id int primary key, name varchar(5), price numeric(6,2));
insert into src values (1, 'a', 1.5), (2, 'b', null), (3, null, 3);

create table whole as select * from src;
select * from whole order by id;
insert into whole values (4, 'too long', 1);
insert into whole values (1, 'dup', 1.234) returning *;
create table renamed (x, y) as select id, name, id * 2 as twice from src where id < 3;
select * from renamed order by x;
create table shape as select * from src with no data;
select count(*) from shape;
create table vals as values (1, 'one'), (2, null);
select * from vals order by 1;
create unlogged table plain as table src;
select id, 'lit' as lit, null as nothing into target from src where id > 1;
select * from target order by id;
select 1 as n into both_sides union select 2;
select * from both_sides order by n;
prepare some_rows(int) as select id from src where id > $1;
create table executed as execute some_rows(1);
select * from executed order by id;

-- An existing table is left alone, and the query does not run.
create table if not exists whole as select 1 / 0;
create table whole as select 1;

-- A failure leaves no table.
create table failed as select 6 / (3 - id) as q from src;
select * from failed;
create table failed as select * from failed;
create table failed (a, b) as select 1;
create table failed as select 1 as a, 2 as a;
create table failed as execute missing;
create table failed as execute some_rows;
select * from failed;
select * from (select 1 into failed) as s;
copy (select 1 into failed) to stdout;

-- A data-modifying query commits together with the new rows.
create table failed as with d as (delete from src returning *) select 6 / (3 - id) from d;
create table moved as with d as (delete from src where id < 3 returning *) select * from d;
select * from moved order by id;
select * from src;
