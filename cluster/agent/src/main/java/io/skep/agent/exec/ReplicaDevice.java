package io.skep.agent.exec;

import io.skep.wire.ReplicaHealth;
import io.skep.wire.ReplicaSeed;
import java.io.IOException;
import org.jspecify.annotations.Nullable;

/** This node's replica of one volume. Each method may block, but only for a limited time. Not thread-safe. */
public interface ReplicaDevice {
    enum Link {
        STANDALONE,
        CONNECTING,
        SYNCING,
        CONNECTED
    }

    enum Disk {
        /** The resource does not exist, as after a boot. For the peer, its state is unknown. */
        DOWN,
        /** Detached, as after an I/O error. */
        FAILED,
        INCONSISTENT,
        OUTDATED,
        /** Complete, but DRBD does not know whether the peer is ahead. */
        CONSISTENT,
        UP_TO_DATE
    }

    /**
     * The state of the replica at one moment.
     *
     * @param frozen whether writes wait, because the peer is lost and the node has no permission to write alone
     * @param mounted whether containers can use the volume
     * @param permitted whether the node has that permission
     * @param peer as passed to {@link #connect}; null while it is standalone
     * @param percent of the running sync
     */
    record Status(
            Link link,
            boolean primary,
            boolean peerPrimary,
            Disk disk,
            Disk peerDisk,
            boolean frozen,
            boolean mounted,
            boolean permitted,
            @Nullable Peer peer,
            int percent) {}

    /** The other node, and the addresses of both. */
    record Peer(String nodeId, String localAddress, String address) {}

    /**
     * The outcome of a check of the file system.
     *
     * @param sound whether it has no errors, or none any longer
     * @param text completes a sentence for the owner
     */
    record Checked(boolean sound, String text) {}

    Status status() throws IOException;

    /**
     * Brings the replica up, or gives it its disk back.
     *
     * @param create whether a missing replica is created blank
     */
    void attach(long sizeBytes, boolean create) throws IOException;

    /** Returns 0, unless the replica is sparse and has yet to be created: then a number that was never used before. */
    long seedRequest();

    /** Describes the data of a primary that has no connection, for a blank standby. Returns null if it cannot yet. */
    @Nullable
    ReplicaSeed seed() throws IOException;

    /** Creates a sparse standby. */
    void create(ReplicaSeed seed) throws IOException;

    /**
     * Returns whether a standby's host has space for further writes.
     *
     * @param primaryBytes what the replica will take once it has caught up; 0 if it has, or if that is unknown
     * @param connected lowers the bar, so that the standby does not come and go
     */
    boolean hasRoom(long primaryBytes, boolean connected) throws IOException;

    /** Returns whether a write to the replica may have failed because the host's disk is full. */
    boolean isHostFull() throws IOException;

    /** Adapts the replica to the host's free space, and returns its condition. */
    ReplicaHealth tend() throws IOException;

    /** Makes {@link #compare} begin again, and work without pauses. */
    void compareNow();

    /** Continues the periodic comparison of a primary with its standby, and returns whether it is complete. */
    boolean compare() throws IOException;

    /** Returns whether all differences are known to lie outside of files. */
    boolean differsOutsideFiles();

    /** Unmounts and checks a primary's file system. Returns null while that continues in the background. */
    @Nullable
    Checked check(boolean repair) throws IOException;

    /**
     * Starts to connect to the peer.
     *
     * @param discard whether this replica gives up its own writes if both have some
     */
    void connect(Peer peer, boolean discard) throws IOException;

    /** Drops the connection without telling the peer, so that a primary freezes. */
    void disconnect() throws IOException;

    /** Sets whether the node may be primary without its peer. The permission outlasts the daemon, but not a boot. */
    void permit(boolean alone) throws IOException;

    /** Completes the frozen writes without the peer. */
    void resume() throws IOException;

    /**
     * Makes the replica the primary.
     *
     * @param force whether an outdated replica may become the primary
     */
    void promote(boolean force) throws IOException;

    /** Mounts the file system, and makes it the node's volume. */
    void mount() throws IOException;

    /** Kills the volume's containers, unmounts it and steps down. Frozen writes fail, and the resource goes down. */
    void release() throws IOException;

    /** Releases the volume, and takes the resource down in agreement with the peer. */
    void down() throws IOException;

    /** Grows the replica and, on the primary, its file system. Does nothing if they have that size. */
    void grow(long sizeBytes) throws IOException;

    /** Returns the size that the mounted volume needs, or 0 if it has enough. */
    long neededBytes() throws IOException;

    /** Returns the last generation in which this node was the primary, or 0. */
    long primaryGeneration() throws IOException;

    void setPrimaryGeneration(long generation) throws IOException;
}
