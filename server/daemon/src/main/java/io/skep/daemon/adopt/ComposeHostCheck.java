package io.skep.daemon.adopt;

import static io.skep.apitypes.finding.AdoptionFindings.blocker;
import static io.skep.apitypes.finding.AdoptionFindings.note;
import static io.skep.apitypes.finding.AdoptionFindings.warning;

import io.skep.apitypes.finding.AdoptionFindings;
import io.skep.apitypes.finding.Finding;
import io.skep.apitypes.finding.FindingCode;
import io.skep.common.json.JsonView;
import io.skep.common.text.ByteSizes;
import io.skep.engine.volume.Volumes;
import io.skep.http.DockerSnapshot;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Consumer;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** Lists what the adoption of a Compose host does to its volumes, images and disk, and what prevents it. */
final class ComposeHostCheck {
    private final DockerSnapshot docker;
    private final JsonView usage;
    private final Path dataRoot;
    private final Consumer<Finding> report;

    /** @param usage the response of {@code /system/df} */
    ComposeHostCheck(DockerSnapshot docker, JsonView usage, Path dataRoot, Consumer<Finding> report) {
        this.docker = docker;
        this.usage = usage;
        this.dataRoot = dataRoot;
        this.report = report;
    }

    /** Returns the sockets of users' own Docker daemons. */
    static List<Path> rootlessSockets() throws IOException {
        Path users = Path.of("/run/user");
        if (!Files.isDirectory(users)) {
            return List.of();
        }
        try (Stream<Path> directories = Files.list(users)) {
            return directories
                    .map(directory -> directory.resolve("docker.sock"))
                    .filter(Files::exists)
                    .toList();
        }
    }

    void run(List<String> managedPlugins) throws IOException {
        Map<String, AdoptedVolume> planned = AdoptedVolume.plan(docker, dataRoot.resolve("engine/volumes"));
        Set<Path> strays = DockerPaths.strays(docker);
        long copiedBytes = 0;
        for (JsonView volume : docker.volumes()) {
            AdoptedVolume adopted = planned.get(volume.text("Name"));
            if (adopted != null) {
                copiedBytes += checkVolume(volume, adopted);
            } else if (strays.stream().noneMatch(path -> path.endsWith(volume.text("Name")))) {
                // Docker lists any directory there as a volume.
                checkOmitted(volume, managedPlugins);
            }
        }
        String obstacle = DockerPaths.obstacle(docker, dataRoot, planned, strays);
        if (planned.values().stream().anyMatch(AdoptedVolume::moves)) {
            report.accept(warning(
                    FindingCode.ADOPTION_VOLUME_DIFFERS,
                    "volumes move from " + docker.root() + "/volumes to " + dataRoot.resolve("engine/volumes")
                            + describeOldPath(obstacle)));
        }
        Path root = DataMove.existing(Path.of(docker.root()));
        List<String> inside = Stream.concat(
                        Stream.concat(Stream.of(dataRoot), strays.stream()).map(Path::toString),
                        planned.values().stream().map(volume -> volume.options().getOrDefault("device", "")))
                .filter(path -> Path.of(path).startsWith(root))
                .toList();
        if (!inside.isEmpty()) {
            report.accept(warning(
                    FindingCode.ADOPTION_HOST_DIFFERS,
                    "never delete " + root + " or purge Docker's package, which may delete it: Skep will have data in "
                            + String.join(", ", inside)));
        }
        for (JsonView container : docker.containers()) {
            checkGpus(container);
            if (!obstacle.isEmpty()) {
                checkBinds(container);
            }
            checkImage(container);
        }
        checkSpace(copiedBytes);
    }

    private static String describeOldPath(String obstacle) {
        if (!obstacle.isEmpty()) {
            return "; change any backup job that reads the old path, which cannot show them because " + obstacle;
        }
        return "; the old path shows them read-only, so change any job or share on the host that writes there";
    }

