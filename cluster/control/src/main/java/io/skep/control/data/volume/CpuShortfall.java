package io.skep.control.data.volume;

import io.skep.common.text.ControlCharacters;
import io.skep.store.ClusterState;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.Node;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Compares the CPUs of two nodes of one architecture. An image does not say which instructions it needs. */
public final class CpuShortfall {
    private CpuShortfall() {}

    /** Returns what the target lacks, or null, also if either node does not say what it has. */
    public static @Nullable String of(ClusterState state, String sourceId, String targetId) {
        Node source = state.nodes().get(sourceId);
        Node target = state.nodes().get(targetId);
        if (source == null
                || target == null
                || !target.getDescription().hasCpuFeatures()
                || DataArchitecture.differs(state, sourceId, targetId)) {
            return null;
        }
        List<String> lacking = source.getDescription().getCpuFeatures().getNamesList().stream()
                .filter(name ->
                        !target.getDescription().getCpuFeatures().getNamesList().contains(name))
                .toList();
        return lacking.isEmpty()
                ? null
                : "the CPU of node " + DisplayFormat.name(target) + " lacks "
                        + ControlCharacters.escape(String.join(" and ", lacking)) + ", which "
                        + DisplayFormat.name(source)
                        + " has; a program that needs it, such as MongoDB, would not start there";
    }
}
