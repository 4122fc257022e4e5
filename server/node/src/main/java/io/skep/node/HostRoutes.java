package io.skep.node;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * Reads the IPv4 subnets that this host has routes to, so that managers can allocate overlay subnets that do not
 * overlap them, and its default gateways.
 */
final class HostRoutes {
    private static final Path TABLE = Path.of("/proc/net/route");
    private static final int ROUTES_MAX = 64;
    private static final int LINES_MAX = 10_000;

    /** Shorter prefixes are default routes, including the two halves that VPN clients add. */
    private static final int PREFIX_MIN = 8;

    private static final Pattern CONTAINER_LINK =
            Pattern.compile("skep.*|docker[0-9]+|docker_gwbridge|br-[0-9a-f]{12}|veth.*");

    private HostRoutes() {}

    static List<String> read() {
        try (Stream<String> lines = Files.lines(TABLE, StandardCharsets.ISO_8859_1)) {
            return parse(lines);
        } catch (IOException | UncheckedIOException _) {
            return List.of();
        }
    }

    /** Returns the default gateways of the main table, the preferred one first. Skep has its own in other tables. */
    static List<String> gateways() {
        try (Stream<String> lines = Files.lines(TABLE, StandardCharsets.ISO_8859_1)) {
            return lines.skip(1)
                    .limit(LINES_MAX)
                    .map(line -> line.split("\\s+", -1))
                    .filter(fields -> fields.length > 7 && prefix(fields[7]) == 0 && !fields[2].equals("00000000"))
                    .map(fields -> address(fields[2]))
                    .distinct()
                    .toList();
        } catch (IOException | UncheckedIOException _) {
            return List.of();
        }
    }

    /** Parses the main routing table, without the routes of container bridges. */
    static List<String> parse(Stream<String> lines) {
        return lines.skip(1)
                .limit(LINES_MAX)
                .map(line -> line.split("\\s+", -1))
                .filter(fields -> fields.length > 7
                        && !CONTAINER_LINK.matcher(fields[0]).matches()
                        && prefix(fields[7]) >= PREFIX_MIN)
                .map(fields -> address(fields[1]) + "/" + prefix(fields[7]))
                .distinct()
                .sorted()
                .limit(ROUTES_MAX)
                .toList();
    }

    private static int prefix(String mask) {
        return Integer.bitCount(Integer.parseUnsignedInt(mask, 16));
    }

    private static String address(String hex) {
        byte[] bytes = ByteBuffer.allocate(Integer.BYTES)
                .order(ByteOrder.nativeOrder())
                .putInt(Integer.parseUnsignedInt(hex, 16))
                .array();
        return (bytes[0] & 0xff) + "." + (bytes[1] & 0xff) + "." + (bytes[2] & 0xff) + "." + (bytes[3] & 0xff);
    }
}
