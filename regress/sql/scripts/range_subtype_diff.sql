-- skaidb: an invalid SUBTYPE_DIFF is ignored with a warning. PostgreSQL refuses it.
create function gap(time, time) returns float8 language sql as 'select extract(epoch from $1 - $2)';
create type missing as range (subtype = time, subtype_diff = nothing);
create type mutable as range (subtype = time, subtype_diff = gap);
create type counts as range (subtype = int, subtype_diff = int4mi);
select rngtypid::regtype, rngsubdiff from pg_range
    where rngtypid in ('missing'::regtype, 'mutable'::regtype, 'counts'::regtype) order by 1;
drop function gap;
select mutable('1:00', '2:00') @> time '1:30';
