# Listens on an address after some seconds. For two more seconds its HTTP status is 503.
use strict;
use IO::Socket::INET;

my ($address, $delay) = @ARGV;
$| = 1;
sleep $delay;
my $listener = IO::Socket::INET->new(LocalAddr => $address, Listen => 8, ReuseAddr => 1) or die "ERROR: $!";
my $warm = time + 2;
print "now listening\n";
while (my $client = $listener->accept) {
    my $request = <$client> or next;
    while (<$client>) { last if /^\r?$/ }
    my $status = $request !~ m{^GET /health\b} ? 404 : time < $warm ? 503 : 200;
    print "served $status\n";
    print $client "HTTP/1.0 $status -\r\n\r\nbody of $status\n";
}
