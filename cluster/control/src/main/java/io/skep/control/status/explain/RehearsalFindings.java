package io.skep.control.status.explain;

import io.skep.apitypes.finding.Finding;
import io.skep.apitypes.finding.Finding.Severity;
import io.skep.apitypes.finding.Finding.Subject;
import io.skep.apitypes.finding.FindingCode;
import io.skep.apitypes.finding.Hint;
import io.skep.control.model.Rehearsal;
import io.skep.store.ClusterState;
import io.skep.store.view.DisplayFormat;
import java.util.ArrayList;
import java.util.List;

/** Says that a cluster is a {@link Rehearsal}, so that nobody takes it for the real one. */
public final class RehearsalFindings {
    private static final int SERVICES_MAX = 10;

    private RehearsalFindings() {}

    public static List<Finding> of(ClusterState state, ClusterState visible) {
        if (!Rehearsal.isActive(state)) {
            return List.of();
        }
        List<String> details = new ArrayList<>(
                List.of(
                        "it was restored without the floating address, notifications, heartbeat and followed repositories",
                        "it runs no image updates, certificate orders, scheduled jobs or backups; the real nodes count as down"));
        visible.services().values().stream()
                .filter(service -> service.getSpec()
                        .getTask()
                        .getPlacement()
                        .getConstraintsList()
                        .contains(Rehearsal.CONSTRAINT))
                .map(DisplayFormat::serviceName)
                .sorted()
                .limit(SERVICES_MAX)
                .forEach(name -> details.add("service " + name
                        + " stays pending, because it would use the real cluster's storage or address"));
        return List.of(new Finding(
                        FindingCode.RESTORE_REHEARSAL,
                        Severity.WARNING,
                        Subject.CLUSTER,
                        "this cluster is a rehearsal of a restore",
                        details,
                        List.of(new Hint("to end it, run this on the rehearsal's hosts", "skep swarm leave --force")))
                .withKey("rehearsal")
                .silent());
    }
}
