package io.skep.operations.update;

import io.skep.apitypes.app.AppHistory;
import io.skep.apitypes.app.AppHistory.Entry;
import io.skep.common.Times;
import io.skep.common.label.StackLabels;
import io.skep.common.text.ShellWords;
import io.skep.control.deployment.update.KeptCopies;
import io.skep.control.deployment.update.StackHistory;
import io.skep.control.model.StackUpdates;
import io.skep.control.project.ImageVersions;
import io.skep.store.ClusterState;
import io.skep.wire.ProjectVersions;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Collectors;

/** The entries of a timeline for the updates of a project, and the deployments of a stack. */
public final class UpdateEntries {
    private UpdateEntries() {}

    /**
     * Returns a project's updates and rollbacks.
     *
     * @param app the project's name in commands
     */
    public static List<Entry> ofProject(ProjectVersions versions, String app) {
        List<Entry> entries = new ArrayList<>();
        for (ProjectVersions.Update update : versions.getUpdatesList()) {
            List<String> notes = new ArrayList<>();
            if (update.hasPoint()) {
                update.getPoint().getLeftList().forEach(left -> notes.add("its restore point lacks " + left));
                if (update.getFailingCount() > 0) {
                    notes.add(String.join(" and ", update.getFailingList()) + " failed before it too");
                }
            } else if (!update.hasUndoneAt()) {
                notes.add("it has no restore point, because " + update.getNoPoint());
            }
            entries.add(new Entry(
                    Times.of(update.getAt()),
                    AppHistory.Kind.UPDATE,
                    update.getChangesList().stream().map(ImageVersions::text).collect(Collectors.joining("; ")),
                    notes,
                    update.hasPoint() ? rollback(app, update.getNumber()) : ""));
            if (update.hasUndoneAt()) {
                entries.add(new Entry(
                        Times.of(update.getUndoneAt()),
                        AppHistory.Kind.ROLLBACK,
                        update.getChangesList().stream()
                                .map(change -> change.getService() + " back to " + ImageVersions.text(change.getFrom()))
                                .collect(Collectors.joining("; ")),
                        List.of(),
                        ""));
            }
        }
        return entries;
    }

    public static List<Entry> ofStack(ClusterState state, String stack) {
        StackHistory history = new StackHistory(state, stack);
        return StackUpdates.history(state, stack).stream()
                .filter(update -> !StackUpdates.isEdit(update) || KeptCopies.exists(update))
                .map(update -> {
                    boolean canReturn = update.hasFinishedAt()
                            && update.getPreviousCount() > 0
                            && history.replacedBy(update) != history.current()
                            && (StackHistory.tookEffect(update) || KeptCopies.exists(update));
                    List<String> notes = new ArrayList<>();
                    if (!update.getError().isEmpty()) {
                        notes.add("it failed: " + update.getError());
                    }
                    if (!update.hasFinishedAt()) {
                        notes.add("it is in progress");
                    }
                    if (canReturn && !KeptCopies.exists(update)) {
                        notes.add("it has no copy of the data");
                    }
                    return new Entry(
                            Times.of(update.getMeta().getCreatedAt()),
                            StackHistory.isRollback(update) ? AppHistory.Kind.ROLLBACK : AppHistory.Kind.UPDATE,
                            "deployment " + update.getNumber() + ": "
                                    + String.join(
                                            "; ",
                                            update.getChangesCount() > 0
                                                    ? update.getChangesList()
                                                    : update.getServicesList()),
                            notes,
                            canReturn ? rollback(StackLabels.appName(stack), history.replacedBy(update)) : "");
                })
                .toList();
    }

    private static String rollback(String app, long number) {
        return "skep app rollback " + ShellWords.quote(app) + " --to " + number;
    }
}
