-- ltree, lquery and ltxtquery.
\pset format unaligned
CREATE EXTENSION ltree;
CREATE FUNCTION try(e text) RETURNS text LANGUAGE plpgsql AS $$
DECLARE r text;
BEGIN
  EXECUTE 'SELECT ' || e INTO r;
  RETURN r;
EXCEPTION WHEN others THEN
  GET STACKED DIAGNOSTICS r = pg_exception_detail;
  RETURN concat_ws(' ', sqlstate, sqlerrm, nullif(r, ''));
END $$;
SELECT left(s, 9), try(format('%L::ltree', s)) FROM string_to_table(' x.Y_1 x. .x x-y ' || repeat('x', 256), ' ') s;
SELECT s, try(format('%L::lquery', s))
FROM string_to_table(' ! x| x*@%|y{2} x@y *{0,} *{,3}.!x{1,} x{0,} *{} *{3,2} *{70000} *{1}x', ' ') s;
SELECT s, try(format('%L::ltxtquery', s)) FROM string_to_table(',x y,(x,x),x*y,!!x,x|y&!z@|w,(x|y)&!(z&w)', ',') s;
SELECT s, try(format('subltree(''x.y.z'', %s)', s)), try(format('subpath(''x.y.z'', %s)', s))
FROM string_to_table('0,0 1,9 3,3 -2,1 0,-1 1,-3 -5,1', ' ') s;
SELECT index('x.y.x.y', 'x.y'), index('x.y.x.y', 'x.y', -3), index('x', ''), subpath('x.y.z', -2), ltree_send('x.y');
SELECT lca('x.y.z', 'x.y.w.v', 'x.y'), lca('{x,y}'), lca('x', '') IS NULL, try('lca(''{x,NULL}'')');
CREATE TABLE shelf (path ltree PRIMARY KEY, also ltree[], rule lquery);
INSERT INTO shelf VALUES ('', '{}', '*'), ('food', '{tool.knife}', 'food.*{1}'), ('food.Dried_fruit', NULL, '!food'),
  ('food.fruit', '{food,garden.tree}', '*.fruit%.*'), ('food.fruit.fig', '{garden.tree.fig}', '*.dri@*'), ('food2', '{""}', 'f*{2,}');
CREATE INDEX ON shelf USING gist (path gist_ltree_ops (siglen = 6));
CREATE INDEX ON shelf USING gist (path gist_ltree_ops (siglen = 16), also);
SELECT indexdef FROM pg_indexes WHERE tablename = 'shelf' ORDER BY 1;
ANALYZE shelf;
SET enable_seqscan = off;
SELECT path, nlevel(path), path || 'x', 'x'::text || path, also ?<@ 'garden', also ?@> 'food.x', also ?~ '*.fig', also ?@ 'tree'
FROM shelf ORDER BY path;
SELECT r.rule::text, array_agg(s.path ORDER BY s.path) FROM shelf r JOIN shelf s ON s.path ~ r.rule GROUP BY 1 ORDER BY 1;
SELECT a.path, count(*) FROM shelf a JOIN shelf d ON d.path <@ a.path GROUP BY 1 ORDER BY 1;
SELECT a.path, count(*) FROM shelf a JOIN shelf d ON d.also @> a.path GROUP BY 1 ORDER BY 1;
SELECT c, try('array_agg(path ORDER BY path) FROM shelf WHERE ' || c) FROM string_to_table($$path <@ 'food'
path @> 'food.fruit.plum'
path ^<@ 'food.fruit'
path > 'food.fruit'
path ? '{food2,*.fig}'
path @ 'fruit% & !fig'
path <@ '{food2,food.fruit}'::ltree[]
also @> 'food.x'::ltree
also <@ 'garden'::ltree
also ~ '*.tree'
also @ 'knife | fig'$$, E'\n') c;
UPDATE shelf SET path = 'fresh' || subpath(path, 1) WHERE path <@ 'food.fruit';
SELECT to_json(path) FROM shelf WHERE path ~ 'fresh.*' ORDER BY path;
