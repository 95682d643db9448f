use strict;
use warnings;
use List::Util 'sum';
use Stock;

print sum(values %{ Stock::load($ARGV[0]) }), "\n";
