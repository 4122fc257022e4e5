package io.skep.engine.container;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.skep.linux.LinuxException;
import io.skep.linux.LinuxFiles;
import java.io.ByteArrayOutputStream;
import java.io.FileInputStream;
import java.io.FileOutputStream;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** FIFO handling, with real files opened by Java at the other end. */
@Timeout(60)
final class PipesTest {
    private static final byte[] LARGE = new byte[3 << 20];

    static {
        for (int i = 0; i < LARGE.length; i++) {
            LARGE[i] = (byte) (i * 31 + (i >> 11));
        }
    }

    @TempDir
    Path directory;

    private ExecutorService executor;
    private Pipes pipes;

    @BeforeEach
    void start() throws IOException {
        executor = Executors.newVirtualThreadPerTaskExecutor();
        pipes = new Pipes(executor);
    }

    @AfterEach
    void stop() {
        pipes.close();
        executor.close();
    }

    private static final class CollectingSink implements Pipes.Sink {
        final ByteArrayOutputStream bytes = new ByteArrayOutputStream();
        final CompletableFuture<byte[]> all = new CompletableFuture<>();

        @Override
        public void accept(byte[] taken, int length) {
            bytes.write(taken, 0, length);
        }

        @Override
        public void end() {
            all.complete(bytes.toByteArray());
        }
    }

    private Path pipe(String name) throws IOException {
        Path pipe = directory.resolve(name);
        LinuxFiles.makeFifo(pipe);
        return pipe;
    }

    @Test
    void readsInOrderUntilEof() throws Exception {
        Path pipe = pipe("out");
        CollectingSink gathered = new CollectingSink();
        pipes.read(pipe, gathered);
        try (FileOutputStream out = new FileOutputStream(pipe.toFile())) {
            out.write(LARGE);
        }
        assertThat(gathered.all.get(30, TimeUnit.SECONDS)).isEqualTo(LARGE);
    }

    @Test
    void aShutdownWaitsForTheChunkInFlightAndLeavesTheRest() throws Exception {
        Path pipe = pipe("out");
        Thread stopper = Thread.ofPlatform().unstarted(pipes::stopReading);
        CompletableFuture<Boolean> awaited = new CompletableFuture<>();
        try (RandomAccessFile shim = new RandomAccessFile(pipe.toFile(), "rw")) {
            pipes.read(pipe, new Pipes.Sink() {
                @Override
                public void accept(byte[] bytes, int length) throws IOException {
                    stopper.start();
                    while (stopper.isAlive() && stopper.getState() != Thread.State.TIMED_WAITING) {
                        Thread.onSpinWait();
                    }
                    shim.write('2');
                    awaited.complete(stopper.isAlive());
                }

                @Override
                public void end() {}
            });
            shim.write('1');

            assertThat(awaited.get()).isTrue();
            stopper.join();
            shim.write('3');
            assertThat((char) shim.read()).isEqualTo('2');
        }
    }

    @Test
    void slowSinkBlocksOnlyItsOwnPipe() throws Exception {
        CountDownLatch release = new CountDownLatch(1);
        Path slow = pipe("slow");
        CollectingSink held = new CollectingSink();
        CompletableFuture<byte[]> heldAll = held.all;
        pipes.read(slow, new Pipes.Sink() {
            @Override
            public void accept(byte[] bytes, int length) throws InterruptedException {
                release.await();
                held.accept(bytes, length);
            }

            @Override
            public void end() {
                held.end();
            }
        });
        Thread writer = Thread.ofVirtual().start(() -> {
            try (FileOutputStream out = new FileOutputStream(slow.toFile())) {
                out.write(LARGE);
            } catch (IOException e) {
                heldAll.completeExceptionally(e);
            }
        });
        List<CollectingSink> quick = new ArrayList<>();
        for (int i = 0; i < 50; i++) {
            Path pipe = pipe("quick" + i);
            CollectingSink gathered = new CollectingSink();
            quick.add(gathered);
            pipes.read(pipe, gathered);
            try (FileOutputStream out = new FileOutputStream(pipe.toFile())) {
                out.write(("line " + i).getBytes(StandardCharsets.UTF_8));
            }
        }
        for (int i = 0; i < quick.size(); i++) {
            assertThat(new String(quick.get(i).all.get(30, TimeUnit.SECONDS), StandardCharsets.UTF_8))
                    .isEqualTo("line " + i);
        }
        assertThat(heldAll).isNotDone();
        release.countDown();
        assertThat(heldAll.get(30, TimeUnit.SECONDS)).isEqualTo(LARGE);
        writer.join();
    }

