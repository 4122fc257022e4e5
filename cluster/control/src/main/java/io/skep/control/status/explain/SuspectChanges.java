package io.skep.control.status.explain;

import io.skep.control.deployment.update.StackHistory;
import io.skep.control.model.ProtoTimes;
import io.skep.control.model.SpecFingerprints;
import io.skep.control.model.StackUpdates;
import io.skep.control.service.orchestrator.TaskFreshness;
import io.skep.store.ClusterState;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.Service;
import io.skep.wire.ServiceSpec;
import io.skep.wire.SpecFingerprint;
import io.skep.wire.StackUpdate;
import io.skep.wire.StackUpdate.Phase;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;

/** Finds the entries of a stack's history that may have caused a problem of one service. */
final class SuspectChanges {
    private static final Duration SUSPECTED_FOR = Duration.ofDays(1);

    private final Service service;
    private final String name;
    private final Instant now;
    private final boolean crashes;

    SuspectChanges(ClusterState state, Service service, Instant now) {
        this.service = service;
        this.name = DisplayFormat.serviceName(service);
        this.now = now;
        ServiceHealth health = ServiceHealth.of(state, service, now);
        this.crashes = health.state() != ServiceHealth.State.HEALTHY
                && health.outages().isEmpty()
                && state.tasksOfService(service.getId()).stream()
                        .anyMatch(task -> TaskExplainer.failed(task) && !TaskFreshness.isDirty(state, service, task));
    }

    /** Returns at most two, newest first: one that was undone but may have changed data, and one that is in effect. */
    List<StackUpdate> in(StackHistory history) {
        List<StackUpdate> suspects = new ArrayList<>();
        ServiceSpec after = service.getSpec();
        for (StackUpdate entry : history.entries().reversed()) {
            if (!entry.getAppliedList().contains(name) || !isRecent(entry)) {
                continue;
            }
            Service before = before(entry);
            boolean failedBefore = entry.getUnhealthyBeforeList().contains(name) && !before.getStopped();
            if (!entry.hasFinishedAt()) {
                return failedBefore ? List.of() : List.of(entry);
            } else if (isUndone(entry)) {
                if (suspects.isEmpty() && !failedBefore && !StackHistory.tookEffect(entry)) {
                    suspects.add(entry);
                }
                continue;
            } else if (entry.getPhase() == Phase.SUCCEEDED
                    && (entry.getPreviousCount() == 0 || (failedBefore && wasJudged(entry)))) {
                // It created or repaired the service, so there is no better version to return to.
                break;
            }
            SpecFingerprint earlier = relevant(entry, before.getSpec());
            if (!failedBefore
                    && !earlier.equals(relevant(entry, after))
                    && !earlier.equals(relevant(entry, service.getSpec()))) {
                suspects.add(entry);
                break;
            }
            after = before.getSpec();
        }
        return suspects;
    }

    /** A service that was removed and created again owes nothing to its earlier deployments. */
    private boolean isRecent(StackUpdate entry) {
        Instant finished = ProtoTimes.instant(entry.getFinishedAt());
        return !entry.hasFinishedAt()
                || (finished.plus(SUSPECTED_FOR).isAfter(now)
                        && !ProtoTimes.instant(service.getMeta().getCreatedAt()).isAfter(finished));
    }

    private Service before(StackUpdate entry) {
        return entry.getPreviousList().stream()
                .filter(previous -> DisplayFormat.serviceName(previous).equals(name))
                .findFirst()
                .orElse(Service.getDefaultInstance());
    }

    private boolean isUndone(StackUpdate entry) {
        return entry.getPhase() == Phase.ROLLED_BACK
                && !entry.getKeptServicesList().contains(name);
    }

    private boolean wasJudged(StackUpdate entry) {
        return !StackUpdates.isDirect(entry) && !entry.getUnjudgedList().contains(name);
    }

    /** A label can make a service unreachable, but crashes no task. Restarts and manual scaling never count. */
    private SpecFingerprint relevant(StackUpdate entry, ServiceSpec spec) {
        ServiceSpec.Builder relevant = spec.toBuilder().clearUpdate().clearRollback();
        if (crashes) {
            relevant.clearAnnotations();
        }
        if (crashes || StackUpdates.isEdit(entry)) {
            relevant.clearReplicated();
        }
        return SpecFingerprints.of(relevant.build());
    }
}
