package io.skep.control.status.explain;

import io.skep.apitypes.finding.Finding;
import io.skep.apitypes.finding.Finding.Severity;
import io.skep.apitypes.finding.Finding.Subject;
import io.skep.apitypes.finding.FindingCode;
import io.skep.apitypes.finding.Hint;
import io.skep.common.label.ShutdownRecord;
import io.skep.control.model.Shutdowns;
import io.skep.store.ClusterState;
import io.skep.store.view.DisplayFormat;
import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** Explains why tasks wait during {@code skep cluster shutdown}, and after it. */
public final class ShutdownFindings {
    private ShutdownFindings() {}

    public static List<Finding> of(ClusterState state) {
        ShutdownRecord shutdown = Shutdowns.current(state);
        if (shutdown == null || shutdown.bootIds().isEmpty()) {
            return List.of();
        }
        String limit = shutdown.phase().limit().toMinutes() + " min";
        if (shutdown.phase() != ShutdownRecord.Phase.STARTING) {
            return warning(
                    "the cluster is shutting down, and starts no tasks",
                    "if the command was interrupted, they start again within " + limit);
        }
        String absent = shutdown.bootIds().keySet().stream()
                .flatMap(id -> Stream.ofNullable(state.nodes().get(id)))
                .map(DisplayFormat::name)
                .sorted()
                .collect(Collectors.joining(", "));
        return warning(
                "the cluster is starting after a shutdown, and waits for " + absent,
                "switch the hosts on; after " + limit + ", the other nodes take over");
    }

    private static List<Finding> warning(String message, String advice) {
        return List.of(new Finding(
                        FindingCode.SHUTDOWN_IN_PROGRESS,
                        Severity.WARNING,
                        Subject.CLUSTER,
                        message,
                        new Hint(advice, ""))
                .silent());
    }
}
