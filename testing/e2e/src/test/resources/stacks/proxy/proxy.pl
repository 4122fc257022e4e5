# Sends each request to the service whose label proxy.host is the name that was asked for. It asks the API which services
# there are, and again whenever the API tells of a change.
use strict;
use warnings;
use IO::Socket::INET;
use IO::Socket::UNIX;

$SIG{CHLD} = 'IGNORE';
$SIG{PIPE} = 'IGNORE';

sub api {
    my ($path) = @_;
    my $api = IO::Socket::UNIX->new(Peer => '/var/run/docker.sock') or return;
    $api->print("GET $path HTTP/1.0\r\n\r\n");
    return $api;
}

sub learn {
    my $api = api('/services?filters=%7B%22label%22%3A%5B%22proxy.host%22%5D%7D') or return;
    my $services = do { local $/; <$api> };
    open my $routes, '>', '/routes.new' or die $!;
    while ($services =~ /"Name":"([^"]+)","Labels":\{([^}]*"proxy\.host"[^}]*)\}/g) {
        my ($service, $labels) = ($1, $2);
        my ($host) = $labels =~ /"proxy\.host":"([^"]+)"/;
        my ($port) = $labels =~ /"proxy\.port":"([^"]+)"/;
        print $routes "$host $service ", $port // 80, "\n";
    }
    close $routes;
    rename '/routes.new', '/routes';
}

sub watch {
    while (1) {
        my $events = api('/events?filters=%7B%22type%22%3A%5B%22service%22%5D%7D');
        learn();
        while ($events && $events->sysread(my $event, 65536)) { learn() }
        sleep 1;
    }
}

sub route {
    my ($host) = @_;
    open my $routes, '<', '/routes' or return;
    while (<$routes>) {
        my ($name, $service, $port) = split;
        return "$service:$port" if $name eq $host;
    }
    return;
}

sub serve {
    my ($client) = @_;
    my $request = '';
    while (my $line = <$client>) {
        last if $line =~ /^\r?\n$/;
        $request .= $line unless $line =~ /^Connection:/i;
    }
    my ($host) = $request =~ /^Host: *([^:\s]+)/mi;
    my $service = route($host // '') or return $client->print("HTTP/1.0 404 Not Found\r\n\r\n");
    my $server = IO::Socket::INET->new(PeerAddr => $service, Timeout => 5)
        or return $client->print("HTTP/1.0 502 Bad Gateway\r\n\r\n");
    $server->print($request, 'X-Forwarded-For: ', $client->peerhost, "\r\nConnection: close\r\n\r\n");
    while ($server->sysread(my $answer, 65536)) { $client->print($answer) }
}

fork // die $! or watch();
my $listener = IO::Socket::INET->new(LocalPort => 80, Listen => 64, ReuseAddr => 1) or die $!;
while (1) {
    my $client = $listener->accept or next;
    next if fork;
    serve($client);
    exit;
}
