package io.skep.task;

import io.skep.agent.exec.TaskLogSink;
import io.skep.common.EngineException;
import io.skep.common.Times;
import io.skep.common.container.OutputStreamKind;
import io.skep.engine.container.Container;
import io.skep.engine.log.LogLine;
import io.skep.engine.log.LogOptions;
import io.skep.task.container.ContainerStates;
import io.skep.wire.LogAttr;
import io.skep.wire.LogContext;
import io.skep.wire.LogMessage;
import io.skep.wire.LogStream;
import io.skep.wire.LogSubscriptionOptions;
import io.skep.wire.Task;
import java.io.IOException;
import java.time.Instant;
import java.util.List;
import java.util.concurrent.ExecutionException;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Streams one task's log to a subscriber, on a virtual thread that blocks while the sink is busy. */
final class TaskLogStreamer {
    private static final Logger LOG = LoggerFactory.getLogger(TaskLogStreamer.class);

    private final EngineExecutor executor;
    private final Task task;
    private final LogSubscriptionOptions options;
    private final TaskLogSink sink;

    TaskLogStreamer(EngineExecutor executor, Task task, LogSubscriptionOptions options, TaskLogSink sink) {
        this.executor = executor;
        this.task = task;
        this.options = options;
        this.sink = sink;
    }

    /** Starts streaming, and returns the action that stops it. */
    Runnable start() {
        return Thread.ofVirtual().name("task-log-" + task.getId()).start(this::run)::interrupt;
    }

    private void run() {
        try {
            Container container = executor.find(task.getId());
            boolean isNew = options.getFollow() && !ContainerStates.hasStarted(container);
            if (isNew) {
                container = executor.awaitStart(task.getId());
            }
            if (container != null) {
                container.log().read(logOptions(isNew ? 0 : options.getTail()), this::forward);
            }
        } catch (InterruptedException e) {
            // The subscription was cancelled.
        } catch (IOException | UnsupportedOperationException | EngineException e) {
            LOG.info("failed to read task log: task.id={}: {}", task.getId(), e.getMessage());
        } finally {
            sink.onEnd();
        }
    }

    private LogOptions logOptions(long tail) {
        List<LogStream> streams = options.getStreamsList();
        Instant since = options.hasSince()
                ? Instant.ofEpochSecond(
                        options.getSince().getSeconds(), options.getSince().getNanos())
                : null;
        return new LogOptions(
                streams.isEmpty() || streams.contains(LogStream.LOG_STREAM_STDOUT),
                streams.isEmpty() || streams.contains(LogStream.LOG_STREAM_STDERR),
                options.getFollow(),
                // The protocol encodes "the last N lines" as -N-1, so -1 means no lines.
                tail < 0 ? -tail - 1 : -1,
                since,
                null);
    }

    private boolean forward(List<LogLine> lines) throws InterruptedException {
        for (LogLine line : lines) {
            if (!forward(line)) {
                return false;
            }
        }
        return true;
    }

    private boolean forward(LogLine line) throws InterruptedException {
        try {
            return sink.write(LogMessage.newBuilder()
                            .setContext(LogContext.newBuilder()
                                    .setServiceId(task.getServiceId())
                                    .setNodeId(task.getNodeId())
                                    .setTaskId(task.getId()))
                            .setTimestamp(Times.of(line.time()))
                            .setStream(
                                    line.stream() == OutputStreamKind.STDERR
                                            ? LogStream.LOG_STREAM_STDERR
                                            : LogStream.LOG_STREAM_STDOUT)
                            .setData(line.text())
                            .addAllAttrs(line.attributes().entrySet().stream()
                                    .map(each -> LogAttr.newBuilder()
                                            .setKey(each.getKey())
                                            .setValue(each.getValue())
                                            .build())
                                    .toList())
                            .build())
                    .toCompletableFuture()
                    .get();
        } catch (ExecutionException e) {
            return false;
        }
    }
}
