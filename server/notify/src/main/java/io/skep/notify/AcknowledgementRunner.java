package io.skep.notify;

import io.skep.apitypes.finding.Finding;
import io.skep.common.LeaderJob;
import io.skep.common.LeaderRunner;
import io.skep.control.data.verdict.Verdicts;
import io.skep.control.status.explain.Acknowledgements;
import io.skep.control.status.explain.FindingCauses;
import io.skep.manager.ClusterAccess;
import io.skep.store.ClusterState;
import io.skep.store.Consensus.Member;
import io.skep.wire.Acknowledgement;
import io.skep.wire.ChangeAcknowledgements;
import io.skep.wire.Command;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.UUID;
import java.util.function.Supplier;
import java.util.stream.Stream;

/** Removes the acknowledgements whose time is up or whose finding has changed, so that a relapse is reported. */
public final class AcknowledgementRunner implements LeaderRunner<ClusterAccess> {
    private static final Duration PERIOD = Duration.ofSeconds(5);

    /** A restarted daemon needs time to raise its conditions again, and notices lapse during a deployment. */
    private static final Duration ABSENCE_MAX = Duration.ofMinutes(2);

    /** Notices may stay for good, and the verdicts among them are costly. */
    private static final Duration NOTICE_PERIOD = Duration.ofMinutes(1);

    private final Supplier<String> nodeId;
    private final InstantSource steadyClock;
    private final Map<Acknowledgement, Instant> absentSince = new HashMap<>();
    private Instant nextNoticeCheck = Instant.MIN;

    public AcknowledgementRunner(Supplier<String> nodeId, InstantSource steadyClock) {
        this.nodeId = nodeId;
        this.steadyClock = steadyClock;
    }

    @Override
    public String purpose() {
        return "expire acknowledgements";
    }

    @Override
    public List<LeaderJob> jobs(ClusterAccess cluster) {
        return Acknowledgements.stored(cluster.localState()).isEmpty()
                ? List.of()
                : List.of(LeaderJob.loop("acknowledgements", PERIOD, _ -> run(cluster)));
    }

    private void run(ClusterAccess cluster) throws InterruptedException {
        absentSince.clear();
        while (!Thread.interrupted()) {
            List<Acknowledgement> ended =
                    cluster.isCatchingUp() ? List.of() : ended(cluster.localState(), cluster.members(), cluster.now());
            if (!ended.isEmpty()) {
                var _ = cluster.execute(Command.newBuilder()
                        .setRequestId(UUID.randomUUID().toString())
                        .setChangeAcknowledgements(
                                ChangeAcknowledgements.newBuilder().addAllRemove(ended))
                        .build());
            }
            Thread.sleep(PERIOD);
        }
    }

    List<Acknowledgement> ended(ClusterState state, List<Member> members, Instant now) {
        List<Acknowledgement> stored = Acknowledgements.stored(state);
        absentSince.keySet().retainAll(Set.copyOf(stored));
        boolean withNotices = !steadyClock.instant().isBefore(nextNoticeCheck);
        List<Acknowledgement> due = stored.stream()
                .filter(each -> !each.hasUntil() && (withNotices || !isNotice(each)))
                .toList();
        List<Finding> findings = new ArrayList<>();
        if (!due.isEmpty()) {
            findings.addAll(ClusterFindings.onLeader(state, members, nodeId.get(), now));
            findings.addAll(FindingCauses.conditionsOfAbsentNodes(state));
        }
        if (due.stream().anyMatch(AcknowledgementRunner::isNotice)) {
            findings.addAll(new Verdicts(state, state, now).notices());
            nextNoticeCheck = steadyClock.instant().plus(NOTICE_PERIOD);
        }
        return Stream.concat(
                        stored.stream().filter(each -> Acknowledgements.hasExpired(each, now)),
                        due.stream().filter(each -> hasChanged(each, findings)))
                .toList();
    }

    private boolean hasChanged(Acknowledgement acknowledgement, List<Finding> findings) {
        if (findings.stream().anyMatch(finding -> Acknowledgements.covers(acknowledgement, finding))) {
            absentSince.remove(acknowledgement);
            return false;
        }
        Instant now = steadyClock.instant();
        Instant since = absentSince.computeIfAbsent(acknowledgement, _ -> now);
        boolean mayLapse = isNotice(acknowledgement)
                || Acknowledgements.code(acknowledgement).category() == Finding.Category.CONDITION;
        return !mayLapse || !now.isBefore(since.plus(ABSENCE_MAX));
    }

    private static boolean isNotice(Acknowledgement acknowledgement) {
        return Acknowledgements.severity(acknowledgement) == Finding.Severity.NOTICE;
    }
}
