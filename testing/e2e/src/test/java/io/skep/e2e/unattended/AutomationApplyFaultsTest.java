package io.skep.e2e.unattended;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.e2e.lab.DebianLab;
import io.skep.e2e.lab.ProvisionedLab;
import java.io.IOException;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledIfSystemProperty;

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

    @Test
    void appliesOnceAndShowsDifferences() throws IOException {
        try (DebianLab lab = new DebianLab("autoa")) {
            String host = "address: " + lab.addBare(1).getFirst().name() + ", role: manager";
            ProvisionedLab cluster = new ProvisionedLab(lab);
            String packages = "--package " + DebianLab.packages();
            cluster.run(0, "echo honey >token; echo honey >password");
            cluster.write(SETTINGS, host);
            assertThat(cluster.apply(0, packages))
                    .contains(
                            "start the cluster registry",
                            "add the notification channel phone",
                            "add the git source of stack blog")
                    .doesNotContain("honey");
            assertThat(cluster.apply(0, packages)).containsIgnoringCase("no changes");

            cluster.run(0, "echo nectar >token");
            cluster.write(SETTINGS.replace("3d", "4d"), host);
            assertThat(cluster.apply(0, packages))
                    .contains(
                            "change the notification channel phone",
                            "change the defaults of image updates",
                            "change the git source of stack blog")
                    .doesNotContain("channel mail", "nectar");

            cluster.write("updates: {window: nights}", host);
            assertThat(cluster.apply(1, packages)).contains("cluster.yaml:2", "expected a time range");

            cluster.write("notifications: {}\nstacks: {}", host);
            assertThat(cluster.apply(0, packages)).contains("channel phone is not in the file");
            assertThat(cluster.apply(0, "--prune " + packages)).contains("remove the git source of stack blog");
            assertThat(cluster.apply(0, packages)).doesNotContain("not in the file");
        }
    }
}
