package io.skep.e2e.unattended;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.skep.backup.file.age.AgePrivateKey;
import io.skep.common.ChildJvm;
import io.skep.compose.commit.CommitDeployer;
import io.skep.e2e.lab.Lab;
import io.skep.e2e.lab.LabHost;
import io.skep.e2e.lab.LabRegistry;
import io.skep.e2e.lab.LabSwarm;
import io.skep.e2e.lab.Shell;
import io.skep.http.JsonText;
import java.io.IOException;
import java.io.Writer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Base64;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledIfSystemProperty;

/** Runs the process that deploys a commit against an x64 manager and a worker that reports ARM64. */
@Tag("privileged")
@EnabledIfSystemProperty(
        named = "skep.unattended.faults",
        matches = "true",
        disabledReason = "bin/test --long unattended-faults runs it")
final class CommitDeployerFaultsTest {
    private static final String COMPOSE = """
        x-task: &task
          command: sleep 1000
          init: true
          healthcheck: {test: "true", interval: 500ms}
        secrets:
          key: {file: key}
        services:
          web:
            <<: *task
            image: localhost:5000/shop-web
            build: {context: web, secrets: [key], additional_contexts: {extra: extra}, args: ["WORD=$WORD"]}
            secrets: [key]
            env_file: .env
            deploy: {mode: global}
        """;
    private static final String WORKER = """
          worker:
            <<: *task
            image: localhost:5000/shop-web
            volumes: [./extra:/extra]
            deploy: {placement: {constraints: [node.role == manager]}}
        """;
    private static final String DOCKERFILE = """
        # syntax=docker/dockerfile:1
        FROM --platform=linux/amd64 REGISTRY/bb:1 AS programs
        FROM scratch
        COPY --from=programs / /
        ARG BUILDPLATFORM WORD
        COPY --link . /app
        COPY --from=extra note /app/
        RUN --mount=type=secret,id=key,required base64 /run/secrets/key | tee /encoded
        RUN --mount=type=cache,target=/cache <<END
        echo "built on $BUILDPLATFORM with $WORD" | tee /built
        END
        """;

    private final Lab lab = new Lab("commit");
    private final LabHost manager = lab.add(1);
    private final LabHost arm = lab.add(2);
    private final Path checkout = lab.state().resolve("checkout");
    private final AgePrivateKey key = AgePrivateKey.generate();
    private Map<String, String> logins = Map.of();
    private String dockerfile = "";
    private int number;

    @AfterEach
    void close() {
        lab.close();
    }

    @Test
    void buildsDecryptsAndKeepsTheStackAfterBadCommits() throws Exception {
        try (LabRegistry registry = LabRegistry.withPassword(lab)) {
            start(registry);
            writeProject();
            assertThat(deploy("failed")).contains("skep registry up");
            manager.skep("registry", "up").expect();
            buildsForBothPlatforms();
            keepsUnchangedImages();
            badCommitsChangeNothing();
            prunesServicesButNoVolume();
            buildsWithoutTheLostPlatform();
        }
        manager.stop();
        deploy("retry");
    }

    private void start(LabRegistry registry) {
        manager.startWithContainers("--insecure-registry", registry.address());
        arm.startWithContainers(
                List.of("env", "SKEP_JAVA_OPTIONS=-Dskep.architecture=aarch64"),
                "--insecure-registry",
                registry.address());
        LabSwarm swarm = new LabSwarm(lab);
        swarm.init(manager);
        swarm.join(arm, "worker");
        swarm.assertAllReady(manager);
        String config = "--config=" + lab.state().resolve("login");
        manager.load(lab.image());
        manager.docker(config, "login", "-u", "bee", "-p", "honey", registry.address())
                .expect();
        manager.docker("tag", "bb:1", registry.address() + "/bb:1").expect();
        manager.docker(config, "push", registry.address() + "/bb:1").expect();
        logins = Map.of(
                registry.address(),
                Base64.getUrlEncoder().encodeToString("{\"username\":\"bee\",\"password\":\"honey\"}".getBytes(UTF_8)));
        dockerfile = DOCKERFILE.replace("REGISTRY", registry.address());
    }

    private void writeProject() throws IOException {
        Shell.run("rm", "-rf", checkout.toString()).expect();
        write("compose.yaml", COMPOSE + WORKER);
        write("web/Dockerfile", dockerfile);
        write("web/.dockerignore", "\ufeffDockerfile\r\n.*\r\ndocs\r\npriv[aä]te\r\n!docs/kept\r\n");
        for (String file : List.of("web/docs/kept", "web/docs/draft", "web/private/file", "extra/note")) {
            write(file, "text");
        }
        write("web/large", "x".repeat(20 << 20));
        Files.createSymbolicLink(
                checkout.resolve("web/link"), Files.writeString(lab.state().resolve("outside"), "text"));
        encrypt("key", "nectar");
        encrypt(".env", "WORD=propolis\n");
    }

    private void buildsForBothPlatforms() throws Exception {
        assertThat(deploy("deployed"))
                .contains("build on node " + arm.name(), "built on linux/arm64 with (hidden)")
                .doesNotContain("failed to get the digest");
        assertThat(inTask(arm, "web", "cat /built /encoded /run/secrets/key; echo \" $WORD\""))
                .isEqualTo("built on linux/arm64 with propolis\nbmVjdGFy\nnectar propolis");
        for (LabHost host : List.of(manager, arm)) {
            assertThat(inTask(host, "web", "cd /app; test ! -e link && find .").lines())
                    .containsExactlyInAnyOrder(".", "./docs", "./docs/kept", "./large", "./link", "./note");
        }
        assertThat(inTask(manager, "worker", "cat /built /extra/note"))
                .isEqualTo("built on linux/amd64 with propolis\ntext");
    }

