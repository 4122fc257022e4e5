package io.skep.e2e.unattended;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.api.NotificationServers;
import io.skep.e2e.lab.Await;
import io.skep.e2e.lab.DebianHost;
import io.skep.e2e.lab.DebianLab;
import io.skep.e2e.lab.LabTlsRegistry;
import io.skep.e2e.lab.ProvisionedLab;
import io.skep.e2e.manual.ManualPage;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.function.Supplier;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledIfSystemProperty;

/**
 * Follows the README of {@code examples/home-cluster} on three hosts. The second is also the git and backup server, and
 * the third reports ARM64. Images made of Debian's packages replace those of Docker Hub.
 */
@Tag("privileged")
@EnabledIfSystemProperty(
        named = "skep.unattended.faults",
        matches = "true",
        disabledReason = "bin/test --long unattended-faults runs it")
final class HomeClusterFaultsTest {
    private static final Path HOME = Path.of(System.getProperty("skep.home"));
    private static final Duration TIMEOUT = Duration.ofMinutes(5);

    private final DebianLab lab;
    private final String floatingAddress;

    HomeClusterFaultsTest() throws IOException {
        lab = new DebianLab("homex");
        floatingAddress = lab.net() + ".250";
    }

    @Test
    void runsTheExample() throws Exception {
        try (lab) {
            Path packages = DebianLab.packages();
            List<DebianHost> hosts = lab.addBare(1, 2, 3);
            DebianHost server = hosts.get(1);
            try (LabTlsRegistry registry = new LabTlsRegistry(lab.network());
                    NotificationServers messages = new NotificationServers(
                            lab.network().state(), lab.network().gateway())) {
                prepareHosts(hosts);
                lab.shell("git clone " + server.name() + ":/srv/home.git home; cp -rT " + HOME
                                + "/examples/home-cluster home")
                        .expect();
                run(
                        "git switch -c main; git config push.default current; git config user.name test; git config user.email test@example.test");
                adaptClusterFile(server, registry, messages);
                replaceImages(registry);
                followReadme(server, messages, packages);

                servesTheStacks(hosts);
                deploysAPushWithAnEncryptedFile();
                reportsABadCommit(messages);
                assertThat(onCluster("skep backup run; skep backup status"))
                        .containsPattern("db +20")
                        .containsPattern("files +20")
                        .doesNotContain("Missing", "unprotected");
                assertThat(run("skep cluster plan --package " + packages)).containsIgnoringCase("no changes");
                Await.until(
                        "nothing needs attention",
                        TIMEOUT,
                        () -> lab.shell("skep --context home status").status() == 0,
                        () -> lab.shell("skep --context home status").out());
            }
        }
    }

    private static void prepareHosts(List<DebianHost> hosts) {
        for (DebianHost host : hosts) {
            host.shell("install -m 600 key /root/.ssh/id_ed25519; echo \"* $(cat key.pub)\" >/root/.ssh/known_hosts")
                    .expect();
        }
        hosts.get(1)
                .shell("git init --bare --initial-branch=main /srv/home.git")
                .expect();
        hosts.get(2)
                .shell("systemctl set-environment SKEP_JAVA_OPTIONS=-Dskep.architecture=aarch64")
                .expect();
    }

    private void adaptClusterFile(DebianHost server, LabTlsRegistry registry, NotificationServers messages)
            throws IOException {
        replace("cluster.yaml", "(?s)user: admin.*engine: docker}", """
        hosts:
          - {address: homex1, role: manager, labels: {disk: ssd}}
          - {address: homex2}
          - {address: homex3, user: pi}
        daemon: {insecure-registries: ["%s"]}
        """.formatted(registry.address()));
        replace("cluster.yaml", "192.168.1.250", floatingAddress);
        // The hosts' root file system lacks the extended attributes that a brick needs.
        replace("cluster.yaml", "oak, elm, ash]", "homex1, homex2, homex3]\n  brick: /var/lib/docker/brick");
        replace("cluster.yaml", "backup@nas", "root@" + server.address());
        replace("cluster.yaml", "git@git.example.com:", "root@" + server.address() + ":/srv/");
        Path token = Files.writeString(lab.laptop().resolve("token"), messages.createNtfyToken());
        replace("cluster.yaml", "type: ntfy,", "type: ntfy, token-file: " + token + ",");
        replace("cluster.yaml", "url-file:", "ca-cert-file: " + messages.certificateFile() + ", url-file:");
    }

    private void replaceImages(LabTlsRegistry registry) throws IOException {
        lab.shell(HOME + "/testing/e2e/src/test/data/apps/make-image postgres postgres.tar")
                .expect();
        // From an OCI layout, skopeo pushes the layers without compressing them again.
        lab.shell("""
        mkdir -p postgres/blobs/sha256; cd postgres; tar -xf ../postgres.tar
        blob() {
          digest=$(openssl dgst -sha256 -r $1 | cut -c -64)
          printf '{"mediaType":"application/vnd.oci.image.%s","digest":"sha256:%s","size":%s}' $2 $digest $(stat -c %s $1)
          mv $1 blobs/sha256/$digest
        }
        layers=$(for name in base postgres files; do blob $name.tar.gz layer.v1.tar+gzip; echo; done | paste -sd,)
        printf '{"schemaVersion":2,"config":%s,"layers":[%s]}' $(blob config.json config.v1+json) $layers >manifest.json
        printf '{"schemaVersion":2,"manifests":[%s]}' $(blob manifest.json manifest.v1+json) >index.json
        echo '{"imageLayoutVersion":"1.0.0"}' >oci-layout
        """).expect();
        registry.push(lab.laptop().resolve("postgres"), "postgres:1.0");
        registry.push(lab.network().image("rclone:1", List.of("/usr/bin/rclone")), "rclone:1.0");
        registry.push(lab.network().image("busybox:1", List.of()), "busybox:1");
        replace("stacks/db/compose.yaml", "image: postgres:.*", "image: " + registry.address() + "/postgres:1.0");
        replace("stacks/files/compose.yaml", "image: rclone/.*", "image: " + registry.address() + "/rclone:1.0");
        replace(
                "stacks/hello/app/Dockerfile",
                "FROM busybox:.*",
                "FROM --platform=linux/amd64 " + registry.address() + "/busybox:1\nFROM scratch\nCOPY --from=0 / /");
    }

