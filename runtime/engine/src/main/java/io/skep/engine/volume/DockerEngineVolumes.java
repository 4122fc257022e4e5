package io.skep.engine.volume;

import io.skep.common.json.JsonView;
import io.skep.common.text.ShellWords;
import java.io.IOException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Optional;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/** Finds the named volumes that a Docker Engine has on this host, whether or not it runs. */
public final class DockerEngineVolumes {
    private static final Pattern NAME = Pattern.compile("[a-zA-Z0-9][a-zA-Z0-9_.-]*");

    private final Path root;

    /** @param root {@code /}, except in tests */
    public DockerEngineVolumes(Path root) {
        this.root = root;
    }

    /** Returns the data directory of Docker's volume of that name, if it has files. */
    public Optional<Path> find(String name) {
        if (!NAME.matcher(name).matches()) {
            return Optional.empty();
        }
        return Stream.of(
                        dataRoot("etc/docker/daemon.json", "var/lib/docker"),
                        dataRoot("var/snap/docker/current/config/daemon.json", "var/snap/docker/common/var-lib-docker"))
                .map(dataRoot -> dataRoot.resolve("volumes", name, "_data"))
                .filter(DockerEngineVolumes::hasFiles)
                .findFirst();
    }

    /** Returns why a task must not start on a new volume of that name, and what to do. */
    public static String advice(String name, String directory, String node) {
        return "volume " + name + " would start empty, but Docker Engine has its data on node " + node
                + "; while nothing uses either, copy it with \"skep volume import " + name + " "
                + ShellWords.quote(directory) + " --node " + ShellWords.quote(node)
                + "\", or start empty by renaming the volume or that directory";
    }

    private Path dataRoot(String settingsFile, String standard) {
        try {
            JsonView settings = JsonView.readEdited(Files.readAllBytes(root.resolve(settingsFile)));
            // Before Docker 23, "graph" was another name of the key.
            String configured = settings.text(settings.has("data-root") ? "data-root" : "graph");
            return root.resolve(configured.isEmpty() ? standard : configured);
        } catch (IOException | IllegalArgumentException _) {
            return root.resolve(standard);
        }
    }

    private static boolean hasFiles(Path directory) {
        try (DirectoryStream<Path> files = Files.newDirectoryStream(directory)) {
            return files.iterator().hasNext();
        } catch (IOException _) {
            return false;
        }
    }
}
