package io.skep.e2e.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.e2e.lab.Await;
import io.skep.e2e.lab.EngineKind;
import io.skep.e2e.lab.Lab;
import io.skep.e2e.lab.LabHost;
import io.skep.e2e.lab.LabSwarm;
import io.skep.e2e.lab.Shell;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.zip.ZipEntry;
import java.util.zip.ZipFile;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Test;

/**
 * Tests that the conditions of a worker reach the managers, appear with their fix in all three commands, and are
 * cleared.
 */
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
    void conditionsAreShownAndCleared() throws IOException {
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
        assertThat(why()).contains("2 node conditions need attention", "\n      skep node prune\n");
        for (LabHost host : List.of(manager, worker)) {
            String node = host == manager ? "node cond2: " : "";
            assertThat(warnings(host)).contains("WARNING: " + node + OVERLAP, FULL + "; fix: free space");
            assertThat(host.skep("doctor").out()).contains(node + OVERLAP, FULL + "; fix: free space");
        }

        assertBundleCoversBothNodes();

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

    private void assertBundleCoversBothNodes() throws IOException {
        String token = manager.docker("swarm", "join-token", "-q", "worker").expect();
        manager.docker(
                        "service",
                        "create",
                        "-d",
                        "--no-resolve-image",
                        "--replicas=0",
                        "--env=DB_PASSWORD=tulip-42",
                        "bb:1")
                .expect();
        Shell.run(
                        "sh",
                        "-c",
                        "echo \"leaked $1 tulip-42\" >>\"$0/engine.log\"",
                        worker.directory().toString(),
                        token)
                .expect();
        String file = manager.directory() + "/bundle.zip";
        assertThat(manager.skep("doctor", "--bundle", file).expect()).startsWith("Wrote " + file);

        Map<String, String> files = new TreeMap<>();
        try (ZipFile zip = new ZipFile(file)) {
            for (ZipEntry entry : zip.stream().toList()) {
                files.put(
                        entry.getName().replaceFirst("-\\w{25}", ""),
                        new String(zip.getInputStream(entry).readAllBytes(), StandardCharsets.UTF_8));
            }
        }
        assertThat(files)
                .containsKeys("client.txt", "version.json", "usage.json")
                .doesNotContainKey("missing.txt");
        assertThat(files.get("nodes.json")).contains("cond1", "cond2").containsPattern("SkepVersion\" ?: \"\\d");
        assertThat(files.get("status.json")).contains(FULL);
        assertThat(files.get("conditions.json")).contains(OVERLAP);
        assertThat(files.get("logs/cond1.log")).contains("level=info").doesNotContain("leaked");
        assertThat(files.get("logs/cond2.log")).contains(FULL, "leaked SWMTKN-[redacted] [redacted]");
        assertThat(files.toString()).doesNotContain(token, "tulip-42");
    }
}
