-- Views as pg_get_viewdef prints them.
\pset format unaligned
CREATE TYPE mood AS ENUM ('sad', 'ok');
CREATE TYPE pair AS (x int, y text);
CREATE DOMAIN positive AS int CHECK (VALUE > 0);
CREATE TABLE t (id int PRIMARY KEY, name varchar(20), n numeric(8,2), big bigint, at timestamptz, tags text[], j jsonb, m mood, p pair, d positive, "Odd" boolean, c char(3));
CREATE TABLE u (id int PRIMARY KEY, t_id int, note text);
CREATE VIEW v01 AS SELECT * FROM t;
CREATE VIEW v02 (a, b) AS SELECT id + 1, upper(name) FROM t WHERE id > 0 AND name LIKE 'a%' ORDER BY 2 DESC, n NULLS FIRST LIMIT 5 OFFSET 1;
CREATE VIEW v03 AS SELECT t.id, count(*), sum(n) AS total, string_agg(note, ',' ORDER BY note) FROM t LEFT JOIN u ON u.t_id = t.id GROUP BY t.id HAVING count(*) > 1;
CREATE VIEW v04 AS SELECT id, CASE WHEN n > 1 THEN 'big' ELSE name END AS size, CASE m WHEN 'ok' THEN 1 END FROM t;
CREATE VIEW v05 AS SELECT id, name FROM t UNION ALL SELECT id, 'x' FROM u UNION ALL SELECT 1, NULL ORDER BY 1;
CREATE VIEW v06 AS SELECT id, (SELECT max(id) FROM t) AS top FROM t WHERE EXISTS (SELECT 1 FROM u WHERE t_id = t.id) AND id IN (SELECT t_id FROM u) AND id > ALL (SELECT id FROM u);
CREATE VIEW v07 AS WITH RECURSIVE r(k) AS (SELECT 1 UNION ALL SELECT k + 1 FROM r WHERE k < 3), w AS (SELECT * FROM u) SELECT * FROM r, w;
CREATE VIEW v08 AS SELECT * FROM t JOIN u USING (id) CROSS JOIN generate_series(1, 2) g, LATERAL (SELECT g + 1 AS h) s;
CREATE VIEW v09 AS SELECT DISTINCT ON (name) name, row_number() OVER (PARTITION BY m ORDER BY id ROWS BETWEEN 1 PRECEDING AND CURRENT ROW), sum(id) FILTER (WHERE "Odd") OVER w FROM t WINDOW w AS (ORDER BY id) ORDER BY name;
CREATE VIEW v10 AS SELECT t AS whole, to_jsonb(t), (p).*, tags[1], ROW(1, 'a')::pair AS r, j->>'k' AS k, extract(year FROM at) AS year, at AT TIME ZONE 'UTC' AS utc FROM t;
CREATE VIEW v11 AS SELECT m, name, count(*) FROM t GROUP BY ROLLUP (m, name);
CREATE VIEW v12 AS VALUES (1, 'a'), (2, 'b');
CREATE VIEW v13 AS SELECT * FROM t NATURAL FULL JOIN u;
CREATE VIEW v14 AS SELECT a.a, x.* FROM v02 a, unnest(ARRAY[1, 2]) WITH ORDINALITY x, (VALUES (1)) z(q);
CREATE VIEW v15 AS SELECT id IN (1, 2) AS a, name IN ('a', 'b') AS b, big NOT IN (1, id) AS c, n BETWEEN 1 AND 2.5 AS d, -id * (2 + id) - (3 - id) AS e, d + 1 AS f, coalesce(name, 'x') AS g, nullif(c, 'a') AS h, id IS NOT DISTINCT FROM 3 AS i, NOT ("Odd" OR id IS NULL) AS j, trim(name) AS k, substring(name FROM 1 FOR 2) AS l, name::text || 1 AS m, 'a'::varchar(3) AS n, -1 AS o, 1e3 AS p, name COLLATE "C" AS q, tags @> '{a}' AS r, id = ANY ('{1}') AS s, now() - interval '1 day' AS t, current_date AS u, greatest(id, big) AS v, (id, name) < (1, 'a') AS w, ARRAY['a', name]::text[] AS x, 5::positive AS y, position('a' IN name) AS z FROM t;
SELECT relname, pg_get_viewdef(oid), pg_get_viewdef(oid, true) FROM pg_class WHERE relname ~ '^v[0-9]' ORDER BY 1;
SELECT pg_get_ruledef(oid) FROM pg_rewrite WHERE ev_class = 'v12'::regclass;

