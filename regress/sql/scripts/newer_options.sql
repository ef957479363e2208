-- skaidb: options of PostgreSQL 16 and 17 that are not supported
\set VERBOSITY sqlstate
create table t (a int);
create event trigger greet on login execute function greet();
vacuum (nosuch) t;
