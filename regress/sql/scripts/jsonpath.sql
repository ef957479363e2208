-- The normalized form
select p::jsonpath from (values ('$.a[*] ? (@.b > 1 && !(@ starts with $x)).c'), ('strict $[0, 2 to last - 1].**{1 to last}.*'), ('-(1 + 2) * - 3.50e1 % $."k y"'), ('lax (1).type() == "a\tb\u00e9" || exists($.size)'), ('($ like_regex "a" flag "qii") is unknown /* why */')) v (p) order by p collate "C";
select ''::jsonpath;
select '$.'::jsonpath;
select '1x'::jsonpath;
select '@.a'::jsonpath;
select 'last'::jsonpath;
select '$ ? (1)'::jsonpath;
select '$ like_regex "("'::jsonpath;
select '$ like_regex "a" flag "z"'::jsonpath;
create table shop (id int primary key, doc jsonb, path jsonpath);
insert into shop values (1, '{"items": [{"name": "Pen", "price": 1.5, "tags": ["a", "b"]}, {"name": "ink", "price": 12}, {"name": null}], "at": "2024-03-01T10:00:00+01"}', '$.items.price');
select path, jsonb_path_query_array(doc, path), jsonb_path_query_first(doc, path) from shop;
select p, jsonb_path_query_array(doc, p::jsonpath, '{"min": 2}') from shop, (values
    ('$.items[last - 1 to 9].name'), ('$.items ? (@.price > $min).name'), ('$.items ? (@.name like_regex "^p" flag "i").tags[*]'),
    ('$.items ? ((@.name > 1) is unknown).price'), ('$.items ? (!exists(@.price))'), ('strict $.**.price'), ('$.items[0].**{last}'),
    ('-$.items.price.floor()'), ('$.items[1].price / 5'), ('$.items.size()'), ('$.items[*].name.type()'), ('$.items[1].keyvalue().key'),
    ('$.items.price > 10'), ('"2.50".double()'), ('$.at.datetime()'), ('$.at.datetime().type()'), ('"1.3.24".datetime("dd.mm.yy")')) v (p) order by p collate "C";
select doc @? '$.items.tags', doc @? '$.none', doc @? 'strict $.none', doc @@ '$.items.price < 1', doc @@ '$.items' from shop;
select id from shop where doc @? '$.items ? (@.name starts with "in")';
select jsonb_path_query(doc, 'strict $.items[*].price', silent => true) from shop order by 1;
select jsonb_path_query(doc, 'strict $.items[*].price') from shop;
select jsonb_path_query(doc, 'strict $.items[3]') from shop;
select jsonb_path_query(doc, '$.items.price + 1') from shop;
select jsonb_path_query(doc, '$.items.name.abs()') from shop;
select jsonb_path_query(doc, '$nobody', silent => true) from shop;
select jsonb_path_match(doc, '$.at') from shop;
select jsonb_path_exists(doc, '$', '[]') from shop;
select jsonb_path_query('"noon"', '$.datetime()');
select jsonb_path_query('"10:00 x"', '$.datetime("HH24:MI")');
-- Comparing a date with a moment needs the time zone.
select jsonb_path_match(doc, '$.at.datetime() > "2024-03-01".datetime()') from shop;
set time zone 'Pacific/Honolulu';
select jsonb_path_match_tz(doc, '$.at.datetime() > "2024-03-01".datetime()') from shop;
set time zone 'Asia/Tokyo';
select jsonb_path_match_tz(doc, '$.at.datetime() > "2024-03-01".datetime()') from shop;
reset time zone;
drop table shop;
