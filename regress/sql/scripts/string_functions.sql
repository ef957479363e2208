-- Groups and pieces
select regexp_match('k=v', '(\w)=(\w)(x)?'), regexp_match('k=v', '='), regexp_match('k', '=') is null;
select regexp_matches('a1 B2', '([a-z])(\d)', 'gi') order by 1;
select regexp_split_to_array('a, b,c,', ',\s*'), regexp_split_to_array('é b', ''), regexp_split_to_array(' a b ', '\s*'), regexp_split_to_array('', 'x');
select regexp_split_to_table('3x1X2', 'x', 'i') order by 1;
select regexp_match('a', 'a', 'g');
select regexp_split_to_array('a', 'a', 'g');
-- Identifiers
select parse_ident(' Shop . "Order ""X""" '), parse_ident('f(int)', strict => false), parse_ident('é$1');
select parse_ident('a b');
select parse_ident('a.');
select parse_ident('.a');
select parse_ident('"a');
select parse_ident('""');
-- Unicode
select length(normalize(U&'e\0301')), length(normalize('é', nfd)), normalize('ﬁ²', nfkc), normalize('');
select 'é' is normalized, 'é' is nfd normalized, 'ﬁ' is not nfkd normalized;
select "normalize"('a', 'nfx');
select unistr('caf\00e9 \+01F600 \u0041\U00000042 \\ \d83d\de00');
select unistr('\00e');
select unistr('\d83dx');
select unistr('\+110000');
-- Encodings
select convert_to('café', 'LATIN1'), convert_from('\x80', 'WIN1252'), convert('\xe9', 'LATIN1', 'UTF8'), length('\xc3a9'::bytea, 'UTF8');
select convert_to('€', 'LATIN1');
select convert_from('\xff', 'UTF8');
select convert_from('a', 'EBCDIC');
select convert_to('a', 'EBCDIC');
-- bytea
select overlay('\x01020304'::bytea placing '\xff' from 2), overlay('\x0102'::bytea placing '\xff' from 2 for 0), overlay('\x01'::bytea placing '\xff' from 9);
select overlay('\x01'::bytea placing '\xff' from 0);
select 'a%'::bytea like 'a!%'::bytea escape '!'::bytea, 'ab'::bytea like 'a!%'::bytea escape '!'::bytea;
-- Byte order operators, and arrays as arguments
select 'B' ~<~ 'a', 'a' ~<=~ 'a', 'B' ~>=~ 'a', 'b' ~>~ 'a';
select format('%s-%L', variadic array['a', null]), concat_ws('/', variadic array[1, null, 3]);
create table tag (id int primary key, name varchar(9));
create index on tag (name varchar_pattern_ops);
create index on tag (id text_pattern_ops);
insert into tag values (1, 'ab'), (2, 'B'), (3, 'abc');
select id from tag where name like 'ab%' order by id;
drop table tag;
