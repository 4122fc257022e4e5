package io.skep.node;

import io.skep.agent.ca.Enrolment;
import io.skep.certs.tls.TlsIdentity;
import io.skep.node.SwarmAddresses.HostPort;
import io.skep.wire.Peer;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.UnknownHostException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.List;
import java.util.function.Consumer;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Searches for managers whose addresses have changed. A host name is only a hint: the manager is identified by its
 * certificate.
 */
final class ManagerFinder {
    private static final Logger LOG = LoggerFactory.getLogger(ManagerFinder.class);
    private static final Pattern NAME = Pattern.compile("([A-Za-z0-9][A-Za-z0-9._-]{0,252}):([0-9]{1,5})");
    private static final int ADDRESSES_PER_NAME_MAX = 4;

    private final ManagerProbe probe;

    ManagerFinder(TlsIdentity identity) {
        this.probe = new ManagerProbe(identity);
    }

    /** Whether a text from a manager is a HOSTNAME:PORT that can be looked up. */
    static boolean isName(String text) {
        return NAME.matcher(text).matches();
    }

    /**
     * Probes all candidates in parallel, and returns when each has responded or timed out.
     *
     * @param addresses host:port, reported unchanged
     * @param names HOSTNAME:PORT, reported by the IP address that responds; also tried under {@code .local} (mDNS)
     * @param found called on any thread
     */
    void search(Collection<String> addresses, Collection<String> names, Consumer<Peer> found)
            throws InterruptedException {
        List<Runnable> tries = new ArrayList<>();
        addresses.forEach(address -> tries.add(() -> tryAddress(address, found)));
        for (String name : names) {
            Matcher parts = NAME.matcher(name);
            if (parts.matches()) {
                String host = parts.group(1);
                int port = Integer.parseInt(parts.group(2));
                tries.add(() -> tryName(host, port, found));
                if (!host.contains(".")) {
                    tries.add(() -> tryName(host + ".local", port, found));
                }
            }
        }
        // Platform threads: a DNS lookup would hold the carrier of a virtual one for as long as it takes.
        List<Thread> threads = tries.stream()
                .map(Thread.ofPlatform().daemon().name("find-manager")::start)
                .toList();
        for (Thread thread : threads) {
            thread.join();
        }
    }

    private void tryName(String host, int port, Consumer<Peer> found) {
        try {
            Arrays.stream(InetAddress.getAllByName(host))
                    .filter(address -> !address.isLoopbackAddress() && !address.isLinkLocalAddress())
                    .limit(ADDRESSES_PER_NAME_MAX)
                    .forEach(address -> tryAddress(new HostPort(address, port).toString(), found));
        } catch (UnknownHostException e) {
            LOG.debug("failed to resolve manager {}: {}", host, e.getMessage());
        }
    }

    private void tryAddress(String address, Consumer<Peer> found) {
        try {
            InetSocketAddress target = Enrolment.parseAddress(address);
            found.accept(Peer.newBuilder()
                    .setNodeId(probe.nodeId(target))
                    .setAddr(address)
                    .build());
        } catch (IOException | IllegalArgumentException e) {
            LOG.debug("no manager at {}: {}", address, e.getMessage());
        }
    }
}
