package io.skep.operations.volume;

import io.skep.control.data.ledger.HostPathSurvey;
import io.skep.manager.ClusterAccess;
import io.skep.store.ClusterState;
import io.skep.wire.Command;
import io.skep.wire.UpdateVolume;
import io.skep.wire.VolumeSurvey;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.UUID;

/** Asks the nodes the questions of {@link HostPathSurvey}. It writes only when an answer changes something. */
final class HostPathSurveyor {
    static final Duration INTERVAL = Duration.ofSeconds(3);

    /** In how many rounds the nodes without files are asked once, while no task waits. */
    private static final int IDLE_ROUNDS = 10;

    private HostPathSurveyor() {}

    static void run(ClusterAccess cluster) throws InterruptedException {
        for (long round = 0; !Thread.interrupted(); round++) {
            ClusterState state = cluster.localState();
            Map<String, Set<String>> questions = HostPathSurvey.questions(state, round % IDLE_ROUNDS == 0);
            List<VolumeSurvey.Path> news = NodePaths.surveyContents(cluster, state, questions).stream()
                    .filter(answer -> HostPathSurvey.isNews(cluster.localState(), answer))
                    .toList();
            if (!news.isEmpty()) {
                var _ = cluster.execute(Command.newBuilder()
                        .setRequestId(UUID.randomUUID().toString())
                        .setUpdateVolume(UpdateVolume.newBuilder().setCheck(UpdateVolume.Check.getDefaultInstance()))
                        .setVolumeSurvey(VolumeSurvey.newBuilder().addAllContents(news))
                        .build());
            }
            Thread.sleep(INTERVAL);
        }
    }
}
