package io.skep.manager.leader;

import com.google.common.util.concurrent.FutureCallback;
import com.google.common.util.concurrent.Futures;
import com.google.common.util.concurrent.ListenableFuture;
import com.google.common.util.concurrent.MoreExecutors;
import io.grpc.Context;
import io.grpc.Deadline;
import io.grpc.StatusRuntimeException;
import io.skep.apitypes.ErrorCode;
import io.skep.control.model.CommandException;
import io.skep.control.model.CommandException.Code;
import io.skep.manager.leader.LeaderRuntime.BusyException;
import io.skep.manager.rpc.Causes;
import io.skep.manager.rpc.CommandStatuses;
import io.skep.manager.rpc.ManagerEnvironment;
import io.skep.manager.rpc.PeerChannels;
import io.skep.manager.rpc.VersionWatch;
import io.skep.store.ClusterState;
import io.skep.store.Consensus;
import io.skep.store.Consensus.Leadership;
import io.skep.store.Consensus.LeadershipListener;
import io.skep.store.Consensus.Member;
import io.skep.store.Consensus.NotLeaderException;
import io.skep.store.Store;
import io.skep.wire.Command;
import io.skep.wire.ExecuteRequest;
import io.skep.wire.ExecuteResponse;
import io.skep.wire.LeaderGrpc;
import io.skep.wire.LeaderGrpc.LeaderFutureStub;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Objects;
import java.util.SequencedSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Future;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Routes commands to the current leader.
 *
 * <p>If there is no response because leadership changed or the connection failed, the command is resent to the next
 * leader with the same request ID, for a total of {@link #LEADER_TIMEOUT}. Reads wait equally long for a leader.
 * Nothing blocks: each call is a state machine of attempts and delays, driven by responses, leadership changes and a
 * timer.
 *
 * <p>Each call has its own lock, and the router's lock guards the set of open calls; neither is held during an attempt
 * or while completing a future. All calls have the same timeout, so the oldest expires first and one timer serves them
 * all. The number of open calls is bounded by the callers, each of which waits for its response.
 */
public final class CommandRouter implements LeadershipListener, AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(CommandRouter.class);

    /** How long a call waits for a leader before it fails. */
    public static final Duration LEADER_TIMEOUT = Duration.ofSeconds(15);

    private static final Duration RETRY_DELAY = Duration.ofMillis(50);
    private static final String NO_LEADER = "The swarm does not have a leader. It's possible that too few managers are"
            + " online. Make sure more than half of the managers are online.";

    private final Consensus consensus;
    private final Store store;
    private final VersionWatch versions;
    private final LeaderRuntime runtime;
    private final PeerChannels peers;
    private final Deadline.Ticker ticker;
    private final ScheduledExecutorService executor;

    private final SequencedSet<Call<?>> open = new LinkedHashSet<>();
    private boolean sweeping;
    private boolean closed;

    public CommandRouter(ManagerEnvironment ports, VersionWatch versions, LeaderRuntime runtime) {
        this.consensus = ports.consensus();
        this.store = ports.store();
        this.versions = versions;
        this.runtime = runtime;
        this.peers = ports.peers();
        this.ticker = ports.ticker();
        this.executor = ports.executor();
    }

    /**
     * Runs a command on the leader exactly once.
     *
     * @return completes when the local state contains its effect; fails with {@link CommandException} if the command is
     *     rejected, with UNAVAILABLE if no leader responds in time
     */
    public CompletableFuture<CommittedResult> execute(Command command) {
        if (command.getRequestId().isEmpty()) {
            throw new IllegalArgumentException("command has no request ID");
        }
        return begin(new Execution(command));
    }

    /**
     * Returns a state that contains every write acknowledged by any manager before the call. Fails with
     * {@link CommandException} UNAVAILABLE if no quorum responds in time.
     */
    public CompletableFuture<ClusterState> read() {
        return begin(new Read());
    }

    private <T> CompletableFuture<T> begin(Call<T> call) {
        synchronized (this) {
            if (closed) {
                return CompletableFuture.failedFuture(stopping());
            }
            open.add(call);
            if (!sweeping) {
                sweepAt(call.deadline);
            }
        }
        call.attempt();
        return call.answer;
    }

    private void sweepAt(long deadline) {
        sweeping = true;
        try {
            var _ = executor.schedule(this::sweep, deadline - ticker.nanoTime(), TimeUnit.NANOSECONDS);
        } catch (RejectedExecutionException e) {
            LOG.debug("command router: stopping, timeout check not scheduled");
        }
    }

    private void sweep() {
        List<Call<?>> expired = new ArrayList<>();
        synchronized (this) {
            sweeping = false;
            long now = ticker.nanoTime();
            while (!open.isEmpty() && open.getFirst().deadline - now <= 0) {
                expired.add(open.removeFirst());
            }
            if (!open.isEmpty() && !closed) {
                sweepAt(open.getFirst().deadline);
            }
        }
        expired.forEach(Call::expire);
    }

    /** Resumes the calls that are waiting for a new leader. */
    @Override
    public void leadershipChanged(Leadership leadership) {
        List<Call<?>> calls;
        synchronized (this) {
            calls = new ArrayList<>(open);
        }
        for (Call<?> call : calls) {
            call.leadershipChanged(leadership);
        }
    }

    /** One command or read in progress. */
    private abstract class Call<T> {
        final CompletableFuture<T> answer = new CompletableFuture<>();
        final long deadline = ticker.nanoTime() + LEADER_TIMEOUT.toNanos();

        /** The number of the current attempt. Results of earlier attempts are ignored. */
        private int attempts;

        /** The known leadership when the attempt started. */
        private Leadership seen = consensus.leadership();

        /** The awaited future; cancelled if the call ends first. */
        private @Nullable CompletableFuture<?> underway;

        private boolean pausing;
        private boolean landed;
        private boolean busy;

        /** Runs one attempt. Any failure other than a {@link CommandException} is retried. */
        abstract CompletableFuture<T> attempt(Leadership leadership);

        /** Completes once the value may be returned to the caller. */
        abstract CompletableFuture<Void> whenVisible(T value);

        /** Returns whether the call is forwarded to another manager. */
        abstract boolean isRemote(Leadership leadership);

        final void attempt() {
            Leadership now = consensus.leadership();
            int number;
            synchronized (this) {
                if (answer.isDone()) {
                    return;
                }
                pausing = false;
                seen = now;
                number = ++attempts;
            }
            CompletableFuture<T> outcome;
            try {
                // The command runs even if the RPC that requested it is cancelled.
                outcome = Context.ROOT.call(() -> attempt(now));
            } catch (Exception e) {
                outcome = CompletableFuture.failedFuture(e);
            }
            if (outcome.isDone()) {
                onAttemptFinished(number, outcome);
                return;
            }
            synchronized (this) {
                underway = number == attempts ? outcome : underway;
            }
            CompletableFuture<T> awaited = outcome;
            // Asynchronous, because the future completes on the thread that applies the Raft log.
            var _ = outcome.whenCompleteAsync((value, failure) -> onAttemptFinished(number, awaited), executor);
        }

        private void onAttemptFinished(int number, CompletableFuture<T> outcome) {
            synchronized (this) {
                if (number != attempts || answer.isDone()) {
                    return;
                }
                underway = null;
                landed = outcome.state() == Future.State.SUCCESS;
            }
            switch (outcome.state()) {
                case SUCCESS -> completeWhenVisible(outcome.resultNow());
                case FAILED -> {
                    Throwable failure = Causes.unwrap(outcome.exceptionNow());
                    if (failure instanceof CommandException refusal) {
                        fail(refusal);
                        return;
                    }
                    if (!(failure instanceof NotLeaderException)) {
                        LOG.debug("command router: request failed, retrying: {}", failure.toString());
                    }
                    retryLater(number, failure instanceof BusyException);
                }
                case CANCELLED, RUNNING -> retryLater(number, false);
            }
        }

        private void completeWhenVisible(T value) {
            CompletableFuture<Void> visible = whenVisible(value);
            if (visible.isDone()) {
                succeed(value);
                return;
            }
            var _ = visible.thenRunAsync(() -> succeed(value), executor);
            synchronized (this) {
                underway = visible;
            }
            if (answer.isDone()) {
                visible.cancel(false);
            }
        }

        /** Waits for a new leader, or briefly if the known leader did not accept the call. */
        private void retryLater(int number, boolean nowBusy) {
            boolean changed;
            boolean known;
            synchronized (this) {
                if (number != attempts || answer.isDone()) {
                    return;
                }
                busy = nowBusy;
                pausing = true;
                changed = !consensus.leadership().equals(seen);
                known = seen.ready() || seen.leaderId() != null;
            }
            if (changed) {
                retryNow(number);
            } else if (known) {
                try {
                    var _ = executor.schedule(() -> resume(number), RETRY_DELAY.toNanos(), TimeUnit.NANOSECONDS);
                } catch (RejectedExecutionException e) {
                    fail(stopping());
                }
            }
        }

        private void retryNow(int number) {
            try {
                executor.execute(() -> resume(number));
            } catch (RejectedExecutionException e) {
                fail(stopping());
            }
        }

        private void resume(int number) {
            synchronized (this) {
                if (!pausing || number != attempts) {
                    return;
                }
            }
            attempt();
        }

        final void leadershipChanged(Leadership next) {
            CompletableFuture<?> abandoned = null;
            int number;
            synchronized (this) {
                // A partitioned old leader never responds, so retry with the new one immediately.
                if (!pausing && !landed && isRemote(seen) && !Objects.equals(seen.leaderId(), next.leaderId())) {
                    abandoned = underway;
                    underway = null;
                    attempts++;
                    pausing = true;
                }
                if (!pausing) {
                    return;
                }
                number = attempts;
            }
            if (abandoned != null) {
                abandoned.cancel(true);
            }
            retryNow(number);
        }

        final void expire() {
            fail(
                    busy
                            ? new CommandException(
                                    Code.RESOURCE_EXHAUSTED, "the leader is busy: too many pending requests")
                            : noLeader());
        }

        final void succeed(T value) {
            forget();
            answer.complete(value);
        }

        final void fail(CommandException reason) {
            forget();
            if (!answer.completeExceptionally(reason)) {
                return;
            }
            CompletableFuture<?> abandoned;
            synchronized (this) {
                abandoned = underway;
                underway = null;
            }
            if (abandoned != null) {
                abandoned.cancel(true);
            }
        }

        private void forget() {
            synchronized (CommandRouter.this) {
                open.remove(this);
            }
        }
    }

    private final class Execution extends Call<CommittedResult> {
        private final Command command;

        Execution(Command command) {
            this.command = command;
        }

        @Override
        CompletableFuture<CommittedResult> attempt(Leadership leadership) {
            if (leadership.ready()) {
                return runtime.submit(command);
            }
            String leaderId = leadership.leaderId();
            if (leaderId != null && isRemote(leadership)) {
                for (Member member : consensus.members()) {
                    if (member.nodeId().equals(leaderId)) {
                        return forward(
                                LeaderGrpc.newFutureStub(peers.to(leaderId, member.address()))
                                        .withInterceptors(LeaderService.FORWARDED),
                                command,
                                deadline,
                                ticker);
                    }
                }
            }
            return CompletableFuture.failedFuture(new NotLeaderException("no known leader"));
        }

        @Override
        CompletableFuture<Void> whenVisible(CommittedResult executed) {
            return versions.reached(executed.version());
        }

        @Override
        boolean isRemote(Leadership leadership) {
            return !leadership.ready()
                    && leadership.leaderId() != null
                    && !leadership.leaderId().equals(consensus.selfId());
        }
    }

    private final class Read extends Call<ClusterState> {
        @Override
        CompletableFuture<ClusterState> attempt(Leadership leadership) {
            return consensus.readBarrier().thenApply(passed -> store.state());
        }

        @Override
        CompletableFuture<Void> whenVisible(ClusterState state) {
            return CompletableFuture.completedFuture(null);
        }

        @Override
        boolean isRemote(Leadership leadership) {
            return false;
        }
    }

    /**
     * Sends a command to one manager. The future fails with {@link CommandException} if the command is rejected.
     * Cancelling the future cancels the RPC.
     *
     * @param deadline in ticker time
     */
    public static CompletableFuture<CommittedResult> forward(
            LeaderFutureStub manager, Command command, long deadline, Deadline.Ticker ticker) {
        CompletableFuture<CommittedResult> answer = new CompletableFuture<>();
        ListenableFuture<ExecuteResponse> call = manager.withDeadline(
                        Deadline.after(deadline - ticker.nanoTime(), TimeUnit.NANOSECONDS, ticker))
                .execute(ExecuteRequest.newBuilder().setCommand(command).build());
        Futures.addCallback(
                call,
                new FutureCallback<>() {
                    @Override
                    public void onSuccess(@Nullable ExecuteResponse answered) {
                        ExecuteResponse response = Objects.requireNonNull(answered);
                        answer.complete(new CommittedResult(response.getResult(), response.getVersion()));
                    }

                    @Override
                    public void onFailure(Throwable failure) {
                        CommandException refusal = failure instanceof StatusRuntimeException status
                                ? CommandStatuses.rejectionIn(status)
                                : null;
                        answer.completeExceptionally(refusal == null ? failure : refusal);
                    }
                },
                MoreExecutors.directExecutor());
        var _ = answer.whenComplete((executed, failure) -> {
            if (answer.isCancelled()) {
                call.cancel(true);
            }
        });
        return answer;
    }

    public static CommandException noLeader() {
        return new CommandException(Code.UNAVAILABLE, ErrorCode.NO_LEADER, NO_LEADER);
    }

    public static CommandException stopping() {
        return new CommandException(Code.UNAVAILABLE, "this manager is stopping");
    }

    /** Fails all open calls. */
    @Override
    public void close() {
        List<Call<?>> ended;
        synchronized (this) {
            closed = true;
            ended = new ArrayList<>(open);
            open.clear();
        }
        ended.forEach(call -> call.fail(stopping()));
    }
}
