package io.skep.engine.copy;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import java.io.FilterOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.io.UncheckedIOException;
import java.nio.channels.Channels;
import java.nio.channels.Pipe;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.atomic.AtomicReference;
import java.util.stream.Stream;
import java.util.zip.CRC32C;

/** Both sides of a periodic copy, connected by pipes. Each pass starts from what is on disk, as after a restart. */
final class RefreshPair {
    /** What happens at a point of a pass; returns whether the thread is interrupted there. */
    @FunctionalInterface
    interface Fault {
        boolean at(int point) throws Exception;
    }

    static final Fault NONE = _ -> false;

    final Path source;
    final Path target;
    final SortedMap<String, Path> roots = new TreeMap<>();
    Set<String> mayBeEmpty = Set.of();
    Set<String> replaced = Set.of();
    /** The roots that the standby has been told are emptied, in order. */
    final List<String> emptied = new ArrayList<>();

    StandbyCopy.EmptiedKeeper keeper = (root, _, _) -> emptied.add(root);
    InstantSource clock = CopySession.LATER;
    CopyRefresher.Pauser pauser = () -> () -> {};
    StandbyCopy.CommitGate gate = () -> {};
    Fault sourceFault = NONE;
    Fault standbyFault = NONE;
    long checkpointBytes = 300 << 10;
    long spoolBytesMax = Long.MAX_VALUE;
    long limitBytes = Long.MAX_VALUE;
    long sentBytes;
    int pauses;
    int passes;

    RefreshPair(Path source, Path target, String... names) throws IOException {
        this.source = source;
        this.target = Files.createDirectories(target);
        for (String name : names) {
            roots.put(name, Files.createDirectories(source.resolve(name)));
        }
    }

    StandbyCopy standby() {
        return StandbyCopy.open(target.resolve("copy"));
    }

    Path tree(String root) throws IOException {
        return Objects.requireNonNull(standby().complete().orElseThrow().trees().get(root));
    }

    CopyRefresher refresher() {
        return new CopyRefresher(source.resolve("state"), clock, checkpointBytes, spoolBytesMax);
    }

    CopyRefresher.Outcome pass() throws Exception {
        return pass(refresher());
    }

    /** Throws the failure of the side that failed first. */
    CopyRefresher.Outcome pass(CopyRefresher refresher) throws Exception {
        Pipe down = Pipe.open();
        Pipe up = Pipe.open();
        sentBytes = 0;
        pauses = 0;
        ByteString label = ByteString.copyFromUtf8("pass " + ++passes);
        AtomicReference<Throwable> failure = new AtomicReference<>();
        AtomicReference<CopyRefresher.Outcome> outcome = new AtomicReference<>();
        CopyRefresher.Pauser counted = () -> {
            pauses++;
            return pauser.pause();
        };
        List<Side> sides = List.of(
                new Side(
                        sourceFault,
                        up,
                        down,
                        failure,
                        (in, out) -> outcome.set(refresher.pass(
                                roots, mayBeEmpty, replaced, label, counted, _ -> {}, in, limited(out)))),
                new Side(
                        standbyFault,
                        down,
                        up,
                        failure,
                        (in, out) -> standby().receive(roots.keySet(), gate, keeper, in, out)));
        sides.forEach(Thread::start);
        for (Side side : sides) {
            side.join();
        }
        sourceFault = NONE;
        standbyFault = NONE;
        limitBytes = Long.MAX_VALUE;
        if (failure.get() instanceof IOException e) {
            throw e;
        } else if (failure.get() != null) {
            throw new AssertionError(failure.get());
        }
        return Objects.requireNonNull(outcome.get());
    }

    private OutputStream limited(OutputStream link) {
        return new FilterOutputStream(link) {
            @Override
            public void write(byte[] bytes, int offset, int length) throws IOException {
                out.write(bytes, offset, (int) Math.min(length, limitBytes - sentBytes));
                sentBytes += length;
                if (sentBytes > limitBytes) {
                    throw new IOException("connection lost");
                }
            }
        };
    }

    String listSource() throws IOException {
        return list(roots);
    }

    /** Returns the empty string if there is no complete copy. */
    String listCopy() throws IOException {
        return list(standby().complete().map(StandbyCopy.Contents::trees).orElseGet(TreeMap::new));
    }

    /** A quicker {@link TestTrees#LISTING}, without extended attributes. */
    private static String list(SortedMap<String, Path> trees) throws IOException {
        StringBuilder listing = new StringBuilder();
        for (Map.Entry<String, Path> tree : trees.entrySet()) {
            Map<Object, Path> firstNames = new HashMap<>();
            try (Stream<Path> paths = Files.walk(tree.getValue())) {
                for (Path path : paths.sorted().toList()) {
                    Path name = tree.getValue().relativize(path);
                    var status = new TreeMap<>(Files.readAttributes(
                            path, "unix:mode,uid,gid,lastModifiedTime,ino", LinkOption.NOFOLLOW_LINKS));
                    status.put("ino", firstNames.computeIfAbsent(status.get("ino"), _ -> name));
                    if (Files.isRegularFile(path, LinkOption.NOFOLLOW_LINKS)) {
                        CRC32C content = new CRC32C();
                        content.update(Files.readAllBytes(path));
                        status.put("content", content.getValue());
                    }
                    listing.append(tree.getKey() + "/" + name + " " + status + "\n");
                }
            }
        }
        return listing.toString();
    }

    /** Runs a pass, and checks that the copy then equals the source. */
    CopyRefresher.Outcome refresh() throws Exception {
        CopyRefresher.Outcome outcome = pass();
        assertThat(listCopy()).isEqualTo(listSource());
        return outcome;
    }

    private interface Work {
        void run(InputStream in, OutputStream out) throws IOException;
    }

    /** The points of a pass are those at which it can be cancelled: each change, entry, block and channel operation. */
    private static final class Side extends Thread {
        private final Fault fault;
        private int point;
        private boolean inFault;

        Side(Fault fault, Pipe from, Pipe to, AtomicReference<Throwable> failure, Work work) {
            super(() -> {
                try (InputStream in = Channels.newInputStream(from.source());
                        OutputStream out = Channels.newOutputStream(to.sink())) {
                    try {
                        work.run(in, out);
                    } catch (IOException e) {
                        failure.compareAndSet(null, e);
                    }
                } catch (IOException e) {
                    throw new UncheckedIOException(e);
                }
            });
            setUncaughtExceptionHandler((_, e) -> failure.set(e));
            this.fault = fault;
        }

        @Override
        public boolean isInterrupted() {
            if (!inFault && equals(currentThread()) && !super.isInterrupted()) {
                inFault = true;
                try {
                    if (fault.at(++point)) {
                        interrupt();
                    }
                } catch (Exception e) {
                    throw new AssertionError(e);
                } finally {
                    inFault = false;
                }
            }
            return super.isInterrupted();
        }
    }
}
