package io.skep.api.auth;

import io.skep.backup.file.StateBackup;
import io.skep.backup.state.LocalBackups;
import io.skep.common.NodeConditions;
import io.skep.control.access.CallerPermissions;
import io.skep.manager.ClusterAccess;
import io.skep.node.SettingChecks;
import io.skep.node.Survivor;
import io.skep.node.SwarmNode;
import io.skep.registry.RemoteRegistry;
import io.skep.registry.files.ManagerFileTrees;
import io.skep.wire.Access;
import io.skep.wire.ApiCaller;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** One API caller's view of this node. Its cluster is a {@link AuthorizedCluster}. */
public final class AuthorizedNode implements SwarmNode {
    private final SwarmNode node;
    private final ApiCaller caller;

    public AuthorizedNode(SwarmNode node, ApiCaller caller) {
        this.node = node;
        this.caller = caller;
    }

    private @Nullable ClusterAccess seen(@Nullable ClusterAccess cluster) {
        return cluster == null ? null : new AuthorizedCluster(cluster, caller, node::access);
    }

    @Override
    public Status status() {
        return node.status();
    }

    @Override
    public String clusterId() {
        return node.clusterId();
    }

    @Override
    public Access access() {
        return node.access();
    }

    @Override
    public SettingChecks settingChecks() {
        return node.settingChecks();
    }

    @Override
    public @Nullable ClusterAccess cluster() {
        return seen(node.cluster());
    }

    @Override
    public @Nullable ClusterAccess awaitCluster(Duration patience) throws InterruptedException {
        return seen(node.awaitCluster(patience));
    }

    /** Conditions name services and networks, so only administrators get those of this node. */
    @Override
    public List<NodeConditions.Active> conditions() {
        return CallerPermissions.of(node.access(), caller).isAdministrator() ? node.conditions() : List.of();
    }

    @Override
    public String init(InitRequest request) {
        return node.init(request);
    }

    @Override
    public void join(JoinRequest request) {
        node.join(request);
    }

    @Override
    public String restore(RestoreRequest request) {
        return node.restore(request);
    }

    @Override
    public Survivor survivor() {
        return node.survivor();
    }

    @Override
    public StateBackup backUp() throws IOException {
        return node.backUp();
    }

    @Override
    public List<LocalBackups.Entry> localBackups() throws IOException {
        return node.localBackups();
    }

    @Override
    public void leave(boolean force) {
        node.leave(force);
    }

    @Override
    public void unlock(String key) {
        node.unlock(key);
    }

    @Override
    public ManagerFileTrees fileTrees() {
        return node.fileTrees();
    }

    @Override
    public @Nullable RemoteRegistry remoteRegistry() {
        return node.remoteRegistry();
    }
}
