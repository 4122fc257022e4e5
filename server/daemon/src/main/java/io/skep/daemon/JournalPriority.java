package io.skep.daemon;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.tinylog.Level;

/** Gives log lines their priority in the systemd journal, which otherwise records all of standard error as info. */
final class JournalPriority {
    private static final boolean TO_JOURNAL = isJournal(System.getenv("JOURNAL_STREAM"), Path.of("/proc/self/fd/2"));

    private JournalPriority() {}

    /** Returns the text to write to standard error for lines of this level. */
    static String mark(Level level, String lines) {
        return TO_JOURNAL ? prefixed(level, lines) : lines;
    }

    /** Prefixes each line as sd-daemon(3) describes; journald removes the prefix. */
    static String prefixed(Level level, String lines) {
        String prefix = switch (level) {
            case TRACE, DEBUG -> "<7>";
            case INFO -> "<6>";
            case WARN -> "<4>";
            case ERROR, OFF -> "<3>";
        };
        return lines.lines().map(line -> prefix + line + "\n").collect(Collectors.joining());
    }

    /**
     * Compares the stream's device and inode with JOURNAL_STREAM, which is inherited even if the stream was redirected.
     */
    static boolean isJournal(@Nullable String variable, Path stream) {
        try {
            return variable != null
                    && variable.equals(
                            Files.getAttribute(stream, "unix:dev") + ":" + Files.getAttribute(stream, "unix:ino"));
        } catch (IOException _) {
            return false;
        }
    }
}
