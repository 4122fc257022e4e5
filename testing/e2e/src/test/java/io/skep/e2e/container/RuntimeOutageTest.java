package io.skep.e2e.container;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.e2e.lab.Await;
import io.skep.e2e.lab.Lab;
import io.skep.e2e.lab.LabHost;
import io.skep.e2e.lab.LabSwarm;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** Tests a worker whose containerd hangs: only its dead task is replaced, it gets no new one, and the tools say why. */
class RuntimeOutageTest {
    private static final String CAUSE = "containerd is not responding";

    private final Lab lab = new Lab("hung");
    private final LabSwarm swarm = new LabSwarm(lab);
    private final LabHost manager = lab.add(1);
    private final LabHost worker = lab.add(2);

    @AfterEach
    void close() {
        lab.close();
    }

    @Test
    void onlyDeadTasksAreReplaced() {
        for (LabHost host : List.of(manager, worker)) {
            // Most classes use crun.
            host.startWithContainers("--default-runtime=runc");
            host.load(lab.image());
        }
        swarm.init(manager);
        swarm.join(worker, "worker");
        setManagerAvailability("pause");
        for (String service : List.of("dies", "lives")) {
            swarm.createService(manager, service, "--restart-delay", "0s");
        }
        swarm.awaitRunning(manager, "dies", 1);
        swarm.awaitRunning(manager, "lives", 1);
        setManagerAvailability("active");
        String survivor = manager.docker("service", "ps", "-q", "lives").expect();
        String container = worker.docker("ps", "-q", "--filter", "name=dies").expect();
        String pid = worker.docker("inspect", "-f", "{{.State.Pid}}", container).expect();

        signalContainerd("STOP");
        worker.exec("sh", "-c", "kill -9 " + pid).expect();
        Await.untilEquals(
                "the dead task is replaced",
                LabSwarm.SOON.multipliedBy(2),
                List.of("dies.1 " + manager.name()),
                () -> swarm.runningTasks(manager, "dies"));
        assertThat(manager.docker("service", "ps", "--no-trunc", "dies").expect())
                .contains("Failed", CAUSE);
        swarm.createService(manager, "new", "--constraint", "node.role==worker");
        assertThat(manager.skep("why", "new").out()).contains("node cannot run tasks (" + CAUSE);
        assertThat(manager.skep("status").out()).contains(CAUSE, "systemctl restart skepd");
        assertThat(worker.skep("doctor").out())
                .containsPattern("FAIL +containerd +" + CAUSE)
                .doesNotContainPattern("OK +containerd");

        signalContainerd("CONT");
        swarm.awaitRunning(manager, "new", 1);
        assertThat(manager.docker("service", "ps", "-q", "lives").expect()).isEqualTo(survivor);
        assertThat(swarm.runningTasks(manager, "lives")).containsExactly("lives.1 " + worker.name());
    }

    private void setManagerAvailability(String availability) {
        manager.docker("node", "update", "--availability", availability, manager.name())
                .expect();
    }

    private void signalContainerd(String signal) {
        worker.exec("sh", "-c", "kill -" + signal + " $(cat /run/skep/containerd/containerd.pid)")
                .expect();
    }
}
