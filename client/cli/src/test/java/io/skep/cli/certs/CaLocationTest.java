package io.skep.cli.certs;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.skep.cli.command.CommandContext;
import java.io.IOException;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.InstantSource;
import java.util.HashMap;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class CaLocationTest {
    @TempDir
    private Path home;

    private final StringWriter err = new StringWriter();
    private final Map<String, String> environment = new HashMap<>();

    private Path local() {
        return home.resolve("skep-certs");
    }

    private CommandContext terminal() {
        environment.put("HOME", home.toString());
        PrintWriter out = new PrintWriter(err);
        return new CommandContext(out, out, environment, InstantSource.system(), _ -> new char[0]);
    }

    private CaLocation find() throws IOException {
        return CaLocation.find(terminal(), local());
    }

    private Path addCluster(String name) throws IOException {
        Files.writeString(
                Files.createDirectories(home.resolve(".docker/contexts/meta/" + name))
                        .resolve("meta.json"),
                """
                {"Name": "%1$s", "Metadata": {"Description": "Skep cluster %1$s"},
                 "Endpoints": {"docker": {"Host": "tcp://%1$s.example:2376"}}}
                """.formatted(name));
        return addCa(home.resolve(".skep/clusters/" + name + "/certs"));
    }

    private static Path addCa(Path directory) throws IOException {
        Files.createFile(Files.createDirectories(directory).resolve("ca.pem"));
        return directory;
    }

    @Test
    void usesTheOnlyOrTheSelectedCluster() throws IOException {
        assertThat(find().directory()).isEqualTo(local());
        assertThat(find().defaultHosts(terminal())).isEmpty();

        Path first = addCluster("home");
        assertThat(find().directory()).isEqualTo(first);

        Path second = addCluster("lab");
        assertThatThrownBy(this::find)
                .hasMessageStartingWith("there are several clusters: home, lab; set DOCKER_CONTEXT");

        environment.put("DOCKER_CONTEXT", "lab");
        assertThat(find().directory()).isEqualTo(second);
        assertThat(find().defaultHosts(terminal())).containsExactly("lab.example");
        assertThat(err.toString()).isEmpty();
    }

    @Test
    void aLocalCaWinsWithANotice() throws IOException {
        Path cluster = addCluster("home");
        addCa(local());

        assertThat(find().directory()).isEqualTo(local());
        assertThat(err.toString()).contains("for that of cluster home, add --dir " + cluster);
    }
}
