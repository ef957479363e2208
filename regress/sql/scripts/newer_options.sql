-- skaidb: options that PostgreSQL 16 and 17 added
\set VERBOSITY sqlstate
create table t (a int);
analyze (buffer_usage_limit 128) t;
vacuum (process_main false) t;
copy t to stdout (on_error ignore);
copy t to stdout (default 'x');
create database d icu_rules 'x';
explain (serialize) table t;
grant maintain on t to public;
vacuum (nosuch) t;
