-- Stored SQL that PostgreSQL 17's parser reads differently from 15's, and a zone
-- name that Debian 13 has in tzdata-legacy.
drop table if exists json_table cascade;
create table json_table (
    id int primary key,
    system_user text default E'\v' check (system_user <> ''),
    format json default json_object('{a,b}'),
    without time
);
create index on json_table (upper(system_user));
create or replace function json_value(json int, merge_action int) returns int
    language sql return json + merge_action;
create view summary as
    select system_user, json_value(id, 2), format, quote_ident('json'),
        extract(hour from timestamptz '2024-01-01 00:00Z' at time zone 'US/Pacific')
    from json_table where upper(system_user) = 'V';
insert into json_table (id) values (1);
