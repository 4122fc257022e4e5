package io.skep.e2e.stack;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.skep.e2e.lab.Await;
import io.skep.e2e.lab.LabHost;
import io.skep.e2e.lab.SharedHosts;
import io.skep.e2e.lab.Shell;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

/** Projects behind their owner's Traefik are checked, although nobody has asked for that. */
@Order(SharedHosts.ORDER)
class OwnProxyTest {
    private static final Duration PROBES = Duration.ofMinutes(3);

    /** Responds with the status in the file /status, and logs each request. */
    private static final String APP = """
            echo 200 >/status
            cat >/respond <<'END'
            while read -r line && [ ${#line} -gt 1 ]; do echo "$line" >/proc/1/fd/1; done
            printf 'HTTP/1.0 %s Any\\r\\n\\r\\nhello' "$(cat /status)"
            END
            exec nc -ll -p 80 -e sh /respond
            """;

    private static final String TRAEFIK = """
            cd "$1"; layers=/var/cache/skep-tests/app-layers
            "$0/testing/lib/app-layers" "$layers" traefik
            tar -xzf "$layers/traefik.tar.gz" --strip-components=4 ./usr/local/bin/traefik
            "$0/bin/lib/hosts" image traefik.tar --with /usr/bin/flock --with "$PWD/traefik" traefik:latest
            """;

    @RegisterExtension
    private final SharedHosts shared = new SharedHosts();

    @Test
    void probesTheRoutesOfItsLabelsAndAnyNamedPort() {
        assumeTrue(
                Shell.run("sh", "-c", "command -v micromamba").status() == 0,
                "Traefik comes from conda-forge; put micromamba on the PATH");
        shared.manager();
        LabHost host = shared.lab().host(1);
        Path directory = shared.lab().state();
        Shell.run(
                        PROBES,
                        Map.of(),
                        List.of("sh", "-ec", TRAEFIK, System.getProperty("skep.home"), directory.toString()))
                .expect();
        host.load(directory.resolve("traefik.tar"));
        run(
                "proxy",
                "--publish=8000:80",
                "--publish=8443:443",
                "--volume=" + host.socket().replace("unix://", "") + ":/var/run/docker.sock",
                "traefik",
                "traefik",
                "--providers.docker",
                "--global.checkNewVersion=false",
                "--entryPoints.web.address=:80",
                "--entryPoints.websecure.address=:443");
        app("plain", "--label=traefik.enable=true");
        app("secure", "--label=traefik.http.routers.secure.tls=true");
        app("asleep", "--label=io.skep.probe=off");
        app("unrouted", "--label=traefik.http.routers.unrouted.entrypoints=missing");
        app("inner", "--label=traefik.enable=false");

        awaitRow("plain .* answering +http://plain.test:8000");
        awaitRow("secure .* answering +https://secure.test:8443");
        awaitRow("inner .* not checked");
        host.skep("app", "probe", "inner", "inner", "80/").expect();
        awaitRow("inner .* answering");

        host.docker("exec", "secure", "sh", "-c", "echo 500 >/status").expect();
        awaitRow("secure .* failing");
        assertThat(host.skep("status").out())
                .contains("responds with 500 at secure.test/", "2 answering, 3 not checked, 1 failing")
                .doesNotContain("healthy", "unrouted");
        assertThat(host.docker("logs", "asleep").expect()).isEmpty();

        host.docker("exec", "secure", "sh", "-c", "echo 200 >/status").expect();
        host.skep("app", "restart", "plain").expect();
        awaitRow("plain .* answering");
        assertThat(host.skep("status", "history", "plain").expect()).doesNotContain("failed");
    }

    private void app(String name, String label) {
        run(
                name,
                "--label=traefik.http.routers." + name + ".rule=Host(`" + name + ".test`)",
                label,
                "--expose=80",
                "bb:1",
                "sh",
                "-c",
                APP);
    }

    private void run(String name, String... arguments) {
        shared.lab()
                .host(1)
                .docker(Stream.concat(
                                Stream.of(
                                        "run", "--detach", "--restart=always", "--stop-signal=KILL", "--name=" + name),
                                Stream.of(arguments))
                        .toArray(String[]::new))
                .expect();
    }

    private void awaitRow(String row) {
        Await.untilMatches(
                row,
                PROBES,
                () -> shared.lab().host(1).skep("app", "ls").expect(),
                table -> Pattern.compile("(?m)^" + row).matcher(table).find());
    }
}
