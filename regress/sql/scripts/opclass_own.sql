-- skaidb: the indexes of extensions serve conditions, and change no answer.
\pset format unaligned
CREATE EXTENSION pg_trgm;
CREATE EXTENSION ltree;
CREATE EXTENSION btree_gin;
-- As in PostgreSQL with a UTF-8 locale.
SELECT show_trgm('aÉb'), show_trgm('日本語'), 'Été.x'::ltree ~ 'éT@*.*';
-- Neither backtracking nor recursion limits a pattern.
SELECT (repeat('a.', 200) || 'a')::ltree ~ (repeat('*.a.', 50) || 'b')::lquery, 'b'::ltree @ (repeat('a|', 9000) || 'b')::ltxtquery;
-- Joins `low` to `high` items, which the seed selects from a list.
CREATE FUNCTION draw(seed text, list text, low int, high int, glue text = '') RETURNS text LANGUAGE sql AS $$
  SELECT coalesce(string_agg(items[1 + get_byte(h, i) % cardinality(items)], glue ORDER BY i), '')
  FROM sha256(convert_to(seed || list, 'UTF8')) h, string_to_array(list, ';') items,
    generate_series(1, low + get_byte(h, 0) % (high - low + 1)) i $$;
\set chars 'ab;ab;Ab;abc;ba;c; ;-;é;É;Σ;ς;İ;I;ſ;s;日'
\set labels 'a;b;ab;A;a_b'
CREATE TABLE plain AS
SELECT i AS id, draw('t' || i, :'chars' || ';%;_', 0, 9)::varchar AS t, i % 7 AS k, draw('p' || i, :'labels', 0, 5, '.')::ltree AS p,
  ARRAY[draw('x' || i, :'labels', 1, 3, '.'), draw('y' || i, :'labels', 2, 4, '.')]::ltree[] AS ps
FROM generate_series(1, 300) i;
CREATE TABLE indexed (LIKE plain, PRIMARY KEY (id));
CREATE INDEX ON indexed USING gin (k, t gin_trgm_ops);
INSERT INTO indexed SELECT * FROM plain;
CREATE INDEX ON indexed USING gist (lower(t) gist_trgm_ops, p, ps);
UPDATE plain SET t = nullif(reverse(t), ''), p = 'b' || p WHERE k = 3;
UPDATE indexed SET t = nullif(reverse(t), ''), p = 'b' || p WHERE k = 3;
ANALYZE indexed;
SET enable_seqscan = off;
-- For each form of condition: the operands with a wrong result, and whether the index has ever found rows.
CREATE FUNCTION compare(forms text, list text, low int, high int, glue text = '')
RETURNS TABLE (form text, wrong text[], served bool) LANGUAGE plpgsql AS $$
DECLARE operand text; c text; x int[]; y int[]; plan text;
BEGIN
  FOREACH form IN ARRAY string_to_array(forms, ';') LOOP
    wrong := '{}';
    served := false;
    FOR seed IN 1..16 LOOP
      operand := draw(form || seed, list, low, high, glue);
      c := replace(form, '$', quote_literal(operand));
      PERFORM set_limit((seed % 8 / 10.0)::real);
      EXECUTE 'SELECT array_agg(id ORDER BY id) FROM plain WHERE ' || c INTO x;
      EXECUTE 'SELECT array_agg(id ORDER BY id) FROM indexed WHERE ' || c INTO y;
      IF x IS DISTINCT FROM y THEN
        wrong := wrong || operand;
      ELSIF x IS NOT NULL AND NOT served THEN
        EXECUTE 'EXPLAIN SELECT id FROM indexed WHERE ' || c INTO plan;
        served := plan ~ '^(Inverted|Bitmap)';
      END IF;
    END LOOP;
    RETURN NEXT;
  END LOOP;
END $$;
SELECT * FROM compare($$t LIKE $ || '%';t ILIKE '%' || $ || '%';lower(t) LIKE '%' || $;t COLLATE "en-x-icu" ILIKE $ || '%'$$
  || $$;t ILIKE ANY (ARRAY['%abcab%', $ || '%']::varchar[]);k IN (1, 2) AND t LIKE $ || '%'$$, :'chars' || ';%;_;\%;\a', 1, 3);
SELECT * FROM compare($$t = $;t IN ($, 'ab');t % $;$ <% t;t <% $;t %> $;$ <<% t;$ %>> lower(t);t % ANY (ARRAY[$, 'cab']);t % $ OR p = 'a'$$,
  :'chars', 1, 3);
SELECT * FROM compare('t ~ $;t ~* $;t COLLATE "en-x-icu" ~* $',
  'ab;ab;abc;ba;É;S;Σ;^;$;.;c?;b*;(ab)+;(ba|c|);[a-c];[^a];\s;\m;(?!c);a{0};(?:ab){2}', 2, 3);
SELECT * FROM compare('p = $;p <@ $;$ <@ p;p @> $;ps @> $::ltree;$::ltree @> ps;p <@ ARRAY[$::ltree];ARRAY[$::ltree] <@ p',
  :'labels', 0, 3, '.');
SELECT * FROM compare($$p ~ $;$ ~ ps;p ? ARRAY[$::lquery, 'b.a']$$, 'a;b;*;*;*{1};a*;a@;b%;!a;a|ab;a{,1};b{1,2}', 1, 4, '.');
SELECT * FROM compare('p @ $;ps @ $', 'a;!b;a*;A@;(ab|A);b%|ab', 1, 3, '&');
