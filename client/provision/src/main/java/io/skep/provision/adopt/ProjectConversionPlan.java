package io.skep.provision.adopt;

import io.skep.apitypes.app.AppRoutes;
import io.skep.apitypes.app.ProjectSummary;
import io.skep.apitypes.finding.AdoptionFindings;
import io.skep.apitypes.finding.Finding;
import io.skep.apitypes.finding.FindingCode;
import io.skep.common.json.JsonView;
import io.skep.common.text.ByteSizes;
import io.skep.http.ApiClient;
import io.skep.http.DockerSnapshot;
import io.skep.provision.host.SkepHost;
import io.skep.provision.plan.ClusterNode;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/** The plan for turning one project of a Skep node into a stack. */
record ProjectConversionPlan(ConvertedProject project, List<Finding> findings, ConvertedStacks stacks) {
    private static final Duration SCRIPT_TIMEOUT = Duration.ofMinutes(1);

    /** Less than this is usually PID files and generated configuration. */
    private static final long NOTABLE_WRITES_BYTES = 256 << 10;

    /** Plans what the node runs now, and changes nothing. */
    static ProjectConversionPlan make(String name, ProjectConversion.Site site) throws IOException {
        SkepHost host = site.host();
        ConvertedProject project = ConvertedProject.of(name, DockerSnapshot.query(host.api()));
        if (project.containers().isEmpty()) {
            throw ProjectConversion.notFound(name, site.name());
        }
        List<Finding> findings = new ArrayList<>();
        ConvertedStacks stacks = ConvertedStacks.plan(site, project.docker(), findings);
        findings.addAll(project.ties());
        findings.addAll(new ConvertedVolumes(host, project.docker(), stacks).plan());
        findings.addAll(ownFiles(project, host.api()));
        findings.addAll(checkCluster(name, site));
        findings.addAll(storedNames(project, site));

        List<NetworkMapping.Step> steps =
                new NetworkMapping(project.docker(), site.manager().list("/networks")).steps();
        steps.forEach(step -> findings.add(step.finding()));
        DockerSnapshot alone = project.alone();
        findings.addAll(AddressFindings.of(alone, steps));
        FirewallReview firewall = new FirewallReview(host.shell().run(FirewallReview.SCRIPT, Map.of(), SCRIPT_TIMEOUT));
        findings.addAll(firewall.findings(alone, steps));
        if (!site.local()) {
            findings.addAll(ComposeHostPlan.tunnels(
                    alone, host.shell().run("printf %s \"${1%% *}\"\n", Map.of(), SCRIPT_TIMEOUT)));
        }
        return new ProjectConversionPlan(
                project,
                findings.stream()
                        .map(finding -> AdoptionFindings.ofProject(name, finding))
                        .distinct()
                        .sorted(Comparator.comparing(Finding::severity).reversed())
                        .toList(),
                stacks);
    }

    private static List<Finding> ownFiles(ConvertedProject project, ApiClient engine) throws IOException {
        List<Finding> findings = new ArrayList<>();
        for (JsonView container : project.containers()) {
            long bytes = engine.find("/containers/" + container.text("Id") + "/json?size=1")
                    .number("SizeRw");
            if (bytes >= NOTABLE_WRITES_BYTES) {
                findings.add(AdoptionFindings.warning(
                        FindingCode.ADOPTION_CONTAINER_DIFFERS,
                        "container " + DockerSnapshot.name(container) + " has written " + ByteSizes.format(bytes)
                                + " outside its volumes, which is deleted with it, as in any update;"
                                + " the docker CLI's diff lists the files"));
            }
        }
        return findings;
    }

    /** A stack has only the labels of its file. */
    private static List<Finding> storedNames(ConvertedProject project, ProjectConversion.Site site) throws IOException {
        List<Finding> findings = new ArrayList<>();
        List<ProjectSummary.Member> members = site.manager().call(AppRoutes.PROJECTS.at()).stream()
                .flatMap(summary -> summary.containers().stream())
                .toList();
        for (JsonView container : project.containers()) {
            Map<String, String> own = container.texts("Config", "Labels");
            own.keySet().removeIf(key -> !key.startsWith("io.skep.proxy."));
            members.stream()
                    .filter(member -> member.id().equals(container.text("Id"))
                            && !member.proxyLabels().equals(own))
                    .forEach(member -> findings.add(AdoptionFindings.warning(
                            FindingCode.ADOPTION_CONTAINER_DIFFERS,
                            "service " + member.service()
                                    + " loses the HTTPS names and logins that an administrator has stored;"
                                    + " to keep them, first give it the labels "
                                    + new TreeMap<>(member.proxyLabels()))));
        }
        return findings;
    }

    private static List<Finding> checkCluster(String name, ProjectConversion.Site site) throws IOException {
        List<Finding> findings = new ArrayList<>();
        ClusterNode node =
                ClusterNode.of(site.manager().get("/nodes/" + site.swarm().nodeId()));
        if (!node.ready() || !node.active()) {
            findings.add(AdoptionFindings.blocker(
                    FindingCode.ADOPTION_HOST_UNSUPPORTED,
                    "the node must be ready and active to run the stack; run: skep node activate " + node.hostname()));
        }
        site.namesakes()
                .forEach(other -> findings.add(AdoptionFindings.blocker(
                        FindingCode.ADOPTION_PROJECT_UNSUPPORTED,
                        other + " also has a project " + name + ", but a stack has its name on all nodes;"
                                + " run one of them under another name")));
        return findings;
    }

    void requireNoBlocker() throws IOException {
        if (findings.stream().anyMatch(finding -> finding.severity() == Finding.Severity.CRITICAL)) {
            throw new IOException("stopped because of the blockers above; nothing was changed");
        }
    }

    /** Omits the secrets. */
    @Override
    public String toString() {
        return project.name();
    }
}
