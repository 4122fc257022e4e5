package io.skep.control.status.explain;

import io.skep.apitypes.finding.Finding;
import io.skep.apitypes.finding.Finding.Severity;
import io.skep.apitypes.finding.FindingCode;
import io.skep.apitypes.finding.Hint;
import io.skep.common.container.ProjectMember;
import io.skep.common.label.SkepLabel;
import io.skep.common.text.ByteSizes;
import io.skep.common.text.ShellWords;
import io.skep.control.model.CommandException;
import io.skep.control.model.Nodes;
import io.skep.control.network.proxy.ProjectResolver;
import io.skep.control.network.proxy.ProjectService;
import io.skep.control.network.proxy.ProxyRules;
import io.skep.control.network.proxy.RouteTable;
import io.skep.control.project.Project;
import io.skep.control.project.ProjectPolicy;
import io.skep.store.ClusterState;
import io.skep.wire.Node;
import io.skep.wire.ProxyRule;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/** The problems of projects. On a quiet node they are notices, which change no exit code and are not sent. */
public final class ProjectFindings {
    private ProjectFindings() {}

    /** Leaves out the nodes that are down, whose reports are out of date. */
    public static List<Finding> of(ClusterState state, ClusterState visible, Instant now) {
        return visible.nodes().values().stream()
                .filter(node -> !Nodes.isDown(node))
                .flatMap(node -> of(state, node, now).stream())
                .toList();
    }

    /** Returns the last problems on the nodes that are down. Nothing has resolved them. */
    public static List<Finding> unresolved(ClusterState state, Instant now) {
        return state.nodes().values().stream()
                .filter(Nodes::isDown)
                .flatMap(node -> of(state, node, now).stream())
                .map(Finding::silent)
                .toList();
    }

    private static List<Finding> of(ClusterState state, Node node, Instant now) {
        List<Finding> findings = new ArrayList<>();
        for (Project project : Project.of(node)) {
            findings.addAll(ProjectHealth.of(state, project, now).faults());
            findings.addAll(ofRoutes(state, project));
            findings.addAll(new ProjectUpdateFindings(project, now).list());
        }
        int omitted = node.getDescription().getProjects().getOmitted();
        if (omitted != 0) {
            findings.add(new Finding(
                            FindingCode.PROJECTS_OMITTED,
                            Severity.WARNING,
                            FindingSubjects.of(node),
                            omitted + " of its projects are not watched, because its report would exceed "
                                    + ByteSizes.format(ProjectMember.REPORT_BYTES_MAX),
                            new Hint("on that node, remove the containers that are no longer needed", ""))
                    .withKey("projects"));
        }
        return ProjectPolicy.of(state, node) == ProjectPolicy.QUIET
                ? findings.stream().map(finding -> finding.asNotice().silent()).toList()
                : findings;
    }

    static List<Finding> ofRoutes(ClusterState state, Project project) {
        List<Finding> findings = new ArrayList<>();
        if (RouteTable.settings(state).getEnabled()) {
            for (ProjectService service : ProjectService.of(project)) {
                refusal(state, service).ifPresent(finding -> findings.add(finding.withKey(service.name() + " route")));
                overridden(service).ifPresent(finding -> findings.add(finding.withKey(service.name() + " labels")));
                if (service.keepsLogin()) {
                    findings.add(keptLogin(service).withKey(service.name() + " login"));
                }
            }
        }
        return findings;
    }

    private static Optional<Finding> refusal(ClusterState state, ProjectService service) {
        Project project = service.project();
        String noRoute = service.name() + " has no HTTPS route: ";
        if (!service.wantsRoute()) {
            return Optional.empty();
        } else if (ProjectPolicy.of(state, project) != ProjectPolicy.APPROVED) {
            return Optional.of(new Finding(
                    FindingCode.PROJECT_ROUTE_NOT_APPROVED,
                    Severity.NOTICE,
                    FindingSubjects.of(project),
                    noRoute + "the projects of its node are not approved",
                    new Hint(
                            "if everyone who can start containers there may choose names, approve them",
                            ProjectPolicy.APPROVED.command(project.node()))));
        }
        String reason;
        try {
            int wanted = ProxyRules.of(service.routed()).stream()
                    .mapToInt(ProxyRule::getHostsCount)
                    .sum();
            long claimed = project.node().getProjectNames().getClaimsList().stream()
                    .filter(claim -> claim.getProject().equals(project.name())
                            && claim.getService().equals(service.name()))
                    .count();
            reason = claimed < wanted ? "the projects of a node may have " + ProjectResolver.CLAIMS_MAX + " names" : "";
        } catch (CommandException e) {
            reason = e.text();
        }
        return reason.isEmpty()
                ? Optional.empty()
                : Optional.of(new Finding(
                        FindingCode.PROJECT_ROUTE_REFUSED,
                        Severity.WARNING,
                        FindingSubjects.of(project),
                        noRoute + reason,
                        new Hint("correct its Compose file, and let Docker Compose recreate the container", "")));
    }

    private static Optional<Finding> overridden(ProjectService service) {
        return service.stored()
                .filter(stored -> !service.ownLabels().isEmpty()
                        && !service.ownLabels().equals(stored.getReplacedMap())
                        && !service.ownLabels().equals(stored.getLabelsMap()))
                .map(_ -> new Finding(
                        FindingCode.PROJECT_LABELS_OVERRIDDEN,
                        Severity.WARNING,
                        FindingSubjects.of(service.project()),
                        "the new proxy labels of " + service.name()
                                + " can only add a login or close it to the internet, because an administrator has stored its names",
                        new Hint("use the labels instead", reset(service))));
    }

    private static Finding keptLogin(ProjectService service) {
        return new Finding(
                FindingCode.PROJECT_LOGIN_KEPT,
                Severity.WARNING,
                FindingSubjects.of(service.project()),
                service.name() + " keeps its login, although its label " + SkepLabel.PROXY_LOGIN.key() + " is gone",
                new Hint("add the label again, or give up the login", reset(service)));
    }

    private static String reset(ProjectService service) {
        return "skep app name " + ShellWords.quote(service.project().qualifiedName()) + " " + service.name()
                + " --reset";
    }
}
