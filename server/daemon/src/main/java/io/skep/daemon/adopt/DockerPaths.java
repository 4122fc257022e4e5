package io.skep.daemon.adopt;

import io.skep.common.json.JsonView;
import io.skep.engine.file.HostMounts;
import io.skep.engine.volume.ReadOnlyViews;
import io.skep.http.DockerSnapshot;
import io.skep.linux.AtomicFiles;
import io.skep.linux.SearchPath;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Stream;

/**
 * Shows Skep's volumes and logs at Docker's paths, by bind mounts: backup tools follow no symbolic link, and would
 * mirror an empty directory.
 *
 * <p>People take Docker's data root for a leftover and delete it, so the mounts are read-only and private.
 *
 * @param docker Docker's data root
 * @param own the directory with Skep's {@code volumes} and {@code containers}
 */
record DockerPaths(Path docker, Path own) {
    /** Docker's data root without the mounts. */
    private static final Path UNCOVERED = Path.of("/run/skep-docker");

    private static final Path STAGED = Path.of("/run/skep-docker-staged");
    private static final String PURGE_SCRIPT = "/var/lib/docker/nuke-graph-directory.sh";
    private static final String RECORD = "docker-paths.json";
    private static final Path SERVICE = Path.of("/etc/systemd/system/skep-docker-paths.service");
    private static final Path WATCH = Path.of("/etc/systemd/system/skep-docker-paths.path");

    /** Returns why the mounts would hide something that is still in use, or an empty string. */
    static String obstacle(DockerSnapshot snapshot, Path dataRoot, Map<String, AdoptedVolume> volumes, Set<Path> strays)
            throws IOException {
        Path docker = Path.of(snapshot.root());
        Path hidden = DataMove.existing(docker).resolve("volumes");
        if (DataMove.existing(dataRoot).startsWith(hidden)) {
            return "Skep's data root is in there";
        }
        for (AdoptedVolume volume : volumes.values()) {
            Path device = Path.of(volume.options().getOrDefault("device", ""));
            if (device.startsWith(hidden) || device.startsWith(docker.resolve("volumes"))) {
                return "volume " + volume.name() + " still needs its directory there";
            }
        }
        return strays.stream()
                .findFirst()
                .map(path -> "a container still needs " + path)
                .orElse("");
    }

    /** Returns the directories among Docker's volumes that containers mount by their paths, and that are no volumes. */
    static Set<Path> strays(DockerSnapshot snapshot) throws IOException {
        Path volumes = DataMove.existing(Path.of(snapshot.root()).resolve("volumes"));
        Set<Path> found = new TreeSet<>();
        for (JsonView container : snapshot.containers()) {
            for (Path path : AdoptedVolume.boundPaths(snapshot, container)) {
                if (path.startsWith(volumes) && !path.equals(volumes)) {
                    Path inside = volumes.relativize(path);
                    if (inside.getNameCount() > 1
                            ? !inside.getName(1).toString().equals("_data")
                            : !isVolume(path)) {
                        found.add(volumes.resolve(inside.getName(0)));
                    }
                }
            }
        }
        return found;
    }

    private static boolean isVolume(Path directory) throws IOException {
        if (!Files.isDirectory(directory.resolve("_data"))) {
            return false;
        }
        try (Stream<Path> entries = Files.list(directory)) {
            return entries.allMatch(entry -> entry.endsWith("_data") || entry.endsWith("opts.json"));
        }
    }

    /** Returns where the files of a data root of Docker's can be read. */
    static Path uncovered(Path docker) throws IOException {
        return Files.isDirectory(UNCOVERED)
                        && HostMounts.isMounted(UNCOVERED)
                        && Files.exists(docker)
                        && Files.isSameFile(UNCOVERED, docker)
                ? UNCOVERED
                : docker;
    }

    /** Mounts them now and at each boot. */
    void install(AdoptionRecords records) throws IOException, InterruptedException {
        records.writeJson(RECORD, Map.of("Docker", docker.toString(), "Own", own.toString()));
        EngineUnits.write(SERVICE, """
                [Unit]
                Description=Skep's volumes and logs at Docker's paths
                RequiresMountsFor="%s" "%s"
                Before=skepd.service cron.service anacron.service smbd.service nfs-server.service
                ConditionPathExists=/usr/bin/skepd

                [Service]
                Type=oneshot
                ExecStart=/usr/bin/skepd adopt compose-paths
                """.formatted(docker, own));
        EngineUnits.write(WATCH, """
                [Unit]
                Description=Removal of Docker Engine, whose purge unmounts Docker's paths

                [Path]
                PathChanged=%s
                """.formatted(SearchPath.find("dockerd").orElse("/usr/bin/dockerd")));
        EngineUnits.link(SERVICE, "multi-user.target");
        EngineUnits.link(WATCH, "multi-user.target");
        mount();
    }

