package io.skep.task.data.backup;

import io.skep.backup.restic.Restic;
import io.skep.linux.MemoryTurns;
import io.skep.wire.BackupGroup;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Lets one backup of this node run restic at a time, because a small host has memory for only one. The backups of a
 * {@link BackupGroup} keep all others out until they have ended, so that paused containers wait for no stranger.
 * Thread-safe.
 */
final class BackupTurns {
    private final Duration joinLimit;

    /** The first one has the node. */
    private final List<Group> groups = new ArrayList<>();

    /** @param joinLimit how long a group waits for a member that may never start, as after its cancellation */
    BackupTurns(Duration joinLimit) {
        this.joinLimit = joinLimit;
    }

    /** The points at which the members of a group wait for each other, in their order. */
    enum Stage {
        JOINED,
        UPLOADED,
        PAUSED
    }

    private static final class Group {
        final BackupGroup order;
        final List<Turn> members = new ArrayList<>();
        int joined;
        boolean closed;

        @Nullable
        Turn running;

        MemoryTurns.@Nullable Turn memory;

        Group(BackupGroup order) {
            this.order = order;
        }
    }

    /** Waits until a backup may run restic. One that comes after its group has begun runs alone. */
    Turn take(BackupGroup order) throws InterruptedException {
        Turn turn = join(order);
        try {
            turn.awaitMembers();
            turn.resume();
            // Only the member that runs gets here. It holds no monitor, because the wait for memory may be long.
            if (turn.group.memory == null) {
                turn.group.memory = MemoryTurns.HOST.take(Restic.TRANSFER_TIMEOUT);
            }
            return turn;
        } catch (InterruptedException e) {
            turn.close();
            throw e;
        }
    }

    private synchronized Turn join(BackupGroup order) {
        Group group = groups.stream()
                .filter(each -> !each.closed && order.getSize() > 1 && each.order.equals(order))
                .findFirst()
                .orElseGet(() -> new Group(order));
        if (group.joined++ == 0) {
            groups.add(group);
        }
        Turn turn = new Turn(group);
        group.members.add(turn);
        notifyAll();
        return turn;
    }

    private synchronized boolean await(BooleanSupplier condition, Duration limit) throws InterruptedException {
        long start = System.nanoTime();
        while (!condition.getAsBoolean()) {
            long left = limit.toNanos() - (System.nanoTime() - start);
            if (left <= 0) {
                return false;
            }
            TimeUnit.NANOSECONDS.timedWait(this, left);
        }
        return true;
    }

    /** One backup's place. Closing it lets the others go on without it. */
    final class Turn implements AutoCloseable {
        private static final Duration FOREVER = Duration.ofNanos(Long.MAX_VALUE);

        private final Group group;
        private Stage stage = Stage.JOINED;
        private boolean urgent;

        private Turn(Group group) {
            this.group = group;
        }

        private void awaitMembers() throws InterruptedException {
            synchronized (BackupTurns.this) {
                var _ = await(() -> group.closed || group.joined >= group.order.getSize(), joinLimit);
                group.closed = true;
                BackupTurns.this.notifyAll();
            }
        }

        /** Returns the group's ID, or an empty string unless all of several members have come. */
        String moment() {
            synchronized (BackupTurns.this) {
                return group.joined > 1 && group.joined == group.order.getSize() ? group.order.getId() : "";
            }
        }

        /**
         * Lets another member run restic, and waits until all have come as far.
         *
         * @param paused whether its containers wait, so that it resumes before the members whose containers run
         */
        void meet(Stage reached, boolean paused) throws InterruptedException {
            synchronized (BackupTurns.this) {
                stage = reached;
                urgent = paused;
                stopRunning();
                var _ = await(
                        () -> group.members.stream().allMatch(each -> each.stage.compareTo(reached) >= 0), FOREVER);
            }
        }

        /** Waits until it may run restic, while its containers run. */
        void resume() throws InterruptedException {
            synchronized (BackupTurns.this) {
                urgent = false;
                BackupTurns.this.notifyAll();
                var _ = resumeWithin(FOREVER);
            }
        }

        /** Returns whether it may run restic, after waiting for at most that long. */
        boolean resumeWithin(Duration limit) throws InterruptedException {
            synchronized (BackupTurns.this) {
                boolean next = await(this::isNext, limit);
                if (next) {
                    group.running = this;
                }
                return next;
            }
        }

        private boolean isNext() {
            return groups.getFirst().equals(group)
                    && group.running == null
                    && (urgent || group.members.stream().noneMatch(each -> each.urgent));
        }

        private void stopRunning() {
            if (equals(group.running)) {
                group.running = null;
            }
            BackupTurns.this.notifyAll();
        }

        @Override
        public void close() {
            synchronized (BackupTurns.this) {
                group.members.remove(this);
                if (group.members.isEmpty()) {
                    groups.remove(group);
                    Optional.ofNullable(group.memory).ifPresent(MemoryTurns.Turn::close);
                }
                stopRunning();
            }
        }
    }
}
