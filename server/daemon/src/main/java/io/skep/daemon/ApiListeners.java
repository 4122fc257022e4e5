package io.skep.daemon;

import io.skep.api.ApiServer;
import io.skep.api.ListenAddress;
import io.skep.config.Configuration;
import io.skep.config.Configuration.TlsMode;
import io.skep.config.ListenHost;
import io.skep.linux.LinuxSockets;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.file.FileSystems;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Opens the API listeners that are configured in {@code hosts}. */
final class ApiListeners implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(ApiListeners.class);

    private final Configuration configuration;
    private final ServiceManager serviceManager;
    private final @Nullable ServerCertificates certificates;
    private final List<Path> sockets = new ArrayList<>();

    /**
     * Creates the listeners without opening them.
     *
     * @param certificates null if and only if TLS is off
     */
    ApiListeners(
            Configuration configuration, ServiceManager serviceManager, @Nullable ServerCertificates certificates) {
        this.configuration = configuration;
        this.serviceManager = serviceManager;
        this.certificates = certificates;
    }

    void open(ApiServer server) throws StartException {
        Set<ListenAddress.Descriptor> descriptors = new LinkedHashSet<>();
        try {
            for (ListenHost host : configuration.hosts()) {
                switch (host) {
                    case ListenHost.Unix unix -> {
                        server.listen(new ListenAddress.Unix(unix.path(), group()));
                        sockets.add(unix.path());
                        LOG.info("API listening on {}", host);
                    }
                    case ListenHost.Tcp tcp -> {
                        warnIfUnauthenticated(host.toString(), tcp.isLoopback());
                        server.listen(new ListenAddress.Tcp(resolve(tcp), certificates));
                        LOG.info("API listening on {}", host);
                    }
                    case ListenHost.Inherited inherited -> descriptors.addAll(descriptors(inherited));
                }
            }
            for (ListenAddress.Descriptor descriptor : descriptors) {
                server.listen(descriptor);
                LOG.info("API listening on inherited descriptor {}", descriptor.fd());
            }
            if (!descriptors.isEmpty()) {
                DockerGroupAccess.apply();
            }
        } catch (IOException e) {
            throw new StartException(String.valueOf(e.getMessage()), e);
        }
    }

    /** Removes the Unix socket files that this daemon created. */
    @Override
    public void close() {
        for (Path socket : sockets) {
            try {
                Files.deleteIfExists(socket);
            } catch (IOException e) {
                LOG.warn("failed to remove socket {}", socket, e);
            }
        }
    }

    private static InetSocketAddress resolve(ListenHost.Tcp tcp) throws StartException {
        InetSocketAddress address = new InetSocketAddress(tcp.address(), tcp.port());
        if (address.isUnresolved()) {
            throw new StartException(
                    tcp + ": failed to resolve \"" + tcp.address() + "\"; check the name, or use an IP address");
        }
        return address;
    }

    private List<ListenAddress.Descriptor> descriptors(ListenHost.Inherited host) throws StartException {
        List<ServiceManager.Socket> selected = serviceManager.select(host.selector());
        if (selected.isEmpty()) {
            throw new StartException(
                    serviceManager.sockets().isEmpty()
                            ? host + ": no sockets found via socket activation; start skepd through its systemd socket,"
                                    + " or remove " + host
                            : host + ": no such socket among those passed by systemd: "
                                    + serviceManager.sockets().stream()
                                            .map(socket -> socket.name() + " (fd " + socket.fd() + ")")
                                            .collect(Collectors.joining(", ")));
        }
        List<ListenAddress.Descriptor> descriptors = new ArrayList<>();
        for (ServiceManager.Socket socket : selected) {
            Optional<InetAddress> bound;
            try {
                bound = LinuxSockets.address(socket.fd());
            } catch (IOException e) {
                throw new StartException(host + ": " + e.getMessage(), e);
            }
            if (bound.isPresent()) {
                requireSecure(host, bound.get());
            }
            descriptors.add(new ListenAddress.Descriptor(socket.fd(), certificates));
        }
        return descriptors;
    }

    /** Rejects an insecure inherited TCP socket, as configuration validation does for {@code tcp://} addresses. */
    private void requireSecure(ListenHost host, InetAddress bound) throws StartException {
        boolean safe = configuration.tls().mode() == TlsMode.MUTUAL || bound.isLoopbackAddress();
        if (!safe && !configuration.insecurePlainTcp()) {
            throw new StartException(host + ": the socket on " + bound.getHostAddress()
                    + " would give full control to anyone who can reach it; set tlsverify with tlscacert, tlscert and"
                    + " tlskey, or allow it with --insecure-plain-tcp");
        }
        warnIfUnauthenticated(host + " on " + bound.getHostAddress(), bound.isLoopbackAddress());
    }

    private void warnIfUnauthenticated(String where, boolean loopback) {
        if (configuration.tls().mode() == TlsMode.MUTUAL) {
            return;
        }
        if (loopback) {
            LOG.warn("{} does not require client certificates: every user on this host has full control", where);
        } else {
            LOG.warn(
                    "{} does not require client certificates (insecure-plain-tcp):"
                            + " ANYONE WHO CAN REACH IT HAS FULL CONTROL",
                    where);
        }
    }

    /** Returns the group for Unix sockets; empty on a host without the default group. */
    private String group() {
        if (configuration.groupExplicit()) {
            return configuration.socketGroup();
        }
        try {
            FileSystems.getDefault()
                    .getUserPrincipalLookupService()
                    .lookupPrincipalByGroupName(configuration.socketGroup());
            boolean privileged = "root".equals(System.getProperty("user.name"));
            return privileged ? configuration.socketGroup() : "";
        } catch (IOException | UnsupportedOperationException _) {
            return "";
        }
    }
}
