package io.skep.provision.apply;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.sun.net.httpserver.HttpsConfigurator;
import com.sun.net.httpserver.HttpsParameters;
import com.sun.net.httpserver.HttpsServer;
import io.skep.certs.tls.TlsMaterial;
import io.skep.provision.plan.ClusterPlan;
import io.skep.provision.plan.PlanScenario;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.time.InstantSource;
import java.util.Set;
import javax.net.ssl.SSLParameters;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Plans for the cluster lab, while the docker context lab points to a fake manager that is not in the file. */
final class ClusterNameCheckTest {
    private final Path directory;

    ClusterNameCheckTest(@TempDir Path directory) {
        this.directory = directory;
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', quoteCharacter = '`', textBlock = """
            a second cluster          | ``            | ``     | own   | first | 1 | 0
            an adopted second cluster | node: leader  | second | own   | first | 1 | 0
            a changed address         | node: leader  | first  | own   | first | 0 | 0
            stopped daemons           | swarmCa: root | ``     | own   | first | 0 | 0
            a restored cluster        | node: leader  | second | own   | ``    | 0 | 0
            a manager that has left   | ``            | ``     | own   | ``    | 0 | 1
            a reused address          | ``            | ``     | other | first | 0 | 1
            """)
    void refusesOnlyAnotherRunningCluster(
            String scenario,
            String facts,
            String observedId,
            String managerCa,
            String managerId,
            int problems,
            int warnings)
            throws Exception {
        ClusterPlan plan =
                new PlanScenario(directory).host("oak", "role: manager", facts).plan("");
        DockerContexts contexts = new DockerContexts(directory.resolve("docker"), "lab");
        HttpsServer manager = startManager(managerCa, managerId);
        try {
            contexts.write(
                    "lab",
                    "tcp://127.0.0.1:" + manager.getAddress().getPort(),
                    issue("own").client());
            ClusterPlan checked = ClusterNameCheck.extend(plan, "lab", observedId, contexts);

            assertThat(checked.problems())
                    .as(scenario)
                    .hasSize(problems)
                    .allMatch(problem -> problem.startsWith("the name lab belongs to another cluster"));
            assertThat(checked.warnings()).as(scenario).hasSize(plan.warnings().size() + warnings);

            contexts.retain(Set.of());
            assertThat(ClusterNameCheck.extend(plan, "lab", observedId, contexts))
                    .as("after a reset")
                    .isSameAs(plan);
        } finally {
            manager.stop(0);
        }
    }

    private ClusterCertificates issue(String ca) throws IOException {
        var certificates =
                new ClusterCertificates(directory.resolve(ca), _ -> new char[0], InstantSource.system(), false);
        certificates.issue(new PlanScenario(directory)
                .host("elm", "role: manager, advertise: 127.0.0.1", "")
                .plan("")
                .hosts());
        return certificates;
    }

    private HttpsServer startManager(String ca, String clusterId) throws Exception {
        var _ = issue(ca);
        Path files = directory.resolve(ca).resolve("machines/elm");
        TlsMaterial material = TlsMaterial.load(
                files.resolve("ca.pem"), files.resolve("server-cert.pem"), files.resolve("server-key.pem"));
        HttpsServer server = HttpsServer.create(new InetSocketAddress(InetAddress.ofLiteral("127.0.0.1"), 0), 0);
        server.setHttpsConfigurator(new HttpsConfigurator(ContextProbe.tls(material)) {
            @Override
            public void configure(HttpsParameters parameters) {
                SSLParameters mutual = getSSLContext().getDefaultSSLParameters();
                mutual.setNeedClientAuth(true);
                parameters.setSSLParameters(mutual);
            }
        });
        server.createContext("/info", exchange -> {
            byte[] body = ("{\"Swarm\": {\"Cluster\": {\"ID\": \"" + clusterId + "\"}}}").getBytes(UTF_8);
            exchange.sendResponseHeaders(200, body.length);
            exchange.getResponseBody().write(body);
            exchange.close();
        });
        server.start();
        return server;
    }
}
