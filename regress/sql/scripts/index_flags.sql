-- skaidb: UPDATE pg_index SET indisready has no effect, so the index stays complete.
create table post (id int primary key, score int);
create index by_score on post (score);
insert into post values (1, 0), (2, 0);
begin;
\set QUIET off
update pg_index set indisready = false where indrelid = (select oid from pg_class where relname = 'post');
\set QUIET on
update post set score = id * 10;
select bool_and(indisready) from pg_index where indrelid = 'post'::regclass;
update pg_catalog.pg_index i set indisready = true where i.indexrelid = 'by_score'::regclass;
commit;
set enable_seqscan = off;
select id from post where score = 20;
\set VERBOSITY sqlstate
update pg_index set indisvalid = false;
update pg_index set indisready = null where indrelid = 'post'::regclass;
create role index_flags_user;
set role index_flags_user;
update pg_index set indisready = false;
reset role;
drop role index_flags_user;
