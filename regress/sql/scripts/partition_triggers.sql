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
