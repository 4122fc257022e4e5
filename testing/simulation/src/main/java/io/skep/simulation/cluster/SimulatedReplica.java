package io.skep.simulation.cluster;

import io.skep.agent.exec.ReplicaDevice;
import io.skep.agent.exec.ReplicaDevice.Peer;
import io.skep.simulation.environment.SimulatedVolumes;
import io.skep.simulation.environment.SimulatedVolumes.Content;
import io.skep.wire.ReplicaHealth;
import io.skep.wire.ReplicaSeed;
import java.io.IOException;
import java.util.function.BiConsumer;
import org.jspecify.annotations.Nullable;

/** A model of one node's DRBD resource: its disk states, handshake and fencing, and the writes that its disk has. */
final class SimulatedReplica implements ReplicaDevice, SimulatedVolumes.Copy {
    private final String id;

    /** Learns when the file system is mounted or unmounted. */
    private final BiConsumer<SimulatedReplica, Boolean> onMount;

    /** Runs before each call, so that faults and writes happen between any two. */
    private final Runnable meanwhile;

    // On disk.
    private Content content = Content.EMPTY;
    private boolean created;
    private boolean damaged;
    private Disk stored = Disk.INCONSISTENT;
    /** It has begun a new data generation, which its peer lacks. */
    private boolean ahead;

    private long primaryGeneration;

    // In the kernel.
    private Disk disk = Disk.DOWN;
    private boolean primary;
    private boolean mounted;
    private boolean frozen;
    private boolean permitted;
    private boolean discards;
    private @Nullable Peer peer;
    private @Nullable SimulatedReplica linked;
    private boolean syncTarget;

    /** 0 unless it is sparse. */
    private final long seedRequest;

    /** For how many more steps its host lacks space. */
    private int crowdedSteps;

    SimulatedReplica(String id, long seedRequest, BiConsumer<SimulatedReplica, Boolean> onMount, Runnable meanwhile) {
        this.id = id;
        this.seedRequest = seedRequest;
        this.onMount = onMount;
        this.meanwhile = meanwhile;
    }

    /** Makes it the first primary of a new volume. */
    void format(Content data) {
        content = data;
        created = true;
        primary = true;
        ahead = true;
        setDisk(Disk.UP_TO_DATE);
    }

    boolean isCreated() {
        return created;
    }

    private void setMounted(boolean next) {
        if (mounted != next) {
            mounted = next;
            onMount.accept(this, next);
        }
    }

    private void setDisk(Disk state) {
        disk = state;
        damaged &= state != Disk.UP_TO_DATE;
        stored = state == Disk.UP_TO_DATE ? Disk.CONSISTENT : state;
    }

    private boolean hasDisk() {
        return disk != Disk.DOWN && disk != Disk.FAILED;
    }

    boolean isUpToDate() {
        return disk == Disk.UP_TO_DATE;
    }

    /** Returns whether it has yet to recover from a disk error. */
    boolean isDamaged() {
        return damaged;
    }

    boolean isLinked() {
        return linked != null;
    }

    String peerId() {
        return peer == null ? "" : peer.nodeId();
    }

    @Override
    public String replicaId() {
        return id;
    }

    @Override
    public boolean isBlocked() {
        return !primary || !mounted || frozen || !source().isUpToDate();
    }

    /** A primary without a usable disk reads from its peer. */
    private SimulatedReplica source() {
        return !primary || isUpToDate() || linked == null ? this : linked;
    }

    @Override
    public Content content() {
        return source().content;
    }

    @Override
    public void store(Content next) {
        if (isBlocked()) {
            throw new IllegalStateException("replica " + id + " takes no writes");
        }
        SimulatedReplica source = source();
        source.content = next;
        SimulatedReplica copy = disk == Disk.UP_TO_DATE ? linked : this;
        if (copy != null && copy.hasDisk()) {
            // A disk that is still catching up lacks the earlier writes.
            copy.content = copy.isUpToDate() ? next : copy.content;
        } else {
            source.ahead = true;
        }
    }

    /** Connects two resources that name each other, and compares their data. */
    void meet(SimulatedReplica other) {
        if (primary && other.primary) {
            giveUp(other);
            return;
        }
        linked = other;
        other.linked = this;
        compare(other);
    }

    private void giveUp(SimulatedReplica other) {
        loseLink();
        peer = null;
        other.peer = null;
    }

    private void compare(SimulatedReplica other) {
        int order = !hasDisk() || !other.hasDisk() ? 0 : rank() - other.rank();
        if (order == 0 && ahead && other.ahead && hasDisk() && other.hasDisk()) {
            order = Boolean.compare(other.discards, discards);
            if (order == 0) {
                giveUp(other);
                return;
            }
        }
        SimulatedReplica target = order < 0 ? this : other;
        SimulatedReplica source = order < 0 ? other : this;
        if (order != 0 && target.primary && target.disk == Disk.UP_TO_DATE) {
            giveUp(other);
            return;
        } else if (order != 0) {
            source.setDisk(Disk.UP_TO_DATE);
            target.setDisk(Disk.INCONSISTENT);
            target.syncTarget = true;
            target.ahead = false;
        } else if (hasDisk() && other.hasDisk() && stored == Disk.CONSISTENT) {
            setDisk(Disk.UP_TO_DATE);
            other.setDisk(Disk.UP_TO_DATE);
        }
        discards = false;
        other.discards = false;
        frozen = false;
        other.frozen = false;
    }

    private int rank() {
        return stored == Disk.INCONSISTENT ? 0 : ahead ? 3 : stored == Disk.OUTDATED ? 1 : 2;
    }

