package io.skep.proxy;

import io.skep.common.network.Subnet;
import io.skep.linux.HostCertificates;
import io.skep.wire.BackendTls;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Set;

/**
 * The facts about this host that HAProxy's configuration depends on.
 *
 * @param hasUser whether the user {@code haproxy} exists, which distributions' packages create
 * @param publicCas the distribution's bundle of CA certificates
 * @param unusableTls the settings that its HAProxy cannot load
 */
record ProxyHost(
        boolean hasUser, boolean hasIpv6, List<Subnet> lanSubnets, String publicCas, Set<BackendTls> unusableTls) {

    ProxyHost withUnusableTls(Set<BackendTls> settings) {
        return new ProxyHost(hasUser, hasIpv6, lanSubnets, publicCas, settings);
    }

    static ProxyHost read(List<Subnet> lanSubnets) throws IOException {
        return new ProxyHost(
                Files.readAllLines(Path.of("/etc/passwd"), StandardCharsets.ISO_8859_1).stream()
                        .anyMatch(line -> line.startsWith("haproxy:")),
                Files.exists(Path.of("/proc/net/if_inet6")),
                lanSubnets,
                HostCertificates.BUNDLES.stream()
                        .filter(file -> Files.exists(Path.of(file)))
                        .findFirst()
                        .orElse(HostCertificates.BUNDLES.getFirst()),
                Set.of());
    }
}
