-- Statements from the schemas of real programs
\set VERBOSITY sqlstate
grant execute on function gen_random_uuid() to public;
create extension citext;
create table project (slug citext);
create unique index on project (slug text_pattern_ops);
insert into project values ('base'), ('Base');
insert into project values ('base');
select count(*) from project where slug = 'BASE';
select indexrelid::regclass from pg_index where indrelid = 'project'::regclass;
