package io.skep.follow;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.skep.control.deployment.follow.HostedRepository;
import io.skep.wire.GitSource;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Runs the real git against real HTTPS and ssh servers. */
@Tag("privileged")
class CommitCheckoutTest {
    private static final String ADDRESS = "127.0.41.3";
    private static final String HTTPS = "https://" + ADDRESS + ":9443/";
    private static final String HTTP = "http://" + ADDRESS + ":9081/";
    private static final CommitCheckout.Limits LIMITS = new CommitCheckout.Limits(1 << 20, 20, 2);

    @TempDir
    static Path served;

    private static Process server;

    @TempDir
    Path scratch;

    @BeforeAll
    static void serve() throws IOException {
        server = new ProcessBuilder(
                        System.getProperty("skep.home") + "/testing/lib/git-server",
                        served.toString(),
                        ADDRESS,
                        Path.of(System.getProperty("skep.newer.docker"))
                                .resolveSibling("sshd")
                                .toString())
                .redirectError(served.resolve("log").toFile())
                .start();
        String status = server.inputReader(UTF_8).readLine();
        assertThat(status).as(read("log")).isEqualTo("ready");
    }

    @AfterAll
    static void stop() throws InterruptedException {
        server.destroy();
        server.waitFor();
    }

    @Test
    void checksOutWithSubmodules() throws Exception {
        commit("lib", "echo library >file");
        commit("app", "echo app >'café 1'; chmod +x caf*; submodule vendor/lib ../lib");
        // Keys as Windows saves them, and the host key without a name.
        GitSource.Builder edited =
                ssh("app").setSshKey(read("key").strip().replace("\n", "\r\n")).setSshKnownHosts(read("host.pub"));
        for (GitSource.Builder source : List.of(https("app"), ssh("app").setBranch("main"), edited)) {
            Path files = checkOut(source);
            assertThat(files.resolve("vendor/lib/file")).hasContent("library");
            assertThat(files).isDirectoryContaining(file -> Files.isRegularFile(file) && Files.isExecutable(file));
            assertThat(files.resolve(".git")).doesNotExist();
        }
        assertThat(scratch.resolve("run time")).isEmptyDirectory();
        assertRejected(
                GitSource.newBuilder().setUrl("file://" + served.resolve("app")),
                "submodule vendor/lib would read a manager's files");
    }

    @Test
    void readsGitmodulesAsWindowsSavesItAndRejectsAnInvalidOne() throws Exception {
        commit("lib", "echo library >file");
        commit("edited", "submodule lib ../lib; sed -i '1s/^/\\xef\\xbb\\xbf/; s/$/\\r/' .gitmodules");
        assertThat(checkOut(https("edited")).resolve("lib/file")).hasContent("library");
        commit("invalid", "submodule lib ../lib; git add .; echo '<<<<<<< HEAD' >>.gitmodules");
        assertRejected(https("invalid"), "bad config line 4 in file .gitmodules");
    }

    @Test
    void followsTagsAndPrefersABranchOfTheSameName() throws Exception {
        commit("tagged", "echo zero >file");
        commit("tagged", """
                git tag light
                git tag main
                echo one >file
                """);
        commit("tagged", """
                git -c user.name=test -c user.email=test@example.org tag -m Release v1.0
                echo two >file
                """);
        for (GitSource.Builder source : List.of(https("tagged"), ssh("tagged"))) {
            for (Map.Entry<String, String> expected : Map.of(
                            "light", "zero", "refs/tags/main", "zero", "v1.0", "one", "main", "two")
                    .entrySet()) {
                assertThat(checkOut(source.setBranch(expected.getKey())).resolve("file"))
                        .hasContent(expected.getValue());
            }
        }
        assertUnreachable(https("tagged").setBranch("refs/heads/v1.0"), "no branch or tag refs/heads/v1.0");
    }

    @Test
    void readsOverPlainHttpWithoutFollowingARedirect() throws Exception {
        commit("lib", "echo library >file");
        commit("plain", "submodule lib ../lib");
        GitSource.Builder source = https("plain").setUrl(HTTP + "plain").setAllowHttpToken(true);
        assertThat(checkOut(source).resolve("lib/file")).hasContent("library");
        assertUnreachable(source.setUrl(HTTP + "moved/plain"), "the server redirects");
        assertUnreachable(source.setUrl(HTTP + "plain").clearToken(), "requires a login");
    }

    @Test
    void reachesAServerOfTheClusterByItsNameAndTrustsThePrivateCa() throws Exception {
        commit("hosted", "echo content >file");
        // Without the addresses, this name would lead to 127.0.0.1, where the server does not listen.
        GitSource.Builder source =
                https("hosted").setUrl("https://Git.localhost:9443/hosted").clearCaCertificate();
        // Nothing listens on the first, as on a node whose proxy has failed.
        List<String> addresses = List.of("127.0.41.4", ADDRESS);
        assertThat(checkOut(source, new HostedRepository(addresses, read("ca.pem")))
                        .resolve("file"))
                .hasContent("content");
        assertThatThrownBy(() -> checkOut(source, new HostedRepository(addresses, "")))
                .hasMessageContaining("certificate");

        GitSource.Builder overSsh = ssh("hosted")
                .setUrl(ssh("hosted").getUrl().replace(ADDRESS, "Git.localhost"))
                .setSshKnownHosts(read("known_hosts").replace(ADDRESS, "git.localhost"));
        assertThat(checkOut(overSsh, new HostedRepository(List.of(ADDRESS), "")).resolve("file"))
                .hasContent("content");
    }

