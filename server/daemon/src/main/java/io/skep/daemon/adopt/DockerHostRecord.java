package io.skep.daemon.adopt;

import io.skep.certs.PrivateFiles;
import io.skep.common.JsonView;
import io.skep.image.oci.OciJson;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/** The responses of Docker's API that a conversion still needs after Docker has stopped. */
final class DockerHostRecord {
    private static final Set<String> PREDEFINED_NETWORKS = Set.of("bridge", "host", "none");

    private final JsonView record;

    private DockerHostRecord(JsonView record) {
        this.record = record;
    }

    static DockerHostRecord query() throws IOException {
        Map<String, @Nullable Object> record = new HashMap<>();
        record.put("Info", LocalApi.get("/info").value());
        record.put("Volumes", LocalApi.get("/volumes").at("Volumes").value());
        record.put("Networks", LocalApi.get("/networks").value());
        return new DockerHostRecord(new JsonView(record));
    }

    static DockerHostRecord read(Path file) throws IOException {
        return new DockerHostRecord(JsonView.read(Files.readAllBytes(file)));
    }

    /** Volume options may contain passwords. */
    void write(Path file) throws IOException {
        PrivateFiles.write(file, OciJson.write(record.fields()), PrivateFiles.Readers.OWNER);
    }

    JsonView info() {
        return record.at("Info");
    }

    Path root() {
        return Path.of(info().text("DockerRootDir"));
    }

    Path swarmDirectory() {
        return root().resolve("swarm");
    }

    List<JsonView> volumes() {
        return record.list("Volumes");
    }

    /** Returns the networks of this host alone, except those that every engine has. */
    List<JsonView> localNetworks() {
        return record.list("Networks").stream()
                .filter(network ->
                        network.text("Scope").equals("local") && !PREDEFINED_NETWORKS.contains(network.text("Name")))
                .toList();
    }

    /** Returns the bridges that Docker created. One with a name of the user's choice may be the user's own. */
    Set<String> bridges() {
        Set<String> names = new TreeSet<>(List.of("docker0", "docker_gwbridge"));
        for (JsonView network : record.list("Networks")) {
            if (network.text("Driver").equals("bridge")) {
                names.add("br-" + network.text("Id").substring(0, 12));
            }
        }
        return names;
    }
}
