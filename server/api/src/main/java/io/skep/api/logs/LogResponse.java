package io.skep.api.logs;

import io.skep.api.http.JsonOut;
import io.skep.apitypes.log.LogSearchEntry;
import io.skep.common.Times;
import io.skep.engine.log.LogFilter;
import io.skep.engine.record.LogSeries;
import io.skep.wire.Node;
import java.io.IOException;
import java.io.OutputStream;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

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
        if (LogFilter.isRequestLog(series)) {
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
        write(LogSearchEntry.ofSources(List.copyOf(names)));
    }

    synchronized void line(FoundLine line) throws IOException {
        write(new LogSearchEntry(
                null,
                Times.formatFixedWidth(line.time()),
                sourceName(line.series(), line.node()),
                serviceName(line.series()),
                line.taskId(),
                nodeName(line.node()),
                line.stderr() ? "stderr" : "stdout",
                line.text().toStringUtf8(),
                "",
                false,
                false));
    }

    private static String serviceName(LogSeries series) {
        return series.getServiceName()
                .substring(
                        series.getProject().isEmpty()
                                ? 0
                                : series.getServiceName().lastIndexOf(':') + 1);
    }

    synchronized void warning(String text) throws IOException {
        write(LogSearchEntry.ofWarning(text));
    }

    synchronized void write(LogSearchEntry entry) throws IOException {
        out.write(JsonOut.of(entry));
        out.write('\n');
    }

    synchronized void flush() throws IOException {
        out.flush();
    }
}
