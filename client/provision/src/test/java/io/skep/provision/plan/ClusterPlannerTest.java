package io.skep.provision.plan;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.skep.apitypes.backup.BackupOverview;
import io.skep.apitypes.json.JsonDecoder;
import io.skep.apitypes.proxy.AcmeStatus;
import io.skep.apitypes.proxy.ProxyDetails;
import io.skep.common.json.JsonView;
import io.skep.common.network.Subnet;
import io.skep.provision.host.DaemonFacts;
import io.skep.provision.host.DockerPresence;
import io.skep.provision.host.HostFacts;
import io.skep.provision.host.MachineFacts;
import io.skep.provision.host.SkepPackage;
import io.skep.provision.host.SkepVersion;
import io.skep.provision.host.SwarmFacts;
import io.skep.provision.inventory.Inventory;
import io.skep.provision.inventory.InventoryHost;
import io.skep.provision.inventory.InventoryReader;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

final class ClusterPlannerTest {
    private static final String BUILD = "1800000000000000000";

    private final Inventory inventory;
    private final Host oak = new Host("oak", "192.168.1.11/24");
    private Host elm = new Host("elm", "192.168.1.12/24");
    private @Nullable ClusterFacts cluster;
    private PlanOptions options = new PlanOptions(false, false, false);

    /** The facts of a bare host, for a test to change. */
    private static final class Host {
        String name;
        String address;
        String machineId;
        String architecture = "x64";
        String kernel = "6.1.0-13-amd64";
        long clockSeconds;
        Map<String, String> listeners = Map.of();
        Set<String> running = Set.of();
        String build = "";
        String clientCa = "";
        String swarmCa = "";
        Map<String, Object> settings = Map.of();
        Map<String, Object> managed = Map.of();

        @Nullable
        SwarmFacts swarm;

        boolean unreachable;

        Host(String name, String address) {
            this.name = name;
            this.address = address;
            this.machineId = "id-" + name;
        }

        void join(String root) {
            build = BUILD;
            swarmCa = root;
            swarm = new SwarmFacts("active", name, address.replace("/24", ""), false, "", List.of());
        }

        HostFacts facts() {
            return new HostFacts(
                    new MachineFacts(
                            false,
                            name,
                            machineId,
                            "Debian",
                            architecture,
                            kernel,
                            "",
                            true,
                            true,
                            Duration.ofSeconds(clockSeconds),
                            "",
                            "",
                            List.of(new MachineFacts.LinkSubnet("eth0", Subnet.parse(address))),
                            List.of(),
                            listeners,
                            List.of(),
                            List.of(),
                            List.of(),
                            "",
                            Set.of(),
                            running,
                            new DockerPresence(
                                    running.stream()
                                            .map(unit -> unit + ".service")
                                            .toList(),
                                    List.of(),
                                    false,
                                    false)),
                    new DaemonFacts(
                            new DaemonFacts.Installation(build, "0.6.0", "", false, false),
                            new JsonView(settings),
                            new JsonView(managed),
                            new DaemonFacts.TlsFiles("/certs/", "", clientCa, swarmCa),
                            new DaemonFacts.SystemService("", List.of("fd://"), false)),
                    swarm,
                    List.of());
        }
    }

    ClusterPlannerTest(@TempDir Path directory) throws IOException {
        inventory = InventoryReader.read(Files.writeString(
                directory.resolve("cluster.yaml"), "{name: home, hosts: [{address: oak, role: manager}, elm]}", UTF_8));
    }

    private ClusterPlan plan() {
        Map<InventoryHost, HostFacts> facts = new LinkedHashMap<>();
        Map<InventoryHost, String> failed = new LinkedHashMap<>();
        for (InventoryHost entry : inventory.hosts()) {
            Host host = entry.isManager() ? oak : elm;
            if (host.unreachable) {
                failed.put(entry, "unreachable");
            } else {
                facts.put(entry, host.facts());
            }
        }
        List<SkepPackage> packages =
                List.of(new SkepPackage(Path.of("skep-amd64.deb"), "deb", "x64", new SkepVersion("0.6.0", BUILD), ""));
        return ClusterPlanner.plan(
                inventory,
                new Observation(facts, failed, cluster),
                new LocalState(packages, PlanScenario::trust, Map.of(), Map.of(), Set.of()),
                options);
    }

