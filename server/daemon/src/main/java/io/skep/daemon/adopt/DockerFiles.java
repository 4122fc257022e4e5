package io.skep.daemon.adopt;

import io.skep.certs.PrivateFiles;
import io.skep.common.json.JsonView;
import io.skep.engine.volume.DockerDataRoot;
import io.skep.http.JsonText;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Docker's data root, for what must be read or changed before Docker starts. */
record DockerFiles(Path root) {
    private static final Pattern ROOT_FLAG =
            Pattern.compile("(?m)^[^#\n]*(?:--data-root|--graph|[ \"']-g)[ =][\"']?(/[^\\s\"']+)");

    /** Finds the data root that Docker will start with. */
    static DockerFiles find() throws IOException, InterruptedException {
        StringBuilder flags = new StringBuilder(
                HostCommand.run("systemctl", "show", "--property=ExecStart,Environment", "docker.service"));
        for (String line : EngineUnits.property("docker.service", "EnvironmentFiles")
                .lines()
                .toList()) {
            Path file = Path.of(line.replaceFirst(" \\(ignore_errors=.*", ""));
            if (Files.isRegularFile(file)) {
                flags.append('\n').append(Files.readString(file, StandardCharsets.ISO_8859_1));
            }
        }
        Matcher file = Pattern.compile("(?m)^[^#\n]*--config-file[ =][\"']?(/[^\\s\"']+)")
                .matcher(flags);
        JsonView settings =
                new JsonView(DockerSettings.read(file.find() ? Path.of(file.group(1)) : DockerSettings.DOCKER_FILE));
        Matcher flag = ROOT_FLAG.matcher(flags);
        return new DockerFiles(
                Stream.of(flag.find() ? flag.group(1) : "", settings.text("data-root"), settings.text("graph"))
                        .filter(path -> !path.isEmpty())
                        .map(Path::of)
                        .findFirst()
                        .orElse(DockerDataRoot.DEFAULT));
    }

    /**
     * Where mounts are not shared, as in LXC, a running Docker mounts its root onto itself, which no rename can cross.
     */
    static boolean isSelfMounted() {
        return Files.exists(Path.of("/run/docker/unmount-on-shutdown"));
    }

    Path volumeData(String name) throws IOException {
        return DockerPaths.uncovered(root).resolve("volumes", name, "_data");
    }

    private Path containerDirectory() throws IOException {
        return DockerPaths.uncovered(root).resolve("containers");
    }

    /** Returns the stored records of the containers, which have the fields ID, Name, Config and MountPoints. */
    List<JsonView> containers() throws IOException {
        List<JsonView> containers = new ArrayList<>();
        if (Files.isDirectory(containerDirectory())) {
            try (DirectoryStream<Path> directories = Files.newDirectoryStream(containerDirectory())) {
                for (Path directory : directories) {
                    JsonView container = read(directory.resolve("config.v2.json"));
                    if (container.has("ID")) {
                        containers.add(container);
                    }
                }
            }
        }
        return containers;
    }

    /** Docker does not load a container whose record is missing or damaged. */
    private static JsonView read(Path file) throws IOException {
        byte[] content = Files.isRegularFile(file) ? Files.readAllBytes(file) : new byte[0];
        try {
            return JsonView.read(content);
        } catch (IOException _) {
            return JsonView.EMPTY;
        }
    }

    boolean startsByItself(String id) throws IOException {
        return !List.of("", "no").contains(read(hostConfig(id)).text("RestartPolicy", "Name"));
    }

    /** Keeps a starting Docker from starting a container, and from removing it with its anonymous volumes. */
    void disarm(String id) throws IOException {
        Map<String, @Nullable Object> host = read(hostConfig(id)).fields();
        if (!host.isEmpty()) {
            host.put("RestartPolicy", Map.of("Name", "no", "MaximumRetryCount", 0));
            host.put("AutoRemove", false);
            PrivateFiles.write(
                    hostConfig(id),
                    JsonText.compact(host).getBytes(StandardCharsets.UTF_8),
                    PrivateFiles.Readers.OWNER);
        }
    }

    private Path hostConfig(String id) throws IOException {
        return containerDirectory().resolve(id, "hostconfig.json");
    }

    /** Keeps Docker from running the services of its former swarm. */
    void setSwarmAside(String suffix) throws IOException {
        if (DataMove.hasEntries(root.resolve("swarm"))) {
            DataMove.rename(root.resolve("swarm"), root.resolve("swarm-" + suffix));
        }
    }
}
