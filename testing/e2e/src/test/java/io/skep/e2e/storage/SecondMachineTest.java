package io.skep.e2e.storage;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.e2e.lab.Await;
import io.skep.e2e.lab.FailureDiagnostics;
import io.skep.e2e.lab.LabHost;
import io.skep.e2e.lab.Shell;
import java.io.IOException;
import java.nio.file.Files;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;

/** Two machines with the commands that an owner would guess, and an old one that returns. */
@Tag("privileged")
@ExtendWith(FailureDiagnostics.class)
final class SecondMachineTest {
    private static final String RECOVER = "skep recover --yes --node-is-off --password-file ../password";

    /** Each start leaves a line outside the app's data. */
    private static final String APP = """
            services:
              web:
                image: bb:1
                stop_signal: SIGKILL
                restart: unless-stopped
                command: sh -c 'echo start >>/starts/log; sync; exec httpd -f -h /files'
                ports: ["PORT:80"]
                volumes: ["./files:/files", "./starts:/starts"]
                labels: {io.skep.proxy.host: NAME.lab.internal, io.skep.proxy.port: "80"}
            """;

    private final ProjectMachines machines = new ProjectMachines("second");
    private LabHost home;
    private LabHost standby;

    @BeforeEach
    void start() throws IOException {
        List<LabHost> hosts = machines.start(2);
        home = hosts.get(0);
        standby = hosts.get(1);
        machines.swarm.init(home);
        machines.swarm.join(standby, "worker");
        home.load(machines.lab.image());
    }

    @AfterEach
    void close() {
        machines.close();
    }

    private void deploy(LabHost host, String name, String port) throws IOException {
        String file = APP.replace("PORT", port).replace("NAME", name);
        Files.writeString(machines.lab.state().resolve(name + ".yaml"), file);
        machines.sh(
                host,
                "mkdir -p %1$s/files; cd %1$s; cp ../../%1$s.yaml compose.yaml; printf first >files/index.html; compose up -d"
                        .formatted(name));
        host.awaitPage(port, "first");
        Await.untilPrints(() -> home.skep("app", "ls"), name);
    }

    private String starts(String app) {
        return machines.sh(home, "cat " + app + "/starts*/log | wc -l");
    }

    @Test
    void allAppsSurviveWithARepositoryThatOnlyTheLostMachineReached() throws IOException {
        List<String> messages = machines.notifications(home);
        deploy(home, "notes", "8081");
        deploy(home, "wiki", "8082");
        assertThat(machines.sh(home, "skep app protect --all -y --password-file ../password"))
                .contains(
                        "The protection of project notes is on",
                        "The protection of project wiki is on",
                        "\"skep recover\" can take over");
        deploy(home, "later", "8083");
        Await.untilPrints(() -> machines.attempt(home, "skep status || true"), "it has no standby");
        machines.sh(
                home,
                "skep app policy " + standby.name()
                        + " approved; skep backup configure --repository $PWD/repository --password-file ../password");
        assertThat(machines.attempt(home, "skep backup run").out())
                .contains("/wiki: snapshot", "host " + standby.name() + ": restic");
        Await.untilPrints(
                () -> machines.attempt(home, "skep status --all || true"), "cannot read the backup repository");
        assertThat(machines.sh(home, "skep app protect notes -y"))
                .contains(standby.name() + " cannot read the repository");
        String before = starts("wiki");

        machines.powerOff(home);
        Await.untilMatches(
                "the standby's alarm",
                Duration.ofMinutes(3),
                messages::toString,
                all -> all.contains(standby.name() + ": skep recover"));
        Shell.Result recovery = machines.attempt(standby, RECOVER);
        assertThat(recovery.out())
                .contains("backup, or else copy on", "wiki returns from its copy")
                .endsWith("Not back: later\n");
        assertThat(recovery.status()).isOne();
        standby.awaitPage("8081", "first");
        standby.awaitPage("8082", "first");
        machines.sh(standby, "printf away | tee notes/files/index.html wiki/files/index.html");

        machines.powerOn(home);
        Await.untilPrintsOnly(() -> home.docker("ps", "--all", "--format={{.Names}}"), "later-web-1");
        home.awaitPage("8083", "first");
        assertThat(starts("wiki")).as("starts on the replaced machine").isEqualTo(before);

        Await.untilSucceeds(() -> standby.skep("app", "failback", "--all", "--dry-run"));
        assertThat(machines.sh(standby, "skep app failback --all"))
                .contains("Project notes is back home", "Project wiki is back home");
        home.awaitPage("8081", "away");
        home.awaitPage("8082", "away");
        assertThat(machines.sh(home, "find . -name '*.replaced-*'"))
                .as("old data without writes of its own")
                .isEmpty();
        assertThat(machines.attempt(standby, "skep status --all").out()).doesNotContain("old data");
    }

    @Test
    void aStandbyThatWasOffFindsTheNewerBackupAndAsksAboutUsers() throws IOException {
        deploy(home, "notes", "8081");
        machines.sh(home, """
                skep proxy up --lan-domain lab.internal; skep dashboard up skep.lab.internal
                skep user invite anna --all-apps; skep user invite vic --all-apps
                skep backup configure --repository $PWD/../repository --password-file ../password
                skep app protect --all -y --password-file ../password""");
        machines.powerOff(standby);
        machines.sh(home, "printf later >notes/files/index.html; skep backup run; skep user rm vic");
        machines.powerOff(home);
        machines.powerOn(standby);

        assertThat(machines.sh(standby, "printf 'off\\nvic\\n' | skep recover --password-file ../password"))
                .contains("backup, or else copy on", "even if you have revoked it since: anna, vic.", "Revoked vic.");
        standby.awaitPage("8081", "later");
        assertThat(standby.skep("user", "ls").expect()).contains("anna").doesNotContain("vic");
    }

    @Test
    void aMachineLearnsOfItsReplacementFromTheRepositoryAndCanReverseIt() throws IOException {
        String repository = " --repository $PWD/../repository --password-file ../password";
        deploy(home, "notes", "8081");
        machines.sh(
                home,
                "skep proxy up --lan-domain lab.internal; skep app policy " + home.name()
                        + " approved; skep backup configure" + repository + "; skep backup run");
        String before = starts("notes");
        machines.powerOff(home);

        machines.sh(standby, "skep recover --yes --node-is-off" + repository);
        Await.untilPrints(() -> standby.skep("proxy", "status"), "https://notes.lab.internal");
        machines.sh(standby, "printf away >notes/files/index.html; skep backup run || true");
        machines.powerOff(standby);

        machines.powerOn(home);
        Await.untilPrints(() -> machines.attempt(home, "skep status || true"), "has made newer backups of notes");
        assertThat(machines.attempt(home, "docker run --rm bb:1 true").out())
                .contains("another machine took over", "skep recover");
        assertThat(machines.attempt(home, "skep backup run").status()).isOne();
        assertThat(starts("notes")).as("starts on the replaced machine").isEqualTo(before);

        assertThat(machines.sh(home, "skep recover --yes --node-is-off"))
                .contains("newer backups of notes", "has taken over");
        home.awaitPage("8081", "first");
        assertThat(machines.attempt(home, "skep backup run; skep status").out()).doesNotContain("took over");
    }
}
