-- skaidb: a path of type text, in the form of an array, and nesting limits.
create table doc (id int primary key, b jsonb, path text, short varchar(9));
insert into doc values (1, '{"a": [1, 2]}', '{a,1}', '{a}');
select b #> path, b #>> short, b::json #> path, b #- path, jsonb_set(b, path, '0') from doc;
select (repeat('(', 5000) || '$' || repeat(')', 5000))::jsonpath;
select ('1' || repeat(' + 1', 5000))::jsonpath;
select jsonb_path_exists('1', ('$' || repeat('[0]', 5000))::jsonpath, silent => true);
select jsonb_path_query_array((repeat('[', 5000) || repeat(']', 5000))::jsonb, '$.**');
select length(jsonb_set((repeat('[', 500) || repeat(']', 500))::jsonb, array_fill('0'::text, array[500]), '1')::text);
drop table doc;
-- Nodes have the stack for the deepest path that the gateway accepts.
create table deep (id int primary key, b jsonb);
insert into deep values (1, (repeat('[', 130) || '1' || repeat(']', 130))::jsonb);
select count(*) from deep where b @? 'strict $.** ? (@ == 1)';
select count(*) from deep where b @? ('strict $' || repeat('[0]', 130))::jsonpath;
select count(*) from deep where b @? ('$' || repeat(' ? (exists(@', 24) || repeat('))', 24))::jsonpath;
