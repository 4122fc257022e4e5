package io.skep.daemon.adopt;

import io.skep.common.json.JsonView;
import io.skep.engine.file.HostMounts;
import io.skep.engine.record.CreateVolume;
import io.skep.engine.volume.Volumes;
import io.skep.http.DockerSnapshot;
import io.skep.linux.AtomicFiles;
import io.skep.linux.DiskSync;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/**
 * How one of Docker's local volumes becomes Skep's. Docker keeps its record, and cannot start a container on it while
 * the data directory is missing.
 *
 * @param options its driver options under Skep; with a device, the data stays where it is
 * @param linked whether something names the data's old path, which then becomes a symbolic link
 */
record AdoptedVolume(
        String name, Map<String, String> labels, Map<String, String> options, DataMove data, boolean linked) {
    private static final List<String> FILES_WITH_PATHS = List.of("/etc/fstab", "/etc/exports", "/etc/samba/smb.conf");

    /**
     * Plans all local volumes that have a data directory or a device, by name.
     *
     * @param directory of Skep's volumes
     */
    static Map<String, AdoptedVolume> plan(DockerSnapshot docker, Path directory) throws IOException {
        List<Path> bound = new ArrayList<>();
        for (JsonView container : docker.containers()) {
            bound.addAll(boundPaths(docker, container));
        }
        StringBuilder hostFiles = new StringBuilder();
        for (String file : FILES_WITH_PATHS) {
            if (Files.isRegularFile(Path.of(file))) {
                hostFiles.append(Files.readString(Path.of(file), StandardCharsets.ISO_8859_1));
            }
        }
        Map<String, AdoptedVolume> planned = new TreeMap<>();

        for (JsonView volume : docker.volumes()) {
            Path source = Path.of(volume.text("Mountpoint"));
            Map<String, String> options = volume.texts("Options");
            if (!DockerDataCopy.isLocal(volume) || (options.isEmpty() && !Files.isDirectory(source))) {
                continue;
            }
            Path real = DataMove.existing(source);
            if (options.isEmpty() && isRelocated(source)) {
                options = bindOptions(real);
            }
            String name = volume.text("Name");
            planned.put(
                    name,
                    new AdoptedVolume(
                            name,
                            volume.texts("Labels"),
                            options,
                            new DataMove(source, directory.resolve(name).resolve("_data")),
                            bound.stream().anyMatch(path -> path.startsWith(real))
                                    || hostFiles.indexOf(source.toString()) >= 0));
        }
        return planned;
    }

    /** Returns whether the owner has put a data directory, or a part of it, elsewhere with a link or a mount. */
    static boolean isRelocated(Path data) throws IOException {
        Path home = DataMove.parent(data);
        if (!Files.exists(home)) {
            return false;
        }
        Path realHome = home.toRealPath();
        return Files.isSymbolicLink(data)
                || Files.isSymbolicLink(home)
                || HostMounts.all().stream().anyMatch(mount -> mount.target().startsWith(realHome));
    }

    static Map<String, String> bindOptions(Path directory) {
        return Map.of("type", "none", "o", "rbind", "device", directory.toString());
    }

    /** Returns the real host paths that a container mounts directly, or as the device of a volume. */
    static List<Path> boundPaths(DockerSnapshot docker, JsonView container) throws IOException {
        List<Path> paths = new ArrayList<>();
        for (JsonView mount : container.list("Mounts")) {
            String source = mount.text("Type").equals("bind")
                    ? mount.text("Source")
                    : docker.volume(mount.text("Name")).text("Options", "device");
            if (source.startsWith("/") && Files.exists(Path.of(source))) {
                paths.add(Path.of(source).toRealPath());
            }
        }
        return paths;
    }

    static AdoptedVolume read(JsonView json) {
        return new AdoptedVolume(
                json.text("Name"),
                json.texts("Labels"),
                json.texts("Options"),
                new DataMove(Path.of(json.text("Source")), Path.of(json.text("Target"))),
                json.flag("Linked"));
    }

    Map<String, Object> json() {
        return Map.of(
                "Name", name,
                "Labels", labels,
                "Options", options,
                "Source", data.source().toString(),
                "Target", data.target().toString(),
                "Linked", linked);
    }

    boolean moves() {
        return !options.containsKey("device");
    }

    CreateVolume request() {
        return CreateVolume.newBuilder()
                .setName(name)
                .setDriver(Volumes.LOCAL)
                .putAllLabels(labels)
                .putAllDriverOpts(options)
                .build();
    }

    /** Moves the data into Skep's volume, which exists. */
    void take() throws IOException, InterruptedException {
        if (!moves()) {
            return;
        }
        if (!Files.isDirectory(DataMove.parent(data.source()))) {
            throw new IOException("volume " + name + " has disappeared from " + data.source()
                    + "; mount its disk, or run \"skep cluster adopt --undo\"");
        }
        data.run();
        if (linked && !Files.isSymbolicLink(data.source())) {
            Files.createSymbolicLink(data.source(), data.target());
            DiskSync.directory(DataMove.parent(data.source()));
        }
    }

    /** Reverses {@link #take}, however far that got. */
    void giveBack() throws IOException, InterruptedException {
        if (!moves()) {
            return;
        }
        data.settle();
        data.reversed().settle();
        if (Files.isSymbolicLink(data.source())) {
            AtomicFiles.delete(data.source());
        }
        boolean hasRecord = Files.exists(DataMove.parent(data.source()));
        if (!hasRecord && DataMove.hasEntries(data.target())) {
            throw new IOException(
                    "Docker's directory for " + data.source() + " is missing; mount its disk, or create it");
        }
        // Beside data that has not moved yet, Skep's volume has an empty directory.
        if (data.isPending() ? DataMove.hasEntries(data.target()) : hasRecord) {
            data.reversed().run();
        }
    }
}
