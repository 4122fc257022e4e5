package io.skep.e2e.install;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.e2e.lab.Await;
import io.skep.e2e.lab.EngineKind;
import io.skep.e2e.lab.Lab;
import io.skep.e2e.lab.LabHost;
import io.skep.e2e.lab.LabSwarm;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** The codes of waiting tasks in a cluster with a manager of 0.4.0, which does not know them. */
class WaitingReasonsTest {
    private final Lab lab = new Lab("wait");
    private final LabSwarm swarm = new LabSwarm(lab);

    @AfterEach
    void close() {
        lab.close();
    }

    @Test
    void anOlderManagerFollowsAndExplainsTheSame() {
        LabHost leader = lab.add(1);
        LabHost older = lab.add(2);
        leader.startRelease(EngineKind.skepd());
        older.startRelease(EarlierRelease.V0_4_0.skepd());
        leader.load(lab.image());
        older.load(lab.image());
        swarm.init(leader, "--dispatcher-heartbeat", "30s");
        swarm.createService(leader, "tls", "--mode=global", "--label=io.skep.tls.trust=true");
        swarm.join(older, "manager");
        swarm.createService(leader, "db", "--constraint=node.labels.db==yes");
        swarm.createService(leader, "app", "--label=io.skep.depends-on=db");

        awaitReason(leader, "db", "no_suitable_node");
        awaitReason(leader, "app", "dependency");
        // The two nodes send the same text, and only one of them a code.
        awaitReason(leader, "tls", "certificate");
        awaitReason(leader, "tls", "unknown");
        for (String service : new String[] {"db", "app"}) {
            assertThat(leader.skep("why", service).expect())
                    .isEqualTo(older.skep("why", service).expect())
                    .isEqualTo(
                            EarlierRelease.V0_4_0.skep(leader, "why", service).expect());
        }

        leader.docker("node", "update", "--label-add=db=yes", older.name()).expect();
        swarm.awaitRunning(older, "app", 1);
    }

    private static void awaitReason(LabHost manager, String service, String reason) {
        Await.untilPrints(() -> manager.skep("why", "--format=json", service), "\"WaitingReason\":\"" + reason + "\"");
    }
}
