package io.skep.follow;

import io.skep.common.LeaderJob;
import io.skep.control.model.CommandException;
import io.skep.linux.AtomicFiles;
import io.skep.manager.ClusterAccess;
import io.skep.wire.ApiCaller;
import java.io.Closeable;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.time.InstantSource;
import java.util.Objects;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Polls and deploys the followed stacks while this node is the leader. Without such stacks, it has no thread. */
public final class FollowRunner implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(FollowRunner.class);

    /** Opens API sockets for deployments. */
    @FunctionalInterface
    public interface ApiSockets {
        /** Serves the API with a caller's current permissions; null is a local administrator. */
        Closeable listen(Path path, @Nullable ApiCaller caller) throws IOException;
    }

    private final LeaderJob job = new LeaderJob(
            "git",
            Duration.ofSeconds(5),
            InstantSource.system(),
            e -> LOG.warn("git: interrupted, retrying: {}", e.getMessage(), e instanceof CommandException ? null : e));
    private final Path checkouts;
    private final Path runtime;
    private final ApiSockets sockets;
    private @Nullable ClusterAccess served;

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

    /**
     * Starts or stops the work. Does not block. Called by one thread.
     *
     * @param cluster null unless this node is a manager
     */
    public void check(@Nullable ClusterAccess cluster, Supplier<String> nodeId) {
        boolean replaced = !Objects.equals(served, cluster);
        served = cluster;
        if (replaced
                || cluster == null
                || cluster.localState().followedStacks().size() == 0
                || cluster.members().stream()
                        .noneMatch(member -> member.leader() && member.nodeId().equals(nodeId.get()))) {
            close();
        } else {
            job.start(() -> new FollowScheduler(cluster, new FollowSteps(cluster, checkouts, runtime, sockets)).run());
        }
    }

    @Override
    public void close() {
        job.cancel();
    }
}
