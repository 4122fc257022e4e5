package io.skep.engine.volume;

import io.skep.common.EngineException;
import io.skep.engine.record.ExternalVolume;
import io.skep.engine.record.PluginMount;
import io.skep.engine.record.Volume;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Consumer;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The mounts of one plugin volume. Plugins count them, so each {@code Mount} must get its {@code Unmount}, also if the
 * engine or the plugin is down in between.
 *
 * <p>A mount ID is stored before {@code Mount} is sent, and deleted after the plugin has responded to {@code Unmount}.
 * Unmounts run in the background and are retried until then. They all precede the next {@code Mount}, which bounds
 * their number.
 *
 * <p>Thread-safe. The monitor guards the record and is never held during a call; {@link #calls} orders the calls.
 */
final class PluginMounts {
    private static final Logger LOG = LoggerFactory.getLogger(PluginMounts.class);

    /** How long a container's exit waits for the unmount, so that another node usually finds the volume free. */
    private static final Duration UNMOUNT_WAIT = Duration.ofSeconds(5);

    private static final Duration RETRY_MIN = Duration.ofSeconds(1);
    private static final Duration RETRY_MAX = Duration.ofSeconds(30);

    private final VolumePlugins plugins;
    private final ExternalVolumeStore store;
    private final Executor executor;
    private final ReentrantLock calls = new ReentrantLock(true);

    /** The containers whose mounts this engine has made or adopted. */
    private final Set<String> active = new HashSet<>();

    private ExternalVolume record;
    private boolean deleted;

    /** Opens when the background unmounts are done or have failed once; null while none are pending. */
    private @Nullable CountDownLatch unmounting;

    PluginMounts(ExternalVolume record, VolumePlugins plugins, ExternalVolumeStore store, Executor executor) {
        this.record = record;
        this.plugins = plugins;
        this.store = store;
        this.executor = executor;
    }

    private synchronized ExternalVolume record() {
        return record;
    }

    private synchronized void update(Consumer<ExternalVolume.Builder> change) throws IOException {
        ExternalVolume.Builder changed = record.toBuilder();
        change.accept(changed);
        record = changed.build();
        if (!deleted) {
            store.save(record);
        }
    }

    void setVolume(Volume volume) throws IOException {
        update(changed -> changed.setVolume(volume));
    }

    synchronized void delete() throws IOException {
        store.delete(record.getVolume().getName());
        deleted = true;
    }

    Path mount(String containerId) throws IOException {
        Volume volume = record().getVolume();
        lockCalls();
        try {
            PluginMount existing = record().getMountsMap().get(containerId);
            if (existing != null && !existing.getPath().isEmpty()) {
                resume(containerId);
                return Path.of(existing.getPath());
            }
            release(containerId);
            sendUnmounts();
            VolumePlugin plugin = plugins.require(volume.getDriver());
            String id = UUID.randomUUID().toString().replace("-", "");
            PluginMount.Builder mount = PluginMount.newBuilder().setId(id);
            update(changed -> changed.putMounts(containerId, mount.build()));
            String path;
            try {
                path = plugin.mount(volume.getName(), id);
            } catch (EngineException e) {
                if (e.kind() == EngineException.Kind.UNAVAILABLE
                        && !(e.getCause() instanceof PluginTransport.NotSentException)) {
                    unmount(containerId);
                } else {
                    update(changed -> changed.removeMounts(containerId));
                }
                throw e;
            }
            if (!path.startsWith("/") || path.indexOf('\0') >= 0) {
                unmount(containerId);
                throw new IOException("volume plugin " + plugin.name() + " returned no absolute Mountpoint");
            }
            update(changed -> changed.putMounts(containerId, mount.setPath(path).build()));
            resume(containerId);
            return Path.of(path);
        } finally {
            calls.unlock();
        }
    }

    /** Waits for earlier calls, with a timeout because many may be queued behind a hung plugin. */
    private void lockCalls() {
        try {
            if (!calls.tryLock(VolumePlugin.TIMEOUT.multipliedBy(2).toMillis(), TimeUnit.MILLISECONDS)) {
                throw new EngineException(
                        EngineException.Kind.UNAVAILABLE,
                        "volume plugin " + record().getVolume().getDriver()
                                + " is not responding to earlier requests; restart the plugin on this node");
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new EngineException(EngineException.Kind.UNAVAILABLE, "the engine is stopping", e);
        }
    }

    synchronized void resume(String containerId) {
        active.add(containerId);
    }

    void unmount(String containerId) throws IOException {
        boolean wasActive;
        CountDownLatch done;
        synchronized (this) {
            wasActive = active.remove(containerId);
            release(containerId);
            done = unmountInBackground();
        }
        // Nothing waits for the mounts of an earlier engine, as that would delay this engine's start.
        if (wasActive && done != null) {
            try {
                var _ = done.await(UNMOUNT_WAIT.toMillis(), TimeUnit.MILLISECONDS);
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
            }
        }
    }

    /** Releases the mounts of all other containers, and continues the unmounts of an earlier engine. */
    synchronized void retain(Predicate<String> containerIds) throws IOException {
        for (String containerId : List.copyOf(record.getMountsMap().keySet())) {
            if (!containerIds.test(containerId)) {
                release(containerId);
            }
        }
        var _ = unmountInBackground();
    }

    private synchronized void release(String containerId) throws IOException {
        PluginMount mount = record.getMountsMap().get(containerId);
        if (mount != null) {
            update(changed -> changed.removeMounts(containerId).addReleasedIds(mount.getId()));
        }
    }

    private synchronized @Nullable CountDownLatch unmountInBackground() {
        if (unmounting == null && record.getReleasedIdsCount() > 0) {
            CountDownLatch done = new CountDownLatch(1);
            try {
                executor.execute(() -> retryUnmounts(done));
                unmounting = done;
            } catch (RejectedExecutionException e) {
                LOG.debug(
                        "volume {}: unmount deferred to the next engine start",
                        record.getVolume().getName());
            }
        }
        return unmounting;
    }

    private void retryUnmounts(CountDownLatch done) {
        Duration delay = RETRY_MIN;
        try {
            while (hasPendingUnmounts()) {
                try {
                    sendUnmounts();
                } catch (EngineException | IOException e) {
                    if (done.getCount() > 0) {
                        LOG.warn(
                                "volume {}: failed to unmount, retrying: {}",
                                record().getVolume().getName(),
                                e.getMessage());
                    }
                    done.countDown();
                    Thread.sleep(delay);
                    delay = delay.multipliedBy(2).compareTo(RETRY_MAX) < 0 ? delay.multipliedBy(2) : RETRY_MAX;
                }
            }
        } catch (InterruptedException e) {
            LOG.debug(
                    "volume {}: unmount deferred to the next engine start",
                    record().getVolume().getName());
        } finally {
            done.countDown();
        }
    }

    private synchronized boolean hasPendingUnmounts() {
        if (deleted || record.getReleasedIdsCount() == 0) {
            unmounting = null;
        }
        return unmounting != null;
    }

    /** Sends the pending unmounts; fails if the plugin is missing or does not respond. */
    void sendUnmounts() throws IOException {
        lockCalls();
        try {
            Volume volume = record().getVolume();
            for (String id : record().getReleasedIdsList()) {
                VolumePlugin plugin = plugins.require(volume.getDriver());
                try {
                    plugin.unmount(volume.getName(), id);
                } catch (EngineException e) {
                    VolumePlugin.rethrowIfUnavailable(e);
                    // Usually a restarted plugin that does not know the ID.
                    LOG.warn("volume {}: failed to unmount: {}", volume.getName(), e.text());
                }
                update(changed -> {
                    List<String> rest = changed.getReleasedIdsList().stream()
                            .filter(other -> !other.equals(id))
                            .toList();
                    changed.clearReleasedIds().addAllReleasedIds(rest);
                });
            }
        } finally {
            calls.unlock();
        }
    }
}
