package io.skep.api.logs;

import io.skep.api.http.JsonOut;
import io.skep.common.Times;
import io.skep.engine.record.LogSeries;
import io.skep.wire.Node;
import java.io.IOException;
import java.io.OutputStream;
import java.util.Collection;
import java.util.HashMap;
import java.util.Map;
import java.util.function.Consumer;

/** Writes the lines and warnings of a search, one JSON object per line. Thread-safe. */
final class LogResponse {
    private final OutputStream out;
    private final LogAccess access;
    private final Map<String, String> nodeNames = new HashMap<>();

    LogResponse(OutputStream out, LogAccess access) {
        this.out = out;
        this.access = access;
    }

    /**
     * Returns the name under which a series is shown. A global service and the proxy have the node's name for a slot.
     */
    synchronized String sourceName(LogSeries series, Node node) {
        String nodeName = nodeName(node);
        if (series.getServiceId().isEmpty()) {
            return "proxy." + nodeName;
        }
        return series.getName().endsWith(node.getId()) && !nodeName.isEmpty()
                ? series.getServiceName() + "." + nodeName
                : series.getName();
    }

    private String nodeName(Node node) {
        return nodeNames.computeIfAbsent(node.getId(), _ -> access.nameOf(node));
    }

    synchronized void sources(Collection<String> names) throws IOException {
        write(json -> json.texts("Sources", names));
    }

    synchronized void line(FoundLine line) throws IOException {
        write(json -> {
            json.text("Time", Times.formatFixedWidth(line.time()));
            json.text("Source", sourceName(line.series(), line.node()));
            json.textOrOmit("Service", line.series().getServiceName());
            json.textOrOmit("TaskID", line.taskId());
            json.textOrOmit("Node", nodeName(line.node()));
            json.text("Stream", line.stderr() ? "stderr" : "stdout");
            json.text("Text", line.text().toStringUtf8());
        });
    }

    synchronized void warning(String text) throws IOException {
        write(json -> json.text("Warning", text));
    }

    synchronized void caughtUp() throws IOException {
        write(json -> json.flag("CaughtUp", true));
    }

    private void write(Consumer<JsonOut> fields) throws IOException {
        out.write(JsonOut.object(fields));
        out.write('\n');
    }

    synchronized void flush() throws IOException {
        out.flush();
    }
}
