package io.skep.manager.runner;

import io.grpc.stub.BlockingClientCall;
import io.skep.common.Times;
import io.skep.control.cluster.NodeLiveness;
import io.skep.control.command.CommandHandler;
import io.skep.control.model.CommandException;
import io.skep.manager.ClusterAccess;
import io.skep.manager.RandomIds;
import io.skep.store.ClusterState;
import io.skep.store.Commit;
import io.skep.store.Consensus.Member;
import io.skep.store.Kind;
import io.skep.store.Store;
import io.skep.store.Transaction;
import io.skep.wire.Cluster;
import io.skep.wire.Command;
import io.skep.wire.CommandResult;
import io.skep.wire.LogEntry;
import io.skep.wire.LogSelector;
import io.skep.wire.LogSubscriptionOptions;
import io.skep.wire.NodeAnswer;
import io.skep.wire.NodeRequest;
import io.skep.wire.SubscribeLogsMessage;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * One of three managers, with the real store and command handler, but without Raft and control loops. It leads at
 * first. Its time passes only in {@link #advance}, also for the threads that wait in {@link #awaitLocalState}.
 */
public final class FakeManager implements ClusterAccess {
    public static final String NODE_ID = "oak";

    private final Store store = new Store();
    private final List<Thread> started = new ArrayList<>();
    private final List<Thread> running = new ArrayList<>();

    /** The waiting threads, and whether each may continue. */
    private final Map<Thread, BooleanSupplier> waiting = new HashMap<>();

    private Instant now = Instant.parse("2030-01-01T00:00:00Z");
    private String leaderId = NODE_ID;
    private @Nullable RuntimeException writeFailure;
    private int commands;
    private boolean catchingUp;

    public FakeManager() {
        change(transaction -> transaction.put(
                Kind.CLUSTER, Cluster.newBuilder().setId("cluster").build()));
    }

    public synchronized void lead() {
        leaderId = NODE_ID;
    }

    public synchronized void follow() {
        leaderId = "elm";
    }

    public synchronized void loseQuorum() {
        leaderId = "";
    }

    public synchronized void setCatchingUp(boolean value) {
        catchingUp = value;
    }

    @Override
    public synchronized boolean isCatchingUp() {
        return catchingUp;
    }

    /** Makes each command throw; null ends that. */
    public synchronized void failWrites(@Nullable RuntimeException failure) {
        writeFailure = failure;
    }

    /** Returns the number of commands so far, including those that failed. */
    public synchronized int commands() {
        return commands;
    }

    /** Changes the state without a command. */
    public synchronized void change(Consumer<Transaction> change) {
        long version = store.state().version();
        Transaction transaction = new Transaction(store.state(), now);
        change.accept(transaction);
        LogEntry entry = LogEntry.newBuilder()
                .setBaseVersion(version)
                .setAt(Times.of(now))
                .addTransactions(transaction.toLog())
                .build();
        store.apply(version + 1, entry.toByteString());
        notifyAll();
    }

    public synchronized void advance(Duration time) {
        now = now.plus(time);
        notifyAll();
    }

    /** Creates a thread that {@link #settle} waits for. */
    public synchronized Thread newThread(Runnable task) {
        Thread thread = Thread.ofPlatform().daemon().unstarted(() -> {
            try {
                task.run();
            } finally {
                ended();
            }
        });
        started.add(thread);
        running.add(thread);
        return thread;
    }

    private synchronized void ended() {
        running.remove(Thread.currentThread());
        notifyAll();
    }

    /** Returns the names of the threads that have not ended. */
    public synchronized List<String> threads() {
        return running.stream().map(Thread::getName).toList();
    }

    /** Waits until each thread has ended, or waits for a change of the state or the time. */
    public void settle() throws InterruptedException {
        List<Thread> ended;
        synchronized (this) {
            while (running.stream().anyMatch(this::isBusy)) {
                wait();
            }
            ended = started.stream().filter(thread -> !running.contains(thread)).toList();
            started.removeAll(ended);
        }
        for (Thread thread : ended) {
            thread.join();
        }
    }

    private boolean isBusy(Thread thread) {
        return thread.isInterrupted()
                || waiting.getOrDefault(thread, () -> true).getAsBoolean();
    }

    /** Blocks until the thread is interrupted, like I/O that hangs. */
    public void hang() throws InterruptedException {
        var _ = awaitLocalState(_ -> false, Duration.ofDays(100_000));
    }

    @Override
    public synchronized ClusterState awaitLocalState(Predicate<ClusterState> condition, Duration timeout)
            throws InterruptedException {
        Instant deadline = now.plus(timeout);
        BooleanSupplier done = () -> condition.test(store.state()) || !now.isBefore(deadline);
        waiting.put(Thread.currentThread(), done);
        notifyAll();
        try {
            while (!done.getAsBoolean()) {
                wait();
            }
            return store.state();
        } finally {
            waiting.remove(Thread.currentThread());
        }
    }

    @Override
    public synchronized ClusterState read() {
        if (leaderId.isEmpty()) {
            throw new CommandException(CommandException.Code.UNAVAILABLE, "the swarm does not have a leader");
        }
        return store.state();
    }

    @Override
    public ClusterState localState() {
        return store.state();
    }

    @Override
    public synchronized CommandResult execute(Command command) {
        commands++;
        CommandHandler handler = new CommandHandler(new RandomIds(), new NodeLiveness(read(), now), this::members);
        if (writeFailure != null) {
            throw writeFailure;
        }
        List<CommandResult> result = new ArrayList<>();
        change(transaction -> result.add(handler.handle(transaction, now, command)));
        return result.getFirst();
    }

    @Override
    public synchronized Instant now() {
        return now;
    }

    @Override
    public synchronized List<Member> members() {
        return Stream.of(NODE_ID, "elm", "ash")
                .map(id -> new Member(
                        id, id + ":2377", true, id.equals(leaderId), id.equals(NODE_ID) || !leaderId.isEmpty()))
                .toList();
    }

    @Override
    public AutoCloseable watch(Consumer<Commit> watcher) {
        return store.watch(watcher);
    }

    @Override
    public AutoCloseable subscribeLogs(
            LogSelector selector,
            LogSubscriptionOptions options,
            Consumer<SubscribeLogsMessage> onMessage,
            Consumer<String> onEnd) {
        throw new UnsupportedOperationException();
    }

    @Override
    public BlockingClientCall<NodeRequest, NodeAnswer> callNode(NodeRequest first) {
        throw new UnsupportedOperationException();
    }
}
