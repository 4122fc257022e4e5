package io.skep.api.engine;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.skep.api.DockerCli;
import io.skep.api.EngineFixture;
import io.skep.api.PlainRegistry;
import io.skep.api.SocketApi;
import io.skep.common.Digests;
import io.skep.common.image.MediaTypes;
import io.skep.image.Compression;
import io.skep.image.oci.OciJson;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Base64;
import java.util.List;
import java.util.Map;
import java.util.function.UnaryOperator;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.Timeout;

/** The command lines of CI pipelines, with the real buildx, engine and registry. */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@Timeout(240)
@Tag("privileged")
class BuildOutputsTest {
    private EngineFixture served;
    private DockerCli docker;
    private PlainRegistry registry;
    private int port;
    private Path context;
    private Path out;

    @BeforeAll
    void start() throws Exception {
        served = new EngineFixture("/skep-build-outputs-test");
        served.importImage();
        Path config = Files.createDirectory(served.directory.resolve("config"));
        Files.createSymbolicLink(
                config.resolve("cli-plugins"),
                Path.of(System.getProperty("skep.newer.docker"), "usr/libexec/docker/cli-plugins"));
        docker = new DockerCli(
                DockerCli.programs().findFirst().orElseThrow(),
                Map.of("DOCKER_HOST", "unix://" + served.socket(), "DOCKER_CONFIG", config.toString()));
        registry = new PlainRegistry(served.directory);
        port = registry.port();
    }

    @BeforeEach
    void begin() throws IOException {
        context = Files.createTempDirectory(served.directory, "context");
        out = Files.createTempDirectory(served.directory, "out");
        dockerfile("FROM bb\nARG FLAVOUR\nRUN cat /proc/sys/kernel/random/uuid >/word\nCMD [\"cat\", \"/word\"]\n");
    }

    @AfterAll
    void stop() throws Exception {
        registry.close();
        served.close();
    }

    @Test
    void buildsAndPushesADirectoryWithoutAClient() throws Exception {
        Files.createDirectory(context.resolve("docs"));
        for (String name : List.of("docs/kept", "docs/draft", "large")) {
            Files.write(context.resolve(name), new byte[1 << 20]);
        }
        Files.createSymbolicLink(context.resolve("link"), Files.writeString(out.resolve("outside"), "text"));
        String image = "127.0.0.1:" + port + "/directory";

        assertThat(buildDirectory(image, """
        FROM bb
        COPY . /app
        RUN --mount=type=secret,id=word tee /word </run/secrets/word
        RUN test ! -e /app/link && echo $(find /app -type f | sort) $(wc -c </word)
        """))
                .contains(" /app/docs/kept /app/large 6", "\"aux\":{\"ID\":\"sha256:")
                .doesNotContain("nectar", "draft");
        assertThat(docker.run("pull", image).exit()).isZero();
        assertThat(buildDirectory(image, "FROM bb\nRUN --network=host true")).contains("network.host is not allowed");
        assertThat(buildDirectory(image, "FROM bb\nADD ssh://127.0.0.1:" + port + "/a.git /"))
                .contains("transport 'ssh' not allowed");
    }

    private String buildDirectory(String image, String dockerfile) throws Exception {
        UnaryOperator<String> base64 = text -> Base64.getEncoder().encodeToString(text.getBytes(UTF_8));
        String request = """
        {"Name": "%s", "Directories": {"context": "%s"}, "Options": {"force-network-mode": "none"},
         "Dockerfile": "%s", "IgnoreFile": "%s", "Secrets": [{"ID": "word", "Data": "%s"}]}
        """.formatted(
                image, context, base64.apply(dockerfile), base64.apply("docs\n!docs/kept\n"), base64.apply("nectar"));
        return new SocketApi(served.socket())
                .send("POST", "/skep/build", request, Duration.ofMinutes(3))
                .body();
    }

    private void dockerfile(String text) throws IOException {
        Files.writeString(context.resolve("Dockerfile"), text);
    }

    private DockerCli.Result build(String... flags) throws Exception {
        return docker.run(
                Stream.concat(Stream.of("buildx", "build", "--network=none", context.toString()), Stream.of(flags))
                        .toArray(String[]::new));
    }

    private String built(String... flags) throws Exception {
        DockerCli.Result result = build(flags);
        assertThat(result.exit()).as(result.err()).isZero();
        return result.err();
    }

    private String run(String image) throws Exception {
        return docker.ok("run", "--rm", "--network=none", image);
    }

