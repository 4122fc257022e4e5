package io.skep.provision.release;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIOException;

import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import io.skep.provision.host.SkepPackage;
import io.skep.provision.plan.HostPlan;
import io.skep.provision.plan.PlanScenario;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CopyOnWriteArrayList;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** The packages that an installed client fetches, with curl from a loopback server. */
final class PackageSupplyTest {
    private final List<String> requests = new CopyOnWriteArrayList<>();
    private final List<String> notes = new ArrayList<>();
    private final List<SkepPackage> local = new ArrayList<>();
    private final Map<String, String> environment = new HashMap<>();

    private Path directory;
    private HttpServer server;
    private String address;

    @BeforeEach
    void install(@TempDir Path temporary) throws IOException {
        directory = temporary;
        shell("""
                mkdir -p site client/release skep/program/7/lib deb/DEBIAN deb/usr/lib/skep/packed/7/lib
                touch skep/program/7/lib/daemon-0.3.0.jar
                printf '%s\\n' 'Package: skep' 'Version: 0.3.0+7' 'Architecture: all' >deb/DEBIAN/control
                dpkg-deb -Zgzip --nocheck --build deb site/skep-amd64.deb
                tar -czf site/skep-x64.tar.gz skep
                cp site/skep-x64.tar.gz site/skep-arm64.tar.gz
                echo 0.3.0 | tee site/VERSION >client/release/VERSION
                echo 7 >client/BUILD
                cd site && sha256sum * >../client/release/SHA256SUMS
                """);
        server = HttpServer.create(new InetSocketAddress(InetAddress.ofLiteral("127.0.0.1"), 0), 0);
        server.createContext("/", this::serve);
        server.start();
        address = "127.0.0.1:" + server.getAddress().getPort();
        setSource("http://ann:secret@" + address + "/site");
    }

    @AfterEach
    void stop() {
        server.stop(0);
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            ''             | ''                                                 | skep-amd64.deb
            ''             | apt: false                                         | skep-x64.tar.gz
            ''             | architecture: arm64                                | skep-arm64.tar.gz
            ''             | build: "6", home: /opt/skep                        | skep-x64.tar.gz
            ''             | build: "6", home: /usr/lib/skep                    | skep-amd64.deb
            ''             | build: "7", home: /usr/lib/skep, interrupted: true | skep-amd64.deb
            ''             | build: "7", home: /usr/lib/skep                    | ''
            ''             | architecture: riscv64                              | ''
            engine: docker | ''                                                 | ''
            """)
    void fetchesOnlyThePackageThatAHostNeeds(String entry, String facts, String name) throws IOException {
        List<String> expected = name.isEmpty() ? List.of() : List.of(name);

        assertThat(supply(entry, facts))
                .map(file -> String.valueOf(file.path().getFileName()))
                .isEqualTo(expected);
        assertThat(requests).hasSameSizeAs(expected);
    }

    @Test
    void usesTheCacheWhileItIsIntact() throws IOException {
        supply("", "");
        Path cached = supply("", "").getFirst().path();
        assertThat(notes).containsExactly("Fetching skep-amd64.deb from http://" + address + "/site");

        Files.writeString(cached, "damaged");

        assertThat(supply("", "").getFirst().path()).hasSameBinaryContentAs(directory.resolve("site/skep-amd64.deb"));
        assertThat(requests).hasSize(2);
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            truncate -s -1 skep-amd64.deb                      | does not match its checksum
            echo >>skep-amd64.deb; sha256sum skep* >SHA256SUMS | does not match its checksum
            echo >>skep-amd64.deb; echo 0.4.0 >VERSION         | now has Skep 0.4.0, but this client is 0.3.0
            rm skep-amd64.deb                                  | error: 404
            """)
    void cachesNothingFromAChangedRelease(String change, String error) throws IOException {
        shell("cd site; " + change);

        assertThatIOException()
                .isThrownBy(() -> supply("", ""))
                .withMessageContaining(error)
                .withMessageNotContaining("secret");
        assertThat(directory.resolve("client/release")).isDirectoryNotContaining("glob:**/skep-amd64*");
    }

    @Test
    void usesTheProxyOfTheEnvironment() throws IOException {
        setSource("http://" + address + "/site");
        environment.put("http_proxy", "http://" + address);

        supply("", "");

        assertThat(requests)
                .as("only a proxy receives the whole URL")
                .containsExactly("http://" + address + "/site/skep-amd64.deb");
    }

    @Test
    void cachesPackagesFromADirectory() throws IOException {
        setSource(directory.resolve("site").toString());
        supply("", "");
        shell("rm -r site");

        assertThat(supply("", "")).hasSize(1);
        assertThatIOException()
                .isThrownBy(() -> supply("", "apt: false"))
                .withMessageContaining("missing or unreadable");
    }

    @Test
    void prefersAPackageOnThisComputerAndSaysSo() throws IOException {
        shell("mv skep/program/7 skep/program/6; tar -czf skep-x64.tar.gz skep");
        local.addAll(SkepPackage.find(directory));

        assertThat(supply("", "")).isEqualTo(local);
        assertThat(requests).isEmpty();
        assertThat(notes).singleElement().asString().contains("is not from this client's release");
    }

    private List<SkepPackage> supply(String entry, String facts) throws IOException {
        HostPlan host = new PlanScenario(directory)
                .host("oak", "role: manager", "")
                .host("elm", entry, facts)
                .plan("")
                .hosts()
                .getLast();
        return new PackageSupply(local, ClientRelease.read(directory.resolve("client"), environment), notes::add)
                .forHosts(Map.of(host.host(), host.facts()));
    }

    private void serve(HttpExchange exchange) throws IOException {
        try (exchange) {
            requests.add(exchange.getRequestURI().toString());
            Path file = directory.resolve(exchange.getRequestURI().getPath().substring(1));
            if (Files.exists(file)) {
                exchange.sendResponseHeaders(200, Files.size(file));
                Files.copy(file, exchange.getResponseBody());
            } else {
                exchange.sendResponseHeaders(404, -1);
            }
        }
    }

    private void setSource(String location) throws IOException {
        Files.writeString(directory.resolve("client/release/source"), location + "\n");
    }

    private void shell(String lines) throws IOException {
        Process process = new ProcessBuilder("sh", "-ec", lines)
                .directory(directory.toFile())
                .redirectErrorStream(true)
                .start();
        try (var output = process.inputReader()) {
            String text = output.readAllAsString();
            assertThat(process.onExit().join().exitValue()).as(text).isZero();
        }
    }
}
