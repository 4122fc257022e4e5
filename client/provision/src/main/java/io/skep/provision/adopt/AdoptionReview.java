package io.skep.provision.adopt;

import io.skep.apitypes.finding.AdoptionFindings;
import io.skep.apitypes.finding.Finding;
import io.skep.apitypes.finding.Finding.Severity;
import io.skep.apitypes.finding.FindingCode;
import io.skep.apitypes.registry.RegistryOverview;
import io.skep.apitypes.registry.RegistryRoutes;
import io.skep.http.ApiClient;
import io.skep.http.DockerSnapshot;
import io.skep.provision.apply.NodeAdmission;
import io.skep.provision.apply.ProvisionProgress;
import io.skep.provision.host.DaemonFacts;
import io.skep.provision.host.SkepPackage;
import io.skep.provision.inventory.InventoryHost;
import io.skep.provision.plan.ClusterPlan;
import io.skep.provision.plan.ClusterPlan.ClusterStep;
import io.skep.provision.plan.HostPlan;
import io.skep.provision.plan.HostStep;
import io.skep.provision.plan.ProxyPlanner;
import io.skep.provision.release.PackageSupply;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Collectors;

/** Makes and prints the plan for Compose hosts. Changes nothing. */
final class AdoptionReview {
    private static final int DNS_PORT = 53;

    /** What a new host may cause on the other nodes. */
    private static final Set<HostStep> HARMLESS = Set.of(
            HostStep.FIREWALL, HostStep.DEPENDENCIES, HostStep.REPLICATION_PACKAGES, HostStep.PROMOTE, HostStep.LABELS);

    private final AdoptionInventory inventory;
    private final NodeAdmission admission;

    private final ProvisionProgress progress;
    private final ComposeHostsAdoption.Choices choices;
    private final Map<ComposeHost, ComposeHostPlan> plans = new LinkedHashMap<>();

    AdoptionReview(
            AdoptionInventory inventory,
            NodeAdmission admission,
            ProvisionProgress progress,
            ComposeHostsAdoption.Choices choices) {
        this.choices = choices;
        this.inventory = inventory;
        this.admission = admission;

        this.progress = progress;
    }

    /** Returns the plan for the cluster, and fails if there is a blocker. */
    ClusterPlan run(List<ComposeHost> hosts, PackageSupply packages) throws IOException {
        Map<InventoryHost, DaemonFacts> dockers = new HashMap<>();
        for (ComposeHost host : hosts) {
            dockers.put(inventory.entryOf(host), host.docker().observe().daemon());
        }
        admission.observe();
        ClusterPlan cluster = admission.plan(dockers);
        List<Finding> all = new ArrayList<>();
        for (ComposeHost host : hosts) {
            progress.status(host.name(), "checking");
            HostPlan node = NodeAdmission.of(cluster, inventory.entryOf(host));
            ComposeHostPlan plan = ComposeHostPlan.make(host, admission.manager());
            List<Finding> findings = new ArrayList<>(plan.findings());
            SkepPackage file = packages.choose(node.facts());
            if (file == null) {
                findings.add(blocker("there is no Skep package for "
                        + node.facts().machine().architecture() + "; name one from a release with --package"));
            } else if (file.glibcProblem(node.facts().machine().glibc()) == null) {
                host.check(file, plan.request()).forEach(finding -> findings.add(withOverride(finding, plan.docker())));
            }
            checkSettings(node.host(), Objects.requireNonNull(dockers.get(node.host())), findings);
            checkPorts(node, AppCheck.probes(host, plan.docker(), node.address()), findings);
            plans.put(host, plan);
            print(host, findings);
            all.addAll(findings);
        }
        List<Finding> findings = checkCluster(cluster);
        progress.section("Cluster " + inventory.inventory().name() + ", in " + inventory.file(), "", findings);
        all.addAll(findings);
        requireNoBlocker(all);
        return cluster;
    }

    ComposeHostPlan planOf(ComposeHost host) {
        return Objects.requireNonNull(plans.get(host));
    }

    /** Plans a host again, because it may have changed while its images were copied, and prints what is new. */
    ComposeHostPlan renew(ComposeHost host) throws IOException {
        ComposeHostPlan plan = ComposeHostPlan.make(host, admission.manager());
        print(
                host,
                plan.findings().stream()
                        .filter(finding -> finding.severity() != Severity.NOTICE
                                && !planOf(host).findings().contains(finding))
                        .toList());
        requireNoBlocker(plan.findings());
        return plan;
    }

    static void requireNoBlocker(List<Finding> findings) throws IOException {
        if (findings.stream().anyMatch(finding -> finding.severity() == Severity.CRITICAL)) {
            throw new IOException("stopped because of the blockers above; Docker keeps running");
        }
    }

    private Finding withOverride(Finding finding, DockerSnapshot docker) {
        if (finding.code() != FindingCode.ADOPTION_DOCKER_VERSION
                || !docker.info().text("ServerVersion").matches("[3-9]\\d\\..*")) {
            return finding;
        }
        return choices.allowsNewerDocker()
                ? AdoptionFindings.warning(finding.code(), finding.message())
                : AdoptionFindings.blocker(
                        finding.code(), finding.message() + "; to try it nevertheless, add --allow-newer-docker");
    }

