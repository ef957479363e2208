-- What AFTER triggers see of foreign key actions. The log has only counts, since
-- the order of rows is not defined.
create table shop (id int primary key);
create table shelf (id int primary key, shop int references shop on delete cascade on update cascade);
create table item (id int primary key, shelf int references shelf on delete cascade, seen bool);
create table log (n serial, line text);
insert into shop values (1), (2);
insert into shelf select g, g % 2 + 1 from generate_series(1, 4) g;
insert into item select g, g % 4 + 1 from generate_series(1, 8) g;
create function look() returns trigger language plpgsql as $$
begin
    insert into log (line) select format('%s: %s shelves, %s items', tg_name,
        (select count(*) from shelf where shop < 10), (select count(*) from item));
    return old;
end $$;
create function effects(change text) returns setof text language plpgsql as $$
begin
    execute change;
    return query select line from log order by n;
    raise 'undo';
exception when raise_exception then
end $$;
create trigger "Early" after delete or update on shop for each row execute function look();
create trigger late after delete or update on shop for each row execute function look();
create trigger whole after delete on shop execute function look();
select * from effects('delete from shop where id = 1') with ordinality order by 2;
select * from effects('update shop set id = id + 10') with ordinality order by 2;
create trigger of_shelf after delete on shelf for each row execute function look();
select * from effects('delete from shop') with ordinality order by 2;
select * from effects('delete from shop using (values (1), (2)) v (k) where id = k') with ordinality order by 2;
-- A trigger changes and adds rows that an action has yet to reach.
create function rescue() returns trigger language plpgsql as $$
begin
    update item set shelf = null where id = 1;
    update item set seen = true where seen is null;
    insert into shelf select 10, id from shop limit 1;
    return null;
end $$;
create trigger rescue after delete on shop for each row execute function rescue();
delete from shop;
table item;
-- A trigger comes too late to satisfy NO ACTION.
create table lease (shop int references shop);
insert into shop values (1), (2);
insert into lease values (1), (2);
create or replace function rescue() returns trigger language plpgsql as $$
begin
    delete from lease;
    return null;
end $$;
\set VERBOSITY sqlstate
delete from shop;
-- Each row is in exactly one transition table.
truncate log;
create table tree (id int primary key, up int references tree on delete cascade);
insert into tree values (1, null), (2, 1), (3, 2), (4, 3);
create function list() returns trigger language plpgsql as $$
begin
    insert into log (line) select format('%s: %s', tg_level, array_agg(id order by id)) from gone;
    return null;
end $$;
create trigger whole after delete on tree referencing old table gone execute function list();
select * from effects('delete from tree where id = 1') with ordinality order by 2;
create trigger single after delete on tree referencing old table gone for each row execute function list();
select * from effects('delete from tree where id = 1') with ordinality order by 2;
-- Each row takes the former key of another, which fixes the order of the rows.
create table seat (id int primary key);
create table ticket (seat int primary key references seat on update cascade, was int);
create table stub (seat int references ticket on update cascade, was int);
insert into seat values (3), (2), (1), (11), (12), (13);
insert into ticket select id, id from seat;
insert into stub table ticket;
create function moved() returns trigger language plpgsql as $$
begin
    insert into log (line) select format('%s %s: %s, %s', tg_name, old,
        (select array_agg(seat order by was) from ticket), (select array_agg(seat order by was) from stub));
    return null;
end $$;
create trigger of_ticket after update on ticket for each row execute function moved();
select * from effects('update seat set id = id + 1 where id + 0 < 10') with ordinality order by 2;
create trigger "Early" after update on seat for each row execute function moved();
create trigger late after update on seat for each row execute function moved();
create trigger whole after update on seat execute function moved();
select * from effects('update seat set id = id + 1 where id + 0 < 10') with ordinality order by 2;
select * from effects('update seat set id = id - 1 where id + 0 > 10') with ordinality order by 2;
