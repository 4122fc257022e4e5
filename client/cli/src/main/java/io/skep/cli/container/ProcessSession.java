package io.skep.cli.container;

import io.skep.cli.command.LocalTerminal;
import io.skep.common.Signals;
import io.skep.http.ApiClient;
import io.skep.http.ApiRequest;
import java.io.DataInputStream;
import java.io.FileDescriptor;
import java.io.FileInputStream;
import java.io.FileOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.OptionalInt;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.atomic.AtomicInteger;
import org.jspecify.annotations.Nullable;

/** Joins this process's streams, terminal and signals to a process in a container. */
final class ProcessSession implements AutoCloseable {
    private static final Map<String, Integer> SIGNALS = Map.of("HUP", 1, "INT", 2, "TERM", 15);
    private static final int SIGNALLED = 128;
    private static final int BROKEN_PIPE = SIGNALLED + 13;
    private static final int SIGNALS_BEFORE_KILL = 2;
    private static final Duration REQUEST_TIMEOUT = Duration.ofSeconds(10);
    private static final int BUFFER_BYTES = 64 << 10;
    private static final int STDOUT = 1;
    private static final int DAEMON_ERROR = 3;

    private final ApiClient api;
    private final String path;
    private final UpgradedConnection streams;
    private final @Nullable LocalTerminal terminal;
    private final List<Signals.Registration> handlers = new ArrayList<>();
    private final AtomicInteger signalCount = new AtomicInteger();
    private final CompletableFuture<OptionalInt> ended = new CompletableFuture<>();

    /** @param path of the container or the exec process in the API */
    ProcessSession(ApiClient api, String path, UpgradedConnection streams, @Nullable LocalTerminal terminal) {
        this.api = api;
        this.path = path;
        this.streams = streams;
        this.terminal = terminal;
    }

    /**
     * Starts to pass everything on.
     *
     * @return completes without a value at the end of the output, or with an exit code if this side gives up before
     */
    CompletableFuture<OptionalInt> start(boolean withInput) {
        SIGNALS.forEach((name, number) -> handlers.add(Signals.handle(name, () -> passSignal(name, number))));
        handlers.add(Signals.handle("USR1", () -> kill("USR1")));
        if (terminal != null) {
            terminal.makeRaw();
            handlers.add(Signals.handle("WINCH", this::resize));
        }
        if (withInput) {
            Thread.ofPlatform().name("stdin").daemon().start(this::copyInput);
        }
        Thread.ofPlatform().name("output").daemon().start(this::copyOutput);
        return ended;
    }

    /** Waits for a result, and throws the failure of the thread behind it. */
    static <T> T await(CompletableFuture<T> result) throws IOException, InterruptedException {
        try {
            return result.get();
        } catch (ExecutionException e) {
            if (e.getCause() instanceof IOException failure) {
                throw failure;
            }
            throw new IllegalStateException(e);
        }
    }

    /**
     * A container's first process ignores the signals that it has no handler for, so a user who insists gets SIGKILL.
     */
    private void passSignal(String name, int number) {
        boolean insists = signalCount.incrementAndGet() > SIGNALS_BEFORE_KILL;
        if (!kill(insists ? "KILL" : name) || insists || name.equals("HUP")) {
            ended.complete(OptionalInt.of(SIGNALLED + number));
        }
    }

    private boolean kill(String signal) {
        return post("/kill?signal=" + signal);
    }

    synchronized void resize() {
        if (terminal != null) {
            LocalTerminal.size().ifPresent(size -> post("/resize?h=" + size.rows() + "&w=" + size.columns()));
        }
    }

    /** Returns false if the process does not run, or cannot be reached. */
    private boolean post(String action) {
        try {
            var _ = api.download(ApiRequest.of("POST", path + action).withTimeout(REQUEST_TIMEOUT));
            return true;
        } catch (IOException _) {
            return false;
        }
    }

    private void copyInput() {
        try {
            streams.sendAll(new FileInputStream(FileDescriptor.in));
        } catch (IOException e) {
            // nohup leaves an input that cannot be read.
            if (String.valueOf(e.getMessage()).contains("Bad file descriptor")) {
                streams.endOutput();
            } else {
                ended.completeExceptionally(new IOException("failed to read standard input: " + e.getMessage(), e));
            }
        }
    }

    private void copyOutput() {
        // System.out would hide a full disk.
        OutputStream out = new FileOutputStream(FileDescriptor.out);
        try {
            if (terminal != null) {
                streams.input().transferTo(out);
            } else {
                copyFrames(new DataInputStream(streams.input()), out, new FileOutputStream(FileDescriptor.err));
            }
            ended.complete(OptionalInt.empty());
        } catch (IOException | RuntimeException e) {
            ended.completeExceptionally(new IOException(
                    "the command's output is incomplete: "
                            + Objects.requireNonNullElse(e.getMessage(), "lost the connection"),
                    e));
        }
    }

    /** A frame's header has the stream number, three unused bytes and the payload's length. */
    private void copyFrames(DataInputStream frames, OutputStream out, OutputStream err) throws IOException {
        byte[] buffer = new byte[BUFFER_BYTES];
        for (int stream = frames.read(); stream >= 0; stream = frames.read()) {
            frames.readFully(buffer, 0, 3);
            for (int left = frames.readInt(); left > 0; left -= buffer.length) {
                int count = Math.min(left, buffer.length);
                frames.readFully(buffer, 0, count);
                if (stream == DAEMON_ERROR) {
                    throw new IOException(new String(buffer, 0, count, StandardCharsets.UTF_8));
                }
                write(stream == STDOUT ? out : err, buffer, count);
            }
        }
    }

    private void write(OutputStream target, byte[] bytes, int count) throws IOException {
        try {
            target.write(bytes, 0, count);
        } catch (IOException e) {
            streams.close();
            kill("PIPE");
            if (String.valueOf(e.getMessage()).contains("Broken pipe")) {
                ended.complete(OptionalInt.of(BROKEN_PIPE));
            }
            throw e;
        }
    }

    @Override
    public void close() {
        streams.close();
        if (terminal != null) {
            terminal.restore();
        }
        handlers.forEach(Signals.Registration::close);
    }
}
