package io.skep.e2e.install;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.e2e.lab.DebianHost;
import io.skep.e2e.lab.DebianLab;
import io.skep.e2e.lab.Shell;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Installs the client with {@code install.sh}, and lets it fetch a host's package. */
@Tag("privileged")
@Order(Integer.MAX_VALUE)
final class ClientInstallerTest {
    private static final String INSTALL = "curl -fsSL $URL/install.sh | sh -s $URL";
    private static final String CLIENT = ".local/share/skep-client";

    private InstallerLab lab;

    @BeforeEach
    void serve(@TempDir Path directory) throws IOException {
        lab = new InstallerLab(directory);
    }

    @AfterEach
    void close() {
        lab.close();
    }

    @Test
    void installsAClientThatFetchesOnlyTheHostsPackage() throws IOException {
        Shell.Result installed = lab.asUser("unset SKEP_TRAIN; " + INSTALL + """
                 && export PATH="$HOME/.local/bin:$PATH"
                SKEP_JAVA_OPTIONS=-XshowSettings:properties skep --version
                """);
        assertThat(installed.expect()).contains("Installed skep ");
        assertThat(installed.err()).contains("java.home = " + lab.home().resolve(CLIENT + "/java"));
        assertThat(lab.asUser("_JAVA_OPTIONS=-Xlog:class+load .local/bin/skep --version")
                        .expect())
                .contains("picocli.CommandLine source: shared objects file");
        assertThat(lab.asUser("mv %1$s moved; moved/bin/skep --version 2>&1; mv moved %1$s".formatted(CLIENT))
                        .lines())
                .singleElement()
                .asString()
                .startsWith("skep ");
        lab.downloads().clear();

        try (DebianLab hosts = new DebianLab("cin")) {
            DebianHost host = hosts.addBare(1).getFirst();
            lab.asRoot("""
                    ln -s /usr/bin/ssh tools
                    cd 'Ann Lee'
                    install -o nobody -m 600 '%s'/.ssh/{key,known_hosts} .
                    printf 'IdentityFile key\\nUserKnownHostsFile known_hosts\\n' >ssh-config
                    echo '{name: home, hosts: [{address: %s, user: root, role: manager}]}' >cluster.yaml
                    """.formatted(hosts.laptop(), host.address()));

            assertThat(lab.asUser(". ./.profile; skep cluster plan --ssh-config ssh-config")
                            .expect())
                    .contains(".deb from " + lab.url(), "create the cluster");
        }
        assertThat(lab.downloads()).singleElement().asString().endsWith(".deb");
    }

    @Test
    void replacesAnInstallationOnlyWithAnIntactOne() throws IOException {
        lab.rewrite("install.sh SHA256SUMS VERSION skep-client-linux-*", "cat");
        lab.asUser("bash '../the release/install.sh'").expect();
        Path source = lab.home().resolve(CLIENT + "/release/source");
        assertThat(source).hasContent(lab.release().toString());
        assertThat(lab.downloads()).isEmpty();
        Path obsolete = Files.createFile(lab.home().resolve(CLIENT + "/lib/obsolete.jar"));

        lab.asUser(INSTALL + "/").expect();

        assertThat(obsolete).doesNotExist();
        assertThat(source).hasContent(lab.url());
        assertThat(lab.home().resolve(".bashrc")).content().containsOnlyOnce(".local/bin");

        var before = lab.userFiles();
        lab.rewrite("skep-client-linux-*", "head -c 9999");
        lab.asUser(INSTALL).expectFailure();
        assertThat(lab.userFiles()).containsExactlyInAnyOrderElementsOf(before);
    }

    @Test
    void usesAnInstalledJavaIfTheReleaseHasNoneForThePlatform() {
        lab.rewrite("SHA256SUMS", "grep -v client-linux");

        Shell.Result result = lab.asUser(
                "export JAVA_HOME='%s'; %s --no-modify-path".formatted(System.getProperty("java.home"), INSTALL));

        assertThat(result.expect()).contains("Fetching skep-client.tar.gz", "Installed skep ");
        assertThat(result.err()).contains("needs an installed Java 25");
        assertThat(lab.home().resolve(".profile")).doesNotExist();
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            install.sh          | head -n 3              | install.sh is incomplete
            install.sh          | head -c 3000           | install.sh is incomplete
            install.sh          | head -c -2             | install.sh is incomplete
            install.sh          | sed s/Fetching/Getting/ | install.sh does not match its checksum
            SHA256SUMS          | head -n -1             | SHA256SUMS is truncated
            SHA256SUMS          | echo "<html>"          | is not from a Skep release
            SHA256SUMS          | grep -v client         | does not list skep-client.tar.gz
            VERSION             | echo 9.9.9             | VERSION does not match its checksum
            skep-client-linux-* | head -c 9999           | .tar.gz does not match its checksum
            """)
    void installsNothingFromADamagedRelease(String file, String filter, String error) {
        lab.rewrite(file, filter);

        assertThat(lab.asUser(INSTALL).expectFailure()).contains(error, "nothing was installed");
        assertThat(lab.userFiles()).isEmpty();
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            ''           | the URL or directory of a release is required
            $URL/missing | failed to download
            missing      | invalid release "missing"
            --prefix     | unknown option --prefix
            """)
    void explainsWrongArguments(String arguments, String error) {
        assertThat(lab.asUser("curl -fsSL $URL/install.sh | sh -s -- " + arguments)
                        .expectFailure())
                .contains(error);
        assertThat(lab.userFiles()).isEmpty();
    }
}
