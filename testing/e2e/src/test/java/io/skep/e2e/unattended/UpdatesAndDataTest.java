package io.skep.e2e.unattended;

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
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** Updates and rollbacks of an app whose data is used by a command, renamed, moved, or left behind by its image. */
class UpdatesAndDataTest {
    private static final String IMAGE = "localhost:5000/shop/app:";

    private final Lab lab = new Lab("updat");
    private final LabHost host = lab.add(1);
    private final LabHost worker = lab.add(2);
    private final LabSwarm swarm = new LabSwarm(lab);
    private final Path repository = lab.state().resolve("shop");

    @AfterEach
    void close() {
        lab.close();
    }

    @Test
    void keepsTheData() throws IOException {
        host.startWithContainers();
        host.load(lab.image());
        swarm.init(host);
        host.skep("registry", "up").expect();
        publish("1.0.0", "/db/data");
        publish("2.0.0", "/db/data");
        Shell.run("git", "init", "--initial-branch=main", repository.toString()).expect();
        commit("1.0.0");
        host.skep("stack", "follow", "--interval=1h", "shop", "file://" + repository)
                .expect();

        aCommitWaitsForACommand();
        anImageThatMovesItsVolumeWaits();
        aRollbackFollowsARename();
        aMoveWarnsAboutTheCopies();
    }

    private void aCommitWaitsForACommand() throws IOException {
        CompletableFuture<Shell.Result> run = CompletableFuture.supplyAsync(
                () -> SkepCli.runProcess(
                        Shell.COMMAND_TIMEOUT,
                        Map.of("DOCKER_HOST", host.socket()),
                        List.of("run", "shop_app", "sh", "-c", "cd /db/data; mkfifo go; cat go >>log; rm go")),
                Thread::startVirtualThread);
        Await.untilSucceeds(() -> exec("test -p /db/data/go"));
        commit("2.0.0");
        CompletableFuture<Shell.Result> sync =
                CompletableFuture.supplyAsync(() -> host.skep("stack", "sync", "shop"), Thread::startVirtualThread);
        Await.untilContains(() -> host.skep("status").out(), "commit ", " is waiting for ");

        exec("echo command >/db/data/go").expect();
        run.join().expect();
        sync.join().expect();
        assertThat(exec("cat /db/data/log").expect().lines()).containsExactly("1.0.0", "command", "2.0.0");
    }

    private void anImageThatMovesItsVolumeWaits() throws IOException {
        String warning = "has its volume at /db, so it may start without the data in /db/data";
        publish("2.0.1", "/db");
        assertThat(host.skep("update", "run").expect()).contains("skipping", warning);
        assertThat(host.skep("status").out()).contains("would leave data behind", "skep update run shop_app");

        commit("2.0.1");
        assertThat(host.skep("stack", "sync", "shop").expectFailure()).contains(warning);
        assertThat(host.skep("stack", "diff", "-c", repository + "/compose.yaml", "shop")
                        .err())
                .contains(warning, "volume /db is kept");
        host.skep("stack", "unfollow", "shop").expect();

        host.skep("update", "run", "shop_app").expect();
        host.skep("restart", "shop_app").expect();
        assertThat(exec("cat /db/log").expect().lines()).containsExactly("2.0.1", "2.0.1");
    }

    private void aRollbackFollowsARename() {
        exec("echo rejected >>/db/data/log").expect();
        host.skep("volume", "rename", "shop_data", "shop_orders").expect();
        host.skep("stack", "rollback", "shop", "--data").expect();

        assertThat(exec("cat /db/data/log").expect().lines()).containsExactly("1.0.0", "command", "2.0.0", "2.0.0");
    }

    private void aMoveWarnsAboutTheCopies() {
        worker.startWithContainers();
        swarm.join(worker, "worker");

        assertThat(host.skep("volume", "move", "shop_orders", "--to", worker.name())
                        .err())
                .contains("safe updates do not move");
        assertThat(host.skep("status").out()).contains("safe updates do not move");
        assertThat(host.skep("stack", "rollback", "shop", "--to=1", "--data").expectFailure())
                .contains("was moved");
    }

    private Shell.Result exec(String script) {
        return host.docker("exec", "shop_app.1", "sh", "-c", script);
    }

    private void publish(String version, String volume) {
        host.docker(
                        "commit",
                        "--change=VOLUME " + volume,
                        "--change=CMD echo " + version + " >>" + volume + "/log; exec sleep 3600",
                        host.docker("create", "bb:1", "true").expect(),
                        IMAGE + version)
                .expect();
        host.docker("push", IMAGE + version).expect();
    }

    private void commit(String version) throws IOException {
        Files.writeString(repository.resolve("compose.yaml"), """
                services:
                  app:
                    image: %s
                    stop_grace_period: 0s
                    volumes: [data:/db/data]
                    healthcheck: {test: pidof sleep, interval: 300ms}
                    deploy: {labels: {io.skep.update: patch}}
                volumes: {data: {}}
                """.formatted(IMAGE + version));
        String directory = repository.toString();
        Shell.run("git", "-C", directory, "add", ".").expect();
        Shell.run(
                        "git",
                        "-C",
                        directory,
                        "-c",
                        "user.name=test",
                        "-c",
                        "user.email=test@example.test",
                        "commit",
                        "-m",
                        version)
                .expect();
    }
}
