package io.skep.proxy;

import io.skep.common.Subnet;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;

/**
 * The facts about this host that HAProxy's configuration depends on.
 *
 * @param hasUser whether the user {@code haproxy} exists, which distributions' packages create
 */
record ProxyHost(boolean hasUser, boolean hasIpv6, List<Subnet> lanSubnets) {
    static ProxyHost read(List<Subnet> lanSubnets) throws IOException {
        return new ProxyHost(
                Files.readAllLines(Path.of("/etc/passwd"), StandardCharsets.ISO_8859_1).stream()
                        .anyMatch(line -> line.startsWith("haproxy:")),
                Files.exists(Path.of("/proc/net/if_inet6")),
                lanSubnets);
    }
}
