B'101'
b'101'
X'1F'
x'aB'
B''
B'102'
X'1G'
B'101'::bit(5)
B'10111'::bit(3)
B'101'::varbit(2)
B'101'::varbit(5)
'101'::bit
'101'::bit(3)
'b101'::bit(3)
'x1f'::bit(8)
'xyz'::bit(3)
'101'::varbit
'10101'::varbit(3)
bit '101'
bit(3) '101'
bit(4) '101'
bit varying(2) '101'
''::varbit
44::bit(10)
44::bit(3)
(-44)::bit(12)
-1::bigint::bit(70)
(-1)::bigint::bit(70)
5::bit
5::int8::bit(64)
B'101'::int
B'101'::int8
X'FFFFFFFF'::int
X'FFFFFFFFF'::int
X'FFFFFFFFFFFFFFFF'::int8
X'FFFFFFFFFFFFFFFFF'::int8
B'101'::text
B'101'::int2
'101'::varbit::int
B'101'::bit(0)
B'1'::bit(83886081)
B'101' & B'101'
B'101' | B'101'
B'101' # B'101'
B'101' || B'101'
B'101' < B'101'
B'101' = B'101'
B'101' >= B'101'
B'101' & B'110'
B'101' | B'110'
B'101' # B'110'
B'101' || B'110'
B'101' < B'110'
B'101' = B'110'
B'101' >= B'110'
B'101' & B'1'
B'101' | B'1'
B'101' # B'1'
B'101' || B'1'
B'101' < B'1'
B'101' = B'1'
B'101' >= B'1'
B'101' & B''
B'101' | B''
B'101' # B''
B'101' || B''
B'101' < B''
B'101' = B''
B'101' >= B''
B'101' & B'10101010101'
B'101' | B'10101010101'
B'101' # B'10101010101'
B'101' || B'10101010101'
B'101' < B'10101010101'
B'101' = B'10101010101'
B'101' >= B'10101010101'
B'101' & X'0F0F'
B'101' | X'0F0F'
B'101' # X'0F0F'
B'101' || X'0F0F'
B'101' < X'0F0F'
B'101' = X'0F0F'
B'101' >= X'0F0F'
B'101' << 0
B'101' >> 0
get_bit(B'101', 0)
set_bit(B'101', 0, 1)
substring(B'101', 0)
substring(B'101', 0, 0)
substring(B'101', 0, 2)
substring(B'101', 0, -1)
substring(B'101', 0, 2147483647)
overlay(B'101', B'011', 0)
overlay(B'101', B'011', 0, 2)
B'101' << 1
B'101' >> 1
get_bit(B'101', 1)
set_bit(B'101', 1, 1)
substring(B'101', 1)
substring(B'101', 1, 0)
substring(B'101', 1, 2)
substring(B'101', 1, -1)
substring(B'101', 1, 2147483647)
overlay(B'101', B'011', 1)
overlay(B'101', B'011', 1, 2)
B'101' << 2
B'101' >> 2
get_bit(B'101', 2)
set_bit(B'101', 2, 1)
substring(B'101', 2)
substring(B'101', 2, 0)
substring(B'101', 2, 2)
substring(B'101', 2, -1)
substring(B'101', 2, 2147483647)
overlay(B'101', B'011', 2)
overlay(B'101', B'011', 2, 2)
B'101' << 3
B'101' >> 3
get_bit(B'101', 3)
set_bit(B'101', 3, 1)
substring(B'101', 3)
substring(B'101', 3, 0)
substring(B'101', 3, 2)
substring(B'101', 3, -1)
substring(B'101', 3, 2147483647)
overlay(B'101', B'011', 3)
overlay(B'101', B'011', 3, 2)
B'101' << (-1)
B'101' >> (-1)
get_bit(B'101', -1)
set_bit(B'101', -1, 1)
substring(B'101', -1)
substring(B'101', -1, 0)
substring(B'101', -1, 2)
substring(B'101', -1, -1)
substring(B'101', -1, 2147483647)
overlay(B'101', B'011', -1)
overlay(B'101', B'011', -1, 2)
B'101' << 100
B'101' >> 100
get_bit(B'101', 100)
set_bit(B'101', 100, 1)
substring(B'101', 100)
substring(B'101', 100, 0)
substring(B'101', 100, 2)
substring(B'101', 100, -1)
substring(B'101', 100, 2147483647)
overlay(B'101', B'011', 100)
overlay(B'101', B'011', 100, 2)
B'101' << (-2147483648)
B'101' >> (-2147483648)
get_bit(B'101', -2147483648)
set_bit(B'101', -2147483648, 1)
substring(B'101', -2147483648)
substring(B'101', -2147483648, 0)
substring(B'101', -2147483648, 2)
substring(B'101', -2147483648, -1)
substring(B'101', -2147483648, 2147483647)
overlay(B'101', B'011', -2147483648)
overlay(B'101', B'011', -2147483648, 2)
B'101' << 2147483647
B'101' >> 2147483647
get_bit(B'101', 2147483647)
set_bit(B'101', 2147483647, 1)
substring(B'101', 2147483647)
substring(B'101', 2147483647, 0)
substring(B'101', 2147483647, 2)
substring(B'101', 2147483647, -1)
substring(B'101', 2147483647, 2147483647)
overlay(B'101', B'011', 2147483647)
overlay(B'101', B'011', 2147483647, 2)
~(B'101')
length(B'101')
bit_length(B'101')
octet_length(B'101')
bit_count(B'101')
position(B'101' in B'101')
position(B'110' in B'101')
position(B'1' in B'101')
position(B'' in B'101')
position(B'10101010101' in B'101')
position(X'0F0F' in B'101')
B'110' & B'101'
B'110' | B'101'
B'110' # B'101'
B'110' || B'101'
B'110' < B'101'
B'110' = B'101'
B'110' >= B'101'
B'110' & B'110'
B'110' | B'110'
B'110' # B'110'
B'110' || B'110'
B'110' < B'110'
B'110' = B'110'
B'110' >= B'110'
B'110' & B'1'
B'110' | B'1'
B'110' # B'1'
B'110' || B'1'
B'110' < B'1'
B'110' = B'1'
B'110' >= B'1'
B'110' & B''
B'110' | B''
B'110' # B''
B'110' || B''
B'110' < B''
B'110' = B''
B'110' >= B''
B'110' & B'10101010101'
B'110' | B'10101010101'
B'110' # B'10101010101'
B'110' || B'10101010101'
B'110' < B'10101010101'
B'110' = B'10101010101'
B'110' >= B'10101010101'
B'110' & X'0F0F'
B'110' | X'0F0F'
B'110' # X'0F0F'
B'110' || X'0F0F'
B'110' < X'0F0F'
B'110' = X'0F0F'
B'110' >= X'0F0F'
B'110' << 0
B'110' >> 0
get_bit(B'110', 0)
set_bit(B'110', 0, 1)
substring(B'110', 0)
substring(B'110', 0, 0)
substring(B'110', 0, 2)
substring(B'110', 0, -1)
substring(B'110', 0, 2147483647)
overlay(B'110', B'011', 0)
overlay(B'110', B'011', 0, 2)
B'110' << 1
B'110' >> 1
get_bit(B'110', 1)
set_bit(B'110', 1, 1)
substring(B'110', 1)
substring(B'110', 1, 0)
substring(B'110', 1, 2)
substring(B'110', 1, -1)
substring(B'110', 1, 2147483647)
overlay(B'110', B'011', 1)
overlay(B'110', B'011', 1, 2)
B'110' << 2
B'110' >> 2
get_bit(B'110', 2)
set_bit(B'110', 2, 1)
substring(B'110', 2)
substring(B'110', 2, 0)
substring(B'110', 2, 2)
substring(B'110', 2, -1)
substring(B'110', 2, 2147483647)
overlay(B'110', B'011', 2)
overlay(B'110', B'011', 2, 2)
B'110' << 3
B'110' >> 3
get_bit(B'110', 3)
set_bit(B'110', 3, 1)
substring(B'110', 3)
substring(B'110', 3, 0)
substring(B'110', 3, 2)
substring(B'110', 3, -1)
substring(B'110', 3, 2147483647)
overlay(B'110', B'011', 3)
overlay(B'110', B'011', 3, 2)
B'110' << (-1)
B'110' >> (-1)
get_bit(B'110', -1)
set_bit(B'110', -1, 1)
substring(B'110', -1)
substring(B'110', -1, 0)
substring(B'110', -1, 2)
substring(B'110', -1, -1)
substring(B'110', -1, 2147483647)
overlay(B'110', B'011', -1)
overlay(B'110', B'011', -1, 2)
B'110' << 100
B'110' >> 100
get_bit(B'110', 100)
set_bit(B'110', 100, 1)
substring(B'110', 100)
substring(B'110', 100, 0)
substring(B'110', 100, 2)
substring(B'110', 100, -1)
substring(B'110', 100, 2147483647)
overlay(B'110', B'011', 100)
overlay(B'110', B'011', 100, 2)
B'110' << (-2147483648)
B'110' >> (-2147483648)
get_bit(B'110', -2147483648)
set_bit(B'110', -2147483648, 1)
substring(B'110', -2147483648)
substring(B'110', -2147483648, 0)
substring(B'110', -2147483648, 2)
substring(B'110', -2147483648, -1)
substring(B'110', -2147483648, 2147483647)
overlay(B'110', B'011', -2147483648)
overlay(B'110', B'011', -2147483648, 2)
B'110' << 2147483647
B'110' >> 2147483647
get_bit(B'110', 2147483647)
set_bit(B'110', 2147483647, 1)
substring(B'110', 2147483647)
substring(B'110', 2147483647, 0)
substring(B'110', 2147483647, 2)
substring(B'110', 2147483647, -1)
substring(B'110', 2147483647, 2147483647)
overlay(B'110', B'011', 2147483647)
overlay(B'110', B'011', 2147483647, 2)
~(B'110')
length(B'110')
bit_length(B'110')
octet_length(B'110')
bit_count(B'110')
position(B'101' in B'110')
position(B'110' in B'110')
position(B'1' in B'110')
position(B'' in B'110')
position(B'10101010101' in B'110')
position(X'0F0F' in B'110')
B'1' & B'101'
B'1' | B'101'
B'1' # B'101'
B'1' || B'101'
B'1' < B'101'
B'1' = B'101'
B'1' >= B'101'
B'1' & B'110'
B'1' | B'110'
B'1' # B'110'
B'1' || B'110'
B'1' < B'110'
B'1' = B'110'
B'1' >= B'110'
B'1' & B'1'
B'1' | B'1'
B'1' # B'1'
B'1' || B'1'
B'1' < B'1'
B'1' = B'1'
B'1' >= B'1'
B'1' & B''
B'1' | B''
B'1' # B''
B'1' || B''
B'1' < B''
B'1' = B''
B'1' >= B''
B'1' & B'10101010101'
B'1' | B'10101010101'
B'1' # B'10101010101'
B'1' || B'10101010101'
B'1' < B'10101010101'
B'1' = B'10101010101'
B'1' >= B'10101010101'
B'1' & X'0F0F'
B'1' | X'0F0F'
B'1' # X'0F0F'
B'1' || X'0F0F'
B'1' < X'0F0F'
B'1' = X'0F0F'
B'1' >= X'0F0F'
B'1' << 0
B'1' >> 0
get_bit(B'1', 0)
set_bit(B'1', 0, 1)
substring(B'1', 0)
substring(B'1', 0, 0)
substring(B'1', 0, 2)
substring(B'1', 0, -1)
substring(B'1', 0, 2147483647)
overlay(B'1', B'011', 0)
overlay(B'1', B'011', 0, 2)
B'1' << 1
B'1' >> 1
get_bit(B'1', 1)
set_bit(B'1', 1, 1)
substring(B'1', 1)
substring(B'1', 1, 0)
substring(B'1', 1, 2)
substring(B'1', 1, -1)
substring(B'1', 1, 2147483647)
overlay(B'1', B'011', 1)
overlay(B'1', B'011', 1, 2)
B'1' << 2
B'1' >> 2
get_bit(B'1', 2)
set_bit(B'1', 2, 1)
substring(B'1', 2)
substring(B'1', 2, 0)
substring(B'1', 2, 2)
substring(B'1', 2, -1)
substring(B'1', 2, 2147483647)
overlay(B'1', B'011', 2)
overlay(B'1', B'011', 2, 2)
B'1' << 3
B'1' >> 3
get_bit(B'1', 3)
set_bit(B'1', 3, 1)
substring(B'1', 3)
substring(B'1', 3, 0)
substring(B'1', 3, 2)
substring(B'1', 3, -1)
substring(B'1', 3, 2147483647)
overlay(B'1', B'011', 3)
overlay(B'1', B'011', 3, 2)
B'1' << (-1)
B'1' >> (-1)
get_bit(B'1', -1)
set_bit(B'1', -1, 1)
substring(B'1', -1)
substring(B'1', -1, 0)
substring(B'1', -1, 2)
substring(B'1', -1, -1)
substring(B'1', -1, 2147483647)
overlay(B'1', B'011', -1)
overlay(B'1', B'011', -1, 2)
B'1' << 100
B'1' >> 100
get_bit(B'1', 100)
set_bit(B'1', 100, 1)
substring(B'1', 100)
substring(B'1', 100, 0)
substring(B'1', 100, 2)
substring(B'1', 100, -1)
substring(B'1', 100, 2147483647)
overlay(B'1', B'011', 100)
overlay(B'1', B'011', 100, 2)
B'1' << (-2147483648)
B'1' >> (-2147483648)
get_bit(B'1', -2147483648)
set_bit(B'1', -2147483648, 1)
substring(B'1', -2147483648)
substring(B'1', -2147483648, 0)
substring(B'1', -2147483648, 2)
substring(B'1', -2147483648, -1)
substring(B'1', -2147483648, 2147483647)
overlay(B'1', B'011', -2147483648)
overlay(B'1', B'011', -2147483648, 2)
B'1' << 2147483647
B'1' >> 2147483647
get_bit(B'1', 2147483647)
set_bit(B'1', 2147483647, 1)
substring(B'1', 2147483647)
substring(B'1', 2147483647, 0)
substring(B'1', 2147483647, 2)
substring(B'1', 2147483647, -1)
substring(B'1', 2147483647, 2147483647)
overlay(B'1', B'011', 2147483647)
overlay(B'1', B'011', 2147483647, 2)
~(B'1')
length(B'1')
bit_length(B'1')
octet_length(B'1')
bit_count(B'1')
position(B'101' in B'1')
position(B'110' in B'1')
position(B'1' in B'1')
position(B'' in B'1')
position(B'10101010101' in B'1')
position(X'0F0F' in B'1')
B'' & B'101'
B'' | B'101'
B'' # B'101'
B'' || B'101'
B'' < B'101'
B'' = B'101'
B'' >= B'101'
B'' & B'110'
B'' | B'110'
B'' # B'110'
B'' || B'110'
B'' < B'110'
B'' = B'110'
B'' >= B'110'
B'' & B'1'
B'' | B'1'
B'' # B'1'
B'' || B'1'
B'' < B'1'
B'' = B'1'
B'' >= B'1'
B'' & B''
B'' | B''
B'' # B''
B'' || B''
B'' < B''
B'' = B''
B'' >= B''
B'' & B'10101010101'
B'' | B'10101010101'
B'' # B'10101010101'
B'' || B'10101010101'
B'' < B'10101010101'
B'' = B'10101010101'
B'' >= B'10101010101'
B'' & X'0F0F'
B'' | X'0F0F'
B'' # X'0F0F'
B'' || X'0F0F'
B'' < X'0F0F'
B'' = X'0F0F'
B'' >= X'0F0F'
B'' << 0
B'' >> 0
get_bit(B'', 0)
set_bit(B'', 0, 1)
substring(B'', 0)
substring(B'', 0, 0)
substring(B'', 0, 2)
substring(B'', 0, -1)
substring(B'', 0, 2147483647)
overlay(B'', B'011', 0)
overlay(B'', B'011', 0, 2)
B'' << 1
B'' >> 1
get_bit(B'', 1)
set_bit(B'', 1, 1)
substring(B'', 1)
substring(B'', 1, 0)
substring(B'', 1, 2)
substring(B'', 1, -1)
substring(B'', 1, 2147483647)
overlay(B'', B'011', 1)
overlay(B'', B'011', 1, 2)
B'' << 2
B'' >> 2
get_bit(B'', 2)
set_bit(B'', 2, 1)
substring(B'', 2)
substring(B'', 2, 0)
substring(B'', 2, 2)
substring(B'', 2, -1)
substring(B'', 2, 2147483647)
overlay(B'', B'011', 2)
overlay(B'', B'011', 2, 2)
B'' << 3
B'' >> 3
get_bit(B'', 3)
set_bit(B'', 3, 1)
substring(B'', 3)
substring(B'', 3, 0)
substring(B'', 3, 2)
substring(B'', 3, -1)
substring(B'', 3, 2147483647)
overlay(B'', B'011', 3)
overlay(B'', B'011', 3, 2)
B'' << (-1)
B'' >> (-1)
get_bit(B'', -1)
set_bit(B'', -1, 1)
substring(B'', -1)
substring(B'', -1, 0)
substring(B'', -1, 2)
substring(B'', -1, -1)
substring(B'', -1, 2147483647)
overlay(B'', B'011', -1)
overlay(B'', B'011', -1, 2)
B'' << 100
B'' >> 100
get_bit(B'', 100)
set_bit(B'', 100, 1)
substring(B'', 100)
substring(B'', 100, 0)
substring(B'', 100, 2)
substring(B'', 100, -1)
substring(B'', 100, 2147483647)
overlay(B'', B'011', 100)
overlay(B'', B'011', 100, 2)
B'' << (-2147483648)
B'' >> (-2147483648)
get_bit(B'', -2147483648)
set_bit(B'', -2147483648, 1)
substring(B'', -2147483648)
substring(B'', -2147483648, 0)
substring(B'', -2147483648, 2)
substring(B'', -2147483648, -1)
substring(B'', -2147483648, 2147483647)
overlay(B'', B'011', -2147483648)
overlay(B'', B'011', -2147483648, 2)
B'' << 2147483647
B'' >> 2147483647
get_bit(B'', 2147483647)
set_bit(B'', 2147483647, 1)
substring(B'', 2147483647)
substring(B'', 2147483647, 0)
substring(B'', 2147483647, 2)
substring(B'', 2147483647, -1)
substring(B'', 2147483647, 2147483647)
overlay(B'', B'011', 2147483647)
overlay(B'', B'011', 2147483647, 2)
~(B'')
length(B'')
bit_length(B'')
octet_length(B'')
bit_count(B'')
position(B'101' in B'')
position(B'110' in B'')
position(B'1' in B'')
position(B'' in B'')
position(B'10101010101' in B'')
position(X'0F0F' in B'')
B'10101010101' & B'101'
B'10101010101' | B'101'
B'10101010101' # B'101'
B'10101010101' || B'101'
B'10101010101' < B'101'
B'10101010101' = B'101'
B'10101010101' >= B'101'
B'10101010101' & B'110'
B'10101010101' | B'110'
B'10101010101' # B'110'
B'10101010101' || B'110'
B'10101010101' < B'110'
B'10101010101' = B'110'
B'10101010101' >= B'110'
B'10101010101' & B'1'
B'10101010101' | B'1'
B'10101010101' # B'1'
B'10101010101' || B'1'
B'10101010101' < B'1'
B'10101010101' = B'1'
B'10101010101' >= B'1'
B'10101010101' & B''
B'10101010101' | B''
B'10101010101' # B''
B'10101010101' || B''
B'10101010101' < B''
B'10101010101' = B''
B'10101010101' >= B''
B'10101010101' & B'10101010101'
B'10101010101' | B'10101010101'
B'10101010101' # B'10101010101'
B'10101010101' || B'10101010101'
B'10101010101' < B'10101010101'
B'10101010101' = B'10101010101'
B'10101010101' >= B'10101010101'
B'10101010101' & X'0F0F'
B'10101010101' | X'0F0F'
B'10101010101' # X'0F0F'
B'10101010101' || X'0F0F'
B'10101010101' < X'0F0F'
B'10101010101' = X'0F0F'
B'10101010101' >= X'0F0F'
B'10101010101' << 0
B'10101010101' >> 0
get_bit(B'10101010101', 0)
set_bit(B'10101010101', 0, 1)
substring(B'10101010101', 0)
substring(B'10101010101', 0, 0)
substring(B'10101010101', 0, 2)
substring(B'10101010101', 0, -1)
substring(B'10101010101', 0, 2147483647)
overlay(B'10101010101', B'011', 0)
overlay(B'10101010101', B'011', 0, 2)
B'10101010101' << 1
B'10101010101' >> 1
get_bit(B'10101010101', 1)
set_bit(B'10101010101', 1, 1)
substring(B'10101010101', 1)
substring(B'10101010101', 1, 0)
substring(B'10101010101', 1, 2)
substring(B'10101010101', 1, -1)
substring(B'10101010101', 1, 2147483647)
overlay(B'10101010101', B'011', 1)
overlay(B'10101010101', B'011', 1, 2)
B'10101010101' << 2
B'10101010101' >> 2
get_bit(B'10101010101', 2)
set_bit(B'10101010101', 2, 1)
substring(B'10101010101', 2)
substring(B'10101010101', 2, 0)
substring(B'10101010101', 2, 2)
substring(B'10101010101', 2, -1)
substring(B'10101010101', 2, 2147483647)
overlay(B'10101010101', B'011', 2)
overlay(B'10101010101', B'011', 2, 2)
B'10101010101' << 3
B'10101010101' >> 3
get_bit(B'10101010101', 3)
set_bit(B'10101010101', 3, 1)
substring(B'10101010101', 3)
substring(B'10101010101', 3, 0)
substring(B'10101010101', 3, 2)
substring(B'10101010101', 3, -1)
substring(B'10101010101', 3, 2147483647)
overlay(B'10101010101', B'011', 3)
overlay(B'10101010101', B'011', 3, 2)
B'10101010101' << (-1)
B'10101010101' >> (-1)
get_bit(B'10101010101', -1)
set_bit(B'10101010101', -1, 1)
substring(B'10101010101', -1)
substring(B'10101010101', -1, 0)
substring(B'10101010101', -1, 2)
substring(B'10101010101', -1, -1)
substring(B'10101010101', -1, 2147483647)
overlay(B'10101010101', B'011', -1)
overlay(B'10101010101', B'011', -1, 2)
B'10101010101' << 100
B'10101010101' >> 100
get_bit(B'10101010101', 100)
set_bit(B'10101010101', 100, 1)
substring(B'10101010101', 100)
substring(B'10101010101', 100, 0)
substring(B'10101010101', 100, 2)
substring(B'10101010101', 100, -1)
substring(B'10101010101', 100, 2147483647)
overlay(B'10101010101', B'011', 100)
overlay(B'10101010101', B'011', 100, 2)
B'10101010101' << (-2147483648)
B'10101010101' >> (-2147483648)
get_bit(B'10101010101', -2147483648)
set_bit(B'10101010101', -2147483648, 1)
substring(B'10101010101', -2147483648)
substring(B'10101010101', -2147483648, 0)
substring(B'10101010101', -2147483648, 2)
substring(B'10101010101', -2147483648, -1)
substring(B'10101010101', -2147483648, 2147483647)
overlay(B'10101010101', B'011', -2147483648)
overlay(B'10101010101', B'011', -2147483648, 2)
B'10101010101' << 2147483647
B'10101010101' >> 2147483647
get_bit(B'10101010101', 2147483647)
set_bit(B'10101010101', 2147483647, 1)
substring(B'10101010101', 2147483647)
substring(B'10101010101', 2147483647, 0)
substring(B'10101010101', 2147483647, 2)
substring(B'10101010101', 2147483647, -1)
substring(B'10101010101', 2147483647, 2147483647)
overlay(B'10101010101', B'011', 2147483647)
overlay(B'10101010101', B'011', 2147483647, 2)
~(B'10101010101')
length(B'10101010101')
bit_length(B'10101010101')
octet_length(B'10101010101')
bit_count(B'10101010101')
position(B'101' in B'10101010101')
position(B'110' in B'10101010101')
position(B'1' in B'10101010101')
position(B'' in B'10101010101')
position(B'10101010101' in B'10101010101')
position(X'0F0F' in B'10101010101')
X'0F0F' & B'101'
X'0F0F' | B'101'
X'0F0F' # B'101'
X'0F0F' || B'101'
X'0F0F' < B'101'
X'0F0F' = B'101'
X'0F0F' >= B'101'
X'0F0F' & B'110'
X'0F0F' | B'110'
X'0F0F' # B'110'
X'0F0F' || B'110'
X'0F0F' < B'110'
X'0F0F' = B'110'
X'0F0F' >= B'110'
X'0F0F' & B'1'
X'0F0F' | B'1'
X'0F0F' # B'1'
X'0F0F' || B'1'
X'0F0F' < B'1'
X'0F0F' = B'1'
X'0F0F' >= B'1'
X'0F0F' & B''
X'0F0F' | B''
X'0F0F' # B''
X'0F0F' || B''
X'0F0F' < B''
X'0F0F' = B''
X'0F0F' >= B''
X'0F0F' & B'10101010101'
X'0F0F' | B'10101010101'
X'0F0F' # B'10101010101'
X'0F0F' || B'10101010101'
X'0F0F' < B'10101010101'
X'0F0F' = B'10101010101'
X'0F0F' >= B'10101010101'
X'0F0F' & X'0F0F'
X'0F0F' | X'0F0F'
X'0F0F' # X'0F0F'
X'0F0F' || X'0F0F'
X'0F0F' < X'0F0F'
X'0F0F' = X'0F0F'
X'0F0F' >= X'0F0F'
X'0F0F' << 0
X'0F0F' >> 0
get_bit(X'0F0F', 0)
set_bit(X'0F0F', 0, 1)
substring(X'0F0F', 0)
substring(X'0F0F', 0, 0)
substring(X'0F0F', 0, 2)
substring(X'0F0F', 0, -1)
substring(X'0F0F', 0, 2147483647)
overlay(X'0F0F', B'011', 0)
overlay(X'0F0F', B'011', 0, 2)
X'0F0F' << 1
X'0F0F' >> 1
get_bit(X'0F0F', 1)
set_bit(X'0F0F', 1, 1)
substring(X'0F0F', 1)
substring(X'0F0F', 1, 0)
substring(X'0F0F', 1, 2)
substring(X'0F0F', 1, -1)
substring(X'0F0F', 1, 2147483647)
overlay(X'0F0F', B'011', 1)
overlay(X'0F0F', B'011', 1, 2)
X'0F0F' << 2
X'0F0F' >> 2
get_bit(X'0F0F', 2)
set_bit(X'0F0F', 2, 1)
substring(X'0F0F', 2)
substring(X'0F0F', 2, 0)
substring(X'0F0F', 2, 2)
substring(X'0F0F', 2, -1)
substring(X'0F0F', 2, 2147483647)
overlay(X'0F0F', B'011', 2)
overlay(X'0F0F', B'011', 2, 2)
X'0F0F' << 3
X'0F0F' >> 3
get_bit(X'0F0F', 3)
set_bit(X'0F0F', 3, 1)
substring(X'0F0F', 3)
substring(X'0F0F', 3, 0)
substring(X'0F0F', 3, 2)
substring(X'0F0F', 3, -1)
substring(X'0F0F', 3, 2147483647)
overlay(X'0F0F', B'011', 3)
overlay(X'0F0F', B'011', 3, 2)
X'0F0F' << (-1)
X'0F0F' >> (-1)
get_bit(X'0F0F', -1)
set_bit(X'0F0F', -1, 1)
substring(X'0F0F', -1)
substring(X'0F0F', -1, 0)
substring(X'0F0F', -1, 2)
substring(X'0F0F', -1, -1)
substring(X'0F0F', -1, 2147483647)
overlay(X'0F0F', B'011', -1)
overlay(X'0F0F', B'011', -1, 2)
X'0F0F' << 100
X'0F0F' >> 100
get_bit(X'0F0F', 100)
set_bit(X'0F0F', 100, 1)
substring(X'0F0F', 100)
substring(X'0F0F', 100, 0)
substring(X'0F0F', 100, 2)
substring(X'0F0F', 100, -1)
substring(X'0F0F', 100, 2147483647)
overlay(X'0F0F', B'011', 100)
overlay(X'0F0F', B'011', 100, 2)
X'0F0F' << (-2147483648)
X'0F0F' >> (-2147483648)
get_bit(X'0F0F', -2147483648)
set_bit(X'0F0F', -2147483648, 1)
substring(X'0F0F', -2147483648)
substring(X'0F0F', -2147483648, 0)
substring(X'0F0F', -2147483648, 2)
substring(X'0F0F', -2147483648, -1)
substring(X'0F0F', -2147483648, 2147483647)
overlay(X'0F0F', B'011', -2147483648)
overlay(X'0F0F', B'011', -2147483648, 2)
X'0F0F' << 2147483647
X'0F0F' >> 2147483647
get_bit(X'0F0F', 2147483647)
set_bit(X'0F0F', 2147483647, 1)
substring(X'0F0F', 2147483647)
substring(X'0F0F', 2147483647, 0)
substring(X'0F0F', 2147483647, 2)
substring(X'0F0F', 2147483647, -1)
substring(X'0F0F', 2147483647, 2147483647)
overlay(X'0F0F', B'011', 2147483647)
overlay(X'0F0F', B'011', 2147483647, 2)
~(X'0F0F')
length(X'0F0F')
bit_length(X'0F0F')
octet_length(X'0F0F')
bit_count(X'0F0F')
position(B'101' in X'0F0F')
position(B'110' in X'0F0F')
position(B'1' in X'0F0F')
position(B'' in X'0F0F')
position(B'10101010101' in X'0F0F')
position(X'0F0F' in X'0F0F')
set_bit(B'101', 1, 2)
substring(B'110101' from 2 for 3)
substring(B'110101' from 3)
overlay(B'110101' placing B'00' from 2 for 3)
bit_and(x) from (values (B'101'),(B'110')) v(x)
bit_or(x) from (values (B'101'),(B'110')) v(x)
bit_xor(x) from (values (B'101'),(B'110')) v(x)
bit_and(x) from (values (B'101'),(B'10')) v(x)
max(x) from (values (B'101'),(B'110')) v(x)
array[B'1', B'01']
'{101,0}'::varbit[]
B'101' || '1'
B'101' = '101'
B'1' = 1
to_json(B'101')
greatest(B'101', B'11')
length(B'101'::varbit)
