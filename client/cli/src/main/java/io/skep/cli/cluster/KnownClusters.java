package io.skep.cli.cluster;

import io.skep.cli.command.CommandContext;
import io.skep.http.ApiClient;
import io.skep.provision.apply.ClusterDirectory;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.stream.Stream;

/** The clusters that {@code skep cluster} manages from this computer, in {@code ~/.skep/clusters}. */
public record KnownClusters(Path path) {
    public static KnownClusters of(CommandContext terminal) {
        String home = terminal.environment()
                .getOrDefault("USERPROFILE", terminal.environment().getOrDefault("HOME", ""));
        return new KnownClusters(Path.of(home.isEmpty() ? System.getProperty("user.home") : home, ".skep", "clusters"));
    }

    public ClusterDirectory directory(String cluster) {
        return new ClusterDirectory(path.resolve(cluster));
    }

    /** Updates this computer's record of a manager's cluster, if it has one. */
    public void remember(ApiClient manager) throws IOException {
        for (String name : Objects.requireNonNullElse(path.toFile().list(), new String[0])) {
            if (directory(name).clusterId().equals(manager.get("/swarm").text("ID"))) {
                directory(name).remember(manager);
            }
        }
    }

    /** Returns the cluster files that were applied from this computer, and still exist. */
    List<Path> files() throws IOException {
        List<Path> files = new ArrayList<>();
        for (String name : Objects.requireNonNullElse(path.toFile().list(), new String[0])) {
            directory(name).file().ifPresent(files::add);
        }
        return files;
    }

    /** Returns the sorted names of the clusters whose CA is in their directory. */
    public List<String> withCa() {
        return Stream.of(Objects.requireNonNullElse(path.toFile().list(), new String[0]))
                .filter(name -> Files.exists(directory(name).certificates().resolve("ca.pem")))
                .sorted()
                .toList();
    }
}