-- Current names, qualified as the search path needs.
ALTER TABLE t RENAME TO thing;
ALTER TABLE thing RENAME name TO label;
ALTER TABLE u ADD COLUMN extra int;
ALTER VIEW v02 RENAME COLUMN a TO first;
ALTER TYPE mood RENAME VALUE 'ok' TO 'fine';
SET search_path = '';
SELECT pg_get_viewdef(oid) FROM pg_class WHERE relname IN ('v01', 'v02', 'v03', 'v04', 'v06', 'v07', 'v14') ORDER BY relname;
RESET search_path;

-- A literal with COLLATE takes its type from the context.
CREATE TABLE padded (c char(4), t text, d date);
CREATE VIEW collated AS SELECT CASE c WHEN 'a ' COLLATE "C" THEN 1 END AS a, c = ANY ('{a}' COLLATE "C") AS b,
  c IN ('a ' COLLATE "C", 'b') AS e, nullif(c, 'a ' COLLATE "C") AS f, coalesce(c, 'a ' COLLATE "C") AS g,
  c IS DISTINCT FROM 'a ' COLLATE "C" AS h, c BETWEEN ('a ' COLLATE "C") AND 'b' AS i, greatest(c, 'a ' COLLATE "C") AS j,
  ARRAY[c, 'a ' COLLATE "C"] AS k, (c, t) < ('a ' COLLATE "C", 'b') AS l, position(('a' COLLATE "C") IN t) AS m,
  t <> ALL ('{a}' COLLATE "C") AS n, d = '2020-01-01' COLLATE "C" AS o FROM padded;
SELECT pg_get_viewdef('collated');
DROP TABLE padded CASCADE;

-- A printed definition gives the rows of its view.
INSERT INTO thing (id, label, n, m, p, tags, d) VALUES (1, 'ab', 2, 'fine', (1, 'x'), '{a}', 1), (2, 'b', 0, 'sad', NULL, NULL, 2);
INSERT INTO u VALUES (1, 1, 'p', 7), (3, 1, 'q', 8);
ALTER TABLE u RENAME id TO u_id;
ALTER TABLE u ADD COLUMN id int;
CREATE VIEW w1 AS SELECT j.id, j.note FROM (thing JOIN u USING (id)) j;
CREATE VIEW w2 (x, y) AS VALUES (1, 'a');
CREATE VIEW w3 AS (SELECT 1 AS a UNION SELECT 2) INTERSECT (SELECT 2 EXCEPT SELECT 3 LIMIT 1);
CREATE VIEW w4 AS WITH other AS (SELECT 5 AS id) SELECT u.note, other.id, 1 AS one FROM u, other GROUP BY 1, 2, one ORDER BY one, 1;
CREATE VIEW w5 AS SELECT (SELECT count(*) FROM u WHERE u.t_id = o.id) FROM (SELECT 1 AS id) o, LATERAL unnest(ARRAY[o.id], ARRAY['a']) z;
CREATE VIEW w6 AS SELECT x.*, g FROM json_to_record('{"a": 1}') AS x (a int, b mood), CAST(1 AS int) c, generate_series(1, 2) g;
CREATE VIEW w7 AS SELECT string_agg(DISTINCT label, ',' ORDER BY label), ARRAY[ARRAY[1], '{2}'] AS a, ARRAY['2']::interval year[] AS b,
  (1, 'p') = (SELECT u_id, note FROM u WHERE u_id = 1) AS c FROM thing;
CREATE VIEW w8 AS SELECT (u).note AS first, (u).*, u.tableoid::regclass FROM u;
ALTER TABLE u RENAME TO other;
ALTER TABLE other RENAME note TO remark;
SELECT format('SELECT count(*) AS %I FROM (
      (SELECT printed::text FROM (%s) printed EXCEPT ALL SELECT kept::text FROM %1$I kept)
      UNION ALL (SELECT kept::text FROM %1$I kept EXCEPT ALL SELECT printed::text FROM (%2$s) printed)) d',
    relname, rtrim(pg_get_viewdef(oid), ';'))
  FROM pg_class WHERE relname ~ '^[vw][0-9]' AND relname <> 'v15' ORDER BY relname \g /dev/null
\set ECHO none
\gexec
\set ECHO all
SET client_min_messages = warning;
DROP VIEW v12, w2, w3;
DROP TABLE thing, other CASCADE;
DROP TYPE mood, pair CASCADE;
DROP DOMAIN positive;
