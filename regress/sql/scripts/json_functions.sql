create table doc (id int primary key, j json, b jsonb, path text[], written text);
insert into doc values (1, '{"a": [1, {"b": "x"}], "n": null}', '{"a": [1, {"b": "x"}], "n": null}', '{a,1,b}', '{a,0}');
-- Paths
select j #> path, j #>> path, b #> array['a', '-1'], b #>> '{n}', b #> '{a,null}', b #> array['a', null], b #> '{}' from doc;
select json_extract_path(j, 'a', '1'), jsonb_extract_path_text(b, variadic path), b ?| '{x,n}', b ?& '{a,x}', b ?& '{}' from doc;
select b['a'][1]['b'], b['a'][-2], b['none'][0], b[null] from doc;
-- Changes
select b - '{a,zz}'::text[], b #- '{a,0}', b #- '{a,5,x}', b -> 'a' || '2', (b -> 'a') - -1, '["x", "y", 1]'::jsonb - 'x' from doc;
select jsonb_set(b, path, '7'), jsonb_set(b, '{a,9}', '7'), jsonb_set(b, '{a,-9}', '7'), jsonb_set(b, '{z}', '7', false), jsonb_set(b, '{y,z}', '7') from doc;
select jsonb_insert('[1, 2]', '{1}', '0'), jsonb_insert('[1, 2]', '{-1}', '0', true), jsonb_insert('{}', '{k}', '0');
select t, jsonb_set_lax('{"k": 1}', '{k}', null, null_value_treatment => t) from (values ('delete_key'), ('return_target'), ('use_json_null')) v (t) order by t;
select jsonb_set_lax('{"k": 1}', '{k}', null, true, 'raise_exception');
select jsonb_insert('{"k": 1}', '{k}', '0');
select jsonb_set('[1]', '{k}', '0');
select jsonb_set('{"k": {}}', '{k,null}', '0');
select jsonb_set('1', '{0}', '0');
select '{}'::jsonb #- '{{a},{b}}';
select json_strip_nulls('{"a": null, "b": [null, {"c": null}], "d": "\u0041"}'), jsonb_strip_nulls('{"a": {"b": null}}'), json_strip_nulls('null');
-- From SQL values
select to_json(array[[1, 2], [3, null]]), to_json(row(1, 'x', array[true])), to_jsonb(array['{"b": 1, "a": 2}'::json]), to_json('{}'::int[]);
select array_to_json(array[[1], [2]], true), row_to_json(row(1.50, 'NaN'::float8), true);
select to_json(timestamp '0044-03-15 12:00 BC'), to_json(date '0044-03-15 BC'), to_json(timetz '12:00+02'), to_json(timestamp 'infinity');
select json_build_object('k', array[1], 2, row(3)), jsonb_build_array(variadic array[1, 2]), json_object('{a,1,b,null}'), jsonb_object('{{b,1},{a,2}}'), json_object('{a}', '{1}');
select json_build_object(array[1], 1);
select json_object('{a}');
select json_object('{a,b}', '{1}');
select jsonb_object('{null,1}');
-- To rows
select key, value from doc, json_each(j) order by 1;
select key, value from jsonb_each_text('{"a": "x\ny", "b": null, "c": [1]}') order by 1;
select * from jsonb_array_elements('[3, "a", {}]') with ordinality order by 2;
select json_array_elements_text('["b", null, 1]') order by 1;
select jsonb_object_keys(b) from doc order by 1;
select json_each('[1]');
select jsonb_each('1');
select json_array_elements('{}');
select jsonb_array_elements('1');
select jsonb_object_keys('[]');
select json '{"a": "\u0000"}' ->> 'a';
-- To records
select * from json_to_record('{"a": 1, "b": [["x"], [null]], "c": "s", "d": {"e": 1}}') r (a int, b text[], c jsonb, d text, z date);
select * from jsonb_to_recordset('[{"a": 1.239}, {"b": "{1,2}"}]') r (a numeric(3, 2), b int[]) order by 1;
select json_populate_record(null::doc, '{"id": 5, "path": ["p"], "other": 1}'), jsonb_populate_record(row(1, 'x'::text), '{"f2": "y"}');
select id, written from json_populate_recordset((select doc from doc), '[{"id": 2}, {"written": null}]') order by 1;
select * from json_to_record('{"a": "long"}') r (a varchar(2));
select * from json_to_record('{"a": [[1], [2, 3]]}') r (a int[]);
select * from json_to_record('{"a": [[1], 2]}') r (a int[]);
select * from jsonb_to_recordset('[1]') r (a int);
select jsonb_populate_record(null::record, '{}');
select jsonb_populate_record(1, '{}');
create domain known as doc check ((value).id > 0);
select jsonb_populate_record(doc::known, '{"id": 0}') from doc;
select * from json_populate_recordset(null::known, '[{"id": 0}]');
drop domain known;
select row_to_json(row(g.*, 'x')) from generate_series(1, 1) g;
-- Assignment to subscripts
update doc set b['a'][3] = '"far"', b['new'][1]['k'] = 'true' returning b;
update doc set b['a'][0]['k'] = '1';
update doc set b['a'][-9] = '1';
update doc set b = null;
update doc set b[0] = null returning b;
drop table doc;
