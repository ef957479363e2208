-- skaidb and PostgreSQL 17: SQL/JSON
select json('{"a": 1, "a": 2}'), json_scalar(1.50), json_scalar('x'::text), json_serialize('[1]' returning bytea);
select json('{"a": 1, "a": 2}' with unique keys);
select json_object('a': 1, 'b' value null, 'c': '[1]' format json), json_object(returning jsonb);
select json_object('a': 1, 'b': null absent on null returning jsonb), json_array(1, null, 'x'),
	json_array(1, null null on null returning text), json_array(select generate_series(1, 3));
select json_object('a': 1, 'a': 2 with unique);
select json_object(null: 1);
select json_objectagg(k: v absent on null returning jsonb), json_arrayagg(v order by k desc returning jsonb)
from (values ('a', 1), ('b', null), ('c', 3)) t (k, v);
select t, t is json as any, t is json object as object, t is json array as array, t is not json scalar as not_scalar,
	t is json with unique keys as unique
from (values ('1'), ('[{"a": 1, "a": 1}]'), ('{}'), ('{'), (null)) v (t);
select 1 is json;
create table shop (id int primary key, doc jsonb);
insert into shop values
	(1, '{"name": "north", "items": [{"n": "pen", "price": 2, "tags": ["a", "b"]}, {"n": "ink", "price": "much"}]}'),
	(2, '{"name": "south", "items": [], "staff": ["ann"]}'), (3, '{}');
select id, json_exists(doc, '$.items[*] ? (@.price > $least)' passing 1 as least),
	json_exists(doc, 'strict $.staff' unknown on error),
	json_value(doc, '$.items[0].price' returning numeric(4, 1) default -1 on empty),
	json_value(doc, '$.items[1].price' returning int default 0 on error),
	json_query(doc, '$.items[*].n' with wrapper),
	json_query(doc, '$.name' returning text omit quotes),
	json_query(doc, '$.staff' returning text[] empty array on empty)
from shop order by id;
set timezone = 'Asia/Tokyo';
select json_query('1', '$t' passing timestamptz '2024-01-01 12:00+02' as t);
reset timezone;
select json_value(null::jsonb, '$' default 1 on empty);
select json_value(doc, '$.items[*].n' error on error) from shop where id = 1;
select json_value(doc, '$.items' error on error) from shop where id = 1;
select json_query(doc, '$.none' error on empty) from shop where id = 1;
select json_value(doc, '$' default id on error) from shop;
create index on shop (json_value(doc, '$.name'));
select id from shop where json_value(doc, '$.name') = 'south';
create index on shop (json_exists(doc, '$.a.datetime() < $.b.datetime()'));
create view lines as
select id, j.* from shop, json_table(doc, '$' as root columns (
	name text,
	nested path '$.items[*]' as item columns (
		pos for ordinality, n text, price int default -1 on error,
		tagged bool exists path '$.tags', tags jsonb path '$.tags[*]' with wrapper,
		nested '$.tags[*]' columns (tag text path '$')),
	nested '$.staff[*]' columns (who text path '$'))) j;
select * from lines order by id, pos, tag;
select pg_get_viewdef('lines') ~ 'JSON_TABLE' as printed;
select format('create view again as %s', pg_get_viewdef('lines')) as sql \gset
:sql
select count(*) from (table lines except table again);
select * from json_table('[1, "x"]', '$[*]' columns (a int path '$' error on error));
select * from json_table('1', '$' columns (a int, a int));
create view forms as select json_object('a': 1 absent on null returning jsonb) as o, json_array(1, 2) as a,
	'1' is json scalar as p, json_value('1', '$' returning int default 0 on error) as v,
	json_query('1', '$' with conditional wrapper) as q, json_exists('1', '$ ? (@ > $x)' passing 0 as x) as e;
select pg_get_viewdef('forms');
table forms;