    /** Skep passes GPUs only by CDI. */
    private void checkGpus(JsonView container) throws IOException {
        boolean wanted = container.text("HostConfig", "Runtime").equals("nvidia")
                || container.list("HostConfig", "DeviceRequests").stream()
                        .anyMatch(request -> request.text("Driver").equals("nvidia")
                                || request.list("Capabilities").stream()
                                        .anyMatch(all -> all.strings().contains("gpu")));
        if (wanted && DockerSnapshot.isRunning(container) && !hasGpuSpec()) {
            add(
                    container,
                    blocker(
                            FindingCode.ADOPTION_CONTAINER_UNSUPPORTED,
                            "container " + DockerSnapshot.name(container)
                                    + " uses a GPU, but the host has no CDI spec for one; create it with: nvidia-ctk cdi generate --output=/etc/cdi/nvidia.yaml"));
        }
    }

    private static boolean hasGpuSpec() throws IOException {
        for (Path directory : List.of(Path.of("/etc/cdi"), Path.of("/var/run/cdi"))) {
            if (Files.isDirectory(directory)) {
                try (DirectoryStream<Path> specs = Files.newDirectoryStream(directory, "*.{json,yaml}")) {
                    for (Path spec : specs) {
                        if (Files.readString(spec, StandardCharsets.ISO_8859_1).contains("/gpu")) {
                            return true;
                        }
                    }
                }
            }
        }
        return false;
    }

    private List<JsonView> users(JsonView volume) {
        return docker.containers().stream()
                .filter(container -> container.list("Mounts").stream()
                        .anyMatch(mount -> mount.text("Name").equals(volume.text("Name"))))
                .toList();
    }

    private void add(JsonView container, Finding finding) {
        String project = DockerSnapshot.project(container);
        report.accept(project.isEmpty() ? finding : AdoptionFindings.ofProject(project, finding));
    }

    private void checkOmitted(JsonView volume, List<String> managedPlugins) {
        String driver = volume.text("Driver");
        String text = "volume " + volume.text("Name");
        if (DockerDataCopy.isLocal(volume)) {
            text += " has no directory " + volume.text("Mountpoint") + "; mount its disk, or remove the volume";
        } else if (managedPlugins.contains(driver) || managedPlugins.contains(driver + ":latest")) {
            text += " belongs to the plugin " + driver
                    + ", which stops with Docker; mount its storage on the host instead";
        } else {
            report.accept(note(FindingCode.ADOPTION_VOLUME_CARRIED_OVER, text + " stays with the plugin " + driver));
            return;
        }
        List<JsonView> users = users(volume);
        if (users.isEmpty()) {
            report.accept(warning(FindingCode.ADOPTION_VOLUME_NOT_COPIED, text));
        } else {
            add(users.getFirst(), blocker(FindingCode.ADOPTION_VOLUME_UNSUPPORTED, text));
        }
    }

    /** Returns the number of bytes that are copied. */
    private long checkVolume(JsonView volume, AdoptedVolume adopted) throws IOException {
        JsonView user = users(volume).stream().findFirst().orElse(JsonView.EMPTY);
        String name = "volume " + volume.text("Name").replaceFirst("^([0-9a-f]{12})[0-9a-f]{52}$", "$1");
        long bytes = usage.list("Volumes").stream()
                .filter(each -> each.text("Name").equals(volume.text("Name")))
                .mapToLong(each -> Math.max(0, each.number("UsageData", "Size")))
                .sum();
        if (volume.has("Options", "size")) {
            add(
                    user,
                    blocker(
                            FindingCode.ADOPTION_VOLUME_QUOTA,
                            name + " has a size quota, which Skep does not support"));
        } else if (volume.text("Options", "type").equals("tmpfs")) {
            add(
                    user,
                    warning(
                            FindingCode.ADOPTION_VOLUME_DIFFERS,
                            name + " is in memory, and starts empty as after a reboot"));
        } else if (volume.has("Options", "device")) {
            add(
                    user,
                    note(
                            FindingCode.ADOPTION_VOLUME_CARRIED_OVER,
                            name + " keeps its driver options, and its data stays in place"));
        } else if (!adopted.moves()) {
            add(
                    user,
                    warning(
                            FindingCode.ADOPTION_VOLUME_DIFFERS,
                            name + " has a symbolic link or a mount, so its data stays in "
                                    + adopted.options().get("device")
                                    + "; Skep mounts it from there, but cannot move it or back it up"));
        } else if (!DataMove.canRename(adopted.data().source(), adopted.data().target())) {
            add(
                    user,
                    warning(
                            FindingCode.ADOPTION_VOLUME_DIFFERS,
                            name + " (" + ByteSizes.format(bytes) + ") is copied while the apps are down, because "
                                    + dataRoot + " is on another file system"));
            return bytes;
        } else if (user.has("Id") || name.endsWith(volume.text("Name"))) {
            // Unused anonymous volumes move too, but a host may have hundreds.
            add(
                    user,
                    note(
                            FindingCode.ADOPTION_VOLUME_CARRIED_OVER,
                            name + " (" + ByteSizes.format(bytes) + ") moves without a copy"
                                    + (adopted.linked()
                                            ? "; its old path is in use, and becomes a symbolic link"
                                            : "")));
        }
        return 0;
    }

