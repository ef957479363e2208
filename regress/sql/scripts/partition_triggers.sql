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
