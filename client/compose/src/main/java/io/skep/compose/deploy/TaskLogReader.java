package io.skep.compose.deploy;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.skep.common.json.JsonView;
import io.skep.http.ApiRequest;
import io.skep.http.EngineConnection;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;

/** Reads excerpts of task logs. The first error is usually at the start, and its consequences at the end. */
final class TaskLogReader {
    private static final Duration TIMEOUT = Duration.ofSeconds(15);
    private static final int EXCERPT_LINES = 20;
    private static final int READ_LINES_MAX = 1000;
    private static final int START_BYTES = 16 << 10;
    private static final int FRAME_HEADER_BYTES = 8;

    private final StackApi api;

    TaskLogReader(StackApi api) {
        this.api = api;
    }

    static boolean hasStarted(JsonView task) {
        return DeployedService.state(task).matches("starting|running|failed|complete|shutdown");
    }

    /** Returns the first and the last lines of a task's log, if it has started. */
    List<String> startAndEnd(String taskId) {
        try {
            JsonView task = taskId.isEmpty() ? JsonView.EMPTY : api.find("/tasks/" + taskId);
            if (!hasStarted(task)) {
                return List.of();
            }
            List<String> end = tail(task, "", TIMEOUT);
            return end.size() < READ_LINES_MAX ? excerpt(end) : join(start(task), end);
        } catch (IOException e) {
            return List.of("(failed to read the log: " + e.getMessage() + ")");
        }
    }

    /** @param query further parameters, each after an ampersand */
    List<String> tail(JsonView task, String query, Duration timeout) throws IOException {
        return lines(
                task,
                api.download(request(task, "&tail=" + READ_LINES_MAX + query).withTimeout(timeout)));
    }

    private List<String> start(JsonView task) throws IOException {
        try (EngineConnection connection = api.connect()) {
            return lines(
                    task, api.stream(connection, request(task, "")).bodyStream().readNBytes(START_BYTES));
        }
    }

    private static ApiRequest request(JsonView task, String query) {
        return ApiRequest.get("/tasks/" + task.text("ID") + "/logs?stdout=1&stderr=1" + query);
    }

    static List<String> excerpt(List<String> lines) {
        return lines.size() <= 2 * EXCERPT_LINES ? lines : join(lines, lines);
    }

    private static List<String> join(List<String> start, List<String> end) {
        List<String> lines = new ArrayList<>(start.subList(0, Math.min(start.size(), EXCERPT_LINES)));
        lines.add("[...]");
        lines.addAll(end.subList(end.size() - EXCERPT_LINES, end.size()));
        return lines;
    }

    private static List<String> lines(JsonView task, byte[] stream) {
        byte[] text = task.flag("Spec", "ContainerSpec", "TTY") ? stream : withoutFrames(stream);
        return new String(text, UTF_8).lines().toList();
    }

    private static byte[] withoutFrames(byte[] stream) {
        ByteArrayOutputStream text = new ByteArrayOutputStream();
        for (int at = 0; at + FRAME_HEADER_BYTES <= stream.length; ) {
            int length = Math.clamp(ByteBuffer.wrap(stream).getInt(at + 4), 0, stream.length - at - FRAME_HEADER_BYTES);
            text.write(stream, at + FRAME_HEADER_BYTES, length);
            at += FRAME_HEADER_BYTES + length;
        }
        return text.toByteArray();
    }
}
