inet '10.1.2.3'
inet '10.1.2.3/8'
inet '192.168.1.0/24'
inet '0.0.0.0/0'
inet '255.255.255.255'
inet '::1'
inet '::'
inet '::ffff:1.2.3.4'
inet '::1.2.3.4'
inet '2001:db8::1/32'
inet 'fe80::1/64'
inet '::/0'
inet '1:2:3:4:5:6:7:8'
inet '1:0:0:2::3/100'
inet '10/8'
inet '10.1'
inet '10.1/16'
inet '10.1.2.3.'
inet '1.2.3'
inet '1.2.3.4.5'
inet '1.2.3.4/33'
inet '1.2.3.4/'
inet '1.2.3.4/08'
inet '256.1.1.1'
inet ' 1.2.3.4'
inet '1.2.3.4 '
inet ''
inet '::1/129'
inet '::1/064'
inet '1::2::3'
inet '12345::'
inet '1:2:3:4:5:6:7::'
inet '0x0a'
inet 'abc'
inet '1.2.3.4/-1'
inet '010.1.1.1'
inet '::ffff:0:0/96'
inet '10./8'
inet '.'
cidr '10'
abbrev(cidr '10')
cidr '10.1'
abbrev(cidr '10.1')
cidr '192.168.1'
abbrev(cidr '192.168.1')
cidr '192.168.1.0/24'
abbrev(cidr '192.168.1.0/24')
cidr '10.1.2.3/8'
abbrev(cidr '10.1.2.3/8')
cidr '224'
abbrev(cidr '224')
cidr '224.1'
abbrev(cidr '224.1')
cidr '240.1'
abbrev(cidr '240.1')
cidr '128.1'
abbrev(cidr '128.1')
cidr '200'
abbrev(cidr '200')
cidr '1.2.3.4'
abbrev(cidr '1.2.3.4')
cidr '0/0'
abbrev(cidr '0/0')
cidr '10.0.0.0/12'
abbrev(cidr '10.0.0.0/12')
cidr '0x0a01'
abbrev(cidr '0x0a01')
cidr '0x0a1'
abbrev(cidr '0x0a1')
cidr '::/0'
abbrev(cidr '::/0')
cidr '2001:db8::/32'
abbrev(cidr '2001:db8::/32')
cidr '2001::/16'
abbrev(cidr '2001::/16')
cidr '::1'
abbrev(cidr '::1')
cidr '::1/64'
abbrev(cidr '::1/64')
cidr '1:2:3::/48'
abbrev(cidr '1:2:3::/48')
cidr '::ffff:1.2.3.4/120'
abbrev(cidr '::ffff:1.2.3.4/120')
cidr '::ffff:1.2.3.0/120'
abbrev(cidr '::ffff:1.2.3.0/120')
cidr '10.1.'
abbrev(cidr '10.1.')
cidr '0:0:1::/48'
abbrev(cidr '0:0:1::/48')
cidr '::1.2.3.4'
abbrev(cidr '::1.2.3.4')
host(inet '10.1.2.3')
host(inet '10.1.2.3/8')
host(inet '192.168.1.5/24')
host(inet '0.0.0.0/0')
host(inet '255.255.255.255')
host(inet '::1')
host(inet '::')
host(inet '2001:db8::1/32')
host(inet 'fe80::1/64')
host(inet 'ffff:ffff:ffff:ffff:ffff:ffff:ffff:ffff')
host(inet '10.1.2.0/25')
abbrev(inet '10.1.2.3')
abbrev(inet '10.1.2.3/8')
abbrev(inet '192.168.1.5/24')
abbrev(inet '0.0.0.0/0')
abbrev(inet '255.255.255.255')
abbrev(inet '::1')
abbrev(inet '::')
abbrev(inet '2001:db8::1/32')
abbrev(inet 'fe80::1/64')
abbrev(inet 'ffff:ffff:ffff:ffff:ffff:ffff:ffff:ffff')
abbrev(inet '10.1.2.0/25')
family(inet '10.1.2.3')
family(inet '10.1.2.3/8')
family(inet '192.168.1.5/24')
family(inet '0.0.0.0/0')
family(inet '255.255.255.255')
family(inet '::1')
family(inet '::')
family(inet '2001:db8::1/32')
family(inet 'fe80::1/64')
family(inet 'ffff:ffff:ffff:ffff:ffff:ffff:ffff:ffff')
family(inet '10.1.2.0/25')
masklen(inet '10.1.2.3')
masklen(inet '10.1.2.3/8')
masklen(inet '192.168.1.5/24')
masklen(inet '0.0.0.0/0')
masklen(inet '255.255.255.255')
masklen(inet '::1')
masklen(inet '::')
masklen(inet '2001:db8::1/32')
masklen(inet 'fe80::1/64')
masklen(inet 'ffff:ffff:ffff:ffff:ffff:ffff:ffff:ffff')
masklen(inet '10.1.2.0/25')
network(inet '10.1.2.3')
network(inet '10.1.2.3/8')
network(inet '192.168.1.5/24')
network(inet '0.0.0.0/0')
network(inet '255.255.255.255')
network(inet '::1')
network(inet '::')
network(inet '2001:db8::1/32')
network(inet 'fe80::1/64')
network(inet 'ffff:ffff:ffff:ffff:ffff:ffff:ffff:ffff')
network(inet '10.1.2.0/25')
broadcast(inet '10.1.2.3')
broadcast(inet '10.1.2.3/8')
broadcast(inet '192.168.1.5/24')
broadcast(inet '0.0.0.0/0')
broadcast(inet '255.255.255.255')
broadcast(inet '::1')
broadcast(inet '::')
broadcast(inet '2001:db8::1/32')
broadcast(inet 'fe80::1/64')
broadcast(inet 'ffff:ffff:ffff:ffff:ffff:ffff:ffff:ffff')
broadcast(inet '10.1.2.0/25')
netmask(inet '10.1.2.3')
netmask(inet '10.1.2.3/8')
netmask(inet '192.168.1.5/24')
netmask(inet '0.0.0.0/0')
netmask(inet '255.255.255.255')
netmask(inet '::1')
netmask(inet '::')
netmask(inet '2001:db8::1/32')
netmask(inet 'fe80::1/64')
netmask(inet 'ffff:ffff:ffff:ffff:ffff:ffff:ffff:ffff')
netmask(inet '10.1.2.0/25')
hostmask(inet '10.1.2.3')
hostmask(inet '10.1.2.3/8')
hostmask(inet '192.168.1.5/24')
hostmask(inet '0.0.0.0/0')
hostmask(inet '255.255.255.255')
hostmask(inet '::1')
hostmask(inet '::')
hostmask(inet '2001:db8::1/32')
hostmask(inet 'fe80::1/64')
hostmask(inet 'ffff:ffff:ffff:ffff:ffff:ffff:ffff:ffff')
hostmask(inet '10.1.2.0/25')
text(inet '10.1.2.3')
text(inet '10.1.2.3/8')
text(inet '192.168.1.5/24')
text(inet '0.0.0.0/0')
text(inet '255.255.255.255')
text(inet '::1')
text(inet '::')
text(inet '2001:db8::1/32')
text(inet 'fe80::1/64')
text(inet 'ffff:ffff:ffff:ffff:ffff:ffff:ffff:ffff')
text(inet '10.1.2.0/25')
~ inet '10.1.2.3'
~ inet '10.1.2.3/8'
~ inet '192.168.1.5/24'
~ inet '0.0.0.0/0'
~ inet '255.255.255.255'
~ inet '::1'
~ inet '::'
~ inet '2001:db8::1/32'
~ inet 'fe80::1/64'
~ inet 'ffff:ffff:ffff:ffff:ffff:ffff:ffff:ffff'
~ inet '10.1.2.0/25'
inet '10.1.2.3' << inet '10.1.0.0/16'
inet '10.1.0.0/16' << inet '10.1.0.0/16'
inet '10.1.0.0/16' << inet '10.2.0.0/16'
inet '10.0.0.0/8' << inet '10.2.0.0/16'
inet '::1' << inet '10.1.1.1'
inet '::1' << inet '::/0'
inet '10.1.2.3/16' << inet '10.1.9.9/16'
inet '10.1.2.3' <<= inet '10.1.0.0/16'
inet '10.1.0.0/16' <<= inet '10.1.0.0/16'
inet '10.1.0.0/16' <<= inet '10.2.0.0/16'
inet '10.0.0.0/8' <<= inet '10.2.0.0/16'
inet '::1' <<= inet '10.1.1.1'
inet '::1' <<= inet '::/0'
inet '10.1.2.3/16' <<= inet '10.1.9.9/16'
inet '10.1.2.3' >> inet '10.1.0.0/16'
inet '10.1.0.0/16' >> inet '10.1.0.0/16'
inet '10.1.0.0/16' >> inet '10.2.0.0/16'
inet '10.0.0.0/8' >> inet '10.2.0.0/16'
inet '::1' >> inet '10.1.1.1'
inet '::1' >> inet '::/0'
inet '10.1.2.3/16' >> inet '10.1.9.9/16'
inet '10.1.2.3' >>= inet '10.1.0.0/16'
inet '10.1.0.0/16' >>= inet '10.1.0.0/16'
inet '10.1.0.0/16' >>= inet '10.2.0.0/16'
inet '10.0.0.0/8' >>= inet '10.2.0.0/16'
inet '::1' >>= inet '10.1.1.1'
inet '::1' >>= inet '::/0'
inet '10.1.2.3/16' >>= inet '10.1.9.9/16'
inet '10.1.2.3' && inet '10.1.0.0/16'
inet '10.1.0.0/16' && inet '10.1.0.0/16'
inet '10.1.0.0/16' && inet '10.2.0.0/16'
inet '10.0.0.0/8' && inet '10.2.0.0/16'
inet '::1' && inet '10.1.1.1'
inet '::1' && inet '::/0'
inet '10.1.2.3/16' && inet '10.1.9.9/16'
inet '10.1.2.3' < inet '10.1.0.0/16'
inet '10.1.0.0/16' < inet '10.1.0.0/16'
inet '10.1.0.0/16' < inet '10.2.0.0/16'
inet '10.0.0.0/8' < inet '10.2.0.0/16'
inet '::1' < inet '10.1.1.1'
inet '::1' < inet '::/0'
inet '10.1.2.3/16' < inet '10.1.9.9/16'
inet '10.1.2.3' = inet '10.1.0.0/16'
inet '10.1.0.0/16' = inet '10.1.0.0/16'
inet '10.1.0.0/16' = inet '10.2.0.0/16'
inet '10.0.0.0/8' = inet '10.2.0.0/16'
inet '::1' = inet '10.1.1.1'
inet '::1' = inet '::/0'
inet '10.1.2.3/16' = inet '10.1.9.9/16'
inet '10.1.2.3' > inet '10.1.0.0/16'
inet '10.1.0.0/16' > inet '10.1.0.0/16'
inet '10.1.0.0/16' > inet '10.2.0.0/16'
inet '10.0.0.0/8' > inet '10.2.0.0/16'
inet '::1' > inet '10.1.1.1'
inet '::1' > inet '::/0'
inet '10.1.2.3/16' > inet '10.1.9.9/16'
inet '10.1.2.3' - inet '10.1.0.0/16'
inet '10.1.0.0/16' - inet '10.1.0.0/16'
inet '10.1.0.0/16' - inet '10.2.0.0/16'
inet '10.0.0.0/8' - inet '10.2.0.0/16'
inet '::1' - inet '10.1.1.1'
inet '::1' - inet '::/0'
inet '10.1.2.3/16' - inet '10.1.9.9/16'
inet '10.1.2.3' & inet '10.1.0.0/16'
inet '10.1.0.0/16' & inet '10.1.0.0/16'
inet '10.1.0.0/16' & inet '10.2.0.0/16'
inet '10.0.0.0/8' & inet '10.2.0.0/16'
inet '::1' & inet '10.1.1.1'
inet '::1' & inet '::/0'
inet '10.1.2.3/16' & inet '10.1.9.9/16'
inet '10.1.2.3' | inet '10.1.0.0/16'
inet '10.1.0.0/16' | inet '10.1.0.0/16'
inet '10.1.0.0/16' | inet '10.2.0.0/16'
inet '10.0.0.0/8' | inet '10.2.0.0/16'
inet '::1' | inet '10.1.1.1'
inet '::1' | inet '::/0'
inet '10.1.2.3/16' | inet '10.1.9.9/16'
inet_merge('10.1.2.3', '10.1.0.0/16')
inet_same_family('10.1.2.3', '10.1.0.0/16')
inet_merge('10.1.0.0/16', '10.1.0.0/16')
inet_same_family('10.1.0.0/16', '10.1.0.0/16')
inet_merge('10.1.0.0/16', '10.2.0.0/16')
inet_same_family('10.1.0.0/16', '10.2.0.0/16')
inet_merge('10.0.0.0/8', '10.2.0.0/16')
inet_same_family('10.0.0.0/8', '10.2.0.0/16')
inet_merge('::1', '10.1.1.1')
inet_same_family('::1', '10.1.1.1')
inet_merge('::1', '::/0')
inet_same_family('::1', '::/0')
inet_merge('10.1.2.3/16', '10.1.9.9/16')
inet_same_family('10.1.2.3/16', '10.1.9.9/16')
inet '10.0.0.255' + 1
1 + inet '10.0.0.255/24'
inet '10.0.0.0' - 1
inet '255.255.255.255' + 1
inet '0.0.0.0' - 1
inet '::1' + 9223372036854775807
inet '::' - 1
inet '::ffff' - -1
inet 'ffff::' - inet '::'
set_masklen(inet '192.168.1.5/24', 16)
set_masklen(cidr '192.168.1.0/24', 16)
set_masklen(inet '1.1.1.1', 33)
set_masklen(inet '1.1.1.1/8', -1)
set_masklen(cidr '::1', -2)
'10.1.2.3/8'::inet::cidr
'10.0.0.0/8'::cidr::inet
'10.0.0.1'::inet::text
'10.0.0.0/8'::cidr::varchar
'10.0.0.1'::inet::varchar(5)
'10.0.0.1'::text::inet
cidr '10.0.0.0/8' = inet '10.0.0.0/8'
cidr '10.0.0.0/8' >> '10.1.1.1'
'10.1.1.1' << cidr '10.0.0.0/8'
array[inet '10.0.0.1', '::1']
'{10.0.0.1,::/0}'::cidr[]
min(x::inet) from (values ('10.0.0.2'),('10.0.0.1/8'),('::1')) v(x)
max(x::inet) from (values ('10.0.0.2'),('10.0.0.1/8'),('::1')) v(x)
array_agg(x::inet order by x::inet) from (values ('10.0.0.2'),('10.0.0.1/8'),('10.0.0.0/8'),('::1'),('10.0.0.0/7'),('9.0.0.0/30'),('10.0.0.0/9')) v(x)
inet '10.0.0.1' in ('10.0.0.1', '10.0.0.2')
inet '1.1.1.1' = 5
inet '1.1.1.1'::int
5::inet
to_json(inet '10.0.0.1/8')
coalesce(null, cidr '10.0.0.0/8', inet '1.1.1.1')
inet '10.0.0.1' between '10.0.0.0' and '10.0.0.9'
inet(cidr '10.0.0.0/8')
cidr(inet '10.0.0.1/8')
macaddr '08:00:2b:01:02:03'
macaddr8 '08:00:2b:01:02:03'
macaddr '08-00-2B-01-02-03'
macaddr8 '08-00-2B-01-02-03'
macaddr '08002b:010203'
macaddr8 '08002b:010203'
macaddr '08002b-010203'
macaddr8 '08002b-010203'
macaddr '0800.2b01.0203'
macaddr8 '0800.2b01.0203'
macaddr '0800-2b01-0203'
macaddr8 '0800-2b01-0203'
macaddr '08002b010203'
macaddr8 '08002b010203'
macaddr '8:0:2b:1:2:3'
macaddr8 '8:0:2b:1:2:3'
macaddr '08:00:2b:01:02:100'
macaddr8 '08:00:2b:01:02:100'
macaddr '08:00:2b:01:02'
macaddr8 '08:00:2b:01:02'
macaddr '08:00:2b:01:02:03:04'
macaddr8 '08:00:2b:01:02:03:04'
macaddr '08:00:2b:01-02:03'
macaddr8 '08:00:2b:01-02:03'
macaddr ' 08:00:2b:01:02:03 '
macaddr8 ' 08:00:2b:01:02:03 '
macaddr 'zz:00:2b:01:02:03'
macaddr8 'zz:00:2b:01:02:03'
macaddr ''
macaddr8 ''
macaddr '08002b01020'
macaddr8 '08002b01020'
macaddr '08:00:2b:ff:fe:01:02:03'
macaddr8 '08:00:2b:ff:fe:01:02:03'
macaddr '0800.2b01.0203.0405'
macaddr8 '0800.2b01.0203.0405'
macaddr '08002b0102030405'
macaddr8 '08002b0102030405'
macaddr '08002b:0102030405'
macaddr8 '08002b:0102030405'
macaddr '0800:2b01:0203:0405'
macaddr8 '0800:2b01:0203:0405'
macaddr '08002b01:02030405'
macaddr8 '08002b01:02030405'
macaddr '08:00:2b:01:02:03:'
macaddr8 '08:00:2b:01:02:03:'
macaddr '123 08:00:2b:01:02:03'
macaddr8 '123 08:00:2b:01:02:03'
macaddr '08:00:2b:01:02:03:04:05:06'
macaddr8 '08:00:2b:01:02:03:04:05:06'
macaddr '0800.2b01'
macaddr8 '0800.2b01'
macaddr '08002b01.0203'
macaddr8 '08002b01.0203'
trunc(macaddr '08:01:2b:01:02:03')
~(macaddr '08:01:2b:01:02:03')
macaddr '08:01:2b:01:02:03' & macaddr '09:00:ff:0f:f0:00'
macaddr '08:01:2b:01:02:03' | macaddr '09:00:ff:0f:f0:00'
macaddr '08:01:2b:01:02:03' < macaddr '09:00:ff:0f:f0:00'
macaddr '08:01:2b:01:02:03' = macaddr '09:00:ff:0f:f0:00'
macaddr '08:01:2b:01:02:03' >= macaddr '09:00:ff:0f:f0:00'
trunc(macaddr8 '08:01:2b:01:02:03')
~(macaddr8 '08:01:2b:01:02:03')
macaddr8 '08:01:2b:01:02:03' & macaddr8 '09:00:ff:0f:f0:00'
macaddr8 '08:01:2b:01:02:03' | macaddr8 '09:00:ff:0f:f0:00'
macaddr8 '08:01:2b:01:02:03' < macaddr8 '09:00:ff:0f:f0:00'
macaddr8 '08:01:2b:01:02:03' = macaddr8 '09:00:ff:0f:f0:00'
macaddr8 '08:01:2b:01:02:03' >= macaddr8 '09:00:ff:0f:f0:00'
macaddr8_set7bit('00:34:56:ab:cd:ef')
macaddr '08:01:2b:01:02:03'::macaddr8
macaddr8 '08:01:2b:ff:fe:01:02:03'::macaddr
macaddr8 '08:01:2b:01:02:03:04:05'::macaddr
macaddr '08:01:2b:01:02:03'::text
macaddr '08:01:2b:01:02:03' = macaddr8 '08:01:2b:01:02:03'
'{08:01:2b:01:02:03}'::macaddr[]
min(x::macaddr) from (values ('08:01:2b:01:02:03')) v(x)
