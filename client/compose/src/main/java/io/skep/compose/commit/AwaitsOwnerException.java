package io.skep.compose.commit;

import io.skep.compose.deploy.StackPlan;
import java.io.IOException;
import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** Signals that a commit would leave data behind or widen access, and that its owner has not accepted that. */
final class AwaitsOwnerException extends IOException {
    private static final long serialVersionUID = 1;

    private final transient List<String> sources;
    private final boolean widensAccess;

    AwaitsOwnerException(List<StackPlan.LeftData> data, List<String> widenings) {
        super(Stream.concat(widenings.stream(), data.stream().map(StackPlan.LeftData::message))
                .collect(Collectors.joining("\n")));
        this.sources = data.stream().map(StackPlan.LeftData::source).distinct().toList();
        this.widensAccess = !widenings.isEmpty();
    }

    /** Returns the volumes and host paths with the data. */
    List<String> sources() {
        return sources;
    }

    boolean widensAccess() {
        return widensAccess;
    }
}
