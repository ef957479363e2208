-- Every base relation of pg_catalog has PostgreSQL's OID, columns and types.
\pset format unaligned
select c.oid, relname, reltype, relisshared,
    string_agg(attname || ' ' || atttypid || case when attnotnull then '!' else '' end, ', ' order by attnum)
from pg_class c join pg_attribute on attrelid = c.oid
where relnamespace = 11 and relkind = 'r' and attnum > 0 and attname <> 'stxdexpr'
group by c.oid order by relname;

-- Each can be read with all its columns.
\pset tuples_only on
select format('select %L, count(*) >= 0 from (select * from %I offset 0) r where r::text <> %L', relname, relname, '')
from pg_class where relnamespace = 11 and relkind = 'r' order by relname \gexec
