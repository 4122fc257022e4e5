package io.skep.api.engine;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.api.DockerCli;
import io.skep.api.EngineFixture;
import io.skep.api.PlainRegistry;
import io.skep.api.SocketApi;
import io.skep.engine.workspace.BuildWorkspace.CacheRecord;
import java.net.URLEncoder;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.Timeout;

/** Tests the local and registry build caches with the real docker CLI. */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@Timeout(240)
@Tag("privileged")
class BuildCacheTest {
    private EngineFixture served;
    private DockerCli docker;
    private PlainRegistry registry;
    private String address;
    private Path context;

    @BeforeAll
    void start() throws Exception {
        served = new EngineFixture("/skep-build-cache-test");
        served.importImage();
        Path config = served.directory.resolve("config");
        Path plugins = Files.createDirectories(config.resolve("cli-plugins"));
        Files.createSymbolicLink(
                plugins.resolve("docker-buildx"),
                Path.of(System.getProperty("skep.newer.docker"), "usr/libexec/docker/cli-plugins/docker-buildx"));
        docker = new DockerCli(
                DockerCli.programs().findFirst().orElseThrow(),
                Map.of("DOCKER_HOST", "unix://" + served.socket(), "DOCKER_CONFIG", config.toString()));
        registry = new PlainRegistry(served.directory);
        address = registry.address();
        context = Files.createDirectories(served.directory.resolve("context"));
    }

    @BeforeEach
    void begin() throws Exception {
        docker.ok("buildx", "prune", "-af");
        Files.writeString(context.resolve("Dockerfile"), """
                FROM bb AS tools
                RUN cat /proc/sys/kernel/random/uuid >/made
                FROM bb
                COPY --from=tools /made /tool
                RUN cat /proc/sys/kernel/random/uuid >/word
                CMD ["cat", "/tool", "/word"]
                """);
    }

    @AfterAll
    void stop() throws Exception {
        registry.close();
        served.close();
    }

    @Test
    void checkReportsLintWarnings() throws Exception {
        assertThat(docker.ok("buildx", "build", "--check", context.toString()))
                .contains("Check complete, no warnings found.");
        Files.writeString(context.resolve("Dockerfile"), """
                FROM bb as Tools
                ENV TOKEN x
                run true
                WORKDIR here
                CMD echo one
                CMD ["two"]
                """);
        DockerCli.Result checked = docker.run("buildx", "build", "--check", context.toString());
        assertThat(checked.exit()).isEqualTo(1);
        assertThat(checked.out() + checked.err())
                .contains(
                        "8 warnings have been found",
                        "WARNING: FromAsCasing - https://docs.docker.com/go/dockerfile/rule/from-as-casing/",
                        "'as' and 'FROM' keywords' casing do not match",
                        "Stage name 'Tools' should be lowercase",
                        "\"ENV key=value\" should be used instead of legacy \"ENV key value\" format",
                        "Do not use ARG or ENV instructions for sensitive data (ENV \"TOKEN\")",
                        "Command 'run' should match the case of the command majority (uppercase)",
                        "Relative workdir \"here\" can have unexpected results",
                        "JSON arguments recommended for CMD",
                        "Dockerfile:5",
                        ">>> CMD echo one");

        Files.writeString(
                context.resolve("Dockerfile"),
                "# check=skip=JSONArgsRecommended;error=true\nFROM bb\nMAINTAINER me\nCMD x\n");
        assertThat(docker.run("buildx", "build", context.toString()).err())
                .contains("lint violation found for rules: MaintainerDeprecated");
        assertThat(docker.run("buildx", "build", "--call", "outline", context.toString())
                        .err())
                .contains("frontend request frontend.outline is not supported: only --check is");
    }

    @Test
    void listsAndPrunesCache() throws Exception {
        docker.ok("buildx", "build", context.toString());
        assertThat(docker.ok("system", "df", "--format", "{{.Type}} {{.TotalCount}}"))
                .contains("Build Cache 3");
        assertThat(docker.ok("buildx", "prune", "-af", "--reserved-space", "1GB"))
                .containsPattern("Total:\\s+0B");
        assertThat(docker.ok("system", "df", "--format", "{{.Type}} {{.TotalCount}}"))
                .contains("Build Cache 3");
        assertThat(docker.ok("buildx", "prune", "-af")).contains("Total:");
        assertThat(docker.ok("system", "df", "--format", "{{.Type}} {{.TotalCount}}"))
                .contains("Build Cache 0");
    }

    @Test
    void pruneMatchesAnyValueOfAFilterAndAllFilters() throws Exception {
        docker.ok("buildx", "build", context.toString());
        List<String> ids = cacheIds();
        assertThat(ids).hasSize(3);
        String twoIds = "\"id\":[\"" + ids.get(0) + "\",\"" + ids.get(1) + "\"]";

        prune("{" + twoIds + ",\"type\":[\"exec.cachemount\"]}");
        assertThat(cacheIds()).containsExactlyInAnyOrderElementsOf(ids);

        prune("{" + twoIds + ",\"type\":[\"exec.cachemount\",\"regular\"]}");
        assertThat(cacheIds()).containsExactly(ids.get(2));
    }

    private List<String> cacheIds() {
        return served.engine.buildCache().stream().map(CacheRecord::id).toList();
    }

