package io.skep.network.kernel;

import io.skep.common.network.Subnet;
import io.skep.linux.LinuxException;
import io.skep.linux.LinuxFiles;
import io.skep.linux.LinuxSockets;
import java.io.Closeable;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/**
 * Reserves the host ports that containers publish. The engine binds a socket to each, so that no other process can take
 * the port, and so that it never takes over a port that is in use.
 *
 * <p>Thread-safe.
 */
public final class PortReservations {
    private static final Path EPHEMERAL = Path.of("/proc/sys/net/ipv4/ip_local_port_range");
    private static final int DNS_PORT = 53;
    private static final int EPHEMERAL_FIRST = 49153;
    private static final int EPHEMERAL_LAST = 65535;

    private final NetworkNamespace host;
    private final List<Reservation> reservations = new ArrayList<>();
    private int next;

    public PortReservations(NetworkNamespace host) {
        this.host = host;
    }

    /**
     * A port that is reserved until it is closed. Connections are refused until it is forwarded: an earlier connection
     * would hang, because the kernel decides on NAT at the first packet.
     */
    public final class Reservation implements Closeable {
        private final String protocol;
        private final InetSocketAddress address;
        private int descriptor;
        private boolean listens;

        private Reservation(String protocol, InetSocketAddress address, int descriptor) {
            this.protocol = protocol;
            this.address = address;
            this.descriptor = descriptor;
        }

        public String protocol() {
            return protocol;
        }

        public InetSocketAddress address() {
            return address;
        }

        /** Called once the port is forwarded, so that tools such as ss show it as listening. */
        public void listen() throws IOException {
            synchronized (reservations) {
                if (!listens && descriptor >= 0 && !protocol.equals("udp")) {
                    LinuxSockets.listen(descriptor);
                    listens = true;
                }
            }
        }

        /** Transfers ownership of an IPv6 socket to a relay, whose clients {@link RelayFilter} then filters. */
        public int transferSocket() throws IOException {
            synchronized (reservations) {
                LinuxSockets.setTransparent(descriptor);
                listen();
                int given = descriptor;
                descriptor = -1;
                return given;
            }
        }

        @Override
        public void close() throws IOException {
            synchronized (reservations) {
                reservations.remove(this);
                if (descriptor >= 0) {
                    int closing = descriptor;
                    descriptor = -1;
                    LinuxFiles.close(closing);
                }
            }
        }
    }

    /** The port is already in use. */
    public static final class PortInUseException extends IOException {
        private final boolean byEngine;

        private PortInUseException(String message, boolean byEngine) {
            super(message);
            this.byEngine = byEngine;
        }

        /** Whether another container of this engine has it. */
        public boolean byEngine() {
            return byEngine;
        }
    }

    /** Whether the kernel supports SCTP sockets, which few do. */
    public static boolean hasSctp() throws IOException {
        try {
            LinuxFiles.close(
                    LinuxSockets.socket(LinuxSockets.AF_INET, LinuxSockets.SOCK_STREAM, LinuxSockets.IPPROTO_SCTP));
            return true;
        } catch (LinuxException e) {
            if (isUnknown(e)) {
                return false;
            }
            throw e;
        }
    }

    private static boolean isUnknown(LinuxException e) {
        return e.errno() == LinuxException.EPROTONOSUPPORT || e.errno() == LinuxException.ESOCKTNOSUPPORT;
    }

    /**
     * Reserves the first port of a range that is free on all these addresses.
     *
     * @param first 0 for any free port
     */
    public List<Reservation> reserve(String protocol, List<InetAddress> addresses, int first, int last)
            throws IOException {
        if (first != 0) {
            PortInUseException failure = null;
            for (int port = first; port <= last; port++) {
                try {
                    return reserveAll(protocol, addresses, port);
                } catch (PortInUseException e) {
                    failure = failure == null ? e : failure;
                }
            }
            if (failure == null) {
                throw new IOException("empty port range " + first + "-" + last);
            }
            throw failure.byEngine()
                    ? failure
                    : new PortInUseException(failure.getMessage() + holder(protocol, addresses, first), false);
        }
        int[] range = host.run(PortReservations::ephemeral);
        int count = range[1] - range[0] + 1;
        for (int tried = 0; tried < count; tried++) {
            int port;
            synchronized (reservations) {
                port = range[0] + Math.floorMod(next++, count);
            }
            try {
                return reserveAll(protocol, addresses, port);
            } catch (PortInUseException e) {
                // Try the next port.
            }
        }
        throw new PortInUseException("all ports from " + range[0] + " to " + range[1] + " are in use", true);
    }

