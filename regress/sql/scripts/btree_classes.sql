-- btree_gin and btree_gist: scalar operator classes and distances.
\pset format unaligned
CREATE TYPE mood AS ENUM ('low', 'high');
CREATE TABLE run (id int PRIMARY KEY, space char(8), name varchar, n numeric, m mood, tags jsonb);
CREATE INDEX ON run USING gin (space, tags);
CREATE EXTENSION btree_gin;
CREATE EXTENSION btree_gist;
SELECT opcmethod, string_agg(opcname || ' ' || opcintype, ', ' ORDER BY opcname)
FROM pg_opclass WHERE opcnamespace = 'public'::regnamespace GROUP BY 1 ORDER BY 1;
CREATE INDEX ON run USING gin (space, tags jsonb_path_ops, n numeric_ops, m, name text_ops);
CREATE INDEX ON run USING gist (id public.gist_int4_ops, name gist_text_ops);
CREATE INDEX ON run USING gist (id gist_int8_ops);
SELECT indexdef FROM pg_indexes WHERE tablename = 'run' ORDER BY 1;
INSERT INTO run VALUES (1, 'a', 'x', 1.0, 'low', '[1]'), (2, 'a ', 'x ', 1.00, 'high', '[2]'), (3, NULL, NULL, NULL, NULL, '[1]');
SET enable_seqscan = off;
SELECT id FROM run WHERE space = 'a  ' AND tags @> '[1]';
SELECT id FROM run WHERE n IN (1, 7) AND m > 'low';
SELECT id FROM run WHERE m = 'low' OR name = 'x ' ORDER BY id;
SELECT id FROM run WHERE name = 'x'::char(3) ORDER BY id;
SELECT 3::int2 <-> 9::int2, 3 <-> -4, 1::int8 <-> 0, 1::oid <-> 4000000000::oid, 1.5::real <-> 4::real, 3::money <-> 5::money;
SELECT x, y, x <-> y FROM unnest('{1,inf,nan}'::float8[]) x, unnest('{-inf,inf,nan}'::float8[]) y ORDER BY 1, 2;
SELECT date '2020-01-01' <-> '2020-03-01', time '3:00' <-> '22:30', interval '1 mon' <-> '45 days',
  timestamp '2020-01-01' <-> '2020-02-01 4:00', timestamptz '2020-01-01' <-> '-infinity';
SELECT 2147483647 <-> -1;
\set VERBOSITY terse
DROP EXTENSION btree_gin;
