package io.skep.e2e.lab;

import io.skep.e2e.lab.LabLogs.Source;
import io.skep.e2e.lab.LabLogs.Sources;
import java.util.concurrent.CopyOnWriteArrayList;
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
    @Override
    public void preConstructTestInstance(TestInstanceFactoryContext factory, ExtensionContext context) {
        LabLogs.collectIn(sources(context));
    }

    @Override
    public void beforeAll(ExtensionContext context) {
        LabLogs.collectIn(sources(context));
    }

    @Override
    public void beforeEach(ExtensionContext context) {
        LabLogs.collectIn(sources(context));
        sources(context).all().removeIf(Source::isClosed);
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
