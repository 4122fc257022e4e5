package io.skep.control.network.proxy;

import io.skep.common.text.ByteSizes;
import io.skep.common.text.ControlCharacters;
import io.skep.control.model.CommandException;
import io.skep.control.model.CommandException.Code;
import io.skep.control.model.CommandResults;
import io.skep.control.model.Lookups;
import io.skep.control.project.Project;
import io.skep.control.project.ProjectPolicy;
import io.skep.store.ClusterState;
import io.skep.store.Kind;
import io.skep.store.Transaction;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.CommandResult;
import io.skep.wire.Node;
import io.skep.wire.ProjectNames;
import io.skep.wire.ProjectNames.Claim;
import io.skep.wire.ProxyRoute;
import io.skep.wire.ProxyRule;
import io.skep.wire.RouteProbe;
import io.skep.wire.ServiceSpec;
import io.skep.wire.SetProjectLabels;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;

/** Puts the proxy labels of a node's projects into effect, by storing their meaning in the node. */
public final class ProjectResolver {
    public static final int CLAIMS_MAX = 200;

    private static final int LABEL_BYTES_MAX = 256 << 10;

    private ProjectResolver() {}

    /** Returns a node with the claims that follow from its report, its policy and its stored labels. */
    public static Node resolved(Transaction transaction, Node node) {
        ProjectNames before = node.getProjectNames();
        ProjectNames.Builder names = before.toBuilder().clearClaims();
        Project.of(node).stream()
                .filter(project -> ProjectPolicy.of(transaction.state(), project) == ProjectPolicy.APPROVED)
                .flatMap(project -> ProjectService.of(project).stream())
                .flatMap(service ->
                        ProjectAccess.kept(transaction.state(), before, service, requested(service)).stream())
                .limit(CLAIMS_MAX)
                .forEach(claim -> names.addClaims(continued(claim, before, names, transaction.version())));
        List<Claim> former = ProjectAccess.former(before, names.getClaimsList());
        names.clearFormer().addAllFormer(former);
        return names.build().equals(before)
                ? node
                : node.toBuilder().setProjectNames(names).build();
    }

    /** Resolves the claims of all nodes again, after a project has changed its node. */
    public static void resolveAll(Transaction transaction) {
        for (Node node : transaction.state().nodes().values()) {
            Node resolved = resolved(transaction, node);
            if (!resolved.equals(node)) {
                transaction.put(Kind.NODE, resolved);
            }
        }
    }

    private static List<Claim> requested(ProjectService service) {
        try {
            return requested(service.routed(), service);
        } catch (CommandException _) {
            // The status reports why.
            return List.of();
        }
    }

    /** The tunnel port is 1 if one is needed. */
    private static List<Claim> requested(ServiceSpec spec, ProjectService service) {
        boolean up = Project.isUp(service.container());
        Map<String, RouteProbe> probes = up ? RouteProbes.of(spec) : Map.of();
        List<Claim> claims = new ArrayList<>();
        for (ProxyRule rule : ProxyRules.of(spec)) {
            for (String host : rule.getHostsList()) {
                Claim.Builder claim = Claim.newBuilder()
                        .setProject(service.project().name())
                        .setService(service.name())
                        .setImage(FormerServices.repository(service.container().getImage()))
                        .setRule(rule.toBuilder().clearHosts().addHosts(host))
                        .setTunnelPort(service.isOnHost() ? 0 : 1)
                        .setContainerId(up ? service.container().getId() : "");
                Optional.ofNullable(probes.get(host + rule.getPath())).ifPresent(claim::setProbe);
                claims.add(claim.build());
            }
        }
        return claims;
    }

    /** A claim keeps its precedence, and its tunnel port as long as that leads to the same place. */
    private static Claim continued(Claim wanted, ProjectNames before, ProjectNames.Builder names, long version) {
        Claim.Builder claim = wanted.toBuilder().setVersion(version).clearTunnelPort();
        for (Claim earlier : before.getClaimsList()) {
            if (earlier.getProject().equals(wanted.getProject())
                    && earlier.getRule().getHosts(0).equals(wanted.getRule().getHosts(0))) {
                claim.setVersion(Math.min(claim.getVersion(), earlier.getVersion()));
            }
        }
        if (wanted.getTunnelPort() == 0) {
            return claim.build();
        }
        List<Claim> known = Stream.concat(before.getClaimsList().stream(), names.getClaimsList().stream())
                .toList();
        return claim.setTunnelPort(known.stream()
                        .filter(other -> other.getTunnelPort() != 0
                                && other.getProject().equals(wanted.getProject())
                                && other.getService().equals(wanted.getService())
                                && other.getRule().getPort() == wanted.getRule().getPort())
                        .map(Claim::getTunnelPort)
                        .findFirst()
                        .orElseGet(() -> nextPort(names, known)))
                .build();
    }

