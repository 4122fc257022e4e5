package io.skep.registry.files;

import io.skep.control.model.CommandException;
import io.skep.manager.ClusterAccess;
import io.skep.store.ClusterState;
import io.skep.store.ObjectTable;
import io.skep.store.view.StackFileTree;
import io.skep.wire.Config;
import io.skep.wire.Service;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Reconciles a node's replica of the file trees with the cluster state: fetches the trees that the state refers to, and
 * deletes the others after a while. Called often, by one thread.
 */
public final class FileTreeReplicator {
    private static final Logger LOG = LoggerFactory.getLogger(FileTreeReplicator.class);
    private static final Duration SWEEP_PERIOD = Duration.ofMinutes(10);
    private static final Duration RETRY_MIN = Duration.ofSeconds(2);

    private final ManagerFileTrees trees;
    private final InstantSource clock;
    private final Set<StackFileTree> complete = new HashSet<>();
    private final Map<StackFileTree, Retry> retries = new HashMap<>();
    private Set<StackFileTree> wanted = Set.of();
    private @Nullable ObjectTable<Service> services;
    private @Nullable ObjectTable<Config> configs;
    private Instant nextSweep;

    private record Retry(Instant at, Duration delay) {}

    public FileTreeReplicator(ManagerFileTrees trees, InstantSource clock) {
        this.trees = trees;
        this.clock = clock;
        this.nextSweep = clock.instant().plus(SWEEP_PERIOD);
    }

    public void reconcileManager(ClusterAccess cluster) {
        ClusterState state = cluster.localState();
        if (state.services() != services || state.configs() != configs) {
            services = state.services();
            configs = state.configs();
            wanted = StackFileTree.ofSpecs(state);
        }
        if (isSweepDue()) {
            try {
                // Use a consistent read, so that stale state never causes a deletion. Only this step reads all tasks.
                wanted = StackFileTree.of(cluster.read());
                complete.clear();
                retain(wanted);
            } catch (CommandException e) {
                LOG.debug("files: skipped the removal of unused trees: {}", e.text());
            }
        }
        retries.keySet().retainAll(wanted);
        complete.retainAll(wanted);
        for (StackFileTree tree : wanted) {
            if (!complete.contains(tree) && !Thread.currentThread().isInterrupted()) {
                fetch(tree);
            }
        }
    }

    /** Lets the replica of a former manager expire, except for the trees that a takeover needs. */
    public void reconcileWorker(Set<StackFileTree> kept) {
        complete.clear();
        if (isSweepDue()) {
            retain(kept);
        }
    }

    private boolean isSweepDue() {
        Instant now = clock.instant();
        if (now.isBefore(nextSweep)) {
            return false;
        }
        nextSweep = now.plus(SWEEP_PERIOD);
        return true;
    }

    private void retain(Set<StackFileTree> referenced) {
        try {
            trees.local().retain(referenced);
        } catch (IOException e) {
            LOG.warn("files: failed to remove unused trees: {}", e.getMessage());
        }
    }

    private void fetch(StackFileTree tree) {
        Retry last = retries.get(tree);
        if (last != null && clock.instant().isBefore(last.at())) {
            return;
        }
        try {
            trees.fetchTree(tree);
            complete.add(tree);
            retries.remove(tree);
        } catch (IOException e) {
            if (last == null) {
                LOG.warn("files: failed to replicate to this manager, retrying: {}", e.getMessage());
            }
            Duration doubled = last == null ? RETRY_MIN : last.delay().multipliedBy(2);
            Duration delay = doubled.compareTo(SWEEP_PERIOD) < 0 ? doubled : SWEEP_PERIOD;
            retries.put(tree, new Retry(clock.instant().plus(delay), delay));
        }
    }
}
