# A module of the user's library. It loads the decompressor only if a file needs it.
package Stock;

use strict;
use warnings;
use JSON::PP;

sub load {
    my ($path) = @_;

    my $file;
    if ($path =~ /\.gz$/) {
        require IO::Uncompress::Gunzip;
        $file = IO::Uncompress::Gunzip->new($path) or die "$path is not compressed\n";
    } else {
        open $file, '<', $path or die "$path: $!\n";
    }
    return decode_json(join '', <$file>);
}

1;
