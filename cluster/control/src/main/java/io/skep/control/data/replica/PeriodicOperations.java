package io.skep.control.data.replica;

import io.skep.common.text.ControlCharacters;
import io.skep.control.data.volume.PeriodicCopies;
import io.skep.control.data.volume.VolumeRecords;
import io.skep.control.model.Nodes;
import io.skep.control.model.ProtoTimes;
import io.skep.store.ClusterState;
import io.skep.store.Kind;
import io.skep.store.Transaction;
import io.skep.wire.Cluster;
import io.skep.wire.CompleteCopy;
import io.skep.wire.CopyLocation;
import io.skep.wire.KeptFiles;
import io.skep.wire.Node;
import io.skep.wire.PeriodicOrder;
import io.skep.wire.PeriodicOrder.Role;
import io.skep.wire.PeriodicPass;
import io.skep.wire.PeriodicReport;
import io.skep.wire.PeriodicSetState;
import io.skep.wire.PeriodicState;
import io.skep.wire.PeriodicTakeover;
import io.skep.wire.VolumeMove;
import io.skep.wire.VolumeOperation;
import io.skep.wire.VolumeRecord;
import io.skep.wire.VolumeReport;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Locale;
import java.util.Objects;

/** Derives the nodes' operations from the periodic copies of a volume, and applies their reports. */
public final class PeriodicOperations {
    private static final Duration RETRY_DELAY = Duration.ofMinutes(1);
    private static final int NAMES_MAX = 20;
    private static final int NAME_CHARS_MAX = 300;
    private static final int CHANGES_CHARS_MAX = 1000;

    private PeriodicOperations() {}

    public static void add(ClusterState state, VolumeRecord volume, List<VolumeOperation> operations) {
        PeriodicSet set = PeriodicSet.ledBy(state, volume);
        if (set != null) {
            addLease(state, set, operations);
            addPass(state, set, operations);
            addInstallation(state, set, operations);
        }
        String attempt = "/" + volume.getUid() + "/" + volume.getPeriodic().getRetries();
        for (CopyLocation location : volume.getPeriodic().getRetiredList()) {
            operations.add(operation(
                    location.getId() + attempt,
                    location.getNodeId(),
                    List.of(volume),
                    order(state, volume, Role.DELETE, "").setLocation(location)));
        }
        for (KeptFiles kept : volume.getPeriodic().getKeptList()) {
            if (isAwaited(kept)) {
                CompleteCopy copy = kept.getSupersededBy();
                operations.add(operation(
                        copy.getLocation().getId() + attempt,
                        kept.getNodeId(),
                        List.of(volume),
                        about(copy, order(state, volume, Role.KEEP, volume.getNodeId()))
                                .setCopyChanged(
                                        !volume.getPeriodic().getCopyChanges().isEmpty())));
            }
        }
    }

    /** Returns whether a former source has yet to report its newer files. */
    static boolean isAwaited(KeptFiles kept) {
        return kept.getLocation().isEmpty();
    }

    /** Returns whether a node's old data was left by a move, and so has no writes of its own. */
    static boolean isReplaceable(VolumeRecord volume, String nodeId) {
        VolumeMove move = volume.getMove();
        boolean movedAway = move.getPhase() == VolumeMove.Phase.COMPLETED
                && move.getSwitchover()
                && move.getSourceId().equals(nodeId);
        return volume.getStaleCopiesList().stream()
                .anyMatch(copy -> copy.getNodeId().equals(nodeId)
                        && (copy.hasExpiresAt() || (movedAway && copy.getSince().equals(move.getSince()))));
    }

    private static void addLease(ClusterState state, PeriodicSet set, List<VolumeOperation> operations) {
        PeriodicSetState shared = set.shared();
        String guardId = shared.getGuardId();
        if (guardId.isEmpty()) {
            return;
        }
        // A node's reports name the first volume that the operation had when it began.
        String id = String.join("/", shared.getId(), guardId, set.first().getUid());
        PeriodicOrder lease = PeriodicOrder.newBuilder()
                .setLocation(PeriodicCopies.copy(set.first()).getLocation())
                .setEpoch(shared.getEpoch())
                .setLeased(shared.getLeased())
                .setFence(shared.hasTakeover())
                .build();
        operations.add(operation(
                id,
                set.sourceId(),
                set.volumes(),
                order(state, set.first(), Role.HOLD_LEASE, guardId).mergeFrom(lease)));
        operations.add(operation(
                id,
                guardId,
                set.volumes(),
                order(state, set.first(), Role.GRANT_LEASE, set.sourceId()).mergeFrom(lease)));
    }

