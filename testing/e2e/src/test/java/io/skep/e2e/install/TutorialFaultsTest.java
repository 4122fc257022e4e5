package io.skep.e2e.install;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.e2e.lab.Await;
import io.skep.e2e.lab.DebianLab;
import io.skep.e2e.lab.LabAddresses;
import io.skep.e2e.lab.LabRegistry;
import io.skep.e2e.lab.Shell;
import io.skep.e2e.manual.ManualPage;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledIfSystemProperty;

/**
 * Follows the README and the tutorial word for word, as a user without root. {@code bin/cluster-faults} runs it.
 *
 * <p>The hosts are namespaces, in which DRBD does not work. So it skips {@link #NEEDS_DRBD}, the volumes stay pinned,
 * and it restores them where the reader's would fail over.
 */
@Tag("privileged")
@EnabledIfSystemProperty(
        named = "skep.cluster.faults",
        matches = "true",
        disabledReason = "bin/test --long cluster-faults runs it")
final class TutorialFaultsTest {
    private static final Path HOME = Path.of(System.getProperty("skep.home"));
    private static final Path README = HOME.resolve("README.md");
    private static final Path TUTORIAL = HOME.resolve("docs/getting-started/tutorial.md");
    private static final String TITLE = "<title>Apiary</title>";
    private static final String NEEDS_DRBD = "skep volume replicate --stack blog";

    @Test
    void tutorialFromARelease() throws Exception {
        List<String> install = commands(README, "## Install");
        assertThat(commands(TUTORIAL, "## 1.")).containsExactly(install.getFirst());
        assertThat(commands(TUTORIAL, "## 2.")).containsSequence(install.subList(1, install.size()));

        try (DebianLab lab = new DebianLab("tut")) {
            TutorialLab hosts = new TutorialLab(lab);
            lab.shell("mkdir ann; cp -r " + DebianLab.packages() + " ann/served")
                    .expect();
            try (LabRegistry registry = new LabRegistry(lab.network());
                    LaptopTerminal terminal = hosts.openTerminal(false)) {
                hosts.mirror(registry, images());
                hosts.mirror(registry, List.of(GiteaAdministration.IMAGE));
                String server = "127.0.0.1:" + LabAddresses.allocatePort();
                terminal.run("busybox httpd -h served -p " + server).expect();
                terminal.run("! command -v java docker sudo").expect();

                terminal.run(install.getFirst().replace("URL", "http://" + server))
                        .expect();
                followUntilTheBackup(hosts, terminal);
                new GiteaAdministration(terminal).runAll();
                followTheRest(hosts, terminal);
            }
        }
    }

    @Test
    void tutorialFromAClone() throws Exception {
        try (DebianLab lab = new DebianLab("tuc")) {
            TutorialLab hosts = new TutorialLab(lab);
            // The copy of Maven's cache saves the downloads.
            lab.shell(
                            "git clone --quiet --bare file://%s ann/origin.git; mkdir ann/.m2; cp -r %s/.m2/repository ann/.m2"
                                    .formatted(HOME, System.getProperty("user.home")))
                    .expect();
            try (LabRegistry registry = new LabRegistry(lab.network());
                    LaptopTerminal terminal = hosts.openTerminal(true)) {
                hosts.mirror(registry, images());

                for (String command : commands(README, "### From source")) {
                    terminal.run(command.replace("URL", "file:///home/ann/origin.git"))
                            .expect();
                }
                followUntilTheBackup(hosts, terminal);
                followTheRest(hosts, terminal);
            }
        }
    }

