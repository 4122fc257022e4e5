package io.skep.cli.stack;

import io.skep.apitypes.stack.DeploymentHistory;
import io.skep.apitypes.stack.DeploymentRoutes;
import io.skep.apitypes.stack.StackDeployment;
import io.skep.apitypes.stack.StackDeployment.Phase;
import io.skep.apitypes.stack.StackRollbackRequest;
import io.skep.compose.deploy.StackApi;
import io.skep.compose.deploy.StackRollback;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** The output of {@code skep stack rollback --dry-run}. */
record RollbackPreview(StackApi api, String stack) {
    /** @param active the deployment in progress, if the command would end it */
    List<String> lines(
            StackRollback rollback,
            @Nullable StackDeployment active,
            @Nullable Long number,
            boolean data,
            boolean abandon)
            throws IOException {
        if (active != null) {
            return abandon
                    ? List.of("Would end deployment " + active.number()
                            + ", and start the stack with its specs and data as they are")
                    : cancellation(active);
        } else if (abandon) {
            throw new IOException("stack " + stack + " has no safe update in progress");
        } else if (number == null && !rollback.followsHistory(data)) {
            return List.of(
                    data
                            ? "Would undo the last safe update, and keep later writes only as old data"
                            : "Would undo the last deploy; the data stays as it is");
        }
        List<StackDeployment> planned = api.call(DeploymentRoutes.PREVIEW_ROLLBACK
                .at(stack)
                .withQuery(new StackRollbackRequest.Query(number == null ? "" : number.toString(), data)));
        return planned.isEmpty()
                ? List.of("Nothing would change: stack " + stack + " already has those specs.")
                : describe(planned.getFirst());
    }

    private static List<String> cancellation(StackDeployment active) {
        if (!active.isIn(Phase.WAITING, Phase.PREPARING, Phase.STOPPING, Phase.COPYING, Phase.STARTING)) {
            return List.of("Would wait for deployment " + active.number() + ", which is already rolling back");
        }
        List<String> lines =
                new ArrayList<>(List.of("Would cancel deployment " + active.number() + ", and undo its changes:"));
        active.changes().forEach(change -> lines.add("  " + change));
        if (active.protectsData() && !active.volumes().isEmpty()) {
            lines.add(laterWrites(active.volumes()));
        }
        return lines;
    }

    private List<String> describe(StackDeployment plan) throws IOException {
        DeploymentHistory history = DeploymentRoutes.HISTORY.response().read(StackRollback.history(api, stack, true));
        List<String> lines =
                new ArrayList<>(List.of(new StackHistoryText(stack, history).target("Would return", plan)));
        plan.changes().forEach(change -> lines.add("  " + change));
        history.deployments().stream()
                .filter(undone -> plan.protectsData() && undone.id().equals(plan.undoes()))
                .map(undone -> undone.volumes().stream()
                        .filter(name -> !plan.unrestoredVolumes().contains(name))
                        .toList())
                .forEach(volumes -> lines.add(laterWrites(volumes)));
        if (!plan.unrestoredVolumes().isEmpty()) {
            lines.add("Not restored: " + String.join(", ", plan.unrestoredVolumes()));
        }
        lines.addAll(plan.notes());
        return lines;
    }

    private static String laterWrites(List<String> volumes) {
        return "Later writes to " + String.join(", ", volumes) + " are undone, and kept as old data.";
    }
}
