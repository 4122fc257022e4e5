package io.skep.provision.host;

import java.io.IOException;
import java.util.Collection;
import java.util.Set;
import java.util.stream.Collectors;

/**
 * The results of TCP connections from a host. A closed port responds too, so the peers need no daemon yet.
 *
 * @param unroutable the addresses to which the host has no route
 */
public record PeerResponses(Set<PeerPort> responding, Set<String> unroutable) {
    /** A TCP port of another host. */
    public record PeerPort(String address, int port) {
        String line() {
            return address + " " + port;
        }
    }

    /** Connects to all ports at once, and waits up to five seconds. */
    public static PeerResponses probe(LinuxHost host, Collection<PeerPort> ports) throws IOException {
        FactLines lines = new FactLines(host.run(LinuxScript.reach(ports)));
        return new PeerResponses(
                ports.stream()
                        .filter(port -> lines.all("responds").contains(port.line()))
                        .collect(Collectors.toSet()),
                Set.copyOf(lines.all("no-route")));
    }

    public boolean reaches(String address) {
        return responding.stream().anyMatch(port -> port.address().equals(address));
    }
}
