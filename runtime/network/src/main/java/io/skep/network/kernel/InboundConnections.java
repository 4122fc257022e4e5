package io.skep.network.kernel;

import io.skep.linux.LinuxSockets;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.atomic.AtomicBoolean;

/** Detects open TCP connections to the listening sockets of a network namespace. */
public final class InboundConnections {
    private static final List<Path> TABLES =
            List.of(Path.of("/proc/thread-self/net/tcp"), Path.of("/proc/thread-self/net/tcp6"));
    private static final int LISTEN = 10;

    /**
     * ESTABLISHED, SYN_RECV, FIN_WAIT1, CLOSE_WAIT, LAST_ACK and CLOSING. In the other TCP states, both sides have
     * received all data sent.
     */
    private static final Set<Integer> OPEN = Set.of(1, 3, 4, 8, 9, 11);

    private InboundConnections() {}

    /** Whether any inbound connection can still carry data. */
    public static boolean areOpen(NetworkNamespace namespace) throws IOException {
        return areOpen(namespace.run(() -> {
            List<String> lines = new ArrayList<>();
            for (Path table : TABLES) {
                if (Files.exists(table)) {
                    lines.addAll(Files.readAllLines(table));
                }
            }
            return lines;
        }));
    }

    /** @param lines such as {@code 0: 00000000:0050 00000000:0000 0A ...} */
    static boolean areOpen(List<String> lines) {
        Set<String> served = new HashSet<>();
        Set<String> open = new HashSet<>();
        for (String line : lines) {
            String[] fields = line.strip().split("\\s+", 5);
            int colon = fields.length < 5 ? -1 : fields[1].indexOf(':');
            if (colon < 0 || !fields[0].endsWith(":")) {
                continue;
            }
            String port = fields[1].substring(colon);
            int state = Integer.parseInt(fields[3], 16);
            if (state == LISTEN) {
                served.add(port);
            } else if (OPEN.contains(state)) {
                open.add(port);
            }
        }
        open.retainAll(served);
        return !open.isEmpty();
    }

    /**
     * Whether a request may still be on its way. A client whose handshake has lost a packet takes the round trip for a
     * second or more, and so waits three seconds or more before it repeats a request that is lost too.
     */
    public static boolean expectDelayedRequest(NetworkNamespace namespace) throws IOException {
        AtomicBoolean found = new AtomicBoolean();
        try (Netlink diagnostics = namespace.run(Netlink::openForSocketDiagnostics)) {
            for (int family : new int[] {LinuxSockets.AF_INET, LinuxSockets.AF_INET6}) {
                diagnostics.exchange(
                        NamespaceProbe.request(
                                family,
                                NamespaceProbe.TCP,
                                1 << ServerConnection.ESTABLISHED,
                                1 << (ServerConnection.TCP_INFO - 1)),
                        NamespaceProbe.BY_FAMILY,
                        each -> found.compareAndSet(false, ServerConnection.isSilentAfterLoss(each)));
            }
        }
        return found.get();
    }
}
