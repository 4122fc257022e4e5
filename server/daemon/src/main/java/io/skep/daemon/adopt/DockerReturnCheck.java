package io.skep.daemon.adopt;

import static io.skep.apitypes.finding.AdoptionFindings.blocker;
import static io.skep.apitypes.finding.AdoptionFindings.note;
import static io.skep.apitypes.finding.AdoptionFindings.warning;

import io.skep.apitypes.finding.Finding;
import io.skep.apitypes.finding.FindingCode;
import io.skep.common.adopt.MovedVolume;
import io.skep.common.adopt.ReturnRequest;
import io.skep.common.json.JsonView;
import io.skep.common.text.ByteSizes;
import io.skep.engine.volume.Volumes;
import io.skep.http.DockerSnapshot;
import io.skep.linux.SearchPath;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.LongSummaryStatistics;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;

/** Compares what a host hands back with what its Docker still has. */
final class DockerReturnCheck {
    private static final Path CONTAINERD_FILE = Path.of("/etc/containerd/config.toml");
    private static final Pattern CONTAINERD_ROOT = Pattern.compile("(?m)^root\\s*=\\s*[\"'](/[^\"']*)");

    private final ReturnRequest request;
    private final DockerSnapshot skep;
    private final DockerFiles docker;
    private final AdoptionRecords records;

    DockerReturnCheck(ReturnRequest request, DockerSnapshot skep, DockerFiles docker, AdoptionRecords records) {
        this.request = request;
        this.skep = skep;
        this.docker = docker;
        this.records = records;
    }

    /** Returns Docker's containers that have a successor or use a returned volume. */
    List<JsonView> replacedContainers() throws IOException {
        DockerSnapshot adopted = new DockerSnapshot(records.read(AdoptionRecords.SNAPSHOT));
        Set<String> volumes =
                request.volumes().stream().map(MovedVolume::target).collect(Collectors.toSet());
        Set<String> names = skep.containers().stream().map(DockerSnapshot::name).collect(Collectors.toSet());
        return docker.containers().stream()
                .filter(container -> adopted.container(container.text("ID")).has("Id")
                        || HostContainers.isHolder(container)
                        || HostContainers.isTask(container)
                        || request.projects().contains(DockerSnapshot.project(container))
                        || names.contains(DockerSnapshot.name(container))
                        || container.members("MountPoints").values().stream()
                                .anyMatch(mount -> volumes.contains(mount.text("Name"))))
                .toList();
    }

    List<Finding> run() throws IOException, InterruptedException {
        if (SearchPath.find("dockerd").isEmpty()
                || EngineUnits.property("docker.service", "LoadState").equals("not-found")) {
            return List.of(blocker(
                    FindingCode.LEAVE_UNSUPPORTED,
                    "Docker Engine is not installed with the unit docker.service; install its package first"));
        }
        List<Finding> findings = new ArrayList<>();
        checkContainers(findings);
        checkBinds(findings);
        long volumeBytes = 0;
        for (MovedVolume handover : request.volumes()) {
            volumeBytes += checkVolume(handover, findings);
        }
        Path images = imageDirectory();
        if (Files.getFileStore(DataMove.existing(images))
                .equals(Files.getFileStore(DataMove.existing(docker.root())))) {
            checkSpace(docker.root(), volumeBytes + imageBytes(), findings);
        } else {
            checkSpace(docker.root(), volumeBytes, findings);
            checkSpace(images, imageBytes(), findings);
        }
        return findings;
    }

    private static void checkSpace(Path directory, long needed, List<Finding> findings) throws IOException {
        long free = Files.getFileStore(DataMove.existing(directory)).getUsableSpace();
        if (needed > free) {
            findings.add(blocker(
                    FindingCode.LEAVE_UNSUPPORTED,
                    "Docker needs about " + ByteSizes.format(needed) + ", but " + directory + " has only "
                            + ByteSizes.format(free) + " free; remove unused images, or add space"));
        }
    }

    /** With the containerd store, the images are in containerd's root, which does not move with Docker's. */
    private Path imageDirectory() throws IOException {
        JsonView info = new DockerSnapshot(records.read(AdoptionRecords.SNAPSHOT)).info();
        boolean inContainerd = info.has("Driver")
                ? info.text("Driver").equals("overlayfs")
                : Files.notExists(docker.root().resolve("image/overlay2"));
        if (!inContainerd || Files.isDirectory(docker.root().resolve("containerd/daemon"))) {
            return docker.root();
        }
        Matcher root = CONTAINERD_ROOT.matcher(
                Files.isRegularFile(CONTAINERD_FILE)
                        ? Files.readString(CONTAINERD_FILE, StandardCharsets.ISO_8859_1)
                        : "");
        return Path.of(root.find() ? root.group(1) : "/var/lib/containerd");
    }

