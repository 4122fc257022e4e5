package io.skep.engine.copy;

import com.google.common.io.Closer;
import com.google.protobuf.ByteString;
import io.skep.engine.record.RefreshGreeting;
import io.skep.engine.record.RefreshStep;
import io.skep.engine.record.TreeVerdict;
import java.io.Closeable;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SortedMap;
import java.util.function.Consumer;

/**
 * The source of a periodic copy, whose target is a {@link StandbyCopy}. A pass sends rounds of changes while the trees
 * are in use. If they keep changing, it pauses their writers, captures the last changes locally, and sends those
 * afterwards. The standby then commits all rounds together.
 *
 * <p>A pass needs a platform thread. Interrupting it cancels the pass, and the next one resumes.
 */
public final class CopyRefresher {
    /** Rounds are repeated until one is this short or hardly shorter than the one before. */
    private static final Duration ROUND_SHORT = Duration.ofSeconds(1);

    private static final int ROUNDS_MAX = 5;

    /** A pause that finds more changes is abandoned for more rounds, unless it is the last. */
    private static final long SPOOL_BYTES_MAX = 256 << 20;

    private static final int PAUSES_MAX = 3;

    /** Stops all writes to the trees. */
    @FunctionalInterface
    public interface Pauser {
        /** Returns what ends the pause. If that throws, nothing is committed. */
        Closeable pause() throws IOException;

        /** Runs when all has been read, with or without a pause. If it throws, nothing is committed. */
        default void beforeCommit() throws IOException {}
    }

    /**
     * The result of a pass.
     *
     * @param changed false if the standby had everything already, and has not stored the label
     */
    public record Outcome(boolean changed, TreeSize size, long sentBytes, Duration paused) {}

    private final Path directory;
    private final InstantSource clock;
    private final long checkpointBytes;
    private final long spoolBytesMax;
    private Duration paused = Duration.ZERO;

    /** Not stored, because an idle pass writes nothing. It only decides what {@link InexactStability} reads again. */
    private Instant previousStart;

    /**
     * Creates the source of one copy.
     *
     * @param directory for its manifests and temporary files; nothing else may write to it
     * @param clock the host's clock, from which the kernel sets file times
     */
    public CopyRefresher(Path directory, InstantSource clock) {
        this(directory, clock, RoundOutput.CHECKPOINT_BYTES, SPOOL_BYTES_MAX);
    }

    CopyRefresher(Path directory, InstantSource clock, long checkpointBytes, long spoolBytesMax) {
        this.directory = directory.resolve("manifests");
        this.clock = clock;
        this.checkpointBytes = checkpointBytes;
        this.spoolBytesMax = spoolBytesMax;
        this.previousStart = clock.instant();
    }

    /**
     * Runs one pass. When it returns, the standby has the trees of one moment, with all writes from before the call.
     *
     * @param roots directories or regular files, by any names
     * @param mayBeEmpty the roots whose former files the standby need not keep if they have been emptied
     * @param replaced the roots that count as emptied, because they are other directories than in the last pass
     * @param label stored with the copy
     * @param progress called often, with how much of the trees the current round has covered
     */
    public Outcome pass(
            SortedMap<String, Path> roots,
            Set<String> mayBeEmpty,
            Set<String> replaced,
            ByteString label,
            Pauser pauser,
            Consumer<TreeSize> progress,
            InputStream in,
            OutputStream out)
            throws IOException {
        Instant start = clock.instant();
        paused = Duration.ZERO;
        RootSender.Pass pass = new RootSender.Pass(
                new RecordInput(in),
                new RecordOutput(out),
                clock,
                previousStart,
                mayBeEmpty,
                replaced,
                checkpointBytes);
        try (Closer open = Closer.create()) {
            List<RootSender> senders = new ArrayList<>();
            for (Map.Entry<String, Path> root : roots.entrySet()) {
                Path manifests = directory.resolve(CopyDirectories.name(root.getKey()));
                senders.add(open.register(new RootSender(root.getKey(), root.getValue(), manifests, pass)));
            }
            // The standby may wait for what the caller has written. It then checks its copy during this search.
            out.flush();
            findChanges(senders);
            agree(senders, pass.in().read(RefreshGreeting.parser()));
            int pauses = 0;
            while (!catchUp(senders, progress)
                    && !sendPaused(senders, pauser, ++pauses < PAUSES_MAX ? spoolBytesMax : Long.MAX_VALUE)) {
                findChanges(senders);
            }
            pauser.beforeCommit();
            Outcome outcome = commit(senders, label, pass);
            CopyDirectories.retain(
                    directory,
                    roots.keySet().stream().map(CopyDirectories::name).toList()::contains);
            previousStart = start;
            return outcome;
        }
    }

