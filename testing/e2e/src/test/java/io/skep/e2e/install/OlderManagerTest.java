package io.skep.e2e.install;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.skep.e2e.lab.Await;
import io.skep.e2e.lab.Lab;
import io.skep.e2e.lab.LabHost;
import io.skep.e2e.lab.LabSwarm;
import io.skep.e2e.lab.Shell;
import io.skep.http.ApiClient;
import io.skep.http.SocketEngineConnection;
import io.skep.provision.apply.AutomationSetup;
import io.skep.provision.apply.ProvisionProgress;
import io.skep.provision.host.HostApis;
import io.skep.provision.inventory.AutomationSections;
import io.skep.provision.inventory.InventoryReader;
import io.skep.provision.plan.ClusterPlan;
import java.io.IOException;
import java.nio.file.Files;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** This client against a manager of 0.3.0, which ignores the fields that it does not know. */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
class OlderManagerTest {
    private static final ProvisionProgress SILENT = new ProvisionProgress() {
        @Override
        public void status(String subject, String text) {}

        @Override
        public void note(String text) {}
    };

    private final Lab lab = new Lab("oldm");

    @BeforeAll
    void start() {
        LabHost host = lab.add(1);
        host.startRelease(EarlierRelease.V0_3_0.skepd());
        host.load(lab.image());
        LabSwarm swarm = new LabSwarm(lab);
        swarm.init(host);
        swarm.createService(host, "web", "--replicas", "0");
        Await.untilEquals(
                "the manager reports its feature level",
                LabSwarm.SOON,
                "{\"Level\":5}",
                () -> host.exec(
                                "curl",
                                "-s",
                                "--unix-socket",
                                host.directory() + "/docker.sock",
                                "http://localhost/skep/features")
                        .out()
                        .strip());
    }

    @AfterAll
    void close() {
        lab.close();
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            proxy up --request-log                                       | the request log needs feature level 6
            proxy up --outside-port 8443                                 | an outside port needs feature level 6
            proxy up --tunnel-port 8480                                  | a tunnel needs feature level 6
            proxy up --tunnel-source 127.0.0.1                           | a tunnel needs feature level 6
            proxy up --tunnel-client-address X-Real-IP                   | a tunnel needs feature level 6
            service update -d --label-add io.skep.tls.names=web.home web | io.skep.tls.names needs feature level 6
            stack follow --compose-file a.yaml wiki file:///wiki.git     | --compose-file needs feature level 6
            stack rollback --to 1 wiki                                   | upgrade
            proxy route add nas.home http://localhost:5000               | does not support this request
            volume restore --path a data                                 | does not support this request
            volume release /srv/data                                     | does not support this request
            """)
    void refusesOptionsThatNeedANewerManager(String command, String message) {
        assertThat(skep(command).expectFailure()).contains(message);
        assertThat(skep("proxy status").expect()).startsWith("The proxy is off");
    }

    @Test
    void acceptsOptionsThatTurnNewerFeaturesOff() {
        try {
            assertThat(skep("proxy up --no-request-log --outside-port 0 --tunnel-port 0 --http-port 8080")
                            .expect())
                    .contains("8080 (HTTP), 443 (HTTPS)");
        } finally {
            skep("proxy down").expect();
        }
    }

    @Test
    void refusesComposeFilesInTheClusterFile() throws IOException {
        try (ApiClient api = connect()) {
            AutomationSections plain = read("stacks: {blog: {url: file:///blog.git}}");
            AutomationSetup.apply(plain, api, false, SILENT, LabSwarm.SOON);
            assertThat(plan(api, plain).changes()).isEmpty();

            // The plan has no problem, because the same run may upgrade the managers first.
            AutomationSections named = read("stacks: {blog: {url: file:///blog.git, compose-files: a.yaml}}");
            assertThat(plan(api, named).changes()).containsExactly("cluster: change the git source of stack blog");
            assertThatThrownBy(() -> AutomationSetup.apply(named, api, false, SILENT, Duration.ZERO))
                    .hasMessageContaining("a manager is too old for compose-files");
        }
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            updates: {timeout: 10m}                                                             | the known settings are
            notifications: {a: {type: slack, url: "https://localhost/a"}}                       | the type must be
            stacks: {a: {url: "http://localhost/a", token-file: token, allow-http-token: true}} | https://
            """)
    void theManagerRejectsTheOtherNewerKeys(String section, String message) throws IOException {
        Files.writeString(lab.state().resolve("token"), "honey");
        try (ApiClient api = connect()) {
            assertThat(plan(api, read(section)).problems())
                    .singleElement()
                    .asString()
                    .contains(message);
        }
    }

    private Shell.Result skep(String command) {
        return lab.host(1).skep(command.split(" ", -1));
    }

    private ApiClient connect() {
        return HostApis.overSsh(
                () -> SocketEngineConnection.open(lab.host(1).directory().resolve("docker.sock")));
    }

    private static ClusterPlan plan(ApiClient api, AutomationSections wanted) throws IOException {
        return AutomationSetup.extend(
                new ClusterPlan(List.of(), Map.of(), List.of(), List.of(), Map.of(), List.of(), "", Map.of()),
                wanted,
                api,
                false);
    }

    private AutomationSections read(String section) throws IOException {
        return InventoryReader.read(Files.writeString(
                        lab.state().resolve("cluster.yaml"),
                        "name: home\nhosts: [{address: oak, role: manager}]\n" + section))
                .automation();
    }
}
