package io.skep.task.data.backup;

import io.skep.backup.restic.Restic;
import io.skep.engine.container.Container;
import io.skep.engine.container.Containers;
import io.skep.engine.container.Execs;
import io.skep.engine.copy.TreeCapture;
import io.skep.task.data.worker.BackupPauses;
import io.skep.wire.BackupGroup;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Brings the backups of a {@link BackupGroup} together on this node, for one {@link Moment}. Thread-safe. */
public final class Moments {
    /** How long a group waits for a member that may never start, as after its cancellation. */
    private static final Duration JOIN_LIMIT = Duration.ofSeconds(30);

    private final Supplier<Containers> containers;
    private final Supplier<Execs> execs;
    private final BackupPauses pauses;
    private final Path directory;
    /** A small host has neither the memory nor the disks for many uploads. */
    private final Semaphore firstPasses = new Semaphore(2, true);
    /** The groups that still take members. */
    private final Map<BackupGroup, Group> open = new HashMap<>();

    /** @param directory for the copies */
    Moments(Supplier<Containers> containers, Supplier<Execs> execs, BackupPauses pauses, Path directory) {
        this.containers = containers;
        this.execs = execs;
        this.pauses = pauses;
        this.directory = directory;
    }

    public BackupPauses pauses() {
        return pauses;
    }

    /** Stops the writers for the mode {@code stop}. The caller starts them again. */
    public interface WriterStop {
        void run() throws IOException, InterruptedException;
    }

    /** An upload. */
    public interface FirstPass {
        Restic.Saved run() throws IOException, InterruptedException;
    }

    private enum Stage {
        JOINED,
        UPLOADED,
        STOPPED
    }

    private static final class Group {
        final BackupGroup order;
        final long startNanos = System.nanoTime();
        final List<Member> members = new ArrayList<>();
        /** By container ID. */
        final Map<String, FutureTask<DumpCommand.Done>> dumps = new ConcurrentHashMap<>();

        int joined;

        @Nullable
        CompletableFuture<Map<CapturedData, IOException>> moment;

        Group(BackupGroup order) {
            this.order = order;
        }
    }

    /** Returns a backup's place in its group. One that comes after its group has begun is alone. */
    public synchronized Member join(BackupGroup order) {
        Group group = order.getSize() > 1 ? open.computeIfAbsent(order, Group::new) : new Group(order);
        Member member = new Member(group);
        group.members.add(member);
        if (++group.joined >= order.getSize()) {
            open.remove(order, group);
        }
        notifyAll();
        return member;
    }

    /** One backup of a group. Closing it lets the others go on without it. */
    public final class Member implements AutoCloseable {
        private final Group group;
        private Stage stage = Stage.JOINED;
        private @Nullable CapturedData data;

        private Member(Group group) {
            this.group = group;
        }

        /** Runs a dump command, unless another member has: a second run would overwrite the files of the first. */
        public DumpCommand.Done dump(Container container, String command) throws IOException, InterruptedException {
            FutureTask<DumpCommand.Done> dump = group.dumps.computeIfAbsent(
                    container.id(), _ -> new FutureTask<>(() -> DumpCommand.run(execs.get(), container, command)));
            dump.run();
            try {
                return dump.get();
            } catch (ExecutionException e) {
                throw new IOException(
                        Objects.requireNonNullElse(dump.exceptionNow().getMessage(), "it was cancelled"), e);
            }
        }

        public Restic.Saved upload(FirstPass pass) throws IOException, InterruptedException {
            firstPasses.acquire();
            try {
                return pass.run();
            } finally {
                firstPasses.release();
            }
        }

        /** Takes the trees that have had their first pass. */
        public CapturedData prepare(List<TreeCapture.Source> sources, Map<Path, String> layers) throws IOException {
            data = new CapturedData(sources, layers, directory);
            return data;
        }

        /**
         * Waits for the other members, and captures the prepared data of all. It needs a platform thread.
         *
         * @return the group's ID, or an empty string unless all of several members have come
         */
        public String capture(WriterStop stop, Duration pauseLimit) throws IOException, InterruptedException {
            CapturedData own = Objects.requireNonNull(data);
            meet(Stage.UPLOADED);
            stop.run();
            meet(Stage.STOPPED);
            IOException failure = moment(pauseLimit).join().get(own);
            if (Thread.interrupted()) {
                throw new InterruptedException();
            } else if (failure != null) {
                throw failure;
            }
            return group.joined > 1 && group.joined == group.order.getSize() ? group.order.getId() : "";
        }

        private void meet(Stage reached) throws InterruptedException {
            synchronized (Moments.this) {
                stage = reached;
                Moments.this.notifyAll();
                for (long left = joinTimeLeft();
                        group.equals(open.get(group.order)) && left > 0;
                        left = joinTimeLeft()) {
                    TimeUnit.NANOSECONDS.timedWait(Moments.this, left);
                }
                open.remove(group.order, group);
                while (group.members.stream().anyMatch(each -> each.stage.compareTo(reached) < 0)) {
                    Moments.this.wait();
                }
            }
        }

        private long joinTimeLeft() {
            return group.startNanos + JOIN_LIMIT.toNanos() - System.nanoTime();
        }

        private CompletableFuture<Map<CapturedData, IOException>> moment(Duration pauseLimit) {
            synchronized (Moments.this) {
                if (group.moment == null) {
                    Moment moment = new Moment(
                            containers.get(),
                            pauses,
                            pauseLimit,
                            group.members.stream()
                                    .flatMap(each -> Stream.ofNullable(each.data))
                                    .toList());
                    // On a thread of its own, so that the cancellation of one member does not end it for the others.
                    group.moment = CompletableFuture.supplyAsync(
                            moment::take, Thread.ofPlatform().daemon().name("backup-moment")::start);
                }
                return group.moment;
            }
        }

        /** Deletes its copy. */
        @Override
        public void close() throws IOException {
            CompletableFuture<?> running;
            synchronized (Moments.this) {
                group.members.remove(this);
                running = group.moment;
                Moments.this.notifyAll();
            }
            if (running != null) {
                var _ = running.handle((_, _) -> true).join();
            }
            if (data != null) {
                data.close();
            }
        }
    }
}
