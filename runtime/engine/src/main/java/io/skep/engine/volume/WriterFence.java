package io.skep.engine.volume;

import io.skep.common.EngineException;
import io.skep.linux.HostMachine;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The lease, locks and watchdog of one task that writes to shared volumes. The caller proceeds in this order:
 * {@link #lock}, {@link #extend} with a lease requested after that, {@link #admit}, and then the container's start.
 *
 * <p>Its directory has the files {@code lease}, {@code writer}, {@code watchdog} and {@code expired}. Thread-safe; the
 * monitor is never held while the shared file system is accessed.
 */
public final class WriterFence {
    private static final Logger LOG = LoggerFactory.getLogger(WriterFence.class);

    private final Path directory;
    private final SharedRoot root;
    private final FenceScript script;
    private final Map<String, VolumeLock> locks = new TreeMap<>();
    private long leaseEnd;
    private boolean admitted;
    private boolean released;
    private @Nullable ProcessIdentity writer;
    private @Nullable ProcessIdentity watchdog;

    WriterFence(Path directory, SharedRoot root, FenceScript script) throws IOException {
        this.directory = Files.createDirectories(directory);
        this.root = root;
        this.script = script;
        this.writer = ProcessIdentity.read(directory.resolve("writer"));
        this.watchdog = ProcessIdentity.read(directory.resolve("watchdog"));
    }

    /** Returns the time on the clock of leases, which cannot be set. */
    public static long uptimeSeconds() throws IOException {
        return HostMachine.uptime().toSeconds();
    }

    /**
     * Locks a volume, unless this fence already has.
     *
     * @param mustExist whether the volume has had data, and so must not be created empty
     * @throws EngineException UNAVAILABLE if the volume is missing, or another writer has the lock
     */
    public void lock(String name, boolean mustExist) throws IOException {
        if (hasLock(name)) {
            return;
        }
        LocalDriver.validate(name, Map.of());
        Path home = root.require().resolve(name);
        NetworkShares.runOnPlatformThread(() -> {
            SharedDataSwap.cancelAll(home);
            if (mustExist && !Files.isDirectory(home.resolve(LocalDriver.DATA))) {
                throw new EngineException(
                        EngineException.Kind.UNAVAILABLE,
                        "shared volume " + name + " is missing at " + home.resolve(LocalDriver.DATA)
                                + "; restore its data there, or create that directory to start empty");
            }
            add(name, VolumeLock.acquire(home, script));
        });
    }

    private synchronized boolean hasLock(String name) {
        VolumeLock lock = locks.get(name);
        return lock != null && lock.isHeld();
    }

    private synchronized void add(String name, VolumeLock lock) {
        admitted = false;
        locks.put(name, lock);
        // The caller may have given up while the file system hung.
        if (released) {
            lock.release();
        }
    }

    /** Describes a previous writer that has not confirmed its exit, or returns null if there is none. */
    public synchronized @Nullable String unconfirmedWriter() {
        for (Map.Entry<String, VolumeLock> lock : locks.entrySet()) {
            if (lock.getValue().hasUnconfirmedWriters()) {
                return "the previous writer of shared volume " + lock.getKey()
                        + lock.getValue().unconfirmedHosts();
            }
        }
        return null;
    }

    /** Allows the task to write, once all previous writers have confirmed their exit or lost their leases. */
    public void admit() throws IOException {
        List<VolumeLock> held;
        synchronized (this) {
            held = List.copyOf(locks.values());
        }
        NetworkShares.runOnPlatformThread(() -> {
            for (VolumeLock lock : held) {
                lock.forgetUnconfirmedWriters();
            }
        });
        synchronized (this) {
            admitted = true;
        }
    }

    /** Extends the lease to a value of {@link #uptimeSeconds}. */
    public synchronized void extend(long end) throws IOException {
        if (end > leaseEnd) {
            setLeaseEnd(end);
        }
    }

    /** Ends the lease now, so that the watchdog kills the writer. */
    public synchronized void revoke() throws IOException {
        setLeaseEnd(0);
    }

    private void setLeaseEnd(long end) throws IOException {
        FenceScript.replace(directory.resolve("lease"), end + "\n");
        leaseEnd = end;
    }

    /** Returns whether the task may write to these volumes and has not been started yet. */
    synchronized boolean admits(Collection<String> names) {
        return admitted && !released && writer == null && names.stream().allMatch(this::hasLock);
    }

    /** Puts a container's init process, which has been created but not started, under the locks and the watchdog. */
    synchronized void guard(int pid) throws IOException {
        ProcessIdentity process = ProcessIdentity.of(pid);
        if (process == null) {
            throw new IOException("the container's process has exited");
        }
        FenceScript.replace(directory.resolve("writer"), process.line());
        writer = process;
        ensureWatchdog();
        for (VolumeLock lock : locks.values()) {
            lock.holdUntilExit(process);
        }
        // Last: from here on the watchdog kills the process in time, however long this thread is delayed.
        if (uptimeSeconds() >= leaseEnd) {
            throw new IOException("its lease has expired");
        }
    }

    /** Starts the watchdog of a running writer if it has none. If that fails, kills the writer. */
    public synchronized void ensureWatchdog() throws IOException {
        ProcessIdentity guarded = writer;
        if (guarded == null || !guarded.isAlive() || (watchdog != null && watchdog.isAlive())) {
            return;
        }
        if (watchdog != null) {
            LOG.warn("shared volumes: restarting the watchdog of task {}", directory.getFileName());
        }
        try {
            Process started = script.start(
                    List.of(), "watchdog", directory.toString(), Long.toString(guarded.pid()), guarded.startTicks());
            started.getOutputStream().close();
            watchdog = ProcessIdentity.of(started.pid());
            if (watchdog != null) {
                FenceScript.replace(directory.resolve("watchdog"), watchdog.line());
            }
        } catch (IOException e) {
            ProcessHandle.of(guarded.pid()).ifPresent(ProcessHandle::destroyForcibly);
            throw new IOException("failed to start the watchdog: " + e.getMessage(), e);
        }
    }

    /** Returns whether the task needs its lease: it runs, or holds locks in order to start. */
    public synchronized boolean isActive() {
        return writer == null ? !released && !locks.isEmpty() : writer.isAlive();
    }

    /** Returns whether the watchdog has killed the writer. */
    public boolean hasExpired() {
        return Files.exists(directory.resolve("expired"));
    }

    /** Releases the locks of a task that will not start. Those of a started task stay until it exits. */
    public synchronized void release() {
        released = true;
        locks.values().forEach(VolumeLock::release);
    }
}
