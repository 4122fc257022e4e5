package io.skep.builder.buildkit.progress;

import com.google.protobuf.ByteString;
import io.skep.builder.plan.RemoteUrl;
import io.skep.buildkit.control.StatusResponse;
import io.skep.buildkit.control.VertexLog;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;

/**
 * The progress messages of a build, retained for late subscribers and the build history. Only the last
 * {@value #OUTPUT_BYTES_MAX} bytes of step output are kept. Not thread-safe.
 */
public final class ProgressLog {
    private static final int OUTPUT_BYTES_MAX = 1 << 20;
    private static final ByteString WITHHELD =
            ByteString.copyFromUtf8("[the output of a step with secrets is not kept]\n");

    private final Map<Long, StatusResponse> responses = new LinkedHashMap<>();
    private final Deque<Long> outputs = new ArrayDeque<>();
    private final Set<String> withSecrets = new HashSet<>();
    private long count;
    private long outputBytes;

    public void add(StatusResponse response) {
        responses.put(++count, response);
        if (response.getLogsCount() > 0) {
            outputs.add(count);
            outputBytes += response.getSerializedSize();
        }
        while (outputBytes > OUTPUT_BYTES_MAX) {
            outputBytes -=
                    Objects.requireNonNull(responses.remove(outputs.remove())).getSerializedSize();
        }
    }

    /** Marks a step that receives secrets, which it could print in any form. */
    void withholdLogs(String vertex) {
        withSecrets.add(vertex);
    }

    boolean isWithheld(String vertex) {
        return withSecrets.contains(vertex);
    }

    List<StatusResponse> all() {
        return List.copyOf(responses.values());
    }

    /** Returns the messages that are safe to persist. */
    public List<StatusResponse> withoutSecrets() {
        Set<String> noted = new HashSet<>();
        List<StatusResponse> kept = new ArrayList<>();
        for (StatusResponse each : responses.values()) {
            StatusResponse.Builder clean = each.toBuilder().clearLogs().clearVertexes();
            each.getVertexesList()
                    .forEach(vertex -> clean.addVertexes(
                            vertex.toBuilder().setError(RemoteUrl.redactCredentials(vertex.getError()))));
            for (VertexLog log : each.getLogsList()) {
                if (!withSecrets.contains(log.getVertex())) {
                    clean.addLogs(log);
                } else if (noted.add(log.getVertex())) {
                    clean.addLogs(log.toBuilder().setMsg(WITHHELD));
                }
            }
            kept.add(clean.build());
        }
        return kept;
    }
}
