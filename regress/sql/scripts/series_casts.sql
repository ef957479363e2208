-- skaidb: an open time-series table refuses a cast that changes a value
\set VERBOSITY terse
\pset format unaligned
\pset tuples_only
create timeseries table s (series key (id));
insert into s (id, ts, v) values (1, 0, 9007199254740993);
insert into s (id, ts, v) values (1, 0, 1), (1.4, 0, 2);
insert into s (id, ts, v, day) values (1, 0, 1, date '2024-01-01');
insert into s (id, ts, v) values (1.4, 0, 2);
insert into s (id, ts, v) select 1.4::float8, 0, 2;
insert into s (id, ts, v) select 2, g, 9007199254740991 + g from generate_series(1, 2) g;
insert into s (id, ts, v) values (2, 0, 9007199254740993.0);
insert into s (id, ts, day) values (2, 0, timestamp '2024-01-01 12:00');
prepare add (int8) as insert into s (id, ts, v) values (3, 0, $1);
execute add (9223372036854775807);
execute add (9007199254740992);
-- These keep their value, lose only digits of a fraction, or have a declared precision.
alter table s add small float4;
insert into s (id, ts, v, day) values (4.0, 0, 1 / 3.0, timestamp '2024-01-01'), (5, 0, 1e23, null);
insert into s (id, ts, v, small) values (6, 0, 9007199254740993::float8, 16777217::int8);
select id, v, day, small from s order by id;

create timeseries table fractions (series key (id));
insert into fractions (id, ts) values (0.1::float8, 0), (0.30000000000000004, 0);
insert into fractions (id, ts) values (0.10000000000000000001, 0);

-- Text is tested like a number: literals, arguments of EXECUTE, and COPY.
insert into s (id, ts, v) values (8, 0, '9007199254740993');
insert into s (id, ts, v) values (8, 0, '1'), (8, 1, '-9007199254740993.0');
insert into s (id, ts, v) select 8, 0, '9007199254740993';
insert into s (id, ts, fresh) values (8, 0, 1), (8, 1, '9007199254740993');
insert into s (id, ts, day) values (8, 0, '2024-01-01 12:00');
insert into fractions (id, ts) values ('0.10000000000000000001', 0);
prepare untyped as insert into s (id, ts, v) values (8, 0, $1);
execute untyped ('9007199254740993');
execute untyped (9007199254740993);
copy s (id, ts, v) from stdin;
8	0	1
8	1	9007199254740993
\.
-- A float8 has these, or they are written as floats.
execute untyped ('4611686018427387904');
insert into s (id, ts, v, day) values (8, 1, '1.2345678901234567e+30', '2024-01-01 00:00'), (8, 2, 'NaN', 'infinity');
copy s (id, ts, v, small) from stdin;
8	3	0.333333333333333333333	16777217
8	4	100000000000000000000000	\N
\.
select v, day, small from s where id = 8 order by ts;

-- A program of 0.5.0 gets one warning for a statement.
set skaidb.compatibility_level = 11;
insert into s (id, ts, v) select 7, g, 9007199254740993 + 2 * g from generate_series(1, 3) g;
execute add (9007199254740993);
execute add (9007199254740993);
select count(*) from s where id = 7;
insert into s (id, ts, v) values (9, 0, '9007199254740993');
copy s (id, ts, v) from stdin;
9	1	9007199254740993
9	2	9007199254740995
\.
select count(*) from s where id = 9;
