-- EXCLUDE constraints within one session.
CREATE EXTENSION btree_gist;
CREATE TABLE booking (id int PRIMARY KEY, room int, span int4range, cancelled bool DEFAULT false,
  EXCLUDE USING gist (room WITH =, span WITH &&) INCLUDE (id) WITH (fillfactor = 80) WHERE (NOT cancelled));
\d booking
SELECT conname, contype, conkey, conexclop::regoperator[], indisexclusion, indisunique, pg_get_indexdef(conindid)
  FROM pg_constraint JOIN pg_index ON indexrelid = conindid WHERE conrelid = 'booking'::regclass ORDER BY 1;
SELECT count(*) FROM information_schema.table_constraints WHERE constraint_name LIKE '%excl';
INSERT INTO booking VALUES (1, 1, '[1,5)'), (2, 1, '[5,9)'), (3, 2, '[1,9)'), (4, NULL, '[1,9)'),
  (5, NULL, '[1,9)'), (6, 1, 'empty'), (7, 1, 'empty'), (8, 1, NULL);
INSERT INTO booking VALUES (9, 1, '[0,2)');
\echo :SQLSTATE
INSERT INTO booking VALUES (1, 1, '[0,2)');
INSERT INTO booking VALUES (9, 3, '[0,2)'), (10, 3, '[1,)');
INSERT INTO booking VALUES (9, 1, '[0,2)', true);
UPDATE booking SET cancelled = false WHERE id = 9;
UPDATE booking SET span = '[2,5)' WHERE id = 1;
UPDATE booking SET span = '[2,6)' WHERE id = 1;
UPDATE booking SET cancelled = false, id = 10 WHERE id = 9;
UPDATE booking SET id = id + 100;
COPY booking FROM stdin;
11	5	[1,2)	f
12	2	[8,10)	f
\.
MERGE INTO booking USING (VALUES (13)) v (n) ON id = n WHEN NOT MATCHED THEN INSERT VALUES (n, 2, '(,)');
SELECT id FROM booking WHERE room = 1 AND span && '[4,6)' AND NOT cancelled ORDER BY 1;
BEGIN;
DELETE FROM booking WHERE id = 103;
INSERT INTO booking VALUES (14, 2, '[3,4)');
SAVEPOINT s;
INSERT INTO booking VALUES (15, 2, '[5,6)');
INSERT INTO booking VALUES (16, 2, '[3,5)');
ROLLBACK TO s;
INSERT INTO booking VALUES (16, 1, '[8,)');
ROLLBACK TO s;
INSERT INTO booking VALUES (16, 2, '[5,7)');
COMMIT;

-- ON CONFLICT
INSERT INTO booking SELECT 20 + g, 2, int4range(g, g + 2) FROM generate_series(0, 12) g ON CONFLICT DO NOTHING RETURNING span;
INSERT INTO booking VALUES (40, 2, '(,)') ON CONFLICT ON CONSTRAINT booking_room_span_id_excl DO NOTHING RETURNING id;
INSERT INTO booking VALUES (14, 9, '(,)') ON CONFLICT ON CONSTRAINT booking_room_span_id_excl DO NOTHING;
INSERT INTO booking VALUES (40, 2, '(,)') ON CONFLICT ON CONSTRAINT booking_room_span_id_excl DO UPDATE SET room = 3;
INSERT INTO booking VALUES (40, 2, '[3,4)') ON CONFLICT (id) DO NOTHING;
INSERT INTO booking VALUES (40, 2, '[3,4)') ON CONFLICT (room, span) DO NOTHING;
INSERT INTO booking VALUES (14, 2, '[3,5)') ON CONFLICT (id) DO UPDATE SET span = excluded.span RETURNING span;
INSERT INTO booking VALUES (14, 2, '[3,6)') ON CONFLICT (id) DO UPDATE SET span = excluded.span;

-- Schema changes
CREATE TABLE twin (extra int, LIKE booking INCLUDING ALL);
INSERT INTO twin VALUES (0, 1, 1, '[1,3)'), (0, 2, 2, '[2,4)');
ALTER TABLE twin ALTER room TYPE bigint USING 1;
ALTER TABLE twin ALTER span TYPE text;
ALTER TABLE twin ALTER room TYPE text;
ALTER TABLE twin RENAME span TO during;
ALTER TABLE twin RENAME CONSTRAINT twin_room_span_id_excl TO apart;
REINDEX TABLE twin;
REINDEX INDEX CONCURRENTLY apart;
UPDATE twin SET room = '1' WHERE id = 2;
DROP INDEX apart;
ALTER TABLE twin ADD CONSTRAINT apart EXCLUDE (id WITH =);
ALTER TABLE twin ADD EXCLUDE USING gist (during WITH &&);
ALTER TABLE twin DROP CONSTRAINT apart, ADD EXCLUDE USING hash (upper(room) WITH =);
INSERT INTO twin VALUES (0, 3, '2');
BEGIN;
UPDATE twin SET during = '[3,5)' WHERE id = 2;
ALTER TABLE twin ADD EXCLUDE USING spgist (during WITH &&);
INSERT INTO twin VALUES (0, 3, '3', '[4,6)');
ROLLBACK;
BEGIN;
INSERT INTO twin VALUES (0, 3, '3', '[4,6)');
ALTER TABLE twin ADD EXCLUDE USING gist (during WITH -|-);
ROLLBACK;
TRUNCATE twin;
INSERT INTO twin VALUES (0, 1, '2'), (0, 2, 'a'), (0, 3, 'A');
INSERT INTO twin (id) VALUES (1), (2);
ALTER TABLE twin ADD EXCLUDE (extra WITH =);
ALTER TABLE twin DROP extra;
\d twin
CREATE TABLE bad (a int, EXCLUDE (a WITH <));
CREATE TABLE bad (a int, EXCLUDE (a WITH <>));
CREATE TABLE bad (a int[], EXCLUDE USING gin (a WITH &&));
CREATE TABLE bad (a int, EXCLUDE (b WITH =));
CREATE TEMP TABLE bad (a int, EXCLUDE (a WITH <));
SELECT to_regclass('bad');

