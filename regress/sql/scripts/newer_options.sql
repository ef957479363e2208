-- skaidb: options of PostgreSQL 16 and 17 that are not supported
\set VERBOSITY sqlstate
create table t (a int);
explain (serialize) table t;
select xmlserialize(content '<a/>'::xml as text indent);
vacuum (nosuch) t;
