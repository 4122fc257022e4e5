package io.skep.control.data.replica;

import io.skep.control.data.move.Switchover;
import io.skep.control.data.volume.Replicas;
import io.skep.control.data.volume.VolumeRecords;
import io.skep.control.model.Shutdowns;
import io.skep.store.ClusterState;
import io.skep.store.Kind;
import io.skep.store.Transaction;
import io.skep.wire.ReplicaHealth;
import io.skep.wire.ReplicaOrder;
import io.skep.wire.ReplicaOrder.Role;
import io.skep.wire.ReplicaPair;
import io.skep.wire.ReplicaPair.State;
import io.skep.wire.ReplicaReport;
import io.skep.wire.RetiredReplica;
import io.skep.wire.RetiredReplica.Action;
import io.skep.wire.VolumeOperation;
import io.skep.wire.VolumeRecord;
import io.skep.wire.VolumeReport;
import java.time.Instant;
import java.util.List;
import java.util.Locale;
import org.jspecify.annotations.Nullable;

/** Derives the nodes' operations from the replication of a volume, and applies their reports. */
public final class ReplicaOperations {
    private ReplicaOperations() {}

    public static void add(ClusterState state, VolumeRecord volume, List<VolumeOperation> operations) {
        ReplicaPair pair = Replicas.pair(volume);
        String generation = Long.toString(volume.getGeneration());
        if (Replicas.isConverting(volume) && !volume.getNodeId().isEmpty()) {
            Role role = pair.getState() == State.CONVERTING ? Role.CONVERT : Role.REVERT;
            VolumeOperation.Builder conversion =
                    operation(state, volume, volume.getNodeId(), role, pair, Long.toString(pair.getEpoch()))
                            .toBuilder();
            // The claim is on the source of the copy.
            conversion.getVolumesBuilder(0).setReplicaId(role == Role.REVERT ? pair.getId() : "");
            operations.add(conversion.build());
        }
        if (Replicas.isReplicated(volume)) {
            operations.add(operation(state, volume, volume.getNodeId(), Role.PRIMARY, pair, generation));
        }
        if (!pair.getStandbyId().isEmpty()) {
            operations.add(operation(state, volume, pair.getStandbyId(), Role.STANDBY, pair, generation));
        }
        for (RetiredReplica replica : volume.getReplication().getRetiredList()) {
            Role role = switch (replica.getAction()) {
                case DELETE -> Role.DELETE;
                case INSTALL -> Role.INSTALL;
                case KEEP, REPLACED, UNRECOGNIZED -> Role.KEEP;
            };
            String epoch = Long.toString(replica.getPair().getEpoch());
            operations.add(operation(state, volume, replica.getNodeId(), role, replica.getPair(), epoch));
        }
    }

    /** A node starts an operation only after the leader has confirmed its ID, so the ID names all that is dangerous. */
    private static VolumeOperation operation(
            ClusterState state, VolumeRecord volume, String nodeId, Role role, ReplicaPair pair, String attempt) {
        String peerId = role == Role.STANDBY ? volume.getNodeId() : pair.getStandbyId();
        return VolumeOperation.newBuilder()
                .setId(String.join("/", pair.getId(), role.name().toLowerCase(Locale.ROOT), nodeId, attempt))
                .setNodeId(nodeId)
                .addVolumes(VolumeRecords.newClaim(volume, List.of()))
                .setReplica(ReplicaOrder.newBuilder()
                        .setRole(role)
                        .setPair(pair)
                        .setPeerId(peerId)
                        .setUniform(true)
                        .setDemote(Switchover.awaitsDemotion(volume)
                                || (role == Role.PRIMARY && Shutdowns.demotes(state, pair)))
                        .putAllLabels(volume.getLabelsMap()))
                .build();
    }

