package io.skep.cli.stack;

import io.skep.apitypes.stack.DeploymentRoutes;
import io.skep.apitypes.stack.StackDeployment;
import io.skep.apitypes.stack.StackDeployment.Phase;
import io.skep.apitypes.stack.StackRollbackRequest;
import io.skep.compose.deploy.StackApi;
import io.skep.compose.deploy.StackRollback;
import io.skep.dashboard.report.CommandPlan.Rollback;
import io.skep.dashboard.report.CommandPlan.Rollback.Action;
import io.skep.dashboard.report.CommandPlan.Rollback.Version;
import io.skep.http.ApiStatusException;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** The plan of {@code skep stack rollback --dry-run}, and its lines in a terminal. */
record RollbackPreview(StackApi api, String stack) {
    private static final Version NO_VERSION = new Version(0, "", null);

    /** @param active the deployment in progress, if the command would end it */
    Rollback plan(@Nullable StackDeployment active, @Nullable Long number, boolean data, boolean abandon)
            throws IOException {
        if (active != null) {
            return ending(active, abandon);
        } else if (abandon) {
            throw new IOException("stack " + stack + " has no safe update in progress");
        }
        List<StackDeployment> planned =
                api.call(DeploymentRoutes.PREVIEW_ROLLBACK.at(stack).withQuery(query(number, data)));
        return planned.isEmpty() ? withoutDetails(Action.NOTHING, NO_VERSION) : returning(planned.getFirst());
    }

    private static StackRollbackRequest.Query query(@Nullable Long number, boolean data) {
        return new StackRollbackRequest.Query(number == null ? "" : number.toString(), data);
    }

    /** Returns the warning if a rollback without the data would start an earlier image on newer data. */
    Optional<String> newerData(@Nullable Long number) throws IOException {
        try {
            return api.call(DeploymentRoutes.PREVIEW_ROLLBACK.at(stack).withQuery(query(number, false))).stream()
                    .flatMap(RollbackPreview::warning)
                    .findFirst();
        } catch (ApiStatusException _) {
            // The rollback itself reports that, or cancels a safe update, which restores its data.
            return Optional.empty();
        }
    }

    private static Stream<String> warning(StackDeployment plan) {
        return plan.exposedServices().isEmpty()
                ? Stream.empty()
                : Stream.of("a newer image may have migrated the data, which the earlier image of "
                        + String.join(", ", plan.exposedServices()) + " may fail to read, or damage");
    }

    private Rollback withoutDetails(Action action, Version target) {
        return new Rollback(stack, action, target, null, List.of(), List.of(), List.of(), List.of());
    }

    private Rollback ending(StackDeployment active, boolean abandon) throws IOException {
        Version target = new Version(active.number(), active.origin(), active.startedAt());
        if (abandon) {
            return withoutDetails(Action.ABANDON, target);
        } else if (!active.isIn(Phase.WAITING, Phase.PREPARING, Phase.STOPPING, Phase.COPYING, Phase.STARTING)) {
            return withoutDetails(Action.AWAIT, target);
        }
        List<String> restored = active.protectsData() ? active.volumes() : List.of();
        List<String> notes =
                newerData(null).map(text -> "WARNING: " + text).stream().toList();
        return new Rollback(stack, Action.CANCEL, target, null, active.changes(), restored, List.of(), notes);
    }

    private Rollback returning(StackDeployment plan) throws IOException {
        StackHistoryText history = new StackHistoryText(
                stack, DeploymentRoutes.HISTORY.response().read(StackRollback.history(api, stack, true)));
        Optional<StackDeployment> undone = history.undoneWithData(plan);
        return new Rollback(
                stack,
                Action.RETURN,
                history.version(Objects.requireNonNullElse(plan.returnsTo(), 0L)),
                undone.map(each -> history.version(each.number())).orElse(null),
                plan.changes(),
                undone.stream()
                        .flatMap(each -> each.volumes().stream())
                        .filter(name -> !plan.unrestoredVolumes().contains(name))
                        .toList(),
                plan.unrestoredVolumes(),
                Stream.concat(plan.notes().stream(), warning(plan).map(text -> "WARNING: " + text))
                        .toList());
    }

    static List<String> lines(Rollback plan) {
        List<String> lines = new ArrayList<>(List.of(title(plan)));
        plan.changes().forEach(change -> lines.add("  " + change));
        if (plan.dataFrom() != null || !plan.restored().isEmpty()) {
            lines.add("Later writes to " + String.join(", ", plan.restored()) + " are undone, and kept as old data.");
        }
        if (!plan.unrestored().isEmpty()) {
            lines.add("Not restored: " + String.join(", ", plan.unrestored()));
        }
        lines.addAll(plan.notes());
        return lines;
    }

    private static String title(Rollback plan) {
        long number = plan.target().number();
        return switch (plan.action()) {
            case RETURN -> StackHistoryText.target("Would return", plan.target(), plan.dataFrom());
            case NOTHING -> "Nothing would change: stack " + plan.stack() + " already has those specs.";
            case CANCEL -> "Would cancel deployment " + number + ", and undo its changes:";
            case AWAIT -> "Would wait for deployment " + number + ", which is already rolling back";
            case ABANDON ->
                "Would end deployment " + number + ", and start the stack with its specs and data as they are";
        };
    }
}
