package io.skep.e2e.lab;

import java.nio.file.Path;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.extension.BeforeAllCallback;
import org.junit.jupiter.api.extension.BeforeEachCallback;
import org.junit.jupiter.api.extension.ExtensionContext;
import org.junit.jupiter.api.extension.LifecycleMethodExecutionExceptionHandler;
import org.junit.jupiter.api.extension.TestExecutionExceptionHandler;
import org.junit.jupiter.api.extension.TestInstanceFactoryContext;
import org.junit.jupiter.api.extension.TestInstancePreConstructCallback;
import org.opentest4j.TestAbortedException;

/**
 * Prints the daemons' logs when a test fails: those of its own class's labs, even if the test has closed them. JUnit
 * applies this to every class, through {@code META-INF/services}.
 */
public final class FailureDiagnostics
        implements TestInstancePreConstructCallback,
                BeforeAllCallback,
                BeforeEachCallback,
                TestExecutionExceptionHandler,
                LifecycleMethodExecutionExceptionHandler {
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

        private String read() {
            try {
                return Objects.requireNonNullElseGet(kept, reader);
            } catch (RuntimeException | AssertionError e) {
                return "failed to read the logs: " + e + "\n";
            }
        }
    }

    private record Sources(List<Source> all) {}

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

    @Override
    public void preConstructTestInstance(TestInstanceFactoryContext factory, ExtensionContext context) {
        CURRENT.set(sources(context));
    }

    @Override
    public void beforeAll(ExtensionContext context) {
        CURRENT.set(sources(context));
    }

    @Override
    public void beforeEach(ExtensionContext context) {
        CURRENT.set(sources(context));
        sources(context).all().removeIf(source -> source.kept != null);
    }

    @Override
    public void handleTestExecutionException(ExtensionContext context, Throwable failure) throws Throwable {
        throw report(context, failure);
    }

    @Override
    public void handleBeforeAllMethodExecutionException(ExtensionContext context, Throwable failure) throws Throwable {
        throw report(context, failure);
    }

    @Override
    public void handleBeforeEachMethodExecutionException(ExtensionContext context, Throwable failure) throws Throwable {
        throw report(context, failure);
    }

    @Override
    public void handleAfterEachMethodExecutionException(ExtensionContext context, Throwable failure) throws Throwable {
        throw report(context, failure);
    }

    @Override
    public void handleAfterAllMethodExecutionException(ExtensionContext context, Throwable failure) throws Throwable {
        throw report(context, failure);
    }

    private static Sources sources(ExtensionContext context) {
        return context.getStore(ExtensionContext.Namespace.GLOBAL)
                .computeIfAbsent(Sources.class, _ -> new Sources(new CopyOnWriteArrayList<>()), Sources.class);
    }

    private static Throwable report(ExtensionContext context, Throwable failure) {
        if (!(failure instanceof TestAbortedException)) {
            for (Source source : sources(context).all()) {
                System.err.print("=== " + context.getRequiredTestClass().getSimpleName() + ": "
                        + context.getDisplayName() + " failed\n" + source.read());
            }
        }
        return failure;
    }
}
