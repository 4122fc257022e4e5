package io.skep.engine.device;

import static java.nio.file.StandardWatchEventKinds.ENTRY_CREATE;
import static java.nio.file.StandardWatchEventKinds.ENTRY_DELETE;
import static java.nio.file.StandardWatchEventKinds.ENTRY_MODIFY;

import java.io.IOException;
import java.nio.file.ClosedWatchServiceException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.WatchEvent;
import java.nio.file.WatchKey;
import java.nio.file.WatchService;
import java.time.Duration;
import java.util.List;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Keeps the {@link DeviceInventory} current. It starts on first use, and scans again only when inotify reports a
 * change.
 *
 * <p>A CDI directory that does not exist cannot be watched, so {@link #inventory} checks for it. If inotify fails, each
 * call of that method scans. Thread-safe.
 */
public final class DeviceMonitor implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(DeviceMonitor.class);

    /** Lets udev finish its links, and limits how often a loose plug changes the cluster state. */
    private static final Duration SETTLE_TIME = Duration.ofMillis(500);

    private final Path dev;
    private final CdiSpecs cdi;
    private volatile Runnable listener = () -> {};
    private @Nullable DeviceInventory inventory;
    private @Nullable WatchService watcher;
    private List<Path> absent = List.of();
    private boolean polling;

    public DeviceMonitor(Path dev, CdiSpecs cdi) {
        this.dev = dev;
        this.cdi = cdi;
    }

    /** Sets the one listener, which is called after a device was added or removed. It must not block. */
    public void setListener(Runnable changed) {
        listener = changed;
    }

    public synchronized DeviceInventory inventory() {
        if (inventory == null && !polling) {
            startWatching();
        }
        return inventory == null || polling || absent.stream().anyMatch(Files::isDirectory) ? scan() : inventory;
    }

    private void startWatching() {
        try {
            WatchService started = dev.getFileSystem().newWatchService();
            watcher = started;
            Thread.ofVirtual().name("device-monitor").start(() -> awaitChanges(started));
        } catch (IOException e) {
            fallBackToPolling(e);
        }
    }

    private void awaitChanges(WatchService events) {
        try {
            while (true) {
                WatchKey key = events.take();
                Thread.sleep(SETTLE_TIME);
                for (; key != null; key = events.poll()) {
                    key.pollEvents();
                    key.reset();
                }
                if (rescan()) {
                    listener.run();
                }
            }
        } catch (InterruptedException | ClosedWatchServiceException e) {
            // The engine is closed.
        }
    }

    private synchronized boolean rescan() {
        DeviceInventory before = inventory;
        return !scan().equals(before);
    }

    private DeviceInventory scan() {
        absent = cdi.directories().stream()
                .filter(directory -> !watch(directory, ENTRY_CREATE, ENTRY_DELETE, ENTRY_MODIFY))
                .toList();
        // In /dev, a modification is just a write to a device.
        DeviceInventory found =
                DeviceScan.run(dev, cdi.catalog(), directory -> watch(directory, ENTRY_CREATE, ENTRY_DELETE));
        inventory = found;
        return found;
    }

    /** Returns whether the directory exists. */
    private boolean watch(Path directory, WatchEvent.Kind<?>... kinds) {
        if (!Files.isDirectory(directory)) {
            return false;
        }
        try {
            if (watcher != null && !polling) {
                directory.register(watcher, kinds);
            }
        } catch (NoSuchFileException e) {
            return false;
        } catch (IOException e) {
            fallBackToPolling(e);
        }
        return true;
    }

    private void fallBackToPolling(IOException cause) {
        LOG.warn("devices: failed to watch for changes, so they are noticed later: {}", cause.getMessage());
        polling = true;
    }

    @Override
    public synchronized void close() {
        polling = true;
        try {
            if (watcher != null) {
                watcher.close();
            }
        } catch (IOException e) {
            LOG.warn("devices: failed to stop watching: {}", e.getMessage());
        }
    }
}
