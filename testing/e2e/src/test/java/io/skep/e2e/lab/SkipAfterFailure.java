package io.skep.e2e.lab;

import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.TestMethodOrder;
import org.junit.jupiter.api.extension.ConditionEvaluationResult;
import org.junit.jupiter.api.extension.ExecutionCondition;
import org.junit.jupiter.api.extension.ExtensionContext;
import org.junit.jupiter.api.extension.TestWatcher;
import org.junit.platform.commons.support.AnnotationSupport;

/**
 * Skips the rest of an ordered class after a failure. Its tests build on each other, so they would only time out and
 * hide the cause. JUnit applies this to every class, through {@code META-INF/services}.
 */
public final class SkipAfterFailure implements ExecutionCondition, TestWatcher {
    private static final ExtensionContext.Namespace FAILURES =
            ExtensionContext.Namespace.create(SkipAfterFailure.class);

    @Override
    public void testFailed(ExtensionContext context, @Nullable Throwable cause) {
        Class<?> testClass = context.getRequiredTestClass();
        if (AnnotationSupport.isAnnotated(testClass, TestMethodOrder.class)) {
            context.getRoot()
                    .getStore(FAILURES)
                    .put(testClass, context.getRequiredTestMethod().getName());
        }
    }

    @Override
    public ConditionEvaluationResult evaluateExecutionCondition(ExtensionContext context) {
        return context.getTestClass()
                .map(testClass -> context.getRoot().getStore(FAILURES).get(testClass))
                .map(failed -> ConditionEvaluationResult.disabled("an earlier test of its class failed: " + failed))
                .orElse(ConditionEvaluationResult.enabled("no earlier test failed"));
    }
}
