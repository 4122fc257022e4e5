package io.skep.control.deployment.update;

import io.skep.common.text.ControlCharacters;
import io.skep.control.model.SpecFingerprints;
import io.skep.control.model.StackUpdates;
import io.skep.control.network.exposure.ExposureDiff;
import io.skep.store.ClusterState;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.Service;
import io.skep.wire.StackUpdate;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/** Summarizes what a deployment changes, in a bounded size, because the summary outlasts its specs. */
final class UpdateChanges {
    private static final int LINES_MAX = 20;
    private static final int LINE_LENGTH_MAX = 300;

    private UpdateChanges() {}

    /** Replaces the summaries in an update, which already names its services. */
    static StackUpdate.Builder record(
            ClusterState state,
            Function<String, @Nullable Service> before,
            Function<String, @Nullable Service> after,
            StackUpdate.Builder update) {
        Set<String> names = new TreeSet<>(update.getServicesList());
        // A rollback of the data does not name the services that it removes.
        StackUpdates.services(state, update.getStack())
                .forEach(service -> names.add(DisplayFormat.serviceName(service)));
        ExposureDiff exposure = ExposureDiff.ofServices(state, names, before, after);
        return update.clearChanges()
                .addAllChanges(lines(before, after, update.build()))
                .clearExposureChanges()
                .addAllExposureChanges(exposure.summary())
                .clearWidenings()
                .addAllWidenings(exposure.warnings());
    }

    private static List<String> lines(
            Function<String, @Nullable Service> before, Function<String, @Nullable Service> after, StackUpdate update) {
        List<String> lines = new ArrayList<>();
        String prefix = update.getStack() + "_";
        for (String name : update.getServicesList()) {
            Service old = before.apply(name);
            Service next = after.apply(name);
            if (old == null || next == null || !old.getSpec().equals(next.getSpec())) {
                String line = ControlCharacters.escape(
                        name.substring(name.startsWith(prefix) ? prefix.length() : 0) + ": " + describe(old, next));
                lines.add(line.length() > LINE_LENGTH_MAX ? line.substring(0, LINE_LENGTH_MAX) + "..." : line);
            }
        }
        int more = lines.size() - LINES_MAX;
        if (more > 0) {
            lines.subList(LINES_MAX, lines.size()).clear();
            lines.add("and " + more + " more");
        }
        return lines;
    }

    private static String describe(@Nullable Service old, @Nullable Service next) {
        if (old == null || next == null) {
            return next == null ? "removed" : "added";
        }
        List<String> changes = SpecFingerprints.changes(
                SpecFingerprints.withImageLabel(old.getSpec(), ""),
                SpecFingerprints.withImageLabel(next.getSpec(), ""));
        return changes.isEmpty() ? "redeployed" : String.join(", ", changes);
    }
}
