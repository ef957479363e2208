-- Lookups of many keys, which a node reads with a cursor while they ascend.
CREATE TABLE item (id int PRIMARY KEY, n int, note text);
INSERT INTO item SELECT g, g * 3, 'n' || g FROM generate_series(1, 1500) g WHERE g <> 700;
DELETE FROM item WHERE id % 97 = 0;
ALTER TABLE item ADD COLUMN extra int DEFAULT 7;
UPDATE item SET extra = id, note = NULL WHERE id % 5 = 0;
-- Adjacent keys, among them deleted ones, an absent one, and some past the end.
SELECT count(*), sum(id * n), count(note), sum(extra) FROM item WHERE id = ANY (ARRAY(SELECT generate_series(1, 1600)));
-- Keys that are too far apart for steps.
SELECT count(*), sum(id * n), count(note), sum(extra) FROM item WHERE id = ANY (ARRAY(SELECT generate_series(1, 1600, 13)));
DELETE FROM item WHERE ctid = ANY (ARRAY(SELECT ctid FROM item ORDER BY id LIMIT 1100));
SELECT count(*), min(id), sum(id * n) FROM item WHERE id = ANY (ARRAY(SELECT generate_series(1, 1600)));
DROP TABLE item;
