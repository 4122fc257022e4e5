package io.skep.e2e.lab;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.platform.engine.discovery.DiscoverySelectors.selectClass;
import static org.junit.platform.launcher.EngineFilter.includeEngines;

import java.util.List;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestMethodOrder;
import org.junit.platform.launcher.core.LauncherDiscoveryRequestBuilder;
import org.junit.platform.launcher.core.LauncherFactory;
import org.junit.platform.launcher.listeners.SummaryGeneratingListener;
import org.junit.platform.launcher.listeners.TestExecutionSummary;

class SkipAfterFailureTest {
    static class Independent {
        @Test
        void firstPasses() {}

        @Test
        void secondFails() {
            throw new AssertionError("on purpose");
        }

        @Test
        void thirdFails() {
            throw new AssertionError("on purpose");
        }
    }

    @TestMethodOrder(MethodOrderer.MethodName.class)
    static class Ordered extends Independent {}

    private static List<Long> passedFailedSkipped(Class<?> testClass) {
        SummaryGeneratingListener listener = new SummaryGeneratingListener();
        LauncherFactory.create()
                .execute(
                        LauncherDiscoveryRequestBuilder.request()
                                .selectors(selectClass(testClass))
                                .filters(includeEngines("junit-jupiter"))
                                // JUnit's thread pool cannot be nested.
                                .configurationParameter("junit.jupiter.execution.parallel.enabled", "false")
                                .build(),
                        listener);
        TestExecutionSummary summary = listener.getSummary();
        return List.of(summary.getTestsSucceededCount(), summary.getTestsFailedCount(), summary.getTestsSkippedCount());
    }

    @Test
    void skipsTheRestOfAnOrderedClass() {
        assertThat(passedFailedSkipped(Ordered.class)).containsExactly(1L, 1L, 1L);
    }

    @Test
    void runsAllTestsOfOtherClasses() {
        assertThat(passedFailedSkipped(Independent.class)).containsExactly(1L, 2L, 0L);
    }
}
