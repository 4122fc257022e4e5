package io.skep.engine.volume;

import io.skep.common.EngineException;
import io.skep.common.text.ControlCharacters;
import io.skep.linux.HostMachine;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.UUID;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A writer's lock and marker in the directory of one shared volume. A holder process keeps both until the writer has
 * exited, without the daemon.
 *
 * <p>The lock is an flock on {@code lock}. The file system drops it when it gives up on a node, so a free lock does not
 * prove that the writer has stopped. The marker in {@code writers}, a symbolic link to the host name, stays in that
 * case.
 *
 * <p>Methods that access the file system may block in the kernel, and belong on a platform thread.
 */
final class VolumeLock {
    private static final Logger LOG = LoggerFactory.getLogger(VolumeLock.class);

    private final Path marker;
    private final Process holder;

    /** The markers of the writers that have not confirmed their exit. */
    private volatile List<Path> unconfirmed = List.of();

    private volatile String unconfirmedHosts = "";

    private VolumeLock(Path marker, Process holder) {
        this.marker = marker;
        this.holder = holder;
    }

    /**
     * Locks a volume, creating it if needed.
     *
     * @throws EngineException UNAVAILABLE if another writer has the lock
     */
    static VolumeLock acquire(Path home, FenceScript script) throws IOException {
        Path data = home.resolve(LocalDriver.DATA);
        if (!Files.isDirectory(data)) {
            LocalDriver.createDirectories(home);
        }
        Path writers = Files.createDirectories(home.resolve("writers"));
        Path marker = writers.resolve(UUID.randomUUID().toString());
        Path lockFile = home.resolve("lock");
        VolumeLock lock;
        try {
            // --close: the script's children must not inherit the descriptor, as closing it waits for the server.
            List<String> flock = List.of("flock", "--nonblock", "--close", lockFile.toString());
            lock = new VolumeLock(marker, script.start(flock, "holder", marker.toString(), data.toString()));
        } catch (FenceScript.ExitedException e) {
            if (!e.silently) {
                throw e;
            }
            throw new EngineException(
                    EngineException.Kind.UNAVAILABLE,
                    "shared volume " + home.getFileName() + " is still locked by its previous writer"
                            + hosts(markers(writers)) + ", which may be running; if that host is off and the lock"
                            + " does not expire, delete " + lockFile,
                    e);
        }
        try {
            // In this order, one of two contenders sees the other even if the lock does not work.
            Files.createSymbolicLink(marker, Path.of(HostMachine.hostname()));
            lock.unconfirmed = markers(writers).stream()
                    .filter(other -> !other.equals(marker))
                    .toList();
            lock.unconfirmedHosts = hosts(lock.unconfirmed);
            return lock;
        } catch (IOException | RuntimeException e) {
            lock.release();
            throw e;
        }
    }

    private static List<Path> markers(Path writers) throws IOException {
        List<Path> markers = new ArrayList<>();
        try (DirectoryStream<Path> entries = Files.newDirectoryStream(writers)) {
            entries.forEach(markers::add);
        }
        return markers;
    }

    /** Returns " on HOST", or the empty string if no marker names one. */
    private static String hosts(List<Path> markers) {
        List<String> hosts = new ArrayList<>();
        for (Path marker : markers) {
            try {
                hosts.add(
                        ControlCharacters.escape(Files.readSymbolicLink(marker).toString()));
            } catch (IOException _) {
                // Removed since it was listed.
            }
        }
        return hosts.isEmpty()
                ? ""
                : " on "
                        + String.join(
                                ", ",
                                hosts.stream().distinct().sorted().limit(3).toList());
    }

    boolean isHeld() {
        return holder.isAlive();
    }

    boolean hasUnconfirmedWriters() {
        return !unconfirmed.isEmpty();
    }

    /** Returns " on HOST" for the unconfirmed writers. */
    String unconfirmedHosts() {
        return unconfirmedHosts;
    }

    /** Removes the markers of the unconfirmed writers, once their leases have expired. */
    void forgetUnconfirmedWriters() throws IOException {
        for (Path other : unconfirmed) {
            Files.deleteIfExists(other);
        }
        unconfirmed = List.of();
    }

    /** Leaves the lock to the holder until a process exits. */
    void holdUntilExit(ProcessIdentity writer) throws IOException {
        if (!isHeld()) {
            throw new IOException("the process that held " + marker + " has exited");
        }
        try (OutputStream input = holder.getOutputStream()) {
            input.write(writer.line().getBytes(StandardCharsets.US_ASCII));
        }
    }

    /** Releases the lock, unless {@link #holdUntilExit} was called. Does not block. */
    void release() {
        try {
            holder.getOutputStream().close();
        } catch (IOException e) {
            LOG.debug("shared volumes: the holder of {} has already exited", marker);
        }
    }
}
