-- tsvector, tsquery, regconfig and regdictionary: forms, order, operators, tables.
select 'pear:3,1A,1 fig  ''two words'':20000 o\''k fig:2c a\\b'::tsvector;
select ''::tsvector, length('x y x'::tsvector), tsvectorsend('b:2B a');
select 'a:0'::tsvector;
select 'a:1AB'::tsvector;
select 'a ''open'::tsvector;
select 'a\'::tsvector;
select length(repeat('x', 2047)::tsvector);
select length(repeat('x', 2048)::tsvector);
select cardinality(positions) from unnest(
    (select 'a:' || string_agg(i::text, ',') from generate_series(1, 300) i)::tsvector);
select '!a&b|c<->d<2>(e<->f)&!(g|h:*ba)'::tsquery, tsquerysend('a:*B <3> !b');
select ''::text::tsquery;
select 'a &'::tsquery;
select 'a b'::tsquery;
select '(a'::tsquery;
select 'a <16385> b'::tsquery;
select 'a:A'::tsquery = 'a', 'a & b'::tsquery = 'b & a', 'a:1'::tsvector = 'a:1A';

select 'a:1 b:2B'::tsvector || 'b:1A c d:3', strip('a:1 b'), setweight('a:1 b:2 c', 'b'),
    setweight('a:1 b:2', 'A', array['b', null, 'x']);
select ts_delete('a b c'::tsvector, 'b'), ts_delete('a b c'::tsvector, array['c', 'a', null]),
    ts_filter('a:1A,2 b:3B c', '{a,b}'), tsvector_to_array('b a:1'), array_to_tsvector('{z,y,z}');
select * from unnest('a:1A,2 b'::tsvector) order by 1;
select array_to_tsvector('{a,""}');
select array_to_tsvector('{a,null}');
select ts_filter('a', '{e}');
select 'a'::tsquery && 'b|c', 'a'::tsquery || 'b', !! 'a&b'::tsquery, 'a'::tsquery <-> 'b<->c',
    tsquery_phrase('a', 'b', 0), numnode('a & !b');
select querytree('a & !b & (c | !d)'), querytree('!a'), 'a & b'::tsquery @> 'b', 'c'::tsquery <@ 'a|b';
select ts_rewrite('x & b & y & a', 'a & b'::tsquery, 'c | d'), ts_rewrite('!a | b <-> a', 'a'::tsquery, 'z');

select q, 'a:1A b:2 c:3 cd:5B e'::tsvector @@ q::tsquery
from unnest(array['a & !z', 'a:B', 'c:*B', 'e:A', 'a <-> b', 'b <-> a', 'a <2> c', 'a <-> !c',
    '!a <-> b', '!z <-> !y', '(a | b) <-> c', '(a & b) <-> c', 'b <3> c:*', 'c <-> e', '!(c <-> e)',
    '(a <-> b | z) <-> c']) with ordinality t (q, n) order by n;

select 'english'::regconfig, 'PG_CATALOG.Simple'::regconfig::oid, '"german"'::regconfig,
    'dutch_stem'::regdictionary, 1::regconfig, '{simple,french}'::regconfig[];
select 'klingon'::regconfig;
select 'public.english'::regconfig;
select 'english'::regdictionary;

create table kept (v tsvector primary key, q tsquery, c regconfig default 'english', vs tsvector[]);
create index on kept (q desc);
insert into kept (v, q, vs) values ('a:2', 'a:*B', '{"a b",c:1}'), ('a:1A', 'b | a', null),
    ('', 'a & b', '{}'), ('ab', '!a', null), ('b', 'a <-> b', null);
insert into kept values ('a:2');
select * from kept order by v;
select q from kept where q >= 'a' order by q desc;
select v from kept where q = 'a';
select v from kept where v @@ q order by 1;
select count(distinct q) from (values ('a'::tsquery), ('a:A'), ('b')) t (q);
drop table kept;
