package io.skep.manager;

import com.google.protobuf.ByteString;
import io.skep.store.Consensus;
import io.skep.store.StateMachine;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;

/**
 * A single-node log whose commits a test can delay and whose leadership it can revoke. Applies entries on the thread
 * that releases them.
 */
public final class LocalConsensus implements Consensus {
    private record Held(ByteString entry, CompletableFuture<Long> outcome) {}

    private final StateMachine machine;
    private final List<LeadershipListener> listeners = new CopyOnWriteArrayList<>();
    private final ArrayDeque<Held> held = new ArrayDeque<>();
    private final String selfId;
    private Leadership leadership;
    private boolean holding;
    private boolean superseded;
    private final CompletableFuture<Void> confirmation = new CompletableFuture<>();
    private final CountDownLatch readWaits = new CountDownLatch(1);
    private long index;
    public final List<String> removed = new ArrayList<>();
    public List<Member> members;

    private final List<Runnable> memberListeners = new ArrayList<>();

    public LocalConsensus(String selfId, String address, StateMachine machine) {
        this.machine = machine;
        this.selfId = selfId;
        this.leadership = new Leadership(1, selfId, true);
        this.members = List.of(new Member(selfId, address, true, true, true));
    }

    @Override
    public String selfId() {
        return selfId;
    }

    @Override
    public synchronized Leadership leadership() {
        return leadership;
    }

    @Override
    public void onLeadership(LeadershipListener listener) {
        listeners.add(listener);
    }

    @Override
    public synchronized CompletableFuture<Long> propose(long term, ByteString entry) {
        if (!leadership.ready() || term != leadership.term()) {
            return CompletableFuture.failedFuture(new NotLeaderException("not in term " + term));
        }
        Held proposed = new Held(entry, new CompletableFuture<>());
        held.add(proposed);
        notifyAll();
        if (!holding) {
            apply();
        }
        return proposed.outcome();
    }

    private void apply() {
        while (!held.isEmpty()) {
            Held next = held.remove();
            machine.apply(++index, next.entry());
            next.outcome().complete(index);
        }
    }

    /** Holds later proposals instead of committing them. */
    public synchronized void hold() {
        holding = true;
    }

    /** Waits until this many entries are held; returns false on timeout. */
    public synchronized boolean awaitHeld(int count) throws InterruptedException {
        long deadline = System.nanoTime() + 10_000_000_000L;
        while (held.size() < count) {
            long left = (deadline - System.nanoTime()) / 1_000_000;
            if (left <= 0) {
                return false;
            }
            wait(left);
        }
        return true;
    }

    /** Commits the held entries and stops holding. */
    public synchronized void release() {
        holding = false;
        apply();
    }

    /** Revokes leadership. Held entries are lost, or committed without confirmation to their proposers. */
    public void depose(boolean commitKept) {
        Leadership now;
        List<Held> lost;
        synchronized (this) {
            lost = new ArrayList<>(held);
            held.clear();
            if (commitKept) {
                lost.forEach(entry -> machine.apply(++index, entry.entry()));
            }
            holding = false;
            leadership = new Leadership(leadership.term() + 1, null, false);
            now = leadership;
        }
        lost.forEach(entry -> entry.outcome().completeExceptionally(new OutcomeUnknownException("deposed")));
        listeners.forEach(listener -> listener.leadershipChanged(now));
    }

    public void becomeLeader() {
        Leadership now;
        synchronized (this) {
            leadership = new Leadership(leadership.term() + 1, selfId, true);
            now = leadership;
        }
        listeners.forEach(listener -> listener.leadershipChanged(now));
    }

    /** Simulates a new leader that this manager has not noticed yet, as after a pause. */
    public synchronized void supersede() {
        superseded = true;
    }

    /** Waits until a read is blocked after {@link #supersede}; returns false on timeout. */
    public boolean awaitRead() throws InterruptedException {
        return readWaits.await(10, TimeUnit.SECONDS);
    }

    /** Reveals the new leader, which confirms the blocked reads. */
    public void noticeSuperseded() {
        depose(false);
        confirmation.complete(null);
    }

    @Override
    public synchronized CompletableFuture<Void> readBarrier() {
        if (superseded) {
            readWaits.countDown();
            return confirmation;
        }
        return leadership().ready()
                ? CompletableFuture.completedFuture(null)
                : CompletableFuture.failedFuture(new NotLeaderException("no leader"));
    }

    @Override
    public List<Member> members() {
        return members;
    }

    @Override
    public void onMembers(Runnable listener) {
        memberListeners.add(listener);
        listener.run();
    }

    /** Sets the second Raft member and its reachability. */
    void addPeer(String nodeId, boolean reachable) {
        members = List.of(members.getFirst(), new Member(nodeId, "127.0.0.1:2", true, false, reachable));
        memberListeners.forEach(Runnable::run);
    }

    @Override
    public CompletableFuture<Void> putMember(String nodeId, String address) {
        return CompletableFuture.completedFuture(null);
    }

    @Override
    public CompletableFuture<Void> removeMember(String nodeId) {
        removed.add(nodeId);
        members = members.stream()
                .filter(member -> !member.nodeId().equals(nodeId))
                .toList();
        return CompletableFuture.completedFuture(null);
    }

    @Override
    public CompletableFuture<Void> transferLeadership() {
        return CompletableFuture.completedFuture(null);
    }

    @Override
    public void close() {}
}
