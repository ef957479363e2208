-- skaidb: released versions accept these statements, which PostgreSQL refuses.
create table t (k int);
create type pair as (a int);
create unique index pair on t (k);