    /** Applies the report of a current operation, and returns whether its event is accepted. */
    public static boolean report(
            Transaction transaction, Instant now, VolumeRecord volume, ReplicaOrder order, VolumeReport report) {
        switch (order.getRole()) {
            case PRIMARY, STANDBY -> {
                return !report.hasReplica() || observe(transaction, now, volume, order.getRole(), report);
            }
            case CONVERT, REVERT -> ReplicaConversion.report(transaction, now, volume, report);
            case DELETE, INSTALL -> {
                if (report.getState() == VolumeReport.State.SUCCEEDED) {
                    transaction.put(
                            Kind.VOLUME,
                            Replicas.withoutRetired(
                                    volume,
                                    replica -> replica.getNodeId().equals(report.getNodeId())
                                            && replica.getPair().equals(order.getPair())));
                }
            }
            case KEEP, UNRECOGNIZED -> {}
        }
        return true;
    }

    private static boolean observe(
            Transaction transaction, Instant now, VolumeRecord before, Role role, VolumeReport report) {
        ReplicaReport seen = report.getReplica();
        if (role == Role.PRIMARY
                && seen.getEvent() == ReplicaReport.Event.ALONE
                && Shutdowns.demotes(transaction.state(), Replicas.pair(before))) {
            return false;
        }
        VolumeRecord volume = Replicas.with(before, pair -> {
            if (role == Role.STANDBY) {
                noteStandby(pair.setStandbyError(report.getError()), seen);
                return;
            }
            notePrimary(pair, seen);
            pair.setPrimaryError(report.getError()).setSizeBytes(Math.max(pair.getSizeBytes(), seen.getSizeBytes()));
            if (showsReturn(Replicas.pair(before), seen)) {
                pair.clearPrimaryUnavailable();
            }
        });
        if (role == Role.PRIMARY && seen.hasRepair()) {
            volume = SupervisedRepair.reported(transaction.state(), volume, seen.getRepair(), now);
        }
        VolumeRecord next = role == Role.PRIMARY ? fromPrimary(volume, seen, now) : fromStandby(volume, seen, now);
        VolumeRecord stored = next == null ? volume : next;
        if (!stored.equals(before)) {
            transaction.put(Kind.VOLUME, stored);
        }
        return next != null;
    }

    private static void noteStandby(ReplicaPair.Builder pair, ReplicaReport seen) {
        if (seen.getHealth().getDiskBytes() > 0) {
            pair.getStandbyHealthBuilder().setDiskBytes(seen.getHealth().getDiskBytes());
        }
        if (seen.hasSeed() && seen.getSeed().getRequest() != pair.getSeed().getRequest()) {
            pair.getSeedBuilder().clear().setRequest(seen.getSeed().getRequest());
        }
    }

    private static void notePrimary(ReplicaPair.Builder pair, ReplicaReport seen) {
        ReplicaHealth health = seen.getHealth();
        if (seen.hasHealth() && !health.equals(pair.getPrimaryHealth())) {
            pair.setPrimaryHealth(health);
        }
        // A primary whose standby is under suspicion has forgotten its earlier comparisons.
        if (pair.getStandbyHealth().getDamaged()
                && health.hasComparedAt()
                && health.getDifferingBytes() == 0
                && !health.getDamaged()) {
            pair.getStandbyHealthBuilder().clearDamaged();
        }
        if (seen.hasSeed() && seen.getSeed().getRequest() == pair.getSeed().getRequest()) {
            pair.setSeed(seen.getSeed());
        }
    }

    /** A request from before the primary gave the volume up must not end its failover. */
    private static boolean showsReturn(ReplicaPair pair, ReplicaReport seen) {
        return (seen.getEvent() == ReplicaReport.Event.ALONE || seen.getEvent() == ReplicaReport.Event.SYNCING)
                && (seen.getEpoch() == pair.getEpoch() || mayWriteAlone(pair));
    }

    private static boolean mayWriteAlone(ReplicaPair pair) {
        return Replicas.primary(pair) != Replicas.Primary.OUTDATED
                && pair.getState() != State.PROMOTING
                && pair.getState() != State.RECOVERING;
    }

