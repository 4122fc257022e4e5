package io.skep.follow;

import io.skep.common.LeaderJob;
import io.skep.common.LeaderRunner;
import io.skep.common.SteadyClock;
import io.skep.linux.AtomicFiles;
import io.skep.manager.ClusterAccess;
import io.skep.wire.ApiCaller;
import java.io.Closeable;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Polls and deploys the followed stacks while this node is the leader. Without such stacks, it has no thread. */
public final class FollowRunner implements LeaderRunner<ClusterAccess> {
    private static final Logger LOG = LoggerFactory.getLogger(FollowRunner.class);
    private static final Duration RETRY_DELAY = Duration.ofSeconds(5);

    /** Opens API sockets for deployments. */
    @FunctionalInterface
    public interface ApiSockets {
        /** Serves the API with a caller's current permissions; null is a local administrator. */
        Closeable listen(Path path, @Nullable ApiCaller caller) throws IOException;
    }

    private final Path checkouts;
    private final Path runtime;
    private final ApiSockets sockets;

    /** Creates the runner, and deletes the checkouts and credentials that a killed daemon has left. */
    public FollowRunner(Path dataRoot, Path execRoot, ApiSockets sockets) {
        this.checkouts = dataRoot.resolve("checkouts");
        this.runtime = execRoot.resolve("git");
        this.sockets = sockets;
        try {
            AtomicFiles.deleteTree(runtime);
            AtomicFiles.deleteTree(checkouts);
        } catch (IOException e) {
            LOG.warn("git: failed to delete temporary files: {}", e.getMessage());
        }
    }

    @Override
    public String purpose() {
        return "deploy from git";
    }

    @Override
    public List<LeaderJob> jobs(ClusterAccess cluster) {
        return cluster.localState().followedStacks().size() == 0
                ? List.of()
                : List.of(LeaderJob.loop("git", RETRY_DELAY, failures -> run(cluster, failures)));
    }

    private void run(ClusterAccess cluster, LeaderJob.Failures failures) throws InterruptedException {
        new FollowScheduler(
                        cluster,
                        new FollowSteps(cluster, checkouts, runtime, sockets),
                        failures,
                        new SteadyClock(cluster::now),
                        Thread.ofVirtual().name("git-step").factory())
                .run();
    }
}
