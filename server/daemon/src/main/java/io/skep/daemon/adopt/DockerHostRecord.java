package io.skep.daemon.adopt;

import io.skep.certs.PrivateFiles;
import io.skep.common.json.JsonView;
import io.skep.http.DockerSnapshot;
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
    private final DockerSnapshot snapshot;

    DockerHostRecord(DockerSnapshot snapshot) {
        this.snapshot = snapshot;
    }

    static DockerHostRecord query() throws IOException {
        Map<String, @Nullable Object> record = new HashMap<>();
        record.put("Info", LocalApi.get("/info").value());
        record.put("Volumes", LocalApi.get("/volumes").at("Volumes").value());
        record.put("Networks", LocalApi.get("/networks").value());
        return new DockerHostRecord(new DockerSnapshot(new JsonView(record)));
    }

    static DockerHostRecord read(Path file) throws IOException {
        return new DockerHostRecord(DockerSnapshot.parse(Files.readAllBytes(file)));
    }

    /** Volume options may contain passwords. */
    void write(Path file) throws IOException {
        PrivateFiles.write(file, snapshot.toBytes(), PrivateFiles.Readers.OWNER);
    }

    JsonView info() {
        return snapshot.info();
    }

    Path root() {
        return Path.of(snapshot.root());
    }

    Path swarmDirectory() {
        return root().resolve("swarm");
    }

    List<JsonView> volumes() {
        return snapshot.volumes();
    }

    /** Returns the networks of this host alone, except those that every engine has. */
    List<JsonView> localNetworks() {
        return snapshot.localNetworks();
    }

    /** Returns the bridges of networks that have a name of the user's choice, and no ports once Docker has stopped. */
    Set<String> unusedNamedBridges() throws IOException {
        Set<String> names = new TreeSet<>();
        for (JsonView network : localNetworks()) {
            String name = network.text("Options", "com.docker.network.bridge.name");
            if (!name.isEmpty() && !DataMove.hasEntries(Path.of("/sys/class/net", name, "brif"))) {
                names.add(name);
            }
        }
        return names;
    }

    /** Returns the bridges that Docker created. One with a name of the user's choice may be the user's own. */
    Set<String> bridges() {
        Set<String> names = new TreeSet<>(List.of("docker0", "docker_gwbridge"));
        for (JsonView network : snapshot.networks()) {
            if (network.text("Driver").equals("bridge")) {
                names.add("br-" + network.text("Id").substring(0, 12));
            }
        }
        return names;
    }
}
