-- The reg* types, format_type and setseed.
create schema "Odd One";
create table t (k regtype primary key, p regprocedure, n regnamespace);
insert into t values ('int', 'abs(numeric)', 'public'), ('varchar(3)[]', 'pg_catalog.now()', '"Odd One"'),
    ('timestamp(2) with time zone', 'sum(int4)', 'pg_catalog'), ('"char"', '-', '-'), (999999, 999999, 999999);
select k, k::oid as id, p, n from t order by id;
select p from t where k = 'integer'::regtype;
select k::text as name, k::int8 as id from t where k > 25 order by id;
select 'now'::regproc, 'now'::regproc::oid, 'abs(int)'::regprocedure::regproc, '||/'::regoper,
    '+(int, int8)'::regoperator, '-(none, numeric)'::regoperator, '"C"'::regcollation, 0::regoper;
select '"de-x-icu"'::regcollation, '"default"'::regcollation::oid, 'pg_catalog."POSIX"'::regcollation;
select to_regtype('double precision'), to_regtype('nosuch'), to_regclass('t'), to_regclass('no.such'),
    to_regproc('abs'), to_regprocedure('abs(text)'), to_regrole('nosuch'), to_regnamespace('nosuch'),
    to_regoper('+'), to_regoperator('=(text,text)'), to_regcollation('nosuch');
select current_user::text::regrole::text = current_user, (-1)::regtype::oid, 23::int2::regtype, 23::int8::regtype;
select pg_typeof(1), pg_typeof(pg_typeof(1)), pg_typeof('{}'::text[]), pg_typeof(1.5) = 'numeric'::regtype;
select format_type(1042, -1), format_type(1042, null), format_type(1560, 3), format_type(1266, 2), format_type(0, null), format_type(999999, null);
select 'nosuch'::regtype;
select 'abs'::regproc;
select 'nosuch()'::regprocedure;
select 'abs'::regprocedure;
select '+(int)'::regoperator;
select 'nosuch'::regrole;
select 'a.b'::regnamespace;
select ''::regtype;
select 4294967296::regtype;
\set VERBOSITY sqlstate
select to_regtype('int), cast(1 as int');
select to_regtype('int; select 1');
select to_regtype('int int');
\set VERBOSITY default
select setseed(0.25);
select random(), random();
select setseed(2);
select 'nosuch.now'::regproc;
