package io.skep.raft;

import java.nio.file.Path;

/**
 * The Raft settings of one manager.
 *
 * @param selfId its node ID
 * @param address the host:port advertised to other managers
 * @param directory the data directory; created if missing, and used exclusively by this process
 * @param keys the encryption keys of its files
 * @param timing the heartbeat and election timeouts
 * @param limits the log size limits
 */
public record RaftSettings(
        String selfId, String address, Path directory, KeyRing keys, RaftTiming timing, RaftLimits limits) {
    public RaftSettings(String selfId, String address, Path directory, KeyRing keys) {
        this(selfId, address, directory, keys, RaftTiming.DEFAULT, RaftLimits.DEFAULT);
    }

    public RaftSettings {
        if (selfId.isEmpty()) {
            throw new IllegalArgumentException("node ID must not be empty");
        }
    }
}
