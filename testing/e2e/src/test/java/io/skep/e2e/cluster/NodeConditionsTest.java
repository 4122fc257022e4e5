package io.skep.e2e.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.e2e.lab.Await;
import io.skep.e2e.lab.EngineKind;
import io.skep.e2e.lab.FailureDiagnostics;
import io.skep.e2e.lab.Lab;
import io.skep.e2e.lab.LabHost;
import io.skep.e2e.lab.LabSwarm;
import io.skep.e2e.lab.Shell;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;

/**
 * Tests that the conditions of a worker reach the managers, appear with their fix in all three commands, and are
 * cleared.
 */
@ExtendWith(FailureDiagnostics.class)
@Order(Integer.MAX_VALUE)
class NodeConditionsTest {
    private static final String FULL = "is full or nearly full";
    private static final String OVERLAP =
            "subnet 10.0.1.0/24 of network ingress overlaps the host's network 10.0.0.0/16";

    private final Lab lab = new Lab("cond");
    private final LabSwarm swarm = new LabSwarm(lab);
    private final LabHost manager = lab.add(1);
    private final LabHost worker = lab.add(2, "--disk", "128M");

    @AfterEach
    void close() {
        lab.close();
    }

    @Test
    void conditionsAreShownAndCleared() {
        manager.exec("ip", "route", "add", "10.0.0.0/24", "dev", "eth0").expect();
        manager.start(EngineKind.SKEP);
        worker.start(EngineKind.SKEP);
        swarm.init(manager);
        assertThat(subnet("ingress")).isEqualTo("10.0.1.0/24");

        worker.exec("ip", "route", "add", "10.0.0.0/16", "dev", "eth0").expect();
        swarm.join(worker, "worker");
        manager.docker("network", "create", "-d", "overlay", "later").expect();
        assertThat(subnet("later")).isEqualTo("10.1.0.0/24");

        String filler = worker.directory() + "/data/filler";
        assertThat(worker.exec("dd", "if=/dev/zero", "of=" + filler, "bs=1M", "count=200")
                        .expectFailure())
                .contains("No space left");
        Await.until("both conditions are reported", LabSwarm.SOON, () -> hasBoth(why()), this::why);
        assertThat(why()).contains("2 node conditions need attention", "\n      docker image prune --all\n");
        for (LabHost host : List.of(manager, worker)) {
            String node = host == manager ? "node cond2: " : "";
            assertThat(warnings(host)).contains("WARNING: " + node + OVERLAP, FULL + "; fix: free space");
            assertThat(host.skep("doctor").out()).contains(node + OVERLAP, FULL + "; fix: free space");
        }

        worker.exec("rm", filler).expect();
        Shell.run("sh", "-c", "echo y | docker -H \"$0\" network rm ingress", manager.socket())
                .expect();
        manager.docker("network", "create", "--driver", "overlay", "--ingress", "ingress")
                .expect();
        Await.until(
                "the fixes have cleared them",
                LabSwarm.SOON,
                () -> !why().contains("condition") && !warnings(worker).contains("WARNING"),
                this::why);
    }

    private static boolean hasBoth(String text) {
        return text.contains(FULL) && text.contains(OVERLAP);
    }

    private String why() {
        return manager.skep("why", worker.name()).expect();
    }

    private static String warnings(LabHost host) {
        return host.docker("info", "-f", "{{range .Warnings}}{{println .}}{{end}}")
                .expect();
    }

    private String subnet(String network) {
        return manager.docker("network", "inspect", "-f", "{{(index .IPAM.Config 0).Subnet}}", network)
                .expect();
    }
}
