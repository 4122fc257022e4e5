package io.skep.daemon.adopt;

import io.skep.certs.PrivateFiles;
import io.skep.common.json.JsonView;
import java.io.BufferedInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.DirectoryStream;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.Path;

/**
 * A container's log on its way from one engine of this host to the next. It is kept in the format of the driver
 * {@code json-file}, which Skep also uses for the driver {@code local}.
 *
 * @param directory keeps the files between the two engines
 */
record CarriedLog(Path directory) {
    private static final String SAVED = "log";
    private static final String JSON_SUFFIX = "-json.log";
    private static final String DOCKER_LOCAL = "local-logs/container.log";

    /** Where a link is impossible, a copy lengthens the downtime. */
    private static final long COPY_BYTES_MAX = 100 << 20;

    /** Saves the log of a stopped container. {@code root} is the engine's data root. */
    void save(Path root, JsonView container) throws IOException {
        Path home = home(root, container.text("Id"));
        PrivateFiles.createDirectory(directory);
        if (Files.exists(home.resolve(DOCKER_LOCAL))) {
            Files.deleteIfExists(directory.resolve(SAVED));
            LocalLogFormat.toJson(home.resolve(DOCKER_LOCAL), directory.resolve(SAVED));
        } else {
            transfer(home, container.text("Id") + JSON_SUFFIX, directory, SAVED);
        }
    }

    /** Gives the log to a container that has not run yet. */
    void restore(Path root, String id, JsonView container) throws IOException {
        if (Files.notExists(directory.resolve(SAVED))) {
            return;
        }
        Path home = home(root, id);
        if (isSkep(root) || !container.text("HostConfig", "LogConfig", "Type").equals("local")) {
            Files.createDirectories(home);
            transfer(directory, SAVED, home, id + JSON_SUFFIX);
        } else {
            PrivateFiles.createDirectory(DataMove.parent(home.resolve(DOCKER_LOCAL)));
            LocalLogFormat.fromJson(directory.resolve(SAVED), home.resolve(DOCKER_LOCAL));
        }
    }

    private static boolean isSkep(Path root) {
        return Files.isDirectory(root.resolve("engine/containers"));
    }

    private static Path home(Path root, String id) {
        return root.resolve(isSkep(root) ? "engine/containers" : "containers").resolve(id);
    }

    /** Links a file and its rotated predecessors, or else copies their ends. */
    private static void transfer(Path from, String name, Path to, String newName) throws IOException {
        if (!Files.isDirectory(from)) {
            return;
        }
        try (DirectoryStream<Path> files = Files.newDirectoryStream(from, name + "*")) {
            for (Path file : files) {
                Path target =
                        to.resolve(newName + String.valueOf(file.getFileName()).substring(name.length()));
                Files.deleteIfExists(target);
                try {
                    Files.createLink(target, file);
                } catch (FileSystemException _) {
                    copyEnd(file, target);
                }
            }
        }
    }

    private static void copyEnd(Path file, Path target) throws IOException {
        long skipped = file.toString().endsWith(".gz") ? 0 : Math.max(0, Files.size(file) - COPY_BYTES_MAX);
        try (InputStream in = new BufferedInputStream(Files.newInputStream(file))) {
            in.skipNBytes(skipped);
            int last = skipped == 0 ? '\n' : 0;
            while (last != '\n' && last != -1) {
                last = in.read();
            }
            Files.copy(in, target);
        }
    }
}
