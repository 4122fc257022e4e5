package io.skep.cli.certs;

import io.skep.cli.cluster.KnownClusters;
import io.skep.cli.command.CommandContext;
import io.skep.cli.engine.DockerConfigDirectory;
import io.skep.common.text.ShellWords;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;

/**
 * The directory of the CA that {@code skep certs} uses.
 *
 * @param cluster the cluster of {@code skep cluster apply} that it was chosen for, or empty
 */
record CaLocation(Path directory, String cluster) {
    static final Path LOCAL = Path.of("skep-certs");

    /** Chooses {@code local} if it has a CA, and otherwise the CA of the selected or only cluster. */
    static CaLocation find(CommandContext terminal, Path local) throws IOException {
        KnownClusters known = KnownClusters.of(terminal);
        List<String> clusters = known.withCa();
        if (clusters.isEmpty()) {
            return new CaLocation(local, "");
        }
        String selected = DockerConfigDirectory.of(terminal.environment()).selectedCluster(terminal.environment());
        List<String> candidates = clusters.stream()
                .filter(name -> selected.isEmpty() || name.equals(selected))
                .toList();
        if (candidates.isEmpty() || Files.exists(local.resolve("ca.pem"))) {
            candidates.forEach(name -> terminal.err()
                    .println("skep: using the CA in " + local + "; for that of cluster " + name + ", add --dir "
                            + ShellWords.quote(
                                    known.directory(name).certificates().toString())));
            return new CaLocation(local, "");
        }
        if (candidates.size() > 1) {
            throw new IOException("there are several clusters: " + String.join(", ", candidates)
                    + "; set DOCKER_CONTEXT, or select a CA with --dir "
                    + known.directory("NAME").certificates());
        }
        return new CaLocation(known.directory(candidates.getFirst()).certificates(), candidates.getFirst());
    }

    /** Returns a manager for a cluster's clients, because other nodes reject most users; empty for all hosts. */
    List<String> defaultHosts(CommandContext terminal) throws IOException {
        return DockerConfigDirectory.of(terminal.environment()).managerAddress(cluster).stream()
                .toList();
    }
}
