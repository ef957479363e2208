-- Ordered, merged and aggregated scans of partitioned tables.
CREATE TABLE ev (day int, id int, who int, note text) PARTITION BY RANGE (day);
CREATE TABLE ev_0 PARTITION OF ev FOR VALUES FROM (0) TO (10);
CREATE TABLE ev_1 PARTITION OF ev FOR VALUES FROM (10) TO (20) PARTITION BY HASH (id);
CREATE TABLE ev_1a PARTITION OF ev_1 FOR VALUES WITH (MODULUS 2, REMAINDER 0);
CREATE TABLE ev_1b PARTITION OF ev_1 FOR VALUES WITH (MODULUS 2, REMAINDER 1);
CREATE TABLE ev_3 (note text, who int, id int, day int, PRIMARY KEY (day, id));
ALTER TABLE ev ATTACH PARTITION ev_3 FOR VALUES FROM (30) TO (40);
CREATE TABLE ev_empty PARTITION OF ev FOR VALUES FROM (100) TO (MAXVALUE);
CREATE TABLE ev_rest PARTITION OF ev DEFAULT;
CREATE INDEX ON ev (who, id);
INSERT INTO ev SELECT nullif(g * 7 % 47 - 3, 25), g, nullif(g % 13, 0), repeat('n', g % 90) FROM generate_series(1, 600) g;
CREATE TABLE li (k text, id int) PARTITION BY LIST (k);
CREATE TABLE li_ad PARTITION OF li FOR VALUES IN ('a', 'd');
CREATE TABLE li_bc PARTITION OF li FOR VALUES IN ('c', 'b');
CREATE TABLE li_e PARTITION OF li FOR VALUES IN ('e');
CREATE TABLE li_f PARTITION OF li FOR VALUES IN ('f', NULL);
INSERT INTO li SELECT nullif(chr(97 + g % 7), 'g'), g FROM generate_series(1, 21) g;
CREATE TABLE two (a int, b int, PRIMARY KEY (a, b)) PARTITION BY RANGE (a, b);
CREATE TABLE two_0 PARTITION OF two FOR VALUES FROM (0, 0) TO (1, 2);
CREATE TABLE two_1 PARTITION OF two FOR VALUES FROM (1, 2) TO (9, 0);
INSERT INTO two SELECT g / 4, g % 4 FROM generate_series(0, 11) g;

CREATE VIEW answers (name, answer) AS VALUES
  ('by key', ARRAY(SELECT id FROM ev ORDER BY day, id LIMIT 590)),
  ('backward', ARRAY(SELECT id FROM ev ORDER BY day DESC, id DESC LIMIT 400 OFFSET 9)),
  ('nulls first', ARRAY(SELECT id FROM ev WHERE who > 3 ORDER BY day NULLS FIRST, note DESC, id LIMIT 200)),
  ('ties', ARRAY(SELECT day FROM ev WHERE day >= 9 ORDER BY day FETCH FIRST 20 ROWS WITH TIES)),
  ('distinct', ARRAY(SELECT DISTINCT day FROM ev ORDER BY day LIMIT 30)),
  ('distinct on', ARRAY(SELECT DISTINCT ON (day) id FROM ev ORDER BY day, id DESC LIMIT 30)),
  ('merged', ARRAY(SELECT id + length(note) FROM ev ORDER BY who DESC, id DESC LIMIT 300)),
  ('one value', ARRAY(SELECT id FROM ev WHERE who = 5 ORDER BY id)),
  ('top', ARRAY(SELECT id FROM ev ORDER BY length(note), id LIMIT 9)),
  ('any', ARRAY(SELECT 1 FROM ev LIMIT 333)),
  ('keyset', ARRAY(SELECT id FROM ev WHERE (day, id) < (30, 200) ORDER BY day DESC, id DESC LIMIT 150)),
  ('extremes', (SELECT ARRAY[min(day), max(day), max(who)] FROM ev WHERE id > 590)),
  ('groups', ARRAY(SELECT (count(*) + sum(id))::int FROM ev GROUP BY who ORDER BY who)),
  ('counts', ARRAY[(SELECT count(*) FROM ev), (SELECT count(*) FROM ev WHERE day = 3)]::int[]),
  ('list', ARRAY(SELECT id FROM ev WHERE day IN (-1, 1, 2, 11, 21, 31, 32, 33, NULL) AND id IN (1, 2, 3, 4, 5, 6, 7, 52) ORDER BY id)),
  ('lookup', ARRAY(SELECT e.id FROM li JOIN ev e ON e.id = li.id AND e.day = li.id * 7 % 47 - 3 ORDER BY 1)),
  ('driver', ARRAY(SELECT e.id FROM ev e JOIN two ON a = 1 AND b = who ORDER BY day DESC, e.id LIMIT 50)),
  ('lists', ARRAY(SELECT id FROM li ORDER BY k, id LIMIT 20)),
  ('lists backward', ARRAY(SELECT id FROM li ORDER BY k DESC NULLS LAST, id LIMIT 20)),
  ('two columns', ARRAY(SELECT a * 10 + b FROM two ORDER BY a DESC, b DESC LIMIT 9)),
  ('two directions', ARRAY(SELECT a * 10 + b FROM two ORDER BY a, b DESC LIMIT 9)),
  ('points', ARRAY(SELECT a * 10 + b FROM two WHERE a IN (0, 1, 2) AND b IN (1, 3) ORDER BY a, b LIMIT 5));
