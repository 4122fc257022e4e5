package io.skep.raft;

import com.google.protobuf.ByteString;
import io.skep.raft.RaftEffect.Apply;
import io.skep.raft.RaftEffect.Completed;
import io.skep.raft.RaftEffect.DiskEffect;
import io.skep.raft.RaftEffect.Failed;
import io.skep.raft.RaftEffect.LeadershipChanged;
import io.skep.raft.RaftEffect.LogMessage;
import io.skep.raft.RaftEffect.Restore;
import io.skep.raft.RaftEffect.Send;
import io.skep.raft.RaftEffect.StateMachineEffect;
import io.skep.raft.RaftEffect.TakeSnapshot;
import io.skep.raft.RaftException.Kind;
import io.skep.wire.RaftEntry;
import io.skep.wire.RaftEntryType;
import io.skep.wire.RaftMessage;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Queue;
import java.util.Random;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import java.util.function.LongFunction;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * One manager's Raft member, and the entry point of this module.
 *
 * <p>It runs these threads, none of which polls when idle:
 *
 * <ul>
 *   <li><b>events</b> owns the {@link RaftCore}: it passes batches of inputs and the time to the core, and dispatches
 *       the effects. It blocks only on its inbox, until the next deadline.
 *   <li><b>disk</b> executes reads and writes in order. Writes that queue up while it is busy share one fsync.
 *   <li><b>state</b> applies entries, completes futures and calls listeners in log order, so that a slow state machine
 *       delays no heartbeat.
 *   <li><b>snapshot</b> is a temporary thread that writes one snapshot.
 * </ul>
 *
 * <p>Bounds: the inbox is limited in messages and bytes (excess messages are dropped, as a network might), proposals by
 * {@link RaftLimits#proposalBytes()}, and everything else by the core. A batch has at most {@link #BATCH_MAX} inputs
 * and causes one log write.
 */
public final class RaftNode implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(RaftNode.class);
    private static final int BATCH_MAX = 1024;
    private static final int INBOX_MESSAGES_MAX = 8192;
    private static final long INBOX_BYTES_MAX = 32 << 20;
    private static final int CLOSE_MILLIS = 1500;

    /** Spans a few retries: on a full disk small writes succeed between larger ones that fail. */
    private static final int DISK_FAILURE_MILLIS = 3000;

    /**
     * The current term and leader.
     *
     * @param term the latest term known to this manager
     * @param leaderId the leader's node ID, or null if there is none
     * @param ready whether this manager is the leader and has applied all entries of earlier terms
     */
    public record Leadership(long term, @Nullable String leaderId, boolean ready) {}

    /**
     * This manager's view of a member.
     *
     * @param reachable whether the leader can reach it; without a leader, whether this manager can
     */
    public record Member(String nodeId, String address, boolean voter, boolean leader, boolean reachable) {}

    private record DiskFailure(String reason, long millis) {}

    private record PendingRequest(CompletableFuture<Long> future, long bytes) {}

    private final String selfId;
    private final RaftLimits limits;
    private final RaftTransport transport;
    private final ReplicatedStateMachine state;
    private final RaftDisk disk;
    private final SnapshotFiles snapshots;
    private final DiskWorker worker;
    private final RaftCore core;
    private final long startNanos = System.nanoTime();

    private final BlockingQueue<RaftInput> inbox = new LinkedBlockingQueue<>();
    private final AtomicLong inboxMessages = new AtomicLong();
    private final AtomicLong inboxBytes = new AtomicLong();
    private final BlockingQueue<List<DiskEffect>> diskWork = new LinkedBlockingQueue<>();
    private final BlockingQueue<Runnable> stateWork = new LinkedBlockingQueue<>();
    private final Map<Long, PendingRequest> waiting = new ConcurrentHashMap<>();
    private final AtomicLong tickets = new AtomicLong();
    private final AtomicLong proposedBytes = new AtomicLong();
    private final Object proposing = new Object();
    private long refusedTerm = -1;
    private final List<Consumer<Leadership>> listeners = new CopyOnWriteArrayList<>();
    private final List<Runnable> memberListeners = new CopyOnWriteArrayList<>();
    private final CompletableFuture<Void> stopped = new CompletableFuture<>();

    /** Shared by all callers: each copy is retained until the original completes, and health checks call repeatedly. */
    private final CompletableFuture<Void> stoppedCopy = stopped.copy();

    private final List<Thread> threads = new ArrayList<>();
    private final Queue<Thread> snapshotWriters = new ConcurrentLinkedQueue<>();
    private volatile Leadership leadership = new Leadership(0, null, false);
    private volatile List<Member> members = List.of();
    private volatile boolean stopping;
    private volatile @Nullable DiskFailure diskFailure;
    /** Confined to the state machine thread. */
    private boolean stateEnds;

    private RaftNode(
            RaftSettings settings, RaftTransport transport, ReplicatedStateMachine state, RaftStorage.Opened opened) {
        this.selfId = settings.selfId();
        this.limits = settings.limits();
        this.transport = transport;
        this.state = state;
        this.disk = opened.disk();
        this.snapshots = opened.snapshots();
        this.worker = new DiskWorker(opened.logFiles(), opened.snapshots());
        this.core = new RaftCore(
                settings.selfId(),
                settings.address(),
                settings.timing(),
                settings.limits(),
                new Random(),
                opened.hardState(),
                opened.log(),
                opened.snapshot(),
                now());
    }

    /** Creates a log with this manager as its only member; see {@link RaftStorage#bootstrap}. */
    public static RaftNode bootstrap(RaftSettings settings, RaftTransport transport, ReplicatedStateMachine state)
            throws IOException {
        return start(settings, transport, state, RaftStorage::bootstrap);
    }

    /** Opens the existing log, or waits for a leader with an empty one. */
    public static RaftNode join(RaftSettings settings, RaftTransport transport, ReplicatedStateMachine state)
            throws IOException {
        return start(settings, transport, state, RaftStorage::join);
    }

    /** Opens the existing log. */
    public static RaftNode open(RaftSettings settings, RaftTransport transport, ReplicatedStateMachine state)
            throws IOException {
        return start(settings, transport, state, RaftStorage::open);
    }

    /** Opens the existing log as its only member. */
    public static RaftNode forceNewCluster(RaftSettings settings, RaftTransport transport, ReplicatedStateMachine state)
            throws IOException {
        return start(settings, transport, state, RaftStorage::forceNewCluster);
    }

    @FunctionalInterface
    private interface Opener {
        RaftStorage.Opened open(RaftDisk disk, RaftSettings settings) throws IOException;
    }

    private static RaftNode start(
            RaftSettings settings, RaftTransport transport, ReplicatedStateMachine state, Opener opener)
            throws IOException {
        RaftDisk disk = new FileDisk(settings.directory());
        try {
            RaftStorage.Opened opened = opener.open(disk, settings);
            opened.notes().forEach(note -> LOG.warn("raft: {}", note));
            if (opened.snapshot().getIndex() > 0) {
                try (SnapshotFiles.Reader reader =
                        opened.snapshots().read(opened.snapshot().getIndex())) {
                    state.restore(reader);
                }
            }
            RaftNode node = new RaftNode(settings, transport, state, opened);
            node.run();
            return node;
        } catch (IOException | RuntimeException e) {
            disk.close();
            throw e;
        }
    }

    private void run() {
        publishMembers();
        threads.add(new Thread(this::runEventThread, "raft-events"));
        threads.add(new Thread(() -> guard(this::runDiskLoop), "raft-disk"));
        threads.add(new Thread(() -> guard(this::runApplyLoop), "raft-state"));
        for (Thread thread : threads) {
            thread.setDaemon(true);
            thread.start();
        }
        transport.start(new RaftTransport.Receiver() {
            @Override
            public void received(String fromNodeId, RaftMessage message) {
                enqueue(fromNodeId, message);
            }

            @Override
            public void disconnected(String nodeId) {
                inbox.add(new RaftInput.Disconnected(nodeId));
            }
        });
    }

    public String selfId() {
        return selfId;
    }

    public Leadership leadership() {
        return leadership;
    }

    /** Calls the listener now, on the thread of the state machine, and at each change. */
    public void onLeadership(Consumer<Leadership> listener) {
        stateWork.add(() -> {
            listeners.add(listener);
            listener.accept(leadership);
        });
    }

    public List<Member> members() {
        return members;
    }

    /** Calls the listener once initially and after each change of {@link #members()}. */
    public void onMembers(Runnable listener) {
        stateWork.add(() -> {
            memberListeners.add(listener);
            listener.run();
        });
    }

    /** Returns why a write to the log failed, if one did in the last few seconds. */
    public Optional<String> diskFailure() {
        return Optional.ofNullable(diskFailure)
                .filter(failure -> now() - failure.millis() <= DISK_FAILURE_MILLIS)
                .map(DiskFailure::reason);
    }

    /** Completes when this node stops: normally after {@link #close()}, otherwise with the cause. */
    public CompletableFuture<Void> stopped() {
        return stoppedCopy;
    }

    /**
     * Appends an entry; completes with its index once it is applied locally. Fails with a {@link RaftException}.
     *
     * @param term the term in which the caller expects to be the leader
     */
    public CompletableFuture<Long> propose(long term, ByteString entry) {
        synchronized (proposing) {
            if (term == refusedTerm) {
                return CompletableFuture.failedFuture(
                        new RaftException(Kind.NOT_LEADER, "this manager stepped down as leader of term " + term));
            }
            long bytes = proposedBytes.addAndGet(entry.size());
            if (bytes > limits.proposalBytes()) {
                proposedBytes.addAndGet(-entry.size());
                // Later entries may build on this one, so none of this term may follow it.
                refusedTerm = term;
                String reason = "uncommitted entries exceed " + limits.proposalBytes() + " bytes";
                inbox.add(new RaftInput.StepDown(reason));
                return CompletableFuture.failedFuture(new RaftException(Kind.NOT_LEADER, reason));
            }
            return request(entry.size(), ticket -> new RaftInput.Propose(ticket, term, entry));
        }
    }

    /** Completes when every entry that was committed before the call has been applied locally. */
    public CompletableFuture<Void> readBarrier() {
        return request(0, RaftInput.Read::new).thenApply(index -> null);
    }

    public CompletableFuture<Void> putMember(String nodeId, String address) {
        return request(0, ticket -> new RaftInput.PutMember(ticket, nodeId, address))
                .thenApply(index -> null);
    }

    public CompletableFuture<Void> removeMember(String nodeId) {
        return request(0, ticket -> new RaftInput.RemoveMember(ticket, nodeId)).thenApply(index -> null);
    }

    public CompletableFuture<Void> transferLeadership() {
        return request(0, RaftInput.TransferLeadership::new).thenApply(index -> null);
    }

    /** Re-encrypts all files with the current key. Completes when no file uses another key. */
    public CompletableFuture<Void> rewriteWithCurrentKey() {
        return request(0, RaftInput.Rewrite::new).thenApply(index -> null);
    }

    /** Adds a hint about a member's address, which is used until the member reports its own. */
    public void learnAddress(String nodeId, String address) {
        inbox.add(new RaftInput.LearnAddress(nodeId, address));
    }

    /** Transfers leadership if possible, waiting up to 1.5 s, and stops. */
    @Override
    public void close() {
        if (!stopping && selfId.equals(leadership.leaderId()) && members.size() > 1) {
            try {
                transferLeadership().get(CLOSE_MILLIS, TimeUnit.MILLISECONDS);
            } catch (ExecutionException | TimeoutException e) {
                LOG.info(
                        "raft: failed to transfer leadership: {}",
                        e instanceof ExecutionException && e.getCause() != null
                                ? e.getCause().getMessage()
                                : "timed out");
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
            }
        }
        stop();
        join(threads);
        // Joined after the state thread, which starts them. The caller may delete or reopen the directory next.
        join(snapshotWriters);
    }

    private static void join(Iterable<Thread> ending) {
        boolean interrupted = false;
        for (Thread thread : ending) {
            while (thread.isAlive() && thread != Thread.currentThread()) {
                try {
                    thread.join();
                } catch (InterruptedException e) {
                    interrupted = true;
                }
            }
        }
        if (interrupted) {
            Thread.currentThread().interrupt();
        }
    }

    private CompletableFuture<Long> request(long bytes, LongFunction<RaftInput> input) {
        long ticket = tickets.incrementAndGet();
        CompletableFuture<Long> future = new CompletableFuture<>();
        waiting.put(ticket, new PendingRequest(future, bytes));
        inbox.add(input.apply(ticket));
        if (stopping) {
            // The events thread may have ended before it saw the request.
            completeRequest(ticket, 0, closed());
        }
        return future;
    }

    private static RaftException closed() {
        return new RaftException(Kind.UNKNOWN, "this manager is stopping");
    }

    private void completeRequest(long ticket, long index, @Nullable RaftException failure) {
        PendingRequest request = waiting.remove(ticket);
        if (request == null) {
            return;
        }
        proposedBytes.addAndGet(-request.bytes());
        if (failure == null) {
            request.future().complete(index);
        } else {
            request.future().completeExceptionally(failure);
        }
    }

    private void enqueue(String from, RaftMessage message) {
        long bytes = message.getSerializedSize();
        if (inboxMessages.get() < INBOX_MESSAGES_MAX && inboxBytes.get() < INBOX_BYTES_MAX && !stopping) {
            inboxMessages.incrementAndGet();
            inboxBytes.addAndGet(bytes);
            inbox.add(new RaftInput.Received(from, message));
        }
    }

    private long now() {
        return (System.nanoTime() - startNanos) / 1_000_000;
    }

    private void guard(Loop loop) {
        try {
            loop.run();
        } catch (InterruptedException e) {
            fail(new IllegalStateException("a Raft thread was interrupted", e));
        } catch (IOException | RuntimeException | Error e) {
            fail(e);
        }
    }

    @FunctionalInterface
    private interface Loop {
        void run() throws InterruptedException, IOException;
    }

    private void fail(Throwable reason) {
        LOG.error("raft: node stopped after a fatal error", reason);
        stopped.completeExceptionally(reason);
        stop();
    }

    /** Signals all threads to exit after their current work. The disk thread finishes its queued writes first. */
    void stop() {
        stopping = true;
        // Any input wakes the events thread.
        inbox.add(new RaftInput.Applied(0));
    }

    private void runEventThread() {
        try {
            // The guard records a failure before the state machine's thread can end and report a normal stop.
            guard(this::runEventLoop);
        } finally {
            stopping = true;
            diskWork.add(List.of());
            stateWork.add(() -> stateEnds = true);
        }
    }

    private void runEventLoop() throws InterruptedException {
        List<RaftInput> batch = new ArrayList<>();
        while (!stopping) {
            long wait = core.deadline() - now();
            RaftInput first = wait <= 0 ? inbox.poll() : inbox.poll(wait, TimeUnit.MILLISECONDS);
            batch.clear();
            if (first != null) {
                batch.add(first);
                inbox.drainTo(batch, BATCH_MAX - 1);
            }
            for (RaftInput input : batch) {
                if (input instanceof RaftInput.Received received) {
                    inboxMessages.decrementAndGet();
                    inboxBytes.addAndGet(-received.message().getSerializedSize());
                }
            }
            perform(core.step(now(), batch));
        }
    }

    private void perform(List<RaftEffect> effects) {
        List<DiskEffect> forDisk = new ArrayList<>();
        for (RaftEffect effect : effects) {
            if (effect instanceof DiskEffect work) {
                forDisk.add(work);
            }
        }
        if (!forDisk.isEmpty()) {
            diskWork.add(forDisk);
        }
        for (RaftEffect effect : effects) {
            switch (effect) {
                case Send send -> transport.send(send.to(), send.address(), send.message());
                case LogMessage note -> {
                    if (note.warning()) {
                        LOG.warn("raft: {}", note.text());
                    } else {
                        LOG.info("raft: {}", note.text());
                    }
                }
                case StateMachineEffect work -> stateWork.add(() -> perform(work));
                case DiskEffect work -> {
                    // Already queued above, so that disk writes overlap with sending messages.
                }
            }
        }
        publishMembers();
    }

    private void publishMembers() {
        List<Member> newMembers = core.memberViews().stream()
                .map(view -> new Member(view.nodeId(), view.address(), view.voter(), view.leader(), view.reachable()))
                .toList();
        if (!newMembers.equals(members)) {
            members = newMembers;
            stateWork.add(() -> memberListeners.forEach(Runnable::run));
        }
    }

    private void runDiskLoop() throws InterruptedException, IOException {
        List<List<DiskEffect>> taken = new ArrayList<>();
        try {
            boolean end = false;
            while (!end) {
                taken.clear();
                taken.add(diskWork.take());
                diskWork.drainTo(taken);
                List<DiskEffect> effects = new ArrayList<>();
                for (List<DiskEffect> work : taken) {
                    effects.addAll(work);
                    end |= work.isEmpty();
                }
                List<RaftInput> results = worker.perform(effects);
                for (RaftInput result : results) {
                    if (result instanceof RaftInput.PersistFailed failed) {
                        diskFailure = new DiskFailure(failed.reason(), now());
                    }
                }
                inbox.addAll(results);
            }
        } finally {
            try {
                worker.close();
            } finally {
                disk.close();
            }
        }
    }

    private void runApplyLoop() throws InterruptedException {
        try {
            while (!stateEnds) {
                stateWork.take().run();
            }
        } catch (RuntimeException | Error e) {
            stopped.completeExceptionally(e);
            throw e;
        } finally {
            // From now on, request() fails new requests itself.
            stopping = true;
            publishLeadership(new Leadership(leadership.term(), null, false));
            transport.stop();
            for (long ticket : List.copyOf(waiting.keySet())) {
                completeRequest(ticket, 0, closed());
            }
            stopped.complete(null);
        }
    }

    private void perform(StateMachineEffect effect) {
        switch (effect) {
            case Apply apply -> {
                for (RaftEntry entry : apply.entries()) {
                    if (entry.getType() == RaftEntryType.RAFT_ENTRY_TYPE_DATA) {
                        state.apply(entry.getIndex(), entry.getData());
                    }
                }
                inbox.add(new RaftInput.Applied(apply.entries().getLast().getIndex()));
            }
            case Restore restore -> {
                try (SnapshotFiles.Reader reader = snapshots.read(restore.index())) {
                    state.restore(reader);
                } catch (IOException e) {
                    throw new IllegalStateException("failed to restore the leader's snapshot", e);
                }
                inbox.add(new RaftInput.Applied(restore.index()));
            }
            case TakeSnapshot take -> {
                ReplicatedStateMachine.Snapshot frozen = state.snapshot();
                Thread writer = new Thread(() -> write(take, frozen), "raft-snapshot");
                writer.setDaemon(true);
                snapshotWriters.removeIf(each -> !each.isAlive());
                snapshotWriters.add(writer);
                writer.start();
            }
            case Completed completed -> completeRequest(completed.ticket(), completed.index(), null);
            case Failed failed ->
                completeRequest(failed.ticket(), 0, new RaftException(failed.kind(), failed.reason()));
            case LeadershipChanged changed ->
                publishLeadership(new Leadership(changed.term(), changed.leader(), changed.ready()));
        }
    }

    private void write(TakeSnapshot take, ReplicatedStateMachine.Snapshot frozen) {
        try {
            snapshots.write(take.meta(), frozen::writeTo);
            inbox.add(new RaftInput.SnapshotTaken(take.meta()));
        } catch (IOException | RuntimeException e) {
            LOG.debug("raft: failed to write snapshot at index {}", take.meta().getIndex(), e);
            inbox.add(new RaftInput.SnapshotFailed(
                    take.meta().getIndex(), Objects.requireNonNullElse(e.getMessage(), e.toString())));
        }
    }

    private void publishLeadership(Leadership newLeadership) {
        leadership = newLeadership;
        for (Consumer<Leadership> listener : listeners) {
            listener.accept(newLeadership);
        }
    }
}
