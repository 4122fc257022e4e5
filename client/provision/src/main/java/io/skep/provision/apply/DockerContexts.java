package io.skep.provision.apply;

import io.skep.certs.CredentialException;
import io.skep.certs.PrivateFiles;
import io.skep.certs.api.ContextFile;
import io.skep.common.Digests;
import io.skep.common.json.JsonView;
import io.skep.http.JsonText;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Stream;

/** A cluster's contexts in the docker CLI's store. It changes only those that it has created. */
public final class DockerContexts {
    private static final List<String> TLS_FILES = List.of("ca.pem", "cert.pem", "key.pem");

    private final Path store;
    private final String cluster;
    private final String description;

    /** Creates the store of a cluster in the docker CLI's directory, usually {@code ~/.docker}. */
    public DockerContexts(Path dockerConfig, String cluster) {
        this.store = dockerConfig.resolve("contexts");
        this.cluster = cluster;
        this.description = "Skep cluster " + cluster;
    }

    /** Returns the endpoints of the cluster's contexts whose certificates match those in {@code client}. */
    Map<String, String> current(Path client) throws IOException {
        Map<String, String> endpoints = new HashMap<>();
        for (Map.Entry<String, JsonView> context : all().entrySet()) {
            boolean current = isOwn(context.getValue());
            for (String file : TLS_FILES) {
                Path stored = tls(context.getKey()).resolve(file);
                current = current && Files.exists(stored) && Files.mismatch(stored, client.resolve(file)) < 0;
            }
            if (current) {
                endpoints.put(context.getKey(), context.getValue().text("Endpoints", "docker", "Host"));
            }
        }
        return endpoints;
    }

    /** Returns the names of the cluster's contexts, or of all others. */
    Set<String> names(boolean own) throws IOException {
        Set<String> names = new TreeSet<>();
        all().forEach((name, context) -> {
            if (isOwn(context) == own) {
                names.add(name);
            }
        });
        return names;
    }

    /** Returns the endpoint of the context that has the cluster's name, or an empty string. */
    String managerEndpoint() throws IOException {
        return endpoint(cluster);
    }

    /** Returns the endpoint of one of the cluster's contexts, or an empty string. */
    String endpoint(String name) throws IOException {
        JsonView context = all().get(name);
        return context != null && isOwn(context) ? context.text("Endpoints", "docker", "Host") : "";
    }

    /** Returns whether the manager at {@link #managerEndpoint} responds with a different cluster ID. */
    boolean reachAnotherCluster(String clusterId) throws IOException {
        String running = ContextProbe.clusterId(managerEndpoint(), tls(cluster));
        return !running.isEmpty() && !running.equals(clusterId);
    }

    void write(String name, String endpoint, Path client) throws IOException {
        PrivateFiles.createDirectory(tls(name));
        for (String file : TLS_FILES) {
            PrivateFiles.write(
                    tls(name).resolve(file), Files.readAllBytes(client.resolve(file)), PrivateFiles.Readers.OWNER);
        }
        writeMetadata(name, endpoint);
    }

    /** Stores a user's file as the cluster's context. It replaces only a context of the same user and CA. */
    public void importFile(ContextFile file, String endpoint) throws IOException, CredentialException {
        if (all().containsKey(cluster) && !file.renews(tls(cluster))) {
            throw new IOException("the context " + cluster
                    + " already exists for another user or cluster; choose another name with --name");
        }
        PrivateFiles.createDirectory(tls(cluster));
        for (String name : TLS_FILES) {
            PrivateFiles.write(
                    tls(cluster).resolve(name), file.tlsFile(name).toByteArray(), PrivateFiles.Readers.OWNER);
        }
        writeMetadata(cluster, endpoint);
    }

    private void writeMetadata(String name, String endpoint) throws IOException {
        Map<String, Object> context = Map.of(
                "Name", name,
                "Metadata", Map.of("Description", description),
                "Endpoints", Map.of("docker", Map.of("Host", endpoint, "SkipTLSVerify", false)));
        PrivateFiles.write(
                Files.createDirectories(directory("meta", name)).resolve("meta.json"),
                JsonText.indented(context).getBytes(StandardCharsets.UTF_8),
                PrivateFiles.Readers.EVERYONE);
    }

    /** Removes the context of a host. If the cluster's own leads there too, it then leads to the successor. */
    void removeHost(String host, String successor) throws IOException {
        Set<String> kept = names(true);
        String next = endpoint(cluster + "-" + successor);
        if (kept.remove(cluster + "-" + host) && managerEndpoint().equals(endpoint(cluster + "-" + host))) {
            if (next.isEmpty()) {
                kept.remove(cluster);
            } else {
                writeMetadata(cluster, next);
            }
        }
        retain(kept);
    }

    /** Removes the cluster's contexts other than those named. */
    void retain(Set<String> kept) throws IOException {
        for (String name : names(true)) {
            if (!kept.contains(name)) {
                delete(directory("tls", name));
                delete(directory("meta", name));
            }
        }
    }

    private static void delete(Path directory) throws IOException {
        if (Files.exists(directory)) {
            try (Stream<Path> paths = Files.walk(directory)) {
                for (Path path : paths.sorted(Comparator.reverseOrder()).toList()) {
                    Files.delete(path);
                }
            }
        }
    }

    private boolean isOwn(JsonView context) {
        return context.text("Metadata", "Description").equals(description);
    }

    private Map<String, JsonView> all() throws IOException {
        Map<String, JsonView> contexts = new HashMap<>();
        if (Files.isDirectory(store.resolve("meta"))) {
            try (Stream<Path> directories = Files.list(store.resolve("meta"))) {
                for (Path file : directories
                        .map(each -> each.resolve("meta.json"))
                        .filter(Files::exists)
                        .toList()) {
                    try {
                        JsonView context = JsonView.read(Files.readAllBytes(file));
                        contexts.put(context.text("Name"), context);
                    } catch (IOException e) {
                        throw new IOException("failed to read the docker context " + file + ": " + e.getMessage(), e);
                    }
                }
            }
        }
        return contexts;
    }

    private Path tls(String name) {
        return directory("tls", name).resolve("docker");
    }

    private Path directory(String kind, String name) {
        return store.resolve(kind)
                .resolve(HexFormat.of().formatHex(Digests.sha256().digest(name.getBytes(StandardCharsets.UTF_8))));
    }
}
