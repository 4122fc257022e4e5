package io.skep.api.auth;

import io.netty.channel.Channel;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HexFormat;
import java.util.List;
import java.util.Locale;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Finds the user who owns the client end of a loopback TCP connection, from {@code /proc/net/tcp}. */
final class LoopbackPeer {
    private static final Logger LOG = LoggerFactory.getLogger(LoopbackPeer.class);
    private static final List<Path> CONNECTIONS = List.of(Path.of("/proc/net/tcp"), Path.of("/proc/net/tcp6"));

    /** The prefix of an IPv4-mapped IPv6 address. */
    private static final String MAPPED = "0000000000000000FFFF0000";

    private static final int LOCAL = 1;
    private static final int REMOTE = 2;
    private static final int USER = 7;

    private LoopbackPeer() {}

    /** Returns whether the client socket belongs to root or to the daemon's user. */
    static boolean isRoot(Channel channel) {
        if (!(channel.remoteAddress() instanceof InetSocketAddress there)
                || !(channel.localAddress() instanceof InetSocketAddress here)) {
            return false;
        }
        for (Path connections : CONNECTIONS) {
            try (Stream<String> lines = Files.lines(connections)) {
                String user = user(lines, there, here);
                if (!user.isEmpty()) {
                    return user.equals("0")
                            || user.equals(Files.getAttribute(Path.of("/proc/self"), "unix:uid")
                                    .toString());
                }
            } catch (IOException e) {
                LOG.debug(
                        "registry: failed to read {} to find the owner of the connection from {}: {}",
                        connections,
                        there,
                        e.getMessage());
            }
        }
        return false;
    }

    /** Returns the UID that owns a connection, or an empty string if it is not listed. */
    static String user(Stream<String> lines, InetSocketAddress there, InetSocketAddress here) {
        String local = hexadecimal(there);
        String remote = hexadecimal(here);
        return lines.map(line -> line.strip().split("\\s+"))
                .filter(fields -> fields.length > USER
                        && fields[LOCAL].replace(MAPPED, "").equals(local)
                        && fields[REMOTE].replace(MAPPED, "").equals(remote))
                .map(fields -> fields[USER])
                .findFirst()
                .orElse("");
    }

    /** The kernel prints addresses in host byte order, which is little-endian. */
    private static String hexadecimal(InetSocketAddress address) {
        byte[] bytes = address.getAddress().getAddress();
        byte[] turned = new byte[bytes.length];
        for (int i = 0; i < bytes.length; i++) {
            turned[i] = bytes[bytes.length - 1 - i];
        }
        return HexFormat.of().withUpperCase().formatHex(turned)
                + String.format(Locale.ROOT, ":%04X", address.getPort());
    }
}
