package io.skep.e2e.storage;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.e2e.lab.Await;
import io.skep.e2e.lab.EngineKind;
import io.skep.e2e.lab.Lab;
import io.skep.e2e.lab.LabHost;
import io.skep.e2e.lab.LabSwarm;
import java.io.IOException;
import java.nio.file.Files;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** A Docker Engine worker finds a restored manager only at an old address. */
@Tag("privileged")
@Order(Integer.MAX_VALUE)
class RestoreWithDockerWorkerTest {
    private final Lab lab = new Lab("restdw");
    private final LabSwarm swarm = new LabSwarm(lab);
    private final LabHost lost = lab.add(1);
    private final LabHost worker = lab.add(2);
    private final LabHost restored = lab.add(3);

    @AfterEach
    void close() {
        lab.close();
    }

    @Test
    void theWorkerKeepsItsContainerAndLearnsTheNewAddress() throws IOException {
        lab.hosts().parallelStream()
                .forEach(host -> host.start(host.equals(worker) ? EngineKind.DOCKER : EngineKind.SKEP));
        worker.load(lab.image());
        swarm.init(lost);
        swarm.join(worker, "worker");
        swarm.createService(lost, "web");
        swarm.awaitRunning(lost, "web", 1);
        List<String> containers = worker.docker("ps", "-q").lines();
        String backup = lab.state().resolve("cluster.age").toString();
        String passphrase =
                "--passphrase-file=" + Files.writeString(lab.state().resolve("passphrase"), "correct horse battery");
        lost.skep("backup", "create", backup, passphrase).expect();
        String oldAddress = lost.address() + "/32";
        lost.powerOff();
        lost.disconnect();

        restored.exec("ip", "address", "add", oldAddress, "dev", "eth0").expect();
        // In place of waiting for the entry with the lost host's MAC address to expire.
        worker.exec("ip", "neighbour", "flush", "all").expect();
        restored.skep("recover", "--yes", "--backup-file=" + backup, passphrase, "--advertise-addr", restored.address())
                .expect();

        Await.until(
                "the worker has reconnected, and knows the new address",
                LabSwarm.SOON,
                () -> swarm.node(restored, worker).startsWith("Ready")
                        && worker.docker("info").out().contains(restored.address() + ":2377"),
                () -> swarm.nodes(restored).toString());
        assertThat(worker.docker("ps", "-q").lines()).isEqualTo(containers);

        restored.docker("service", "scale", "--detach", "web=2").expect();
        swarm.awaitRunning(restored, "web", 2);
        assertThat(worker.docker("ps", "-q").lines()).containsAll(containers);
    }
}
