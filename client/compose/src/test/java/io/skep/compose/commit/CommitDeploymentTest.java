package io.skep.compose.commit;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.skep.compose.deploy.CannedDaemon;
import io.skep.compose.deploy.ServiceImage;
import io.skep.compose.deploy.StackApi;
import io.skep.compose.file.Diagnostics;
import io.skep.compose.file.ProjectIdentity;
import io.skep.compose.sops.SopsDecryptor;
import io.skep.compose.spec.DeployedStack;
import io.skep.compose.spec.StackModel;
import io.skep.http.JsonText;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Compares two checkouts of a repository that has the stack shop, among other things. */
class CommitDeploymentTest {
    private static final String COMPOSE = """
            services:
              web:
                image: registry.test/web:${TAG}
                env_file: web.env
                secrets: [key]
                volumes: ["./conf:/conf", "../shared:/shared:ro", "./one.conf:/one.conf:ro"]
              api:
                build: api
            secrets:
              key: {file: key}
            """;

    private final CannedDaemon daemon = new CannedDaemon();
    private final List<String> reported = new ArrayList<>();

    @TempDir
    Path host;

    @BeforeEach
    void checkOut() throws IOException {
        for (String checkout : List.of("old/", "new/")) {
            write(checkout + "shop/compose.yaml", COMPOSE);
            write(checkout + "shop/.env", "TAG=1\n");
            for (String file : List.of("web.env", "key", "conf/a", "one.conf", "api/Dockerfile", "../shared/a")) {
                write(checkout + "shop/" + file, "A=1\n");
            }
        }
    }

    @ParameterizedTest
    @CsvSource({
        "README.md, text, true",
        "shop/README.md, text, true",
        "blog/compose.yaml, 'services: {}', true",
        "shop/compose.yaml, '# comment', true",
        "shop/.env, UNUSED=1, true",
        "shop/.env, TAG=2, false",
        "shop/compose.override.yaml, 'services: {web: {user: a}}', false",
        "shop/web.env, B=2, false",
        "shop/key, text, false",
        "shop/conf/b, text, false",
        "shop/one.conf, text, false",
        "shared/a, text, false",
        "shop/api/source, text, false"
    })
    void onlyTheStacksOwnFilesCount(String path, String line, boolean same) throws IOException {
        Path file = host.resolve("new/" + path);
        write("new/" + path, (Files.exists(file) ? Files.readString(file) : "") + line + "\n");

        assertThat(comparison(List.of(digests("old").withSources())).hasSameFiles())
                .isEqualTo(same);
    }

    @Test
    void aSourceThatNoBuildReadsDoesNotCount() throws IOException {
        Map<String, ServiceImage> built = Map.of("shop_api", new ServiceImage("api@sha256:1", List.of()));
        write("new/shop/api/README.md", "text");
        CommitComparison comparison =
                comparison(List.of(digests("old").withSources(), digests("old").withImages(built)));

        assertThat(comparison.hasSameFiles()).isFalse();
        assertThat(comparison.hasSameImages(built)).isTrue();
        assertThat(comparison.hasSameImages(Map.of("shop_api", new ServiceImage("api@sha256:2", List.of()))))
                .isFalse();
    }

    @Test
    void aRepeatedCommitSendsNoRequest() throws Exception {
        List<String> known = List.of(digests("old").withSources(), "images");
        assertThat(deploy(Map.of("Digests", known), "")).isEqualTo(CommitDeployment.Result.REPEATED);
        assertThat(reported).isEqualTo(known);

        assertThat(deploy(Map.of("Checkout", host.resolve("old").toString()), ""))
                .isEqualTo(CommitDeployment.Result.REPEATED);
        assertThat(reported).containsExactly(known.getFirst());
        assertThat(daemon.changes()).isEmpty();
    }

    @Test
    void aRetrySubmitsNothingWhileTheImageIsMissing() throws IOException {
        for (String path : List.of("/services", "/skep/stack-updates")) {
            daemon.respond(path, "[]");
        }
        daemon.respond("/skep/volume-policy", "{}");
        daemon.respond("/skep/data", "{}");
        String cause = "node oak: failed to pull registry.test/web:1: manifest unknown";

        assertThatThrownBy(() -> deploy(Map.of(), cause))
                .isInstanceOf(AbortedException.class)
                .hasMessage(cause);
        assertThat(daemon.changes()).isEmpty();
    }

    @ParameterizedTest
    @CsvSource({
        "'failed to pull registry.test/web:1: denied', true",
        "'failed to pull (hidden):1: denied', true",
        "'shop_web: No such image: registry.test/web:1', true",
        "'failed to pull registry.test/web:1.5: denied', false",
        "node oak is down, false"
    })
    void anImageIsMissingUntilItIsPushed(String error, boolean missing) throws IOException {
        SecretRedactor redactor = new SecretRedactor();
        redactor.add("registry.test/web");
        MissingImages images = new MissingImages(new StackApi(daemon), new StoredLogins(Map.of(), redactor), redactor);
        StackModel stack = load("new").convert(DeployedStack.NONE, new Diagnostics());
        assertThat(images.explain(error, stack)).isEqualTo(missing);

        daemon.respond("/distribution/registry.test/web:1/json", "{Descriptor: {digest: a}}");
        assertThat(images.explain(error, stack)).isFalse();
    }

    private CommitDeployment.Result deploy(Map<String, Object> baseline, String retryCause)
            throws IOException, InterruptedException {
        CommitRequest request = CommitRequest.parse(JsonText.compact(Map.of(
                "Stack",
                "shop",
                "Checkout",
                host.resolve("new").toString(),
                "Path",
                "shop",
                "Baseline",
                baseline,
                "RetryCause",
                retryCause)));
        return new CommitDeployment(new StackApi(daemon), request, new SecretRedactor(), _ -> {}, this::report).run();
    }

    private void report(List<String> digests) {
        reported.clear();
        reported.addAll(digests);
    }

    private CommitComparison comparison(List<String> baseline) throws IOException {
        return new CommitComparison(baseline, load("new"), this::report);
    }

    private CommitDigests digests(String checkout) throws IOException {
        return CommitDigests.of(load(checkout));
    }

    private CommitProject load(String checkout) throws IOException {
        CheckoutFiles.normalizeModes(host.resolve(checkout));
        return CommitProject.load(
                "shop",
                host.resolve(checkout),
                "shop",
                List.of(),
                new byte[0],
                new SopsDecryptor(List.of(), _ -> {}),
                ProjectIdentity.Stacks.NONE,
                new Diagnostics());
    }

    private void write(String path, String text) throws IOException {
        Path file = host.resolve(path).normalize();
        Files.createDirectories(file.getParent());
        Files.writeString(file, text);
    }
}
