package io.skep.control.data.volume;

import io.skep.control.data.activity.Activities;
import io.skep.control.data.activity.Activity;
import io.skep.control.data.activity.ActivityConflict;
import io.skep.control.data.activity.ActivityKind;
import io.skep.control.data.mount.NamedMount;
import io.skep.control.model.StackUpdates;
import io.skep.store.ClusterState;
import io.skep.wire.Service;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/** Decides whether a commit or a newer image has to wait, whether or not its deployment copies data. */
public final class AutomaticUpdates {
    private AutomaticUpdates() {}

    /** Returns the activity on a stack or its data that has to end first, or null. Reads all services. */
    public static @Nullable Activity blocker(ClusterState state, String stack) {
        ActivityConflict conflict = new Activities(state)
                .conflict(Activity.ofStack(ActivityKind.DEPLOYMENT, stack, data(state, stack))
                        .asAutomatic(true));
        return conflict == null ? null : conflict.blocker();
    }

    /** Returns the volumes and host paths that the services of a stack write to. */
    public static List<String> data(ClusterState state, String stack) {
        Set<String> data = new TreeSet<>();
        for (Service service : StackUpdates.services(state, stack)) {
            NamedMount.ofAllSlots(state, service).stream()
                    .filter(NamedMount::isWriter)
                    .forEach(mount -> data.add(mount.name()));
            DataMount.of(service, 1).forEach(mount -> data.add(mount.source()));
        }
        return List.copyOf(data);
    }
}
