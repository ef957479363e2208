-- pg_trgm: functions, thresholds and the definition of its indexes.
\pset format unaligned
SELECT similarity('a', 'b');
CREATE SCHEMA ext;
CREATE EXTENSION pg_trgm SCHEMA ext;
CREATE TABLE town (id int PRIMARY KEY, name varchar(40), code char(3));
INSERT INTO town VALUES (1, 'New Hampton'), (2, 'Northampton'), (3, 'Hampton-on-Sea'), (4, ''), (5, NULL), (6, 'ham ham hamp');
CREATE INDEX ON town USING gin (name gin_trgm_ops);
CREATE INDEX ON town USING gin (name public.gin_trgm_ops);
CREATE INDEX ON town USING gin (name nowhere.gin_trgm_ops);
CREATE INDEX ON town USING gin (code ext.gin_trgm_ops);
CREATE INDEX ON town USING gin (name ext.gin_trgm_ops (siglen = 8));
CREATE INDEX ON town USING gist (name ext.gist_trgm_ops (siglen = 0));
CREATE INDEX ON town USING gist (name ext.gist_trgm_ops (width = 8));
CREATE INDEX ON town USING gist (name ext.gist_trgm_ops (siglen = 8, siglen = 9));
CREATE INDEX ON town USING gin (name ext.gin_trgm_ops);
CREATE INDEX ON town USING gist (lower(name) ext.gist_trgm_ops (siglen = 32));
ALTER TABLE town ALTER name TYPE int USING 1;
ALTER TABLE town ALTER name TYPE text USING name || '';
CREATE TABLE part (LIKE town INCLUDING INDEXES) PARTITION BY RANGE (id);
CREATE TABLE part1 PARTITION OF part DEFAULT;
SELECT indexdef FROM pg_indexes WHERE schemaname = 'public' ORDER BY 1;
SELECT opcname, opcnamespace::regnamespace, pg_opclass_is_visible(c.oid), attoptions
FROM pg_index JOIN pg_opclass c ON c.oid = indclass[0] JOIN pg_attribute ON attrelid = indexrelid
WHERE indrelid = 'town'::regclass ORDER BY 1;
SELECT classid::regclass, count(*) FROM pg_depend
WHERE deptype = 'e' AND classid IN ('pg_opclass'::regclass, 'pg_opfamily'::regclass) GROUP BY 1 ORDER BY 1;
SET search_path = public, ext;
SET enable_seqscan = off;
SELECT show_trgm(name) FROM town ORDER BY id;
SELECT similarity(name, q), word_similarity(q, name), strict_word_similarity(q, name), name <-> q,
  q <<-> name, q <->> name, q <<<-> name, q <->>> name, name % q, q <% name, q %> name, q <<% name, q %>> name
FROM town, unnest('{hampton,"sea ham",""}'::text[]) q ORDER BY q, id;
PREPARE near(text) AS SELECT array_agg(id ORDER BY name <-> $1, id) FROM town WHERE name % $1 AND name <> '';
EXECUTE near('hampton');
SELECT set_limit(0.6), show_limit();
EXECUTE near('hampton');
BEGIN;
SET LOCAL pg_trgm.similarity_threshold = 0;
EXECUTE near('hampton');
COMMIT;
SHOW pg_trgm.similarity_threshold;
SELECT set_limit(1.5);
SET pg_trgm.word_similarity_threshold = 0.9;
SELECT id FROM town WHERE 'hampton' <% name ORDER BY id;
SELECT a.id, b.id FROM town a JOIN town b ON a.name <<% b.name ORDER BY 1, 2;
INSERT INTO part SELECT * FROM town;
SELECT id FROM part WHERE name ILIKE '%HAMPTON' ORDER BY id;
CREATE INDEX ON town (id) WHERE name % 'ham';
\set VERBOSITY terse
DROP EXTENSION pg_trgm;
DROP INDEX town_lower_idx, part_lower_idx;
SET client_min_messages = warning;
DROP EXTENSION pg_trgm CASCADE;
SELECT indexname FROM pg_indexes WHERE schemaname = 'public' ORDER BY 1;
