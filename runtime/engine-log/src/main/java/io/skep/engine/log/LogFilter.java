package io.skep.engine.log;

import com.google.protobuf.ByteString;
import io.skep.common.Times;
import io.skep.common.label.StackLabels;
import io.skep.engine.record.LogQuery;
import io.skep.engine.record.LogSeries;
import io.skep.engine.record.TaskRun;
import java.time.Instant;
import java.util.List;
import java.util.Locale;

/** Selects the tasks and lines that a query asks for. */
public final class LogFilter {
    /** The name of the proxy's request log, which no stack or service can have. */
    public static final String REQUEST_LOG = "proxy:requests";

    /** The length of the IDs in listings. */
    private static final int ID_PREFIX_MIN = 12;

    private final LogQuery query;
    private final Instant since;
    private final Instant until;
    private final List<String> texts;

    public LogFilter(LogQuery query) {
        this.query = query;
        this.since = query.hasSince() ? Times.of(query.getSince()) : Instant.MIN;
        this.until = query.hasUntil() ? Times.of(query.getUntil()) : Instant.MAX;
        this.texts =
                query.getTextsList().stream().map(text -> fold(query, text)).toList();
    }

    private static String fold(LogQuery query, String text) {
        return query.getIgnoreCase() ? text.toLowerCase(Locale.ROOT) : text;
    }

    /** Returns the query's names that select a task, by its own name or ID, its service's, or its stack's name. */
    public List<String> matchedNames(LogSeries series, String taskId) {
        if (!series.getProject().isEmpty()) {
            return query.getNamesList().stream()
                    .filter(List.of(
                            series.getProject(),
                            series.getServiceName(),
                            series.getProject() + ":" + series.getName(),
                            taskId)::contains)
                    .toList();
        }
        String stack = series.getServiceLabelsOrDefault(StackLabels.NAMESPACE, "");
        List<String> own = List.of(
                series.getServiceName(),
                "service:" + series.getServiceName(),
                series.getName(),
                series.getName() + "." + taskId,
                stack,
                "stack:" + stack);
        return query.getNamesList().stream()
                .filter(name -> name.equals(REQUEST_LOG)
                        ? isRequestLog(series)
                        : (own.contains(name)
                                || (stack.equals(query.getProject()) && own.contains(stack + "_" + name))
                                || (name.length() >= ID_PREFIX_MIN
                                        && (taskId.startsWith(name)
                                                || series.getServiceId().startsWith(name)))))
                .toList();
    }

    public static boolean isRequestLog(LogSeries series) {
        return series.getServiceId().isEmpty() && series.getProject().isEmpty();
    }

    boolean selects(TaskRun run) {
        return !matchedNames(run.getSeries(), run.getTaskId()).isEmpty();
    }

    public boolean matches(Instant time, ByteString line) {
        if (time.isBefore(since) || time.isAfter(until)) {
            return false;
        }
        if (texts.isEmpty()) {
            return true;
        }
        String folded = fold(query, line.toStringUtf8());
        for (String text : texts) {
            if (folded.contains(text)) {
                return true;
            }
        }
        return false;
    }
}