    private void prune(String filters) throws Exception {
        String path = "/build/prune?filters=" + URLEncoder.encode(filters, StandardCharsets.UTF_8);
        assertThat(new SocketApi(served.socket())
                        .send("POST", path, "", Duration.ofSeconds(60))
                        .status())
                .isEqualTo(200);
    }

    @Test
    void buildsIndependentStagesInParallel() throws Exception {
        String meet = "RUN --mount=type=cache,id=%s,target=/c touch /c/%s && i=0 && until [ -e /c/%s ];"
                + " do sleep 0.1; i=$((i+1)); [ $i -lt 600 ] || exit 1; done; touch /%s\n";
        Files.writeString(
                context.resolve("Dockerfile"),
                "FROM bb AS one\n" + meet.formatted("meet", "one", "two", "one") + "FROM bb AS two\n"
                        + meet.formatted("meet", "two", "one", "two")
                        + "FROM scratch\nCOPY --from=one /one /\nCOPY --from=two /two /\n");
        docker.ok("buildx", "build", context.toString());

        Files.writeString(
                context.resolve("Dockerfile"),
                "FROM bb AS one\nRUN --mount=type=cache,id=fail,target=/c until [ -e /c/two ]; do sleep 0.1; done;"
                        + " exit 7\nFROM bb AS two\nRUN --mount=type=cache,id=fail,target=/c touch /c/two; sleep 1000\n"
                        + "FROM scratch\nCOPY --from=one /one /\nCOPY --from=two /two /\n");
        assertThat(docker.run("buildx", "build", context.toString()).err()).contains("exit code: 7");
        assertThat(served.engine.containers().all()).isEmpty();
    }

    @Test
    void buildsMultiPlatformImage() throws Exception {
        String name = address + "/many:1";
        Files.writeString(context.resolve("Dockerfile"), """
                FROM --platform=$BUILDPLATFORM bb AS make
                ARG TARGETARCH
                RUN echo for $TARGETARCH >/word
                FROM scratch
                COPY --from=make /word /
                """);
        Path directory = served.directory.resolve("platforms");
        Path archive = served.directory.resolve("platforms.tar");
        docker.ok(
                "buildx",
                "build",
                "--platform=linux/amd64,linux/s390x",
                "--tag=" + name,
                "--output=type=registry",
                "--output=" + directory,
                "--output=type=oci,dest=" + archive,
                "--annotation=index:hive=all",
                "--annotation=manifest[linux/s390x]:comb=one",
                context.toString());

        assertThat(directory.resolve("linux_amd64/word")).hasContent("for amd64");
        assertThat(directory.resolve("linux_s390x/word")).hasContent("for s390x");
        String index =
                docker.ok("buildx", "imagetools", "inspect", "--raw", name).strip();
        assertThat(index).contains("{\"hive\":\"all\"}");
        assertThat(Files.readString(archive, StandardCharsets.ISO_8859_1))
                .contains(index, "\"architecture\":\"s390x\"")
                .containsOnlyOnce("{\"comb\":\"one\"}");
        assertThat(docker.ok("buildx", "imagetools", "inspect", name))
                .contains("application/vnd.oci.image.index.v1+json", "linux/amd64", "linux/s390x");

        Files.writeString(context.resolve("Dockerfile"), "FROM scratch\nCOPY Dockerfile /\nRUN [\"/x\"]\n");
        DockerCli.Result refused =
                docker.run("buildx", "build", "--platform", "linux/amd64,linux/mips64le", context.toString());
        assertThat(refused.err()).contains("RUN requires platform linux/mips64le", "Dockerfile:3");
        assertThat(docker.run(
                                "buildx",
                                "build",
                                "--platform",
                                "linux/amd64,linux/s390x",
                                "-o",
                                "type=local,platform-split=false,dest=" + directory,
                                context.toString())
                        .err())
                .contains("platform-split=false is not supported for multi-platform builds");
    }

    private String run(String image) throws Exception {
        return docker.ok("run", "--rm", "--network", "none", image);
    }

    private void forget(String... images) throws Exception {
        docker.ok("buildx", "prune", "-af");
        for (String image : images) {
            docker.ok("rmi", "-f", image);
        }
    }

    @Test
    void importsRegistryCacheAndRejectsOtherBackends() throws Exception {
        String cache = address + "/app:cache";
        String app = address + "/app:1";
        docker.ok(
                "buildx",
                "build",
                "-t",
                app,
                "--push",
                "--cache-to",
                "type=registry,mode=max,ref=" + cache,
                "--cache-to",
                "type=inline",
                context.toString());
        String first = run(app);
        forget(app);

        DockerCli.Result again = docker.run(
                "buildx", "build", "--progress", "plain", "-t", "again", "--cache-from", cache, context.toString());
        assertThat(again.exit()).as(again.toString()).isZero();
        assertThat(again.err()).contains("importing cache manifest from " + cache);
        assertThat(run("again")).isEqualTo(first);
        forget("again");

        docker.ok(
                "buildx",
                "build",
                "-t",
                "inline",
                "--cache-from",
                app,
                "--cache-from",
                address + "/none",
                context.toString());
        String[] words = run("inline").split("\n", -1);
        assertThat(words[0]).as("what is in no image was made again").isNotEqualTo(first.split("\n", -1)[0]);

        assertThat(docker.run("buildx", "build", "--cache-to", "type=azblob,name=none", context.toString())
                        .err())
                .contains("cache exporter \"azblob\" is not supported: use type=registry, type=local or type=inline");
    }
}
