package io.skep.e2e.dashboard;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.e2e.lab.Await;
import io.skep.e2e.lab.Lab;
import io.skep.e2e.lab.LabHost;
import io.skep.e2e.lab.LabSwarm;
import io.skep.e2e.lab.Shell;
import java.io.IOException;
import java.nio.file.Files;
import java.util.Objects;
import org.junit.jupiter.api.Test;

/** Stops and starts a service with {@code skep} and in the dashboard. */
class StoppedServiceTest {
    @Test
    void staysStoppedThroughAPruneAndAPowerLoss() throws Exception {
        try (Lab lab = new Lab("stop")) {
            LabSwarm swarm = new LabSwarm(lab);
            LabHost manager = lab.add(1);
            manager.startWithContainers();
            manager.load(lab.image());
            swarm.init(manager);
            manager.docker(
                            "service",
                            "create",
                            "-d",
                            "--no-resolve-image",
                            "--name=web",
                            "--stop-grace-period=0s",
                            "bb:1",
                            "sleep",
                            "1d")
                    .expect();
            swarm.awaitRunning(manager, "web", 1);

            assertThat(manager.skep("stop", "web").expect()).contains("web: stopped");
            manager.docker("import", lab.image().toString(), "unused:1").expect();
            manager.docker("system", "prune", "--all", "--force").expect();
            assertThat(manager.docker("images", "--format={{.Repository}}:{{.Tag}}")
                            .lines())
                    .as("no registry has the service's image")
                    .containsExactly("bb:1");

            manager.powerOff();
            manager.powerOn();
            manager.restart();
            Await.untilContains(() -> manager.skep("status").out(), "1/1 ready", "Apps       1 stopped");
            assertThat(manager.docker("ps", "-q").expect()).isEmpty();
            assertThat(manager.skep("why", "web").expect()).contains("skep start web");

            LabHost laptop = lab.add(2);
            Process server = new ProcessBuilder(
                            "nsenter",
                            "--net=/run/netns/" + laptop.name(),
                            System.getProperty("skep.home") + "/bin/skep",
                            "dashboard",
                            "-H",
                            manager.socket())
                    .redirectErrorStream(true)
                    .start();
            try {
                Browser browser =
                        new Browser(laptop, Files.createDirectories(lab.state().resolve("browser")));
                try {
                    browser.open(Objects.requireNonNull(server.inputReader().readLine()));
                    startAndStop(browser);
                } finally {
                    browser.close();
                }
            } finally {
                server.destroy();
                server.waitFor();
            }
            assertThat(manager.skep("start", "web").expect()).contains("web: 1/1 running");
        }
    }

    private static void startAndStop(Browser browser) throws IOException {
        browser.awaitText("stopped");
        browser.press("Cluster");
        browser.press("web");
        confirm(browser, "Start", "skep start web");
        browser.awaitTextIn(".page-header", "running");
        confirm(browser, "Stop", "skep stop web");
        browser.awaitTextIn(".page-header", "stopped");
        PageAudit audit = new PageAudit(browser);
        audit.check("stopped-service");
        assertThat(audit.takeProblems()).isEmpty();
    }

    private static void confirm(Browser browser, String button, String command) {
        browser.awaitTextIn(".page-header", button);
        browser.press(button);
        browser.awaitCommand(command);
        browser.press(button);
        browser.press("Close");
        Await.untilEquals("the dialog closes", Shell.COMMAND_TIMEOUT, "", () -> browser.text("dialog"));
    }
}
