package io.skep.engine.gate;

import io.skep.common.container.ProjectMember;
import io.skep.engine.record.ContainerRecord;
import io.skep.engine.record.DataHolds;
import io.skep.engine.record.MountPoint;
import io.skep.linux.AtomicFiles;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Keeps containers away from the data that a restore replaces, and from a project that is being restored or has another
 * node. The holds are in a file, so they also apply to the restart policies after a crash. Thread-safe.
 */
public final class HeldData {
    private static final Logger LOG = LoggerFactory.getLogger(HeldData.class);

    private final Path file;
    private final DataLocations locations;
    private final Set<String> withoutCreations = ConcurrentHashMap.newKeySet();
    private volatile List<DataHolds.Hold> holds = List.of();

    HeldData(Path directory, DataLocations locations) {
        this.file = directory.resolve("holds.pb");
        this.locations = locations;
        try {
            if (Files.exists(file)) {
                holds = DataHolds.parseFrom(Files.readAllBytes(file)).getHoldsList();
            }
        } catch (IOException e) {
            LOG.warn("ignoring the damaged file {}: {}", file, e.getMessage());
        }
    }

    /** Durably adds a hold. An earlier one of its project stays in effect. */
    public synchronized void place(DataHolds.Hold hold) throws IOException {
        if (!holds.contains(hold)) {
            write(Stream.concat(holds.stream(), Stream.of(hold)).toList());
        }
    }

    public synchronized void release(String project) throws IOException {
        if (has(project)) {
            write(holds.stream().filter(hold -> !isOf(hold, project, false)).toList());
        }
    }

    private static boolean isOf(DataHolds.Hold hold, String project, boolean move) {
        return hold.getProject().equals(project) && hold.getReason().isEmpty() != move;
    }

    /** Returns why a project is held for a change of its node. */
    public Optional<String> move(String project) {
        return holds.stream()
                .filter(hold -> isOf(hold, project, true))
                .map(DataHolds.Hold::getReason)
                .findFirst();
    }

    /**
     * Durably replaces that hold.
     *
     * @param reason completes "project NAME "; empty releases it
     * @param ownIds the containers that may still be created
     */
    public synchronized void setMove(String project, String reason, List<String> ownIds) throws IOException {
        DataHolds.Hold wanted = DataHolds.Hold.newBuilder()
                .setProject(project)
                .setWhole(true)
                .setReason(reason)
                .addAllOwnIds(ownIds)
                .build();
        List<DataHolds.Hold> next = Stream.concat(
                        holds.stream().filter(hold -> !isOf(hold, project, true)),
                        Stream.of(wanted).filter(_ -> !reason.isEmpty()))
                .toList();
        if (!Set.copyOf(next).equals(Set.copyOf(holds))) {
            write(next);
        }
    }

    /** Refuses a project's new containers until the result is closed or the daemon ends. Its present ones may start. */
    public StartGate.Permit refuseCreations(String project) {
        withoutCreations.add(project);
        return () -> withoutCreations.remove(project);
    }

    /** Returns whether a restore holds a project. */
    public boolean has(String project) {
        return holds.stream().anyMatch(hold -> isOf(hold, project, false));
    }

    private void write(List<DataHolds.Hold> next) throws IOException {
        AtomicFiles.write(file, DataHolds.newBuilder().addAllHolds(next).build().toByteArray());
        holds = next;
    }

    /** Returns whether a hold applies to a container. One that mounts a directory above the data sees the new data. */
    public boolean covers(DataHolds.Hold hold, ContainerRecord container) {
        List<Path> sources = hold.getSourcesList().stream()
                .map(source -> locations.of(source).path())
                .toList();
        List<Path> holes = hold.getHolesList().stream().map(Path::of).toList();
        return (hold.getWhole()
                        && !Writers.isTask(container)
                        && hold.getProject().equals(projectOf(container)))
                || container.getMountsList().stream()
                        .filter(mount ->
                                Writers.isVolume(mount) || mount.getType().equals("bind"))
                        .map(mount -> locations.of(mount, "").path())
                        .anyMatch(path -> sources.stream()
                                .anyMatch(source -> path.startsWith(source)
                                        && holes.stream()
                                                .noneMatch(hole -> path.startsWith(hole) && !source.startsWith(hole))));
    }

    /** Returns a host path without symbolic links, or as it is spelled if its file server hangs. */
    public Path realPath(String hostPath) {
        return locations.of(hostPath).path();
    }

    /** Returns whether a container can write to one of some real paths, or to a part of one. */
    public boolean mayWrite(ContainerRecord container, List<Path> paths) {
        return container.getMountsList().stream()
                .filter(mount -> mount.getWritable()
                        && (Writers.isVolume(mount) || mount.getType().equals("bind")))
                .map(mount -> locations.of(mount, "").path())
                .anyMatch(place -> paths.stream().anyMatch(path -> path.startsWith(place) || place.startsWith(path)));
    }

    /** Returns the name under which a container is held: that of its Compose project, or else its own. */
    public static String projectOf(ContainerRecord container) {
        Map<String, String> labels = container.getConfig().getLabelsMap();
        return ProjectMember.projectOf(labels).orElse(container.getName());
    }

    List<StartRefusal> checkCreation(ContainerRecord container) {
        if (holds.stream().anyMatch(hold -> hold.getOwnIdsList().contains(container.getId()))) {
            return List.of();
        }
        return withoutCreations.contains(projectOf(container))
                ? List.of(refusal(projectOf(container), ""))
                : checkStart(container);
    }

    List<StartRefusal> checkStart(ContainerRecord container) {
        return holds.stream()
                .filter(hold -> !container.getForDrill() && covers(hold, container))
                .map(hold -> refusal(hold.getProject(), hold.getReason()))
                .toList();
    }

    private static StartRefusal refusal(String project, String reason) {
        return new StartRefusal(
                StartRefusal.Reason.HELD,
                MountPoint.newBuilder().setDestination("/").build(),
                "project " + project + " "
                        + (reason.isEmpty()
                                ? "is being restored from a backup; wait for that. If it has failed, repeat it, or run this on the node"
                                : reason + ". To run it here all the same, on this node's own data")
                        + ": skep app restore --release " + project);
    }
}
