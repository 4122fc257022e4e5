package io.skep.control.service.rotation;

import io.skep.control.model.ProtoTimes;
import io.skep.control.model.TaskStates;
import io.skep.store.Kind;
import io.skep.store.Transaction;
import io.skep.wire.Service;
import io.skep.wire.ServiceSpec;
import io.skep.wire.UpdateStatus;
import io.skep.wire.Version;
import java.time.Instant;

/**
 * Moves one service to another version of a secret or config.
 *
 * <p>A job keeps its spec version and iteration, because a new secret is no reason to run it again. Its next tasks use
 * the new version.
 */
final class ServiceRotation {
    private ServiceRotation() {}

    /**
     * Returns whether the service can get a new spec version in this transaction. That is the version of the
     * transaction's base: later updates use higher ones, and only an update in this same transaction can have taken it.
     */
    static boolean hasFreeVersion(Transaction transaction, Service service) {
        long taken = Math.max(
                service.getSpecVersion().getIndex(),
                service.getPreviousSpecVersion().getIndex());
        return TaskStates.isJob(service) || taken < transaction.state().version();
    }

    private static Version freeVersion(Transaction transaction) {
        return Version.newBuilder().setIndex(transaction.state().version()).build();
    }

    /** Starts a rolling update to a version. */
    static void update(Transaction transaction, Service service, DataVersion version) {
        Service.Builder updated = service.toBuilder().setSpec(version.usedIn(transaction.state(), service.getSpec()));
        if (!TaskStates.isJob(service)) {
            updated.setPreviousSpec(service.getSpec())
                    .setPreviousSpecVersion(service.getSpecVersion())
                    .setSpecVersion(freeVersion(transaction))
                    .clearUpdateStatus();
        } else if (service.hasPreviousSpec()) {
            updated.setPreviousSpec(version.usedIn(transaction.state(), service.getPreviousSpec()));
        }
        transaction.put(Kind.SERVICE, updated.build());
    }

    /** Starts a rollback to a version. Other changes that the service has had since the rotation began are kept. */
    static void rollBack(Transaction transaction, Instant now, Service service, DataVersion version) {
        if (TaskStates.isJob(service)) {
            update(transaction, service, version);
            return;
        }
        ServiceSpec spec = version.usedIn(transaction.state(), service.getSpec());
        transaction.put(
                Kind.SERVICE,
                service.toBuilder()
                        .setSpec(spec)
                        .setSpecVersion(
                                spec.equals(service.getPreviousSpec())
                                        ? service.getPreviousSpecVersion()
                                        : freeVersion(transaction))
                        .clearPreviousSpec()
                        .clearPreviousSpecVersion()
                        .setUpdateStatus(UpdateStatus.newBuilder()
                                .setState(UpdateStatus.UpdateState.ROLLBACK_STARTED)
                                .setStartedAt(ProtoTimes.timestamp(now))
                                .setMessage("update rolled back because the rotation of " + version + " failed"))
                        .build());
    }
}
