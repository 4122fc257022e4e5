package io.skep.simulation.invariants;

import io.skep.control.data.volume.PeriodicCopies;
import io.skep.simulation.environment.SimulatedVolumes;
import io.skep.simulation.environment.ViolationRecorder;
import io.skep.store.ClusterState;
import io.skep.store.Commit;
import io.skep.wire.CopyLocation;
import io.skep.wire.NodeStatus;
import io.skep.wire.PeriodicSetState;
import io.skep.wire.VolumeClaim;
import io.skep.wire.VolumeOperation;
import io.skep.wire.VolumeRecord;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Objects;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * Checks periodic copies and their failovers. A failover is the only change of the owner after which
 * {@link AcknowledgedWrites} accepts older data, so a move or a failback must lose nothing.
 */
public final class PeriodicRules {
    public static final String FENCING = "stopped source";
    public static final String ONE_MOMENT = "consistent set";
    public static final String LOSS = "stated loss";
    public static final String KEPT = "newer files";

    /** Looks into the standbys. */
    public interface StoredCopies {
        /** Returns the last write of a volume or host path in a copy, or null. */
        @Nullable
        Long find(CopyLocation location, String source);
    }

    /** Data that a failover has left behind. */
    private record Newer(String nodeId, VolumeRecord volume, SimulatedVolumes.Copy copy, long lastWrite) {}

    private final ViolationRecorder verdict;
    private final SimulatedVolumes volumes;
    private final AcknowledgedWrites writes;
    private final NavigableMap<Instant, Map<String, Long>> acknowledged = new TreeMap<>();
    private final List<Map<String, Long>> captures = new ArrayList<>();
    private final List<Newer> newer = new ArrayList<>();
    private final Map<String, Instant> lastReady = new HashMap<>();
    private ClusterState state = ClusterState.empty();
    private Instant promise = Instant.MIN;

    public PeriodicRules(ViolationRecorder verdict, SimulatedVolumes volumes, AcknowledgedWrites writes) {
        this.verdict = verdict;
        this.volumes = volumes;
        this.writes = writes;
    }

    /** Says up to when a preview has promised that all writes survive. */
    public void setPromise(Instant until) {
        promise = until;
    }

    /** A source has read these last writes at one moment. */
    public void onCapture(Map<String, Long> data) {
        captures.add(data);
    }

    /** Each recorded copy must exist, with all writes from before its time. */
    public void onTurn(Instant now, StoredCopies copies) {
        acknowledged.put(now, writes.snapshot());
        state.nodes().values().stream()
                .filter(node -> node.getStatus().getState() == NodeStatus.State.READY)
                .forEach(node -> lastReady.put(node.getId(), now));
        for (VolumeRecord volume : state.volumes().values()) {
            if (PeriodicCopies.hasCopy(volume) && !PeriodicCopies.isInstalling(volume)) {
                requireStatedWrites(
                        volume,
                        copies.find(PeriodicCopies.copy(volume).getLocation(), AcknowledgedWrites.source(volume)));
            }
        }
    }

    /** The copy may be of a later time, at which a restore had replaced those writes. */
    private void requireStatedWrites(VolumeRecord volume, @Nullable Long lastWrite) {
        String name = AcknowledgedWrites.firstName(AcknowledgedWrites.source(volume));
        if (lastWrite == null
                || acknowledged.tailMap(asOf(volume)).values().stream()
                        .noneMatch(then -> volumes.contains(lastWrite, then.getOrDefault(name, 0L)))) {
            throw verdict.violation(
                    LOSS,
                    "the copy of " + name + " on " + PeriodicCopies.standbyId(volume)
                            + (lastWrite == null ? " is gone" : " lacks writes from before " + asOf(volume)));
        }
    }

    private static Instant asOf(VolumeRecord volume) {
        return Instant.ofEpochSecond(PeriodicCopies.copy(volume).getAsOf().getSeconds());
    }

    public void beforeInstallation(String nodeId, VolumeClaim claim) {
        VolumeRecord volume = state.volumes().get(claim.getName());
        if (volume != null && volume.getNodeId().equals(nodeId)) {
            throw verdict.violation(LOSS, nodeId + " installs a copy over the current data of " + claim.getName());
        }
    }

    public void committed(Commit commit) {
        state = commit.after();
        Map<String, Map<String, Long>> installed = new TreeMap<>();
        for (VolumeRecord before : commit.before().volumes().values()) {
            VolumeRecord after = state.volumes().get(before.getName());
            if (after != null && !PeriodicCopies.set(before).hasTakeover() && isUnattended(PeriodicCopies.set(after))) {
                requireAcceptedLoss(after);
            }
            if (after != null
                    && PeriodicCopies.isInstalling(before)
                    && PeriodicCopies.set(before).getTakeover().getMoveId().isEmpty()
                    && after.getNodeId().equals(PeriodicCopies.standbyId(before))) {
                String source = AcknowledgedWrites.source(before);
                installed
                        .computeIfAbsent(before.getNodeId(), _ -> new TreeMap<>())
                        .put(source, volumes.open(after.getNodeId(), source).lastWrite());
                onFailover(before, after.getNodeId());
            }
        }
        installed.forEach(this::requireOneMoment);
    }

