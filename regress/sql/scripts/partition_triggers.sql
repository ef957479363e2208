-- Triggers on partitioned tables whose partitions order their columns differently.
CREATE TABLE sale (region text, amount int, note text) PARTITION BY LIST (region);
CREATE TABLE sale_east PARTITION OF sale FOR VALUES IN ('east');
CREATE TABLE sale_west (note text, amount int, region text);
CREATE FUNCTION show_row() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    RAISE NOTICE '% on %: % -> %', TG_OP, TG_TABLE_NAME, OLD, NEW;
    RETURN NULL;
END $$;
CREATE FUNCTION show_rows() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    RAISE NOTICE '% %', TG_OP, (SELECT string_agg(r::text, ' ' ORDER BY amount) FROM changed r);
    RETURN NULL;
END $$;
CREATE FUNCTION add_tax() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    NEW.amount := NEW.amount + 100;
    RETURN NEW;
END $$;
CREATE TRIGGER large AFTER UPDATE OF amount ON sale FOR EACH ROW WHEN (NEW.amount > 100) EXECUTE FUNCTION show_row();
ALTER TABLE sale ATTACH PARTITION sale_west FOR VALUES IN ('west');
CREATE TRIGGER tax BEFORE INSERT ON sale_west FOR EACH ROW EXECUTE FUNCTION add_tax();
CREATE TRIGGER i AFTER INSERT ON sale REFERENCING NEW TABLE changed EXECUTE FUNCTION show_rows();
CREATE TRIGGER u AFTER UPDATE ON sale REFERENCING NEW TABLE changed EXECUTE FUNCTION show_rows();
CREATE TRIGGER d AFTER DELETE ON sale REFERENCING OLD TABLE changed EXECUTE FUNCTION show_rows();
INSERT INTO sale VALUES ('east', 1, 'a'), ('west', 2, 'b');
COPY sale FROM STDIN;
east	3	c
\.
UPDATE sale SET amount = amount + 1;
UPDATE sale SET region = 'west' WHERE note = 'a';
DELETE FROM sale;
DROP TRIGGER large ON sale_west;
ALTER TABLE sale DETACH PARTITION sale_west;
SELECT tgname FROM pg_trigger WHERE tgrelid = 'sale_west'::regclass ORDER BY 1;
DROP TABLE sale, sale_west;
DROP FUNCTION show_row, show_rows, add_tax;
-- A foreign key action fires the statement triggers of the table that declares the key.
create table fk_owner (id int primary key);
create table fk_item (k int, owner int references fk_owner on delete cascade on update cascade,
	note text, primary key (k)) partition by list (k);
create table fk_item_1 partition of fk_item for values in (1);
create table fk_item_2 (note text, owner int, k int not null);
alter table fk_item attach partition fk_item_2 for values in (2);
insert into fk_owner values (7);
insert into fk_item values (1, 7, 'a'), (2, 7, 'b');
create function fk_show() returns trigger language plpgsql as $$
begin
	raise notice '% %: %', tg_table_name, tg_op,
		(select string_agg(r::text, ' ' order by r.k) from changed r);
	return null;
end $$;
create trigger gone after delete on fk_item referencing old table changed execute function fk_show();
create trigger moved after update on fk_item referencing new table changed execute function fk_show();
create trigger gone after delete on fk_item_1 referencing old table changed execute function fk_show();
update fk_owner set id = 8;
delete from fk_owner;
-- pg_restore --clean drops keys with ONLY, and that reaches the partitions.
alter table only fk_item drop constraint fk_item_pkey;
alter table only fk_item drop constraint fk_item_owner_fkey;
select count(*) from pg_constraint where conrelid::regclass::text like 'fk_item%';
-- A row that moves arrives with its generated columns; a new row has none yet.
create table gen (k int, v int, twice int generated always as (v * 2) stored)
	partition by list (k);
create table gen_1 partition of gen for values in (1);
create table gen_2 partition of gen for values in (2);
create function gen_show() returns trigger language plpgsql as $$
begin
	raise notice '% % %', tg_op, tg_table_name, new;
	new.v := new.v + 100;
	return new;
end $$;
create trigger a before insert on gen for each row execute function gen_show();
insert into gen values (1, 5) returning *;
insert into gen_1 values (1, 6, default) returning *;
delete from gen where v = 106;
update gen set k = 2, v = 6 returning *;
create trigger b before insert or update on gen for each row execute function gen_show();
update gen set k = 1, v = 7 returning *;
merge into gen using (select) s on true when matched then update set k = 2, v = 8;
merge into gen using (select) s on false when not matched then insert values (1, 9);
table gen order by k;
-- A statement's own changes do not count as concurrent ones.
with d as (delete from gen where k = 1 returning k) delete from gen using d where gen.k = d.k;
begin;
declare locked cursor for select k from gen order by k for update;
delete from gen;
fetch all locked;
commit;
