-- Ranges and multiranges.
create table r (k numrange primary key, i int4range, m int4multirange);
create index on r (i desc);
create index on r (m);
insert into r values ('empty', 'empty', '{}'), ('(,)', '(1,5]', '{[1,3), [3,4], (7,9)}'), ('[1.0,2.50]', '(,3]', '{(,0), [2,3)}'),
    ('[1,2.5)', '[6,)', '{empty, [5,)}'), ('(1,3)', '(3,4)', '{[1,5)}'), ('(,1]', '[2,2]', null);
insert into r values ('[1.00,2.5]');
select * from r order by k;
select i from r order by i desc;
select m from r order by m;
select k from r where k = '[1,2.5]';
select k from r where i = '[2,5]';
select k from r where m > '{[1,5)}' order by k;
select k from r where k @> 1.0 order by k;
select lower(k), upper(k), isempty(k), lower_inc(k), upper_inc(k), lower_inf(k), upper_inf(k), lower(m), upper(m) from r order by k;
select a.k, b.k, a.k && b.k as o, a.k @> b.k as c, a.k << b.k as l, a.k >> b.k as r, a.k &< b.k as ol, a.k &> b.k as "or",
    a.k -|- b.k as adj, a.k * b.k as "and", range_merge(a.k, b.k) from r a, r b order by a.k, b.k;
select a.m + b.m, a.m * b.m, a.m - b.m, a.m @> b.m, a.m && b.i, b.i <@ a.m, a.m -|- b.i from r a, r b
    where a.m is not null and b.m is not null order by a.k, b.k;
select int4range(1, 5) + int4range(5, 8), int4range(1, 8) - int4range(5, 9), int8range(null, 3, '(]'),
    daterange('2024-02-28', '2024-02-29', '(]'), daterange('-infinity', 'infinity', '[]'),
    tstzrange('2024-01-01 00:00+02', null), ' ("2024-01-01 10:00",2024-01-0\2] '::tsrange;
select int4multirange(), int4multirange(int4range(4, 6), int4range(1, 2), '[2,3)'), multirange(numrange(1, 2)),
    int4range(1, 2)::int4multirange, range_merge('{[1,2),[8,9)}'::int4multirange), '{"[1,2)",empty}'::int4range[];
select int4range(1, 2) + int4range(3, 4);
select int4range(1, 9) - int4range(3, 4);
select int4range(2, 1);
select int4range(1, 2147483647, '[]');
select int4range(1, 2, '[[');
select int4range(1, 2, null);
select int4multirange(int4range(1, 2), null);
select '[1,2'::int4range;
select '[1,2,3)'::int4range;
select '1,2)'::int4range;
select '[1)'::int4range;
select 'empty x'::int4range;
select '[1,2) x'::int4range;
select '[a,b)'::int4range;
select '{[1,2),}'::int4multirange;
select '{[1,2) [3,4)}'::int4multirange;
select '{[1,2)'::int4multirange;
select '{} x'::int4multirange;
select range_agg(i), range_agg(m), range_intersect_agg(k) filter (where k @> 1.2), range_intersect_agg(m) filter (where m @> 2) from r;
select range_agg(int4range(g, g + 1)) from generate_series(1, 3000) g where g % 1000 <> 0;
select range_agg(k), range_intersect_agg(k) from r where false;
select unnest(int4multirange(variadic array[int4range(5, 6), int4range(1, 2)])) as u order by u;
create type span as range (subtype = text);
create table u (s span primary key);
insert into u values (span('a', 'c')), ('["a b","x""y"]'), ('empty');
select s, s::span_multirange + '{[y,z)}' as m, s @> 'b'::text as has from u order by s;
