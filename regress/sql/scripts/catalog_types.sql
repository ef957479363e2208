-- The types of the columns of pg_catalog.
select '1 2  3'::int2vector, ''::oidvector, '4 5'::int2vector::text, to_json('4 5'::int2vector);
select ('7 8 9'::int2vector)[0], ('7 8 9'::int2vector)[1:2], '7 8'::int2vector::int2[], '23 25'::oidvector::oid[]::regtype[];
select 8 = any ('7 8'::int2vector), array_lower('7 8'::int2vector, 1), array_length('7 8'::oidvector, 1),
    array_position('7 8'::int2vector, 8::int2), array_to_string('7 8'::oidvector, ','), '7 8'::oidvector = '7 8';
select * from unnest('7 8'::int2vector) with ordinality order by 2;
select '1 x'::int2vector;
select '40000'::int2vector;
select '{1}'::int2[]::int2vector;
select '5'::xid, '5'::xid = 5, '5'::cid, '(1,2)'::tid < '(1,10)', '1/a0'::pg_lsn, '{=r*w/postgres}'::aclitem[];
select '(1,70000)'::tid;
select '1/'::pg_lsn;
select 'postgres=q/postgres'::aclitem;
select 'x'::pg_node_tree;
select int4in('42'), textout('a'), 'trigger'::regtype::oid, pg_typeof('1'::int2vector);
create table stored (a int2vector, b oidvector, c xid, d tid, e pg_lsn primary key);
insert into stored values ('1 2', '', '4', '(0,1)', 'FFFFFFFF/0'), (null, '5', '4294967295', '(9,9)', '0/1');
select * from stored order by e;
select cardinality(array(select a::int2[] from stored where a is not null)) > 0;