    private static boolean isUnattended(PeriodicSetState set) {
        return set.hasTakeover()
                && !set.getTakeover().getRequested()
                && set.getTakeover().getMoveId().isEmpty();
    }

    private void onFailover(VolumeRecord volume, String ownerId) {
        String source = AcknowledgedWrites.source(volume);
        String formerId = volume.getNodeId();
        if (writes.canWrite(formerId, source)) {
            throw verdict.violation(FENCING, source + " goes to " + ownerId + " while " + formerId + " still writes");
        }
        SimulatedVolumes.Copy copy = volumes.open(ownerId, source);
        requireStatedWrites(volume, copy.lastWrite());
        if (!writes.isCurrent(source, copy) && asOf(volume).isBefore(promise)) {
            throw verdict.violation(LOSS, source + " returns to " + asOf(volume) + ", which the preview did not say");
        }
        SimulatedVolumes.Copy left = volumes.find(formerId, source);
        if (left != null && !writes.isCurrent(source, copy)) {
            newer.add(new Newer(formerId, volume, left, left.lastWrite()));
        }
        writes.onRestore(ownerId, source);
    }

    private void requireAcceptedLoss(VolumeRecord volume) {
        String name = AcknowledgedWrites.firstName(AcknowledgedWrites.source(volume));
        if (Objects.equals(
                acknowledged.getOrDefault(asOf(volume), Map.of()).get(name),
                writes.snapshot().get(name))) {
            // Nothing has been written since.
            return;
        }
        Instant limit = asOf(volume)
                .plusSeconds(volume.getPeriodicWish().getAcceptedLoss().getSeconds());
        if (!volume.getPeriodicWish().hasAcceptedLoss()
                || limit.isBefore(lastReady.getOrDefault(volume.getNodeId(), limit))) {
            throw verdict.violation(
                    LOSS,
                    volume.getName() + " fails over unattended to " + asOf(volume) + ", a loss that was not accepted");
        }
    }

    private void requireOneMoment(String formerId, Map<String, Long> data) {
        if (captures.stream().noneMatch(capture -> capture.entrySet().containsAll(data.entrySet()))) {
            throw verdict.violation(ONE_MOMENT, "no pass has read " + data + " together");
        }
        for (VolumeRecord volume : state.volumes().values()) {
            if (volume.getNodeId().equals(formerId) && PeriodicCopies.hasCopy(volume)) {
                throw verdict.violation(ONE_MOMENT, data.keySet() + " fail over without " + volume.getName());
            }
        }
    }

    /** No order may let a node delete or overwrite its newer files. */
    public void checkOrder(VolumeOperation operation) {
        for (Newer files : inPlace()) {
            String name = files.volume.getName();
            boolean isVolume = files.volume.getHostPath().isEmpty();
            if (operation.getNodeId().equals(files.nodeId)
                    && ((operation.hasDeleteCopy()
                                    && operation.getVolumes(0).getName().equals(name))
                            || (isVolume
                                    && operation.getReceive().getReplaceList().contains(name))
                            || operation.getPeriodic().getReplaceList().contains(name))) {
                throw verdict.violation(
                        KEPT, operation.getId() + " would destroy those of " + name + " on " + files.nodeId);
            }
        }
    }

    /** The owner has given up a node's old data. A host path stays in place nevertheless. */
    public void onCopyRemoval(String nodeId, VolumeRecord volume) {
        newer.removeIf(
                files -> files.nodeId.equals(nodeId) && files.volume.getName().equals(volume.getName()));
    }

    /** Describes newer files that no record names, or returns null. */
    public @Nullable String unnamedFiles() {
        for (Newer files : inPlace()) {
            String source = AcknowledgedWrites.source(files.volume);
            if (state.volumes().values().stream()
                    .flatMap(volume -> volume.getPeriodic().getKeptList().stream())
                    .noneMatch(kept -> kept.getNodeId().equals(files.nodeId)
                            && kept.getLocation().equals(source))) {
                return "the newer files of " + source + " on " + files.nodeId + " are not named";
            }
        }
        return null;
    }

    /** Leaves out what the owner has deleted, or a node has set aside. */
    private List<Newer> inPlace() {
        newer.removeIf(files -> !files.copy.equals(volumes.find(files.nodeId, AcknowledgedWrites.source(files.volume)))
                || files.copy.lastWrite() != files.lastWrite);
        return newer;
    }
}
