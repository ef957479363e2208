-- Long arrays and jsonb values in variables, which are searched by their outlines and changed in place.
CREATE FUNCTION lv_next(INOUT seed bigint) LANGUAGE sql IMMUTABLE AS 'SELECT (seed * 48271) % 2147483647';
CREATE FUNCTION lv_at(a anyarray, i int) RETURNS anyelement LANGUAGE plpgsql AS 'BEGIN RETURN a[i]; END';
CREATE FUNCTION lv_changed(a int[], i int) RETURNS int LANGUAGE plpgsql AS
$$ BEGIN a[i] := -1; a[i + 1] := -2; a[i + 2] := -3; RETURN a[i] + a[i + 3]; END $$;
-- Random assignments of elements of every width, with reads between them.
CREATE FUNCTION lv_shuffle(a anyarray, samples anyarray, seed bigint) RETURNS text LANGUAGE plpgsql AS $$
DECLARE
    seen text := ''; i int; k int; copy a%TYPE;
BEGIN
    FOR round IN 1..1500 LOOP
        seed := lv_next(seed); i := array_lower(a, 1) + seed % cardinality(a);
        seed := lv_next(seed); k := 1 + seed / 16 % (cardinality(samples) + 1);
        CASE seed % 16
        WHEN 0, 1 THEN a := a || samples[k];
        WHEN 2 THEN a[array_upper(a, 1) + 1 + k / 4] := samples[k];
        WHEN 3 THEN a[i] := a[array_upper(a, 1) - k];
        WHEN 4 THEN seen := md5(seen || a[i:i + k]::text);
        WHEN 5 THEN seen := md5(concat(seen, lv_at(a, i), lv_at(a, i + 7)));
        WHEN 6 THEN IF k = 1 THEN copy := a; a[array_lower(a, 1) - 1] := samples[k]; END IF;
        WHEN 7 THEN a := array_append(a, a[i]);
        WHEN 8, 9, 10 THEN seen := md5(concat(seen, a[i], a[i + 100000], copy[i]));
        ELSE a[i] := samples[k];
        END CASE;
    END LOOP;
    RETURN concat_ws(' ', array_dims(a), md5(a::text), md5(copy::text), seen);
END $$;
CREATE TYPE lv_pair AS (n int, tags text[]);
SELECT lv_shuffle(array(SELECT generate_series(1, 300)), '{0,-1,200,70000,2147483647}', 1);
SELECT lv_shuffle(array(SELECT generate_series(1, 100)), '{0,1}', 2);
SELECT lv_shuffle(array(SELECT generate_series(1, 16300)), '{0,100000}', 3);
SELECT lv_shuffle(array(SELECT 'v' || generate_series(1, 200)), ARRAY['', 'a', repeat('b', 127), repeat('c', 700)], 4);
SELECT lv_shuffle(array(SELECT generate_series(1, 200)::numeric), '{1.50,1e40,NaN}', 5);
SELECT lv_shuffle(array(SELECT (g, NULL)::lv_pair FROM generate_series(1, 90) g), ARRAY[(1, '{a}'), (2, NULL)]::lv_pair[], 6);
SELECT lv_shuffle(array(SELECT to_jsonb(generate_series(1, 200))), ARRAY['[]', '{"a": [1]}']::jsonb[], 7);
-- Assignments keep their conversions and checks, and change no other variable.
CREATE DOMAIN lv_short AS int[] CHECK (VALUE[5] < 10);
CREATE DOMAIN lv_digit AS int CHECK (VALUE < 10);
DO $$
DECLARE
    a int[] := array_fill(1, '{400}'); b int[] := a; m int[] := array_fill(0, '{20,30}', '{-3,5}');
    v varchar(3)[] := array_fill('x'::text, '{400}'); p numeric(5,1)[] := array_fill(1, '{400}');
    s lv_short := a; d lv_digit[] := a; r lv_pair[] := array_fill((1, '{a}')::lv_pair, '{90}');
BEGIN
    FOR i IN 1..9 LOOP
        a[i] := i + 0.5; a[i + 10::bigint] := '7'; a[40.2] := i;
        m[i][i + 5] := i * 1000; v[i] := i * 11; p[i] := i / 7.0; r[i].n := i; r[i].tags[2] := 'b' || i;
        b[i] := lv_changed(b, i + 1);
    END LOOP;
    RAISE NOTICE '% % % %', a[:41], b[:13], m[7:9][12:14], m[9][14];
    RAISE NOTICE '% % %', v[8:10], p[8:10], r[9:10];
    BEGIN v[1] := 'long'; EXCEPTION WHEN others THEN RAISE NOTICE '% %', SQLSTATE, v[1]; END;
    BEGIN p[1] := 1e9; EXCEPTION WHEN others THEN RAISE NOTICE '% %', SQLSTATE, p[1]; END;
    BEGIN s[5] := 10; EXCEPTION WHEN others THEN RAISE NOTICE '% %', SQLSTATE, s[5]; END;
    BEGIN d[5] := 10; EXCEPTION WHEN others THEN RAISE NOTICE '% %', SQLSTATE, d[5]; END;
    BEGIN m[17][5] := 1; EXCEPTION WHEN others THEN RAISE NOTICE '%', SQLSTATE; END;
    BEGIN m[1] := 1; EXCEPTION WHEN others THEN RAISE NOTICE '%', SQLSTATE; END;
    BEGIN m := m || 1; EXCEPTION WHEN others THEN RAISE NOTICE '%', SQLSTATE; END;
    BEGIN a[NULL::int] := 1; EXCEPTION WHEN others THEN RAISE NOTICE '%', SQLSTATE; END;
    BEGIN a[1] := 5; a[2] := 1 / 0; EXCEPTION WHEN others THEN RAISE NOTICE '% %', SQLSTATE, a[:2]; END;
    FOREACH b SLICE 1 IN ARRAY m LOOP m[16][34] := m[16][34] + 1 + b[34]; END LOOP;
    RAISE NOTICE '%', m[16][34];
