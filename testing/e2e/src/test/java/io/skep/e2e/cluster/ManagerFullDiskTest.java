package io.skep.e2e.cluster;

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
import org.junit.jupiter.api.Test;

/** Tests one of three managers whose disk is full: it serves requests, and is counted out until it has space again. */
class ManagerFullDiskTest {
    private final Lab lab = new Lab("mfull");
    private final LabSwarm swarm = new LabSwarm(lab);
    private final LabHost first = lab.add(1);
    private final LabHost second = lab.add(2);
    private final LabHost full = lab.add(3, "--disk", "96m");

    @AfterEach
    void close() {
        lab.close();
    }

    @Test
    void itServesRequestsAndIsCountedOut() throws IOException {
        for (LabHost host : List.of(first, second, full)) {
            host.start(EngineKind.SKEP);
        }
        swarm.init(first);
        swarm.join(second, "manager");
        swarm.join(full, "manager");
        Await.untilPrints(() -> first.skep("status"), "3/3 managers reachable");
        String filler = full.directory() + "/data/filler";
        String config =
                Files.write(lab.state().resolve("config"), new byte[100_000]).toString();
        full.exec(
                "sh",
                "-c",
                "for size in 1M 1K; do dd if=/dev/zero of=\"$0$size\" bs=$size; sync \"$0$size\"; done",
                filler);

        first.docker("config", "create", "elsewhere", config).expect();
        Await.untilPrints(() -> first.skep("status"), "cannot write its Raft log");
        Await.untilPrints(() -> first.skep("status"), "2/3 managers reachable");
        full.docker("config", "create", "here", config).expect();
        assertThat(full.docker("config", "ls", "--format", "{{.Name}}").lines())
                .containsExactlyInAnyOrder("elsewhere", "here");

        full.exec("rm", filler + "1M", filler + "1K").expect();
        Await.untilPrints(() -> first.skep("status"), "3/3 managers reachable");
    }
}