    private Path file(OciJson descriptor) throws IOException {
        return out.resolve("blobs/" + descriptor.string("digest").replace(':', '/'));
    }

    /** Reads a JSON blob of the OCI layout in {@link #out}. */
    private OciJson blob(OciJson descriptor) throws IOException {
        byte[] bytes = Files.readAllBytes(file(descriptor));
        assertThat(Digests.of(bytes)).isEqualTo(descriptor.string("digest"));
        return OciJson.parse(bytes);
    }

    private OciJson layoutRoot() throws IOException {
        return blob(OciJson.parse(Files.readAllBytes(out.resolve("index.json")))
                .objects("manifests")
                .getFirst());
    }

    private OciJson pushed(String name) throws Exception {
        return OciJson.parse(
                docker.ok("buildx", "imagetools", "inspect", "--raw", name).getBytes(StandardCharsets.UTF_8));
    }

    @Test
    void provenanceIsPushedWithTheImageAndBuildxReadsIt() throws Exception {
        String name = "localhost:" + port + "/attested:1";

        built(
                "--push",
                "--tag=" + name,
                "--attest=type=provenance,mode=max,builder-id=https://ci.example/7",
                "--build-arg=FLAVOUR=acacia",
                "--build-arg=API_TOKEN=royal-jelly");

        String provenance = docker.ok("buildx", "imagetools", "inspect", name, "--format={{json .Provenance.SLSA}}");
        assertThat(provenance)
                .contains("https://ci.example/7", "pkg:docker/bb@latest?platform=linux%2F", "acacia")
                .contains(served.engine
                        .images()
                        .builds()
                        .components("bb", "")
                        .manifestDigest()
                        .substring("sha256:".length()))
                .contains(Base64.getEncoder().encodeToString(Files.readAllBytes(context.resolve("Dockerfile"))))
                .doesNotContain("royal-jelly");
        assertThat(run(name)).isNotBlank();
    }

    @Test
    void theApiReturnsTheAttestationsOfAnImage() throws Exception {
        built("--tag=stated", "--provenance=mode=max,version=v1", "--build-arg=FLAVOUR=heather");
        String path = "/v1.55/images/stated/attestations";
        String type = "https://slsa.dev/provenance/v1";

        assertThat(get(path))
                .contains("'PredicateType':'" + type, "'Descriptor':{")
                .doesNotContain("'Statement'");
        assertThat(get(path + "?statement=1&type=other&type=" + type)).contains("'Statement':{", "heather");
        assertThat(get(path + "?type=other")).isEqualTo("200 []");
        assertThat(get("/v1.55/images/bb/attestations")).isEqualTo("200 []");
        assertThat(get(path + "?platform=linux/s390x")).startsWith("404");
        assertThat(get(path + "?platform=linux/amd64&platform=linux/arm64")).startsWith("400");
        assertThat(get(path.replace("1.55", "1.54"))).startsWith("400");
    }

    @Test
    void theIdentityOfAnImageNamesItsBuildAndRepositoriesButNoTag() throws Exception {
        String name = "localhost:" + port + "/origin";
        String inspect = "/images/" + name + "/json";
        String pulled = "'Identity':{'Pull':[{'Repository':'" + name + "'}]";
        built("--tag=" + name, "--label=test=origin", "--metadata-file=" + out.resolve("metadata"));
        String ref = OciJson.parse(Files.readAllBytes(out.resolve("metadata")))
                .string("buildx.build.ref")
                .replaceFirst(".*/", "");
        assertThat(get("/v1.53" + inspect)).contains("'Identity':{'Build':[{'Ref':'" + ref + "','CreatedAt':'2");

        docker.ok("push", name);
        assertThat(get("/v1.53" + inspect)).contains(pulled + ",'Build'");

        docker.ok("rmi", name);
        docker.ok("pull", name);
        docker.ok("tag", name, "trusted/origin");
        assertThat(get("/v1.53/images/trusted/origin/json")).contains(pulled + "}");
        assertThat(get("/v1.54/images/json?manifests=1&identity=1")).contains(pulled);
        assertThat(get("/v1.54/images/json?identity=1")).startsWith("400");
        for (String without : List.of("/v1.52" + inspect, "/v1.53/images/bb/json", "/v1.54/images/json?manifests=1")) {
            assertThat(get(without)).startsWith("200").doesNotContain("Identity");
        }
    }

    /** Returns the status, and the body with single quotes. */
    private String get(String path) throws IOException {
        SocketApi.Response response = new SocketApi(served.socket()).send("GET", path, "", Duration.ofMinutes(1));
        return response.status() + " " + response.body().strip().replace('"', '\'');
    }