    /** Starts to notice the removal of Docker. systemd takes a moment for that, so it follows the start of the apps. */
    static void watch(AdoptionRecords records) throws IOException, InterruptedException {
        if (records.has(RECORD)) {
            HostCommand.run("systemctl", "daemon-reload");
            HostCommand.run("systemctl", "start", String.valueOf(WATCH.getFileName()));
        }
    }

    static void refresh(AdoptionRecords records) throws IOException, InterruptedException {
        if (records.has(RECORD)) {
            read(records).mount();
        }
    }

    /** Gives Docker its directories back. */
    static void remove(AdoptionRecords records) throws IOException, InterruptedException {
        if (records.has(RECORD)) {
            if (EngineUnits.isActive(String.valueOf(WATCH.getFileName()))) {
                HostCommand.run("systemctl", "stop", String.valueOf(WATCH.getFileName()));
            }
            for (Path unit : List.of(SERVICE, WATCH)) {
                EngineUnits.unlink(unit, "multi-user.target");
                AtomicFiles.delete(unit);
            }
            DockerPaths paths = read(records);
            for (String directory : ReadOnlyViews.DIRECTORIES) {
                paths.unmount(directory);
            }
            if (Files.isDirectory(UNCOVERED) && HostMounts.isMounted(UNCOVERED)) {
                HostCommand.run("umount", "--lazy", UNCOVERED.toString());
            }
            records.delete(RECORD);
        }
    }

    private static DockerPaths read(AdoptionRecords records) throws IOException {
        JsonView record = records.read(RECORD);
        return new DockerPaths(Path.of(record.text("Docker")), Path.of(record.text("Own")));
    }

    private void mount() throws IOException, InterruptedException {
        awaitPurge();
        Files.createDirectories(docker);
        if (!HostMounts.isMounted(Files.createDirectories(UNCOVERED))) {
            HostCommand.run("mount", "--bind", "--make-private", docker.toString(), UNCOVERED.toString());
        }
        for (String directory : ReadOnlyViews.DIRECTORIES) {
            Path target = Files.createDirectories(docker.resolve(directory));
            Path source = Files.createDirectories(own.resolve(directory));
            if (Files.isSameFile(source, target)
                    && !Files.isWritable(target)
                    && (ReadOnlyViews.showMounts() || !hasMountsBelow(target))) {
                continue;
            }
            unmount(directory);
            // Somebody may be wiping the target right now, so the mount is read-only before it appears there.
            String staged = Files.createDirectories(STAGED).toString();
            HostCommand.run("mount", "--bind", "--make-private", source.toString(), staged);
            try {
                HostCommand.run("mount", "--options", "remount,bind,ro", staged);
                HostCommand.run("mount", "--bind", "--make-private", staged, target.toString());
            } finally {
                HostCommand.run("umount", "--lazy", staged);
            }
        }
        new ReadOnlyViews(own).showAll();
    }

    /**
     * The purge of Debian's package lists the mounts, unmounts them and wipes the data root. It fails if a mount comes
     * or goes meanwhile.
     */
    private static void awaitPurge() {
        ProcessHandle.allProcesses()
                .filter(process -> process.info()
                        .arguments()
                        .filter(words -> List.of(words).contains(PURGE_SCRIPT))
                        .isPresent())
                .forEach(process -> process.onExit().join());
    }

    private static boolean hasMountsBelow(Path target) throws IOException {
        Path real = target.toRealPath();
        return HostMounts.all().stream()
                .map(HostMounts.MountInfo::target)
                .anyMatch(each -> each.startsWith(real) && !each.equals(real));
    }

    private boolean isShown(String directory) throws IOException {
        Path target = docker.resolve(directory);
        return Files.isDirectory(target)
                && Files.isDirectory(own.resolve(directory))
                && Files.isSameFile(target, own.resolve(directory));
    }

    private void unmount(String directory) throws IOException, InterruptedException {
        if (isShown(directory)) {
            HostCommand.run("umount", "--lazy", docker.resolve(directory).toString());
        }
    }
}
