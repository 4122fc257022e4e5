package io.skep.control.status.explain;

import io.skep.apitypes.finding.Finding;
import io.skep.apitypes.finding.FindingCode;
import io.skep.apitypes.finding.Hint;
import io.skep.common.label.SkepLabel;
import io.skep.common.text.ShellWords;
import io.skep.control.model.NearGroups;
import io.skep.control.model.TaskStates;
import io.skep.store.ClusterState;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.Service;
import io.skep.wire.Task;
import java.util.Collections;
import java.util.Set;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/** Finds a service that runs apart from the one in its {@link SkepLabel#NEAR}, which then misses its labels. */
final class NearFindings {
    private NearFindings() {}

    /** Returns null unless both services run, on different nodes. */
    static @Nullable Finding apart(ClusterState visible, Service service) {
        String name = NearGroups.anchorName(service);
        Service anchor = name.isEmpty() ? null : visible.services().byName(name);
        if (name.isEmpty() || TaskStates.isJob(service)) {
            return null;
        }
        Set<String> own = nodes(visible, service);
        Set<String> wanted = anchor == null ? NearGroups.containerNodes(visible, service) : nodes(visible, anchor);
        if (own.isEmpty() || wanted.isEmpty() || !Collections.disjoint(own, wanted)) {
            return null;
        }
        String other = anchor == null ? "container " + name : DisplayFormat.serviceName(anchor);
        return Finding.of(
                FindingCode.SERVICE_NOT_NEAR,
                "runs on another node than " + other + ", which cannot see it through the Docker socket",
                new Hint(
                        "place it again; first check its constraints, and move its volumes to that node",
                        "skep restart " + ShellWords.quote(DisplayFormat.serviceName(service))),
                new Hint(
                        "if " + other + " does not need to see it, add " + SkepLabel.NEAR.key()
                                + ": \"\" to its deploy.labels",
                        ""));
    }

    private static Set<String> nodes(ClusterState state, Service service) {
        return state.tasksOfService(service.getId()).stream()
                .filter(TaskStates::isServing)
                .map(Task::getNodeId)
                .collect(Collectors.toSet());
    }
}
