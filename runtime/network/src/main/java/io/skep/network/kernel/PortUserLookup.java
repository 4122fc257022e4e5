package io.skep.network.kernel;

import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.Set;

/** Finds the process that has bound a host port, for error messages. */
public final class PortUserLookup {
    private static final Path PROCESSES = Path.of("/proc");
    private static final int LOCAL_ADDRESS = 1;
    private static final int INODE = 9;

    /** The prefix of an IPv4-mapped IPv6 address in /proc/net. */
    private static final String IN_IPV6 = "0000000000000000FFFF0000";

    /** The result for a port that this process has bound. */
    static final String OWN = "a container or service on this node that publishes it";

    private PortUserLookup() {}

    /**
     * Returns the name and id of the process, if it can be found.
     *
     * @param protocol {@code tcp} or {@code udp}
     */
    public static Optional<String> find(String protocol, InetSocketAddress wanted) throws IOException {
        Set<String> sockets = new HashSet<>();
        for (String table : List.of(protocol, protocol + "6")) {
            Path file = PROCESSES.resolve("thread-self/net").resolve(table);
            for (String line : Files.exists(file) ? Files.readAllLines(file) : List.<String>of()) {
                String[] words = line.strip().split("\\s+", -1);
                if (words.length > INODE && conflictsWith(words[LOCAL_ADDRESS], wanted)) {
                    sockets.add("socket:[" + words[INODE] + "]");
                }
            }
        }
        if (sockets.isEmpty()) {
            return Optional.empty();
        }
        try (DirectoryStream<Path> processes = Files.newDirectoryStream(PROCESSES, "[0-9]*")) {
            for (Path process : processes) {
                if (has(process, sockets)) {
                    return Optional.of(describe(process));
                }
            }
        }
        return Optional.empty();
    }

    /** Whether a socket's local address, in /proc/net format, conflicts with the requested one. */
    static boolean conflictsWith(String local, InetSocketAddress wanted) {
        int colon = local.indexOf(':');
        if (colon < 0 || !local.substring(colon + 1).equals("%04X".formatted(wanted.getPort()))) {
            return false;
        }
        String address = local.substring(0, colon);
        String own = hexadecimal(wanted.getAddress().getAddress());
        return wanted.getAddress().isAnyLocalAddress()
                || address.matches("0+")
                || address.equals(own)
                || address.equals(IN_IPV6 + own);
    }

    /** Formats an address as in /proc/net on a little-endian host: each four-byte word is reversed. */
    private static String hexadecimal(byte[] address) {
        StringBuilder text = new StringBuilder();
        for (int word = 0; word < address.length; word += 4) {
            for (int i = 3; i >= 0; i--) {
                text.append("%02X".formatted(address[word + i]));
            }
        }
        return text.toString().toUpperCase(Locale.ROOT);
    }

    private static boolean has(Path process, Set<String> sockets) {
        try (DirectoryStream<Path> descriptors = Files.newDirectoryStream(process.resolve("fd"))) {
            for (Path descriptor : descriptors) {
                if (sockets.contains(Files.readSymbolicLink(descriptor).toString())) {
                    return true;
                }
            }
        } catch (IOException | java.nio.file.DirectoryIteratorException e) {
            // The process has exited, has closed the descriptor, or belongs to another user.
        }
        return false;
    }

    private static String describe(Path process) throws IOException {
        long id = Long.parseLong(process.getFileName().toString());
        return id == ProcessHandle.current().pid()
                ? OWN
                : KernelFiles.read(process.resolve("comm")) + " (process " + id + ")";
    }
}
