package io.skep.imageupdate;

import io.skep.common.LeaderJob;
import io.skep.common.RegistrySettings;
import io.skep.control.model.CommandException;
import io.skep.image.distribution.DistributionClient;
import io.skep.manager.ClusterAccess;
import io.skep.store.ClusterState;
import java.time.Duration;
import java.time.InstantSource;
import java.util.Map;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Checks registries and starts updates on the leader, while any service has an update policy. */
public final class ImageUpdateRunner implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(ImageUpdateRunner.class);
    private static final Duration IDLE = Duration.ofSeconds(10);

    private final RegistrySettings registries;
    private final Map<String, String> environment;
    private final LeaderJob job = new LeaderJob(
            "image-updates",
            IDLE,
            InstantSource.system(),
            e -> LOG.warn(
                    "image updates: interrupted, retrying: {}",
                    e.getMessage(),
                    e instanceof CommandException ? null : e));

    public ImageUpdateRunner(RegistrySettings registries, Map<String, String> environment) {
        this.environment = environment;
        this.registries = registries;
    }

    /**
     * Starts or stops the work. Does not block.
     *
     * @param cluster null unless this node is a manager
     */
    public void check(@Nullable ClusterAccess cluster, Supplier<String> nodeId) {
        if (cluster == null
                || cluster.localState().imageWatches().size() == 0
                || cluster.members().stream()
                        .noneMatch(member -> member.leader() && member.nodeId().equals(nodeId.get()))) {
            job.cancel();
        } else {
            job.start(() -> run(cluster));
        }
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

    @Override
    public void close() {
        job.cancel();
    }
}
