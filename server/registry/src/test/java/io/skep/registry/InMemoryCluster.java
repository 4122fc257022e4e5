package io.skep.registry;

import com.google.protobuf.ByteString;
import com.google.protobuf.Message;
import io.grpc.CallOptions;
import io.grpc.Channel;
import io.grpc.ClientCall;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.Status;
import io.grpc.stub.BlockingClientCall;
import io.skep.common.SupportedReleases;
import io.skep.common.label.SkepLabel;
import io.skep.control.command.RegistryCommands;
import io.skep.control.model.CommandException;
import io.skep.manager.ClusterAccess;
import io.skep.store.ClusterState;
import io.skep.store.Commit;
import io.skep.store.Consensus.Member;
import io.skep.store.Kind;
import io.skep.store.Transaction;
import io.skep.wire.Command;
import io.skep.wire.CommandResult;
import io.skep.wire.LogSelector;
import io.skep.wire.LogSubscriptionOptions;
import io.skep.wire.Node;
import io.skep.wire.NodeAnswer;
import io.skep.wire.NodeCallRelayGrpc;
import io.skep.wire.NodeRequest;
import io.skep.wire.NodeRole;
import io.skep.wire.NodeStatus;
import io.skep.wire.SubscribeLogsMessage;
import java.time.Duration;
import java.time.Instant;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/** A real cluster state with the real registry commands. Its nodes respond to calls with scripted messages. */
public final class InMemoryCluster implements ClusterAccess {
    /** How each node responds. The others are unreachable. */
    public final Map<String, Function<NodeRequest, List<NodeAnswer>>> nodes = new ConcurrentHashMap<>();

    /** The node ID, method and URI of each call. */
    public final List<String> calls = new CopyOnWriteArrayList<>();

    public final AtomicInteger openCalls = new AtomicInteger();
    public boolean hasQuorum = true;

    /** The state of this manager while it lags behind the leader. */
    public @Nullable ClusterState lagging;

    private ClusterState state = ClusterState.empty();

    public <T extends Message> void put(Kind<T> kind, T object) {
        Transaction transaction = new Transaction(state, now());
        transaction.put(kind, object);
        state = transaction.commit();
    }

    /** Adds a ready node of this version, and returns it for further changes. */
    public Node.Builder addNode(String id, NodeRole role) {
        Node.Builder node = Node.newBuilder().setId(id).setRole(role);
        node.getStatusBuilder().setState(NodeStatus.State.READY);
        node.getDescriptionBuilder()
                .setHostname(id)
                .setFeatureLevel(SupportedReleases.LEVEL)
                .getEngineBuilder()
                .putLabels(SkepLabel.VERSION.key(), "test");
        put(Kind.NODE, node.build());
        return node;
    }

    /** Returns the messages of a whole response: the status, two pieces of the body, and the end. */
    public static List<NodeAnswer> response(int status, ByteString body) {
        return List.of(
                NodeAnswer.newBuilder().setStatus(status).build(),
                NodeAnswer.newBuilder()
                        .setData(body.substring(0, body.size() / 2))
                        .build(),
                NodeAnswer.newBuilder().setData(body.substring(body.size() / 2)).build(),
                NodeAnswer.newBuilder().setEnd(true).build());
    }

    public static List<NodeAnswer> response(int status, String body) {
        return response(status, ByteString.copyFromUtf8(body));
    }

    @Override
    public ClusterState read() {
        if (!hasQuorum) {
            throw new CommandException(CommandException.Code.UNAVAILABLE, "no leader");
        }
        return state;
    }

    @Override
    public ClusterState localState() {
        return lagging == null ? state : lagging;
    }

    @Override
    public CommandResult execute(Command command) {
        Transaction transaction = new Transaction(read(), now());
        CommandResult result = new RegistryCommands().update(transaction, command.getUpdateRegistry());
        state = transaction.commit();
        return result;
    }

    @Override
    public Instant now() {
        return Instant.EPOCH;
    }

    @Override
    public List<Member> members() {
        return state.nodes().values().stream()
                .filter(node -> node.getRole() == NodeRole.MANAGER)
                .map(node -> new Member(node.getId(), "", true, false, nodes.containsKey(node.getId())))
                .sorted(Comparator.comparing(Member::nodeId))
                .toList();
    }

    @Override
    public BlockingClientCall<NodeRequest, NodeAnswer> callNode(NodeRequest first) {
        calls.add(first.getNodeId() + " " + first.getMethod() + " " + first.getUri());
        Function<NodeRequest, List<NodeAnswer>> node = nodes.get(first.getNodeId());
        if (node == null) {
            throw new CommandException(CommandException.Code.UNAVAILABLE, "unreachable");
        }
        List<NodeAnswer> answers = node.apply(first);
        openCalls.incrementAndGet();
        return NodeCallRelayGrpc.newBlockingV2Stub(new Channel() {
                    @Override
                    public <Q, A> ClientCall<Q, A> newCall(MethodDescriptor<Q, A> method, CallOptions options) {
                        return new ScriptedCall<>(answers.stream()
                                .map(answer -> method.parseResponse(
                                        answer.toByteString().newInput()))
                                .toList());
                    }

                    @Override
                    public String authority() {
                        return first.getNodeId();
                    }
                })
                .call();
    }

    /** Delivers its messages as they are requested. Asking for more finds the connection lost. */
    private final class ScriptedCall<Q, A> extends ClientCall<Q, A> {
        private final List<A> answers;
        private Listener<A> listener = new Listener<>() {};
        private int sent;
        private boolean canceled;

        ScriptedCall(List<A> answers) {
            this.answers = answers;
        }

        @Override
        public void start(Listener<A> responses, Metadata headers) {
            listener = responses;
        }

        @Override
        public void request(int count) {
            if (sent < answers.size()) {
                listener.onMessage(answers.get(sent++));
            } else {
                listener.onClose(Status.UNAVAILABLE.withDescription("connection lost"), new Metadata());
            }
        }

        @Override
        public void cancel(@Nullable String message, @Nullable Throwable cause) {
            if (!canceled) {
                canceled = true;
                openCalls.decrementAndGet();
            }
        }

        @Override
        public void halfClose() {}

        @Override
        public void sendMessage(Q message) {}
    }

    @Override
    public AutoCloseable watch(Consumer<Commit> watcher) {
        throw new UnsupportedOperationException();
    }

    @Override
    public ClusterState awaitLocalState(Predicate<ClusterState> condition, Duration timeout) {
        throw new UnsupportedOperationException();
    }

    @Override
    public AutoCloseable subscribeLogs(
            LogSelector selector,
            LogSubscriptionOptions options,
            Consumer<SubscribeLogsMessage> onMessage,
            Consumer<String> onEnd) {
        throw new UnsupportedOperationException();
    }
}
