package io.skep.compose.commit;

import io.skep.compose.deploy.StackPlan;
import java.io.IOException;
import java.util.List;
import java.util.stream.Collectors;

/** Signals that a commit would leave data behind, and that its owner has not accepted that. */
final class DataLeftException extends IOException {
    private static final long serialVersionUID = 1;

    private final transient List<String> sources;

    DataLeftException(List<StackPlan.LeftData> data) {
        super(data.stream().map(StackPlan.LeftData::message).collect(Collectors.joining("\n")));
        this.sources = data.stream().map(StackPlan.LeftData::source).distinct().toList();
    }

    /** Returns the volumes and host paths with the data. */
    List<String> sources() {
        return sources;
    }
}
