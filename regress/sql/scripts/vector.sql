-- skaidb: the types of the extension vector. PostgreSQL with pgvector 0.8.1 gives the same output.
SELECT '[1]'::vector;
CREATE EXTENSION vector;
SELECT typname, typstorage FROM pg_type WHERE typname IN ('vector', 'halfvec', '_vector') ORDER BY 1;
SELECT ' [ 1.5 , -0,3e-7, 1.17549e-38 ,0x10, 1e-50, 123456792] '::vector, '[0.1,65519,-6e-8,2049,2051]'::halfvec;
SET extra_float_digits = -3;
SELECT '[0.1234567]'::vector::text;
RESET extra_float_digits;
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
SELECT pg_temp.attempt(format('%L::%s', t, type))
  FROM unnest('{vector,halfvec}'::text[]) type,
       unnest(ARRAY['', '1,2', '[', '[ ]', '[1', '[1,', '[1,]', '[,1]', '[1 2]', '[1x]', '[1] 2', '[nan]', '[-inf]',
                    '[4e38]', '[65520]']) WITH ORDINALITY u (t, n)
  ORDER BY type DESC, n;
SELECT pg_temp.attempt(replace(e, 'T', type))
  FROM unnest('{vector,halfvec}'::text[]) type, unnest(ARRAY[
    $$'[1,2]'::T(3)$$, $$'[1]'::T(0)$$, $$'[1]'::T(16001)$$, $$'[1]'::T(1,1)$$, $$'{"[1]","[1,2]"}'::T(1)[]$$,
    $$ARRAY[1,2]::T$$, $$ARRAY[0.5,2]::T(2)$$, $$'{1e-46,7}'::float8[]::T$$, $$'{1e39}'::float8[]::T$$,
    $$'{70000}'::real[]::T$$, $$'{NaN}'::real[]::T$$, $$'{{1}}'::int[]::T$$, $$'{1,NULL}'::int[]::T$$, $$'{}'::int[]::T$$,
    $$array_fill(1, '{16001}')::T$$, $$('[' || repeat('1,', 16000) || '1]')::T$$, $$'[0.1,2]'::T::real[]$$,
    $$'[0.1,2]'::T::halfvec::vector$$,
    $$'[1,2]'::T + '[3,4.5]'$$, $$'[1,2]'::T - '[3,4.5]'$$, $$'[1,2]'::T * '[3,4.5]'$$, $$'[1,2]'::T || '[3]'$$,
    $$'[1,2]'::T + '[3]'$$, $$'[6e4]'::T + '[6e4]'$$, $$'[1e-7]'::T * '[1e-7]'$$, $$array_fill(1, '{16000}')::T || '[1]'$$,
    $$'[1,2]'::T <-> '[4,6]'$$, $$'[1,2]'::T <#> '[4,6]'$$, $$'[3,4]'::T <=> '[4,3]'$$, $$'[1,2]'::T <+> '[4,-6]'$$,
    $$'[0,0]'::T <=> '[4,6]'$$, $$'[1,1]'::T <=> '[-2,-2]'$$, $$'[1,2]'::T <-> '[4]'$$,
    $$inner_product('[1,2]'::T, '[4,6]')$$, $$T_l2_squared_distance('[1,2]', '[4,6]')$$,
    $$l2_distance(array_fill(2, '{100}')::T, array_fill(-1, '{100}')::T)$$,
    $$vector_dims('[1,2]'::T)$$, $$l2_normalize('[3,-4]'::T)$$, $$l2_normalize('[0,0]'::T)$$,
    $$binary_quantize('[1,0,-1,2,2,2,2,2,0.1]'::T)$$, $$subvector('[1,2,3]'::T, 2, 2147483647)$$,
    $$subvector('[1,2,3]'::T, -1, 3)$$, $$subvector('[1,2,3]'::T, 4, 1)$$, $$subvector('[1,2,3]'::T, 1, 0)$$,
    $$T_cmp('[1,2]', '[1,2,-1]')$$, $$'[0]'::T = '[-0]'$$, $$'[2]'::T > '[1,9]'$$, $$T_send('[1,-2]')$$,
    $$to_jsonb('[1,2]'::T)$$]) WITH ORDINALITY u (e, n)
  ORDER BY type DESC, n;
SELECT pg_temp.attempt(e) FROM unnest(ARRAY[
    $$vector_norm('[3,4]')$$, $$l2_norm('[3,4]'::halfvec)$$, $$'[3e38]'::vector <-> '[-3e38]'$$,
    $$'[3e38]'::vector + '[3e38]'$$, $$'[1e-37]'::vector * '[1e-37]'$$, $$'[1,2]'::vector <-> '[4,6]'::halfvec$$,
    $$B'110010101' <~> B'011010100'$$, $$B'1100' <%> B'0110'$$, $$B'00' <%> B'00'$$, $$B'1' <~> B'10'$$]) e;
