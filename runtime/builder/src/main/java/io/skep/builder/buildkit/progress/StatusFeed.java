package io.skep.builder.buildkit.progress;

import com.google.protobuf.ByteString;
import com.google.protobuf.Timestamp;
import io.grpc.stub.StreamObserver;
import io.skep.builder.BuildProgress;
import io.skep.builder.dockerfile.LintRule;
import io.skep.builder.dockerfile.LintWarnings;
import io.skep.builder.plan.BuildStep;
import io.skep.buildkit.control.StatusResponse;
import io.skep.buildkit.control.Vertex;
import io.skep.buildkit.control.VertexLog;
import io.skep.buildkit.control.VertexStatus;
import io.skep.buildkit.control.VertexWarning;
import io.skep.common.Digests;
import java.nio.charset.StandardCharsets;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * Streams the progress of a build to clients: its steps and their output.
 *
 * <p>Late subscribers first receive the {@link ProgressLog}. The output of each step is limited to
 * {@value #LOG_BYTES_MAX} bytes.
 */
public final class StatusFeed implements BuildProgress {
    private static final int LOG_BYTES_MAX = 2 << 20;

    /** Only the titles of remote steps are known, and the mount type may be a variable. */
    private static final Pattern MOUNTS_SECRET = Pattern.compile("(?i)type=\\W*(secret|\\$)");

    private static final String CLIPPED = "\n[output clipped, log limit 2MiB reached]\n";

    private final ProgressLog log = new ProgressLog();
    private final List<StreamObserver<StatusResponse>> observers = new ArrayList<>();
    private final Map<String, Vertex> vertexes = new HashMap<>();
    private final Map<String, Integer> logBytes = new HashMap<>();

    /** Distinguishes steps with the same title when a client shows several builds together. */
    private final String build = UUID.randomUUID().toString();

    private boolean ended;

    /** An operation that is shown as progress but is not a Dockerfile step. */
    @FunctionalInterface
    public interface Work<T> {
        T call() throws Exception;
    }

    /** Sends all past and future progress to an observer. */
    public synchronized void subscribe(StreamObserver<StatusResponse> observer) {
        log.all().forEach(observer::onNext);
        if (ended) {
            observer.onCompleted();
        } else {
            observers.add(observer);
        }
    }

    public synchronized void unsubscribe(StreamObserver<StatusResponse> observer) {
        observers.remove(observer);
    }

    public synchronized void end() {
        if (!ended) {
            ended = true;
            observers.forEach(StreamObserver::onCompleted);
            observers.clear();
        }
    }

    private synchronized void withholdLogs(String vertex) {
        log.withholdLogs(vertex);
    }

    synchronized boolean isWithheld(String vertex) {
        return log.isWithheld(vertex);
    }

    /** Returns the progress that may be persisted. */
    public synchronized List<StatusResponse> withoutSecrets() {
        return log.withoutSecrets();
    }

    /** Attaches a warning to the vertex with the given title. */
    public void warn(String title, LintWarnings.Warning warning) {
        LintRule rule = warning.rule();
        publish(StatusResponse.newBuilder()
                .addWarnings(VertexWarning.newBuilder()
                        .setVertex(digest(title))
                        .setLevel(1)
                        .setSummary(rule.title() + ": " + warning.detail() + " (line "
                                + warning.lines().first() + ")")
                        .addDetail(rule.description())
                        .setUrl(rule.url()))
                .build());
    }

    /** Reports a completed status line under the vertex with the given title. A byte count of 0 is not shown. */
    public void reportStatus(String title, String part, long bytes) {
        Timestamp now = now();
        publish(StatusResponse.newBuilder()
                .addStatuses(VertexStatus.newBuilder()
                        .setVertex(digest(title))
                        .setId(part)
                        .setCurrent(bytes)
                        .setTimestamp(now)
                        .setStarted(now)
                        .setCompleted(now))
                .build());
    }

    private synchronized void publish(StatusResponse response) {
        log.add(response);
        observers.forEach(observer -> observer.onNext(response));
    }

    /**
     * Forwards the progress of a remote build for one platform.
     *
     * @param node the node name, which keeps steps apart if another node repeats them
     */
    public void forward(StatusResponse there, String platform, String node) {
        StatusResponse.Builder here = StatusResponse.newBuilder();
        String prefix = platform + ' ' + node + ' ';
        for (Vertex each : there.getVertexesList()) {
            String name = each.getName();
            if (MOUNTS_SECRET.matcher(name).find()) {
                withholdLogs(digest(prefix + each.getDigest()));
            }
            here.addVertexes(each.toBuilder()
                    .setDigest(digest(prefix + each.getDigest()))
                    .setName(name.startsWith("[") ? "[" + platform + " " + name.substring(1) : platform + " " + name));
        }
        for (VertexLog each : there.getLogsList()) {
            here.addLogs(each.toBuilder().setVertex(digest(prefix + each.getVertex())));
        }
        publish(here.build());
    }

    /** Returns the vertex digest that identifies a step in progress messages. */
    private String digest(BuildStep step) {
        return digest(step.label().title() + step.label().lines());
    }

    private String digest(String title) {
        return Digests.of((build + title).getBytes(StandardCharsets.UTF_8));
    }

    private static Timestamp now() {
        Instant now = Instant.now();
        return Timestamp.newBuilder()
                .setSeconds(now.getEpochSecond())
                .setNanos(now.getNano())
                .build();
    }

    /** Runs an operation, and reports it as a progress vertex with the given title. */
    public <T> T runAsVertex(String title, Work<T> work) throws Exception {
        String digest = digest(title);
        begin(digest, title);
        String failure = "";
        try {
            return work.call();
        } catch (InterruptedException e) {
            failure = "context canceled";
            throw e;
        } catch (Exception e) {
            failure = String.valueOf(e.getMessage());
            throw e;
        } finally {
            end(digest, false, failure);
        }
    }

    private void begin(String digest, String title) {
        Vertex vertex = Vertex.newBuilder()
                .setDigest(digest)
                .setName(title)
                .setStarted(now())
                .build();
        synchronized (this) {
            vertexes.put(digest, vertex);
        }
        publish(StatusResponse.newBuilder().addVertexes(vertex).build());
    }

    private void end(String digest, boolean cached, String failure) {
        Vertex begun;
        synchronized (this) {
            begun = vertexes.getOrDefault(digest, Vertex.getDefaultInstance());
        }
        publish(StatusResponse.newBuilder()
                .addVertexes(
                        begun.toBuilder().setCompleted(now()).setCached(cached).setError(failure))
                .build());
    }

    @Override
    public void started(BuildStep step) {
        if (step instanceof BuildStep.Run run && !run.secrets().isEmpty()) {
            withholdLogs(digest(step));
        }
        begin(digest(step), step.label().title());
    }

    @Override
    public void output(BuildStep step, boolean error, byte[] bytes, int length) {
        String digest = digest(step);
        ByteString text;
        synchronized (this) {
            int before = logBytes.merge(digest, length, Integer::sum) - length;
            if (before > LOG_BYTES_MAX) {
                logBytes.put(digest, before);
                return;
            }
            text = before + length > LOG_BYTES_MAX
                    ? ByteString.copyFromUtf8(CLIPPED)
                    : ByteString.copyFrom(bytes, 0, length);
        }
        publish(StatusResponse.newBuilder()
                .addLogs(VertexLog.newBuilder()
                        .setVertex(digest)
                        .setTimestamp(now())
                        .setStream(error ? 2 : 1)
                        .setMsg(text))
                .build());
    }

    @Override
    public void completed(BuildStep step, boolean cached, @Nullable String failure) {
        end(digest(step), cached, failure == null ? "" : failure);
    }
}
