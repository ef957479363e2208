-- COPY in text and CSV
create table t (id int primary key, name text, n numeric);
copy t from stdin;
1	one	1.5
2	\N	\N
3	tab\there	3
\.
copy t (id, name) from stdin with (format csv);
4,"quoted, ""text"""
5,
\.
copy t from stdin with (format csv, header, delimiter ';', null 'NULL');
id;name;n
6;six;NULL
7;"NULL";7
\.
select * from t order by id;
copy (select * from t order by id) to stdout;
copy (select name, id from t order by id) to stdout with (format csv, header);
copy (select id, name from t where id < 3 order by id) to stdout with (format csv, force_quote *);
copy t from stdin;
8	eight
\.
copy t from stdin;
8	eight	8	9
\.
copy t from stdin;
x	eight	8
\.
copy t from stdin;
1	dup	1
\.
\copy nope from '/dev/null'
copy t to stdout with (format nope);
copy t (nope) to stdout;
copy t to stdout with (delimiter 'ab');
select count(*) from t;
drop table t;
-- where an error is: the line, and the column
\set SHOW_CONTEXT errors
create table t (id int primary key, name varchar(5) not null, n numeric(3,1), d date default '2024-05-06');
copy t (id, name, n) from stdin;
1	one	1.5
x	two	2
\.
copy t (id, name, n) from stdin;
1	one	1.5
2	two	a\tb
\.
copy t (id, name, n) from stdin;
1	one	1.5
2	toolong	2
\.
copy t (id, name, n) from stdin;
1	one	1.5
2	two	1000
\.
copy t (id, name, n) from stdin;
1	one	1.5
2	\N	1
\.
copy t (id, name, n) from stdin;
1	one	1.5
2	two
\.
copy t (id, name, n) from stdin;
1	one	1.5
2	two	3	4
\.
copy t (id, name, n) from stdin;
1	one	1.5
1	two	3
3	three	3
\.
copy t (id, name, n) from stdin csv;
1,one,1.5
2,"t,o","x""y"
\.
copy t (id, name, n) from stdin csv;
1,one,1.5
2,"t
o",1.5
3,three,x
\.
copy t (id, name, n) from stdin with (format csv, header match);
1,one,1.5
\.
copy t (id, name, n) from stdin with (format csv, header match);
id,name
\.
copy t (id, name, n) from stdin;
aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaéaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa	two
\.
copy t (id, name, n) from stdin;
aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaéaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa	two	3
\.
select count(*) from t;
drop table t;
