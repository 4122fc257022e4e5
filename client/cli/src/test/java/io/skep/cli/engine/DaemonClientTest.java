package io.skep.cli.engine;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.skep.cli.Main;
import io.skep.cli.command.CommandContext;
import io.skep.http.ApiExchange.UnreachableException;
import java.io.IOException;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.io.Writer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.InstantSource;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

@Timeout(60)
class DaemonClientTest {
    private final StringWriter err = new StringWriter();
    private final ClientHome home;
    private final CommandContext terminal;
    private final DaemonClient client;
    private final ScriptedDaemon oak;

    DaemonClientTest(@TempDir Path directory) throws IOException {
        home = new ClientHome(directory);
        for (String name : List.of("home", "home-elm", "home-oak")) {
            home.addContext(name, "Skep cluster home");
        }
        home.addContext("home-2", "Skep cluster home-2");
        home.useContext("home");
        terminal = new CommandContext(
                new PrintWriter(Writer.nullWriter()),
                new PrintWriter(err),
                Map.of("HOME", directory.toString(), "PATH", directory.toString()),
                InstantSource.system(),
                _ -> new char[0]);
        client = new DaemonClient(terminal, null, null);
        oak = new ScriptedDaemon(home.socket("home-oak")).respondWith(200);
    }

    @AfterEach
    void stop() throws IOException {
        oak.close();
    }

    @Test
    void replacesAHungManagerWithinItsClusterAndSaysSoOnce() throws IOException {
        try (var _ = new ScriptedDaemon(home.socket("home"));
                var _ = new ScriptedDaemon(home.socket("home-2")).respondWith(200)) {
            client.api().get("/a");
            client.api().get("/b");
        }
        assertThat(oak.paths).containsOnlyOnce("/a", "/b");
        assertThat(err.toString())
                .contains("no response within 5 s", "using context home-oak")
                .hasLineCount(1);
    }

    @ParameterizedTest
    @CsvSource({
        "tcp://127.0.0.1:2376,false",
        "tcp://localhost:2376,false",
        "ssh://root@127.0.0.1,false",
        "tcp://127.0.0.2:2376,true",
        "unix:///run/skep.sock,true"
    })
    void knowsWhetherItDependsOnAnAddress(String host, boolean independent) throws IOException {
        assertThat(new DaemonClient(terminal, host, null).avoid("127.0.0.1")).isEqualTo(independent);
    }

    @Test
    void neverResendsARequest() throws IOException {
        try (ScriptedDaemon first = new ScriptedDaemon(home.socket("home")).respondWith(200)) {
            assertThatThrownBy(() -> client.api().delete("/crash")).isInstanceOf(UnreachableException.class);
            assertThat(first.paths).containsOnlyOnce("/crash");
        }
        assertThat(oak.paths).isEmpty();
    }

    @ParameterizedTest
    @CsvSource({
        "job ls,true",
        "stack ps a,true",
        "volume import a ~ --to oak,true",
        "volume import a ~,false",
        "net check,false",
        "access log,false",
        "-c home-elm status,false",
        "-H unix://~/home.sock status,false"
    })
    void failsOverUnlessOneNodeIsMeant(String command, boolean failsOver) {
        var _ = Main.run(terminal, command.replace("~", home.path().toString()).split(" ", -1));

        assertThat(err.toString())
                .contains(
                        failsOver
                                ? "using context home-oak"
                                : "failed to connect to the daemon: unix://" + home.path());
        assertThat(oak.paths.isEmpty()).isNotEqualTo(failsOver);
    }

    @Test
    void aBuildNeedsDockerAndStaysWithTheManagerInUse() throws IOException {
        assertThatThrownBy(() -> client.docker(List.of("build")))
                .hasMessageContaining("docker CLI is required to build images");
        Path docker = Files.createSymbolicLink(home.path().resolve("docker"), Path.of("/bin/true"));
        assertThat(client.docker(List.of("build")))
                .containsExactly(docker.toString(), "--context", "home-oak", "build");

        Files.move(home.socket("home-oak"), home.socket("home"));
        assertThatThrownBy(client::connect).hasMessageContaining("home-oak.sock");
    }
}
