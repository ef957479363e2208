-- Arrays: text form, constructors, subscripts, operators, functions, storage.
SELECT '{}'::int[], '{ 1 , 2 }'::int[], '{{1,2},{3,NULL}}'::int[], '[0:1][-1:-1]={{7},{8}}'::int[];
SELECT '{a b , "c,d","",null,"null",\\x,"q\"r",nul\l}'::text[];
SELECT '{1.50,NaN}'::numeric[], '{t,f}'::bool[], '{2024-02-29}'::date[], '{"1 day"}'::interval[], '{"\\x01"}'::bytea[];
SELECT '1'::int[];
SELECT '{1'::int[];
SELECT '{1,}'::int[];
SELECT '{,1}'::int[];
SELECT '{1} x'::int[];
SELECT '{"a" b}'::text[];
SELECT '{a"b"}'::text[];
SELECT '{{1},{2,3}}'::int[];
SELECT '{{1},2}'::int[];
SELECT '{1,{2}}'::int[];
SELECT '{{}}'::int[];
SELECT '{x}'::int[];
SELECT '[1:2]={1}'::int[];
SELECT '[2:1]={}'::int[];
SELECT '[1:1]{1}'::int[];
SELECT '[:1]={1}'::int[];
SELECT '{{{{{{{1}}}}}}}'::int[];
SELECT '[2147483647:2147483647]={1}'::int[];

-- constructors and casts
SELECT ARRAY[1, 2.5], ARRAY['a', NULL], ARRAY[[1, 2], [3, 4]], ARRAY[ARRAY[1], '{2}'], ARRAY[]::date[];
SELECT ARRAY['1', 2, 3.6]::int[], ARRAY[['1'], ['2']]::int8[], ARRAY[NULL::int[], '{}'];
SELECT ARRAY[];
SELECT ARRAY[1, true];
SELECT ARRAY[ARRAY[1], ARRAY[2, 3]];
SELECT ARRAY[ARRAY[1], NULL];
SELECT '[3:4]={1.5,2.49}'::numeric[]::int[], '{abc}'::text[]::varchar(2)[], '{1,2}'::text[]::int2[]::text, '{1.26}'::numeric(3,1)[];
SELECT '{1}'::int[]::date[];
SELECT pg_typeof(ARRAY[1] || 2::int8), pg_typeof(ARRAY['a'::varchar]), pg_typeof('a');

-- subscripts
SELECT a[2][1], a[1], a[3][1], a[NULL][1], a[2:], a[:1][2], a[2][2:], a[5:6], a[1:NULL], (a[2:2])[1][2]
FROM (SELECT '{{1,2},{3,4}}'::int[] AS a) s;
SELECT ('[-1:1]={a,b,c}'::text[])[0], ('[-1:1]={a,b,c}'::text[])[0:9], (ARRAY[5, 6])[1.6];
SELECT (1)[1];
SELECT (ARRAY[1])[true];
SELECT (ARRAY[1])[1][1][1][1][1][1][1];

-- ANY and ALL
SELECT 1 = ANY ('{2,1}'), 1 = ANY ('{2,NULL}'), NULL::int = ANY ('{}'), 1 < ALL ('{2,3}'), 1 < ALL ('{0,NULL}'), 1 = ALL (NULL::int[]);
SELECT 'abc' LIKE ANY (ARRAY['x%', '%c']), 1.5 > ALL ('{{0},{1}}'::int[]), 2::int2 = ANY (ARRAY[2::int8]);
SELECT 1 = ANY (1);
SELECT 1 + ANY ('{1}');
SELECT 1 = ANY (ARRAY['a']);

-- operators and functions
SELECT ARRAY[1, 2] < ARRAY[1, 2, 0], ARRAY[1, NULL] > ARRAY[1, 9], '{NULL}'::int[] = '{NULL}', '[0:0]={1}'::int[] = '{1}';
SELECT ARRAY[1] = ARRAY[1::int8];
SELECT ARRAY['1'::json] = ARRAY['1'::json];
SELECT ARRAY[1, 2] @> '{2,2}', ARRAY[1, NULL] @> '{NULL}', '{}' <@ ARRAY[1], ARRAY[1, 2] && '{3,2}',
  '{9,8,7,6,5,4,3,2,1,NULL}'::int[] @> '{1,2,3,4,5,6,7,8,9}', '{9,8,7,6,5,4,3,2,1}'::int[] && '{0,10,11,12,13,14,15,16,NULL}';
