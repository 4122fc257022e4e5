package io.skep.operations.project;

import io.skep.common.json.JsonView;
import io.skep.common.volume.MountLabels;
import io.skep.engine.Engine;
import io.skep.engine.container.Container;
import io.skep.http.DockerSnapshot;
import io.skep.task.data.path.HostPathCheck;
import io.skep.wire.ProjectRecipe;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;

/** Finds what a host lacks to run a recipe. */
final class RecipeNeeds {
    private RecipeNeeds() {}

    /**
     * Returns clauses that complete "it needs".
     *
     * @param copy what brings the recipe, such as "backup"
     * @param companions the recipes that arrive with it
     */
    static List<String> missing(Engine engine, ProjectRecipe recipe, String copy, List<ProjectRecipe> companions)
            throws IOException, InterruptedException {
        List<String> missing = new ArrayList<>();
        RecipeObjects objects = new RecipeObjects(recipe);
        Set<String> needs = new TreeSet<>(recipe.getNeedsList());
        Set<String> foreign = new TreeSet<>(objects.foreignContainers());
        for (ProjectRecipe companion : companions) {
            companion
                    .getDataList()
                    .forEach(data -> needs.removeIf(need -> MountLabels.isWithin(need, data.getSource())));
            new RecipeObjects(companion)
                    .containers()
                    .forEach(container -> foreign.remove(DockerSnapshot.name(container)));
        }
        for (String disk : recipe.getDisksList()) {
            if (!Files.isDirectory(Path.of(disk))
                    || !HostPathCheck.read(disk).unmounted().isEmpty()) {
                missing.add("the disk at " + disk + "; mount it, or create that directory to use another disk");
            }
        }
        for (String need : needs) {
            if (need.startsWith("/dev/") && !Files.exists(Path.of(need))) {
                missing.add("the device " + need + "; attach it");
            } else if (need.startsWith("/") && !HostPathCheck.read(need).exists()) {
                missing.add(need + ", which the " + copy + " lacks; put it there, or create it empty");
            } else if (!need.startsWith("/") && engine.volumes().find(need) == null) {
                missing.add("volume " + need + ", which the " + copy + " lacks; restore it, or create it empty");
            }
        }
        for (String other : foreign) {
            if (engine.containers().find(record -> record.getName().equals(other)) == null) {
                missing.add("container " + other + " of another app; restore that first");
            }
        }
        for (JsonView container : objects.containers()) {
            Container namesake =
                    engine.containers().find(record -> record.getName().equals(DockerSnapshot.name(container)));
            if (namesake != null
                    && !namesake.id().equals(container.text("Id"))
                    && !ProjectInstaller.belongsTo(recipe.getName(), namesake.record())) {
                missing.add("the name " + DockerSnapshot.name(container)
                        + ", which another container has; remove or rename that");
            }
        }
        return missing;
    }
}
