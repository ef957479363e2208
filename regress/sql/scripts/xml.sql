-- The type xml. Error details come from libxml2 and vary with its version.
\set VERBOSITY terse
\pset format unaligned
set timezone = 'Asia/Kolkata';
-- input, output and declarations
select x, x::text, x is document, xmlconcat(x, x), xmlroot(x, version no value, standalone no)
from unnest(array['', 'a<b/>', E'<?xml version="1.0" encoding="latin1"?>\n<é/>',
  '<?xml version=''1.0'' standalone="yes" ?><a/>', '<!--c--><!DOCTYPE a><a/>', null]::xml[]) x order by x::text;
select t, xml_is_well_formed_content(t), xml_is_well_formed_document(t)
from unnest(array['<a>', '</a>', '<a/></a>', '&', '&e;', '&#0;', ']]>', '<n:a/>', '<a b="1" b="2"/>', ' ',
  '<?xml?>', '<?xml-stylesheet b?>', '<?xml version="1.0"?><?xml version="1.0" encoding="utf8"?>',
  'a<!DOCTYPE a>', '<!DOCTYPE a [<!ENTITY e "&e;">]><a>&e;</a>', '<!DOCTYPE a [<!ENTITY e "<b>">]><a>&e;</a>',
  '<!DOCTYPE a [<!ENTITY % p "<!ENTITY e ''1''>">%p;]><a b="&e;">&e;</a>']) t order by t;
select '<a'::xml;
select 'a'::xml = 'a';
select xmlparse(document 'a');
select xmlserialize(document 'a' as text);
select xmlserialize(content 'abc' as varchar(2));
select xmlserialize(content 'abc' as int);
-- constructors
select xmlelement(name "a b", xmlattributes(E'<"\né' as c, null as d, true as ":e"), '&', array[1, null],
  timestamptz '2020-01-02 03:04Z', '<i/>'::xml, 'abc'::bytea), xmlelement(name a, null), xmlelement(name a, '');
select xmlforest(n, xml_n, null as o), xmlpi(name p, '  q'), xmlcomment('c') from (values (1, 2)) v(n, xml_n);
select xmlelement(name a, xmlattributes(1 as b, 2 as b));
select xmlforest(1);
select xmlcomment('a-');
select xmlpi(name p, '?>');
-- XPath
select p, xpath(p, d, '{{m,urn:n}}'), xpath_exists(p, d, '{{m,urn:n}}')
from unnest(array['/', '//m:b', '/a/node()', '//@x', '//z', '1 div 4', '1=2', 'contains(., "t")',
  'translate(., "t", "<")', 'substring-after("a-b", "-")']) p,
  xmlparse(document '<a xmlns:n="urn:n" x="&lt;é"><n:b y="é">1</n:b><![CDATA[<]]><!--c-->t</a>') d order by p;
select xpath('string(.)', '<!DOCTYPE a [<!ENTITY e "v">]><a>&e;&e;</a>');
select xpath('[', '<a/>');
select xpath('contains(1)', '<a/>');
select xpath('/', '<n:a/>');
-- columns, constraints and indexes
create table orders (id int primary key,
  doc xml check (doc is document) default xmlelement(name o, xmlattributes('none' as ref)),
  parts xml[], tag xml generated always as (xmlforest(id)) stored);
create unique index on orders (((xpath('/o/@ref', doc))[1]::text));
create index on orders (id) where xmlexists('//l' passing doc);
create index on orders (doc);
insert into orders values (1, '<o ref="a"><l n="2">pen</l><l/><l>ink<b/></l></o>', '{<a/>,b}'), (2, default, null);
insert into orders values (3, '<o ref="a"/>');
insert into orders values (3, 'text');
insert into orders select 4, xmlelement(name o, xmlagg(xmlforest(md5(i::text) as h))) from generate_series(1, 20000) i;
update orders set parts = array[doc] where id = 4;
select id, tag, md5(doc::text), md5(parts::text), xpath('count(//h)', doc) from orders order by id;
select id from orders where (xpath('/o/@ref', doc))[1]::text = 'none';
select xmlagg(tag order by id desc), to_json(xmlagg(tag) filter (where id = 1)) from orders;
select distinct doc from orders;
delete from orders where id = 4;
alter table orders rename id to nr;
\d orders
-- XMLTABLE
create domain amount as int check (value > 0);
create sequence s;
create view lines as select nr, l.* from orders, xmltable(xmlnamespaces('urn:n' as n), '//l' passing doc
  columns i for ordinality, name varchar(3) path 'text()', n amount path '@n' not null, b xml) l;
select * from lines;
select nr, l.* from orders left join xmltable('//l' passing doc
  columns n int path '@n' default nextval('s') + 10 * nr, b xml default (select tag), c int path 'b=""') l on true order by 1, 2;
select *, pg_typeof(a) from xmltable('.' passing '<a>1</a>' columns a amount);
select * from xmltable('.' passing '<a>0</a>' columns a amount);
select * from xmltable('.' passing '<a>12</a>' columns a char(1));
select * from xmltable('a' passing '<a><b/><b/></a>' columns b text);
-- stored definitions
create view forms as select xmlelement(name "A", xmlattributes(a), 'x'), xmlconcat('a', null), xmlpi(name p, 'q'),
  xmlparse(content 'a'), xmlroot('a', version '1.0', standalone yes), xmlserialize(content 'a' as text), 'a' is not document as d
  from xmltable('.' passing '<a>1</a>' columns a int default 2);
select pg_get_viewdef('lines'), pg_get_viewdef('forms', true);
drop domain amount;
-- settings
select 'a'::xml;
set xmloption = document;
set xmlbinary = hex;
select 'a'::xml;
select 'a'::text::xml;
select xml_is_well_formed('a'), xmlforest('z'::bytea as b), * from forms;
reset xmloption;
-- rows as XML
create schema "s'1";
create table "s'1"."t""1" as select '<' as "a b", null::int as c;
select table_name, (xpath('/row/n/text()', query_to_xml(format('select count(*) as n from %I.%I', table_schema, table_name),
  false, true, '')))[1]::text::int from information_schema.tables where table_name in ('orders', 't"1') order by 1;
select table_to_xml('"s''1"."t""1"', true, true, 'urn:t'), schema_to_xml('s''1', false, false, '');
select query_to_xml('delete from orders returning 1', true, true, '');
begin;
declare c cursor for select nr from orders order by 1;
select cursor_to_xml('c', 1, true, false, '') from generate_series(1, 3);
commit;
-- The parser reads a long text in pieces, which may end anywhere.
select t, count(*) filter (where xml_is_well_formed_content(repeat('x', i) || t)),
  count(*) filter (where xml_is_well_formed_document('<a><!--' || repeat('x', i - 7) || t || '--></a>'))
from unnest(array[']]>', ']]]', '--', '--><!--', '&#233;', '😀', '<![CDATA[]]]>']) t, generate_series(3985, 4005) i
group by t order by t collate "C";
