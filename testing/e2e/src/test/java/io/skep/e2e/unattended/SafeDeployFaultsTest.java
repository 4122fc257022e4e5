package io.skep.e2e.unattended;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.e2e.lab.Await;
import io.skep.e2e.lab.Lab;
import io.skep.e2e.lab.LabHost;
import io.skep.e2e.lab.LabSwarm;
import io.skep.e2e.lab.Shell;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledIfSystemProperty;

/** Runs {@code skep stack deploy --safe} with a migration job, a secret, pruning, refusals and a cancellation. */
@EnabledIfSystemProperty(
        named = "skep.unattended.faults",
        matches = "true",
        disabledReason = "bin/test --long unattended-faults runs it")
class SafeDeployFaultsTest {
    private static final String APP = """
            secrets:
              key: {file: key}
            volumes:
              data:
            services:
              app:
                image: bb:1
                command: httpd -f -h /etc
                stop_signal: SIGKILL
                volumes: ["data:/data"]
                secrets: [key]
                ports: ["8080:80"]
                healthcheck: {test: test ! -e /data/hang, interval: 500ms, retries: 1000}
            """;
    private static final String MIGRATION = """
                depends_on:
                  migrate: {condition: service_completed_successfully}
              migrate:
                image: bb:1
                command: sh -c 'SCRIPT'
                restart: "no"
                volumes: ["data:/data"]
            """;
    private static final String EXTRA = """
              extra:
                image: bb:1
                stop_signal: SIGKILL
                ports: ["8081:80"]
            """;

    private final Lab lab = new Lab("safed");
    private final LabHost host = lab.add(1);

    @BeforeEach
    void start() {
        host.startWithContainers();
        host.load(lab.image());
        new LabSwarm(lab).init(host);
    }

    @AfterEach
    void close() {
        lab.close();
    }

    @Test
    void whateverFailsLeavesThePreviousVersion() throws IOException {
        deploy("one", migration("exit 1"), "--safe").expectFailure();
        assertThat(host.docker("service", "ls", "-q").expect()
                        + host.docker("secret", "ls", "-q").expect())
                .isEmpty();
        String first = migration("touch /data/v1") + EXTRA;
        deploy("one", first, "--safe").expect();

        String container = container();
        assertThat(deploy("two", first + "    volumes: [/tmp:/uploads]\n", "--safe")
                        .expectFailure())
                .contains("/uploads of service shop_extra cannot be copied");
        assertThat(container()).isEqualTo(container);

        assertThat(deploy("two", migration("touch /data/v2; echo no such column; exit 1"), "--safe")
                        .expectFailure())
                .contains(
                        "its data were restored", "service shop_migrate failed", "no such column", "shop_data.failed-")
                .doesNotContain("not healthy");
        assertRuns(first);

        deploy("two", migration("touch /data/hang"), "--safe", "--detach").expect();
        Await.untilPrints(this::content, "hang");
        assertThat(host.skep("stack", "rm", "shop").expectFailure()).contains("is in progress");
        assertThat(host.skep("stack", "rollback", "shop").expect()).contains("was cancelled");
        assertRuns(first);

        String swappedPorts = migration("touch /data/v2").replace("8080", "8082") + EXTRA.replace("8081", "8080");
        deploy("two", swappedPorts + "    depends_on: [app]\n", "--safe").expect();
        assertThat(content().expect()).isEqualTo("v1 v2 two");
        host.skep("stack", "rollback", "shop", "--data").expect();
        assertRuns(first);
        Await.untilPrints(this::request, "status 200");
    }

    /** Prints how long clients get no response during an ordinary and a safe update. */
    @Test
    void measures() throws IOException {
        deploy("one", APP).expect();
        host.docker("exec", container(), "sh", "-c", "dd if=/dev/urandom of=/data/big bs=1M count=1024 conv=fsync")
                .expect();
        for (String flag : List.of("--quiet", "--safe")) {
            Await.untilPrints(this::request, "status 200");
            AtomicBoolean done = new AtomicBoolean();
            CompletableFuture<Duration> outage =
                    CompletableFuture.supplyAsync(() -> longestOutage(done), Thread::startVirtualThread);
            long start = System.nanoTime();
            try {
                deploy(flag, APP, flag).expect();
                Await.untilPrints(this::request, "status 200");
            } finally {
                done.set(true);
            }
            System.out.println("update of 1 GiB with " + flag + ": "
                    + Duration.ofNanos(System.nanoTime() - start).toMillis() + " ms, of which unreachable "
                    + outage.join().toMillis() + " ms");
            assertThat(content().expect()).isEqualTo("big " + flag);
        }
    }

    private Duration longestOutage(AtomicBoolean done) {
        long longestNanos = 0;
        for (long last = System.nanoTime();
                !done.get();
                LockSupport.parkNanos(Duration.ofMillis(50).toNanos())) {
            boolean reached = request().status() == 0;
            longestNanos = Math.max(longestNanos, System.nanoTime() - last);
            last = reached ? System.nanoTime() : last;
        }
        return Duration.ofNanos(longestNanos);
    }

    private Shell.Result request() {
        return host.exec(
                "curl",
                "-s",
                "--noproxy",
                "*",
                "-m5",
                "--connect-timeout",
                "0.1",
                "-o/dev/null",
                "-wstatus %{http_code}",
                host.address() + ":8080/hostname");
    }

    private void assertRuns(String first) throws IOException {
        assertThat(content().expect()).isEqualTo("v1 one");
        assertThat(deploy("one", first, "--safe").expect()).contains("is up to date");
    }

    private static String migration(String script) {
        return APP + MIGRATION.replace("SCRIPT", script);
    }

    private Shell.Result deploy(String secret, String stack, String... flags) throws IOException {
        Files.writeString(lab.state().resolve("key"), secret);
        // An image that is named by its ID is never pulled.
        String image = host.docker("image", "inspect", "-f{{.Id}}", "bb:1").expect();
        Path file = Files.writeString(lab.state().resolve("shop.yaml"), stack.replace("bb:1", image));
        return host.skep(Stream.concat(
                        Stream.of("stack", "deploy", "--prune", "--resolve-image=never", "-c", file.toString(), "shop"),
                        Stream.of(flags))
                .toArray(String[]::new));
    }

    private String container() {
        return host.docker("ps", "-q", "--filter=name=shop_app").expect();
    }

    private Shell.Result content() {
        return host.docker("exec", container(), "sh", "-c", "echo $(ls /data) $(cat /run/secrets/key)");
    }
}