    private void keepsUnchangedImages() throws Exception {
        write("web/docs/draft", "ignored");
        assertThat(deploy("unchanged")).contains("CACHED");
        // As on a new leader.
        manager.docker("builder", "prune", "-af").expect();
        writeProject();
        assertThat(deploy("unchanged")).doesNotContain("Building");
    }

    private void badCommitsChangeNothing() throws Exception {
        String before = specs();
        encrypt("key", "pollen");
        write("compose.yaml", COMPOSE + "    ports: [$WORD]\n");
        assertThat(deploy("failed")).contains("compose.yaml:", "(hidden)");
        write("compose.yaml", COMPOSE);
        write("web/Dockerfile", dockerfile + "RUN exit 3\n");
        assertThat(deploy("failed")).contains("exit code: 3");
        write("web/Dockerfile", "FROM scratch\nADD ssh://git@" + arm.address() + "/a.git /\n");
        assertThat(deploy("failed")).contains("transport 'ssh' not allowed");
        assertThat(specs()).isEqualTo(before);

        write("web/Dockerfile", dockerfile);
        write("compose.yaml", COMPOSE.replace("sleep 1000", "sh -c 'echo crashed with $$WORD; exit 1'"));
        assertThat(deploy("failed")).contains("crashed with (hidden)", "\"Notified\":true");
        assertThat(specs()).isEqualTo(before);
        assertThat(inTask(manager, "web", "cat /run/secrets/key")).isEqualTo("nectar");
        assertThat(repeat("failed")).contains("\"Notified\":true").doesNotContain("The image of service");
        writeProject();
    }

    private void prunesServicesButNoVolume() throws Exception {
        List<String> volumes = manager.docker("volume", "ls", "-q", "-f", "name=^shop_extra-[0-9a-f]*$")
                .lines();
        write("extra/note", "newer");
        deploy("deployed");
        assertThat(inTask(manager, "worker", "cat /app/note /extra/note")).isEqualTo("newernewer");
        write("compose.yaml", COMPOSE);
        deploy("deployed");
        assertThat(manager.docker("service", "ls", "--format", "{{.Name}}").lines())
                .containsExactly("shop_web");
        assertThat(volumes)
                .hasSize(1)
                .isSubsetOf(manager.docker("volume", "ls", "-q").lines());
    }

    private void buildsWithoutTheLostPlatform() throws Exception {
        write("web/Dockerfile", dockerfile + "RUN echo waiting on $BUILDPLATFORM; sleep 120\n");
        assertThat(deploy("retry")).contains("became unreachable");
        manager.docker("node", "update", "--availability", "drain", arm.name()).expect();
        write("web/Dockerfile", dockerfile);
        write("extra/note", "last");
        deploy("deployed");
        assertThat(inTask(manager, "web", "cat /app/note")).isEqualTo("last");
    }

    private String specs() {
        return manager.docker(
                        "service",
                        "inspect",
                        "-f",
                        "{{json .Spec.TaskTemplate.ContainerSpec}}",
                        "shop_web",
                        "shop_worker")
                .expect();
    }

    private static String inTask(LabHost host, String service, String script) {
        return host.docker(
                        "exec",
                        host.docker("ps", "-q", "-f", "name=shop_" + service).expect(),
                        "sh",
                        "-c",
                        script)
                .expect();
    }

    private String deploy(String result) throws Exception {
        number++;
        return repeat(result);
    }

    /** Runs the process with the last ID, and returns its output, which may contain no secret. */
    private String repeat(String result) throws Exception {
        ProcessBuilder command =
                ChildJvm.builder(CommitDeployer.class.getName(), 256).redirectErrorStream(true);
        command.environment().clear();
        command.environment().put("LC_ALL", "C.UTF-8");
        Process process = command.start();
        try (Writer input = process.outputWriter(UTF_8)) {
            input.write(JsonText.compact(Map.of(
                            "ID",
                            "run-" + number,
                            "Socket",
                            manager.socket().replace("unix://", ""),
                            "Stack",
                            "shop",
                            "Commit",
                            "0123456789",
                            "Checkout",
                            checkout.toString(),
                            "Safe",
                            true,
                            "TimeoutSeconds",
                            180,
                            "Logins",
                            logins,
                            "AgeKey",
                            key.fileText()))
                    + "\n");
            input.flush();
            StringBuilder output = new StringBuilder();
            process.inputReader(UTF_8).lines().forEach(line -> {
                output.append(line).append('\n');
                if (line.contains("waiting on linux/arm64")) {
                    arm.kill();
                }
            });
            System.out.print(output);
            assertThat(output)
                    .contains("\"Result\":\"" + result + "\"")
                    .doesNotContain("nectar", "bmVjdGFy", "pollen", "propolis", "honey");
            return output.toString();
        } finally {
            process.destroyForcibly();
        }
    }

    private void encrypt(String path, String text) throws IOException {
        write(path, text);
        Shell.run(
                        "/var/cache/skep-tests/sops/bin/sops",
                        "encrypt",
                        "-i",
                        "--age",
                        key.publicKey().text(),
                        checkout.resolve(path).toString())
                .expect();
    }

    private void write(String path, String text) throws IOException {
        Files.createDirectories(checkout.resolve(path).getParent());
        Files.writeString(checkout.resolve(path), text);
    }
}
