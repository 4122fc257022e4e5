package io.skep.e2e.lab;

import org.junit.jupiter.api.extension.ExtensionContext;
import org.junit.jupiter.api.extension.LifecycleMethodExecutionExceptionHandler;
import org.junit.jupiter.api.extension.TestExecutionExceptionHandler;

/** Prints the cluster state and daemon logs of all hosts when a test fails, before the hosts are removed. */
public final class FailureDiagnostics
        implements TestExecutionExceptionHandler, LifecycleMethodExecutionExceptionHandler {
    @Override
    public void handleTestExecutionException(ExtensionContext context, Throwable failure) throws Throwable {
        print(context);
        throw failure;
    }

    @Override
    public void handleBeforeAllMethodExecutionException(ExtensionContext context, Throwable failure) throws Throwable {
        print(context);
        throw failure;
    }

    private static void print(ExtensionContext context) {
        for (Lab lab : Lab.openLabs()) {
            for (LabHost host : lab.hosts()) {
                System.err.println(
                        "--- " + context.getDisplayName() + " failed; " + host.name() + ":\n" + host.diagnostics());
            }
        }
    }
}
