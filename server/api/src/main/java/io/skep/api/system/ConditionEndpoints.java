package io.skep.api.system;

import io.skep.api.http.Router;
import io.skep.apitypes.finding.FindingCode;
import io.skep.apitypes.status.ConditionList;
import io.skep.apitypes.status.StatusRoutes;
import io.skep.common.NodeCondition;
import io.skep.common.text.ControlCharacters;
import io.skep.control.status.explain.ClusterConditions;
import io.skep.manager.ClusterAccess;
import io.skep.node.ConditionReports;
import io.skep.node.SwarmNode;
import io.skep.operations.ObjectLookup;
import io.skep.store.ClusterState;
import io.skep.wire.Node;
import io.skep.wire.NodeConditionReport;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;

/**
 * {@code /skep/conditions} and the warnings of {@code docker info}: the conditions of this node and, on a manager,
 * those of the other nodes. Both work without a quorum.
 */
public final class ConditionEndpoints {
    private static final int WARNINGS_MAX = 20;

    /** A node may report a time that RFC 3339 cannot express. */
    private static final Instant LATEST = Instant.parse("9999-12-31T23:59:59Z");

    private final SwarmNode node;

    /** A condition and the name of its node, which is empty for this node. */
    private record Entry(String node, NodeConditionReport condition) {}

    public ConditionEndpoints(SwarmNode node) {
        this.node = node;
    }

    public void addTo(Router router) {
        router.add(
                StatusRoutes.CONDITIONS,
                _ -> new ConditionList(
                        entries().stream().map(ConditionEndpoints::describe).toList()));
    }

    List<String> warnings() {
        List<Entry> entries = entries();
        // The daemon's own warnings cover its certificates.
        entries.removeIf(entry ->
                entry.node().isEmpty() && entry.condition().getType().equals(NodeCondition.Type.CERTIFICATE.id()));
        List<String> warnings = new ArrayList<>();
        for (Entry entry : entries.subList(0, Math.min(entries.size(), WARNINGS_MAX))) {
            String text = NodeCondition.text(
                    entry.condition().getMessage(), entry.condition().getFix());
            warnings.add(ControlCharacters.escape(
                    "WARNING: " + (entry.node().isEmpty() ? "" : "node " + entry.node() + ": ") + text));
        }
        if (entries.size() > WARNINGS_MAX) {
            warnings.add("WARNING: " + (entries.size() - WARNINGS_MAX) + " more node conditions; run skep doctor");
        }
        return warnings;
    }

    private List<Entry> entries() {
        List<Entry> entries = new ArrayList<>();
        node.conditions().forEach(active -> entries.add(new Entry("", ConditionReports.of(active))));
        ClusterAccess cluster = node.cluster();
        if (cluster != null && !cluster.isCatchingUp()) {
            ClusterState seen = cluster.localState();
            String self = node.status().nodeId();
            for (Node other : seen.nodes().values()) {
                if (!other.getId().equals(self)) {
                    ClusterConditions.of(seen, other)
                            .forEach(condition -> entries.add(new Entry(ObjectLookup.nodeName(other), condition)));
                }
            }
        }
        entries.sort(Comparator.comparing(Entry::node));
        return entries;
    }

    private static ConditionList.Condition describe(Entry entry) {
        NodeConditionReport condition = entry.condition();
        long seconds = Math.clamp(condition.getSince().getSeconds(), 0, LATEST.getEpochSecond());
        return new ConditionList.Condition(
                FindingCode.ofCondition(condition.getType()),
                entry.node(),
                condition.getType(),
                condition.getSubject(),
                condition.getMessage(),
                condition.getFix(),
                condition.hasSince() ? Instant.ofEpochSecond(seconds) : null);
    }
}
