package io.skep.e2e.unattended;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.e2e.lab.Lab;
import io.skep.e2e.lab.LabHost;
import io.skep.e2e.lab.LabSwarm;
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
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledIfSystemProperty;
import org.junit.jupiter.api.io.TempDir;

/** Tests {@code registry}, {@code notifications}, {@code updates} and {@code stacks} in {@code cluster.yaml}. */
@EnabledIfSystemProperty(
        named = "skep.unattended.faults",
        matches = "true",
        disabledReason = "bin/test --long unattended-faults runs it")
class AutomationApplyFaultsTest {
    private static final String SETTINGS = """
            registry: true
            notifications:
              phone: {type: ntfy, url: "https://localhost/home", token-file: token}
              mail: {type: smtp, url: "smtp://localhost", from: a@example.com, to: b@example.com, username: a, password-file: password}
            updates: {window: 02:00-05:00, min-age: 3d}
            stacks:
              blog:
                url: https://localhost/blog.git
                token-file: token
                registry-logins: {"localhost:5001": {username: a, password-file: password}}
            """;

    private static final ProvisionProgress SILENT = new ProvisionProgress() {
        @Override
        public void status(String subject, String text) {}

        @Override
        public void note(String text) {}
    };

    @TempDir
    Path directory;

    @Test
    void appliesOnceAndShowsDifferences() throws IOException {
        try (Lab lab = new Lab("autoa");
                ApiClient api = startManager(lab)) {
            Files.writeString(directory.resolve("token"), "honey\n");
            Files.writeString(directory.resolve("password"), "honey\n");
            assertThat(apply(api, SETTINGS))
                    .containsExactly(
                            "cluster: start the cluster registry",
                            "cluster: add the notification channel phone",
                            "cluster: add the notification channel mail",
                            "cluster: change the defaults of image updates",
                            "cluster: add the git source of stack blog");

            Files.writeString(directory.resolve("token"), "nectar\n");
            assertThat(apply(api, SETTINGS.replace("3d", "4d")))
                    .containsExactly(
                            "cluster: change the notification channel phone",
                            "cluster: change the defaults of image updates",
                            "cluster: change the git source of stack blog");

            assertThat(plan(api, "updates: {window: nights}", false).problems())
                    .singleElement()
                    .asString()
                    .contains("cluster.yaml:3", "expected a time range");

            String empty = "notifications: {}\nstacks: {}";
            assertThat(plan(api, empty, false).changes()).isEmpty();
            assertThat(plan(api, empty, false).warnings()).hasSize(3);
            assertThat(apply(api, empty)).hasSize(3).allMatch(change -> change.startsWith("cluster: remove"));
        }
    }

    private static ApiClient startManager(Lab lab) {
        LabHost host = lab.add(1);
        host.startWithContainers();
        new LabSwarm(lab).init(host);
        return HostApis.overSsh(
                () -> SocketEngineConnection.open(host.directory().resolve("docker.sock")));
    }

    /** Returns the planned changes, and checks that none is left afterwards. */
    private List<String> apply(ApiClient api, String settings) throws IOException {
        ClusterPlan plan = plan(api, settings, true);
        AutomationSetup.apply(read(settings), api, true, SILENT);
        assertThat(plan(api, settings, true).changes()).isEmpty();
        return plan.changes();
    }

    private ClusterPlan plan(ApiClient api, String settings, boolean prune) throws IOException {
        return AutomationSetup.extend(
                new ClusterPlan(List.of(), Map.of(), List.of(), List.of(), Map.of(), List.of(), "", Map.of()),
                read(settings),
                api,
                prune);
    }

    private AutomationSections read(String settings) throws IOException {
        return InventoryReader.read(Files.writeString(
                        directory.resolve("cluster.yaml"),
                        "name: home\nhosts: [{address: oak, role: manager}]\n" + settings))
                .automation();
    }
}
