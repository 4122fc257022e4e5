package io.skep.e2e.install;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.e2e.lab.Await;
import io.skep.e2e.lab.DebianHost;
import io.skep.e2e.lab.DebianLab;
import io.skep.e2e.lab.LabHost;
import io.skep.e2e.lab.LabRegistry;
import io.skep.e2e.lab.Shell;
import io.skep.e2e.manual.ManualPage;
import io.skep.e2e.manual.Transcript;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Predicate;
import java.util.regex.Pattern;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledIfSystemProperty;
import org.junit.jupiter.api.io.TempDir;

/**
 * Follows the tutorial, the page "Install" and the README as a user without root. {@code bin/trial cluster-faults} runs
 * it.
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
    private static final Path STACK_TUTORIAL = HOME.resolve("docs/getting-started/tutorial-stack.md");
    private static final Path INSTALL = HOME.resolve("docs/getting-started/cluster.md");

    /** From step 8 of the tutorial for stacks, the output of these depends on the method of the protection. */
    private static final Pattern SHOWS_THE_METHOD = Pattern.compile("skep (stack|status).*");

    private final List<String> differences = new ArrayList<>();

    /** Checked last, so that one run finds all mistakes of a page. */
    @AfterEach
    void outputAgreesWithThePage() {
        assertThat(String.join("", differences)).isEmpty();
    }

    @Test
    void tutorial(@TempDir Path work) throws Exception {
        followUpToTheBackup(TUTORIAL, work, (hosts, terminal, page) -> {
            follow(terminal, page.steps("7-add-a-second-machine"));
            follow(terminal, page.steps("8-protect-the-app"));
            DebianHost oak = hosts.host("oak");
            oak.machine().disconnect();
            follow(terminal, page.steps("while-oak-is-off"));
            oak.machine().reconnect();
            Await.untilPrintsOnly(() -> oak.dockerAsRoot("ps", "--all", "--quiet"), "");
            followOnOak(hosts, page.steps("when-oak-returns"));
            follow(terminal, page.steps("take-the-app-home"));
            follow(terminal, page.steps("10-restore-the-backup"));
        });
    }

    /**
     * DRBD does not work in namespaces, so the app gets periodic copies. {@code bin/trial stock-hosts --stack} has
     * DRBD.
     */
    @Test
    void stackTutorialWithPeriodicCopies(@TempDir Path work) throws Exception {
        followUpToTheBackup(STACK_TUTORIAL, work, (hosts, terminal, page) -> {
            follow(terminal, page.steps("7-add-a-machine-and-a-witness"));
            loseOak(hosts.host("oak").machine(), terminal, page);
            follow(terminal, page.steps("10-restore-the-backup"));
        });
    }

    private interface SecondHalf {
        void follow(TutorialLab hosts, LaptopTerminal terminal, Transcript page) throws IOException;
    }

    private void followUpToTheBackup(Path tutorial, Path work, SecondHalf rest) throws Exception {
        try (DebianLab lab = new DebianLab("tut")) {
            TutorialLab hosts = TutorialLab.withComposeServer(lab);
            try (LabRegistry registry = new LabRegistry(lab.network());
                    LaptopTerminal terminal = hosts.openTerminal(false)) {
                hosts.mirrorNtfy(registry);
                Transcript page = new Transcript(tutorial, work, hosts.serveRelease(terminal));

                followOnOak(hosts, page.steps("1-start-with-docker-compose"));
                followOnOak(hosts, page.steps("2-install-the-client"));
                follow(terminal, page.steps("2-install-the-client"));
                followOnOak(hosts, page.steps("3-adopt-the-server"));
                followOnOak(hosts, page.steps("4-update-the-app"));
                follow(terminal, page.steps("5-connect-your-computer"));
                follow(terminal, page.steps("6-back-it-up"));
                rest.follow(hosts, terminal, page);
            }
        }
    }

    private void loseOak(LabHost oak, LaptopTerminal terminal, Transcript page) throws IOException {
        assertThat(followWithoutDrbd(terminal, page.steps("8-protect-the-app")))
                .containsPattern("ntfy_data +periodic +oak +elm")
                .contains("without oak, it returns on elm");
        follow(terminal, page.steps("9-pull-the-plug"));
        // The test only cuts oak off.
        terminal.run("skep app protect ntfy --yes --pause always").expect();
        terminal.run("skep volume replicate ntfy_data --now").expect();

        oak.disconnect();
        Await.untilPrints(() -> terminal.run("skep status"), "2/3 ready", "leader elm");
        terminal.run("skep app failover ntfy").expect();
        Await.untilSucceeds(() -> terminal.run("curl -fsS -m 5 http://elm:8080/v1/health"));
        assertThat(followWithoutDrbd(terminal, page.steps("while-oak-is-off"))).contains("2/3 managers");

        oak.reconnect();
        Await.untilPrints(() -> terminal.run("skep stack ls"), "survives");
        assertThat(followWithoutDrbd(terminal, page.steps("when-oak-returns"))).contains("1/1");
    }

    @Test
    void installFromARelease(@TempDir Path work) throws Exception {
        try (DebianLab lab = new DebianLab("tur")) {
            TutorialLab hosts = TutorialLab.withMixedHosts(lab);
            try (LabRegistry registry = new LabRegistry(lab.network());
                    LaptopTerminal terminal = hosts.openTerminal(false)) {
                hosts.mirrorGitea(registry);
                String release = hosts.serveRelease(terminal);
                Transcript page = new Transcript(INSTALL, work, release);
                List<Transcript.Step> steps = new ArrayList<>(page.steps("install-the-client"));
                steps.addAll(page.steps("create-the-cluster"));
                assertThat(steps).map(Transcript.Step::command).isEqualTo(readmeCommands("## Install", release));
                terminal.run("! command -v java docker sudo").expect();

                install(hosts, terminal, steps);
                for (Transcript.Step step : new Transcript(STACK_TUTORIAL, work, release).steps("6-back-it-up")) {
                    step.assertExitCode(terminal.run(step.command()));
                }
                checkBundle(terminal);
                new GiteaAdministration(terminal).runAll();
            }
        }
    }

    @Test
    void installFromAClone(@TempDir Path work) throws Exception {
        try (DebianLab lab = new DebianLab("tuc")) {
            TutorialLab hosts = TutorialLab.withMixedHosts(lab);
            // The copy of Maven's cache saves the downloads.
            lab.shell(
                            "git clone --quiet --bare file://%s ann/origin.git; mkdir ann/.m2; cp -r %s/.m2/repository ann/.m2"
                                    .formatted(HOME, System.getProperty("user.home")))
                    .expect();
            try (LaptopTerminal terminal = hosts.openTerminal(true)) {
                for (String command : readmeCommands("### From source", "file:///home/ann/origin.git")) {
                    terminal.run(command).expect();
                }
                install(hosts, terminal, new Transcript(INSTALL, work, "URL").steps("create-the-cluster"));
            }
        }
    }

    private void install(TutorialLab hosts, LaptopTerminal terminal, List<Transcript.Step> steps) throws IOException {
        assertThat(follow(terminal, steps)).doesNotContain("Password for sudo on oak", "Password for sudo on nas");
        assertThat(hosts.host("nas").shell("docker ps --format '{{.Names}}'").lines())
                .contains("photos");
    }

    /** Only hosts with systemd have a journal to collect. */
    private static void checkBundle(LaptopTerminal terminal) {
        terminal.run("skep doctor --bundle ~/bundle.zip").expect();
        for (String node : List.of("oak", "elm")) {
            terminal.run("unzip -p ~/bundle.zip 'logs/" + node + "-*.log' | grep -c level=info")
                    .expect();
        }
    }

    private void followOnOak(TutorialLab hosts, List<Transcript.Step> steps) throws IOException {
        for (Transcript.Step step : steps) {
            System.out.println("oak$ " + step.command());
            Shell.Result result = hosts.typeOnOak(step.script());
            System.out.print(result.out());
            step.assertExitCode(result);
            differences.add(step.difference(result.out()));
        }
    }

    private String follow(LaptopTerminal terminal, List<Transcript.Step> steps) throws IOException {
        return follow(terminal, steps, _ -> true);
    }

    /** Returns the output of all steps. */
    private String follow(LaptopTerminal terminal, List<Transcript.Step> steps, Predicate<String> isCompared)
            throws IOException {
        StringBuilder output = new StringBuilder();
        for (Transcript.Step step : steps) {
            Shell.Result result = terminal.run(step.command());
            step.assertExitCode(result);
            if (isCompared.test(step.command())) {
                differences.add(step.difference(result.out()));
            }
            output.append(result.out());
        }
        return output.toString();
    }

    private String followWithoutDrbd(LaptopTerminal terminal, List<Transcript.Step> steps) throws IOException {
        return follow(terminal, steps, SHOWS_THE_METHOD.asMatchPredicate().negate());
    }

    private static List<String> readmeCommands(String heading, String url) throws IOException {
        return ManualPage.section(README, heading).stream()
                .map(step -> step.command().replaceFirst(" +#.*", "").replace("URL", url))
                .toList();
    }
}