    @Test
    void namesTheCauseOfAFailedPoll() throws Exception {
        commit("private", "touch file");
        assertUnreachable(https("private").clearToken(), "requires a login");
        assertUnreachable(https("private").setToken("wrong"), "Authentication failed");
        assertUnreachable(https("private").clearCaCertificate(), "certificate");
        assertUnreachable(https("private").setBranch("other"), "no branch or tag other");
        assertUnreachable(ssh("private").setSshKnownHosts(read("key.pub")), "host key is not the stored one");
        assertUnreachable(ssh("private").setSshKey(read("host")), "rejected the deploy key");
    }

    @Test
    void confinesSubmodules() throws Exception {
        commit("lib", "echo library >file");
        Map<String, String> causes = Map.of(
                "file://" + served.resolve("lib"),
                "would read a manager's files",
                served.resolve("lib").toString(),
                "invalid repository URL",
                ssh("lib").getUrl(),
                "uses ssh",
                HTTP + "lib",
                "uses plain HTTP");
        for (Map.Entry<String, String> cause : causes.entrySet()) {
            commit("confined", "submodule lib " + cause.getKey());
            assertRejected(https("confined"), cause.getValue());
        }
        commit("many", "for name in a b c; do submodule $name ../lib; done");
        assertRejected(https("many"), "exceeds the limit");
    }

    @ParameterizedTest
    @CsvSource({"download, head -c 2M /dev/urandom >file", "expanded, truncate -s 600K a b", "count, touch $(seq 21)"})
    void limitsTheSize(String name, String script) throws Exception {
        commit(name, script);
        assertRejected(https(name), "exceeds the limit of 1 MiB, 20 files or 2 submodules");
    }

    @Test
    void inheritsNoConfigurationOrEnvironment() throws Exception {
        try (GitClient git = GitClient.open(https("app").build(), null, scratch, Duration.ofMinutes(2))) {
            Path none = scratch.resolve("none");
            assertThat(git.text(none, "config", "--list", "--show-origin", "--name-only")
                            .lines())
                    .isNotEmpty()
                    .allMatch(line -> line.startsWith("file:" + scratch));
            assertThat(git.text(none, "-c", "alias.variables=!env", "variables")
                            .lines()
                            .map(line -> line.replaceFirst("=.*", "")))
                    .contains("HOME")
                    .allMatch(name -> name.matches("GIT_.*|HOME|PATH|PWD"));
        }
    }

    @Test
    void limitsTheTime() throws Exception {
        try (ServerSocket silent = new ServerSocket(0, 1, InetAddress.ofLiteral(ADDRESS));
                GitClient git = GitClient.open(
                        GitSource.newBuilder()
                                .setUrl("https://" + ADDRESS + ":" + silent.getLocalPort() + "/a")
                                .build(),
                        null,
                        scratch,
                        Duration.ofSeconds(1))) {
            assertThatThrownBy(git::head).hasMessage("git timed out after 1s");
        }
    }

    private void assertRejected(GitSource.Builder source, String cause) {
        assertThatThrownBy(() -> checkOut(source))
                .isInstanceOf(RejectedCommitException.class)
                .hasMessageContaining(cause);
    }

    private void assertUnreachable(GitSource.Builder source, String cause) {
        assertThatThrownBy(() -> checkOut(source))
                .isExactlyInstanceOf(IOException.class)
                .hasMessageContaining(cause);
    }

    private Path checkOut(GitSource.Builder source) throws IOException, InterruptedException {
        return checkOut(source, null);
    }

    private Path checkOut(GitSource.Builder source, @Nullable HostedRepository hosted)
            throws IOException, InterruptedException {
        try (GitClient git =
                GitClient.open(source.build(), hosted, scratch.resolve("run time"), Duration.ofMinutes(2))) {
            CommitCheckout checkout =
                    new CommitCheckout(git, ScratchDirectory.in(scratch).path(), LIMITS);
            assertThat(checkout.checkOut(git.head())).isEqualTo("Change it");
            return checkout.files();
        }
    }

    private static GitSource.Builder https(String name) throws IOException {
        return GitSource.newBuilder()
                .setUrl(HTTPS + name)
                .setToken(read("token").strip())
                .setCaCertificate(read("ca.pem"));
    }

    private static GitSource.Builder ssh(String name) throws IOException {
        return GitSource.newBuilder()
                .setUrl("ssh://root@" + ADDRESS + ":9022" + served.resolve(name))
                .setSshKey(read("key"))
                .setSshKnownHosts(read("known_hosts"));
    }

    private static String read(String name) throws IOException {
        return Files.readString(served.resolve(name));
    }

    private static void commit(String repository, String script) throws IOException, InterruptedException {
        Process git = new ProcessBuilder("sh", "-ec", """
                submodule() {
                  mkdir -p $1
                  git config -f .gitmodules submodule.$1.path $1
                  git config -f .gitmodules submodule.$1.url $2
                  git update-index --add --cacheinfo 160000,$(git -C ../lib rev-parse HEAD),$1
                }
                mkdir -p $0; cd $0; git init -qb main
                eval "$1"
                git add .
                git -c user.name=test -c user.email=test@example.org commit -qm 'Change it' --allow-empty
                """, repository, script)
                .directory(served.toFile())
                .redirectErrorStream(true)
                .start();
        String output = new String(git.getInputStream().readAllBytes(), UTF_8);
        assertThat(git.waitFor()).as(output).isZero();
    }
}