    private void checkContainers(List<Finding> findings) throws IOException, InterruptedException {
        boolean running = EngineUnits.runsDocker();
        List<String> replaced =
                replacedContainers().stream().map(DockerSnapshot::name).sorted().toList();
        for (JsonView container : docker.containers()) {
            String name = DockerSnapshot.name(container);
            if (running && replaced.contains(name) && DockerSnapshot.isRunning(container)) {
                findings.add(blocker(
                        FindingCode.LEAVE_UNSUPPORTED,
                        "Docker runs the container " + name + ", which would be replaced; stop it first"));
            } else if (!running && !replaced.contains(name) && docker.startsByItself(container.text("ID"))) {
                findings.add(warning(
                        FindingCode.LEAVE_DIFFERS,
                        "Docker's old container " + name
                                + " loses its restart policy, because its data may have changed"));
            }
        }
        if (!replaced.isEmpty()) {
            findings.add(note(
                    FindingCode.LEAVE_DIFFERS,
                    "Docker's old containers are removed before they can start: " + String.join(", ", replaced)));
        }
    }

    /** Docker would create the source of such a bind mount again, empty. */
    private void checkBinds(List<Finding> findings) {
        Path volumes = DockerSettings.load(DockerSettings.SKEP_FILE).dataRoot().resolve("engine/volumes");
        for (JsonView container : skep.containers()) {
            for (JsonView mount : container.list("Mounts")) {
                Path source = Path.of(mount.text("Source"));
                if (DockerSnapshot.isRunning(container)
                        && mount.text("Type").equals("bind")
                        && source.startsWith(volumes)
                        && container.at("HostConfig").fields().toString().contains(volumes.toString())) {
                    findings.add(warning(
                            FindingCode.LEAVE_DIFFERS,
                            "container " + DockerSnapshot.name(container) + " mounts " + source
                                    + ", whose data moves to "
                                    + docker.root().resolve("volumes").resolve(volumes.relativize(source))
                                    + "; mount the volume by its name first"));
                }
            }
        }
    }

    /** Returns the number of bytes that are copied. */
    private long checkVolume(MovedVolume handover, List<Finding> findings) throws IOException {
        JsonView volume = skep.volume(handover.source());
        Path source = Path.of(volume.text("Mountpoint"));
        Path target = docker.volumeData(handover.target());
        if (ReturnedVolumes.isInPlace(volume, target)) {
            return 0;
        }
        if (!Files.isSymbolicLink(target) && DataMove.hasEntries(target)) {
            findings.add(
                    AdoptedVolume.isRelocated(target)
                            ? blocker(
                                    FindingCode.LEAVE_UNSUPPORTED,
                                    "Docker has other data for volume " + handover.target() + ", mounted or linked at "
                                            + target + "; detach it")
                            : note(
                                    FindingCode.LEAVE_DIFFERS,
                                    "Docker has old data for volume " + handover.target()
                                            + ", which is kept under another name"));
        }
        if (!ReturnedVolumes.moves(volume)
                || DataMove.canRename(
                        Path.of(skep.root()),
                        DockerPaths.uncovered(docker.root()).equals(docker.root()) ? target : docker.root())) {
            return 0;
        }
        long bytes = Volumes.sizeBytes(source);
        findings.add(warning(
                FindingCode.LEAVE_DIFFERS,
                "volume " + handover.target() + " (" + ByteSizes.format(bytes)
                        + ") is copied while the apps are down, because " + docker.root()
                        + " is on another file system"));
        return bytes;
    }

    private long imageBytes() throws IOException {
        // A reinstalled Docker has lost the adopted images with its containers.
        Collection<String> adopted = docker.containers().isEmpty()
                ? List.of()
                : records.read(AdoptionRecords.IMAGES).texts().values();
        LongSummaryStatistics sizes = skep.images().stream()
                .filter(image -> !adopted.contains(image.text("Id")))
                .mapToLong(image -> image.number("Size"))
                .summaryStatistics();
        // Docker unpacks each archive on disk before it loads it.
        return sizes.getSum() + Math.max(0, sizes.getMax());
    }
}
