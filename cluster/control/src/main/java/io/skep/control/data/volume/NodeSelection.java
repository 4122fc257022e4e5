package io.skep.control.data.volume;

import java.util.Collection;
import java.util.Set;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/** The IDs of the nodes that a task may take, or the reason why there are none. */
public record NodeSelection(
        Predicate<String> allows, @Nullable VolumeObstacle obstacle) {
    public static final NodeSelection ANY = new NodeSelection(_ -> true, null);

    public static NodeSelection of(Collection<String> nodeIds) {
        return new NodeSelection(Set.copyOf(nodeIds)::contains, null);
    }

    public static NodeSelection none(@Nullable VolumeObstacle obstacle) {
        return new NodeSelection(_ -> false, obstacle);
    }
}
