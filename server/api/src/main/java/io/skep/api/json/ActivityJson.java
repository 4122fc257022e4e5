package io.skep.api.json;

import io.skep.apitypes.volume.DataOperation;
import io.skep.control.data.activity.Activities;
import io.skep.control.data.activity.Activity;
import io.skep.control.data.activity.ActivityConflict;
import io.skep.control.data.activity.ActivityKind;
import io.skep.store.ClusterState;
import java.util.Comparator;
import java.util.List;

/** The operations on data in a caller's view of the cluster, with the running ones first. */
public final class ActivityJson {
    private final Activities activities;

    public ActivityJson(ClusterState visible) {
        this.activities = new Activities(visible);
    }

    public List<DataOperation> all() {
        return describe(activities.all());
    }

    public List<DataOperation> on(String volume) {
        return describe(activities.on(volume));
    }

    private List<DataOperation> describe(List<Activity> some) {
        return some.stream()
                .sorted(Comparator.comparing(Activity::waiting).thenComparing(Activity::title))
                .map(this::describe)
                .toList();
    }

    private DataOperation describe(Activity activity) {
        ActivityConflict conflict = activity.waiting() ? activities.conflict(activity) : null;
        return new DataOperation(
                activity.id(),
                kind(activity.kind()),
                activity.title(),
                activity.data(),
                activity.automatic(),
                activity.waiting(),
                conflict == null
                        ? null
                        : new DataOperation.Blocker(
                                conflict.blocker().id(), conflict.blocker().title()));
    }

    private static DataOperation.Kind kind(ActivityKind kind) {
        return switch (kind) {
            case MOVE -> DataOperation.Kind.MOVE;
            case RENAME -> DataOperation.Kind.RENAME;
            case BACKUP -> DataOperation.Kind.BACKUP;
            case RESTORE -> DataOperation.Kind.RESTORE;
            case FILE_RESTORE -> DataOperation.Kind.FILE_RESTORE;
            case IMPORT -> DataOperation.Kind.IMPORT;
            case EXPORT -> DataOperation.Kind.EXPORT;
            case CONVERSION -> DataOperation.Kind.CONVERSION;
            case SAFE_UPDATE -> DataOperation.Kind.SAFE_UPDATE;
            case RUN -> DataOperation.Kind.RUN;
            case REMOVAL -> DataOperation.Kind.REMOVAL;
            case DEPLOYMENT -> DataOperation.Kind.DEPLOYMENT;
        };
    }
}
