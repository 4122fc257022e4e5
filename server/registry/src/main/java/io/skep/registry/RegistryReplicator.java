package io.skep.registry;

import io.skep.control.model.CommandException;
import io.skep.image.RegistryStore;
import io.skep.manager.ClusterAccess;
import io.skep.store.ClusterState;
import io.skep.store.ObjectTable;
import io.skep.store.view.RegistryNames;
import io.skep.wire.RegistryImage;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.HashSet;
import java.util.Set;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Reconciles this manager's registry storage with the cluster state: fetches missing images from the other managers and
 * deletes images that were removed.
 */
public final class RegistryReplicator {
    private static final Logger LOG = LoggerFactory.getLogger(RegistryReplicator.class);

    /** The grace period for uploaded content that the cluster state does not refer to yet. */
    private static final Duration UNREFERENCED_AGE_MAX = Duration.ofHours(1);

    private static final Duration RETRY = Duration.ofSeconds(20);

    private final Supplier<RegistryStore> storage;
    private final RegistryPeers peers;
    private final AtomicBoolean busy = new AtomicBoolean();
    private volatile @Nullable ObjectTable<RegistryImage> done;
    private volatile long retryNanos = System.nanoTime();

    public RegistryReplicator(Supplier<RegistryStore> storage, RegistryPeers peers) {
        this.storage = storage;
        this.peers = peers;
    }

    /** Starts replication in the background if it is needed. Called often, so it does not block. */
    public void reconcile(@Nullable ClusterAccess cluster) {
        if (cluster == null) {
            return;
        }
        ObjectTable<RegistryImage> images = cluster.localState().registryImages();
        if (images != done && System.nanoTime() - retryNanos >= 0 && busy.compareAndSet(false, true)) {
            Thread.ofVirtual().name("registry-keeper").start(() -> {
                Duration pause = done == null ? Duration.ZERO : RETRY;
                try {
                    replicate(cluster);
                    pause = Duration.ZERO;
                } catch (CommandException | IOException e) {
                    LOG.info("registry: replication to this manager is incomplete, retrying: {}", e.getMessage());
                } catch (InterruptedException e) {
                    Thread.currentThread().interrupt();
                } catch (RuntimeException e) {
                    LOG.warn("registry: replication to this manager failed, retrying", e);
                } finally {
                    retryNanos = System.nanoTime() + pause.toNanos();
                    busy.set(false);
                }
            });
        }
    }

    private void replicate(ClusterAccess cluster) throws IOException, InterruptedException {
        RegistryStore store = storage.get();
        store.setPeers(peers);
        ClusterState state = cluster.read();
        Set<String> wanted = new HashSet<>();
        IOException failure = null;
        for (RegistryImage image : state.registryImages().values()) {
            if (!RegistryNames.isDigest(image.getId())) {
                continue;
            }
            wanted.add(image.getId());
            try {
                store.fetch(RegistryNames.repository(image.getId()), image.getDigest(), image.getPulledThrough());
            } catch (IOException e) {
                failure = e;
            }
        }
        store.retain(wanted, Instant.now().minus(UNREFERENCED_AGE_MAX));
        if (failure != null) {
            throw failure;
        }
        done = state.registryImages();
    }
}
