package io.skep.common;

import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;

/** Runs a small JVM with this JVM's class path, for code that would cost the daemon too much memory. */
public final class ChildJvm {
    private ChildJvm() {}

    /** Returns a builder for a child that shares this process's standard error, where the JVM's own messages go. */
    public static ProcessBuilder builder(String mainClass, int heapMegabytes, String... moreFlags) {
        List<String> command = new ArrayList<>(List.of(
                Path.of(System.getProperty("java.home"), "bin", "java").toString(),
                "-Xms8m",
                "-Xmx" + heapMegabytes + "m",
                "-XX:+UseSerialGC",
                "-XX:TieredStopAtLevel=1",
                "-XX:-UsePerfData",
                "-XX:+ExitOnOutOfMemoryError",
                "-XX:+DisplayVMOutputToStderr",
                "-Xlog:disable",
                "-Dio.netty.noUnsafe=true",
                "-Dio.netty.jfr.enabled=false",
                // The garbage collector then frees all buffers, however a connection ends.
                "-Dio.netty.allocator.type=unpooled",
                "-Dio.netty.noPreferDirect=true",
                "-Dio.netty.leakDetection.level=disabled",
                "--enable-native-access=ALL-UNNAMED",
                "--sun-misc-unsafe-memory-access=allow"));
        command.addAll(List.of(moreFlags));
        command.addAll(List.of("-cp", System.getProperty("java.class.path"), mainClass));
        return new ProcessBuilder(command).redirectError(ProcessBuilder.Redirect.INHERIT);
    }

    /**
     * Runs an exchange with a child on another thread, because reading from a pipe cannot be interrupted. After an
     * exception, the caller must {@link #kill} the child, which ends that thread.
     *
     * @throws IOException with the message of the exchange's failure
     */
    public static <T> T exchange(String threadName, Duration timeout, Callable<T> exchange)
            throws IOException, InterruptedException, TimeoutException {
        FutureTask<T> response = new FutureTask<>(exchange);
        Thread.ofPlatform().daemon().name(threadName).start(response);
        try {
            return response.get(timeout.toNanos(), TimeUnit.NANOSECONDS);
        } catch (ExecutionException e) {
            Throwable cause = Objects.requireNonNullElse(e.getCause(), e);
            throw new IOException(cause.getMessage(), cause);
        }
    }

    /** Kills a child and the processes that it started, and waits for its exit even if interrupted. */
    public static void kill(Process child) {
        child.descendants().forEach(ProcessHandle::destroyForcibly);
        child.destroyForcibly().onExit().join();
    }
}
