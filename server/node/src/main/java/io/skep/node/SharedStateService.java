package io.skep.node;

import com.google.protobuf.UnsafeByteOperations;
import io.grpc.Status;
import io.grpc.stub.StreamObserver;
import io.skep.backup.file.StateBackup;
import io.skep.backup.file.age.AgeFile;
import io.skep.backup.file.age.AgePublicKey;
import io.skep.control.model.CommandException;
import io.skep.control.model.Shutdowns;
import io.skep.manager.Manager;
import io.skep.manager.rpc.AsyncResponses;
import io.skep.manager.rpc.RpcCaller;
import io.skep.store.ClusterState;
import io.skep.store.view.DisplayFormat;
import io.skep.store.view.StackFileTree;
import io.skep.wire.ChannelSettings;
import io.skep.wire.FetchSharedStateRequest;
import io.skep.wire.Node;
import io.skep.wire.NodeRole;
import io.skep.wire.NotificationChannel;
import io.skep.wire.SharedState;
import io.skep.wire.SharedStateKey;
import io.skep.wire.SharedStatesGrpc;
import java.io.IOException;
import java.util.List;

/** The SharedStates gRPC service, which encrypts the cluster state for the workers that an administrator has chosen. */
final class SharedStateService extends SharedStatesGrpc.SharedStatesImplBase {
    private final Manager manager;

    SharedStateService(Manager manager) {
        this.manager = manager;
    }

    @Override
    public void fetch(FetchSharedStateRequest request, StreamObserver<SharedState> response) {
        String nodeId = RpcCaller.current().nodeId();
        AsyncResponses.ignoreCancellation(response);
        Thread.ofVirtual().name("shared-state").start(() -> {
            try {
                ClusterState state = manager.read();
                Node node = state.nodes().get(nodeId);
                if (node == null || !node.hasSharedStateKey()) {
                    response.onError(Status.NOT_FOUND.asRuntimeException());
                    return;
                }
                response.onNext(encrypt(state, node, request));
                response.onCompleted();
            } catch (CommandException e) {
                response.onError(AsyncResponses.status(e));
            } catch (IOException e) {
                response.onError(Status.FAILED_PRECONDITION
                        .withDescription(e.getMessage())
                        .asRuntimeException());
            }
        });
    }

    private SharedState encrypt(ClusterState state, Node node, FetchSharedStateRequest known) throws IOException {
        SharedStateKey key = node.getSharedStateKey();
        SharedState.Builder shared = SharedState.newBuilder().setKey(key).setVersion(state.version());
        if (known.getVersion() != state.version() || !known.getRecipient().equals(key.getRecipient())) {
            shared.setContent(UnsafeByteOperations.unsafeWrap(AgeFile.encrypt(
                    StateBackup.of(state, manager.nodeId(), true, manager.now()).encode(),
                    List.of(AgePublicKey.parse(key.getRecipient())))));
        }
        StackFileTree.ofStandby(state, node.getId())
                .forEach(tree -> shared.addTreesBuilder().setStack(tree.stack()).setDigest(tree.digest()));
        List<Node> managers = state.nodes().values().stream()
                .filter(each -> each.getRole() == NodeRole.MANAGER)
                .toList();
        if (managers.size() == 1 && Shutdowns.current(state) == null) {
            shared.getAlarmBuilder()
                    .setManager(DisplayFormat.name(managers.getFirst()))
                    .setStandby(DisplayFormat.name(node))
                    .addAllChannels(state.notificationChannels().values().stream()
                            .map(NotificationChannel::getSettings)
                            .filter(channel -> channel.getType() != ChannelSettings.Type.HEARTBEAT)
                            .toList());
        }
        return shared.build();
    }
}
