package io.skep.e2e.install;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.e2e.lab.DebianHost;
import io.skep.e2e.lab.HttpLoad;
import java.io.IOException;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Adopts an autolocked Docker swarm with one manager under traffic, and undoes the adoption. */
@Tag("privileged")
@Tag("slow")
@Order(2)
final class AdoptionTest {
    private static final String KEY = "--unlock-key-file key ";
    private static final String DOCKER_FILES =
            "cd /var/lib/docker; find swarm volumes -printf '%p %s %T@ %C@\\n' | sort | sha256sum";

    @Test
    void adoptsAndReturns() throws IOException, InterruptedException {
        try (AdoptionLab swarm = new AdoptionLab("ado", 1)) {
            swarm.createSwarm(true);
            DebianHost manager = swarm.first();
            String pinned = swarm.pinByDigest();
            manager.shell("""
                    docker network create --subnet 172.29.5.0/24 own
                    docker run -d --name tool --network own --stop-timeout 0 bb:1 sleep 9999
                    """).expect();

            try (HttpLoad traffic = swarm.startTraffic()) {
                assertThat(swarm.adopt(1, "--dry-run --format json"))
                        .contains(
                                "{\"Code\":\"adoption_swarm_unreadable\",\"Severity\":\"blocker\",\"Message\":\"the swarm is autolocked",
                                "blocker: the swarm is autolocked",
                                "warning: container tool is not part of a service");
                manager.shell("test ! -e /usr/lib/skep; test -z \"$(ls /var/lib/skep)\"")
                        .expect();

                swarm.adopt(0, KEY + "--yes");
                String dockerFiles = manager.shell(DOCKER_FILES).expect();
                swarm.assertWhole(true);
                assertThat(swarm.docker("service ps pinned -f desired-state=running --format '{{.CurrentState}}'"))
                        .startsWith("Running");
                assertThat(swarm.docker("image inspect --format '{{.RepoDigests}}' bb:1"))
                        .contains(pinned);
                assertThat(swarm.docker("volume inspect --format '{{.Labels.kept}}' data"))
                        .isEqualTo("yes");
                assertThat(swarm.docker("network inspect --format '{{(index .IPAM.Config 0).Subnet}}' own"))
                        .isEqualTo("172.29.5.0/24");
                manager.shell("""
                        grep -q 'ENCRYPTED PRIVATE KEY' /var/lib/skep/swarm/certificates/swarm-node.key
                        setpriv --reuid nobody --regid docker --clear-groups docker ps
                        if setpriv --reuid nobody --regid nogroup --clear-groups docker ps; then exit 1; fi
                        systemctl start docker.service
                        ! systemctl is-active docker.service
                        """).expect();
                swarm.inDatabase("echo after >>/data/rows");
                swarm.docker("service create -q --no-resolve-image --name later --network shop --stop-signal KILL"
                        + " --update-monitor 1ms --constraint node.role==worker bb:1 sleep 9999");
                assertThat(manager.shell(DOCKER_FILES).expect()).isEqualTo(dockerFiles);

                assertThat(swarm.adopt(0, KEY + "--undo --yes")).contains("/var/lib/skep/undone-");
                swarm.assertWhole(false);
                assertThat(swarm.docker("service ls --format '{{.Name}}'")).doesNotContain("later");
                assertThat(swarm.inDatabase("cat /data/rows")).isEqualTo("before\nafter");
                assertThat(manager.shell("cat /var/lib/docker/volumes/data-before-*/_data/rows")
                                .expect())
                        .isEqualTo("before");

                traffic.stopAndJoin();
                System.out.println("requests answered: " + traffic.answered);
                assertThat(traffic.answered).hasPositiveValue();
                assertThat(traffic.failures).isEmpty();
            }
        }
    }
}
