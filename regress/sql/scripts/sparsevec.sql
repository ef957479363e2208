-- skaidb: the type sparsevec. PostgreSQL with pgvector 0.8.1 gives the same output.
CREATE EXTENSION vector;
CREATE FUNCTION pg_temp.attempt(sql text) RETURNS text LANGUAGE plpgsql AS $$
DECLARE result text; detail text;
BEGIN
  EXECUTE 'SELECT (' || sql || ')::text' INTO result;
  RETURN result;
EXCEPTION WHEN OTHERS THEN
  GET STACKED DIAGNOSTICS detail = PG_EXCEPTION_DETAIL;
  RETURN concat_ws(' ', SQLSTATE, SQLERRM, nullif(detail, ''));
END $$;
\pset format unaligned
SELECT pg_temp.attempt(format('%L::sparsevec', t)) FROM unnest(ARRAY[
    ' { 5 : 1.5 , +2:-3e-7,3:0 } / 7 ', '{}/1', '{ }/1000000000', '{1:-0}/2', '{1:1e-45}/1', '', '[1]', '{', '{1', '{1:', '{1:1', '{1:1,',
    '{1:1,}/2', '{:1}/2', '{1.5:1}/2', '{1:1x}/2', '{1:1}', '{1:1}/', '{1:1}/2x', '{}/0', '{}/-1', '{}/1000000001',
    '{}/99999999999999999999', '{0:1}/2', '{-1:1}/2', '{3:1}/2', '{3:0}/2', '{4294967297:1}/2', '{1:1,1:2}/2', '{1:0,1:2}/2',
    '{1:nan}/1', '{1:-inf}/1', '{1:4e38}/1', '{1:1e-46}/1']) t;
SELECT pg_temp.attempt(replace(e, 'S', 'sparsevec')) FROM unnest(ARRAY[
    $$'{}/2'::S(3)$$, $$'{}/2'::S(0)$$, $$'{}/2'::S(1000000001)$$, $$'{}/2'::S::S(3)$$, $$'{"{1:1}/2"}'::S(2)[]$$,
    $$('{' || repeat('1:1,', 16000) || '1:1}/1')::S$$,
    $$ARRAY[0,2,0]::S$$, $$ARRAY[0.5,0]::S(2)$$, $$'{1e-46,7}'::float8[]::S$$, $$'{NaN}'::real[]::S$$, $$'{1,NULL}'::int[]::S$$,
    $$'{}'::int[]::S$$, $$(array_fill(0, '{20000}') || 4)::S$$,
    $$'[0,1.5,-0]'::vector::S$$, $$'[0,1.5]'::halfvec::S(3)$$, $$'{2:1.5}/3'::S::vector$$, $$'{2:0.1}/3'::S::halfvec$$,
    $$'{}/16001'::S::vector$$, $$'{1:70000}/1'::S::halfvec$$,
    $$'{1:3,3:1}/4'::S <-> '{2:4,3:1}/4'$$, $$'{1:3,3:2}/4'::S <#> '{2:4,3:5}/4'$$, $$'{1:3,2:4}/4'::S <=> '{2:3,4:4}/4'$$,
    $$'{1:3,3:1}/4'::S <+> '{3:-1,4:2}/4'$$, $$'{}/4'::S <=> '{1:1}/4'$$, $$'{1:1}/4'::S <#> '{2:1}/4'$$, $$'{}/4'::S <-> '{}/5'$$,
    $$'{1:3e38}/1'::S <-> '{1:-3e38}/1'$$, $$'{1:3}/2'::S <-> '[0,4]'::vector$$,
    $$inner_product('{1:3}/2'::S, '{1:2}/2')$$, $$S_l2_squared_distance('{1:3}/2', '{2:2}/2')$$,
    $$l2_norm('{1:3,9:-4}/9'::S)$$, $$l2_normalize('{1:3,9:-4}/9'::S)$$, $$l2_normalize('{}/9'::S)$$,
    $$l2_normalize('{1:3e38,2:1e-37}/2'::S)$$, $$S_cmp('{1:1}/2', '{1:1}/3')$$, $$S_send('{1:1,3:-2}/3')$$]) e;
\pset format aligned

CREATE TABLE term (id int PRIMARY KEY, s sparsevec(30000), loose sparsevec UNIQUE);
SET client_min_messages = warning;
CREATE INDEX ON term USING hnsw (s sparsevec_ip_ops);
CREATE INDEX ON term USING hnsw (loose sparsevec_l2_ops);
CREATE INDEX ON term USING ivfflat (s sparsevec_l2_ops);
INSERT INTO term VALUES (1, '{7:1,29000:2}/30000', '{2:-1}/3'), (2, '{7:3}/30000', '{}/2'), (3, '{}/30000', '[0,4]'::vector),
                        (4, '{1:9,29000:5}/30000', '{1:-1}/1');
INSERT INTO term VALUES (5, '{}/3', NULL);
INSERT INTO term VALUES (5, NULL, '{1:0}/2');
SELECT loose FROM term ORDER BY loose;
SELECT id FROM term ORDER BY s <#> '{7:1,29000:1.5}/30000' LIMIT 3;
SELECT format_type(atttypid, atttypmod) FROM pg_attribute WHERE attrelid = 'term'::regclass AND attname = 's';
