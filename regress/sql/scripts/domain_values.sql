-- A domain tests a value when it enters the domain, and not when it is kept or copied.
create domain code as int;
create domain needed as int not null;
create table unit (id int primary key);
insert into unit values (1), (2);
create table item (unit int references unit on update cascade, c code, n int, unique (unit))
    partition by range (unit);
create table item_1 partition of item for values from (0) to (2);
create table item_2 partition of item default;
create table shelf (c code, n int, m int, g code generated always as (m) stored);
create table corner (extra code) inherits (shelf);
insert into item values (1, -1, 0);
insert into corner (c, n, m, extra) values (-1, 0, -1, -1);
create materialized view casts as select 0 n, 5::code c, 6::code + 1 m;
alter domain code add check (value > 0) not valid;
alter domain code validate constraint code_check;

update item set n = 1, c = c;
update unit set id = 0 where id = 1;
update unit set id = 3 where id = 0;
update item set unit = 2;
insert into item values (2, 1) on conflict (unit) do update set n = 2;
merge into item using unit on id = unit when matched then update set n = n + 1;
update shelf set n = 1;
insert into shelf (c) select c from item;
create table copied as select * from item;
select * from copied order by unit;

update item set c = -1;
update item set c = c::int;
update shelf set c = c - 1;
update shelf set m = -2;
insert into item values (3, -1);
insert into item select 3, c + 0 from copied;
insert into item select 3, c::int from copied;
insert into shelf (c) select c from copied union all select '-2';
insert into shelf (c) select v from (select coalesce(null::code, '-2') v offset 0) s;
insert into item select 2, c from copied on conflict (unit) do update set c = -2;
merge into item using unit on id = unit when not matched then insert values (id, -1);

create table detail (id int, v needed);
create materialized view wide as select * from unit left join detail using (id);
create unique index on wide (id);
insert into unit values (4);
refresh materialized view wide;
refresh materialized view concurrently wide;
select * from wide order by id;
insert into detail (id) select 1;

do $$ begin
    insert into shelf (c) with recursive r (a, b) as
        (select 1::code, 1::code union all select b, b - 1 from r where b > -1) select a from r;
    raise 'stored a value outside the domain';
exception when check_violation or datatype_mismatch then null;
end $$;

create function kept() returns setof item language plpgsql as 'begin return query table item; end';
insert into shelf (c) select c from kept();
create function made() returns setof item language plpgsql as 'begin return query select 1, -2, 0; end';
do $$ begin
    insert into shelf (c) select c from made();
    raise 'stored a value outside the domain';
exception when check_violation or datatype_mismatch then null;
end $$;
