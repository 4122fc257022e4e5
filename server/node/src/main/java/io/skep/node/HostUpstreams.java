package io.skep.node;

import io.skep.common.network.Subnet;
import io.skep.linux.AtomicFiles;
import io.skep.network.NetworkFiles;
import io.skep.network.dns.UpstreamSources;
import java.io.IOException;
import java.net.InetAddress;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** This host's upstream servers for the LAN DNS. */
final class HostUpstreams implements UpstreamSources {
    private static final Logger LOG = LoggerFactory.getLogger(HostUpstreams.class);
    private static final int GATEWAYS_MAX = 2;

    private final List<InetAddress> setting;
    private final Path file;

    /** @param file stores the last usable servers, one per line */
    HostUpstreams(List<String> setting, Path file) {
        this.setting = setting.stream().map(Subnet::address).toList();
        this.file = file;
    }

    @Override
    public List<InetAddress> configured() {
        try {
            return Stream.concat(setting.stream(), NetworkFiles.hostDnsServers().stream())
                    .toList();
        } catch (IOException e) {
            LOG.debug("lan dns: failed to read the host's DNS servers: {}", e.getMessage());
            return setting;
        }
    }

    @Override
    public List<InetAddress> gateways() {
        return HostRoutes.gateways().stream()
                .limit(GATEWAYS_MAX)
                .map(Subnet::address)
                .toList();
    }

    @Override
    public List<InetAddress> lastUsable() {
        try {
            return Files.readAllLines(file).stream().map(InetAddress::ofLiteral).toList();
        } catch (NoSuchFileException _) {
            return List.of();
        } catch (IOException | IllegalArgumentException e) {
            LOG.warn("lan dns: ignoring the last usable upstream servers in {}: {}", file, e.getMessage());
            return List.of();
        }
    }

    @Override
    public void storeLastUsable(List<InetAddress> servers) {
        String text = servers.stream().map(InetAddress::getHostAddress).collect(Collectors.joining("\n", "", "\n"));
        try {
            AtomicFiles.write(file, text.getBytes(StandardCharsets.US_ASCII));
        } catch (IOException e) {
            LOG.warn("lan dns: failed to store the last usable upstream servers in {}: {}", file, e.getMessage());
        }
    }
}
