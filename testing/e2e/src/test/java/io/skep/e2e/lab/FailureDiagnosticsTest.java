package io.skep.e2e.lab;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.platform.engine.discovery.DiscoverySelectors.selectClass;

import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.TestMethodOrder;
import org.junit.platform.launcher.core.LauncherDiscoveryRequestBuilder;
import org.junit.platform.launcher.core.LauncherFactory;

class FailureDiagnosticsTest {
    @TestInstance(TestInstance.Lifecycle.PER_CLASS)
    @TestMethodOrder(MethodOrderer.MethodName.class)
    static class Failing {
        private final Lab open = new Lab("diago");

        private static void log(Lab lab, String line) {
            LabHost host = lab.add(1);
            host.exec("sh", "-c", "echo " + line + " >" + host.log()).expect();
        }

        @Test
        void firstPasses() {
            LabLogs.register(() -> "").keep("of an earlier test");
            log(open, "of an open lab");
        }

        @Test
        void secondFails() {
            try (Lab closed = new Lab("diagc")) {
                log(closed, "of a closed lab");
                throw new AssertionError("on purpose");
            }
        }

        @AfterAll
        void close() {
            open.close();
        }
    }

    public static void main(String[] arguments) {
        LauncherFactory.create()
                .execute(LauncherDiscoveryRequestBuilder.request()
                        .selectors(selectClass(Failing.class))
                        .build());
    }

    /** In another JVM, because the tests of this one share its standard error. */
    @Test
    void printsTheLogsOfOpenAndClosedLabs() {
        Shell.Result run = Shell.run(
                System.getProperty("java.home") + "/bin/java",
                "-XX:TieredStopAtLevel=1",
                "-Dskep.home=" + System.getProperty("skep.home"),
                "-cp",
                System.getProperty("java.class.path"),
                FailureDiagnosticsTest.class.getName());

        assertThat(run.err())
                .contains("Failing: secondFails() failed", "of an open lab", "of a closed lab")
                .doesNotContain("firstPasses", "of an earlier test");
    }
}
