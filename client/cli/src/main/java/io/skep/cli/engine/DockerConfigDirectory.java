package io.skep.cli.engine;

import io.skep.common.Digests;
import io.skep.common.json.JsonView;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashSet;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** Reads the contexts in the docker CLI's directory, usually {@code ~/.docker}. */
public record DockerConfigDirectory(Path path) {
    private static final String CLUSTER_DESCRIPTION = "Skep cluster ";

    public static DockerConfigDirectory of(Map<String, String> environment) {
        String configured = environment.getOrDefault("DOCKER_CONFIG", "");
        if (!configured.isEmpty()) {
            return new DockerConfigDirectory(Path.of(configured));
        }
        String home = environment.getOrDefault(ClientPrograms.isWindows() ? "USERPROFILE" : "HOME", "");
        return new DockerConfigDirectory(Path.of(home.isEmpty() ? System.getProperty("user.home") : home, ".docker"));
    }

    /** Returns the context of {@code docker context use}, or an empty string. */
    String currentContext() throws IOException {
        Path file = path.resolve("config.json");
        return Files.exists(file) ? read(file).text("currentContext") : "";
    }

    DaemonEndpoint context(String name) throws IOException {
        String id = HexFormat.of().formatHex(Digests.sha256().digest(name.getBytes(StandardCharsets.UTF_8)));
        if (Files.notExists(metadata(id))) {
            List<String> names =
                    contexts().stream().map(DaemonEndpoint::context).toList();
            throw new IOException("context \"" + name + "\" not found in " + path + "; "
                    + (names.isEmpty()
                            ? "\"skep cluster apply\" creates a cluster's contexts"
                            : "use --context with one of: " + String.join(", ", names)));
        }
        return load(id);
    }

    /** Returns the readable contexts, sorted by name. */
    List<DaemonEndpoint> contexts() {
        List<DaemonEndpoint> contexts = new ArrayList<>();
        for (String id : Objects.requireNonNullElse(
                path.resolve("contexts/meta").toFile().list(), new String[0])) {
            try {
                contexts.add(load(id));
            } catch (IOException _) {
                // A damaged context is reported when it is selected.
            }
        }
        contexts.sort(Comparator.comparing(DaemonEndpoint::context));
        return contexts;
    }

    /** Returns whether {@code skep cluster apply} wrote an endpoint, or a context that has the same CA. */
    boolean isOfAppliedCluster(DaemonEndpoint endpoint) throws IOException {
        if (!endpoint.cluster().isEmpty()) {
            return true;
        }
        Path ca = caFile(endpoint);
        for (DaemonEndpoint other : contexts()) {
            Path otherCa = caFile(other);
            if (other.isWholeCluster() && ca != null && otherCa != null && Files.mismatch(ca, otherCa) < 0) {
                return true;
            }
        }
        return false;
    }

    private static @Nullable Path caFile(DaemonEndpoint endpoint) {
        DaemonTls tls = endpoint.tls();
        Path file = tls == null ? null : tls.directory().resolve("ca.pem");
        return file != null && Files.isReadable(file) ? file : null;
    }

    /** Returns the cluster of {@code skep cluster apply} whose context is selected, or an empty string. */
    public String selectedCluster(Map<String, String> environment) throws IOException {
        String variable = environment.getOrDefault("DOCKER_CONTEXT", "");
        String name = variable.isEmpty() ? currentContext() : variable;
        return contexts().stream()
                .filter(context -> context.context().equals(name))
                .map(DaemonEndpoint::cluster)
                .findFirst()
                .orElse("");
    }

    /** Returns the address at which a cluster's context reaches a manager over TCP, if it does. */
    public Optional<String> managerAddress(String cluster) throws IOException {
        for (DaemonEndpoint context : contexts()) {
            if (context.isWholeCluster()
                    && context.cluster().equals(cluster)
                    && DaemonAddress.parse(context.host()) instanceof DaemonAddress.Tcp tcp) {
                return Optional.of(tcp.host());
            }
        }
        return Optional.empty();
    }

    /** Returns an endpoint, followed by one for each other manager if it stands for a whole cluster. */
    List<DaemonEndpoint> withOtherManagers(DaemonEndpoint first) {
        List<DaemonEndpoint> managers = new ArrayList<>(List.of(first));
        if (first.isWholeCluster()) {
            Set<String> hosts = new HashSet<>(Set.of(first.host()));
            for (DaemonEndpoint other : contexts()) {
                if (other.cluster().equals(first.cluster()) && hosts.add(other.host())) {
                    managers.add(other);
                }
            }
        }
        return managers;
    }

    private DaemonEndpoint load(String id) throws IOException {
        JsonView context = read(metadata(id));
        JsonView endpoint = context.at("Endpoints", "docker");
        if (endpoint.text("Host").isBlank()) {
            throw new IOException("the context in " + metadata(id) + " has no docker endpoint; create it again");
        }
        String description = context.text("Metadata", "Description");
        return new DaemonEndpoint(
                endpoint.text("Host").strip(),
                context.text("Name"),
                description.startsWith(CLUSTER_DESCRIPTION) ? description.substring(CLUSTER_DESCRIPTION.length()) : "",
                tls(path.resolve("contexts", "tls", id, "docker"), endpoint.flag("SkipTLSVerify")));
    }

    private static @Nullable DaemonTls tls(Path directory, boolean skipVerification) {
        if (skipVerification) {
            return new DaemonTls(directory, DaemonTls.Verification.NONE);
        }
        // An unreadable directory must give an error, not a connection without TLS.
        if (!Files.notExists(directory.resolve("ca.pem"))) {
            return new DaemonTls(directory, DaemonTls.Verification.CA_FILE);
        }
        return Files.exists(directory) ? new DaemonTls(directory, DaemonTls.Verification.PUBLIC_ROOTS) : null;
    }

    private Path metadata(String id) {
        return path.resolve("contexts", "meta", id, "meta.json");
    }

    private static JsonView read(Path file) throws IOException {
        try {
            return JsonView.readEdited(Files.readAllBytes(file));
        } catch (IOException e) {
            throw new IOException(
                    "failed to read " + file + ": " + (Files.isReadable(file) ? e.getMessage() : "permission denied"),
                    e);
        }
    }
}
