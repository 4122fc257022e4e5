package io.skep.e2e.container;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.e2e.lab.Await;
import io.skep.e2e.lab.Lab;
import io.skep.e2e.lab.LabHost;
import io.skep.e2e.lab.LabRegistry;
import io.skep.e2e.lab.LabSwarm;
import io.skep.e2e.lab.Shell;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** Tests what a node removes from a small disk that fills up, and what it keeps. */
class DiskCollectionTest {
    private final Lab lab = new Lab("diskgc");
    private final LabSwarm swarm = new LabSwarm(lab);
    private final LabHost host = lab.add(1, "--disk", "256M");
    private final String data = host.directory() + "/data";

    @AfterEach
    void close() {
        lab.close();
    }

    @Test
    void removesOnlyWhatCanBePulledOrBuiltAgain() throws Exception {
        try (LabRegistry registry = new LabRegistry(lab)) {
            String repository = registry.address() + "/app";
            host.startWithContainers("--insecure-registry", registry.address());
            swarm.init(host);
            host.load(lab.image());
            for (String tag : List.of("rollback", "current", "deleted", "alias", "reused", "stale")) {
                importImage(repository + ":" + tag, tag.equals("stale") ? 12 << 20 : 1 << 10);
                host.docker("push", "-q", repository + ":" + tag).expect();
            }
            host.docker("create", "--name=once", repository + ":reused", "none").expect();
            host.docker("rm", "once").expect();
            host.docker("tag", repository + ":alias", repository + ":only-here").expect();
            deleteFromRegistry(repository + ":deleted");
            host.docker("service", "create", "-d", "--name=app", "--replicas=0", repository + ":rollback")
                    .expect();
            host.docker("service", "update", "-d", "--image", repository + ":current", "app")
                    .expect();
            host.docker("run", "--rm", "-v", "unused:/data", "bb:1", "touch", "/data/kept")
                    .expect();
            Path context = Files.createDirectories(lab.state().resolve("context"));
            Files.writeString(context.resolve("Dockerfile"), "FROM bb:1\nRUN echo built >/built\n");
            host.docker("build", "-q", "-t", "built:1", context.toString()).expect();
            assertThat(buildCacheEntries()).isPositive();

            fillTo(87);
            Await.until("the stale image is removed", LabSwarm.SOON, () -> !tags().contains("stale"), this::log);
            assertThat(tags()).as("an image that was used later").contains("reused");

            fillTo(93);
            Await.until(
                    "all garbage is removed",
                    LabSwarm.SOON,
                    () -> !tags().contains("reused") && buildCacheEntries() == 0,
                    this::log);
            assertThat(host.docker("images", "--format", "{{.Repository}}:{{.Tag}}")
                            .lines())
                    .contains("bb:1", "bb:2", "built:1");
            assertThat(tags()).contains("rollback", "current", "deleted", "alias", "only-here");
            host.docker("run", "--rm", "-v", "unused:/data", "built:1", "cat", "/data/kept", "/built")
                    .expect();
            Await.until(
                    "the node reports its disk",
                    LabSwarm.SOON,
                    () -> host.docker("info").err().contains("is more than 90% full"),
                    this::log);
            host.docker("pull", "-q", repository + ":reused").expect();
        }
    }

    private void importImage(String name, int bytes) throws IOException {
        byte[] content = new byte[bytes];
        new Random(name.hashCode()).nextBytes(content);
        Files.write(lab.state().resolve("content"), content);
        String archive = lab.state() + "/content.tar";
        Shell.run("tar", "-C", lab.state().toString(), "-cf", archive, "content")
                .expect();
        host.docker("import", archive, name).expect();
    }

    private void deleteFromRegistry(String image) {
        String name = host.docker("inspect", "--format", "{{index .RepoDigests 0}}", image)
                .expect();
        Path revisions =
                lab.state().resolve("registry/docker/registry/v2/repositories/app/_manifests/revisions/sha256");
        Shell.run("rm", "-r", revisions + "/" + name.substring(name.lastIndexOf(':') + 1))
                .expect();
    }

    /** Allocates a file, so that the disk is used to that percentage. */
    private void fillTo(int percent) {
        host.exec("sh", "-c", """
                        set -- $(df -B1 --output=used,avail "$0" | tail -n 1) "$1"
                        fallocate -l $((($1 + $2) * $3 / 100 - $1)) "$0/filler-$3"
                        """, data, String.valueOf(percent)).expect();
    }

    private List<String> tags() {
        return host.docker("images", "--format", "{{.Tag}}").lines();
    }

    private long buildCacheEntries() {
        return host.docker("system", "df", "--format", "{{.Type}}={{.TotalCount}}").lines().stream()
                .filter(line -> line.startsWith("Build Cache="))
                .mapToLong(line -> Long.parseLong(line.substring(line.indexOf('=') + 1)))
                .sum();
    }

    private String log() {
        return Shell.run("grep", "disk", host.log().toString()).out()
                + host.exec("df", data).out();
    }
}