    /** Completes a running sync. */
    void catchUp() {
        SimulatedReplica source = linked;
        if (syncTarget && source != null && hasDisk() && source.disk == Disk.UP_TO_DATE) {
            content = source.content;
            setDisk(Disk.UP_TO_DATE);
            source.ahead = false;
            syncTarget = false;
        }
    }

    void loseLink() {
        SimulatedReplica other = linked;
        if (other != null) {
            leave(other);
            other.leave(this);
        }
    }

    /** A primary asks its handler, unless it knows that the peer cannot be promoted. */
    private void leave(SimulatedReplica other) {
        linked = null;
        syncTarget = false;
        boolean harmless = other.disk == Disk.INCONSISTENT || other.disk == Disk.OUTDATED;
        frozen = primary && !harmless && !permitted;
    }

    /** Includes the handler's mark. */
    void failDisk() {
        SimulatedReplica other = linked;
        if (hasDisk()) {
            if (stored == Disk.CONSISTENT && (!primary || (other != null && other.disk == Disk.UP_TO_DATE))) {
                stored = Disk.OUTDATED;
            }
            disk = Disk.FAILED;
            damaged = true;
            syncTarget = false;
            if (other != null) {
                other.syncTarget = false;
            }
        }
    }

    /** Leaves its host short of space for a while. */
    void crowd(int steps) {
        crowdedSteps = steps;
    }

    void losePower() {
        loseLink();
        disk = Disk.DOWN;
        primary = false;
        setMounted(false);
        frozen = false;
        permitted = false;
        peer = null;
    }

    @Override
    public Status status() {
        meanwhile.run();
        SimulatedReplica other = linked;
        Link link = peer == null
                ? Link.STANDALONE
                : other == null ? Link.CONNECTING : syncTarget || other.syncTarget ? Link.SYNCING : Link.CONNECTED;
        return new Status(
                link,
                primary,
                other != null && other.primary,
                disk,
                other == null ? Disk.DOWN : other.disk,
                frozen,
                mounted,
                permitted,
                peer,
                0);
    }

    @Override
    public void attach(long sizeBytes, boolean create) throws IOException {
        meanwhile.run();
        if (!created && (!create || seedRequest != 0)) {
            throw new IOException("its replica is missing");
        }
        created = true;
        disk = stored;
        if (linked != null) {
            compare(linked);
        }
    }

    @Override
    public void connect(Peer other, boolean discard) {
        meanwhile.run();
        peer = other;
        discards = discard;
    }

    @Override
    public void disconnect() {
        meanwhile.run();
        loseLink();
        peer = null;
    }

    @Override
    public void permit(boolean alone) {
        meanwhile.run();
        permitted = alone;
    }

    @Override
    public void resume() {
        meanwhile.run();
        frozen = false;
    }

    @Override
    public void promote(boolean force) throws IOException {
        meanwhile.run();
        SimulatedReplica other = linked;
        boolean allowed = other == null
                ? hasDisk() && (force || (permitted && stored == Disk.CONSISTENT))
                : !other.primary && (disk == Disk.UP_TO_DATE || other.disk == Disk.UP_TO_DATE);
        if (!allowed) {
            throw new IOException("the state change was refused");
        } else if (other == null) {
            setDisk(Disk.UP_TO_DATE);
            ahead = true;
        }
        primary = true;
        discards = false;
    }

    @Override
    public void mount() {
        meanwhile.run();
        setMounted(primary);
    }

    @Override
    public void release() {
        meanwhile.run();
        if (frozen || disk == Disk.FAILED) {
            losePower();
        }
        setMounted(false);
        primary = false;
    }

    @Override
    public void down() {
        release();
        // A primary without a disk refuses that, so the connection ends as in a power cut.
        if (linked != null && linked.primary && linked.isUpToDate() && isUpToDate()) {
            setDisk(Disk.OUTDATED);
        }
        losePower();
    }

    @Override
    public void grow(long sizeBytes) {}

    @Override
    public long neededBytes() {
        return 0;
    }

    @Override
    public long primaryGeneration() {
        return primaryGeneration;
    }

    @Override
    public void setPrimaryGeneration(long generation) {
        primaryGeneration = generation;
    }

    @Override
    public long seedRequest() {
        return created ? 0 : seedRequest;
    }

    @Override
    public ReplicaSeed seed() {
        meanwhile.run();
        return ReplicaSeed.newBuilder().setGeneration(1).build();
    }

    @Override
    public void create(ReplicaSeed seed) {
        meanwhile.run();
        if (created || seed.getRequest() != seedRequest || seed.getGeneration() == 0) {
            throw new IllegalStateException("replica " + id + " got a seed that is not its own");
        }
        created = true;
    }

    @Override
    public boolean hasRoom(long primaryBytes, boolean connected) {
        meanwhile.run();
        return crowdedSteps == 0;
    }

    @Override
    public boolean isHostFull() {
        return false;
    }

    @Override
    public ReplicaHealth tend() {
        crowdedSteps = Math.max(0, crowdedSteps - 1);
        return ReplicaHealth.getDefaultInstance();
    }

    @Override
    public void compareNow() {}

    @Override
    public boolean compare() {
        return linked != null && isUpToDate() && linked.isUpToDate();
    }

    @Override
    public boolean differsOutsideFiles() {
        return false;
    }

    @Override
    public Checked check(boolean repair) {
        setMounted(false);
        return new Checked(true, "the model has no damaged blocks");
    }
}
