package io.skep.config;

import io.skep.common.image.RegistrySettings;
import io.skep.common.network.HostAndPort;
import io.skep.common.network.NetworkSettings;
import io.skep.common.network.Subnet;
import io.skep.engine.record.HostConfig;
import io.skep.wire.GenericResource;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * The complete, validated configuration of skepd. See docs/reference/daemon-json.md for each setting.
 *
 * @param pidFile empty for {@code --pidfile ""}
 * @param socketGroup the group that owns the Unix sockets
 * @param groupExplicit whether the group was set explicitly, in which case it is an error if it does not exist
 * @param labels in the order given
 * @param auditSyslog the syslog address that also receives the audit log, or empty
 * @param shutdownTimeout empty for no limit
 */
public record Configuration(
        List<ListenHost> hosts,
        String socketGroup,
        boolean groupExplicit,
        Tls tls,
        boolean insecurePlainTcp,
        String minApiVersion,
        Path dataRoot,
        Path execRoot,
        Optional<Path> pidFile,
        Map<String, String> labels,
        List<GenericResource> nodeGenericResources,
        Swarm swarm,
        Lan lan,
        Log log,
        String auditSyslog,
        Optional<Metrics> metrics,
        Optional<Duration> shutdownTimeout,
        Engine engine) {

    public Configuration {
        hosts = List.copyOf(hosts);
        nodeGenericResources = List.copyOf(nodeGenericResources);
    }

    /** Returns this configuration with the reloadable settings of another. */
    public Configuration reloaded(Configuration next) {
        return new Configuration(
                hosts,
                socketGroup,
                groupExplicit,
                tls,
                insecurePlainTcp,
                minApiVersion,
                dataRoot,
                execRoot,
                pidFile,
                next.labels,
                nodeGenericResources,
                swarm,
                lan,
                next.log,
                auditSyslog,
                metrics,
                next.shutdownTimeout,
                engine);
    }

    /** The metrics endpoint; {@code containers} adds per-container metrics and names. */
    public record Metrics(HostAndPort address, boolean containers) {}

    /** The TLS mode of {@code tcp://} listeners. */
    public enum TlsMode {
        /** No TLS: every client that can connect has full control. */
        OFF,
        /** Only the server presents a certificate. */
        SERVER,
        /** Both the server and the client present certificates. */
        MUTUAL
    }

    /** The TLS library of {@code tcp://} listeners. */
    public enum TlsProvider {
        /** BoringSSL if the certificates show that it supports all keys, otherwise the JDK. */
        AUTO,
        BORINGSSL,
        JDK
    }

    /** TLS settings. The files are read only if the mode requires them. */
    public record Tls(TlsMode mode, Path caCertificates, Path certificate, Path key, TlsProvider provider) {}

    /**
     * Swarm settings.
     *
     * @param defaultAdvertiseAddress an address or interface name, or empty
     * @param advertiseAddress an address or interface name that replaces the stored advertise address at the next
     *     start, or empty
     * @param managers additional manager addresses
     * @param dockerDataRoot the data-root of a Docker Engine on this host that should reach the cluster's registry
     */
    public record Swarm(
            String defaultAdvertiseAddress,
            String advertiseAddress,
            List<HostAndPort> managers,
            Optional<Path> dockerDataRoot,
            Duration backupInterval) {
        public Swarm {
            managers = List.copyOf(managers);
        }
    }

    /**
     * LAN DNS settings.
     *
     * @param domain the DNS domain in lower case; empty if LAN DNS is disabled
     * @param clients the subnets that may query, in addition to private networks
     * @param interfaceName the interface on the LAN; empty for the one that has the advertised address
     */
    public record Lan(String domain, List<Subnet> clients, String interfaceName) {
        public Lan {
            clients = List.copyOf(clients);
        }
    }

    /**
     * Container engine settings.
     *
     * @param enabled whether this node runs containers
     * @param containerd the socket of an existing containerd, or empty to start a managed one
     * @param runtimes OCI runtime commands with their arguments, by name; includes runc
     * @param defaultRuntime a runtime name, crun, or empty to detect one
     * @param cgroupParent the default parent cgroup of containers, or empty
     * @param containers the default container settings
     * @param buildCacheBytes the size limit of the build cache
     * @param sharedVolumeRoot the directory of shared volumes, on a cluster file system
     * @param cdiSpecDirectories the directories of CDI specs; a later one takes precedence
     * @param diskGc whether to free disk space automatically; empty to let the data directory decide
     */
    public record Engine(
            boolean enabled,
            String containerd,
            Map<String, String> runtimes,
            String defaultRuntime,
            String cgroupParent,
            RegistrySettings registries,
            NetworkSettings networks,
            HostConfig containers,
            long buildCacheBytes,
            Optional<Path> sharedVolumeRoot,
            List<Path> cdiSpecDirectories,
            Optional<Boolean> diskGc) {
        public Engine {
            runtimes = Map.copyOf(runtimes);
        }
    }

    /** Log levels, from most to least verbose. The daemon never logs above error. */
    public enum LogLevel {
        TRACE,
        DEBUG,
        INFO,
        WARN,
        ERROR
    }

    public enum LogFormat {
        TEXT,
        JSON
    }

    /**
     * Logging settings.
     *
     * @param level the effective level, including the effect of {@code debug}
     */
    public record Log(LogLevel level, LogFormat format) {}
}