END $$;
-- A speculative batch that is undone leaves no assignment behind.
CREATE TABLE lv_t (id int PRIMARY KEY, n int);
INSERT INTO lv_t SELECT g, g * 1000 FROM generate_series(1, 400, 2) g;
DO $$
DECLARE a int[] := array_fill(0, '{400}'); x int;
BEGIN
    FOR i IN 1..400 LOOP
        SELECT n + a[401 - i] INTO x FROM lv_t WHERE id = i;
        a[i] := a[i] + coalesce(x, 1); a := a || x;
    END LOOP;
    RAISE NOTICE '% %', cardinality(a), md5(a::text);
END $$;
-- Each search of a variable must agree with the same search of a copy, also after an assignment.
DO $$
DECLARE
    list jsonb; members jsonb; doc jsonb; key text; seen text := ''; wrong int := 0;
    keys text[] := ARRAY['', 'a', 'b"c', 'b\c', E'b\nc', 'é', 'k1', 'k99', 'k100', 'k301', 'k', 'zzzzzzzz', ','];
BEGIN
    FOR round IN 1..4 LOOP
        SELECT jsonb_agg(CASE (g + round) % 5 WHEN 0 THEN to_jsonb(g) WHEN 1 THEN '"],\","' WHEN 2 THEN 'null'
                         WHEN 3 THEN '[[], {}]' ELSE jsonb_build_object('id', g) END),
               jsonb_object_agg('k' || g, g * round) INTO list, members FROM generate_series(1, 300) g;
        members := members || (SELECT jsonb_object_agg(k, jsonb_build_array(k)) FROM unnest(keys[round:6]) k);
        doc := jsonb_build_object('list', list, 'members', members, 'one', jsonb_build_array(repeat('x', 600)));
        FOR i IN -302..302 BY 7 - round LOOP
            wrong := wrong + (list -> i IS DISTINCT FROM list::text::jsonb -> i)::int;
            seen := md5(concat(seen, list ->> i, doc #> ARRAY['list', i::text], doc['list'][i]['id'],
                               members -> ('k' || i), members -> i, list -> 'k1', doc -> 'one' -> (i % 2)));
        END LOOP;
        FOREACH key IN ARRAY keys || keys LOOP
            wrong := wrong + (members -> key IS DISTINCT FROM members::text::jsonb -> key)::int;
            seen := md5(concat(seen, members ? key, doc -> 'members' ->> key, list ? key, members ?& keys[6:8]));
        END LOOP;
        RAISE NOTICE '% % % %', jsonb_array_length(list), jsonb_array_length(doc -> 'one'), wrong, seen;
    END LOOP;
END $$;
-- Containment finds the members of a long object, also of one inside it.
DO $$
DECLARE
    members jsonb; doc jsonb; part jsonb; found text;
    parts jsonb[] := ARRAY['{}', '{"k1": 1}', '{"k1": 1.0}', '{"k1": 2}', '{"k300": 300, "k7": 7}', '{"k7": 7, "k301": 301}',
        '{"k0": 0, "k7": 7}', '{"k2": 0, "k2": 2}', '{"k1": [1]}', '{"k1": "1"}', '{"": null}', '{"a": null}', '{"k1": null}',
        '{"b\"c": [2, 2]}', '{"b\"c": 2}', '{"b\\c": {}, "b\nc": {"x": {}}}', '{"b\nc": {"x": {"y": 2}}}', '{"\u00e9": true}',
        '{"zzzzzzzzz": 1}', '[]', '"k1"', 'null', NULL];
BEGIN
    FOR round IN 1..2 LOOP
        SELECT jsonb_object_agg('k' || g, g * round) INTO members FROM generate_series(1, 300) g;
        members := members || '{"": null, "b\"c": [1, 2], "b\\c": {"x": 1}, "b\nc": {"x": {"y": 1}}, "é": true}';
        doc := jsonb_build_object('members', members, 'list', jsonb_build_array(1, members));
        found := '';
        FOREACH part IN ARRAY parts LOOP
            found := concat(found, ' ', members @> part, part <@ members, members <@ part,
                            doc @> jsonb_build_object('members', part), doc @> jsonb_build_object('list', jsonb_build_array(part)));
        END LOOP;
        RAISE NOTICE '%', found;
        RAISE NOTICE '% % % %', members @> members, doc @> doc, members @> (members - 'k9'), members @> (members || '{"k99": 0}');
        RAISE NOTICE '% % % %', members ?| '{x,NULL,k300}', members ?| '{x,NULL}', members ?& '{k1,NULL,k1,é}', members ?& '{k1,x}';
    END LOOP;
END $$;
DROP TABLE lv_t;
DROP FUNCTION lv_shuffle, lv_changed, lv_at, lv_next;
DROP TYPE lv_pair;
DROP DOMAIN lv_short, lv_digit;
