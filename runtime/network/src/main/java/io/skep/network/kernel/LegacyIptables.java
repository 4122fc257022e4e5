package io.skep.network.kernel;

import io.skep.linux.LinuxFiles;
import io.skep.linux.LinuxSockets;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;

/**
 * The filter tables of iptables-legacy, which send no notifications, in the network namespace of the calling thread.
 */
public enum LegacyIptables {
    IPV4("iptables-legacy", "ip_tables_names", LinuxSockets.AF_INET, 0),
    IPV6("ip6tables-legacy", "ip6_tables_names", LinuxSockets.AF_INET6, 41);

    private static final byte[] FILTER = "filter".getBytes(StandardCharsets.US_ASCII);

    // Socket options and offsets in struct ipt_getinfo and ipt_get_entries (linux/netfilter_ipv4/ip_tables.h).
    private static final int GET_INFO = 64;
    private static final int GET_ENTRIES = 65;
    private static final int INFO_BYTES = 84;
    private static final int INFO_FORWARD_POLICY = 64;
    private static final int INFO_SIZE = 80;
    private static final int ENTRIES_SIZE = 32;
    private static final int ENTRIES_HEADER_BYTES = 40;

    /** Reading a larger table at each poll would cost too much; a change of only its policy goes unnoticed. */
    private static final int TABLE_BYTES_MAX = 1 << 18;

    private final String program;
    private final String names;
    private final int family;
    private final int level;

    LegacyIptables(String program, String names, int family, int level) {
        this.program = program;
        this.names = names;
        this.family = family;
        this.level = level;
    }

    String program() {
        return program;
    }

    /** Whether the table exists. Any other access would create it. */
    boolean isInUse() throws IOException {
        Path file = Path.of("/proc/thread-self/net", names);
        return Files.exists(file) && KernelFiles.read(file).contains("filter");
    }

    /** Returns a value that changes when rules are added or removed, or the FORWARD policy changes. */
    public static List<Integer> fingerprint() throws IOException {
        List<Integer> fingerprint = new ArrayList<>();
        for (LegacyIptables table : values()) {
            if (table.isInUse()) {
                table.addTo(fingerprint);
            }
        }
        return fingerprint;
    }

    private void addTo(List<Integer> fingerprint) throws IOException {
        int socket = LinuxSockets.socket(family, LinuxSockets.SOCK_RAW, LinuxSockets.IPPROTO_RAW);
        try {
            ByteBuffer info = get(socket, GET_INFO, request(INFO_BYTES));
            fingerprint.add(info.hashCode());
            int size = info.getInt(INFO_SIZE);
            if (size <= TABLE_BYTES_MAX) {
                ByteBuffer entries = get(
                        socket,
                        GET_ENTRIES,
                        request(ENTRIES_HEADER_BYTES + size).putInt(ENTRIES_SIZE, size));
                // The policy is an entry of fixed size that ends with its verdict.
                int verdict = this == IPV4 ? 144 : 200;
                fingerprint.add(entries.getInt(ENTRIES_HEADER_BYTES + info.getInt(INFO_FORWARD_POLICY) + verdict));
            }
        } catch (IndexOutOfBoundsException e) {
            throw new IOException("the filter table of " + program + " changed while it was read", e);
        } finally {
            LinuxFiles.close(socket);
        }
    }

    private static ByteBuffer request(int bytes) {
        return ByteBuffer.allocate(bytes).order(ByteOrder.nativeOrder()).put(0, FILTER);
    }

    private ByteBuffer get(int socket, int option, ByteBuffer request) throws IOException {
        byte[] bytes = new byte[request.capacity()];
        request.get(0, bytes);
        return ByteBuffer.wrap(LinuxSockets.option(socket, level, option, bytes))
                .order(ByteOrder.nativeOrder());
    }
}
