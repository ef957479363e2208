-- inet, cidr, macaddr and macaddr8.
create table net (i inet primary key, c cidr, m macaddr, m8 macaddr8);
create index on net (c desc);
create unique index on net (m);
insert into net values ('192.0.2.7/24', '192.0.2', '00:00:5e:00:53:01', '00005e005301'),
    ('192.0.2.7', '10', '00-00-5E-0-53-2', '02-00-5e-10-00-00-00-01'),
    ('192.0/16', '128.1/9', '00005e:005303', '0200.5e10.0000.0002'),
    ('2001:db8::1/64', '2001:db8::/32', '0000.5e00.5304', null);
insert into net values ('192.0.2.7/24', '192.0.2', '00:00:5e:00:53:01', '00005e005301'),
    ('192.0.2.7', '10', '00-00-5E-0-53-2', '02-00-5e-10-00-00-00-01'),
    ('192.0/16', '0xC633', '00005e:005303', '0200.5e10.0000.0002'),
    ('2001:db8::1/64', '2001:db8::/32', '0000.5e00.5304', null),
    ('::ffff:198.51.100.1', '2001:db8:0:0:1::/80', '00005e005305', null),
    ('0.0.0.0/0', '224', null, null);
select * from net order by i;
select i from net where c = '10.0.0.0/8';
select c from net where c > '192.0.0.0/8' order by c desc;
select i from net where i <<= '192.0.2.0/24' order by i;
select i from net where m = '00:00:5e:00:53:04';
select i::text, host(i), abbrev(i), abbrev(c), c::varchar as v, family(i), masklen(i) from net order by net.i;
select network(i), broadcast(i), netmask(i), hostmask(i), i::cidr as c, ~i from net order by i;
select i << c, i <<= c, i >> c, i >>= c, i && c, inet_same_family(i, c) from net order by i;
select set_masklen(inet '192.0.2.7', 8), set_masklen(cidr '192.0.2.0/24', 8), inet_merge('192.0.2.7', '192.0.3.0/24');
select inet '192.0.2.255' + 2, inet '2001:db8::' - 1, inet '192.0.2.9' - '192.0.1.0',
    inet '192.0.2.9/8' & '0.0.0.12', inet '192.0.2.9' | '0.0.0.6';
select inet '255.255.255.255' + 1;
select inet '2001:db8::' - '::1';
select inet '::1' & '192.0.2.1';
select set_masklen(inet '192.0.2.7', 33);
select inet '192.0.2';
select inet '192.0.2.256';
select inet '1::2::3';
select cidr '192.0.2.1/24';
select trunc(m), ~m, m & 'ff:00:ff:00:ff:00', m::macaddr8, macaddr8_set7bit(m8) from net order by i;
select macaddr8 '00:00:5e:ff:fe:00:53:01'::macaddr;
select macaddr8 '00:00:5e:00:00:00:53:01'::macaddr;
select macaddr '00:00:5e:00:53';
select macaddr8 '00:00-5e:00:53:01';
select inet_send('192.0.2.7/24'), cidr_send('2001:db8::/32'), '{192.0.2.1,::1}'::inet[];
