package io.skep.operations.inventory;

import io.skep.engine.copy.PartialTree;
import io.skep.wire.ProjectRecipe;
import java.nio.file.Path;
import java.util.List;

/** What a backup of one app reads on this node. No two of its trees have a file in common. */
public record AppContents(List<Data> data, List<Sealed> sealed, List<DataUser> members) {
    /**
     * A volume or host path.
     *
     * @param name the same in each backup, also for an anonymous volume
     * @param mode "live", "pause" or "stop"
     */
    public record Data(String name, AppPlace place, PartialTree tree, String mode) {}

    /**
     * Files that may hold secrets.
     *
     * @param tree without its bulk
     * @param bulk its large parts, which are saved like data
     */
    public record Sealed(ProjectRecipe.Sealed described, PartialTree tree, List<PartialTree> bulk) {
        boolean contains(Path path) {
            return tree.contains(path) || bulk.stream().anyMatch(part -> part.contains(path));
        }
    }
}
