package io.skep.api.backup;

import io.skep.api.http.Router;
import io.skep.apitypes.ApiException;
import io.skep.apitypes.None;
import io.skep.apitypes.backup.SharedStateCalls;
import io.skep.apitypes.backup.StateSharing;
import io.skep.apitypes.backup.TakeoverRoutes;
import io.skep.backup.file.StateBackup;
import io.skep.backup.file.age.AgeFile;
import io.skep.backup.file.age.AgePublicKey;
import io.skep.control.model.Nodes;
import io.skep.node.SwarmNode;
import io.skep.operations.ClusterProvider;
import io.skep.operations.NodeRequests;
import io.skep.operations.ObjectLookup;
import io.skep.store.ClusterState;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.Node;
import io.skep.wire.NodeRole;
import io.skep.wire.ShareState;
import io.skep.wire.SharedState;
import io.skep.wire.SharedStateKey;
import java.io.IOException;
import java.io.InputStream;
import java.util.List;

/** {@code /skep/takeover} and {@code /skep/shared-state}. A Skep extension, for administrators. */
public final class TakeoverEndpoints {
    private static final int LOCKED_IDENTITY_BYTES_MAX = 4096;

    private final SwarmNode node;
    private final ClusterProvider clusterProvider;

    public TakeoverEndpoints(SwarmNode node) {
        this.node = node;
        this.clusterProvider = new ClusterProvider(node);
    }

    public void addTo(Router router) {
        router.add(TakeoverRoutes.STATUS, _ -> node.survivor().status());
        router.add(TakeoverRoutes.STATE, _ -> copy());
        router.add(
                TakeoverRoutes.TAKE_OVER,
                Router.InputMode.STREAMED,
                call -> call.reply(
                        takeOver(call.strictQuery().advertiseAddr(), call.raw().input())));
        router.add(
                TakeoverRoutes.SHARING,
                _ -> new StateSharing(keepers().stream().map(Node::getId).toList()));
        router.add(TakeoverRoutes.SHARE, call -> share(call.body()));
        router.add(TakeoverRoutes.SYNC, _ -> sync());
        router.add(TakeoverRoutes.STOP_SHARING, _ -> stopSharing());
    }

    public Router forManagers() {
        Router router = new Router();
        router.add(SharedStateCalls.REFRESH, _ -> {
            node.survivor().refreshSharedState();
            return None.NONE;
        });
        return router;
    }

    private StateSharing.Copy copy() throws IOException {
        SharedState shared = node.survivor().sharedState();
        if (shared == null) {
            throw new ApiException(404, "this node has no copy of the cluster state");
        }
        return new StateSharing.Copy(shared.getKey().getLockedIdentity(), shared.getContent());
    }

    private None takeOver(String advertiseAddress, InputStream body) throws IOException, InterruptedException {
        StateBackup state = StateBackupEndpoints.decode(body);
        node.survivor().takeOver(state, advertiseAddress);
        return None.NONE;
    }

    private List<Node> keepers() {
        return clusterProvider.cluster().read().nodes().values().stream()
                .filter(Node::hasSharedStateKey)
                .toList();
    }

    private None share(StateSharing.Request request) throws InterruptedException {
        SharedStateKey key = key(request);
        ClusterState state = clusterProvider.cluster().read();
        List<Node> nodes = request.nodes().stream()
                .map(name -> ObjectLookup.findReadyNode(state, name))
                .toList();
        if (nodes.isEmpty()) {
            throw new ApiException(400, "Nodes must list at least one node");
        }
        clusterProvider.execute(command -> command.setShareState(ShareState.newBuilder()
                .setKey(key)
                .addAllNodeIds(nodes.stream().map(Node::getId).toList())));
        refresh(nodes, "store");
        return None.NONE;
    }

    private static SharedStateKey key(StateSharing.Request request) {
        try {
            var _ = AgePublicKey.parse(request.recipient());
            if (request.lockedIdentity().size() > LOCKED_IDENTITY_BYTES_MAX
                    || !new AgeFile(request.lockedIdentity().toByteArray()).needsPassphrase()) {
                throw new IOException("LockedIdentity must be an age file with a passphrase, of at most 4 KiB");
            }
        } catch (IOException e) {
            throw new ApiException(400, "invalid key: " + e.getMessage());
        }
        return SharedStateKey.newBuilder()
                .setRecipient(request.recipient())
                .setLockedIdentity(request.lockedIdentity())
                .build();
    }

    private None sync() throws InterruptedException {
        refresh(keepers().stream().filter(Nodes::isReady).toList(), "store");
        return None.NONE;
    }

    private None stopSharing() throws InterruptedException {
        List<Node> keepers = keepers();
        if (!keepers.isEmpty()) {
            clusterProvider.execute(command -> command.setShareState(ShareState.getDefaultInstance()));
            refresh(keepers.stream().filter(Nodes::isReady).toList(), "delete");
        }
        return None.NONE;
    }

    private void refresh(List<Node> nodes, String verb) throws InterruptedException {
        for (Node each : nodes) {
            try {
                if (each.getRole() == NodeRole.WORKER) {
                    var _ = NodeRequests.call(clusterProvider.cluster(), each, SharedStateCalls.REFRESH.at());
                }
            } catch (IOException e) {
                throw new ApiException(
                        503,
                        "node " + DisplayFormat.name(each) + " has yet to " + verb
                                + " its copy of the cluster state, and keeps trying: " + e.getMessage());
            }
        }
    }
}