    private static void findChanges(List<RootSender> senders) throws IOException {
        for (RootSender sender : senders) {
            sender.findChanges();
        }
    }

    private static void agree(List<RootSender> senders, RefreshGreeting greeting) throws IOException {
        List<String> ours = senders.stream().map(RootSender::name).toList();
        List<String> theirs = greeting.getRootsList().stream()
                .map(RefreshGreeting.Root::getName)
                .toList();
        if (!Set.copyOf(ours).equals(Set.copyOf(theirs))) {
            throw new IOException("the standby expects " + theirs + " instead of " + ours);
        }
        for (RootSender sender : senders) {
            sender.agree(greeting.getRoots(theirs.indexOf(sender.name())));
        }
    }

    /** Sends rounds; returns true if the result is of one moment, so that no pause is needed. */
    private static boolean catchUp(List<RootSender> senders, Consumer<TreeSize> progress) throws IOException {
        long previousNanos = Long.MAX_VALUE;
        boolean last = false;
        for (int round = 1; senders.stream().anyMatch(RootSender::isChanged); round++) {
            if (last) {
                return false;
            }
            long start = System.nanoTime();
            sendRounds(senders, progress);
            long nanos = System.nanoTime() - start;
            last = nanos < ROUND_SHORT.toNanos() || nanos > previousNanos / 4 * 3 || round == ROUNDS_MAX;
            previousNanos = nanos;
            if (senders.stream().allMatch(RootSender::isIdle)) {
                return true;
            } else if (last && !areStable(senders)) {
                return false;
            }
            findChanges(senders);
        }
        // Stable entries that were found unchanged were all as they were read when that search began.
        return areStable(senders) || senders.stream().allMatch(RootSender::isIdle);
    }

    private static boolean areStable(List<RootSender> senders) {
        return senders.stream().allMatch(sender -> sender.manifest().stamps().allStable());
    }

    private static void sendRounds(List<RootSender> senders, Consumer<TreeSize> progress) throws IOException {
        TreeSize done = new TreeSize(0, 0);
        for (RootSender sender : senders) {
            TreeSize before = done;
            if (sender.isChanged()) {
                sender.sendRound(size -> progress.accept(before.plus(size)));
            }
            done = done.plus(sender.manifest().stamps().size());
        }
    }

    /** Returns false if there were too many changes. */
    private boolean sendPaused(List<RootSender> senders, Pauser pauser, long bytesMax) throws IOException {
        try (ChangeSpool spool = new ChangeSpool(directory, bytesMax);
                Closer open = Closer.create()) {
            List<RootSender.Captured> captured = new ArrayList<>();
            try (Closeable _ = pauser.pause()) {
                long start = System.nanoTime();
                try {
                    for (RootSender sender : senders) {
                        sender.findChanges();
                        if (sender.isChanged()) {
                            captured.add(sender.capture(spool, open));
                        }
                    }
                } catch (ChangeSpool.OverflowException e) {
                    return false;
                } finally {
                    paused = paused.plusNanos(System.nanoTime() - start);
                }
            }
            for (RootSender.Captured each : captured) {
                each.root().sendCaptured(each, spool);
            }
            return true;
        }
    }

    private Outcome commit(List<RootSender> senders, ByteString label, RootSender.Pass pass) throws IOException {
        RefreshStep.Commit.Builder commit = RefreshStep.Commit.newBuilder().setLabel(label);
        TreeSize size = new TreeSize(0, 0);
        for (RootSender sender : senders) {
            sender.requireContent(sender.manifest());
            if (sender.isEmptied(sender.manifest())) {
                commit.addEmptied(sender.name());
            }
            commit.putDigests(sender.name(), sender.manifest().digest());
            size = size.plus(sender.manifest().stamps().size());
        }
        RoundOutput.send(pass.out(), RefreshStep.newBuilder().setCommit(commit));
        boolean wasIdentical = pass.in().read(TreeVerdict.parser()).getIdentical();
        for (RootSender sender : senders) {
            sender.committed();
        }
        return new Outcome(!wasIdentical, size, pass.out().writtenBytes(), paused);
    }
}
