package io.skep.network;

import io.skep.common.container.OciMount;
import io.skep.common.network.NetworkSettings;
import io.skep.common.network.Subnet;
import io.skep.common.text.TextDecoder;
import io.skep.engine.record.Config;
import io.skep.engine.record.ContainerRecord;
import io.skep.engine.record.HostConfig;
import io.skep.engine.record.SandboxEndpoint;
import io.skep.network.dns.EmbeddedDnsServer;
import io.skep.network.kernel.NetworkNamespace;
import java.io.IOException;
import java.net.InetAddress;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.function.Supplier;

/**
 * Writes a container's hosts, hostname and resolv.conf files, which are bind-mounted from its directory. They are
 * written in place, so that a running container sees changes.
 */
public final class NetworkFiles {
    /** The address of the embedded DNS server in the container's namespace. */
    static final String EMBEDDED_SERVER = "127.0.0.11";

    private static final String RESOLV_CONF = "resolv.conf";

    /** A copy of what Skep has written, which shows whether the container has edited its file. */
    private static final String RESOLV_CONF_WRITTEN = "resolv.conf.written";

    private static final String LABEL_SERVICE = "com.docker.swarm.service.name";
    private static final List<String> PUBLIC_SERVERS = List.of("8.8.8.8", "8.8.4.4");
    private static final String LOCAL = """
            127.0.0.1\tlocalhost
            ::1\tlocalhost ip6-localhost ip6-loopback
            fe00::\tip6-localnet
            ff00::\tip6-mcastprefix
            ff02::1\tip6-allnodes
            ff02::2\tip6-allrouters
            """;

    private final ContainerRecords containers;
    private final NetworkSettings settings;
    private final HostResolver hostResolver;

    public NetworkFiles(ContainerRecords containers, NetworkSettings settings) {
        this(containers, settings, HostResolver.SYSTEM);
    }

    NetworkFiles(ContainerRecords containers, NetworkSettings settings, HostResolver hostResolver) {
        this.hostResolver = hostResolver;
        this.containers = containers;
        this.settings = settings;
    }

    /** The contents of a resolv.conf file. */
    record ResolvConf(List<String> servers, List<String> search, List<String> options) {
        ResolvConf {
            servers = List.copyOf(servers);
            search = List.copyOf(search);
            options = List.copyOf(options);
        }

        static ResolvConf parse(List<String> lines) {
            List<String> servers = new ArrayList<>();
            List<String> search = new ArrayList<>();
            Set<String> options = new LinkedHashSet<>();
            for (String line : lines) {
                List<String> words = List.of(line.strip().split("\\s+", -1));
                if (words.size() < 2) {
                    continue;
                }
                switch (words.getFirst()) {
                    case "nameserver" -> servers.add(words.get(1));
                    case "search", "domain" -> search = words.subList(1, words.size());
                    case "options" -> options.addAll(words.subList(1, words.size()));
                    default -> {}
                }
            }
            return new ResolvConf(servers, search, List.copyOf(options));
        }

        String text() {
            StringBuilder text = new StringBuilder();
            servers.forEach(each -> text.append("nameserver ").append(each).append('\n'));
            if (!search.isEmpty()) {
                text.append("search ").append(String.join(" ", search)).append('\n');
            }
            if (!options.isEmpty()) {
                text.append("options ").append(String.join(" ", options)).append('\n');
            }
            return text.toString();
        }
    }

    static boolean isLoopback(String server) {
        try {
            int zone = server.indexOf('%');
            return Subnet.address(zone < 0 ? server : server.substring(0, zone)).isLoopbackAddress();
        } catch (IllegalArgumentException e) {
            return true;
        }
    }

    /** Returns the host's DNS servers, with a local stub resolver replaced by its upstream servers. */
    public static List<InetAddress> hostDnsServers() throws IOException {
        return HostResolver.addresses(HostResolver.SYSTEM.uplink().servers());
    }

    /**
     * Returns the servers that a container's embedded DNS server forwards to. Those given for the container are reached
     * from its namespace, all others from the host's.
     */
    Supplier<List<EmbeddedDnsServer.Upstream>> upstreams(
            List<String> given, NetworkNamespace container, NetworkNamespace host) {
        NetworkNamespace from = given.isEmpty() ? host : container;
        return () -> (given.isEmpty() ? defaultServers() : HostResolver.addresses(given))
                .stream()
                        .map(server -> new EmbeddedDnsServer.Upstream(server, from))
                        .toList();
    }