-- Deferred checks, cascades and partitions
CREATE TABLE shift (a int, b int, CONSTRAINT later EXCLUDE USING gist (int4range(a, b) WITH &&) DEFERRABLE);
INSERT INTO shift VALUES (1, 3), (3, 5);
UPDATE shift SET a = a + 1, b = b + 1;
INSERT INTO shift VALUES (5, 9);
INSERT INTO shift VALUES (5, 9) ON CONFLICT DO NOTHING;
BEGIN;
SET CONSTRAINTS later DEFERRED;
INSERT INTO shift VALUES (5, 9);
UPDATE shift SET b = 5 WHERE a = 4;
COMMIT;
BEGIN;
SET CONSTRAINTS ALL DEFERRED;
UPDATE shift SET b = 6 WHERE a = 4;
COMMIT;
CREATE TABLE slot (span int4range PRIMARY KEY);
CREATE TABLE talk (day int, span int4range REFERENCES slot ON UPDATE CASCADE) PARTITION BY LIST (day);
CREATE TABLE talk1 PARTITION OF talk (EXCLUDE USING gist (span WITH &&)) FOR VALUES IN (1);
CREATE TABLE talk2 PARTITION OF talk FOR VALUES IN (2);
INSERT INTO slot VALUES ('[1,2)'), ('[2,3)');
INSERT INTO talk SELECT d, span FROM slot, generate_series(1, 2) d;
UPDATE slot SET span = '[1,3)' WHERE span = '[1,2)';
UPDATE talk SET day = 1 WHERE day = 2 AND span @> 2;
INSERT INTO talk VALUES (1, '[2,3)') ON CONFLICT DO NOTHING RETURNING *;

-- Each operator keeps the rows that PostgreSQL keeps, in a cluster and in a gateway.
CREATE VIEW sample AS SELECT g, g % 7 AS n, (g % 3)::text AS s, r, nummultirange(r, numrange(x + 20, x + 21)) AS m,
    int4range(nullif(g * 13 % 40, 0), g * 13 % 40 + 3) AS i,
    set_masklen((ARRAY['10.0.0.0', '1::'])[g % 2 + 1]::inet + x * 3, 32 + g % 2 * 96 - g % 5) AS ip
  FROM generate_series(1, 300) g, LATERAL (SELECT g * g * 31 % 211 AS x) x,
    LATERAL (SELECT numrange(x, x + g % 5, (ARRAY['[]', '()', '[)', '(]'])[g % 4 + 1]) AS r) r;
CREATE FUNCTION kept(kind text, rule text) RETURNS text LANGUAGE plpgsql AS $$
DECLARE result text;
BEGIN
  EXECUTE format('CREATE %s TABLE tried (LIKE sample, EXCLUDE USING gist (%s))', kind, rule);
  INSERT INTO tried SELECT * FROM sample WHERE g < 99 ORDER BY g ON CONFLICT DO NOTHING;
  INSERT INTO tried SELECT * FROM sample WHERE g > 98 ORDER BY g ON CONFLICT DO NOTHING;
  SELECT count(*) || ' ' || sum(g) INTO result FROM tried;
  DROP TABLE tried;
  RETURN result;
END $$;
SELECT rule, kept('TEMP', rule) FROM unnest(ARRAY['r WITH &&', 'r WITH -|-', 'r WITH =', 'm WITH &&',
  'r WITH &&, i WITH &&', 'n WITH =, s WITH <>', 'i WITH -|-, n WITH <>', 'ip inet_ops WITH &&']) rule;
CREATE TABLE tried (LIKE sample, EXCLUDE USING gist (m WITH &&, s WITH <>), EXCLUDE USING gist (n WITH =, i WITH -|-));
INSERT INTO tried SELECT * FROM sample WHERE g < 99 ORDER BY g ON CONFLICT DO NOTHING;
INSERT INTO tried SELECT * FROM sample WHERE g > 98 ORDER BY g ON CONFLICT DO NOTHING;
SELECT count(*), sum(g) FROM tried;
CREATE TEMP TABLE own (a int, EXCLUDE (a WITH =));
INSERT INTO own VALUES (1), (2);
UPDATE own SET a = 1 WHERE a = 2;
ALTER TABLE own ADD EXCLUDE USING gist (a WITH <>);

-- Loads
INSERT INTO booking SELECT g, 7, int4range(g, g + 1) FROM generate_series(1000, 3000) g;
INSERT INTO booking SELECT -g, 7, int4range(g, g + 1) FROM generate_series(5000, 3000, -1) g;
CREATE TABLE cage (animal text, EXCLUDE USING gist (animal WITH <>));
INSERT INTO cage SELECT 'lion' FROM generate_series(1, 200);
BEGIN;
DELETE FROM cage;
INSERT INTO cage SELECT 'zebra' FROM generate_series(1, 200);
COMMIT;
INSERT INTO cage VALUES ('lion'), ('lion');
INSERT INTO cage VALUES ('lion'), ('lion'), ('zebra') ON CONFLICT DO NOTHING RETURNING *;
WITH gone AS (DELETE FROM booking WHERE room = 7 RETURNING span)
  INSERT INTO booking SELECT 50, 7, range_merge(range_agg(span)) FROM gone RETURNING span;
DROP TABLE booking, twin, shift, slot, talk, tried, own, cage;
DROP VIEW sample;
DROP FUNCTION kept;
DROP EXTENSION btree_gist;