    /** Returns null if the event is refused. */
    private static @Nullable VolumeRecord fromPrimary(VolumeRecord volume, ReplicaReport seen, Instant now) {
        ReplicaPair pair = Replicas.pair(volume);
        boolean current = seen.getEpoch() == pair.getEpoch();
        return switch (seen.getEvent()) {
            case NONE -> volume;
            case ALONE, SYNCING -> permit(volume, seen, now);
            case IN_SYNC ->
                current && !pair.getStandbyId().isEmpty() && pair.getState() != State.PROMOTING
                        ? Replicas.with(
                                Replicas.enter(Replicas.replaced(volume, Action.DELETE), State.IN_SYNC, now),
                                next -> next.clearForce()
                                        .setStandbyEstablished(true)
                                        .clearPrimaryOutdated()
                                        .clearPrimaryUnavailable()
                                        .clearRejectedIds())
                        : null;
            case DEMOTED ->
                current && pair.getState() == State.IN_SYNC && Switchover.awaitsDemotion(volume)
                        ? Replicas.with(volume, next -> next.setReleased(true))
                        : null;
            case STOPPING -> current ? Replicas.with(volume, next -> next.setStoppingEpoch(pair.getEpoch())) : null;
            case UNAVAILABLE -> current ? Replicas.with(volume, next -> next.setPrimaryUnavailable(true)) : null;
            case PRIMARY_OUTDATED -> outdatePrimary(volume, seen, now);
            case FENCED, STANDBY_OUTDATED, UNRECOGNIZED -> null;
        };
    }

    /** Decides whether the primary may write alone. The epoch does not matter: it only ever costs protection. */
    private static @Nullable VolumeRecord permit(VolumeRecord volume, ReplicaReport seen, Instant now) {
        ReplicaPair pair = Replicas.pair(volume);
        if (!mayWriteAlone(pair)) {
            return null;
        } else if (pair.getState() == State.REVERTING) {
            return volume;
        }
        return seen.getEvent() == ReplicaReport.Event.ALONE
                        || pair.getStandbyId().isEmpty()
                ? Replicas.enter(volume, State.ALONE, now)
                : Replicas.with(
                        Replicas.enter(volume, State.SYNCING, now),
                        next -> next.setPercent(Math.min(seen.getPercent(), 99)).clearForce());
    }

    private static @Nullable VolumeRecord fromStandby(VolumeRecord volume, ReplicaReport seen, Instant now) {
        ReplicaPair pair = Replicas.pair(volume);
        boolean current = seen.getEpoch() == pair.getEpoch();
        return switch (seen.getEvent()) {
            case NONE -> volume;
            case FENCED ->
                current && pair.getState() == State.PROMOTING
                        ? Replicas.with(volume, next -> next.setReleased(true))
                        : null;
            case STANDBY_OUTDATED ->
                current && Replicas.isInSync(volume) ? Replicas.enter(volume, State.ALONE, now) : null;
            case PRIMARY_OUTDATED -> outdatePrimary(volume, seen, now);
            case ALONE, SYNCING, IN_SYNC, DEMOTED, UNAVAILABLE, STOPPING, UNRECOGNIZED -> null;
        };
    }

    /** A primary without a disk writes to its standby, which therefore is current whatever the record said. */
    private static @Nullable VolumeRecord outdatePrimary(VolumeRecord volume, ReplicaReport seen, Instant now) {
        ReplicaPair pair = Replicas.pair(volume);
        if (seen.getEpoch() != pair.getEpoch()
                || pair.getStandbyId().isEmpty()
                || pair.getState() == State.RECOVERING) {
            return null;
        }
        // It gets no permission to write alone until it is in sync again, so it must not wait for a standing one.
        return Replicas.with(
                Replicas.enter(volume, State.IN_SYNC, now),
                next -> next.setPrimaryOutdated(true).clearManual());
    }
}
