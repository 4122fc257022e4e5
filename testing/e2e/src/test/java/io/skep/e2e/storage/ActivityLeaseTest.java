package io.skep.e2e.storage;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.e2e.lab.Await;
import io.skep.e2e.lab.EngineKind;
import io.skep.e2e.lab.Lab;
import io.skep.e2e.lab.LabHost;
import io.skep.e2e.lab.LabSwarm;
import io.skep.e2e.lab.Shell;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Requests that wait for a command of {@code skep run}. */
@Tag("privileged")
class ActivityLeaseTest {
    private final Lab lab = new Lab("lease");
    private final LabSwarm swarm = new LabSwarm(lab);
    private final LabHost leader = lab.add(1);
    private final LabHost source = lab.add(2);
    private final LabHost target = lab.add(3);

    @AfterEach
    void close() {
        lab.close();
    }

    @Test
    void onlyTheRequestOfTheKilledManagerEnds() throws Exception {
        leader.start(EngineKind.SKEP);
        deploy();
        var run = startMigration();
        var orphaned = inBackground(leader, "volume", "rename", "data", "lost");
        awaitStatus("Waiting    the rename of volume data");
        Path exported = lab.state().resolve("exported");
        var export = inBackground(target, "volume", "export", "data", exported.toString());
        awaitStatus("Waiting    the export of volume data");
        source.skep("volume", "move", "data", "--to", target.name(), "--detach").expect();

        leader.kill();

        orphaned.get(1, TimeUnit.MINUTES).expectFailure();
        Await.untilMatches(
                "the expiry of the rename",
                Duration.ofSeconds(90),
                () -> source.skep("status").out(),
                text -> text.contains("Waiting    the export")
                        && text.contains("Waiting    the move")
                        && !text.contains("the rename"));
        Files.createFile(data(source).resolve("go"));
        run.get(1, TimeUnit.MINUTES).expect();
        export.get(1, TimeUnit.MINUTES).expect();
        assertThat(exported.resolve("result")).hasContent("migrated");
        assertThat(data(target).resolve("result")).hasContent("migrated");
    }

    private CompletableFuture<Shell.Result> startMigration() {
        var run = inBackground(
                source,
                "run",
                "db",
                "sh",
                "-c",
                "until [ -e /data/go ]; do sleep 0.1; done; echo migrated > /data/result");
        awaitStatus("Running    a \"skep run\" command");
        return run;
    }

    private void deploy() {

        Stream.of(source, target).parallel().forEach(host -> {
            host.startWithContainers(List.of("env", "DOCKER_SERVICE_PREFER_OFFLINE_IMAGE=1"));
            host.load(lab.image());
        });
        swarm.init(leader);
        swarm.join(source, "manager");
        source.docker(
                        "service",
                        "create",
                        "--no-resolve-image",
                        "--name=db",
                        "--constraint=node.hostname!=" + leader.name(),
                        "--stop-signal=SIGKILL",
                        "--entrypoint=env",
                        "--mount=src=data,dst=/data,volume-label=io.skep.volume=pinned",
                        "bb:1",
                        "sleep",
                        "1000")
                .expect();
        swarm.join(target, "manager");
        source.skep("stop", "db").expect();
    }

    private static Path data(LabHost host) {
        return host.directory().resolve("data/engine/volumes/data/_data");
    }

    private void awaitStatus(String line) {
        Await.untilContains(() -> source.skep("status").out(), line);
    }

    private static CompletableFuture<Shell.Result> inBackground(LabHost host, String... arguments) {
        return CompletableFuture.supplyAsync(
                () -> host.skep(arguments), Thread.ofPlatform().daemon()::start);
    }
}