    @Test
    void minimalProvenanceNamesItsImageAndNoArguments() throws Exception {
        built(
                "--provenance=mode=min,version=v1",
                "--build-arg=FLAVOUR=acacia",
                "--output=type=oci,tar=false,oci-artifact=true,dest=" + out,
                "--output=type=local,dest=" + out.resolve("files"));

        List<OciJson> entries = layoutRoot().objects("manifests");
        String image = entries.getFirst().string("digest");
        assertThat(entries.getLast().map("annotations")).containsEntry("vnd.docker.reference.digest", image);
        OciJson attestation = blob(entries.getLast());
        assertThat(attestation.object("subject").string("digest")).isEqualTo(image);
        OciJson layer = attestation.objects("layers").getFirst();
        assertThat(blob(layer).string("predicateType")).isEqualTo("https://slsa.dev/provenance/v1");
        assertThat("sha256:"
                        + blob(layer)
                                .objects("subject")
                                .getFirst()
                                .object("digest")
                                .string("sha256"))
                .isEqualTo(image);
        assertThat(file(layer)).content().doesNotContain("acacia");
        assertThat(out.resolve("files/provenance.json"))
                .content()
                .contains(Digests.of(Files.readAllBytes(out.resolve("files/word")))
                        .substring("sha256:".length()));
    }

    @Test
    void localCacheRestoresSteps() throws Exception {
        dockerfile("""
                FROM bb AS tools
                RUN cat /proc/sys/kernel/random/uuid >/made && head -c 3000000 /dev/urandom >/large
                FROM bb
                COPY --from=tools /made /word
                CMD ["cat", "/word"]
                """);
        String[] flags = {
            "--tag=cached",
            "--cache-from=type=local,src=" + out,
            "--cache-to=type=local,mode=max,compression=zstd,dest=" + out,
            "--cache-to=type=azblob,name=none,ignore-error=true"
        };
        assertThat(built(flags)).contains("cache exporter \"azblob\" is not supported");
        String first = run("cached");
        assertThat(layoutRoot().objects("layers").getFirst().string("mediaType"))
                .endsWith("+zstd");
        docker.ok("rmi", "cached");
        docker.ok("buildx", "prune", "-af");

        built(flags);

        assertThat(run("cached")).isEqualTo(first);
        assertThat(served.engine
                        .images()
                        .builds()
                        .components("cached", "")
                        .layers()
                        .getLast()
                        .mediaType())
                .endsWith("+gzip");
    }

    @Test
    void aZstdLayoutIsTheContextOfAnotherBuild() throws Exception {
        dockerfile("FROM bb\nRUN echo honey >/word\nCMD [\"cat\", \"/copy\"]\n");
        built(
                "--tag=base:1",
                "--output=type=oci,tar=false,compression=zstd,compression-level=9,force-compression=true,dest=" + out);

        List<OciJson> layers = layoutRoot().objects("layers");
        List<String> diffIds =
                blob(layoutRoot().object("config")).object("rootfs").strings("diff_ids");
        for (int i = 0; i < layers.size(); i++) {
            assertThat(layers.get(i).string("mediaType")).isEqualTo(MediaTypes.OCI_LAYER + "+zstd");
            assertThat(Files.readAllBytes(file(layers.get(i)))).startsWith(0x28, 0xb5);
            try (InputStream plain = Compression.decompress(Files.newInputStream(file(layers.get(i))))) {
                assertThat(Digests.of(plain.readAllBytes())).isEqualTo(diffIds.get(i));
            }
        }
        docker.ok("buildx", "prune", "-af");
        dockerfile("FROM base\nCOPY --from=base /word /copy\n");
        built("--tag=derived", "--build-context=base=oci-layout://" + out + ":1");
        assertThat(run("derived")).isEqualTo("honey\n");
    }

