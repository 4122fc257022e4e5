package io.skep.e2e.stack;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.e2e.lab.Lab;
import io.skep.e2e.lab.LabHost;
import io.skep.e2e.lab.LabSwarm;
import io.skep.e2e.lab.Shell;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** The life of a git project's mounted files: first deploy, changes on both sides, a fresh clone and a rollback. */
@Tag("privileged")
class GitProjectTest {
    private static final String FILE = """
            services:
              web:
                image: bb:1
                user: "1000"
                command: /opt/app/run
                stop_grace_period: 100ms
                deploy: {update_config: {monitor: 500ms}, placement: {constraints: [node.role == worker]}}
                volumes:
                  - ./app:/opt/app:ro
                  - ./conf:/conf
                  - ./data:/data
                  - ./acme.json:/acme.json
            """;

    private final Lab lab = new Lab("gitprj");
    private final LabHost manager = lab.add(1);
    private final LabHost worker = lab.add(2);
    private Path project = lab.state().resolve("first");

    @AfterEach
    void close() {
        lab.close();
    }

    @Test
    void filesFollowTheProjectAndDataStays() throws IOException {
        manager.startWithContainers();
        worker.startWithContainers();
        worker.load(lab.image());
        LabSwarm swarm = new LabSwarm(lab);
        swarm.init(manager);
        swarm.join(worker, "worker");
        sh("""
                mkdir app conf data
                printf '#!/bin/sh\\nexec sleep 3600\\n' >app/start; chmod 750 app/start; ln -s start app/run
                echo 1 | tee app/version conf/ours conf/theirs >data/rows
                echo moved >conf/old; echo 1 >data/app.ini
                git init -q; git add app conf compose.yaml
                install -m 600 /dev/null acme.json
                """);

        assertThat(stack("deploy", "--max-ship-size=10").expectFailure())
                .contains("failed to ship ./app: it exceeds the limit of 10 B", "--max-ship-size");
        stack("deploy").expect();
        assertThat(exec("stat -c '%a %N' /opt/app/start /opt/app/run /acme.json; touch /opt/app/x 2>&1 || true")
                        .lines())
                .containsExactly(
                        "750 /opt/app/start",
                        "777 '/opt/app/run' -> 'start'",
                        "600 /acme.json",
                        "touch: /opt/app/x: Read-only file system");
        exec("echo app | tee /conf/theirs /acme.json >>/data/rows");

        sh("echo 2 | tee app/version conf/ours conf/theirs; git -c user.name=a -c user.email=a@b commit -qam 2");
        Shell.Result diff = stack("diff");
        assertThat(diff.expect())
                .contains("~ ./app/version: 2 B -> 2 B, new content", "~ ./conf/ours", "restarts shop_web.1")
                .doesNotContain("sha256");
        assertThat(diff.err())
                .contains("skep stack deploy shop --overwrite ./conf/theirs")
                .doesNotContain("--overwrite ./acme.json");
        assertThat(contents()).isEqualTo("1 1 app 1 app app");
        stack("deploy").expect();
        assertThat(contents()).isEqualTo("2 2 app 1 app app");

        manager.skep("stack", "rollback", "shop").expect();
        assertThat(contents()).isEqualTo("1 1 app 1 app app");
        stack("deploy", "--overwrite=conf/theirs").expect();
        assertThat(contents()).isEqualTo("2 2 2 1 app app");

        sh("git mv conf/old conf/new; git -c user.name=a -c user.email=a@b commit -qm 3; echo 2 >data/app.ini");
        Shell.Result moved = stack("deploy");
        moved.expect();
        assertThat(moved.err()).doesNotContain("differs from the project", "pinned volume");
        String listing = "echo $(ls /conf) $(cat /data/app.ini)";
        assertThat(exec(listing)).isEqualTo("new ours theirs 2");
        manager.skep("stack", "rollback", "shop").expect();
        assertThat(exec(listing)).isEqualTo("old ours theirs 1");
        stack("deploy").expect();
        assertThat(exec(listing)).isEqualTo("new ours theirs 2");
        assertThat(contents()).isEqualTo("2 2 2 1 app app");

        // A clone has neither ./data nor acme.json.
        sh("git clone -q . ../second; chmod 750 ../second/app/start");
        project = lab.state().resolve("second");
        assertThat(stack("deploy").expect()).contains("Stack shop is up to date.");
    }

    private String contents() {
        return exec("echo $(cat /opt/app/version /conf/ours /conf/theirs /data/rows /acme.json)");
    }

    private String exec(String script) {
        return manager.docker("exec", "shop_web.1", "sh", "-c", script).expect();
    }

    private void sh(String script) throws IOException {
        Files.writeString(Files.createDirectories(project).resolve("compose.yaml"), FILE);
        Shell.run("env", "--chdir", project.toString(), "sh", "-ec", script).expect();
    }

    private Shell.Result stack(String command, String... flags) {
        List<String> arguments = new ArrayList<>(
                List.of("stack", command, "shop", "--resolve-image=never", "-c", project + "/compose.yaml"));
        arguments.addAll(List.of(flags));
        return manager.skep(arguments.toArray(String[]::new));
    }
}
