package io.skep.daemon.config;

import io.skep.engine.record.HostConfig;
import io.skep.image.oci.RegistrySettings;
import io.skep.network.NetworkSettings;
import io.skep.network.kernel.Subnet;
import io.skep.wire.GenericResource;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * All that skepd can be told, checked and complete; see docs/configuration.md for what each means.
 *
 * @param pidFile none when {@code --pidfile ""} asks for none
 * @param socketGroup group that owns the unix sockets
 * @param groupChosen whether somebody named the group, so that its absence is a mistake rather than a difference of
 *     machines
 * @param labels in the order given
 * @param auditSyslog where else the audit log goes, or empty
 * @param shutdownTimeout none waits without limit
 */
public record Configuration(
        List<Host> hosts,
        String socketGroup,
        boolean groupChosen,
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
        Optional<Endpoint> metricsAddress,
        Optional<Duration> shutdownTimeout,
        Engine engine) {

    public Configuration {
        hosts = List.copyOf(hosts);
        nodeGenericResources = List.copyOf(nodeGenericResources);
    }

    /** Returns this configuration with what may change while the daemon runs taken from another. */
    public Configuration reloaded(Configuration next) {
        return new Configuration(
                hosts,
                socketGroup,
                groupChosen,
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
                metricsAddress,
                next.shutdownTimeout,
                engine);
    }

    /** How {@code tcp://} is secured. */
    public enum TlsMode {
        /** No TLS: whoever connects has full control. */
        OFF,
        /** The server proves who it is, clients do not. */
        SERVER,
        /** Both do. */
        MUTUAL
    }

    /** The files are used only when the mode asks for them. */
    public record Tls(TlsMode mode, Path caCertificates, Path certificate, Path key) {}

    /**
     * How this node meets its swarm.
     *
     * @param defaultAdvertiseAddress an address or the name of an interface, or empty
     * @param advertiseAddress an address or the name of an interface to advertise from the next start on, whatever was
     *     advertised before, or empty
     * @param managers further addresses of managers
     * @param dockerDataRoot of a Docker Engine on this machine that is to reach the cluster's registry
     */
    public record Swarm(
            String defaultAdvertiseAddress,
            String advertiseAddress,
            List<Endpoint> managers,
            Optional<Path> dockerDataRoot) {
        public Swarm {
            managers = List.copyOf(managers);
        }
    }

    /**
     * Whom this node answers for names.
     *
     * @param domain below which names are, in lower case; empty when nobody is answered
     * @param clients further ones than those of private networks
     */
    public record Lan(String domain, List<Subnet> clients) {
        public Lan {
            clients = List.copyOf(clients);
        }
    }

    /**
     * What runs the containers of this node.
     *
     * @param wanted whether this node runs containers
     * @param containerd socket of a containerd that is there, or empty for one of its own
     * @param runtimes programs by name, runc among them, each with its arguments behind it
     * @param defaultRuntime one of their names, crun, or empty for what is installed
     * @param cgroupParent parent of the cgroups of containers that name none, or empty
     * @param containers what containers are like where their users say nothing
     * @param buildCacheBytes room for what builds keep
     */
    public record Engine(
            boolean wanted,
            String containerd,
            Map<String, String> runtimes,
            String defaultRuntime,
            String cgroupParent,
            RegistrySettings registries,
            NetworkSettings networks,
            HostConfig containers,
            long buildCacheBytes) {
        public Engine {
            runtimes = Map.copyOf(runtimes);
        }
    }

    /** Levels from the most to the least talkative; the daemon itself never logs above error. */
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
     * What is logged.
     *
     * @param level after {@code debug} had its say
     */
    public record Log(LogLevel level, LogFormat format) {}

    /**
     * An address with a port.
     *
     * @param address a name or an IP address without brackets
     */
    public record Endpoint(String address, int port) {
        @Override
        public String toString() {
            return (address.contains(":") ? "[" + address + "]" : address) + ":" + port;
        }
    }
}