    /** Returns a container's DNS configuration: its own settings, else the engine's, else the host's. */
    ResolvConf resolver(HostConfig host) throws IOException {
        ResolvConf ofHost = switch (host.getNetworkMode()) {
            case "host" -> hostResolver.local();
            case "", "default", "none", LocalNetwork.BRIDGE -> hostResolver.uplink();
            default -> {
                // A user-defined network's embedded server forwards to the host's stub, so the stub's options apply.
                ResolvConf local = hostResolver.local();
                yield new ResolvConf(hostResolver.uplink().servers(), local.search(), local.options());
            }
        };
        List<String> servers = first(host.getDnsList(), settings.dns(), ofHost.servers());
        List<String> given = first(host.getDnsSearchList(), settings.dnsSearch(), List.of());
        // A single dot clears the search list.
        List<String> search = given.isEmpty() ? ofHost.search() : given.equals(List.of(".")) ? List.of() : given;
        List<String> options = first(host.getDnsOptionsList(), settings.dnsOptions(), ofHost.options());
        return new ResolvConf(servers, search, options);
    }

    private static List<String> first(List<String> ofContainer, List<String> ofEngine, List<String> host) {
        return !ofContainer.isEmpty() ? ofContainer : !ofEngine.isEmpty() ? ofEngine : host;
    }

    /** Writes all three files of a container and returns how they are mounted. */
    List<OciMount> write(
            ContainerRecord container,
            List<SandboxEndpoint> endpoints,
            boolean userNetwork,
            boolean embeddedDns,
            String gateway,
            List<LegacyLink> links)
            throws IOException {
        Path own = containers.directory(container.getId());
        Files.createDirectories(own);
        writeHosts(container, endpoints, userNetwork, gateway, links);
        Files.writeString(
                own.resolve("hostname"),
                (container.getConfig().getHostname().isEmpty()
                                ? Networks.shortId(container.getId())
                                : container.getConfig().getHostname())
                        + "\n");
        synchronized (this) {
            writeResolvConf(own, resolvConf(container, embeddedDns));
        }
        return mounts(container.getId(), container.getHostConfig().getReadonlyRootfs());
    }

    private String resolvConf(ContainerRecord container, boolean embeddedDns) throws IOException {
        boolean host = container.getHostConfig().getNetworkMode().equals("host");
        ResolvConf resolver = resolver(container.getHostConfig());
        if (embeddedDns) {
            List<String> options = new ArrayList<>(resolver.options());
            if (options.stream().noneMatch(each -> each.startsWith("ndots:"))) {
                options.add("ndots:0");
            }
            resolver = new ResolvConf(List.of(EMBEDDED_SERVER), resolver.search(), options);
        } else if (!host && container.getHostConfig().getDnsCount() == 0) {
            List<String> reachable = resolver.servers().stream()
                    .filter(each -> !isLoopback(each))
                    .toList();
            resolver = new ResolvConf(
                    reachable.isEmpty() ? PUBLIC_SERVERS : reachable, resolver.search(), resolver.options());
        }
        return resolver.text();
    }

    private static void writeResolvConf(Path directory, String text) throws IOException {
        byte[] bytes = text.getBytes(StandardCharsets.UTF_8);
        for (String name : List.of(RESOLV_CONF, RESOLV_CONF_WRITTEN)) {
            // Truncated last, so that neither a concurrent lookup nor a full disk finds it empty.
            Path file =
                    Files.write(directory.resolve(name), bytes, StandardOpenOption.CREATE, StandardOpenOption.WRITE);
            try (FileChannel channel = FileChannel.open(file, StandardOpenOption.WRITE)) {
                channel.truncate(bytes.length);
            }
        }
    }

    /** Applies the host's DNS settings to a running container that has not edited its file; true if it changed. */
    synchronized boolean refreshResolvConf(LiveSandbox live) throws IOException {
        Path own = containers.directory(live.containerId());
        Path file = own.resolve(RESOLV_CONF);
        Path written = own.resolve(RESOLV_CONF_WRITTEN);
        String wanted = resolvConf(record(live.containerId()), live.hasDnsServer());
        if (!Files.exists(written)) {
            // An earlier release has started the container.
            Files.writeString(written, wanted);
        }
        if (Files.readString(written).equals(wanted) || Files.mismatch(file, written) >= 0) {
            return false;
        }
        writeResolvConf(own, wanted);
        return true;
    }