    /** For a host on which Docker's paths will not show Skep's volumes and logs. */
    private void checkBinds(JsonView container) throws IOException {
        String name = "container " + DockerSnapshot.name(container);
        Path root = DataMove.existing(Path.of(docker.root()));
        Path volumes = DataMove.existing(root.resolve("volumes"));
        for (Path path : AdoptedVolume.boundPaths(docker, container)) {
            if (volumes.equals(path.getParent()) && Files.exists(path.resolve("_data"))) {
                add(
                        container,
                        blocker(
                                FindingCode.ADOPTION_VOLUME_UNSUPPORTED,
                                name + " mounts " + path + ", whose data moves; mount the volume " + path.getFileName()
                                        + " instead"));
            } else if (List.of(root, volumes, root.resolve("containers")).contains(path)) {
                add(
                        container,
                        warning(
                                FindingCode.ADOPTION_CONTAINER_DIFFERS,
                                name + " mounts " + path
                                        + ", where it will find no current volumes or logs; change that source to "
                                        + dataRoot.resolve("engine")
                                                .resolve(
                                                        path.equals(volumes)
                                                                ? Path.of("volumes")
                                                                : root.relativize(path))
                                        + " afterwards"));
            } else if (path.startsWith(root)
                    && !(path.startsWith(volumes)
                            && volumes.relativize(path).toString().matches("[^/]+/_data(/.*)?"))) {
                add(
                        container,
                        warning(
                                FindingCode.ADOPTION_CONTAINER_DIFFERS,
                                name + " keeps using " + path + "; do not delete Docker's directory"));
            }
        }
    }

    private void checkImage(JsonView container) {
        String name = "container " + DockerSnapshot.name(container);
        if (!docker.image(container.text("Image")).has("Id")) {
            add(
                    container,
                    warning(
                            FindingCode.ADOPTION_CONTAINER_DIFFERS,
                            "Docker no longer has the image of " + name + ", so one is made of the container's files"));
        }
    }

    private void checkSpace(long volumeBytes) throws IOException {
        Set<String> wanted = ComposeHostSwitch.images(docker).stream()
                .map(image -> image.text("Id"))
                .collect(Collectors.toSet());
        long imageBytes = usage.number("LayersSize");
        long largest = 0;
        for (JsonView image : usage.list("Images")) {
            if (wanted.contains(image.text("Id"))) {
                largest = Math.max(largest, image.number("Size"));
            } else {
                imageBytes -= image.number("Size") - Math.max(0, image.number("SharedSize"));
            }
        }
        // Skep stores each layer packed and unpacked, and an earlier attempt may have done that already.
        long stored = Volumes.sizeBytes(dataRoot.resolve("containerd"));
        long missing = Math.max(0, 2 * Math.max(imageBytes, largest) - stored);
        // Docker assembles an archive on disk.
        long needed = volumeBytes + missing + Math.min(missing, largest);
        long free = Files.getFileStore(DataMove.existing(dataRoot)).getUsableSpace();
        report.accept(note(
                FindingCode.ADOPTION_COPY_SIZE,
                "images to copy: " + wanted.size() + "; disk space: about " + ByteSizes.format(needed) + " in "
                        + dataRoot + ", which has " + ByteSizes.format(free) + " free"));
        if (needed > free) {
            report.accept(blocker(
                    FindingCode.ADOPTION_DISK_LOW,
                    dataRoot + " lacks " + ByteSizes.format(needed - free) + "; remove unused images, or add space"));
        }
    }
}
