-- Shapes near the tolerance, with NaN and infinities, and at the limits of float8
\pset format unaligned
CREATE FUNCTION pick(numbers float8[], seed int, n int) RETURNS text LANGUAGE sql AS $$
    SELECT string_agg(numbers[1 + abs(hashint4(seed * 16 + i) % cardinality(numbers))]::text, ',' ORDER BY i)
    FROM generate_series(1, n) i $$;
CREATE TABLE s AS
SELECT kind, id, pick(v, id, 2)::point point, pick(v, id + 1000, 4)::box box, pick(v, id + 2000, 2 + id % 6 * 2)::polygon polygon,
    circle(pick(v, id + 3000, 2)::point, abs(pick(v, id + 4000, 1)::float8)) circle
FROM generate_series(1, 7) id, (VALUES (1, '{1,2,3,4}'::float8[]), (2, '{1,1.0000007,1.0000016,50,50.0002,99,98.9999995}'),
    (3, '{0.001,0.0013,0.002,0.0031,-0.0007}'), (4, '{1,2,3,-4,5,NaN,Infinity,-Infinity}'),
    (5, '{1,2,-3,1e-200,5e-324,1e200,1.5e308,-1.5e308}')) k (kind, v);
-- The results or error codes of an expression over the pairs of rows of each kind.
CREATE FUNCTION results(e text) RETURNS TABLE (k int, x int, y int, result text) LANGUAGE plpgsql AS $$
DECLARE a s; b s; every s[] := ARRAY(SELECT s FROM s);
BEGIN
    e := 'SELECT (' || replace(replace(e, 'a.', '($1).'), 'b.', '($2).') || ')::text';
    FOREACH a IN ARRAY every LOOP
        FOREACH b IN ARRAY every LOOP
            CONTINUE WHEN a.kind <> b.kind OR a.id <> b.id AND e NOT LIKE '%$2%';
            k := a.kind; x := a.id; y := b.id;
            BEGIN
                EXECUTE e INTO result USING a, b;
            EXCEPTION WHEN data_exception OR feature_not_supported THEN result := SQLSTATE;
            END;
            RETURN NEXT;
        END LOOP;
    END LOOP;
END $$;
CREATE TABLE expressions AS
SELECT format('a.%s %s b.%s', oprleft::regtype, oprname, oprright::regtype) e FROM pg_operator
WHERE oprleft IN (600, 603, 604, 718) AND oprright IN (600, 603, 604, 718)
UNION ALL SELECT unnest(ARRAY['area(a.box)', 'area(a.circle)', 'width(a.box)', 'diameter(a.circle)', '@@ a.box', '@@ a.polygon',
    'box(a.circle)', 'box(a.polygon)', 'circle(a.box)', 'circle(a.polygon)', 'polygon(2, a.circle)', 'slope(a.point, b.point)',
    'bound_box(a.box, b.box)', 'box(a.point, b.point)']);
SELECT e, count(*) FILTER (WHERE result = 'true') AS holds, count(*) FILTER (WHERE result = '22003') AS out_of_range,
    md5(string_agg(result, ' ' ORDER BY k, x, y))
FROM expressions, results(e) GROUP BY 1 ORDER BY 1;
SELECT point '1e-200,1' * point '1e-200,1';
SELECT count(*) FROM s WHERE kind = 5 AND circle && '-1.5e308,0,1.5e308';
SELECT polygon '0,0,100,100,100,0' @> point '50,50.0000005', polygon '0,0,0.001,0.001,0.001,0' @> point '0.0002,0.0007';
