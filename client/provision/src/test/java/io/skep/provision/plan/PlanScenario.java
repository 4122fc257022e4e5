package io.skep.provision.plan;

import static java.nio.charset.StandardCharsets.UTF_8;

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
import io.skep.provision.host.RunningContainer;
import io.skep.provision.host.SkepPackage;
import io.skep.provision.host.SkepVersion;
import io.skep.provision.host.SwarmFacts;
import io.skep.provision.inventory.Inventory;
import io.skep.provision.inventory.InventoryHost;
import io.skep.provision.inventory.InventoryReader;
import io.skep.yaml.YamlReader;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Builds the planner's input from table cells, which are YAML flow mappings without their braces.
 *
 * <p>Hosts have the addresses 192.168.1.11, .12 and so on. They are bare unless the fact {@code node} makes them fully
 * configured cluster members: {@code leader}, {@code follower}, {@code unreachable} (a manager), {@code worker} or
 * {@code removed}.
 */
public final class PlanScenario {
    private static final String CONFIGURED =
            "hosts: ['fd://', 'tcp://0.0.0.0:2376'], tlsverify: true, tlscacert: /certs/ca.pem,"
                    + " tlscert: /certs/server-cert.pem, tlskey: /certs/server-key.pem, log-opts: {max-size: 10m, max-file: '3'}";

    private final Path directory;
    private final List<String> entries = new ArrayList<>();
    private final List<JsonView> facts = new ArrayList<>();

    private final List<JsonView> unlisted = new ArrayList<>();
    private SkepVersion packaged = new SkepVersion("0.6.0", "current");
    private PlanOptions options = new PlanOptions(false, false, false);

    public PlanScenario(Path directory) {
        this.directory = directory;
    }

    /**
     * Adds a host, with further keys of its entry in {@code cluster.yaml} and the facts that differ from the defaults.
     */
    public PlanScenario host(String name, String entry, String observed) throws IOException {
        entries.add("{address: " + name + ", " + entry + "}");
        Map<String, @Nullable Object> all =
                yaml("hostname: %s, machineId: id-%1$s, nodeId: %1$s, addresses: [eth0 192.168.1.%d/24]"
                                .formatted(name, 11 + facts.size()))
                        .fields();
        all.putAll(yaml("architecture: x64, kernel: 6.1.0, systemd: true, apt: true, sockets: ['fd://']")
                .fields());
        JsonView changes = yaml(observed);
        if (changes.has("node")) {
            all.putAll(yaml("build: current, swarmCa: root,  digest: issued, state: active, settings: {" + CONFIGURED
                            + "}")
                    .fields());
            all.put("clientCa", entry.contains("engine: docker") ? "owner" : "own");
            all.put("advertised", "192.168.1." + (11 + facts.size()));
        }
        all.putAll(changes.fields());
        facts.add(new JsonView(all));
        return this;
    }

    /** Adds a node that no host of the file is. */
    PlanScenario unlistedNode(String observed) throws IOException {
        unlisted.add(yaml(observed));
        return this;
    }

    PlanScenario packaged(SkepVersion version) {
        packaged = version;
        return this;
    }

    PlanScenario options(PlanOptions chosen) {
        options = chosen;
        return this;
    }

    /** Plans with further top-level keys of {@code cluster.yaml}. The docker contexts of members exist already. */
    public ClusterPlan plan(String topLevel) throws IOException {
        Inventory inventory = InventoryReader.read(Files.writeString(
                directory.resolve("cluster.yaml"), "{name: lab, hosts: " + entries + ", " + topLevel + "}"));
        Map<InventoryHost, HostFacts> hosts = new LinkedHashMap<>();
        Map<String, LocalState.ServerCertificate> certificates = new HashMap<>();
        Map<String, String> contexts = new HashMap<>();
        for (int i = 0; i < facts.size(); i++) {
            InventoryHost host = inventory.hosts().get(i);
            JsonView observed = facts.get(i);
            hosts.put(host, facts(i));
            if (observed.has("node")) {
                String address = "192.168.1." + (11 + i);
                certificates.put(host.name(), new LocalState.ServerCertificate(Set.of(host.name(), address), "issued"));
                contexts.put("lab-" + host.name(), "tcp://" + address + ":2376");
                contexts.putIfAbsent("lab", "tcp://" + address + ":2376");
            }
        }
        ClusterFacts cluster = nodes().isEmpty()
                ? null
                : new ClusterFacts(
                        "cluster",
                        "root",
                        nodes(),
                        Map.of(Subnet.parse("10.0.0.0/24"), "ingress"),
                        facts.getFirst().text("floatingAddress"),
                        "pinned",
                        unlisted.stream()
                                .collect(
                                        Collectors.toMap(node -> node.text("nodeId"), node -> node.strings("volumes"))),
                        false,
                        JsonDecoder.read(BackupOverview.class, yaml("Location: /backups, KeepLast: 3")),
                        JsonDecoder.read(ProxyDetails.class, facts.getFirst().at("proxy")),
                        JsonDecoder.read(AcmeStatus.class, facts.getFirst().at("acme")),
                        false);
        List<SkepPackage> packages = Stream.of("tar.gz", "deb")
                .map(format -> new SkepPackage(Path.of("skep." + format), format, "x64", packaged, "2.38"))
                .toList();
        Observation observed = new Observation(hosts, Map.of(), cluster);
        OutdatedNodes.requireNone(observed);
        return ClusterPlanner.plan(
                inventory,
                observed,
                new LocalState(packages, PlanScenario::trust, certificates, contexts, Set.of()),
                options);
    }

