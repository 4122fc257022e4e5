package io.skep.manager.leader;

import com.google.common.util.concurrent.Futures;
import com.google.common.util.concurrent.ListenableFuture;
import com.google.protobuf.ByteString;
import io.grpc.Channel;
import io.grpc.Deadline;
import io.grpc.stub.StreamObserver;
import io.skep.manager.rpc.AsyncResponses;
import io.skep.manager.rpc.ManagerEnvironment;
import io.skep.store.ClusterState;
import io.skep.store.Consensus.Member;
import io.skep.store.Consensus.NotLeaderException;
import io.skep.store.Store;
import io.skep.wire.Command;
import io.skep.wire.LeaderGrpc;
import io.skep.wire.ReadStateRequest;
import io.skep.wire.ReadStateResponse;
import io.skep.wire.StateCopiesGrpc;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Lets a manager whose disk is full serve requests. It cannot follow the log, so it keeps a copy of the leader's state
 * in memory, and fetches a new one whenever that has changed. A state above the size limit of a response, 16 MiB,
 * cannot be fetched. Thread-safe.
 */
public final class RemoteState extends StateCopiesGrpc.StateCopiesImplBase {
    private final ManagerEnvironment environment;
    private final CommandRouter router;
    private @Nullable ClusterState copy;
    private volatile boolean fetched;

    /** The last fetch. Fetches run one after another, which bounds their memory on both sides. */
    private CompletableFuture<?> last = CompletableFuture.completedFuture(null);

    public RemoteState(ManagerEnvironment environment, CommandRouter router) {
        this.environment = environment;
        this.router = router;
    }

    @Override
    public void readState(ReadStateRequest request, StreamObserver<ReadStateResponse> response) {
        AsyncResponses.ignoreCancellation(response);
        var _ = router.read()
                .thenApplyAsync(
                        state -> state.version() <= request.getVersion() ? ByteString.EMPTY : snapshot(),
                        environment.executor())
                .whenComplete((snapshot, failure) -> {
                    if (failure == null) {
                        response.onNext(ReadStateResponse.newBuilder()
                                .setSnapshot(snapshot)
                                .build());
                        response.onCompleted();
                    } else {
                        response.onError(AsyncResponses.status(failure));
                    }
                });
    }

    private ByteString snapshot() {
        try (ByteString.Output out = ByteString.newOutput()) {
            environment.store().snapshot().writeTo(out);
            return out.toByteString();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** Returns the copy, or the state of this manager's log once that has caught up. */
    public synchronized ClusterState newest() {
        ClusterState own = environment.store().state();
        if (copy != null && copy.version() <= own.version()) {
            copy = null;
        }
        return copy == null ? own : copy;
    }

    /** Returns whether a leader has ever confirmed or replaced {@link #newest}. */
    public boolean hasFetched() {
        return fetched;
    }

    /** Updates the copy in the background, unless that is under way. */
    public synchronized void refresh() {
        if (last.isDone()) {
            var _ = read();
        }
    }

    /** Returns a state with every write that was acknowledged before the call. */
    public synchronized CompletableFuture<ClusterState> read() {
        long deadline = deadline();
        CompletableFuture<ClusterState> next =
                last.handle((_, _) -> true).thenComposeAsync(_ -> fetch(deadline), environment.executor());
        last = next;
        return next;
    }

    /** Runs a command on the leader, and completes when {@link #newest} has its effect. */
    public CompletableFuture<CommittedResult> execute(Command command) {
        return CompletableFuture.supplyAsync(this::leader, environment.executor())
                .thenCompose(leader -> CommandRouter.forward(
                        LeaderGrpc.newFutureStub(leader), command, deadline(), environment.ticker()))
                .thenCompose(result -> read().thenApply(_ -> result));
    }

    private CompletableFuture<ClusterState> fetch(long deadline) {
        ListenableFuture<ReadStateResponse> call = StateCopiesGrpc.newFutureStub(leader())
                .withDeadline(Deadline.after(
                        deadline - environment.ticker().nanoTime(), TimeUnit.NANOSECONDS, environment.ticker()))
                .readState(ReadStateRequest.newBuilder()
                        .setVersion(newest().version())
                        .build());
        CompletableFuture<ClusterState> state = new CompletableFuture<>();
        call.addListener(
                () -> {
                    try {
                        state.complete(adopt(
                                Objects.requireNonNull(Futures.getDone(call)).getSnapshot()));
                    } catch (ExecutionException | IOException | RuntimeException e) {
                        state.completeExceptionally(e);
                    }
                },
                environment.executor());
        return state;
    }

    private ClusterState adopt(ByteString snapshot) throws IOException {
        if (!snapshot.isEmpty()) {
            Store scratch = new Store();
            scratch.restore(snapshot.newInput());
            synchronized (this) {
                copy = scratch.state();
            }
        }
        fetched = true;
        return newest();
    }

    private long deadline() {
        return environment.ticker().nanoTime() + CommandRouter.LEADER_TIMEOUT.toNanos();
    }

    private Channel leader() {
        Member leader = environment.consensus().members().stream()
                .filter(Member::leader)
                .findAny()
                .orElseThrow(() -> new NotLeaderException("no known leader"));
        return environment.peers().to(leader.nodeId(), leader.address());
    }
}
