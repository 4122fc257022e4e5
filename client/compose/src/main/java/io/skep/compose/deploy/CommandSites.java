package io.skep.compose.deploy;

import io.skep.apitypes.volume.ProjectNode;
import io.skep.apitypes.volume.StackDataRoutes;
import io.skep.common.HostIdentity;
import io.skep.compose.file.ComposeNode;
import io.skep.compose.file.ComposeProject;
import io.skep.compose.file.Diagnostics;
import io.skep.compose.file.ProjectPaths;
import io.skep.compose.spec.CommandSite;
import io.skep.compose.spec.DeployedStack;
import io.skep.compose.spec.ProjectHome;
import io.skep.http.ApiStatusException;
import java.io.IOException;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** Finds out whether a command runs on a node of the cluster. */
public final class CommandSites {
    private CommandSites() {}

    /** Asks the cluster only if the answer can affect the project. */
    public static CommandSite locate(
            StackApi api, ComposeProject project, DeployedStack deployed, boolean forCompose, Diagnostics diagnostics)
            throws IOException {
        CommandSite elsewhere = new CommandSite("", List.of(), Map.of(), forCompose);
        ProjectHome home = ProjectHome.of(deployed);
        List<ComposeNode> paths = project.services().values().stream()
                .flatMap(service -> service.get("volumes").items().stream())
                .filter(mount -> mount.get("type").text().equals("bind")
                        && isOfProject(project, mount.get("source").text()))
                .toList();
        if (paths.isEmpty() || (home == null && !forCompose)) {
            return elsewhere;
        }
        ProjectNode.Query query = query(project.files().absolute("."));
        if (query == null) {
            return elsewhere;
        }
        Map<String, String> names = new HashMap<>();
        api.list("/nodes").forEach(node -> names.put(node.text("ID"), node.text("Description", "Hostname")));
        ProjectNode found;
        try {
            found = api.call(StackDataRoutes.PROJECT_NODE.at().withQuery(query));
        } catch (ApiStatusException e) {
            // Only a new stack has to wait for a node that does not respond.
            if (e.status() != 503 || (home == null && deployed.specs().isEmpty())) {
                throw e;
            }
            return elsewhere;
        }
        if (found.olderNode() && home == null && deployed.specs().isEmpty()) {
            paths.stream()
                    .filter(mount -> !mount.get("read_only").flag())
                    .findFirst()
                    .ifPresent(
                            mount -> diagnostics.warning(
                                    mount.get("source"),
                                    "the project's paths are shipped into volumes; to use them in place, a new stack needs Skep instead of Docker Engine on this node"));
        }
        if (!found.nodeId().isEmpty()) {
            names.put(found.nodeId(), found.node());
        }
        return new CommandSite(found.nodeId(), found.writtenPaths(), names, forCompose);
    }

    /** Returns the ID of the node that this computer is, if it sees the same directory; otherwise an empty string. */
    public static String nodeWith(StackApi api, String directory) throws IOException {
        ProjectNode.Query query = query(directory);
        return query == null
                ? ""
                : api.call(StackDataRoutes.PROJECT_NODE.at().withQuery(query)).nodeId();
    }

    /** Returns null on a system that cannot be a node. */
    private static ProjectNode.@Nullable Query query(String directory) {
        ProjectNode.Query query = new ProjectNode.Query(
                HostIdentity.hostname(), HostIdentity.ofHost(), directory, HostIdentity.ofDirectory(directory));
        return query.host().isEmpty() || query.inode().isEmpty() ? null : query;
    }

    private static boolean isOfProject(ComposeProject project, String source) {
        return !ProjectPaths.isAbsolute(source) || project.files().inProject(source) != null;
    }
}
