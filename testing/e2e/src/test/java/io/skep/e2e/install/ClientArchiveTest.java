package io.skep.e2e.install;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.e2e.lab.DebianLab;
import io.skep.e2e.lab.EngineKind;
import io.skep.e2e.lab.Shell;
import java.io.IOException;
import java.nio.charset.Charset;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Runs the client archive as a user without privileges, from a path with spaces and through a symbolic link. */
@Order(Integer.MAX_VALUE)
class ClientArchiveTest {
    @TempDir
    private static Path directory;

    @BeforeAll
    static void unpack() {
        Shell.run("bash", "-ec", """
                cd "$0"
                mkdir 'my tools' bin
                tar -C 'my tools' -xf "$1/skep-client.tar.gz"
                ln -s '../my tools/skep-client/bin/skep' bin/
                chown nobody .
                """, directory.toString(), DebianLab.packages().toString())
                .expect();
    }

    @Test
    void reportsTheVersionOfTheDaemon() {
        String daemon = Shell.run(EngineKind.skepd(), "--version").expect();

        assertThat(asNobody("skep --version 2>&1").expect())
                .matches("skep \\d+\\.\\d+\\.\\d+.*")
                .isEqualTo(daemon.replace("Skep version", "skep"));
    }

    @Test
    void createsCertificatesWithoutNativeCode() throws IOException {
        Files.writeString(directory.resolve("hosts.txt"), "oak 192.168.1.11\n");

        Shell.Result result = asNobody("""
                SKEP_JAVA_OPTIONS=-Xlog:class+load:init.log skep certs init
                SKEP_JAVA_OPTIONS=-Xlog:class+load:fleet.log skep certs fleet hosts.txt
                """);

        result.expect();
        assertThat(result.err()).isEmpty();
        assertThat(directory.resolve("skep-certs/machines/oak/daemon.json")).exists();
        assertThat(Files.readString(directory.resolve("init.log")) + Files.readString(directory.resolve("fleet.log")))
                .contains("io.skep.cli.Main")
                .doesNotContain("java.lang.foreign.Linker", "io.netty.channel.epoll");
    }

    @Test
    void explainsThatItCannotRunALocalCluster() {
        assertThat(asNobody("skep up").expectFailure()).contains("install the Skep package on Linux");
    }

    @Test
    void endsLinesWithTheSeparatorOfWindows() {
        Shell.Result result = asNobody("""
                printf '%s' '"-Dline.separator=\\r\\n"' >windows
                SKEP_JAVA_OPTIONS=@windows skep up
                """);

        assertThat(result.err())
                .endsWith(
                        "install the Skep package on Linux. For a Compose project, use skep compose up or skep compose down\r\n");
    }

    @Test
    void writesTheCodePageToAWindowsConsoleAndUtf8ToAFile() throws IOException {
        Files.writeString(directory.resolve("compose.yaml"), "services:\r\n  web: {image: nginx, user: zoé}\r\n");

        asNobody("""
                export SHELL=/bin/sh SKEP_JAVA_OPTIONS='-Dos.name=Windows -Dstdout.encoding=IBM850'
                script -qec 'skep stack config -c compose.yaml' /dev/null >console
                skep stack config -c compose.yaml >redirected
                """).expect();

        assertThat(Files.readString(directory.resolve("console"), Charset.forName("IBM850")))
                .contains("zoé");
        assertThat(Files.readString(directory.resolve("redirected"))).contains("zoé");
    }

    @Test
    void storesClustersInTheProfileOfAWindowsUser() {
        Shell.Result result = asNobody("""
                echo '{name: home, hosts: [{address: oak, role: manager}]}' >cluster.yaml
                echo 'ProxyCommand false' >unreachable
                export USERPROFILE="$PWD/Ann Lee" SKEP_JAVA_OPTIONS=-Dos.name=Windows
                skep cluster apply --ssh-config unreachable
                """);

        assertThat(result.expectFailure()).contains("oak: unreachable");
        assertThat(directory.resolve("Ann Lee/.skep/clusters/home")).isDirectory();
    }

    @Test
    void containsNoModuleOfTheControlPlaneOrTheNetwork() {
        assertThat(asNobody("ls 'my tools/skep-client/lib'").lines())
                .anyMatch(jar -> jar.startsWith("cli-"))
                .noneMatch(jar -> jar.matches("(raft|control|gossip|network|backup)-\\d.*"));
    }

    @Test
    void skipsAJavaThatIsTooOld() {
        assertThat(asNobody("""
                mkdir -p old/bin
                printf '#!/bin/sh\\necho openjdk 17.0.9+9\\n' >old/bin/java
                chmod +x old/bin/java
                SKEP_JAVA_HOME=$PWD/old skep --version
                """).expect()).startsWith("skep ");
    }

    private static Shell.Result asNobody(String lines) {
        return Shell.run(
                Shell.COMMAND_TIMEOUT,
                Map.of("JAVA_HOME", System.getProperty("java.home"), "PATH", directory + "/bin:/usr/bin:/bin"),
                List.of(
                        "setpriv",
                        "--reuid=nobody",
                        "--regid=nogroup",
                        "--clear-groups",
                        "env",
                        "-C",
                        directory.toString(),
                        "HOME=" + directory,
                        "sh",
                        "-ec",
                        lines));
    }
}
