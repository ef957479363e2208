-- A literal with COLLATE takes the type of its context, also when it is printed.
create table padded (c char(4) check (c <> 'no ' collate "C"), v varchar);
create view literals as
select c = 'a ' collate "C" as same, v < 'b' collate "POSIX" as below, ('7' collate "C")::int as number,
    ('x' collate "C")::varchar as cast, 'y' collate "C" as alone, coalesce(c, 'z' collate "C") as either
from padded;
select pg_get_viewdef('literals');
select pg_get_constraintdef(oid) from pg_constraint where conrelid = 'padded'::regclass;
select pg_collation_for('a'), pg_collation_for('a'::text), pg_collation_for('a' collate "C");
create view serialized as select xmlserialize(content 'a' as text) as plain,
    xmlserialize(content 'b' as char(3)) as padded;
select pg_get_viewdef('serialized');
-- A precision above 6
select '10:20:30.1234567'::time(7), '10:20+01'::timetz(8), '{2020-01-02}'::timestamp(9)[],
    '1.5 s'::interval second(7), '1 day'::interval(6), localtime(7) is null, current_timestamp(6) is null;
-- pg_type
create type span as range (subtype = float8);
select typname, typalign, typsubscript, typinput, typsend from pg_type
where typname in ('span', '_span', 'span_multirange', 'int4range', 'tsrange', 'int8multirange', 'jsonb', 'jsonpath',
    'refcursor', 'point', 'name', '_text', 'int2vector', 'text')
order by 1;
select jsonpath_out(jsonpath_in('$.a')), jsonpath_send('$.a');
