-- COPY: WHERE, ENCODING, HEADER MATCH, and options that do not go together
\set SHOW_CONTEXT errors
create table t (id serial primary key, name text, n int default 7);
copy t (name) from stdin where id % 2 = 1 and n = 7 and name <> 'c';
a
b
c
d
e
\.
copy t from stdin where t.n is not null;
10	x	\N
11	y	1
\.
select * from t order by id;
\copy t from '/dev/null' where nope > 1
\copy t from '/dev/null' where count(*) > 1
\copy t from '/dev/null' where n
copy t to stdout where n > 1;
-- the two bytes of é, read as LATIN1, and written as LATIN1 again
copy t (id, name) from stdin with (encoding 'latin1');
20	é
\.
select name, length(name) from t where id = 20;
copy (select name from t where id = 20) to stdout with (encoding 'iso-8859-1');
copy (select '€') to stdout with (encoding 'latin1');
copy t (id, name) from stdin with (encoding 'win1252');
21	fine
22	ā
\.
copy t (id, name) from stdin;
23	\xe9a
\.
copy t to stdout with (encoding 'klingon');
copy t (id, name) from stdin with (format csv, header match);
id,
\.
copy t (id, name) from stdin with (header match);
id	name
30	matched
\.
copy (select id, name from t where id = 30) to stdout
  with (format csv, header, force_quote *);
copy t (id, name) from stdin with (format csv, force_null (name), force_not_null (name));
31,
32,""
\.
select id, name is null from t where id > 30 order by id;
copy t to stdout with (header match);
copy t to stdout with (header maybe);
copy t to stdout with (format csv, format csv);
copy t to stdout with (format binary, delimiter ',');
copy t to stdout with (format binary, null '');
copy t to stdout with (format binary, header);
copy t to stdout with (quote '"');
copy t to stdout with (format csv, force_null (name));
copy t (id) to stdout with (format csv, force_quote (name));
copy t (id) to stdout with (format csv, force_quote (nope));
copy t to stdout with (format csv, null '"');
drop table t;
-- the binary form of jsonpath is text in the client's encoding, as that of jsonb is
set client_encoding = 'latin1';
\copy (select '$."\u00e9"'::jsonpath) to program 'od -An -tx1' with (format binary)
reset client_encoding;
