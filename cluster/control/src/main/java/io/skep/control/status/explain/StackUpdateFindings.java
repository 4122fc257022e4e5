package io.skep.control.status.explain;

import io.skep.apitypes.finding.Finding;
import io.skep.apitypes.finding.FindingCode;
import io.skep.apitypes.finding.Hint;
import io.skep.control.deployment.update.StrandedCopies;
import io.skep.control.deployment.update.UpdateText;
import io.skep.control.model.ProtoTimes;
import io.skep.control.model.StackUpdates;
import io.skep.store.ClusterState;
import io.skep.wire.Service;
import io.skep.wire.StackUpdate;
import io.skep.wire.StackUpdate.Phase;
import io.skep.wire.VolumeRecord;
import java.time.Duration;
import java.time.Instant;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.function.BinaryOperator;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Reports the safe updates that are in progress or stuck, and those that failed recently. */
public final class StackUpdateFindings {
    private static final Duration RESTORE_EXPECTED_MAX = Duration.ofMinutes(5);
    private static final Duration FAILURE_SHOWN_FOR = Duration.ofDays(1);

    private StackUpdateFindings() {}

    public static List<Finding> of(ClusterState state, Instant now) {
        Map<String, StackUpdate> latest = new TreeMap<>();
        for (StackUpdate update : state.stackUpdates().values()) {
            // A scale would otherwise hide the notice of a failed update.
            if (!StackUpdates.isEdit(update)) {
                latest.merge(
                        update.getStack(),
                        update,
                        BinaryOperator.maxBy(Comparator.comparingLong(StackUpdate::getNumber)));
            }
        }
        return Stream.concat(
                        latest.values().stream()
                                .map(update -> of(state, update, now))
                                .filter(Objects::nonNull),
                        strandedCopies(state, now))
                .toList();
    }

    /** No command is there to warn when a drain moves the data. */
    private static Stream<Finding> strandedCopies(ClusterState state, Instant now) {
        return state.volumes().values().stream()
                .filter(VolumeRecord::hasMove)
                .map(VolumeRecord::getMove)
                .filter(move -> ProtoTimes.instant(move.getSince())
                        .plus(FAILURE_SHOWN_FOR)
                        .isAfter(now))
                .flatMap(move -> StrandedCopies.stacks(state, move).stream()
                        .map(stack -> new Finding(
                                        FindingCode.DEPLOYMENT_COPY_LEFT,
                                        Finding.Severity.NOTICE,
                                        Finding.Subject.stack(stack),
                                        StrandedCopies.describe(state, move),
                                        new Hint("if you need the earlier data and have a backup, restore that", ""))
                                .withKey("copy " + move.getTargetId())))
                .distinct();
    }

    /**
     * Returns whether a finding is about a service that a safe update has stopped or is starting, so that the finding
     * about the update says all. A service that was unhealthy before is not explained by it.
     */
    public static boolean explains(ClusterState state, Finding finding) {
        Service service = state.services().get(finding.subject().id());
        StackUpdate update = service == null ? null : StackUpdates.activeSafe(state, service);
        String name = finding.subject().name();
        return update != null
                && finding.category() == Finding.Category.SERVICE
                && update.getPhaseValue() > Phase.PREPARING_VALUE
                && (update.getProtectsData() || update.getAppliedList().contains(name))
                && !update.getUnhealthyBeforeList().contains(name);
    }

    static @Nullable Finding of(ClusterState state, StackUpdate update, Instant now) {
        // The findings about its services describe a plain deployment, until a rollback hides what went wrong.
        if (update.getRequest().getPlain() && update.getPhase() != Phase.ROLLED_BACK) {
            return null;
        }
        Instant since = ProtoTimes.instant(update.getSince());
        String status = UpdateText.status(update);
        if (update.hasFinishedAt()) {
            boolean shown = update.getPhase() != Phase.SUCCEEDED
                    && !update.getCancelled()
                    && since.plus(FAILURE_SHOWN_FOR).isAfter(now)
                    && !StackUpdates.services(state, update.getStack()).isEmpty();
            return shown
                    ? finding(
                                    FindingCode.DEPLOYMENT_FAILED,
                                    state,
                                    update,
                                    Finding.Severity.NOTICE,
                                    status,
                                    UpdateText.fix(state, update))
                            .silent()
                    : null;
        }
        boolean restoring = update.getPhase() == Phase.REVERTING || update.getPhase() == Phase.RESTORING;
        if (restoring
                && (since.plus(RESTORE_EXPECTED_MAX).isBefore(now)
                        || !UpdateText.nodeProblems(state, update).isEmpty())) {
            return finding(
                            FindingCode.DEPLOYMENT_RESTORE_STUCK,
                            state,
                            update,
                            Finding.Severity.CRITICAL,
                            "the stack is stopped until its data can be restored",
                            "repair the node, or give up the restore and start the stack as it is\n"
                                    + UpdateText.rollbackCommand(update) + " --abandon")
                    .withKey("restore");
        }
        return finding(
                        FindingCode.DEPLOYMENT_IN_PROGRESS,
                        state,
                        update,
                        Finding.Severity.NOTICE,
                        UpdateText.subject(update) + " is " + status,
                        "")
                .silent();
    }

    private static Finding finding(
            FindingCode code,
            ClusterState state,
            StackUpdate update,
            Finding.Severity severity,
            String message,
            String fix) {
        return new Finding(
                code,
                severity,
                Finding.Subject.stack(update.getStack()),
                message,
                UpdateText.details(state, update),
                Hint.ofFix(fix));
    }
}