\pset format aligned

CREATE TABLE item (id int PRIMARY KEY, kind int, v vector(3), h halfvec(3), loose vector UNIQUE);
INSERT INTO item VALUES (1, 1, '[1,2,3]', '[1,2,3]', '[0]'), (2, 1, ARRAY[3, 2, 0.5], '[3,2,0.5]'::vector, '[-1,5]'),
                        (3, 2, '[-1,0,0]', NULL, '[0,0]'), (4, 3, NULL, NULL, NULL);
INSERT INTO item (id, v) VALUES (5, '[1,2]');
INSERT INTO item (id, loose) VALUES (5, '[-0]');
COPY item (id, h) FROM stdin;
5	[1,2]
\.
SELECT loose FROM item ORDER BY loose;
SELECT kind, avg(v), sum(v), avg(h), sum(h) FROM item GROUP BY kind ORDER BY kind;
SELECT id, sum(v) OVER (ORDER BY id ROWS 1 PRECEDING) FROM item ORDER BY id;
SELECT avg(loose) FROM (SELECT loose FROM item ORDER BY id OFFSET 0) s;
SELECT id, v <-> '[3,2,1]' AS distance FROM item ORDER BY 2 LIMIT 4;
SELECT count(DISTINCT v) FROM (VALUES ('[0,1]'::vector), ('[-0,1]'), ('[1]')) t (v);
ALTER TABLE item ALTER v TYPE vector(2);
ALTER TABLE item ALTER v TYPE halfvec(3);

-- Definitions name the schema of the extension where they have to.
CREATE VIEW nearest AS SELECT id FROM item ORDER BY h <=> '[1,2,3]'::halfvec(3) LIMIT 1;
CREATE SCHEMA other;
ALTER EXTENSION vector SET SCHEMA other;
SELECT format_type(atttypid, atttypmod), atttypmod FROM pg_attribute WHERE attrelid = 'item'::regclass AND attnum > 3 ORDER BY attnum;
TABLE nearest;
ALTER EXTENSION vector SET SCHEMA public;

-- Index definitions
CREATE TABLE wide (a vector(2001), b halfvec(4000), c vector, d bit(8), e varbit(8));
CREATE INDEX ON wide USING hnsw (b);
CREATE INDEX ON wide USING hnsw (a vector_l2_ops);
CREATE INDEX ON wide USING ivfflat (c);
CREATE INDEX ON wide USING hnsw (e bit_hamming_ops);
CREATE INDEX ON wide USING hnsw (b vector_l2_ops);
CREATE INDEX ON wide USING ivfflat (b halfvec_l1_ops);
CREATE INDEX ON wide USING hnsw (b halfvec_l2_ops, d bit_hamming_ops);
CREATE UNIQUE INDEX ON wide USING hnsw (b halfvec_l2_ops);
CREATE INDEX ON wide USING hnsw (b halfvec_l2_ops DESC);
CREATE INDEX ON wide USING hnsw (b halfvec_l2_ops) WITH (m = 1);
CREATE INDEX ON wide USING hnsw (b halfvec_l2_ops) WITH (lists = 1);
SET client_min_messages = warning;
CREATE INDEX ON wide USING hnsw (b halfvec_ip_ops) WITH (m = 8, ef_construction = 32);
CREATE INDEX ON wide USING hnsw ((a::halfvec(2001)) halfvec_cosine_ops) WHERE d IS NULL;
CREATE INDEX ON wide USING ivfflat ((c::vector(5)) vector_l2_ops) WITH (lists = 3);
CREATE INDEX ON wide USING hnsw (d bit_jaccard_ops);
SELECT indexdef FROM pg_indexes WHERE tablename = 'wide' ORDER BY indexname;
INSERT INTO wide (c) VALUES ('[1]');
SET hnsw.ef_search = 1001;
SET hnsw.iterative_scan = strict_order;
SET ivfflat.probes = 10;
SELECT amname FROM pg_am WHERE amname ~ 'hnsw|ivf' ORDER BY 1;
DROP EXTENSION vector CASCADE;
SELECT count(*) FROM pg_indexes WHERE tablename = 'wide';
SELECT count(*) FROM pg_am WHERE amname ~ 'hnsw|ivf';
CREATE INDEX ON wide USING hnsw (d bit_jaccard_ops);
