-- Bit strings, money, point, "char" and functions of numbers.
create table b (v varbit(9) primary key, f bit(4));
create index on b (f);
insert into b values ('', '0000'), ('0', x'a'), ('00', b'0001'), ('1', '1111'), ('000000001', null), ('0111', '1010');
insert into b values ('0000000000', '0000');
insert into b values ('11', '000');
select * from b order by v;
select v from b where f = b'1010' order by v desc;
select v from b where v > b'0' and v <= b'1' order by v;
select v || f, ~f, f & b'0110', f | b'0110', f # b'0110', f << 1, f >> 9, f << -1, length(v),
    octet_length(v), bit_count(v) from b order by v;
select substring(b'110010' from 2 for 3), substring(b'110010' from -1), position(b'01' in b'110010'),
    overlay(b'110010' placing b'111' from 3), get_bit(b'010', 1), set_bit(b'010', 2, 1);
select 44::bit(10), 44::bit(3), (-44)::bit(40), 1::bit, b'1110'::int, x'ffffffff'::int, x'ffffffff'::int8,
    b'101'::bit(5), b'101'::varbit(2), 'x1f'::text::bit(8);
select b'1' & b'10';
select b'12';
select x'1ffffffff'::int;
select get_bit(b'1', 1);
select substring(b'1' from 1 for -1);
create table m (k money primary key, p point, c "char");
insert into m values ('$1,234.565', '(1,2.5)', 'abc'), ('(3)', ' 1e10 , -0 ', ''), (12, point(3, 4), '\301'), (0.014, null, 65::"char");
select * from m order by k;
select k + k, k * 2, 1.5::float8 * k, k / 7, k / 7.0::float8, k / money '2', k::numeric, p <-> '0,0', c::int from m order by m.k;
select money '-92233720368547758.08';
select money '92233720368547758.08';
select money '92233720368547758.07' + '0.01';
select money '1x';
select point '(1,2';
select tand(45), tand(270), cotd(180), asind(-0.5), acosd(-0.5), atand(1), atan2d(-1, 0), asind(0.3), acosd(0.8);
select asind(2);
select pg_size_pretty(10239::int8), pg_size_pretty(10240::int8), pg_size_pretty(-20971519::int8),
    pg_size_pretty(1e20), pg_size_pretty(10.5), pg_size_bytes(' 1.5 gb'), pg_size_bytes('-1e3');
select pg_size_bytes('1 XB');
select btint4cmp(1, 2), float4send(1), int8larger(1, 2), text_smaller('a', 'b'), numeric_inc(1.5);
select '\301'::text::"char", ''::text::"char"::int, make_interval(secs => 7e12);
select count(*) from generate_series(8e131071, 9e131071, 1e131071);
-- a cast around ARRAY[...] passes its length to the elements
select array[1, 2]::bit(2)[], array[[5::int8], [null]]::bit(4)[], array[3]::bit[];
select array['abc']::varchar(2)[], array[1.25]::numeric(3, 1)[], array['2']::interval year[];
