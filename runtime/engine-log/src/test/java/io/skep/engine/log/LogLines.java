package io.skep.engine.log;

import java.util.List;

/** Helpers for tests that read a log. */
final class LogLines {
    static final LogOptions ALL = new LogOptions(true, true, false, -1, null, null);

    private LogLines() {}

    static List<String> texts(List<LogLine> lines) {
        return lines.stream().map(line -> line.text().toStringUtf8().strip()).toList();
    }
}