    private static void followUntilTheBackup(TutorialLab hosts, LaptopTerminal terminal) throws IOException {
        assertThat(follow(terminal, "## 2."))
                .contains("Password for sudo on elm", "stops and starts photos", "Ctrl-C", "3/3 managers", "4/4 ready")
                .doesNotContain("Password for sudo on oak", "Password for sudo on nas");
        assertThat(hosts.nas().shell("docker ps --format '{{.Names}}'").lines()).contains("photos");
        assertThat(follow(terminal, "## 3.")).contains(TITLE);
        assertThat(follow(terminal, "### Read the logs")).contains("db_password", "2/2 tasks running");
        assertThat(follow(terminal, "### Stop and start")).contains("blog_proxy: stopped", "blog_proxy: 2/2 running");
        assertThat(follow(terminal, "## 4."))
                .contains("restarts blog_proxy.1, blog_proxy.2", "X-Frame-Options: SAMEORIGIN")
                .doesNotContain("Updating service blog_db");
        assertThat(follow(terminal, "## 5.")).contains("volume blog_db: snapshot", "volume blog_files: snapshot");
        checkBundle(terminal);
    }

    private static void followTheRest(TutorialLab hosts, LaptopTerminal terminal) throws IOException {
        assertThat(commands(TUTORIAL, "## 6.")).contains(NEEDS_DRBD);
        assertThat(follow(terminal, "## 6."))
                .contains("Stack blog is deployed.")
                .containsPattern("blog_db +waits .* skep stack protect blog");

        loseElm(hosts, terminal);
        restoreInsteadOfFailover(terminal);
        assertThat(follow(terminal, "## 7.")).contains("2/3 managers", "3/4 ready", "3/3 healthy", TITLE);
        assertThat(follow(terminal, "## 8.")).contains("Restored volume blog_db on node ash", TITLE);
        assertThat(Files.readString(TUTORIAL)).as("a step that was not run").doesNotContain("## 9.");
    }

    private static void loseElm(TutorialLab hosts, LaptopTerminal terminal) {
        hosts.elm().machine().disconnect();
        hosts.elm().machine().powerOff();
        Await.until(
                "the database waits for elm, and both proxies run elsewhere",
                Duration.ofMinutes(2),
                () -> terminal.run("skep status").out().contains("pinned to node elm, which is down")
                        && terminal.run("skep stack ps blog | grep -cE 'proxy.* (oak|ash) .*running'")
                                .out()
                                .strip()
                                .equals("2"),
                () -> terminal.run("skep status").out());
        assertThat(terminal.run("skep stack ps blog").expect()).containsPattern("blog_db.1 .* elm .* node is down");
        assertThat(terminal.run("curl -s http://oak:8080").expect()).contains("502 Bad Gateway");
    }

    /** Does what the tutorial advises for volumes that are not replicated. */
    private static void restoreInsteadOfFailover(LaptopTerminal terminal) {
        terminal.run("skep volume restore blog_db --to ash").expect();
        terminal.run("skep volume restore blog_files --to oak").expect();
        terminal.run("skep stack deploy").expect();
    }

    /** Only hosts with systemd have a journal to collect. */
    private static void checkBundle(LaptopTerminal terminal) {
        terminal.run("skep doctor --bundle ~/bundle.zip").expect();
        for (String node : List.of("oak", "elm")) {
            terminal.run("unzip -p ~/bundle.zip 'logs/" + node + "-*.log' | grep -c level=info")
                    .expect();
        }
    }

    /** Runs a section of the tutorial, and returns its output. */
    private static String follow(LaptopTerminal terminal, String heading) throws IOException {
        StringBuilder output = new StringBuilder();
        for (ManualPage.Step step : ManualPage.section(TUTORIAL, heading)) {
            if (step.command().equals(NEEDS_DRBD)) {
                System.out.println("not run, because the hosts have no DRBD: " + step.command());
                continue;
            }
            Shell.Result result = terminal.run(step.command());
            assertThat(result.status())
                    .as("%s%n%s", step.command(), result.out())
                    .isEqualTo(step.fails() ? 1 : 0);
            output.append(result.out());
        }
        return output.toString();
    }

    private static List<String> commands(Path page, String heading) throws IOException {
        return ManualPage.section(page, heading).stream()
                .map(step -> step.command().replaceFirst(" +#.*", ""))
                .toList();
    }

    private static List<String> images() throws IOException {
        return Pattern.compile("image: (\\S+)")
                .matcher(Files.readString(TUTORIAL))
                .results()
                .map(image -> image.group(1))
                .toList();
    }
}
