package io.skep.agent.volume;

import io.skep.agent.exec.ReplicaDevice;
import io.skep.wire.ReplicaHealth;
import io.skep.wire.ReplicaSeed;
import java.io.IOException;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** A replica whose state the test sets. It records its changes, and refuses nothing, so it hides no wrong decision. */
final class ScriptedReplica implements ReplicaDevice {
    Link link = Link.STANDALONE;
    Disk disk = Disk.UP_TO_DATE;
    Disk peerDisk = Disk.DOWN;
    boolean primary;
    boolean peerPrimary;
    boolean frozen;
    boolean mounted;
    boolean permitted;
    boolean attachFails;
    boolean mountFails;
    boolean hasSpace = true;
    boolean hostFull;
    boolean outsideFiles;
    boolean sound = true;
    long seedRequest;
    long generation;
    final ReplicaHealth.Builder health = ReplicaHealth.newBuilder();

    @Nullable
    Peer peer;

    /** Runs after each change, for what happens between two of the controller's calls. */
    Runnable meanwhile = () -> {};

    private final List<String> actions;

    ScriptedReplica(List<String> actions) {
        this.actions = actions;
    }

    void inSyncWith(Peer other) {
        link = Link.CONNECTED;
        peer = other;
        peerDisk = Disk.UP_TO_DATE;
        frozen = false;
    }

    void losePeer() {
        link = Link.CONNECTING;
        peerDisk = Disk.DOWN;
        frozen = primary && !permitted;
    }

    private void changed(String action) {
        actions.add(action);
        meanwhile.run();
    }

    @Override
    public Status status() {
        return new Status(link, primary, peerPrimary, disk, peerDisk, frozen, mounted, permitted, peer, 0);
    }

    @Override
    public void attach(long sizeBytes, boolean create) throws IOException {
        changed(create ? "attach or create" : "attach");
        if (attachFails) {
            throw new IOException("no such file");
        }
        disk = Disk.CONSISTENT;
    }

    @Override
    public void connect(Peer other, boolean discard) {
        link = Link.CONNECTING;
        peer = other;
        changed(discard ? "connect and discard" : "connect");
    }

    @Override
    public void disconnect() {
        losePeer();
        link = Link.STANDALONE;
        peer = null;
        changed("disconnect");
    }

    @Override
    public void permit(boolean alone) {
        if (permitted != alone) {
            permitted = alone;
            changed(alone ? "permit" : "revoke");
        }
    }

    @Override
    public void resume() {
        frozen = false;
        changed("resume");
    }

    @Override
    public void promote(boolean force) {
        primary = true;
        disk = Disk.UP_TO_DATE;
        changed((force ? "force" : "promote") + " in generation " + generation);
    }

    @Override
    public void mount() throws IOException {
        mounted = !mountFails;
        changed("mount");
        if (mountFails) {
            throw new IOException("bad superblock");
        }
    }

    @Override
    public void release() {
        primary = false;
        mounted = false;
        changed("release");
    }

    @Override
    public void down() {
        disk = Disk.DOWN;
        changed("down");
    }

    @Override
    public void grow(long sizeBytes) {}

    @Override
    public long neededBytes() {
        return 0;
    }

    @Override
    public long primaryGeneration() {
        return generation;
    }

    @Override
    public void setPrimaryGeneration(long next) {
        generation = next;
    }

    @Override
    public long seedRequest() {
        return seedRequest;
    }

    @Override
    public ReplicaSeed seed() {
        changed("describe");
        return ReplicaSeed.newBuilder().setGeneration(8).build();
    }

    @Override
    public void create(ReplicaSeed seed) {
        seedRequest = 0;
        changed("create");
    }

    @Override
    public boolean hasRoom(long primaryBytes, boolean connected) {
        return hasSpace;
    }

    @Override
    public boolean isHostFull() {
        return hostFull;
    }

    @Override
    public ReplicaHealth tend() {
        return health.build();
    }

    @Override
    public void compareNow() {
        changed("compare");
    }

    @Override
    public boolean compare() {
        return link == Link.CONNECTED;
    }

    @Override
    public boolean differsOutsideFiles() {
        return outsideFiles;
    }

    @Override
    public Checked check(boolean repair) {
        mounted = false;
        changed(repair ? "repair" : "check");
        return new Checked(sound, "");
    }
}
