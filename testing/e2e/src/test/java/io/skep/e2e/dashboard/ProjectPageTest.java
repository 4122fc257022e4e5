package io.skep.e2e.dashboard;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.e2e.lab.Await;
import io.skep.e2e.lab.LabHost;
import io.skep.e2e.lab.SharedHosts;
import io.skep.e2e.lab.Shell;
import io.skep.e2e.proxy.ProxyLab;
import java.nio.file.Files;
import java.util.Objects;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

/** Looks after a project of a worker in the dashboard. */
@Order(SharedHosts.ORDER)
class ProjectPageTest {
    @RegisterExtension
    private final SharedHosts shared = new SharedHosts();

    @Test
    void showsNamesAndStopsAProject() throws Exception {
        ProxyLab cluster = new ProxyLab(shared.managerAndWorker());
        LabHost worker = shared.lab().host(2);
        worker.docker(
                        "run",
                        "--detach",
                        "--name=clock",
                        "--restart=always",
                        "--stop-signal=KILL",
                        "--publish=8080:80",
                        "--volume=time:/time",
                        "bb:1",
                        "sh",
                        "-c",
                        "echo '<b>ticking' | tee /index.html; exec httpd -f")
                .expect();
        LabHost laptop = shared.lab().add(3);
        Process server = new ProcessBuilder(
                        "nsenter",
                        "--net=/run/netns/" + laptop.name(),
                        System.getProperty("skep.home") + "/bin/skep",
                        "dashboard",
                        "-H",
                        cluster.manager().socket())
                .redirectErrorStream(true)
                .start();
        try (Browser browser =
                new Browser(laptop, Files.createDirectories(shared.lab().state().resolve("browser")))) {
            browser.open(Objects.requireNonNull(server.inputReader().readLine()));
            PageAudit audit = new PageAudit(browser);
            browser.awaitText("clock", "bb:1", "one copy", "Next steps");
            audit.check("projects");
            browser.press("clock");
            browser.awaitText("1 of 1 container running", "bb:1");
            audit.check("project");
            browser.press("Logs");
            browser.awaitText("<b>ticking");
            browser.press("Shell");
            browser.press("clock");
            browser.awaitText("built-in shell");
            browser.run("history.back()");
            browser.press("Usage");
            audit.check("project-usage");

            browser.press("Names");
            confirm(browser, "Approve", "skep app policy");
            browser.press("Add a name");
            browser.fill("Name", "clock.home");
            browser.press("Add a name");
            cluster.awaitResponse(cluster.manager().address(), "https://clock.home", "ticking");
            browser.press("Close");
            browser.awaitText("clock.home");
            audit.check("project-names");

            worker.docker("commit", "--change=LABEL org.opencontainers.image.version=2", "clock", "bb:2")
                    .expect();
            worker.docker("rm", "--force", "clock").expect();
            worker.docker("run", "--detach", "--name=clock", "--restart=always", "bb:2", "false")
                    .expect();
            browser.press("Overview");
            browser.awaitText("its last update changed");
            browser.press("How to fix");
            browser.awaitText("Roll back");
            audit.check("project-updated");
            browser.press("History");
            browser.awaitText("Timeline", "bb:2 (2, ");
            audit.check("project-timeline");
            browser.press("Roll back");
            browser.awaitCommand("skep app rollback");
            browser.awaitTextIn("dialog", "bb:1", "bb:2 (2, ");
            audit.check("project-rollback");
            confirmInDialog(browser, "Roll back");
            assertThat(worker.docker("ps", "--format={{.Image}}").expect()).isEqualTo("bb:1");

            confirm(browser, "Stop", "skep app stop");
            browser.awaitTextIn(".page-header", "stopped");
            assertThat(worker.docker("ps", "--quiet").expect()).isEmpty();
            browser.press("Data");
            browser.awaitText("If its node fails", "time:/time");
            audit.check("project-data");

            // Another update leaves a restore point.
            worker.docker("commit", "--change=LABEL org.opencontainers.image.version=3", "clock", "bb:3")
                    .expect();
            worker.docker("rm", "clock").expect();
            worker.docker(
                            "run",
                            "--detach",
                            "--name=clock",
                            "--restart=always",
                            "--stop-signal=KILL",
                            "bb:3",
                            "sleep",
                            "1d")
                    .expect();
            worker.docker("rm", "--force", "clock").expect();
            browser.press("Overview");
            browser.awaitTextIn(".page-header", "down");
            audit.check("project-down");
            assertThat(audit.takeProblems()).isEmpty();
        } finally {
            server.destroy();
            server.waitFor();
        }
    }

    private static void confirm(Browser browser, String button, String command) {
        browser.press(button);
        browser.awaitCommand(command);
        confirmInDialog(browser, button);
    }

    private static void confirmInDialog(Browser browser, String button) {
        browser.press(button);
        browser.press("Close");
        Await.untilEquals("the dialog closes", Shell.COMMAND_TIMEOUT, "", () -> browser.text("dialog"));
    }
}