    HostFacts facts(int index) throws IOException {
        JsonView observed = facts.get(index);
        return new HostFacts(machine(observed), daemon(observed), swarm(observed), containers(observed));
    }

    public List<ClusterNode> nodes() {
        return Stream.concat(facts.stream(), unlisted.stream())
                .filter(host -> isManager(host) || host.text("node").equals("worker"))
                .map(host -> new ClusterNode(
                        host.text("nodeId"),
                        host.text("hostname"),
                        host.text("advertised"),
                        isManager(host),
                        isManager(host),
                        host.text("node").matches("leader|follower"),
                        host.text("node").equals("leader"),
                        !host.text("node").equals("unreachable") && !host.flag("down"),
                        true,
                        host.text("version"),
                        host.texts("labels")))
                .toList();
    }

    static JsonView yaml(String cell) throws IOException {
        return new JsonView(
                YamlReader.parse("table", ("{" + cell + "}").getBytes(UTF_8)).toJson());
    }

    static LocalState.ClientTrust trust(String clientCa) {
        return switch (clientCa) {
            case "own" -> LocalState.ClientTrust.CLUSTER_CA;
            case "owner" -> LocalState.ClientTrust.OWNER;
            default -> LocalState.ClientTrust.FOREIGN;
        };
    }

    private static boolean isManager(JsonView host) {
        return host.text("node").matches("leader|follower|unreachable");
    }

    private static MachineFacts machine(JsonView host) {
        return new MachineFacts(
                host.flag("windows"),
                host.text("hostname"),
                host.text("machineId"),
                "Debian",
                host.text("architecture"),
                host.text("kernel"),
                host.text("glibc"),
                host.flag("systemd"),
                host.flag("apt"),
                Duration.ofSeconds(host.number("clock")),
                "",
                host.text("client"),
                subnets(host.strings("addresses")),
                subnets(host.strings("routes")),
                host.texts("ports"),
                host.strings("missingModules"),
                host.strings("missingPackages"),
                host.strings("replicationPackages"),
                host.text("firewall"),
                Set.of(),
                Set.copyOf(host.strings("running")),
                new DockerPresence(
                        host.strings("dockerd"),
                        host.strings("enabled"),
                        host.flag("beside"),
                        host.flag("unfiltered")));
    }

    private static List<MachineFacts.LinkSubnet> subnets(List<String> lines) {
        return lines.stream()
                .map(line -> line.split(" ", 2))
                .map(words -> new MachineFacts.LinkSubnet(words[0], Subnet.parse(words[1])))
                .toList();
    }

    private static List<RunningContainer> containers(JsonView host) {
        return host.texts("containers").entrySet().stream()
                .map(entry ->
                        new RunningContainer(entry.getKey(), RunningContainer.AfterRestart.valueOf(entry.getValue())))
                .toList();
    }

    private static DaemonFacts daemon(JsonView host) {
        return new DaemonFacts(
                new DaemonFacts.Installation(
                        host.text("build"),
                        host.text("version"),
                        host.text("home"),
                        host.flag("interrupted"),
                        host.flag("canRollBack")),
                host.at("settings"),
                host.at("managed"),
                new DaemonFacts.TlsFiles("/certs/", host.text("digest"), host.text("clientCa"), host.text("swarmCa")),
                new DaemonFacts.SystemService(
                        host.text("command"), host.strings("sockets"), host.flag("restartPending")));
    }

    private static @Nullable SwarmFacts swarm(JsonView host) {
        return host.has("state")
                ? new SwarmFacts(
                        host.text("state"),
                        host.text("nodeId"),
                        host.text("advertised"),
                        isManager(host),
                        "cluster",
                        host.strings("managers"))
                : null;
    }
}
