package io.skep.cli.engine;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

@Timeout(60)
class DaemonSelectorTest {
    private final ClientHome home;
    private final Map<String, String> environment = new HashMap<>();
    private final List<String> notices = new ArrayList<>();

    DaemonSelectorTest(@TempDir Path directory) {
        home = new ClientHome(directory);
        environment.put("HOME", directory.toString());
    }

    @ParameterizedTest
    @CsvSource({
        ",,DOCKER_HOST=",
        ",,DOCKER_CONTEXT=two",
        ",,DOCKER_CONTEXT=two DOCKER_HOST=tcp://a:1",
        ",two,DOCKER_HOST=tcp://a:1",
        ",default,DOCKER_HOST=tcp://a:1",
        "tcp://b:1,,DOCKER_HOST=tcp://a:1 DOCKER_CONTEXT=two",
        ",,DOCKER_TLS_VERIFY=1",
        ",default,DOCKER_TLS=1",
        "tcp://b:1,,DOCKER_TLS_VERIFY=0",
        ",,DOCKER_HOST=tcp://a:1 DOCKER_TLS=1 DOCKER_TLS_VERIFY=1",
        ",,DOCKER_HOST=tcp://a:1 DOCKER_CERT_PATH=~/.docker",
        ",,DOCKER_CONFIG=~/empty DOCKER_TLS=1 DOCKER_CERT_PATH=~/.docker"
    })
    void selectsWhatDockerSelects(@Nullable String host, @Nullable String context, String variables)
            throws IOException {
        home.addContext("one", "");
        home.addContext("two", "");
        home.useContext("one");
        home.write(".docker/ca.pem", "");
        for (String variable : variables.split(" ", -1)) {
            String[] parts = variable.split("=", 2);
            environment.put(parts[0], parts[1].replace("~", home.path().toString()));
        }
        List<String> docker = new ArrayList<>(
                List.of("docker", "context", "inspect", "--format={{.Endpoints.docker}} {{len .TLSMaterial}}"));
        if (host != null || context != null) {
            docker.add(1, host != null ? "--host=" + host : "--context=" + context);
        }

        DaemonEndpoint selected = selector().select(host, context);

        DaemonTls tls = selected.tls();
        boolean unverified = tls != null && tls.verification() == DaemonTls.Verification.NONE;
        assertThat(new ClientPrograms(environment)
                        .process(docker)
                        .redirectErrorStream(true)
                        .start()
                        .getInputStream())
                .hasContent("{" + selected.host() + " " + unverified + "} " + (tls == null ? 0 : 1) + "\n");
    }

    @Test
    void usesTheOnlyClusterAndNamesSeveral() throws IOException {
        assertThat(selected()).isEqualTo("var/run/docker.sock");
        home.addContext("home", "Skep cluster home");
        home.addContext("home-oak", "Skep cluster home");
        assertThat(selected()).isEqualTo("home.sock");
        assertThat(notices).isEmpty();
        home.addContext("work", "Skep cluster work");
        assertThatThrownBy(this::selected).hasMessageStartingWith("there are several clusters: home, work;");
        assertThatThrownBy(() -> selector().select(null, "hom")).hasMessageEndingWith("one of: home, home-oak, work");
    }

    @Test
    void prefersALocalSkepToTheClusterAndThatToALocalDocker() throws IOException {
        home.addContext("home", "Skep cluster home");
        try (var _ = new ScriptedDaemon(home.socket("var/run/docker")).respondWith(404)) {
            assertThat(selected()).isEqualTo("home.sock");
            assertThat(notices).containsExactly("using context home, not the local Docker");
            try (var _ = new ScriptedDaemon(home.socket("run/skep")).respondWith(200)) {
                assertThat(selected()).isEqualTo("run/skep.sock");
            }
        }
    }

    @Test
    void aStoppedLocalSkepIsNotReplacedByACluster() throws IOException {
        home.addContext("home", "Skep cluster home");
        home.write("etc/systemd/system/sockets.target.wants/skepd.socket", "");
        assertThat(selected()).isEqualTo("var/run/docker.sock");
    }

    @Test
    void theContextOfDockerDesktopIsNoSelection() throws IOException {
        home.addContext("desktop-linux", "Docker Desktop");
        home.useContext("desktop-linux");
        assertThat(selected()).isEqualTo("desktop-linux.sock");
        home.addContext("home", "Skep cluster home");
        assertThat(selected()).isEqualTo("home.sock");
    }

    @Test
    void guessesNoClusterIfTheConfigurationIsDamaged() throws IOException {
        home.addContext("home", "Skep cluster home");
        home.write(".docker/config.json", "{");
        assertThat(selected()).isEqualTo("var/run/docker.sock");
        assertThat(notices).singleElement().asString().contains("config.json");
    }

    private String selected() throws IOException {
        return selector().select(null, null).host().replace("unix://" + home.path() + "/", "");
    }

    private DaemonSelector selector() {
        return new DaemonSelector(
                environment, DockerConfigDirectory.of(environment), new LocalSockets(home.path()), notices::add);
    }
}
