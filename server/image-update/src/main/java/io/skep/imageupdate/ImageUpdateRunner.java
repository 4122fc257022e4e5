package io.skep.imageupdate;

import io.skep.common.LeaderJob;
import io.skep.common.LeaderRunner;
import io.skep.common.image.RegistrySettings;
import io.skep.image.distribution.DistributionClient;
import io.skep.manager.ClusterAccess;
import io.skep.store.ClusterState;
import java.time.Duration;
import java.util.List;
import java.util.Map;

/** Checks registries and starts updates on the leader, while any service has an update policy. */
public final class ImageUpdateRunner implements LeaderRunner<ClusterAccess> {
    private static final Duration IDLE = Duration.ofSeconds(10);

    private final RegistrySettings registries;
    private final Map<String, String> environment;

    public ImageUpdateRunner(RegistrySettings registries, Map<String, String> environment) {
        this.environment = environment;
        this.registries = registries;
    }

    @Override
    public String purpose() {
        return "update images";
    }

    @Override
    public List<LeaderJob> jobs(ClusterAccess cluster) {
        return cluster.localState().imageWatches().size() == 0
                ? List.of()
                : List.of(LeaderJob.loop("image updates", IDLE, _ -> run(cluster)));
    }

    private void run(ClusterAccess cluster) throws InterruptedException {
        ImageUpdateStep step = new ImageUpdateStep(new DistributionClient(registries, environment), cluster::execute);
        while (!Thread.interrupted()) {
            ClusterState state = cluster.read();
            if (!step.run(state, cluster.now())) {
                var _ = cluster.awaitLocalState(
                        next -> next.imageWatches() != state.imageWatches()
                                || next.stackUpdates() != state.stackUpdates(),
                        IDLE);
            }
        }
    }
}