    /** Prints what will differ first. Only a dry run lists all that stays. */
    private void print(ComposeHost host, List<Finding> findings) {
        Map<Boolean, List<Finding>> parts =
                findings.stream().distinct().collect(Collectors.partitioningBy(AdoptionReview::differs));
        List<Finding> differences = parts.getOrDefault(true, List.of()).stream()
                .sorted(Comparator.comparing(Finding::severity))
                .toList();
        if (!differences.isEmpty()) {
            progress.section("What will differ on " + host.name(), host.name(), differences);
        }
        if (choices.dryRun()) {
            Comparator<String> hostLast =
                    Comparator.comparing(String::isEmpty).thenComparing(Comparator.naturalOrder());
            parts.getOrDefault(false, List.of()).stream()
                    .sorted(Comparator.comparing(
                            finding -> finding.code() != FindingCode.ADOPTION_PROJECT_CARRIED_OVER))
                    .collect(Collectors.groupingBy(
                            AdoptionFindings::project, () -> new TreeMap<>(hostLast), Collectors.toList()))
                    .forEach((project, own) -> progress.section(
                            (project.isEmpty() ? "Host " : "Project " + project + " on ") + host.name(),
                            host.name(),
                            own));
        }
    }

    private static boolean differs(Finding finding) {
        return finding.severity() != Severity.NOTICE
                || (AdoptionFindings.project(finding).isEmpty()
                        && List.of(FindingCode.ADOPTION_HOST_DIFFERS, FindingCode.ADOPTION_DOWNTIME)
                                .contains(finding.code()));
    }

    private void checkSettings(InventoryHost host, DaemonFacts docker, List<Finding> findings) {
        Map<String, Object> settings = new TreeMap<>(inventory.inventory().daemon());
        settings.putAll(host.daemon());
        settings.forEach((key, value) -> {
            if (key.equals("data-root") || key.equals("engine")) {
                findings.add(blocker("the cluster file sets " + key
                        + " for this host, but the adoption chooses it; set it only for the other hosts"));
            } else if (docker.setting(key) != null && !value.equals(docker.setting(key))) {
                findings.add(warning("the cluster file's setting " + key + " replaces Docker's"));
            }
        });
    }

    /** The cluster's own servers would have a port before the app starts. */
    private void checkPorts(HostPlan node, List<AppProbe> probes, List<Finding> findings) throws IOException {
        Map<Integer, String> servers = new TreeMap<>();
        new ProxyPlanner(inventory.inventory())
                .ports(node.host(), admission.cluster())
                .forEach(port -> servers.put(port, "HTTPS proxy"));
        if (node.settings().values().containsKey("lan-domain")) {
            servers.put(DNS_PORT, "LAN DNS");
        }
        ApiClient manager = admission.manager();
        RegistryOverview registry = manager == null ? null : manager.find(RegistryRoutes.STATUS.at());
        if (registry != null && registry.enabled()) {
            servers.put(registry.port(), "registry");
        }
        servers.forEach((port, server) -> probes.stream()
                .filter(probe -> probe.port() == port)
                .findFirst()
                .ifPresent(probe -> findings.add(AdoptionFindings.blocker(
                        FindingCode.ADOPTION_NETWORK_UNSUPPORTED,
                        probe.container() + " has port " + port + ", which the cluster's " + server
                                + " uses on every node; turn one of them off, or change its port"))));
    }

    private List<Finding> checkCluster(ClusterPlan plan) {
        List<Finding> findings = new ArrayList<>();
        plan.changes()
                .forEach(change -> findings.add(AdoptionFindings.note(FindingCode.ADOPTION_HOST_DIFFERS, change)));
        plan.warnings().forEach(text -> findings.add(warning(text)));
        plan.failed().forEach((host, reason) -> findings.add(warning(host.name() + " is left out: " + reason)));
        plan.problems().forEach(text -> findings.add(blocker(text)));
        List<InventoryHost> own =
                inventory.hosts().stream().map(inventory::entryOf).toList();
        if (admission.cluster() == null) {
            if (plan.with(HostStep.INIT).stream().noneMatch(host -> own.contains(host.host()))) {
                findings.add(blocker("the cluster is not running; start it with skep cluster apply"));
            }
        } else if (plan.steps().containsKey(ClusterStep.VOLUME_POLICY)
                || plan.hosts().stream()
                        .anyMatch(host -> !own.contains(host.host())
                                && !HARMLESS.containsAll(host.steps().keySet()))) {
            findings.add(blocker("the cluster has other pending changes; run skep cluster apply first"));
        }
        try {
            inventory.requireWritable();
        } catch (IOException e) {
            findings.add(blocker(String.valueOf(e.getMessage())));
        }
        return findings;
    }

    private static Finding blocker(String text) {
        return AdoptionFindings.blocker(FindingCode.ADOPTION_HOST_UNSUPPORTED, text);
    }

    private static Finding warning(String text) {
        return AdoptionFindings.warning(FindingCode.ADOPTION_HOST_DIFFERS, text);
    }
}