SELECT name, answer[:5], md5(answer::text) FROM answers ORDER BY name;
CREATE VIEW digest AS SELECT md5(string_agg(answer::text, '' ORDER BY name)) FROM answers;
TABLE digest;
SET enable_partition_pruning = off;
SET enable_async_append = off;
TABLE digest;
RESET enable_partition_pruning;
RESET enable_async_append;

-- Own writes, row locks and a cursor
BEGIN ISOLATION LEVEL SERIALIZABLE;
UPDATE ev SET day = day + 5 WHERE who = 4;
DELETE FROM two WHERE b = 3;
TABLE digest;
COMMIT;
BEGIN;
DELETE FROM ev WHERE who = 12 AND day < 10;
UPDATE ev SET note = '' WHERE who = 2 AND day < 20;
TABLE digest;
SELECT tableoid::regclass, id FROM ev WHERE who = 5 AND day > 17 ORDER BY day, id LIMIT 4 FOR UPDATE;
DECLARE c CURSOR FOR SELECT id FROM ev ORDER BY day, id LIMIT 500;
FETCH 2 c;
DELETE FROM ev WHERE day > 30;
MOVE 470 c;
FETCH 2 c;
COMMIT;
TABLE digest;

-- Pruning by another type of time, around the end of daylight saving time
SET timezone = 'Europe/Berlin';
CREATE TABLE tm (d date, t timestamp) PARTITION BY RANGE (d);
CREATE TABLE tm_0 PARTITION OF tm FOR VALUES FROM (MINVALUE) TO ('2024-10-27');
CREATE TABLE tm_1 PARTITION OF tm FOR VALUES FROM ('2024-10-27') TO (MAXVALUE) PARTITION BY RANGE (t);
CREATE TABLE tm_1a PARTITION OF tm_1 FOR VALUES FROM (MINVALUE) TO ('2024-10-27 02:30');
CREATE TABLE tm_1b PARTITION OF tm_1 DEFAULT;
INSERT INTO tm VALUES ('2024-10-26', NULL), ('2024-10-27', '2024-10-27 02:10'), ('infinity', 'infinity');
SELECT d FROM tm WHERE d < timestamp '2024-10-27 00:01' ORDER BY d;
SELECT d FROM tm WHERE d >= timestamptz '2024-10-25 22:00+00' ORDER BY d;
SELECT d FROM tm WHERE d <= timestamptz 'infinity' AND t > date '2024-10-27' ORDER BY d;
SELECT d FROM tm WHERE t > timestamptz '2024-10-27 02:50+02' ORDER BY d;
CREATE INDEX ON tm (t);
SET enable_seqscan = off;
SELECT d FROM tm WHERE t > timestamptz '2024-10-27 02:50+02' ORDER BY d;
RESET enable_seqscan;

-- Skip scans and joins at the nodes, with a partition of another layout and with own writes
CREATE TABLE hit (id int, site int, size int) PARTITION BY RANGE (id);
CREATE TABLE hit_0 PARTITION OF hit FOR VALUES FROM (0) TO (4000);
CREATE TABLE hit_1 (size int, site int, id int);
ALTER TABLE hit ATTACH PARTITION hit_1 DEFAULT;
CREATE INDEX ON hit (site, size);
CREATE TABLE site AS SELECT g id, g % 2 kind FROM generate_series(0, 2) g;
INSERT INTO hit SELECT g, nullif(g % 4, 3), g * 37 % 8009 FROM generate_series(1, 8000) g;
ANALYZE hit, site;
PREPARE smallest AS SELECT DISTINCT ON (site) site, id FROM hit ORDER BY site, size;
PREPARE largest AS SELECT id, ARRAY(SELECT id FROM hit WHERE site = s.id ORDER BY size DESC LIMIT 2) FROM site s ORDER BY 1;
PREPARE joined AS SELECT kind, sum(size * (s.id + 1)) FROM hit JOIN site s ON s.id = site GROUP BY 1 ORDER BY 1;
EXECUTE smallest;
EXECUTE largest;
EXECUTE joined;
BEGIN;
UPDATE hit SET size = size + 9000 WHERE size < 9 AND id < 4000;
EXECUTE smallest;
EXECUTE largest;
EXECUTE joined;
COMMIT;
