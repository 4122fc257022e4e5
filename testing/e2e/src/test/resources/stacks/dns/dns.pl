# Answers questions for the addresses of names, which stand in a file: one "NAME ADDRESS" a line.
use strict;
use warnings;
use IO::Socket::INET;

my %addresses;
while (<>) {
    my ($name, $address) = split;
    $addresses{$name} = $address;
}
my $socket = IO::Socket::INET->new(LocalPort => 53, Proto => 'udp') or die $!;
while ($socket->recv(my $question, 512)) {
    my $name = '';
    my $at = 12;
    while (my $length = ord substr $question, $at, 1) {
        $name .= '.' if $name;
        $name .= lc substr $question, $at + 1, $length;
        $at += 1 + $length;
    }
    my ($id, $type) = (unpack('n', $question), unpack('n', substr $question, $at + 1));
    my $address = $addresses{$name};
    my $known = $address && $type == 1;
    my $answer = pack 'n6', $id, $address ? 0x8580 : 0x8583, 1, $known ? 1 : 0, 0, 0;
    $answer .= substr $question, 12, $at - 12 + 5;
    $answer .= pack 'n3 N n a4', 0xc00c, 1, 1, 60, 4, inet_aton($address) if $known;
    $socket->send($answer);
}
