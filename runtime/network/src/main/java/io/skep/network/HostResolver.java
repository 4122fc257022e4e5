package io.skep.network;

import io.skep.common.text.TextDecoder;
import io.skep.network.NetworkFiles.ResolvConf;
import java.io.IOException;
import java.net.InetAddress;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The DNS configuration of the host. It is read at each use, as the C library does, because DHCP clients and VPNs
 * change it while containers run.
 *
 * @param file the host's resolv.conf
 * @param systemdFile lists the servers behind systemd-resolved's stub
 */
record HostResolver(Path file, Path systemdFile) {
    static final HostResolver SYSTEM =
            new HostResolver(Path.of("/etc/resolv.conf"), Path.of("/run/systemd/resolve/resolv.conf"));

    private static final Logger LOG = LoggerFactory.getLogger(HostResolver.class);
    private static final String SYSTEMD_STUB = "127.0.0.53";

    /**
     * Returns the configuration for clients in the host's network namespace. It keeps a local stub resolver, because
     * only the stub knows the split DNS setup.
     */
    ResolvConf local() throws IOException {
        ResolvConf host = read(file);
        return host.servers().isEmpty() ? behindStub(host) : host;
    }

    /**
     * For clients that cannot reach the host's loopback. They do not get the options of systemd-resolved's stub, whose
     * {@code trust-ad} is safe only with a local server.
     */
    ResolvConf uplink() throws IOException {
        ResolvConf host = read(file);
        if (host.servers().equals(List.of(SYSTEMD_STUB)) && Files.exists(systemdFile)) {
            return read(systemdFile);
        }
        return host.servers().stream().allMatch(NetworkFiles::isLoopback) ? behindStub(host) : host;
    }

    /** The servers of {@link #local}; none if the file cannot be read. */
    List<InetAddress> localServers() {
        try {
            return addresses(local().servers());
        } catch (IOException e) {
            LOG.debug("dns: failed to read {}: {}", file, e.getMessage());
            return List.of();
        }
    }

    /** Parses server addresses and skips invalid ones. */
    static List<InetAddress> addresses(List<String> servers) {
        List<InetAddress> addresses = new ArrayList<>();
        for (String server : servers) {
            try {
                addresses.add(InetAddress.ofLiteral(server));
            } catch (IllegalArgumentException e) {
                LOG.debug("dns: ignoring server {}: {}", server, e.getMessage());
            }
        }
        return addresses;
    }

    private ResolvConf behindStub(ResolvConf host) throws IOException {
        return Files.exists(systemdFile)
                ? new ResolvConf(read(systemdFile).servers(), host.search(), host.options())
                : host;
    }

    private static ResolvConf read(Path file) throws IOException {
        try {
            // Comments may be in any encoding.
            return ResolvConf.parse(
                    TextDecoder.searchable(Files.readAllBytes(file)).lines().toList());
        } catch (NoSuchFileException e) {
            return ResolvConf.parse(List.of());
        }
    }
}
