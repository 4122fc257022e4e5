package io.skep.e2e.network;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.e2e.lab.Await;
import io.skep.e2e.lab.HttpLoad;
import io.skep.e2e.lab.Lab;
import io.skep.e2e.lab.LabHost;
import io.skep.e2e.lab.LabSwarm;
import java.io.IOException;
import java.util.Set;
import java.util.TreeSet;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/**
 * Tests published ports on Skep nodes: every node responds, tasks see the client address, and updates lose no requests.
 */
class PublishedPortsTest {
    private static final int PORT = HttpLoad.PORT;
    private static final int REPLICAS = 10;
    private static final int UPDATES = Integer.getInteger("skep.soak.updates", 1);

    /** Responds with its host name and the client's address. Exits at once on SIGTERM. */
    private static final String SERVER = """
            mkdir -p /www/cgi-bin
            printf '#!/bin/sh\\necho\\necho "$(hostname) $REMOTE_ADDR"\\n' >/www/cgi-bin/who
            chmod +x /www/cgi-bin/who
            hostname >/www/name
            httpd -f -p 80 -h /www &
            trap 'kill $!; exit 0' TERM
            wait
            """;

    private final Lab lab = new Lab("ports");

    @AfterEach
    void close() {
        lab.close();
    }

    private static String names(LabHost client, LabHost server) {
        return client.exec("busybox", "nslookup", "web.home", server.address()).out();
    }

    @Test
    void updateLosesNoRequestAndEveryNodeResponds() throws InterruptedException {
        LabSwarm swarm = new LabSwarm(lab);
        for (int i = 1; i <= 3; i++) {
            LabHost host = lab.add(i);
            host.startWithContainers("--lan-domain", "home");
            host.load(lab.image());
            if (i == 1) {
                swarm.init(host);
            } else {
                swarm.join(host, "worker");
            }
        }
        LabHost first = lab.host(1);
        first.docker("node", "update", "--availability", "drain", first.name()).expect();
        first.docker(
                        "service",
                        "create",
                        "--detach",
                        "--no-resolve-image",
                        "--name",
                        "web",
                        "--replicas",
                        String.valueOf(REPLICAS),
                        "--publish",
                        PORT + ":80",
                        "--health-cmd",
                        "wget -q -O /dev/null http://127.0.0.1/cgi-bin/who",
                        "--health-interval",
                        "1s",
                        "--update-parallelism",
                        String.valueOf(REPLICAS / 2),
                        "bb:1",
                        "sh",
                        "-c",
                        SERVER)
                .expect();
        swarm.awaitRunning(first, "web", REPLICAS);
        for (LabHost host : lab.hosts()) {
            Await.until(
                    host.name() + " tells where the service is",
                    LabSwarm.SOON,
                    () -> lab.hosts().stream()
                            .allMatch(each -> names(first, host).contains("Address: " + each.address())),
                    () -> names(first, host));
            Set<String> answers = new TreeSet<>();
            Await.until(
                    "all tasks answer by " + host.name(),
                    LabSwarm.SOON,
                    () -> {
                        for (int i = 0; i < REPLICAS; i++) {
                            try {
                                answers.add(HttpLoad.get(host, "/cgi-bin/who"));
                            } catch (IOException e) {
                                answers.add(e.toString());
                            }
                        }
                        return answers.size() >= REPLICAS;
                    },
                    answers::toString);
            assertThat(answers).allMatch(answer -> answer.contains(lab.gateway()));
        }
        for (int i = 0; i < UPDATES; i++) {
            updateUnderLoad(first, "bb:" + (2 - i % 2));
        }
        lab.host(3).impair(2, 20, 10);
        updateUnderLoad(first, "bb:latest");
        lab.host(3).clearImpairment();
        first.docker("service", "rm", "web").expect();
        Await.until(
                "the port is free",
                LabSwarm.SOON,
                () -> first.exec("busybox", "nc", "-z", "127.0.0.1", "8080").status() != 0,
                () -> "");
    }

    private void updateUnderLoad(LabHost manager, String image) throws InterruptedException {
        try (HttpLoad load = new HttpLoad(lab.hosts())) {
            manager.docker("service", "update", "--no-resolve-image", "--image", image, "web")
                    .expect();
            load.stopAndJoin();
            assertThat(load.failures).as("on the way to %s", image).isEmpty();
            assertThat(load.answered).hasValueGreaterThan(100);
        }
    }
}
