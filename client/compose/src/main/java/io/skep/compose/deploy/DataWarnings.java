package io.skep.compose.deploy;

import io.skep.apitypes.stack.StackCheckResult;
import io.skep.common.json.JsonView;
import io.skep.common.label.StackLabels;
import io.skep.common.volume.MountLabels;
import io.skep.compose.file.ComposeNode;
import io.skep.compose.file.Diagnostics;
import io.skep.compose.spec.StackModel;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;

/** Reports what a manager's dry run has found about the data of a stack. */
final class DataWarnings {
    private DataWarnings() {}

    /** Returns the host paths that the dry run has to look for on the nodes. */
    static List<String> paths(StackModel stack) {
        return stack.local().unshipped().stream()
                .map(source -> MountLabels.normalized(source.text()))
                .distinct()
                .toList();
    }

    /**
     * Reports the external volumes that do not exist.
     *
     * @param required whether that is an error, as in Docker Compose; in a swarm, a node creates the volume
     */
    static void reportExternalVolumes(
            StackModel stack, StackCheckResult dryRun, boolean required, Diagnostics diagnostics) {
        Set<String> missing = new HashSet<>(dryRun.missingVolumes());
        for (StackModel.Service service : stack.services()) {
            for (JsonView mount : new JsonView(service.spec()).list(SpecEdits.TASK, SpecEdits.CONTAINER, "Mounts")) {
                String name = mount.text("Source");
                if (mount.at("VolumeOptions", "Labels").has(StackLabels.NAMESPACE) || !missing.remove(name)) {
                    continue;
                }
                String problem = "external volume " + name + " not found on the Skep nodes that respond";
                String fix = "; check its name, start the node that has it, copy its data with \"skep volume import "
                        + name + " DIRECTORY\", or create it with \"skep volume create " + name + "\"";
                ComposeNode origin = service.origin().get("volumes");
                if (required) {
                    diagnostics.error(origin, problem + fix);
                } else {
                    diagnostics.warning(origin, problem + ", so it may start empty" + fix);
                }
            }
        }
    }

    /** Returns the data that the stack leaves behind. */
    static List<StackPlan.LeftData> report(StackModel stack, StackCheckResult dryRun, Diagnostics diagnostics) {
        Set<String> onNodes = Set.copyOf(dryRun.pathsWithFiles());
        for (ComposeNode source : stack.local().unshipped()) {
            if (!onNodes.contains(MountLabels.normalized(source.text()))) {
                diagnostics.warning(
                        source,
                        source.text() + " has files on this computer, but it is outside the project, so they are not"
                                + " shipped and the task gets that path of its node; copy the files to a node, or into"
                                + " a volume with skep volume import, or ship them by a relative path");
            }
        }
        Map<String, ComposeNode> origins = stack.services().stream()
                .collect(Collectors.toMap(StackModel.Service::name, StackModel.Service::origin));
        dryRun.olderImages()
                .forEach((service, warning) -> diagnostics.warning(
                        origins.getOrDefault(service, stack.origin()).get("image"), warning));
        List<StackPlan.LeftData> left = new ArrayList<>();
        for (StackCheckResult.ChangedPath change : dryRun.dataChanges()) {
            boolean ofOtherStack = !change.formerStack().equals(stack.name());
            // Whoever names a second stack beside a running one wants two.
            if (ofOtherStack && change.formerServiceRuns() && !stack.local().namesStack()) {
                continue;
            }
            diagnostics.warning(
                    origins.getOrDefault(change.service(), stack.origin()).get("volumes"), change.message());
            left.add(new StackPlan.LeftData(change.subject(), change.message(), change.source(), ofOtherStack));
        }
        return left;
    }
}
