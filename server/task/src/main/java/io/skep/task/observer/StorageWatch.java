package io.skep.task.observer;

import io.skep.agent.exec.TaskFailure;
import io.skep.apitypes.finding.WaitingReason;
import io.skep.common.label.SkepLabel;
import io.skep.common.volume.MountLabels;
import io.skep.engine.container.Container;
import io.skep.engine.record.ContainerRecord;
import io.skep.engine.record.MountPoint;
import io.skep.engine.volume.StorageProbe;
import io.skep.task.data.path.HostPathCheck;
import io.skep.task.data.path.HostPathReader;
import io.skep.wire.HostPathState;
import io.skep.wire.MountFault;
import io.skep.wire.Task;
import io.skep.wire.TaskStorage;
import io.skep.wire.WatchedPath;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Checks a task's host paths before it starts, watches its mounts while it runs, and keeps the report on both.
 *
 * <p>The task's operations call it one after the other; any thread may read the report.
 */
public final class StorageWatch {
    private static final Logger LOG = LoggerFactory.getLogger(StorageWatch.class);
    private static final int FAULTS_MAX = 8;
    private static final Duration LAYER_PERIOD_MIN = Duration.ofSeconds(5);
    private static final Duration LAYER_PERIOD_MAX = Duration.ofMinutes(5);
    private static final Duration LAST_LOOK = Duration.ofSeconds(1);

    private final long startNanos = System.nanoTime();

    private volatile TaskStorage report;
    private @Nullable Map<String, String> pathsByTarget;
    private List<Watched> mounts = List.of();
    private @Nullable LayerGrowth layer;
    private long layerDueNanos = startNanos;

    /** A mount, with at most one call in progress. */
    private static final class Watched {
        final MountProbe probe;
        final String target;
        final boolean isChosen;
        MountProbe.Result result;

        @Nullable
        StorageProbe<MountProbe.Result> call;

        Watched(MountProbe probe, String target, boolean isChosen, MountProbe.Result result) {
            this.probe = probe;
            this.target = target;
            this.isChosen = isChosen;
            this.result = result;
        }

        void poll(int pid) throws InterruptedException {
            StorageProbe<MountProbe.Result> current = call == null ? StorageProbe.start(() -> probe.run(pid)) : call;
            boolean done = current.isDone();
            call = done ? null : current;
            if (done) {
                try {
                    result = current.get();
                } catch (IOException e) {
                    LOG.debug("failed to check the mount at {}: {}", target, e.getMessage());
                }
            } else if (current.isOverdue()) {
                result = new MountProbe.Result(
                        result.state(), probe.fault(MountFault.Kind.UNAVAILABLE, "no response"), false);
            }
        }
    }

    public StorageWatch(Task task) {
        this.report = task.getStatus().getContainer().getStorage();
    }

    public TaskStorage report() {
        return report;
    }

    /** Returns whether a local host path is still empty. Until its first file is reported, the task may fail over. */
    boolean awaitsFirstFile() {
        return mounts.stream()
                .map(mount -> mount.result)
                .anyMatch(result -> result.isEmpty()
                        && result.state() != null
                        && !result.state().getShared());
    }

    /** Lets the task wait unless its host paths have their data. */
    public void requireData(Task task) throws TaskFailure, InterruptedException {
        Map<String, HostPathState> states = new TreeMap<>();
        for (WatchedPath path : task.getWatchedPathsList()) {
            try {
                HostPathReader.Found found = path.hasExpected()
                        ? HostPathCheck.require(path.getExpected())
                        : HostPathCheck.read(path.getPath());
                if (found.exists()) {
                    boolean writable =
                            found.state().getWritable() || path.getExpected().getWritable();
                    states.put(
                            path.getPath(),
                            found.state().toBuilder().setWritable(writable).build());
                }
            } catch (IOException e) {
                if (path.hasExpected()) {
                    throw TaskFailure.waiting(WaitingReason.HOST_PATH_DATA, "waits: " + e.getMessage());
                }
            }
        }
        report = TaskStorage.newBuilder().addAllPaths(states.values()).build();
    }

    /** Checks the mounts of a running container, and returns whether the report has changed. */
    boolean poll(Task task, Container container) throws InterruptedException {
        ContainerRecord record = container.record();
        if (record.getMountsCount() == 0 || record.getState().getPid() == 0) {
            return false;
        }
        select(task, record);
        Map<String, HostPathState> states = new TreeMap<>();
        List<MountFault> faults = new ArrayList<>();
        for (Watched mount : mounts) {
            mount.poll(record.getState().getPid());
            Optional.ofNullable(mount.result.state()).ifPresent(state -> states.put(state.getPath(), state));
            Optional.ofNullable(mount.result.fault()).ifPresent(faults::add);
        }
        faults.addAll(bypassed(container));
        TaskStorage before = report;
        report = TaskStorage.newBuilder()
                .addAllPaths(states.values())
                .addAllFaults(faults.subList(0, Math.min(faults.size(), FAULTS_MAX)))
                .build();
        return !report.equals(before);
    }