    private void createCluster(String... nodes) throws IOException {
        oak.join("root");
        cluster = new ClusterFacts(
                "cluster",
                "root",
                List.of(nodes).stream()
                        .map(id -> new ClusterNode(
                                id, id, "", id.equals("oak"), id.equals("oak"), true, false, true, true, "", Map.of()))
                        .toList(),
                Map.of(Subnet.parse("10.0.0.0/24"), "ingress"),
                "",
                "pinned",
                Map.of(),
                false,
                JsonDecoder.read(BackupOverview.class, JsonView.EMPTY),
                ProxyDetails.UNCONFIGURED,
                JsonDecoder.read(AcmeStatus.class, JsonView.EMPTY),
                false);
    }

    private void assertProblem(Consumer<Host> change, String problem) {
        elm = new Host("elm", "192.168.1.12/24");
        change.accept(elm);
        assertThat(plan().problems())
                .singleElement()
                .asString()
                .startsWith("elm: ")
                .contains(problem);
    }

    @Test
    void checksAllHostsFirst() throws IOException {
        assertThat(plan().problems()).isEmpty();
        assertProblem(host -> host.architecture = "armv7l", "unsupported architecture armv7l");
        assertProblem(host -> host.architecture = "arm64", "no Skep package for arm64");
        assertProblem(host -> host.kernel = "4.19.0", "kernel 4.19.0 is too old");
        assertProblem(host -> host.clockSeconds = -31, "31 s behind");
        assertProblem(host -> host.name = "OAK", "same host name as oak");
        assertProblem(host -> host.machineId = "id-oak", "same machine ID as oak");
        assertProblem(host -> host.listeners = Map.of("7946/udp", "serf"), "port 7946/udp is in use by serf");
        assertProblem(host -> host.running = Set.of("docker"), "Docker is running");
        assertProblem(host -> host.settings = Map.of("bip", "192.168.0.1/16"), "overlaps its network 192.168.1.0/24");
        assertProblem(host -> host.clientCa = "other", "--replace-ca");
        assertProblem(host -> host.build = "1900000000000000000", "--downgrade");
        assertProblem(host -> host.join("other"), "whose managers are not in the file");
        createCluster("oak");
        assertProblem(host -> host.join("other"), "in another swarm");
        assertProblem(host -> host.address = "10.0.0.7/24", "overlay network ingress");
    }

    @Test
    void createsNoSecondClusterWhileAManagerIsUnreachableOrStopped() {
        assertThat(plan().with(HostStep.INIT)).hasSize(1);
        oak.unreachable = true;
        assertThat(plan().with(HostStep.INIT)).isEmpty();
        oak.unreachable = false;
        oak.join("root");
        oak.swarm = null;
        assertThat(plan().with(HostStep.INIT)).isEmpty();
        assertThat(plan().changes()).anyMatch(change -> change.endsWith("start skepd"));
    }

    @Test
    void prunesOnlyOnRequestAndWhenAllHostsRespond() throws IOException {
        createCluster("oak", "elm", "ash");
        elm.join("root");
        assertThat(plan().removals()).isEmpty();
        assertThat(plan().warnings()).anyMatch(warning -> warning.startsWith("node ash"));
        options = new PlanOptions(true, false, false);
        assertThat(plan().removals()).extracting(ClusterNode::id).containsExactly("ash");
        elm.unreachable = true;
        assertThat(plan().removals()).isEmpty();
    }

    @Test
    void rejoinsARemovedNode() throws IOException {
        createCluster("oak");
        elm.join("root");
        assertThat(plan().with(HostStep.REJOIN)).hasSize(1);
    }

    @Test
    void choosesAnAddressPoolOutsideTheLan() {
        assertThat(plan().addressPool()).isEqualTo("10.0.0.0/8");
        elm.address = "10.200.3.4/24";
        assertThat(plan().addressPool()).isEqualTo("10.201.0.0/16");
    }

    @Test
    void keepsTheHostsOwnSettingsAndRestoresThoseThatLeaveTheFile() {
        elm.settings = Map.of("dns", List.of("1.1.1.1"), "log-level", "debug", "log-driver", "local");
        elm.managed = Map.of("log-level", "warn");
        assertThat(plan().hosts().get(1).settings().values())
                .containsEntry("dns", List.of("1.1.1.1"))
                .containsEntry("log-level", "warn")
                .containsEntry("hosts", List.of("fd://", "tcp://0.0.0.0:2376"))
                .doesNotContainKey("log-opts");
    }

    @Test
    void removesOnlyTheLabelsThatCameFromTheFile() {
        Map<String, String> applied = NodeLabels.merge(Map.of("own", "1"), Map.of("disk", "ssd"));
        assertThat(applied).containsEntry("disk", "ssd");
        assertThat(NodeLabels.merge(applied, Map.of())).isEqualTo(Map.of("own", "1"));
    }
}