    @Test
    void newReaderResumesOpenPipe() throws Exception {
        Path pipe = pipe("kept");
        CollectingSink first = new CollectingSink();
        Pipes.PipeReader reading = pipes.read(pipe, first);
        try (FileOutputStream out = new FileOutputStream(pipe.toFile());
                FileInputStream keeper = new FileInputStream(pipe.toFile())) {
            reading.close();
            assertThat(first.all.join()).isEmpty();
            byte[] meanwhile = Arrays.copyOf(LARGE, 256 << 10);
            out.write(meanwhile);
            assertThat(keeper.available()).isPositive();
            CollectingSink second = new CollectingSink();
            pipes.read(pipe, second);
            out.close();
            assertThat(second.all.get(30, TimeUnit.SECONDS)).isEqualTo(meanwhile);
        }
    }

    @Test
    void closeDeliversOutputThatABusyExecutorHasNotRead() throws Exception {
        Path pipe = pipe("late");
        CollectingSink gathered = new CollectingSink();
        byte[] written = Arrays.copyOf(LARGE, 256 << 10);
        try (Pipes starved = new Pipes(_ -> {});
                Pipes.PipeReader reading = starved.read(pipe, gathered);
                FileOutputStream out = new FileOutputStream(pipe.toFile())) {
            out.write(written);
            reading.close();
            assertThat(gathered.all.join()).hasSameSizeAs(written).isEqualTo(written);
        }
    }

    @Test
    void failingSinkClosesPipe() throws Exception {
        Path pipe = pipe("failing");
        CompletableFuture<Void> ended = new CompletableFuture<>();
        pipes.read(pipe, new Pipes.Sink() {
            @Override
            public void accept(byte[] bytes, int length) throws IOException {
                throw new IOException("the disk is full");
            }

            @Override
            public void end() {
                ended.complete(null);
            }
        });
        try (FileOutputStream out = new FileOutputStream(pipe.toFile())) {
            out.write(1);
            ended.get(30, TimeUnit.SECONDS);
        }
    }

    @Test
    void writeBlocksWhilePipeIsFull() throws Exception {
        Path pipe = pipe("in");
        CompletableFuture<byte[]> read = new CompletableFuture<>();
        CountDownLatch open = new CountDownLatch(1);
        Thread reader = Thread.ofPlatform().start(() -> {
            try (FileInputStream in = new FileInputStream(pipe.toFile())) {
                open.countDown();
                read.complete(in.readAllBytes());
            } catch (IOException e) {
                read.completeExceptionally(e);
            }
        });
        // The reader's open blocks until there is a writer, so open a temporary one.
        try (FileOutputStream first = new FileOutputStream(pipe.toFile())) {
            open.await();
            try (Pipes.PipeWriter writing = pipes.write(pipe, Duration.ZERO)) {
                first.close();
                assertThat(writing.write(LARGE, 5, LARGE.length - 5)).isTrue();
            }
        }
        assertThat(read.get(30, TimeUnit.SECONDS)).isEqualTo(Arrays.copyOfRange(LARGE, 5, LARGE.length));
        reader.join();
    }

    @Test
    void writeStopsWhenEitherEndCloses() throws Exception {
        Path pipe = pipe("nobody");
        assertThatThrownBy(() -> pipes.write(pipe, Duration.ZERO)).isInstanceOf(LinuxException.class);

        CollectingSink gathered = new CollectingSink();
        Pipes.PipeReader reading = pipes.read(pipe, gathered);
        Pipes.PipeWriter writing = pipes.write(pipe, Duration.ZERO);
        reading.close();
        assertThat(writing.write(new byte[] {1}, 0, 1)).isFalse();
        writing.close();
        writing.close();
        assertThat(writing.write(new byte[] {1}, 0, 1)).isFalse();
    }
}
