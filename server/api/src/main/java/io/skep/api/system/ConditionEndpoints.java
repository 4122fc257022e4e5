package io.skep.api.system;

import io.skep.api.backend.ObjectLookup;
import io.skep.api.http.JsonOut;
import io.skep.api.http.Reply;
import io.skep.api.http.Router;
import io.skep.common.ControlCharacters;
import io.skep.common.NodeCondition;
import io.skep.control.explain.ClusterConditions;
import io.skep.manager.ClusterAccess;
import io.skep.node.ConditionReports;
import io.skep.node.SwarmNode;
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

    private final SwarmNode node;

    /** A condition and the name of its node, which is empty for this node. */
    private record Entry(String node, NodeConditionReport condition) {}

    public ConditionEndpoints(SwarmNode node) {
        this.node = node;
    }

    public void addTo(Router router) {
        router.add(
                "GET",
                "/skep/conditions",
                _ -> Reply.json(JsonOut.object(out -> out.array("Conditions", entries(), ConditionEndpoints::write))));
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

    private static void write(JsonOut out, Entry entry) {
        NodeConditionReport condition = entry.condition();
        out.textOrOmit("Node", entry.node());
        out.text("Type", condition.getType());
        out.text("Subject", condition.getSubject());
        out.text("Message", condition.getMessage());
        out.text("Fix", condition.getFix());
        if (condition.hasSince()) {
            long seconds = Math.clamp(condition.getSince().getSeconds(), 0, Instant.MAX.getEpochSecond());
            out.text("Since", Instant.ofEpochSecond(seconds).toString());
        }
    }
}
