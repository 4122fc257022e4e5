package io.skep.api;

import io.skep.backup.file.StateBackup;
import io.skep.backup.state.LocalBackups;
import io.skep.control.access.CallerPermissions;
import io.skep.manager.ClusterAccess;
import io.skep.node.SettingChecks;
import io.skep.node.SwarmNode;
import io.skep.registry.RemoteRegistry;
import io.skep.registry.files.FileTreePeers;
import io.skep.registry.files.FileTreeStore;
import io.skep.registry.files.ManagerFileTrees;
import io.skep.wire.Access;
import io.skep.wire.Peer;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/** A node whose state the test sets and that records its requests. */
public final class FakeNode implements SwarmNode {
    public volatile Status status = new Status(LocalState.INACTIVE, "", "", false, "", List.of());
    public volatile @Nullable ClusterAccess cluster;
    /** Counted down when this node's manager has started. */
    public volatile CountDownLatch started = new CountDownLatch(0);

    final List<Object> requests = new ArrayList<>();

    private final SettingChecks settingChecks = new SettingChecks();

    @Override
    public SettingChecks settingChecks() {
        return settingChecks;
    }

    public void manage(ClusterAccess access, String nodeId, String address) {
        cluster = access;
        status = new Status(
                LocalState.ACTIVE,
                nodeId,
                address,
                true,
                "",
                List.of(Peer.newBuilder()
                        .setNodeId(nodeId)
                        .setAddr(address + ":2377")
                        .build()));
    }

    /** Set by the tests that store file trees. */
    public volatile @Nullable FileTreeStore fileTreeStore;

    @Override
    public ManagerFileTrees fileTrees() {
        return new ManagerFileTrees(
                Objects.requireNonNull(fileTreeStore), new FileTreePeers(() -> status.nodeId(), this::cluster));
    }

    @Override
    public Status status() {
        return status;
    }

    /** Simulates access rules that are newer than this node's state. */
    public volatile @Nullable Access accessOverride;

    /** Runs after the rules were read and before they are returned. */
    public volatile Runnable afterAccessRead = () -> {};

    @Override
    public Access access() {
        Access access = currentAccess();
        afterAccessRead.run();
        return access;
    }

    private Access currentAccess() {
        Access newer = accessOverride;
        if (newer != null) {
            return newer;
        }
        ClusterAccess known = cluster;
        return known == null ? Access.getDefaultInstance() : CallerPermissions.access(known.localState());
    }

    @Override
    public @Nullable ClusterAccess cluster() {
        return cluster;
    }

    @Override
    public @Nullable ClusterAccess awaitCluster(Duration patience) throws InterruptedException {
        return started.await(patience.toNanos(), TimeUnit.NANOSECONDS) ? cluster : null;
    }

    @Override
    public synchronized String init(InitRequest request) {
        requests.add(request);
        return status.nodeId();
    }

    @Override
    public synchronized void join(JoinRequest request) {
        requests.add(request);
    }

    @Override
    public String restore(RestoreRequest request) {
        return "restored";
    }

    @Override
    public StateBackup backUp() throws IOException {
        throw new IOException("this node has no Raft log");
    }

    @Override
    public List<LocalBackups.Entry> localBackups() {
        return List.of();
    }

    @Override
    public synchronized void leave(boolean force) {
        requests.add(force);
    }

    @Override
    public synchronized void unlock(String key) {
        requests.add(key);
    }

    @Override
    public @Nullable RemoteRegistry remoteRegistry() {
        return null;
    }
}
