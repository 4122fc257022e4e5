package io.skep.operations.usage;

import io.skep.common.label.StackLabels;
import io.skep.control.access.CallerPermissions;
import io.skep.store.ClusterState;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.AccessRule.Role;
import io.skep.wire.Annotations;
import io.skep.wire.Node;
import io.skep.wire.Service;
import io.skep.wire.UsageBlock;
import io.skep.wire.UsageMetric;
import io.skep.wire.UsageSeries;
import io.skep.wire.UsageSubject;

/** Adds up the nodes' series that one caller may see. Thread-safe. */
public final class UsageTotals {
    private final UsageGrid grid;
    private final CallerPermissions rights;
    private final ClusterState visible;
    private boolean truncated;

    public UsageTotals(UsageGrid grid, CallerPermissions rights, ClusterState visible) {
        this.grid = grid;
        this.rights = rights;
        this.visible = visible;
    }

    public synchronized void add(Node node, UsageBlock block) {
        truncated |= block.getTruncated();
        for (UsageSeries series : block.getSeriesList()) {
            UsageSubject subject = series.getSubject();
            boolean ofNode = subject.getKind().equals(UsageSampler.NODE);
            if (ofNode ? visible.nodes().get(node.getId()) != null : isVisible(subject, node)) {
                UsageSubject shown = subject.toBuilder()
                        .clearService()
                        .setName(
                                ofNode
                                        ? DisplayFormat.name(node)
                                        : (isProject(subject) ? DisplayFormat.name(node) + "/" : "")
                                                + subject.getName())
                        .build();
                series.getMetricsList().forEach(metric -> grid.add(shown, metric, UsageMetric.Aggregation.SUM, block));
            }
        }
    }

    /** The recorded stack decides, because the service may be gone, or its name may now be another stack's. */
    private boolean isVisible(UsageSubject subject, Node node) {
        if (isProject(subject)) {
            Node shown = visible.nodes().get(node.getId());
            return rights.isAdministrator()
                    || (shown != null && shown.getDescription().hasProjects());
        }
        String stack = subject.getStack();
        Role byStack = stack.isEmpty() ? rights.roleFor(Annotations.getDefaultInstance()) : rights.roleForStack(stack);
        if (byStack != Role.NONE
                || (subject.getKind().equals(UsageSampler.SERVICE) && rights.roleFor(node) != Role.NONE)) {
            return true;
        }
        Service service = visible.services().byName(subject.getService());
        return service != null
                && (stack.isEmpty()
                        || stack.equals(
                                service.getSpec().getAnnotations().getLabelsOrDefault(StackLabels.NAMESPACE, "")));
    }

    private static boolean isProject(UsageSubject subject) {
        return subject.getKind().equals(UsageSampler.PROJECT);
    }

    public synchronized UsageBlock toBlock() {
        UsageBlock block = grid.toBlock();
        return truncated ? block.toBuilder().setTruncated(true).build() : block;
    }
}
