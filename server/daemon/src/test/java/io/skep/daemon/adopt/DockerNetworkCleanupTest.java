package io.skep.daemon.adopt;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.Set;
import org.junit.jupiter.api.Test;

class DockerNetworkCleanupTest {
    @Test
    void keepsTheAdministratorsRules() {
        String saved = """
                *mangle
                :OUTPUT ACCEPT [0:0]
                COMMIT
                *filter
                :FORWARD DROP [0:0]
                :DOCKER-INGRESS - [0:0]
                :DOCKER-USER - [0:0]
                -A INPUT -i docker_gwbridge -p tcp -m tcp --dport 9100 -j ACCEPT
                -A FORWARD -j DOCKER-USER
                -A FORWARD -j DOCKER-INGRESS
                -A FORWARD -i docker_gwbridge -o docker_gwbridge -j DROP
                -A FORWARD -i wg0 -j ACCEPT
                -A DOCKER-INGRESS -p tcp -m tcp --dport 8080 -j ACCEPT
                -A DOCKER-USER -i eth1 -o docker_gwbridge -j DROP
                COMMIT
                """;
        assertThat(DockerNetworkCleanup.removals(saved, Set.of("docker_gwbridge")))
                .isEqualTo("""
                        *filter
                        -D FORWARD -j DOCKER-INGRESS
                        -D FORWARD -i docker_gwbridge -o docker_gwbridge -j DROP
                        -F DOCKER-INGRESS
                        -X DOCKER-INGRESS
                        COMMIT
                        """);
    }
}