    /**
     * Whether a port can be reserved now. Unlike a failed {@link #reserve}, this does not look up the process that uses
     * it.
     */
    public boolean isFree(String protocol, InetSocketAddress address) {
        try {
            reserve(protocol, address).close();
            return true;
        } catch (IOException e) {
            return false;
        }
    }

    /** Returns the process that uses a port, as the suffix of an error message. */
    private String holder(String protocol, List<InetAddress> addresses, int port) throws IOException {
        for (InetAddress address : addresses) {
            Optional<String> holder =
                    host.run(() -> PortUserLookup.find(protocol, new InetSocketAddress(address, port)));
            if (holder.isPresent()) {
                String own = port == DNS_PORT ? "skepd's LAN DNS server (lan-domain), or " : "";
                return " by " + (holder.get().equals(PortUserLookup.OWN) ? own : "") + holder.get();
            }
        }
        return "";
    }

    private static int[] ephemeral() throws IOException {
        if (Files.exists(EPHEMERAL)) {
            String[] words = KernelFiles.read(EPHEMERAL).split("\\s+", -1);
            return new int[] {Integer.parseInt(words[0]), Integer.parseInt(words[1])};
        }
        return new int[] {EPHEMERAL_FIRST, EPHEMERAL_LAST};
    }

    private List<Reservation> reserveAll(String protocol, List<InetAddress> addresses, int port) throws IOException {
        List<Reservation> all = new ArrayList<>();
        boolean done = false;
        try {
            for (InetAddress address : addresses) {
                all.add(reserve(protocol, new InetSocketAddress(address, port)));
            }
            done = true;
            return all;
        } finally {
            if (!done) {
                for (Reservation each : all) {
                    each.close();
                }
            }
        }
    }

    private Reservation reserve(String protocol, InetSocketAddress address) throws IOException {
        synchronized (reservations) {
            for (Reservation other : reservations) {
                if (other.protocol.equals(protocol) && overlap(other.address, address)) {
                    throw new PortInUseException(
                            "Bind for " + text(address) + " failed: port is already allocated", true);
                }
            }
            int descriptor;
            try {
                descriptor = host.run(() -> switch (protocol) {
                    case "tcp" -> LinuxSockets.boundSocket(address, LinuxSockets.SOCK_STREAM, 0);
                    case "udp" -> LinuxSockets.boundSocket(address, LinuxSockets.SOCK_DGRAM, 0);
                    default -> LinuxSockets.boundSocket(address, LinuxSockets.SOCK_STREAM, LinuxSockets.IPPROTO_SCTP);
                });
            } catch (LinuxException e) {
                switch (e.errno()) {
                    case LinuxException.EADDRINUSE ->
                        throw new PortInUseException(
                                "failed to bind host port " + text(address) + "/" + protocol
                                        + ": address already in use",
                                false);
                    case LinuxException.EADDRNOTAVAIL ->
                        throw new IOException("failed to bind host port " + text(address) + "/" + protocol
                                + ": cannot assign requested address");
                    case LinuxException.EPROTONOSUPPORT, LinuxException.ESOCKTNOSUPPORT -> {
                        if (!protocol.equals("sctp")) {
                            throw e;
                        }
                        // The kernel has no SCTP sockets, so no host process can take the port.
                        descriptor = -1;
                    }
                    default -> throw e;
                }
            }
            Reservation made = new Reservation(protocol, address, descriptor);
            reservations.add(made);
            return made;
        }
    }

    private static boolean overlap(InetSocketAddress one, InetSocketAddress other) {
        InetAddress first = one.getAddress();
        InetAddress second = other.getAddress();
        return one.getPort() == other.getPort()
                && first.getAddress().length == second.getAddress().length
                && (first.equals(second) || first.isAnyLocalAddress() || second.isAnyLocalAddress());
    }

    private static String text(InetSocketAddress address) {
        String ip = Subnet.text(address.getAddress());
        return (address.getAddress().getAddress().length == 4 ? ip : "[" + ip + "]") + ":" + address.getPort();
    }
}
