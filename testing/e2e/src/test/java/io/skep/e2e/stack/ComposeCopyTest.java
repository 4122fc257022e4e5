package io.skep.e2e.stack;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.e2e.lab.Await;
import io.skep.e2e.lab.Lab;
import io.skep.e2e.lab.LabHost;
import io.skep.e2e.lab.LabSwarm;
import io.skep.e2e.lab.Shell;
import io.skep.e2e.lab.SkepCli;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;

/** Upgrades applications with {@code skep compose}, and returns to the copy that it has taken. */
@Tag("privileged")
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
class ComposeCopyTest {

    private static final Duration TIMEOUT = LabSwarm.SOON.multipliedBy(3);

    private final Lab lab = new Lab("ccopy");
    private final LabHost host = lab.add(1);

    @BeforeAll
    void form() {
        host.startWithContainers();
        host.load(lab.image());
        new LabSwarm(lab).init(host);
    }

    @AfterAll
    void close() {
        lab.close();
    }

    @Test
    void anUnchangedDatabaseIsCopiedWhileItRunsAndALibraryIsNot() throws IOException {
        write("live", 1, "ports: ['8032:8033']");
        compose("live", "up", "--wait").expect();
        exec("live", "db", "echo old >/data/rows; touch /not-restarted");
        exec("live", "web", "cd /library; seq 50001 | xargs touch");

        write("live", 2, "healthcheck: {test: 'false', interval: 1h}\n    ports: ['8032:8033']");
        assertThat(messages(compose("live", "up", "-d")))
                .contains("Copied ", "live_db", "--to 1 --data")
                .containsPattern("library.* is not copied: .* 50000 files");
        exec("live", "web", "echo new >>/files/log; echo -n up >/files/page");
        host.awaitPage("8032/page", "up");
        exec("live", "db", "test -e /not-restarted && echo new >/data/rows");

        assertThat(skep("stack", "rollback", "live", "--data").expect())
                .containsPattern("but not the data of .*library");
        assertThat(exec("live", "db", "cat /data/rows")).isEqualTo("old");
        assertThat(exec("live", "web", "cat /files/log")).isEqualTo("saved-1");
    }

    @Test
    void aMigrationByHandIsUndoneEvenInTheHostsNetwork() throws IOException {
        write("manual", 1, "network_mode: host");
        compose("manual", "up", "--wait").expect();
        exec("manual", "web", "echo 1 >/files/schema");
        compose("manual", "down").expect();

        write("manual", 2, "network_mode: host");
        assertThat(messages(compose("manual", "run", "--rm", "-T", "web", "sh", "-c", "echo 2 >/files/schema")))
                .contains("Copied ");
        assertThat(messages(compose("manual", "up", "-d"))).doesNotContain("Copied ");

        skep("stack", "rollback", "manual", "--data").expect();
        assertThat(exec("manual", "web", "cat /files/schema")).isEqualTo("1");
    }

    @Test
    void aFailureAfterUpIsReportedAndTakesNoWriteBack() throws IOException {
        write("broken", 1, "");
        compose("broken", "up", "--wait").expect();
        compose("broken", "stop").expect();

        write("broken", 2, "entrypoint: [sh, -c, 'sleep 1; exit 1']\n    deploy: {restart_policy: {delay: 100ms}}");
        assertThat(messages(compose("broken", "up", "-d"))).contains("Copied ");
        exec("broken", "db", "echo new >/data/rows");
        Await.untilPrints(() -> skep("stack", "history", "broken"), "service broken_web failed", "broken.before-2");
        assertThat(exec("broken", "db", "cat /data/rows")).isEqualTo("new");
    }

    @Test
    void bothCommandsRollBackAFailedSettingAndCopyBeforeANewImage() throws IOException {
        String[] deploy = {
            "stack", "deploy", "--resolve-image", "never", "-c", file("either").toString()
        };
        write("either", 1, "");
        compose("either", "up", "--wait").expect();
        Await.untilPrints(() -> skep("stack", "history", "either"), "succeeded");

        // As with Compose, a container without a health check would pass --wait in the moment before it exits.
        write(
                "either",
                1,
                "entrypoint: [sh, -c, 'echo bad setting; exit 1']\n    healthcheck: {test: 'false', interval: 1s}\n    deploy: {restart_policy: {delay: 100ms}}");
        assertThat(compose("either", "up", "--wait").expectFailure())
                .contains("bad setting", "the stack was rolled back");
        assertThat(skep(deploy).expectFailure()).contains("bad setting", "the stack was rolled back");

        write("either", 2, "");
        assertThat(skep(deploy).expect()).contains("Copied ", "--to 1 --data");
    }

    /** The database writes all the time, and the web service saves its state only when it is stopped. */
    private void write(String project, int version, String keys) throws IOException {
        Files.createDirectories(lab.state().resolve(project));
        Files.writeString(file(project), """
            volumes: {db: }
            services:
              db:
                image: bb:1
                init: true
                command: sh -c 'while date >>/data/journal; do sleep 0.1; done'
                volumes: ["db:/data"]
              web:
                image: bb:%1$d
                command: sh -c 'trap "echo saved-%1$d >>/files/log; exit" TERM; httpd -p 8033 -h /files; sleep 1d & wait'
                volumes: ["./files:/files", "./library:/library"]
                %2$s
            """.formatted(version, keys));
    }

    private Path file(String project) {
        return lab.state().resolve(project).resolve("compose.yaml");
    }

    private String exec(String project, String service, String script) {
        return compose(project, "exec", "-T", service, "sh", "-c", script).expect();
    }

    private static String messages(Shell.Result result) {
        result.expect();
        return result.err();
    }

    private Shell.Result compose(String project, String... arguments) {
        List<String> all =
                new ArrayList<>(List.of("compose", "-f", file(project).toString()));
        all.addAll(List.of(arguments));
        return skep(all.toArray(String[]::new));
    }

    private Shell.Result skep(String... arguments) {
        List<String> all = List.of(arguments);
        Map<String, String> variables = Map.of("DOCKER_HOST", host.socket());
        // These two use the standard streams of their process.
        return all.contains("exec") || all.contains("run")
                ? SkepCli.runProcess(TIMEOUT, variables, all)
                : SkepCli.run(TIMEOUT, variables, all);
    }
}
