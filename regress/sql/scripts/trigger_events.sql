-- UPDATE OF a generated column follows the column's inputs.
create function say() returns trigger language plpgsql as
    $$begin raise notice '%', tg_name; return new; end$$;
create table side (id int primary key);
insert into side values (1), (2);
create table square (side int references side on update cascade, note int,
    area int generated always as (side * side) stored);
insert into square values (1, 1);
create trigger area_row after update of area on square for each row execute function say();
create trigger area_statement before update of area on square execute function say();
update square set note = 2;
update square set side = 2;
update square set area = default;
update side set id = 3 where id = 2;
create trigger any_row before update on square for each row execute function say();
update square set note = 3;

-- A row that MERGE moves to another partition is deleted and inserted.
create function list() returns trigger language plpgsql as
    $$begin raise notice '% %', tg_op, (select array_agg(r order by id) from r); return null; end$$;
create table stock (id int, site int) partition by list (site);
create table stock_1 partition of stock for values in (1);
create table stock_2 partition of stock for values in (2);
insert into stock values (1, 1), (2, 2), (3, 1);
create trigger i after insert on stock referencing new table r execute function list();
create trigger u after update on stock referencing new table r execute function list();
create trigger d after delete on stock referencing old table r execute function list();
merge into stock using generate_series(1, 4) g on id = g
    when matched and id < 3 then update set site = 2
    when matched then delete
    when not matched then insert values (g, 1);
update stock set site = 1 where id = 1;
-- Without an action for DELETE or INSERT, that half of the move is in no transition table.
merge into stock using (select) s on id < 3 when matched then update set site = 2;
merge into stock using (values (1), (5)) s(g) on id = g
    when matched then update set site = 1 when not matched then insert values (g, 1);
merge into stock using (values (1), (5)) s(g) on id = g
    when matched and id = 1 then update set site = 2 when matched then delete;
