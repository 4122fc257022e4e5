package io.skep.e2e.network;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.e2e.lab.Await;
import io.skep.e2e.lab.Lab;
import io.skep.e2e.lab.LabHost;
import io.skep.e2e.lab.LabSwarm;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Consumer;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledIfSystemProperty;

/** Takes the floating address through faults, and prints the longest time that a client got no response during each. */
@EnabledIfSystemProperty(
        named = "skep.address.faults",
        matches = "true",
        disabledReason = "bin/test --long address-faults runs it")
class FloatingAddressFaultsTest {
    private final Lab lab = new Lab("floatf");

    @AfterEach
    void close() {
        lab.close();
    }

    @Test
    void clientsRecoverFromEachFault() {
        FloatingAddressLab cluster = new FloatingAddressLab(lab, 3);
        lab.host(1).skep("address", "set", cluster.address()).expect();

        takeOver(cluster, "daemon stop", LabHost::stop).restart();
        takeOver(cluster, "partition", LabHost::disconnect).reconnect();
        LabHost frozen = takeOver(cluster, "SIGSTOP", LabHost::pause);
        assertThat(cluster.holds(frozen)).isFalse();
        frozen.resume();

        newLease(cluster);
        LabHost demoted = takeOver(
                cluster,
                "demotion",
                host -> Await.untilPrints(
                        () -> cluster.others(host).getFirst().docker("node", "demote", host.name()), "demoted"));
        Await.untilPrints(() -> demoted.docker("info", "--format", "{{.Swarm.ControlAvailable}}"), "false");
        quorumLoss(cluster, cluster.others(demoted));
    }

    private void newLease(FloatingAddressLab cluster) {
        LabHost host = takeOver(
                cluster,
                "lost lease",
                holder -> holder.exec("ip", "address", "delete", holder.address() + "/24", "dev", "eth0")
                        .expect());
        assertThat(host.docker("info", "--format", "{{.Swarm.NodeAddr}}").expect())
                .isEqualTo(host.address());
        host.exec("ip", "address", "add", host.address() + "/24", "dev", "eth0").expect();

        LabHost holder = settle(cluster);
        String lease = lab.net() + ".77";
        measure(cluster, "new lease", () -> {
            holder.exec(
                            "sh",
                            "-ec",
                            "ip address delete " + holder.address() + "/24 dev eth0; ip address add " + lease
                                    + "/24 dev eth0 valid_lft 3600 preferred_lft 3600")
                    .expect();
            Await.untilPrints(() -> holder.docker("info", "--format", "{{.Swarm.NodeAddr}}"), lease);
            cluster.awaitHolder(lab.hosts());
        });
    }

    private static void quorumLoss(FloatingAddressLab cluster, List<LabHost> managers) {
        LabHost holder = cluster.awaitHolder(managers);
        LabHost survivor = managers.get(1 - managers.indexOf(holder));
        measure(cluster, "power loss that ends the quorum", () -> {
            holder.powerOff();
            cluster.awaitHolder(List.of(survivor));
        });

        survivor.stop();
        assertThat(cluster.holds(survivor)).isFalse();
        survivor.restart();
        cluster.awaitHolder(List.of(survivor));
        Await.untilPrints(() -> survivor.skep("address", "status"), "holder");
    }

    private LabHost settle(FloatingAddressLab cluster) {
        lab.hosts().forEach(cluster::awaitSettled);
        new LabSwarm(lab).awaitRunning(lab.host(1), "web", 3);
        return cluster.awaitHolder(lab.hosts());
    }

    /** Applies a fault to the holder, waits for another manager to take over, and returns the former holder. */
    private LabHost takeOver(FloatingAddressLab cluster, String name, Consumer<LabHost> fault) {
        LabHost holder = settle(cluster);
        measure(cluster, name, () -> {
            fault.accept(holder);
            cluster.awaitHolder(cluster.others(holder));
        });
        return holder;
    }

    private static void measure(FloatingAddressLab cluster, String name, Runnable scenario) {
        long respondedNanos = System.nanoTime();
        long longestNanos = 0;
        CompletableFuture<Void> running = CompletableFuture.runAsync(scenario, Thread.ofPlatform()::start);
        while (!running.isDone()) {
            boolean responded = cluster.responds();
            longestNanos = Math.max(longestNanos, System.nanoTime() - respondedNanos);
            if (responded) {
                respondedNanos = System.nanoTime();
            }
            // Limits the request rate.
            LockSupport.parkNanos(20_000_000);
        }
        running.join();
        System.out.println("floating address: " + name + ": no response for "
                + TimeUnit.NANOSECONDS.toMillis(longestNanos) + " ms");
    }
}