    /** Returns the host's DNS settings, as programs inside and outside its network namespace need them. */
    List<ResolvConf> hostSettings() throws IOException {
        return List.of(hostResolver.local(), hostResolver.uplink());
    }

    /** Returns the upstream servers of containers that name none. */
    List<InetAddress> defaultServers() {
        return settings.dns().isEmpty() ? hostResolver.localServers() : HostResolver.addresses(settings.dns());
    }

    /** Reads a container's stored record. */
    ContainerRecord record(String containerId) throws IOException {
        return containers.read(containerId);
    }

    /**
     * Rewrites only the hosts file, after a change of a running container's networks or of a link's address.
     *
     * @param userNetwork whether the container is on a user-defined network
     */
    synchronized void writeHosts(
            ContainerRecord container,
            List<SandboxEndpoint> endpoints,
            boolean userNetwork,
            String gateway,
            List<LegacyLink> links)
            throws IOException {
        Path file = containers.directory(container.getId()).resolve("hosts");
        HostConfig host = container.getHostConfig();
        StringBuilder text = new StringBuilder();
        if (host.getNetworkMode().equals("host")) {
            Path own = Path.of("/etc/hosts");
            // Comments may be in any encoding.
            text.append(Files.exists(own) ? TextDecoder.searchable(Files.readAllBytes(own)) : LOCAL);
            if (!text.isEmpty() && text.charAt(text.length() - 1) != '\n') {
                text.append('\n');
            }
        } else {
            text.append(LOCAL);
        }
        for (String extra : host.getExtraHostsList()) {
            int colon = separator(extra);
            String address = extra.substring(colon + 1);
            if (address.startsWith("[") && address.endsWith("]")) {
                address = address.substring(1, address.length() - 1);
            }
            List<String> addresses = List.of(address);
            if (address.equals("host-gateway")) {
                addresses = settings.hostGateways().isEmpty() ? List.of(gateway) : settings.hostGateways();
            }
            for (String each : addresses) {
                if (!each.isEmpty()) {
                    text.append(each).append('\t').append(extra, 0, colon).append('\n');
                }
            }
        }
        for (LegacyLink link : links) {
            text.append(link.address())
                    .append('\t')
                    .append(String.join(" ", link.names()))
                    .append('\n');
        }
        Config config = container.getConfig();
        String full = config.getHostname() + (config.getDomainname().isEmpty() ? "" : "." + config.getDomainname());
        String names = full.contains(".") ? full + " " + full.substring(0, full.indexOf('.')) : full;
        for (SandboxEndpoint endpoint : endpoints) {
            for (String address : List.of(
                    endpoint.getSettings().getIpAddress(),
                    endpoint.getSettings().getGlobalIpv6Address())) {
                if (!address.isEmpty()) {
                    text.append(address).append('\t').append(names).append('\n');
                }
            }
        }
        if (!userNetwork) {
            text.append(serviceEntry(container, endpoints));
        }
        Files.writeString(file, text);
    }

    /**
     * Returns the hosts entry that resolves the service name to the task itself, or the empty string. Only tasks
     * without a user-defined network need it; the others use DNS.
     */
    private static String serviceEntry(ContainerRecord container, List<SandboxEndpoint> endpoints) {
        String service = container.getConfig().getLabelsOrDefault(LABEL_SERVICE, "");
        if (service.isEmpty()
                || endpoints.isEmpty()
                || !EndpointValidator.isTask(container)
                || container.getHostConfig().getExtraHostsList().stream()
                        .anyMatch(extra -> extra.substring(0, separator(extra)).equalsIgnoreCase(service))) {
            return "";
        }
        String address = endpoints.getFirst().getSettings().getIpAddress();
        return address.isEmpty() ? "" : address + "\t" + service + " tasks." + service + "\n";
    }

    /** Returns the index of the separator in an extra host, such as {@code name:10.0.0.1} or {@code name=::1}. */
    static int separator(String extra) {
        int equals = extra.indexOf('=');
        return equals >= 0 ? equals : extra.indexOf(':');
    }

    List<OciMount> mounts(String containerId, boolean readOnly) {
        Path own = containers.directory(containerId);
        List<OciMount> mounts = new ArrayList<>();
        for (String name : List.of(RESOLV_CONF, "hostname", "hosts")) {
            mounts.add(new OciMount(
                    "/etc/" + name,
                    "bind",
                    own.resolve(name).toString(),
                    List.of("rbind", "rprivate", readOnly ? "ro" : "rw")));
        }
        return mounts;
    }
}
