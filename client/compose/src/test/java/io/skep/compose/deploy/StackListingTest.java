package io.skep.compose.deploy;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.yaml.YamlException;
import java.io.IOException;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

final class StackListingTest {
    private final CannedDaemon daemon = new CannedDaemon();

    private static String service(String name, int running) {
        return ("{ID: %s, Spec: {Name: %s, Labels: {com.docker.stack.namespace: shop}, Mode: {Replicated: {Replicas: 1}}},"
                        + " ServiceStatus: {RunningTasks: %d, DesiredTasks: 1}}")
                .formatted(name, name, running);
    }

    private static String task(String service, int second, String state) {
        return "{ID: %s%d, ServiceID: %s, Slot: 1, CreatedAt: '2026-01-01T00:00:0%dZ', Status: {State: %s}}"
                .formatted(service, second, service, second, state);
    }

    private static String list(String... items) {
        return "[" + String.join(", ", items) + "]";
    }

    @ParameterizedTest
    @CsvSource({"failed, complete, 1", "complete, failed, 2", "complete, ready, 2"})
    void aReplicaThatCompletedForGoodIsNotMissing(String older, String newer, long desired)
            throws IOException, YamlException {
        daemon.respond("/services", list(service("web", 1), service("migrate", 0), service("seed", 0)));
        daemon.respond(
                "/tasks",
                list(
                        task("web", 1, "running"),
                        task("migrate", 1, "complete"),
                        task("seed", 1, older),
                        task("seed", 2, newer)));

        try (StackApi api = new StackApi(daemon)) {
            assertThat(new StackListing(api).stacks())
                    .singleElement()
                    .returns(1L, StackListing.Stack::running)
                    .returns(desired, StackListing.Stack::desired);
        }
    }
}
