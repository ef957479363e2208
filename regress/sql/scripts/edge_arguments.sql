-- Arguments at the limits of the built-in functions.
\set VERBOSITY sqlstate
\pset format unaligned
\pset tuples_only on
-- Numerics with more decimals than a result shows, or beyond the range of a double
select sqrt(1e-2003) = 0, sqrt(25e-2002) = 1e-1000, scale(sqrt(0e-3000)), md5(sqrt(2 + 1e-16383)::text);
select exp(-1.00000001e400) = 0, power(1 - 1e-30, 1.00000001e400) = 0;
select exp(1.00000001e400);
select power(1 - 1e-30, -1.00000001e400);
select md5(power(2.5, ('0.' || repeat('3', 16000))::numeric)::text);
select trim_scale(1200.5 + 0e-16383), trim_scale(1e20 + 0e-17), trim_scale('NaN');
select ('0.' || repeat('1', 1000000))::numeric;
-- Input functions with a type modifier
select bpcharin('a', 0, 7) , bpcharin('abc', 0, -5), numeric_in('1.25', 0, 196613), time_in('1:02:03.45', 0, 1);
select bpcharin('abc', 0, 6);
select bit_in('1', 0, 2);
-- Sets of characters
select length(btrim(repeat(chr(233), 4000) || 'x', repeat(chr(252), 200) || chr(233)));
select translate('aäb😀c', '😀ääab', 'xÿz'), ltrim('😀😁a', '😀'), btrim('\x00ff0100'::bytea, '\xff00');
select md5(translate(s || 'é', s, reverse(substr(s, 5)))), btrim(s || 'é' || s, s)
  from (select string_agg(chr(i), '') s from generate_series(65536, 90000, 97) i) t;
select md5(repeat('abc', 10001)), repeat('ab', 3);
-- Normalization
select md5(normalize('a' || repeat(chr(769) || chr(803), 500)));
select md5(normalize(s, nfc)), md5(normalize(s, nfd)), md5(normalize(s, nfkc)), md5(normalize(s, nfkd)),
       normalize(normalize(s, nfd)) = normalize(s)
  from (select string_agg(chr(i) || chr(768 + i % 70) || chr(768 + i % 41) || chr(i + 1), '') s
        from generate_series(32, 45000, 3) i
        where i + 1 <> 2199 /* U+0897 is a combining mark since Unicode 16 */) t;
-- The canonical form of jsonb
select '{"b": {"z": [], "y": {"k": 1, "k": {"b": 1, "a": 2}}}, "\n": [{}, {"b": "[", "a": 0}, "["], "\u0062b": 1,
         "a": {"x": 1}, "a": [-0, -0.00, -0.01, 1E2, 1.50e-1, 10]}'::jsonb;
select md5((repeat('{"b": 1, "a": ', 2000) || '0' || repeat('}', 2000))::jsonb::text);
select o @> o - '77', o - '77' @> o, o @> '{"10": 10, "9": 8}'
  from (select jsonb_object_agg(i, i order by -i) o from generate_series(1, 20000) i) t;
-- No newline follows the padding of base64
select n, length(encode(repeat('x', n)::bytea, 'base64')) from generate_series(54, 58) n;
create table encoded (id int primary key, b bytea);
create unique index on encoded (encode(b, 'base64'));
insert into encoded select i, repeat('x', 56)::bytea from generate_series(1, 2) i on conflict (encode(b, 'base64')) do nothing;
select id from encoded where length(encode(b, 'base64')) = 76;
create view encodings as select encode(b, 'base64') from encoded;
select pg_get_viewdef('encodings'), pg_get_indexdef('encoded_encode_idx'::regclass);
-- Signs and padding of patterns
select p, array_agg(to_char(x, p) order by x)
  from unnest('{.99,S.9,9V9S,9S99,99 xS,99 xPR,FM.99,FM99.90,FM9.9S,"9,999.9,9",x RN x,9.9RN,99.,099th}'::text[]) p,
       unnest('{-12.5,-0.5,0,1,1234.567}'::numeric[]) x
  group by p order by p;
select to_char(i, 'J IYYY YY DD DDD MS') from unnest('{0,-10 mon -3 days -0.005 s,-100 years,14 mon}'::interval[]) i;
-- Texts that reach libraries in pieces
select md5(normalize(upper(s collate "el-x-icu"))), md5(lower(s collate "tr-x-icu")), md5(initcap(s collate "nl-x-icu"))
  from repeat('ΟΔΟΣ ή ß𐐨''s İIijx ijs ΆΣΑ😀', 20000) s;
select array_agg(n || t order by repeat('é', n) || t collate "vi-x-icu", n)
  from unnest('{2046,2047,2048,2049}'::int[]) n, unnest('{"",a,B,é,E,éa,ﷺ}'::text[]) t;
select strpos(repeat('a', n) || 'xyz', 'xyz') - n from generate_series(262141, 262145) n;
create extension pgcrypto;
select md5(s), md5(hmac(s, s, 'sha3-256')), md5(hmac(s, '', 'sha512')) from repeat('abc', 200000) s;
-- A timeout interrupts a call, and the next call is not affected
set statement_timeout = 50;
select log(1 + 1e-16383, 2.9 + i) > 0 from generate_series(0, 100) i;
reset statement_timeout;
select log(2, 8.0);
-- A filter frees the memory of each item, or this would exceed the session's limit
select jsonb_path_exists(('[' || repeat('0,', 150000) || '1]')::jsonb, '$[*] ? (@ < 0 || @ < -1 || @ < -2 || @ < -3 || @ > 0)');
-- An error of a lateral join outlives the subquery around it
select (select count(*) from generate_series(0, 1) i, lateral (select * from generate_series(1, 2, i) offset 0) s);
