package io.skep.builder.buildkit.progress;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.grpc.stub.StreamObserver;
import io.skep.builder.plan.RemoteUrl;
import io.skep.buildkit.control.StatusResponse;
import io.skep.buildkit.control.Vertex;
import io.skep.buildkit.control.VertexLog;
import java.io.ByteArrayOutputStream;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.HashMap;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * A build's progress as lines for a stored log, and so without the output of steps that mount a secret. It never blocks
 * the build: beyond {@value #LINES_MAX} unread lines, the oldest are dropped. Thread-safe.
 */
public final class PlainProgress implements StreamObserver<StatusResponse> {
    private static final int LINES_MAX = 1000;
    private static final int LINE_BYTES_MAX = 4096;

    private record Step(int number, ByteArrayOutputStream line) {}

    private final StatusFeed feed;
    private final Map<String, Step> steps = new HashMap<>();
    private final Deque<String> lines = new ArrayDeque<>();
    private boolean ended;

    public PlainProgress(StatusFeed feed) {
        this.feed = feed;
    }

    /** Waits for the next line. Returns null once the build has ended. */
    public synchronized @Nullable String nextLine() throws InterruptedException {
        while (lines.isEmpty() && !ended) {
            wait();
        }
        return lines.poll();
    }

    @Override
    public synchronized void onNext(StatusResponse status) {
        status.getVertexesList().forEach(this::update);
        for (VertexLog log : status.getLogsList()) {
            Step step = steps.get(log.getVertex());
            if (step != null && !feed.isWithheld(log.getVertex())) {
                for (byte each : log.getMsg().toByteArray()) {
                    if (each == '\n' || each == '\r') {
                        flush(step);
                    } else if (step.line().size() < LINE_BYTES_MAX) {
                        step.line().write(each);
                    }
                }
            }
        }
    }

    private void update(Vertex vertex) {
        Step step = steps.get(vertex.getDigest());
        if (step == null) {
            step = new Step(steps.size() + 1, new ByteArrayOutputStream());
            steps.put(vertex.getDigest(), step);
            add(step, vertex.getName());
            if (feed.isWithheld(vertex.getDigest())) {
                add(step, "[the output of a step with secrets is not kept]");
            }
        }
        if (vertex.hasCompleted()) {
            flush(step);
        }
        if (vertex.getCached()) {
            add(step, "CACHED");
        }
    }

    private void flush(Step step) {
        if (step.line().size() > 0) {
            add(step, step.line().toString(UTF_8));
            step.line().reset();
        }
    }

    private void add(Step step, String text) {
        if (lines.size() == LINES_MAX) {
            lines.remove();
        }
        lines.add("#" + step.number() + " " + RemoteUrl.redactCredentials(text));
        notifyAll();
    }

    @Override
    public void onError(Throwable failure) {
        onCompleted();
    }

    @Override
    public synchronized void onCompleted() {
        ended = true;
        notifyAll();
    }
}
