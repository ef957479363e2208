-- The types point, box, polygon and circle, and the hash functions of numbers
\pset format unaligned
CREATE FUNCTION try(e text) RETURNS text LANGUAGE plpgsql AS $$
DECLARE result text;
BEGIN
    EXECUTE 'SELECT (' || e || ')::text' INTO result;
    RETURN result;
EXCEPTION WHEN OTHERS THEN RETURN SQLSTATE;
END $$;
SELECT t, try(format('point %L', t)) point, try(format('box %L', t)) box,
    try(format('polygon %L', t)) polygon, try(format('circle %L', t)) circle
FROM unnest(ARRAY['', '1,2', ' ( 1 , 2 ) ', '((1,2))', '(1,2', '1,2,3', '(1,2),3', '((1,2),3)', '<(1,2),3>', '<1,2,3)',
    '(1,2,3)', '<(1,2),-3>', '<(1,2),NaN>', '1,4,3,2', '(1,4,3,2)', '(1,4),(3,2)', '( (1,4) , (3,2) )', '(1,4)(3,2)',
    '[(1,4),(3,2)]', '(1,4),(3,2) x', '(NaN,1),(2,-Infinity)', '(1e999,1)', '(0,0),(0,1),(1.5,-0)', '(a,b)']) t;
SELECT 'x'::box;
SELECT point('(1,2)'), box('(1,2),(3,4)'), point '(0,0)' <-> '(3,4)';
SELECT box_send('(1,4),(3,2)'), poly_send('(1,2)'), circle_send('1,2,3');
SELECT '{(1,2),(3,4);NULL;"5,6,7,8"}'::box[], '{{1,1,0,0};{2,2,0,0}}'::box[], ARRAY[circle '1,2,3'], ARRAY[polygon '1,2'],
    ROW(box '1,1,0,0'), to_json(box '1,1,0,0');
SELECT oid, typname, typlen, typcategory, typdelim, typelem, typarray, typinput, typreceive, typalign, typstorage
FROM pg_type WHERE typname ~ '^_?(box|polygon|circle)$' ORDER BY 1;

CREATE TABLE s (id int PRIMARY KEY, point point, box box, polygon polygon, circle circle);
INSERT INTO s VALUES (1, '0,0', '0,0,4,4', '0,0,0,4,4,4,4,0', '0,0,5'), (2, '3,4', '1,1,2,3', '1,1,2,3,3,1', '3,4,0'),
    (3, '4.0000005,4', '4.0000005,0,8,4', '4,4,0,4,0,0,4,0', '10,0,4.9999995'), (4, '4,4', '-9,5,-7,6', '0,0,0,4,2,2,4,4,4,0', '1,1,1'),
    (5, '-8,5.5', '0,4,4,8', '6,5,9,7,7,9', '0,0,5.0000005'), (6, '2,3', '2,2,2,2', '-1,3,5,3,5,3.5', '-8,20,2');
-- Every binary operator, on all pairs of rows.
SELECT l, oprname, r, try(format('SELECT %s FROM (SELECT a.id i, b.id k, a.%s %s b.%s v FROM s a, s b) x',
    CASE oprresult WHEN 16 THEN 'string_agg(v::int::text, '''' ORDER BY i, k)' WHEN 701 THEN 'sum(round(v::numeric, 9) * i)'
        ELSE 'md5(string_agg(v::text, '''' ORDER BY i, k))' END, l, oprname, r) || CASE oprname WHEN '/' THEN ' WHERE k > 1' ELSE '' END)
FROM (SELECT oprleft::regtype::text l, oprname, oprright::regtype::text r, oprresult FROM pg_operator
    WHERE oprleft IN (600, 603, 604, 718) AND oprright IN (600, 603, 604, 718)) o ORDER BY 1, 2, 3;
SELECT area(box), width(box), height(box), center(box), @@ box, circle(box), box::polygon, box[0], box[2],
    bound_box(box, '1,1,5,5'), box(point, '1,1'), point::box, slope(point, '3,0'), isvertical(point, '4,0') FROM s ORDER BY id;
SELECT area(circle), radius(circle), diameter(circle), circle::point, circle::box, circle(point, 2),
    # polygon, polygon::point, polygon::box, polygon::circle FROM s ORDER BY id;
SELECT polygon(3, circle '1,1,2') ~= '-1,1,2,2.7320508,2,-0.7320508', npoints(circle '1,1,2'::polygon);
SELECT e, try(e) FROM unnest(ARRAY['polygon(1, circle ''1,1,1'')', 'polygon(circle ''1,1,0'')', 'point(1, 1) / point(0, 0)',
    'point(1e308, 0) + point(1e308, 0)', 'point(1e308, 0) <-> point(-1e308, 0)', 'point ''NaN,1'' ~= ''NaN,1''',
    'point ''NaN,1'' <-> box ''0,0,1,1''', 'point ''Infinity,1'' <@ box ''0,0,Infinity,1''', 'SELECT 1 FROM s ORDER BY box',
    '(SELECT DISTINCT circle FROM s)', 'ARRAY[box ''0,0,1,1''] = ARRAY[box ''0,0,1,1'']', 'greatest(box ''0,0,1,1'', ''0,0,2,2'')']) e;
-- Equality compares areas.
ANALYZE s;
SELECT array_agg(id ORDER BY id) FROM s WHERE box = '0,0,2,8' AND box >= '0,0,1,1' AND box IN ('0,0,16,1', '0,0,1,1');
SELECT array_agg(id ORDER BY id) FROM s WHERE box = ANY ('{0,0,1,2;0,0,0,0}') OR box > ALL (SELECT box FROM s WHERE id <> 1 AND id <> 5);
SELECT array_agg(id ORDER BY id) FROM s WHERE box IN (SELECT box FROM s WHERE id = 2) AND box IS DISTINCT FROM '0,0,1,1';
SELECT a.id, b.id, nullif(a.box, b.box) FROM s a JOIN s b ON a.box = b.box AND a.id < b.id ORDER BY 1;
SELECT id, (SELECT count(*) FROM s b WHERE b.box = a.box), (SELECT count(*) FROM s b WHERE b.circle @> a.point) FROM s a ORDER BY 1;
UPDATE s SET box[0] = '7,7', polygon = box WHERE id = 1 RETURNING box, polygon;
UPDATE s SET polygon = polygon(20000, circle) WHERE id = 1;
SELECT npoints(polygon), polygon @> point '1,1' FROM s WHERE id = 1;
CREATE VIEW v AS SELECT @@ box AS middle FROM s WHERE point <@ circle '0,0,1';
SELECT *, pg_get_viewdef('v') FROM v;
CREATE INDEX ON s (box);

SELECT hashint2(i::int2), hashint4(i), hashint8(i * 5000000000), hashoid(i), hashfloat4(i), hashfloat8(i / 3.0),
    hashint4extended(i, 0), hashint8extended(i, -9), hashfloat8extended(i, 5), hashname(i::text::name)
FROM unnest('{0,7,-7}'::int[]) i;
