package io.skep.provision.plan;

import io.skep.common.label.SkepLabel;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/** Merges the labels of {@code cluster.yaml} into a node's. Labels that were set in another way stay. */
public final class NodeLabels {

    private NodeLabels() {}

    public static Map<String, String> merge(Map<String, String> current, Map<String, String> wanted) {
        Map<String, String> labels = new TreeMap<>(current);
        String managed = labels.remove(SkepLabel.CLUSTER_LABELS.key());
        if (managed != null) {
            List.of(managed.split(",", -1)).forEach(labels::remove);
        }
        labels.putAll(wanted);
        if (!wanted.isEmpty()) {
            labels.put(SkepLabel.CLUSTER_LABELS.key(), String.join(",", new TreeMap<>(wanted).keySet()));
        }
        return labels;
    }
}
