package io.skep.cli.engine;

import io.skep.common.HostIdentity;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** Selects the daemon in the docker CLI's order of precedence, and looks for Skep if nothing selects one. */
final class DaemonSelector {
    /** A local Docker makes these contexts current by itself, so they do not express the user's choice. */
    private static final Set<String> LOCAL_DOCKER_CONTEXTS =
            Set.of("desktop-linux", "desktop-windows", "colima", "orbstack", "rancher-desktop", "rootless");

    private static final String DEFAULT_CONTEXT = "default";

    private final Map<String, String> environment;
    private final DockerConfigDirectory config;
    private final LocalSockets local;
    private final Consumer<String> notices;

    DaemonSelector(
            Map<String, String> environment,
            DockerConfigDirectory config,
            LocalSockets local,
            Consumer<String> notices) {
        this.environment = environment;
        this.config = config;
        this.local = local;
        this.notices = notices;
    }

    /** Returns the endpoint for the values of {@code --host} and {@code --context}. */
    DaemonEndpoint select(@Nullable String host, @Nullable String context) throws IOException {
        if (context != null && !context.isEmpty()) {
            if (host != null) {
                throw new IOException("conflicting options: cannot specify both --host and --context");
            }
            return named(context);
        }
        if (host != null) {
            return at(host);
        }
        if (isSet("DOCKER_HOST")) {
            return named(DEFAULT_CONTEXT);
        }
        if (isSet("DOCKER_CONTEXT")) {
            return named(variable("DOCKER_CONTEXT"));
        }
        String current;
        try {
            current = config.currentContext();
        } catch (IOException e) {
            // Docker warns and continues too. The file may name another cluster, so none is guessed.
            notices.accept(String.valueOf(e.getMessage()));
            return named(DEFAULT_CONTEXT);
        }
        if (current.isEmpty() || current.equals(DEFAULT_CONTEXT)) {
            return tlsFromVariables() == null ? discover(DEFAULT_CONTEXT) : named(DEFAULT_CONTEXT);
        }
        return LOCAL_DOCKER_CONTEXTS.contains(current) ? discover(current) : named(current);
    }

    /** Guesses the TLS settings of a command line that is not parsed yet, without connecting. */
    @Nullable
    DaemonTls likelyTls(List<String> arguments) {
        List<DaemonEndpoint> contexts = config.contexts();
        return contexts.stream()
                .filter(each -> arguments.contains(each.context()))
                .findFirst()
                .or(() -> contexts.stream().filter(each -> each.tls() != null).findFirst())
                .map(DaemonEndpoint::tls)
                .orElseGet(this::tlsFromVariables);
    }

    private DaemonEndpoint discover(String current) throws IOException {
        List<DaemonEndpoint> clusters = config.contexts().stream()
                .filter(DaemonEndpoint::isWholeCluster)
                .toList();
        boolean isDefault = current.equals(DEFAULT_CONTEXT);
        if (isDefault && clusters.isEmpty() && !local.hasSocketBesideDocker()) {
            // With only one candidate, no probe is needed.
            return named(current);
        }
        Optional<String> skep = local.skepHost();
        if (skep.isPresent()) {
            return Files.isWritable(Path.of(skep.get().replaceFirst("^unix://", "")))
                    ? at(skep.get())
                    : contextOfThisNode(clusters).orElseGet(() -> at(skep.get()));
        }
        if (clusters.isEmpty()) {
            return named(current);
        }
        if (clusters.size() > 1) {
            throw new IOException("there are several clusters: "
                    + String.join(
                            ", ", clusters.stream().map(DaemonEndpoint::context).toList())
                    + "; select one with --context NAME, or set DOCKER_CONTEXT");
        }
        if (!isDefault || local.hasStandardSocket()) {
            notices.accept("using context " + clusters.getFirst().context() + ", not the local Docker");
        }
        return clusters.getFirst();
    }

    /** For an owner who has run {@code skep cluster apply} on a node, and is not in the group of its socket. */
    private Optional<DaemonEndpoint> contextOfThisNode(List<DaemonEndpoint> clusters) {
        String suffix = "-" + HostIdentity.hostname().replaceAll("[^a-zA-Z0-9.-]", "-");
        return config.contexts().stream()
                .filter(each -> clusters.stream()
                        .anyMatch(cluster -> (cluster.context() + suffix).equalsIgnoreCase(each.context())))
                .findFirst();
    }

    private DaemonEndpoint named(String context) throws IOException {
        return context.equals(DEFAULT_CONTEXT) ? at(variable("DOCKER_HOST")) : config.context(context);
    }

    private DaemonEndpoint at(String host) {
        DaemonTls tls = tlsFromVariables();
        String fallback = tls == null ? local.defaultHost() : "tcp://localhost:2376";
        return DaemonEndpoint.of(host.isBlank() ? fallback : host.strip(), tls);
    }

    private @Nullable DaemonTls tlsFromVariables() {
        Path directory = isSet("DOCKER_CERT_PATH") ? Path.of(variable("DOCKER_CERT_PATH")) : config.path();
        if (isSet("DOCKER_TLS_VERIFY")) {
            return new DaemonTls(directory, DaemonTls.Verification.CA_FILE);
        }
        return isSet("DOCKER_TLS") ? new DaemonTls(directory, DaemonTls.Verification.NONE) : null;
    }

    private boolean isSet(String name) {
        return !variable(name).isEmpty();
    }

    private String variable(String name) {
        return environment.getOrDefault(name, "");
    }
}
