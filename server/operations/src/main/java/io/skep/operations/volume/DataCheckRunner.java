package io.skep.operations.volume;

import io.skep.common.LeaderJob;
import io.skep.common.LeaderRunner;
import io.skep.control.data.DataRecords;
import io.skep.control.data.ledger.DataChecks;
import io.skep.control.data.ledger.HostPathSurvey;
import io.skep.manager.ClusterAccess;
import io.skep.store.ClusterState;
import io.skep.wire.Command;
import io.skep.wire.DataRecord;
import io.skep.wire.DataUse;
import io.skep.wire.Node;
import io.skep.wire.UpdateVolume;
import io.skep.wire.VolumeSurvey;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.UUID;

/**
 * Asks the nodes about the unpinned data that a service has left, so that {@code skep status} stops reporting what was
 * pruned or lies on a file server. It writes only when an answer changes a record. It also runs
 * {@link HostPathSurveyor} and {@link ProtectionSurveyor}.
 */
public final class DataCheckRunner implements LeaderRunner<ClusterAccess> {
    private static final Duration INTERVAL = Duration.ofSeconds(30);
    private static final Duration PERIOD = Duration.ofSeconds(5);

    @Override
    public String purpose() {
        return "check unused data";
    }

    @Override
    public Duration period() {
        return PERIOD;
    }

    @Override
    public List<LeaderJob> jobs(ClusterAccess cluster) {
        List<LeaderJob> jobs = new ArrayList<>();
        if (!questions(cluster.localState()).isEmpty()) {
            jobs.add(LeaderJob.loop("data checks", INTERVAL, _ -> run(cluster)));
        }
        if (!HostPathSurvey.questions(cluster.localState(), true).isEmpty()) {
            jobs.add(LeaderJob.loop("host path checks", HostPathSurveyor.INTERVAL, _ -> HostPathSurveyor.run(cluster)));
        }
        if (!ProtectionSurveyor.unmeasured(cluster.localState()).isEmpty()) {
            jobs.add(LeaderJob.once("volume measurements", INTERVAL, _ -> ProtectionSurveyor.run(cluster)));
        }
        return jobs;
    }

    /** Returns the sources to ask for, by node ID. */
    private static Map<String, Set<String>> questions(ClusterState state) {
        Map<String, Set<String>> questions = new TreeMap<>();
        for (DataRecord data : state.dataRecords().values()) {
            if (data.getUsesList().stream().anyMatch(use -> !DataRecords.isActive(use) && mayChange(data, use))) {
                data.getUsesList().stream()
                        .filter(use -> mayChange(data, use))
                        .forEach(use -> questions
                                .computeIfAbsent(use.getNodeId(), _ -> new TreeSet<>())
                                .add(data.getSource()));
            }
        }
        return questions;
    }

    /** A host path may return with its disk; a deleted volume does not. */
    private static boolean mayChange(DataRecord data, DataUse use) {
        return !use.getPinned() && (!use.getMissing() || DataRecords.isHostPath(data.getSource()));
    }

    private static void run(ClusterAccess cluster) throws InterruptedException {
        while (!Thread.interrupted()) {
            ClusterState state = cluster.localState();
            List<VolumeSurvey.Path> answers = new ArrayList<>();
            for (Map.Entry<String, Set<String>> question : questions(state).entrySet()) {
                Node node = state.nodes().get(question.getKey());
                if (node != null) {
                    answers.addAll(DataSurveyor.ask(cluster, List.of(node), question.getValue()));
                }
            }
            // An answer is out of date if a task has used the data meanwhile.
            ClusterState latest = cluster.localState();
            answers.removeIf(answer ->
                    !DataRecords.uses(state, answer.getPath()).equals(DataRecords.uses(latest, answer.getPath())));
            if (!DataChecks.changes(latest, answers).isEmpty()) {
                var _ = cluster.execute(Command.newBuilder()
                        .setRequestId(UUID.randomUUID().toString())
                        .setUpdateVolume(UpdateVolume.newBuilder().setCheck(UpdateVolume.Check.getDefaultInstance()))
                        .setVolumeSurvey(VolumeSurvey.newBuilder().addAllRemembered(answers))
                        .build());
            }
            Thread.sleep(INTERVAL);
        }
    }
}