    private static void addPass(ClusterState state, PeriodicSet set, List<VolumeOperation> operations) {
        PeriodicPass pass = set.pass();
        if (pass == null) {
            return;
        }
        CopyLocation target = set.shared().getTarget();
        Cluster cluster = state.cluster();
        PeriodicOrder common = PeriodicOrder.newBuilder()
                .setLocation(target)
                .setPass(pass.getNumber())
                .setAsOf(pass.getStartedAt())
                .setRelayId(pass.getRelayId())
                .setLast(pass.getLast())
                .addAllProjects(ProjectPasses.orders(set))
                .setMaxPauseSeconds(
                        cluster == null ? 0 : cluster.getBackups().getSettings().getDowntimeLimitSeconds())
                .addAllMayBeEmpty(set.names(volume -> volume.getPeriodic().getEmptyAccepted()
                        || (volume.getData() == VolumeRecord.Data.NEW && !PeriodicCopies.hasCopy(volume))))
                .addAllReplace(set.names(volume -> isReplaceable(volume, target.getNodeId())))
                .build();
        String id = target.getId() + "/" + pass.getNumber();
        operations.add(operation(
                id,
                set.sourceId(),
                set.volumes(),
                order(state, set.first(), Role.SEND, target.getNodeId()).mergeFrom(common)));
        operations.add(operation(
                id,
                target.getNodeId(),
                set.volumes(),
                order(state, set.first(), Role.RECEIVE, set.sourceId()).mergeFrom(common)));
    }

    private static void addInstallation(ClusterState state, PeriodicSet set, List<VolumeOperation> operations) {
        PeriodicTakeover takeover = set.shared().getTakeover();
        CompleteCopy copy = set.copy();
        if (takeover.getPhase() != PeriodicTakeover.Phase.INSTALLING || copy == null) {
            return;
        }
        String nodeId = copy.getLocation().getNodeId();
        PeriodicOrder.Builder order = about(copy, order(state, set.first(), Role.INSTALL, set.sourceId()))
                .addAllReplace(set.names(volume -> isReplaceable(volume, nodeId)))
                .addAllProjects(ProjectPasses.orders(set))
                .setAcceptChanges(takeover.getRequested());
        set.volumes()
                .forEach(volume -> order.putLabels(
                        volume.getName(),
                        PeriodicOrder.Labels.newBuilder()
                                .putAllLabels(volume.getLabelsMap())
                                .build()));
        operations.add(operation(
                copy.getLocation().getId() + "/" + set.shared().getEpoch() + "/" + takeover.getAttempt(),
                nodeId,
                set.volumes(),
                order));
    }

    private static PeriodicOrder.Builder order(ClusterState state, VolumeRecord volume, Role role, String peerId) {
        Node peer = state.nodes().get(peerId);
        return PeriodicOrder.newBuilder()
                .setRole(role)
                .setSetId(PeriodicCopies.set(volume).getId())
                .setStack(volume.getStack())
                .setPeerId(peerId)
                .setPeerName(Nodes.name(state, peerId))
                .setPeerAddress(peer == null ? "" : peer.getStatus().getAddr());
    }

    private static PeriodicOrder.Builder about(CompleteCopy copy, PeriodicOrder.Builder order) {
        return order.setLocation(copy.getLocation()).setPass(copy.getPass()).setAsOf(copy.getAsOf());
    }

    private static VolumeOperation operation(
            String id, String nodeId, List<VolumeRecord> volumes, PeriodicOrder.Builder order) {
        return VolumeOperation.newBuilder()
                .setId(id + "/" + order.getRole().name().toLowerCase(Locale.ROOT))
                .setNodeId(nodeId)
                .addAllVolumes(volumes.stream()
                        .map(volume -> VolumeRecords.newClaim(volume, List.of()))
                        .toList())
                .setPeriodic(order)
                .build();
    }

    /** Applies the report of a current operation, and returns whether it is accepted. */
    public static boolean report(
            Transaction transaction, Instant now, VolumeRecord volume, PeriodicOrder order, VolumeReport report) {
        if (order.getRole() == Role.DELETE || order.getRole() == Role.KEEP) {
            cleanup(transaction, now, volume, order, report);
            return true;
        }
        PeriodicSet set = Objects.requireNonNull(PeriodicSet.ledBy(transaction.state(), volume));
        return switch (order.getRole()) {
            case SEND, RECEIVE -> PeriodicPasses.report(transaction, now, set, report);
            case INSTALL -> {
                Takeovers.report(transaction, now, set, report);
                yield true;
            }
            default -> lease(transaction, set, order.getRole() == Role.HOLD_LEASE, report.getPeriodic());
        };
    }

