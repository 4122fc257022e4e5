package io.skep.control.status.explain;

import io.skep.apitypes.finding.Finding;
import io.skep.apitypes.finding.Finding.Severity;
import io.skep.apitypes.finding.Finding.Subject;
import io.skep.apitypes.finding.FindingCode;
import io.skep.apitypes.finding.Hint;
import io.skep.common.label.SkepLabel;
import io.skep.common.text.ShellWords;
import io.skep.control.model.Nodes;
import io.skep.store.ClusterState;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.Cluster;
import io.skep.wire.Node;
import java.util.ArrayList;
import java.util.List;

/** The notices about hosts that need a reboot, and about an unfinished {@code skep cluster reboot}. */
public final class RebootFindings {
    private RebootFindings() {}

    public static List<Finding> of(ClusterState state) {
        List<Finding> findings = new ArrayList<>();
        Cluster cluster = state.cluster();
        if (cluster != null && cluster.getSpec().getAnnotations().containsLabels(SkepLabel.CLUSTER_REBOOT.key())) {
            findings.add(notice(
                            FindingCode.REBOOT_IN_PROGRESS,
                            Subject.CLUSTER,
                            "a reboot of the hosts is in progress",
                            "if it was interrupted, finish it\nskep cluster reboot")
                    .silent());
        }
        for (Node node : state.nodes().values()) {
            String reason = node.getDescription().getRebootReason();
            if (!reason.isEmpty() && Nodes.isReady(node)) {
                findings.add(notice(
                        FindingCode.REBOOT_DUE,
                        FindingSubjects.of(node),
                        "a reboot is due: " + reason,
                        "reboot it; without a name, all hosts reboot in turn\nskep cluster reboot "
                                + ShellWords.quote(DisplayFormat.name(node))));
            }
        }
        return findings;
    }

    private static Finding notice(FindingCode code, Subject subject, String message, String fix) {
        return new Finding(code, Severity.NOTICE, subject, message, List.of(), Hint.ofFix(fix)).withKey("reboot");
    }
}