    private static int nextPort(ProjectNames.Builder names, List<Claim> known) {
        do {
            names.setLastTunnelPort(names.getLastTunnelPort() % ProxyLabels.PORT_MAX + 1);
        } while (known.stream().anyMatch(claim -> claim.getTunnelPort() == names.getLastTunnelPort()));
        return names.getLastTunnelPort();
    }

    /** Returns a project's service, or fails with the names that exist. */
    public static ProjectService require(Node node, String project, String service) {
        Project found = Project.of(node, project)
                .orElseThrow(() -> new CommandException(
                        Code.NOT_FOUND,
                        "project " + ControlCharacters.escape(project) + " not found on node "
                                + DisplayFormat.name(node) + "; see \"skep app ls\""));
        return ProjectService.of(found).stream()
                .filter(each -> each.name().equals(service))
                .findFirst()
                .orElseThrow(() -> new CommandException(
                        Code.NOT_FOUND,
                        "project " + project + " has no service " + ControlCharacters.escape(service) + "; it has "
                                + String.join(", ", found.services().keySet())));
    }

    /** Stores a service's labels in place of its container's, or removes them. */
    public static CommandResult store(Transaction transaction, SetProjectLabels change) {
        Node node = Lookups.require(transaction.state(), Kind.NODE, change.getNodeId());
        if (change.hasProbe()) {
            return CommandResults.of(transaction.put(Kind.NODE, resolved(transaction, withProbe(node, change))));
        }
        ProjectNames.Builder names =
                ProjectAccess.withoutLogins(node.getProjectNames(), change.getProject(), change.getService())
                        .toBuilder()
                        .clearStored();
        node.getProjectNames().getStoredList().stream()
                .filter(each -> !each.getProject().equals(change.getProject())
                        || !each.getService().equals(change.getService()))
                .forEach(names::addStored);
        if (!change.getReset()) {
            Map<String, String> own =
                    require(node, change.getProject(), change.getService()).ownLabels();
            if (!own.equals(change.getLabelsMap())) {
                names.addStoredBuilder()
                        .setProject(change.getProject())
                        .setService(change.getService())
                        .putAllLabels(change.getLabelsMap())
                        .putAllReplaced(own);
            }
        }
        Node changed = node.toBuilder().setProjectNames(names).build();
        if (!change.getReset()) {
            check(transaction.state(), require(changed, change.getProject(), change.getService()));
        }
        return CommandResults.of(transaction.put(Kind.NODE, resolved(transaction, changed)));
    }

    private static Node withProbe(Node node, SetProjectLabels change) {
        String key = change.getProject() + "/" + change.getService();
        Node.Builder changed = node.toBuilder();
        if (change.getProbe().isBlank()) {
            changed.getProjectNamesBuilder().removeProbes(key);
            return changed.build();
        }
        changed.getProjectNamesBuilder().putProbes(key, change.getProbe().strip());
        ProbeLabel.check(require(changed.build(), change.getProject(), change.getService()));
        checkSize(changed.build());
        return changed.build();
    }

    private static void checkSize(Node node) {
        if (node.getProjectNames().getSerializedSize() > LABEL_BYTES_MAX) {
            throw ProxyCommands.invalid("the names and probes of this node's projects exceed "
                    + ByteSizes.format(LABEL_BYTES_MAX) + "; remove some");
        }
    }

    private static void check(ClusterState state, ProjectService service) {
        Node node = service.project().node();
        if (!service.wantsRoute()) {
            return;
        }
        if (ProjectPolicy.of(state, service.project()) != ProjectPolicy.APPROVED) {
            throw new CommandException(
                    Code.FAILED_PRECONDITION,
                    "the projects of node " + DisplayFormat.name(node)
                            + " may not have HTTPS names; approve them with \"" + ProjectPolicy.APPROVED.command(node)
                            + "\"");
        }
        checkSize(node);
        RouteTable table = RouteTable.of(state);
        for (Claim claim : requested(service.routed(), service)) {
            ProxyRoute route = RouteTable.routeOf(node, claim)
                    .setHost(claim.getRule().getHosts(0))
                    .setPath(claim.getRule().getPath())
                    .build();
            ProxyRoute holder = table.holder(route);
            if (holder != null && !holder.getServiceId().equals(route.getServiceId())) {
                throw table.inUse(holder);
            }
        }
    }
}