SELECT ARRAY[1] || 2.5, 0 || '[5:5]={1}'::int[], ARRAY[1] || '{2}', ARRAY[[1, 2]] || ARRAY[3, 4], ARRAY[1] || NULL, NULL::int[] || 1, 'a' || 1;
SELECT ARRAY[[1, 2]] || ARRAY[3];
SELECT ARRAY[[1]] || ARRAY[[1, 2]];
SELECT ARRAY[[1]] || 2;
SELECT array_dims(a), array_ndims(a), array_lower(a, 2), array_upper(a, 1), array_length(a, 2), array_length(a, 3), cardinality(a)
FROM (VALUES ('[0:1][3:5]={{1,2,3},{4,5,6}}'::int[]), ('{}')) v (a) ORDER BY a;
SELECT array_length('{1}', 1);
SELECT array_position(a, 2), array_position(a, 2, 2), array_position(a, NULL), array_positions(a, 2), array_remove(a, 2), array_remove(a, NULL), array_replace(a, NULL, 0.5)
FROM (SELECT '[0:3]={2,NULL,3,2}'::int[] AS a) s;
SELECT array_position(ARRAY[[1]], 1);
SELECT array_fill(7, ARRAY[2, 2], ARRAY[0, 3]), array_fill(NULL::text, '{2}'), array_fill(1, '{0}'), trim_array('{{1},{2},{3}}'::int[], 1);
SELECT array_fill(1, '{2,NULL}');
SELECT array_fill(1, '{2}', '{1,1}');
SELECT array_fill(1, '{100000,100000}');
SELECT trim_array(ARRAY[1], 2);
SELECT string_to_array('a,,b,', ','), string_to_array('ab', NULL), string_to_array('ab', ''), string_to_array('', ','), string_to_array('a--*', '--', '*');
SELECT array_to_string('{{1,NULL},{3,4}}'::int[], '-'), array_to_string('{a,NULL}'::text[], ',', '?'), width_bucket(5, ARRAY[1, 5, 9.5]);

-- VARIADIC and named arguments
SELECT concat_ws('-', VARIADIC ARRAY[1, NULL, 3]), num_nulls(VARIADIC '{1,NULL}'::int[]), concat(VARIADIC NULL::int[]) IS NULL,
  format('%s+%s', VARIADIC ARRAY['a', 'b']), format('x', VARIADIC NULL::text[]), concat(VARIADIC '{}'::int[]);
SELECT concat(VARIADIC 1);
SELECT abs(x => 1);
SELECT abs(x => 1, 2);
SELECT abs(x => 1, x => 2);

-- columns, keys and indexes
CREATE TABLE arrays_t (k int[] PRIMARY KEY, tags varchar(3)[], n int8);
CREATE UNIQUE INDEX ON arrays_t (tags DESC);
CREATE INDEX ON arrays_t ((k[1]), n);
INSERT INTO arrays_t VALUES ('{1,2}', '{a}', 1), ('{1}', '{a,b}', 2), ('{}', NULL, 3), ('{1,NULL}', '{}', 4), ('[0:0]={1}', '{NULL}', 5), (ARRAY[-1.2], ARRAY[123], 6);
INSERT INTO arrays_t VALUES ('{1,2}', NULL, 7);
INSERT INTO arrays_t VALUES ('{7}', '{a,b}', 7);
INSERT INTO arrays_t VALUES ('{7}', ARRAY['long'], 7);
SELECT * FROM arrays_t ORDER BY k;
SELECT tags FROM arrays_t ORDER BY tags DESC;
SELECT n FROM arrays_t WHERE k = '{1,NULL}';
SELECT n FROM arrays_t WHERE k > '{1}' ORDER BY k;
SELECT n FROM arrays_t WHERE k[1] = 1 AND n = ANY ('{1,2,3}'::int2[]) ORDER BY n;
SELECT n FROM arrays_t WHERE 'b' = ANY (tags) OR tags && '{123}' ORDER BY n;
SELECT n FROM arrays_t WHERE n <> ALL ('{1,2,3,7,8,9,10,11,12,13}') ORDER BY n;
SELECT n, n::int2 = ANY ('{1,99999}'::int[]), n IN (2, 7, 8, 9, 10, 11, 12, 13, 14, NULL) FROM arrays_t WHERE n < 3 ORDER BY n;
SELECT k[1:1], count(*) FROM arrays_t GROUP BY 1 ORDER BY 1;
UPDATE arrays_t SET k = k || 9 WHERE n = 3 RETURNING *;
DROP TABLE arrays_t;
