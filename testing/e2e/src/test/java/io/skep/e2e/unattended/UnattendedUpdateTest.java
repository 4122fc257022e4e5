package io.skep.e2e.unattended;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.e2e.lab.SharedHosts;
import io.skep.e2e.proxy.ProxyLab;
import java.util.List;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

/** The path from a git push to a new version, or back to the old one with its data, while a client writes. */
@Order(SharedHosts.ORDER)
class UnattendedUpdateTest {
    @RegisterExtension
    private final SharedHosts shared = new SharedHosts();

    @Test
    void deploysAGoodCommitAndUndoesABadMigration() throws Exception {
        ProxyLab cluster = new ProxyLab(shared.manager());
        try (OrdersStack stack = new OrdersStack(cluster, cluster.manager());
                OwnerInbox inbox = new OwnerInbox(cluster)) {
            stack.follow();
            inbox.subscribe();
            try (OrderWriter writer = new OrderWriter(stack)) {
                writer.assertNothingLost(1);
                stack.awaitDeployment(stack.push(2, false), "succeeded");
                writer.assertNothingLost(2);

                String bad = stack.push(3, true);
                String migration = stack.awaitMigration(3);
                assertThat(writer.awaitMaintenancePage())
                        .startsWith("HTTP/2 503")
                        .contains("retry-after: 5");
                stack.failMigration(migration);
                stack.awaitDeployment(bad, "failed");

                writer.assertNothingLost(2);
                inbox.assertOneMessageFor(List.of(bad));
                assertThat(stack.updatePhases()).containsExactly("rolled_back", "succeeded", "succeeded");
                System.out.println("unattended: " + writer + "; messages: " + inbox);
            }
        }
    }
}