    /** The watched paths of a running task change with its service's labels, and with an upgrade of the managers. */
    private void select(Task task, ContainerRecord container) {
        Map<String, String> paths = new HashMap<>();
        task.getWatchedPathsList().forEach(path -> paths.put(path.getTarget(), path.getPath()));
        if (!paths.equals(pathsByTarget)) {
            mounts = container.getMountsList().stream()
                    .filter(mount -> paths.containsKey(mount.getDestination()) || takesWrites(task, mount))
                    .map(mount -> watch(task, mount, paths.get(mount.getDestination())))
                    .toList();
            pathsByTarget = paths;
        }
    }

    /** A replicated volume has its own checks, and a blocked call would keep its node from unmounting it. */
    private static boolean takesWrites(Task task, MountPoint mount) {
        return mount.getWritable()
                && switch (mount.getType()) {
                    case "bind" -> !MountLabels.isSystemPath(mount.getSource());
                    case "volume" ->
                        task.getVolumeClaimsList().stream()
                                .noneMatch(claim -> claim.getName().equals(mount.getName())
                                        && !claim.getReplicaId().isEmpty());
                    default -> true;
                };
    }

    private Watched watch(Task task, MountPoint mount, @Nullable String remembered) {
        String target = mount.getDestination();
        // The engine adds binds of its own, and the image adds volumes.
        boolean isChosen = task.getSpec().getContainer().getMountsList().stream()
                .anyMatch(wanted -> !wanted.getSource().isEmpty()
                        && !wanted.getVolumeOptions().containsLabels(SkepLabel.VOLUME_ANONYMOUS.key())
                        && MountLabels.normalized(wanted.getTarget()).equals(target));
        String bound = isChosen && mount.getType().equals("bind") ? mount.getSource() : "";
        MountProbe.Result known = new MountProbe.Result(
                report.getPathsList().stream()
                        .filter(state -> state.getPath().equals(remembered))
                        .findFirst()
                        .orElse(null),
                report.getFaultsList().stream()
                        .filter(fault ->
                                fault.getTarget().equals(target) && fault.getKind() != MountFault.Kind.BYPASSED)
                        .findFirst()
                        .orElse(null),
                false);
        return new Watched(
                new MountProbe(mount, remembered == null ? bound : remembered, remembered != null, known),
                target,
                isChosen,
                known);
    }

    private List<MountFault> bypassed(Container container) {
        List<Watched> empty = mounts.stream()
                .filter(mount -> mount.isChosen && mount.result.isEmpty())
                .toList();
        if (empty.isEmpty()) {
            return List.of();
        }
        String directory = report.getFaultsList().stream()
                .filter(fault -> fault.getKind() == MountFault.Kind.BYPASSED)
                .map(MountFault::getDetail)
                .findFirst()
                .orElseGet(() -> growingDirectory(container));
        return directory.isEmpty()
                ? List.of()
                : empty.stream()
                        .map(mount -> mount.probe.fault(MountFault.Kind.BYPASSED, directory))
                        .toList();
    }

    private String growingDirectory(Container container) {
        long now = System.nanoTime();
        if (now - layerDueNanos < 0) {
            return "";
        }
        // A volume may stay empty for good, so an older task is measured less often.
        layerDueNanos =
                now + Math.clamp((now - startNanos) / 10, LAYER_PERIOD_MIN.toNanos(), LAYER_PERIOD_MAX.toNanos());
        if (layer == null) {
            String upper = container.layerDirectories().get("UpperDir");
            if (upper == null) {
                return "";
            }
            layer = new LayerGrowth(Path.of(upper));
        }
        try {
            layer.measure();
        } catch (IOException e) {
            LOG.debug("failed to measure the layer of container {}: {}", container.id(), e.getMessage());
        }
        return layer.dataDirectory(
                mounts.stream().anyMatch(mount -> mount.probe.isForData() && !mount.result.isEmpty()));
    }

    /** Notes whether the task has left files behind: a short one is never polled, and an inbox may be empty again. */
    public void taskEnded() throws InterruptedException {
        List<HostPathState> known = report.getPathsList();
        if (known.isEmpty()) {
            return;
        }
        StorageProbe<TaskStorage> call = StorageProbe.start(() -> {
            TaskStorage.Builder last = TaskStorage.newBuilder();
            for (HostPathState state : known) {
                last.addPaths(HostPathReader.refresh(state));
            }
            return last.build();
        });
        call.await(LAST_LOOK);
        try {
            if (call.isDone()) {
                report = call.get();
            }
        } catch (IOException e) {
            LOG.debug("failed to read the host paths of an ended task: {}", e.getMessage());
        }
    }
}
