package io.skep.api.swarm;

import com.google.protobuf.Timestamp;
import io.skep.api.http.Call;
import io.skep.api.http.Reply;
import io.skep.api.http.Router;
import io.skep.api.http.StreamFrames;
import io.skep.api.http.TimeParameters;
import io.skep.apitypes.ApiException;
import io.skep.common.Times;
import io.skep.manager.ClusterAccess;
import io.skep.operations.ClusterProvider;
import io.skep.operations.ObjectLookup;
import io.skep.store.ClusterState;
import io.skep.store.Kind;
import io.skep.wire.LogAttr;
import io.skep.wire.LogContext;
import io.skep.wire.LogMessage;
import io.skep.wire.LogSelector;
import io.skep.wire.LogStream;
import io.skep.wire.LogSubscriptionOptions;
import io.skep.wire.Service;
import io.skep.wire.SubscribeLogsMessage;
import io.skep.wire.Task;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Streams service and task logs, collected from the nodes.
 *
 * <p>Up to {@value #BATCHES_MAX} batches are queued for a slow client; after that the source blocks.
 */
public final class ServiceLogEndpoints {
    private static final Logger LOG = LoggerFactory.getLogger(ServiceLogEndpoints.class);
    private static final int BATCHES_MAX = 64;

    private final ClusterProvider clusterProvider;

    public ServiceLogEndpoints(ClusterProvider clusterProvider) {
        this.clusterProvider = clusterProvider;
    }

    public void addTo(Router router) {
        router.add("GET", "/services/{id}/logs", this::serviceLogs);
        router.add("GET", "/tasks/{id}/logs", this::taskLogs);
    }

    private Reply serviceLogs(Call call) {
        LogSubscriptionOptions options = options(call);
        ClusterAccess cluster = clusterProvider.cluster();
        ClusterState state = cluster.read();
        Service service = ObjectLookup.find(state, Kind.SERVICE, call.path("id"));
        boolean tty = service.getSpec().getTask().getContainer().getTty();
        LogSelector selector =
                LogSelector.newBuilder().addServiceIds(service.getId()).build();
        return logs(call, cluster, selector, options, tty);
    }

    private Reply taskLogs(Call call) {
        ClusterAccess cluster = clusterProvider.cluster();
        return taskLogs(call, cluster, ObjectLookup.find(cluster.read(), Kind.TASK, call.path("id")));
    }

    public static Reply taskLogs(Call call, ClusterAccess cluster, Task task) {
        LogSelector selector = LogSelector.newBuilder().addTaskIds(task.getId()).build();
        return logs(
                call,
                cluster,
                selector,
                options(call),
                task.getSpec().getContainer().getTty());
    }

    private static LogSubscriptionOptions options(Call call) {
        boolean stdout = call.flag("stdout");
        boolean stderr = call.flag("stderr");
        if (!stdout && !stderr) {
            throw new ApiException(400, "Bad parameters: you must choose at least one stream");
        }
        LogSubscriptionOptions.Builder options = LogSubscriptionOptions.newBuilder()
                .setFollow(call.flag("follow"))
                .setTail(tail(call.query("tail")));
        if (stdout) {
            options.addStreams(LogStream.LOG_STREAM_STDOUT);
        }
        if (stderr) {
            options.addStreams(LogStream.LOG_STREAM_STDERR);
        }
        String since = call.query("since");
        if (!since.isEmpty() && !since.equals("0")) {
            options.setSince(TimeParameters.parse("since", since));
        }
        return options.build();
    }

    /** Encodes the tail option for nodes: 0 for all lines, otherwise -(lines + 1). */
    private static long tail(String text) {
        if (text.isEmpty() || text.equals("all")) {
            return 0;
        }
        try {
            long lines = Long.parseLong(text);
            if (lines < 0) {
                throw new ApiException(400, "error parsing tail value: negative tail values not supported");
            }
            return -lines - 1;
        } catch (NumberFormatException e) {
            throw new ApiException(400, "error parsing tail value: \"" + text + "\" is neither a number nor \"all\"");
        }
    }

    private static Reply logs(
            Call call, ClusterAccess cluster, LogSelector selector, LogSubscriptionOptions options, boolean tty) {
        boolean details = call.flag("details");
        boolean timestamps = call.flag("timestamps");
        return new Reply.Streamed(200, StreamFrames.contentType(call, tty), out -> {
            BlockingQueue<Batch> queue = new LinkedBlockingQueue<>(BATCHES_MAX);
            Reader reader = new Reader(queue);
            AutoCloseable subscription = cluster.subscribeLogs(selector, options, reader::lines, reader::end);
            try {
                out.onEnd(reader::stop);
                while (true) {
                    switch (queue.take()) {
                        case Lines lines -> out.write(text(lines.message(), tty, timestamps, details));
                        case End end -> {
                            if (!end.warning().isEmpty()) {
                                out.write(framed(
                                        StreamFrames.SYSTEM_ERROR,
                                        tty,
                                        "Error grabbing logs: " + end.warning() + "\n"));
                            }
                            return;
                        }
                    }
                }
            } finally {
                reader.stop();
                close(subscription);
            }
        });
    }

    private static void close(AutoCloseable subscription) {
        try {
            subscription.close();
        } catch (Exception e) {
            LOG.warn("api: failed to close log subscription", e);
        }
    }

    private static byte[] framed(int stream, boolean tty, String text) {
        byte[] bytes = text.getBytes(StandardCharsets.UTF_8);
        return StreamFrames.framed(stream, tty, bytes, bytes.length);
    }

    private static byte[] text(SubscribeLogsMessage batch, boolean tty, boolean timestamps, boolean details)
            throws IOException {
        ByteArrayOutputStream out = new ByteArrayOutputStream();
        for (LogMessage message : batch.getMessagesList()) {
            ByteArrayOutputStream line = new ByteArrayOutputStream();
            if (timestamps) {
                line.writeBytes((timestamp(message.getTimestamp()) + " ").getBytes(StandardCharsets.UTF_8));
            }
            if (details) {
                line.writeBytes((details(message) + " ").getBytes(StandardCharsets.UTF_8));
            }
            message.getData().writeTo(line);
            int stream = message.getStream() == LogStream.LOG_STREAM_STDERR ? StreamFrames.STDERR : StreamFrames.STDOUT;
            StreamFrames.header(out, stream, tty, line.size());
            out.writeBytes(line.toByteArray());
        }
        return out.toByteArray();
    }

    private static String timestamp(Timestamp time) {
        return Times.formatFixedWidth(Times.of(time));
    }

    private static String details(LogMessage message) {
        Map<String, String> details = new TreeMap<>();
        for (LogAttr attribute : message.getAttrsList()) {
            details.put(attribute.getKey(), attribute.getValue());
        }
        LogContext context = message.getContext();
        details.put("com.docker.swarm.node.id", context.getNodeId());
        details.put("com.docker.swarm.service.id", context.getServiceId());
        details.put("com.docker.swarm.task.id", context.getTaskId());
        return StreamFrames.details(details);
    }

    private sealed interface Batch {}

    private record Lines(SubscribeLogsMessage message) implements Batch {}

    private record End(String warning) implements Batch {}

    /** Queues log batches from the subscription. After it is stopped, it drops them and never blocks. */
    private static final class Reader {
        private final BlockingQueue<Batch> queue;
        private volatile boolean stopped;

        Reader(BlockingQueue<Batch> queue) {
            this.queue = queue;
        }

        void lines(SubscribeLogsMessage message) {
            put(new Lines(message));
        }

        void end(String warning) {
            put(new End(warning));
        }

        private void put(Batch batch) {
            try {
                if (!stopped) {
                    queue.put(batch);
                }
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
            }
        }

        /** Stops the queue, and wakes both a blocked producer and a blocked consumer. */
        void stop() {
            stopped = true;
            queue.clear();
            if (!queue.offer(new End(""))) {
                LOG.debug("api: log lines arrived while the stream was closing");
            }
        }
    }
}
