package io.skep.e2e.lab;

import java.nio.file.Path;
import java.util.List;
import java.util.Objects;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** The logs that a failed test prints. It does not use JUnit, because the campaigns run their labs without it. */
public final class LabLogs {
    static final int LOG_LINES = 100;

    /** Classes run in parallel, and a lab does not know which of them creates it. */
    private static final ThreadLocal<@Nullable Sources> CURRENT = new InheritableThreadLocal<>();

    /** The logs of one lab. */
    public static final class Source {
        private final Supplier<String> reader;
        private volatile @Nullable String kept;

        private Source(Supplier<String> reader) {
            this.reader = reader;
        }

        /** Keeps the last logs of a lab that is about to be removed. */
        public void keep(String logs) {
            kept = logs;
        }

        boolean isClosed() {
            return kept != null;
        }

        String read() {
            try {
                return Objects.requireNonNullElseGet(kept, reader);
            } catch (RuntimeException | AssertionError e) {
                return "failed to read the logs: " + e + "\n";
            }
        }
    }

    record Sources(List<Source> all) {}

    private LabLogs() {}

    /** Collects the logs of the labs that this thread and its new threads create. */
    static void collectIn(Sources sources) {
        CURRENT.set(sources);
    }

    /** Adds logs to the failures of the class that this thread runs, if any. */
    public static Source register(Supplier<String> reader) {
        Source source = new Source(reader);
        Sources sources = CURRENT.get();
        if (sources != null) {
            sources.all().add(source);
        }
        return source;
    }

    /** Returns the end of each matching log in a directory, without the routine lines of dockerd and containerd. */
    public static String tails(Path directory, String glob) {
        String script = """
                shopt -s nullglob
                for log in "$0"/$1; do
                  echo "--- $log"
                  grep -avE 'level=(debug|(info|warning).*(module=grpc|DNS|kernel parameter|shim|containerd|plugin|load(ing|er)))' "$log" |
                    tail -n "$2" | cut -c 1-400
                done
                """;
        return Shell.run("bash", "-c", script, directory.toString(), glob, String.valueOf(LOG_LINES))
                .out();
    }
}
