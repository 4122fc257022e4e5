package io.skep.e2e.install;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.e2e.lab.Await;
import io.skep.e2e.lab.Lab;
import io.skep.e2e.lab.LabHost;
import io.skep.e2e.lab.LabSwarm;
import io.skep.e2e.lab.Shell;
import org.junit.jupiter.api.Test;

/** A client, a daemon and a node of a release before the last one each get one refusal that says what to do. */
class TooOldReleaseTest {
    private static final EarlierRelease RELEASE = EarlierRelease.TOO_OLD;
    private static final String REFUSAL = "older than " + EarlierRelease.LAST.version();

    @Test
    void isRefused() {
        try (Lab lab = new Lab("tooold")) {
            LabSwarm swarm = new LabSwarm(lab);
            LabHost manager = lab.add(1);
            LabHost old = lab.add(2);
            old.startRelease(RELEASE.skepd());
            manager.startWithContainers();
            swarm.init(manager);

            assertRefused(RELEASE.skep(manager, "status"), "install the client");
            assertRefused(old.skep("status"), "upgrade it");

            // The join may fail or go on in the background, where the node logs why it gets no session.
            var _ = old.docker("swarm", "join", "--token", swarm.token("worker"), manager.address());
            Await.untilContains(() -> Shell.run("cat", old.log().toString()).out(), REFUSAL, "upgrade it");
            assertThat(manager.docker("node", "ls", "--format={{.Status}}").lines())
                    .containsOnlyOnce("Ready");
        }
    }

    private static void assertRefused(Shell.Result result, String fix) {
        assertThat(result.expectFailure().lines()).singleElement().asString().contains(REFUSAL, fix);
    }
}
