-- The extension intarray.
CREATE EXTENSION intarray;
SELECT a, #a AS n, a # 7 AS at, sort(a), sort(a, 'Desc'), uniq(a), a + 9 AS pushed, a - 7 AS removed, a | 9 AS added
  FROM (VALUES ('{7,7,-2,40,7}'::int[]), ('{}'), ('[4:6]={8,7,7}'), ('{{9,9},{7,1}}')) v (a);
SELECT a + b, a - b, a | b, a & b, a && b, a @> b, a <@ b, _int_same(a, b)
  FROM (VALUES ('{5,3,5,8}'::int[], '{8,5}'::int[]), ('{}', '{4}'), ('{6,2}', '{2,6}')) v (a, b);
SELECT s, subarray(a, s), subarray(a, s, 2), subarray(a, s, -1)
  FROM unnest('{-5,-2,0,3,9}'::int[]) s, (VALUES (ARRAY[11, 12, 13, 14])) v (a);
SELECT ARRAY[4, NULL] @> intset(4);
SELECT sort(ARRAY[2, 1], 'up');
SELECT q, ARRAY[20, 10] @@ q, q ~~ ARRAY[30]
  FROM unnest('{10&20,10|20|30,!10&(30|-4),!!((10)),!(10&20)|7&8,30|(7|8)}'::query_int[]) q;
SELECT '(10'::query_int;
SELECT '10)'::query_int;
SELECT '10&'::query_int;
SELECT '3000000000'::query_int;

CREATE TABLE post (id int PRIMARY KEY, tags int[]);
INSERT INTO post SELECT i, ARRAY[i % 50, 100 + i % 7] FROM generate_series(1, 400) i;
INSERT INTO post VALUES (0, '{}'), (-1, NULL);
CREATE VIEW found AS SELECT
  (SELECT count(*) FROM post WHERE tags @> '{3,103}') AS contains,
  (SELECT count(*) FROM post WHERE tags @> '{}') AS contains_empty,
  (SELECT count(*) FROM post WHERE tags <@ '{3,4,103}') AS contained,
  (SELECT count(*) FROM post WHERE '{3,4}' && tags) AS overlap,
  (SELECT count(*) FROM post WHERE tags = '{}') AS equal,
  (SELECT count(*) FROM post WHERE tags @@ '(3|4)&!103') AS query,
  (SELECT count(*) FROM post WHERE tags @@ '3|!103') AS negated;
TABLE found;
CREATE FUNCTION uses(index text, query text) RETURNS bool LANGUAGE plpgsql AS $$
DECLARE plan json;
BEGIN EXECUTE 'EXPLAIN (FORMAT JSON) ' || query INTO plan; RETURN plan::text ~ index; END $$;
SET enable_seqscan = off;
CREATE INDEX by_tag ON post USING gin (tags gin__int_ops);
SELECT *, uses('by_tag', 'TABLE found') FROM found;
DROP INDEX by_tag;
CREATE INDEX by_tag ON post USING gist (tags);
SELECT *, uses('by_tag', 'TABLE found') FROM found;
DROP VIEW found;
\set VERBOSITY terse
DROP EXTENSION intarray;
DROP EXTENSION intarray CASCADE;
SELECT ARRAY[4, NULL] @> ARRAY[4];

-- Operators that reject some values do not see hidden rows.
create extension if not exists intarray;
create table mixed (id int primary key, tags int[], docs json[]);
insert into mixed values (1, '{1}', '{}'), (2, '{NULL}', '{1}');
create function shown(i int) returns bool stable language plpgsql as $$begin return i = 1; end$$;
create view some_rows with (security_barrier) as select * from mixed where shown(id);
select id from some_rows where tags @> '{1}';
select id from some_rows where docs <> '{1}';
