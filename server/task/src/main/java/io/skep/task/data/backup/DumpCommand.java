package io.skep.task.data.backup;

import io.skep.backup.content.ContentCounter;
import io.skep.backup.content.DumpRun;
import io.skep.common.container.OutputStreamKind;
import io.skep.control.model.DumpFailure;
import io.skep.engine.container.Container;
import io.skep.engine.container.Exec;
import io.skep.engine.container.Execs;
import io.skep.engine.container.ProcessOutput;
import io.skep.engine.container.VolumeUsers;
import io.skep.engine.record.ExecConfig;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Instant;
import java.util.List;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.regex.Matcher;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/** Runs a service's dump command in one of its containers, and keeps the end of its standard error. */
public final class DumpCommand implements ProcessOutput.Listener {
    private static final int TIMEOUT_HOURS = 6;
    private static final int ERROR_CHARS_MAX = 300;

    private final StringBuilder errors = new StringBuilder();
    private final CountDownLatch ended = new CountDownLatch(1);

    private int failedStageCode;

    /**
     * A command that has succeeded.
     *
     * @param errors the end of its standard error
     */
    public record Done(String container, DumpRun run, String errors) {}

    private DumpCommand() {}

    /**
     * Runs a command with the container's shell and user.
     *
     * @throws IOException unless each of its commands exits with 0, as must the stages of a pipeline that writes a file
     */
    static Done run(Execs execs, Container container, String command) throws IOException, InterruptedException {
        Instant start = Instant.now();
        Exec exec = execs.create(
                container,
                ExecConfig.newBuilder()
                        .addAllCmd(List.of("/bin/sh", "-ec", DumpPipelines.watched(command)))
                        .setAttachStderr(true)
                        .build());
        DumpCommand output = new DumpCommand();
        var _ = exec.listen(output);
        String name = VolumeUsers.name(container.record());
        String subject = DumpFailure.subject(name);
        try {
            exec.start(0, 0);
            int code = exec.exit().get(TIMEOUT_HOURS, TimeUnit.HOURS);
            var _ = output.ended.await(1, TimeUnit.SECONDS);
            int failure = code != 0 ? code : output.failedStageCode();
            if (failure != 0) {
                throw new IOException(DumpFailure.exited(name, failure, output.errorText()));
            }
            return new Done(name, new DumpRun(command, start, Instant.now()), output.errorText());
        } catch (TimeoutException e) {
            throw new IOException(subject + " did not finish within " + TIMEOUT_HOURS + " hours", e);
        } catch (ExecutionException e) {
            throw new IOException(subject + " failed: " + e.getMessage(), e);
        } finally {
            if (exec.isRunning()) {
                Thread.ofVirtual().start(() -> end(exec));
            }
        }
    }

    /** Returns several commands as one, or null if there are none. */
    public static @Nullable DumpRun together(List<Done> done) {
        return done.isEmpty()
                ? null
                : new DumpRun(
                        done.stream().map(dump -> dump.run().commands()).collect(Collectors.joining("\n")),
                        done.getFirst().run().start(),
                        done.getLast().run().end());
    }

    /**
     * Fails if a command has complained and written an empty dump, because a script hides the exit codes of its
     * pipelines.
     */
    public static void requireContent(List<Done> done, Path data) throws IOException, InterruptedException {
        for (Done dump : done) {
            if (!dump.errors().isEmpty() && ContentCounter.wroteEmptyDump(data, dump.run())) {
                throw new IOException(
                        "the dump is empty, although " + DumpFailure.exited(dump.container(), 0, dump.errors()));
            }
        }
    }

    /** Terminates the command and its descendants, because the shell does not forward signals. */
    private static void end(Exec exec) {
        List<ProcessHandle> children = ProcessHandle.of(exec.inspect().getPid()).stream()
                .flatMap(ProcessHandle::descendants)
                .toList();
        exec.hangUp();
        children.forEach(ProcessHandle::destroy);
    }

    private synchronized int failedStageCode() {
        return failedStageCode;
    }

    private synchronized String errorText() {
        return errors.toString().strip().replaceAll("\\s+", " ");
    }

    @Override
    public synchronized void bytes(OutputStreamKind stream, byte[] bytes, int length) {
        if (stream == OutputStreamKind.STDERR) {
            errors.append(new String(bytes, 0, length, StandardCharsets.UTF_8));
            Matcher failure = DumpPipelines.FAILURE.matcher(errors.toString());
            if (failure.find()) {
                failedStageCode = Integer.parseInt(failure.group(1));
                errors.replace(0, errors.length(), failure.replaceAll(""));
            }
            errors.delete(0, Math.max(0, errors.length() - ERROR_CHARS_MAX));
        }
    }

    @Override
    public void end() {
        ended.countDown();
    }
}
