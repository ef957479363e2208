-- skaidb
-- What a table rewrite does about distribute_by, placement and open tables.

-- A key that is added later finds and places the rows.
CREATE TABLE line (shop int, n int, note text) WITH (distribute_by = 'shop', replication = 1);
INSERT INTO line SELECT i % 3, i, 'x' FROM generate_series(1, 300) AS i;
ALTER TABLE line ADD PRIMARY KEY (n);
ALTER TABLE line ADD PRIMARY KEY (shop, n);
EXPLAIN (COSTS OFF) SELECT * FROM line WHERE shop = 1 AND n = 4;
SELECT * FROM line WHERE shop = 1 AND n = 4;
CREATE TABLE shop (id int PRIMARY KEY) WITH (distribute_by = 'id', replication = 1);
SELECT skaidb.placement_of('line', 1)::text = skaidb.placement_of('shop', 1)::text AS together;

-- distribute_by outlasts a change of the key, and can be changed.
ALTER TABLE line DROP CONSTRAINT line_pkey;
ALTER TABLE line ADD PRIMARY KEY (shop, note, n);
SELECT skaidb.placement_of('line', 2)::text = skaidb.placement_of('shop', 2)::text AS together;
ALTER TABLE line SET (distribute_by = 'note');
ALTER TABLE line SET (distribute_by = 'shop, note');
SELECT skaidb.placement_of('line', 1);
SELECT count(*) FROM line WHERE shop = 1 AND note = 'x';
ALTER TABLE line DROP CONSTRAINT line_pkey, ADD PRIMARY KEY (n), RESET (distribute_by),
    SET (sharding = 'hash');
SELECT skaidb.placement_of('line', 7)::text = skaidb.placement_of('shop', 7)::text AS together;
DESCRIBE line;
SELECT count(*), sum(n) FROM line;
DROP TABLE line, shop;

-- The values of an open table keep the types that they were written with.
CREATE TABLE doc (PRIMARY KEY (id));
INSERT INTO doc (id, name, size) VALUES (1, 'a', 1);
INSERT INTO doc (id, name, size) VALUES (2, 'b', 'large');
CREATE UNIQUE INDEX ON doc (size);
ALTER TABLE doc DROP CONSTRAINT doc_pkey, ADD PRIMARY KEY (name);
INSERT INTO doc (id, name) VALUES (1, 'a');
INSERT INTO doc (id, name, size) VALUES (1, 'c', 1);
INSERT INTO doc (id, name, size) VALUES (1, 'c', '1');
BEGIN;
INSERT INTO doc (id, name, colour) VALUES (3, 'd', 'red');
ALTER TABLE doc DROP CONSTRAINT doc_pkey;
COMMIT;
INSERT INTO doc (id, name) VALUES (4, 'a');
SELECT * FROM doc ORDER BY name, id;
ALTER TABLE doc ALTER size TYPE int USING length(size);
DROP INDEX doc_size_idx;
ALTER TABLE doc ALTER size TYPE int USING length(size);
SELECT name, size + 1 FROM doc WHERE size > 0 ORDER BY name;