    private static boolean lease(Transaction transaction, PeriodicSet set, boolean fromSource, PeriodicReport report) {
        PeriodicSetState shared = set.shared();
        boolean current = report.getEpoch() == shared.getEpoch();
        PeriodicReport.Event event = report.getEvent();
        boolean accepted = switch (event) {
            case NONE -> true;
            case LEASED -> fromSource && current && !shared.hasTakeover();
            // The epoch does not matter: this only ever costs protection.
            case UNLEASED -> fromSource && !shared.hasTakeover();
            case FENCED -> !fromSource && current && shared.hasTakeover();
            case UNRECOGNIZED -> false;
        };
        if (accepted && event == PeriodicReport.Event.FENCED) {
            Takeovers.fenced(transaction, set);
        } else if (accepted && event != PeriodicReport.Event.NONE) {
            set.editLease(transaction, next -> next.setLeased(event == PeriodicReport.Event.LEASED));
        }
        return accepted;
    }

    private static void cleanup(
            Transaction transaction, Instant now, VolumeRecord volume, PeriodicOrder order, VolumeReport report) {
        PeriodicState before = volume.getPeriodic();
        PeriodicState.Builder next = before.toBuilder();
        boolean failed = report.getState() == VolumeReport.State.FAILED;
        if (failed) {
            next.setRetryAt(ProtoTimes.timestamp(now.plus(RETRY_DELAY)));
        } else if (report.getState() != VolumeReport.State.SUCCEEDED) {
            return;
        } else if (order.getRole() == Role.DELETE) {
            next.removeRetired(before.getRetiredList().indexOf(order.getLocation()));
        } else {
            next.clearKept();
            for (KeptFiles kept : before.getKeptList()) {
                if (isAwaited(kept) && kept.getSupersededBy().getLocation().equals(order.getLocation())) {
                    kept(volume, report).forEach(found -> next.addKept(found.setSupersededBy(kept.getSupersededBy())));
                } else {
                    next.addKept(kept);
                }
            }
        }
        transaction.put(Kind.VOLUME, volume.toBuilder().setPeriodic(next).build());
        if (failed
                && order.getRole() == Role.KEEP
                && before.getSet().getTarget().getNodeId().equals(report.getNodeId())) {
            String error = error(transaction.state(), report);
            PeriodicSet.recorded(transaction.state(), volume).editShared(transaction, set -> set.setError(error));
        }
    }

    /** Returns what a node has set aside. An app chooses the names, and they reach the owner's terminal. */
    static List<KeptFiles.Builder> kept(VolumeRecord volume, VolumeReport report) {
        return report.getPeriodic().getKeptList().stream()
                .filter(kept -> !isAwaited(kept) && kept.getVolume().equals(volume.getName()))
                .map(kept -> KeptFiles.newBuilder()
                        .setNodeId(report.getNodeId())
                        .setLocation(ControlCharacters.escape(kept.getLocation()))
                        .setNewerFiles(kept.getNewerFiles())
                        .addAllNewerNames(kept.getNewerNamesList().stream()
                                .filter(name -> name.length() <= NAME_CHARS_MAX)
                                .limit(NAMES_MAX)
                                .map(ControlCharacters::escape)
                                .toList()))
                .toList();
    }

    static String copyChanges(VolumeReport report) {
        String text = report.getPeriodic().getCopyChanges();
        return ControlCharacters.escape(text.substring(0, Math.min(text.length(), CHANGES_CHARS_MAX)));
    }

    /** Returns whether old data is where the current data would be, if its node were the owner. */
    static boolean isInPlace(VolumeRecord volume, KeptFiles kept) {
        return kept.getLocation().equals(volume.getHostPath().isEmpty() ? volume.getName() : volume.getHostPath());
    }

    /** Records where a node has put its old data of a volume, and returns whether that was known in its place. */
    static boolean relocate(VolumeRecord volume, PeriodicState.Builder next, KeptFiles.Builder found) {

        List<KeptFiles.Builder> known = next.getKeptBuilderList().stream()
                .filter(kept -> kept.getNodeId().equals(found.getNodeId()) && isInPlace(volume, kept.build()))
                .toList();
        known.forEach(kept -> kept.setLocation(found.getLocation()));
        return !known.isEmpty();
    }

    static String error(ClusterState state, VolumeReport report) {
        return "node " + Nodes.name(state, report.getNodeId()) + ": " + report.getError();
    }
}