    @Test
    void dockerMediaTypesGoToAnInsecureRegistry() throws Exception {
        // The same registry under a non-loopback address, because loopback registries are always treated as insecure.
        String repository = "0.0.0.0:" + port + "/plain";
        assertThat(build("--output=type=registry,name=" + repository).exit()).isNotZero();

        built(
                "--output=type=registry,oci-mediatypes=false,force-compression=true,registry.insecure=true,name="
                        + repository,
                "--cache-to=type=registry,registry.insecure=true,ref=" + repository + ":cache");

        OciJson manifest = pushed("localhost:" + port + "/plain");
        assertThat(manifest.string("mediaType")).isEqualTo(MediaTypes.DOCKER_MANIFEST);
        assertThat(manifest.object("config").string("mediaType")).isEqualTo(MediaTypes.DOCKER_CONFIG);
        for (OciJson layer : manifest.objects("layers")) {
            assertThat(layer.string("mediaType")).isEqualTo("application/vnd.docker.image.rootfs.diff.tar.gzip");
        }
        assertThat(built("--cache-from=type=registry,registry.insecure=true,ref=" + repository + ":cache"))
                .contains("importing cache manifest")
                .doesNotContain("ERROR");
        assertThat(run(repository)).isNotBlank();
    }

    @Test
    void anImageIsPushedWithoutBeingStoredOrStoredByItsDigest() throws Exception {
        String repository = "localhost:" + port + "/unstored";
        Path metadata = out.resolve("metadata.json");

        built("--output=type=image,push=true,store=false,compression=uncompressed,name=" + repository);
        assertThat(pushed(repository).objects("layers").getLast().string("mediaType"))
                .isEqualTo(MediaTypes.OCI_LAYER);
        assertThat(served.engine.images().queries().has(repository)).isFalse();

        built(
                "--metadata-file=" + metadata,
                "--output=type=image,name=dated,name-canonical=true,source-date-epoch=86400");
        String id = OciJson.parse(Files.readAllBytes(metadata)).string("containerimage.digest");
        assertThat(docker.ok("image", "inspect", "--format={{.Created}} {{.RepoDigests}}", id))
                .startsWith("1970-01-02T00:00:00Z [dated@sha256:");
    }

    @Test
    void unsupportedOptionsAreRejectedByName() throws Exception {
        assertThat(build("--output=type=image,compression=estargz").err())
                .contains("compression=estargz", "expected gzip, zstd");
        assertThat(build("--output=type=image,oci-mediatypes=maybe").err()).contains("oci-mediatypes=maybe");
        assertThat(build("--provenance=capture-usage=true").err())
                .contains("does not support the option capture-usage");
    }

    @Test
    void utf16IgnoreFileAppliesToBothBuilders() throws Exception {
        dockerfile("FROM bb\nCOPY . /app\nCMD [\"busybox\", \"find\", \"/app\", \"-type\", \"f\"]\n");
        Files.writeString(
                context.resolve(".dockerignore"),
                "\uFEFF.*\r\nDockerfile\r\nlogs\r\n!logs/keep\r\n",
                StandardCharsets.UTF_16LE);
        Files.createDirectory(context.resolve("logs"));
        for (String name : List.of(".env", "logs/drop", "logs/keep")) {
            Files.writeString(context.resolve(name), name);
        }

        built("--tag=ignoring");
        assertThat(run("ignoring")).isEqualTo("/app/logs/keep\n");
        classic().ok("build", "--tag=ignoring-classic", context.toString());
        assertThat(run("ignoring-classic")).isEqualTo("/app/logs/keep\n");

        Files.writeString(context.resolve("Dockerfile"), "FROM bb\nRUN echo café\n", StandardCharsets.ISO_8859_1);
        assertThat(build().err()).contains("line 2: byte 0xE9 is not valid UTF-8", "Latin-1");
    }

    private DockerCli classic() {
        return new DockerCli(
                docker.program(), Map.of("DOCKER_HOST", "unix://" + served.socket(), "DOCKER_BUILDKIT", "0"));
    }

    @Test
    void theClassicBuilderListsEveryInstructionAndMarksStandardError() throws Exception {
        dockerfile("""
                ARG BASE=bb
                FROM $BASE AS first
                RUN echo loud$((1 + 1)) >&2
                FROM bb
                ENV A=b
                RUN echo calm$((1 + 1))
                COPY --from=first /bin/sh /sh
                """);

        String output = classic().ok("build", "--network=none", "--label=l=2", context.toString());

        assertThat(output)
                .containsSubsequence(
                        "Step 1/8 : ARG BASE=bb\n",
                        "Step 2/8 : FROM $BASE AS first\n",
                        "Step 3/8 : RUN",
                        "\u001b[91mloud2\n\u001b[0m",
                        "Step 4/8 : FROM bb\n",
                        "Step 5/8 : ENV A=b\n",
                        "Step 6/8 : RUN",
                        "\ncalm2\n",
                        "Step 7/8 : COPY",
                        "Step 8/8 : LABEL l=2\n",
                        "Successfully built");
    }
}