    private void followReadme(DebianHost server, NotificationServers messages, Path packages) throws IOException {
        replace("README.md", "git.example.com", server.address());
        replace("README.md", "https://ntfy.example.com/TOPIC", messages.ntfyUrl());
        replace(
                "README.md",
                "https://monitor.example.com/TOKEN",
                messages.ntfyUrl().replace(NotificationServers.TOPIC, "v1/health"));
        replace("README.md", "(?m)^skep cluster apply", "$0 --package " + packages + "\nexport DOCKER_CONTEXT=home");
        List<String> blocks = commands(lab.laptop().resolve("home/README.md"));
        assertThat(blocks).hasSize(2);
        run(blocks.getFirst());
        run("ssh " + server.name() + " 'cat >>.ssh/authorized_keys' <secrets/deploy-key.pub");
        run(blocks.getLast());
        assertThat(run("git ls-files")).contains("cluster.yaml").doesNotContain("secrets/");
        assertThat(messages.ntfyMessages()).isNotEmpty();
    }

    private void servesTheStacks(List<DebianHost> hosts) {
        onCluster("skep stack sync files; skep stack sync db");
        awaitOutput(
                "busybox nslookup -type=a hello.home " + floatingAddress, "hello.home\nAddress: " + floatingAddress);
        for (String platform : List.of("linux/amd64", "linux/arm64")) {
            awaitOutput(curl("https://hello.home"), "Built for " + platform);
        }
        awaitOutput(curl("-i https://files.home"), "401");
        run(". secrets/files.env; " + curl("-f -u family:$PASSWORD -X PUT -d shared https://files.home/note"));
        Await.untilEquals(
                "another node has the file",
                TIMEOUT,
                "shared",
                () -> hosts.getLast()
                        .shell("cat /mnt/skep/files_data/_data/note")
                        .out());
        awaitOutput(
                "busybox nslookup -type=a postgres.home " + floatingAddress, "postgres.home\nAddress: " + lab.net());
        assertThat(onCluster(
                        ". secrets/db.env; docker exec -e PGPASSWORD=$PASSWORD $(docker ps -qf name=db_postgres) psql -h "
                                + floatingAddress + " -U home -Atc 'select 6 * 7'"))
                .isEqualTo("42");
    }

    private void deploysAPushWithAnEncryptedFile() throws IOException {
        String database = onCluster("docker service ps -q db_postgres");
        onCluster("PATH=$PATH:/var/cache/skep-tests/sops/bin; cd stacks/hello\n"
                + String.join("\n", ManualPage.commands("guides/image-updates.md", "## Encrypt secrets")));
        replace(
                "stacks/hello/compose.yaml",
                "\\z",
                "    secrets: [token]\nsecrets: {token: {environment: API_TOKEN}}\n");
        replace("stacks/hello/app/index.html", "Hello", "Good morning");
        onCluster("git add .; git commit -m Greet; git push; skep stack sync hello; skep stack sync db");
        assertThat(run(curl("https://hello.home"))).contains("Good morning");
        assertThat(
                        onCluster(
                                "docker exec $(docker inspect -f '{{.Status.ContainerStatus.ContainerID}}' $(docker service ps -qf desired-state=running hello_web | head -1)) cat /run/secrets/token"))
                .isEqualTo("example");
        assertThat(onCluster("docker service ps -q db_postgres")).isEqualTo(database);
    }

    private void reportsABadCommit(NotificationServers messages) throws IOException {
        replace("stacks/hello/app/Dockerfile", "\\z", "RUN exit 3\n");
        onCluster("git commit -am Break; git push; ! skep stack sync hello");
        Await.until(
                "the failure is reported",
                TIMEOUT,
                () -> messages.ntfyMessages().stream()
                        .anyMatch(message -> message.body().contains("exit code: 3")),
                () -> messages.ntfyMessages().toString());
        assertThat(run(curl("https://hello.home"))).contains("Good morning");
        onCluster("git revert --no-edit HEAD; git push; skep stack sync hello");
    }

    private static List<String> commands(Path page) throws IOException {
        return Pattern.compile("(?s)```sh\n(.*?)```")
                .matcher(Files.readString(page))
                .results()
                .map(block -> block.group(1))
                .toList();
    }

    private String curl(String arguments) {
        return "curl -sS -m 30 --noproxy '*' --cacert secrets/ca.pem --connect-to ::" + floatingAddress + ": "
                + arguments;
    }

    private void awaitOutput(String command, String expected) {
        Supplier<String> output =
                () -> lab.shell("cd home; exec 2>&1; " + command).out();
        Await.until(command + " prints " + expected, TIMEOUT, () -> output.get().contains(expected), output);
    }

    private void replace(String name, String pattern, String replacement) throws IOException {
        Path file = lab.laptop().resolve("home").resolve(name);
        String text = Files.readString(file);
        assertThat(text).containsPattern(pattern);
        Files.writeString(file, text.replaceAll(pattern, replacement));
    }

    private String onCluster(String lines) {
        return run("export DOCKER_CONTEXT=home; " + lines);
    }

    private String run(String lines) {
        return new ProvisionedLab(lab).run(0, "cd home; " + lines);
    }
}
