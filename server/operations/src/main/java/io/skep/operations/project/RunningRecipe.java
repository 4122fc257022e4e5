package io.skep.operations.project;

import com.google.protobuf.ByteString;
import io.skep.agent.HostDescription;
import io.skep.common.json.JsonView;
import io.skep.engine.Engine;
import io.skep.engine.project.LocalProject;
import io.skep.engine.record.ContainerRecord;
import io.skep.http.DockerSnapshot;
import io.skep.http.JsonText;
import io.skep.operations.inventory.ComposeFileFinder;
import io.skep.wire.ProjectRecipe;
import io.skep.wire.SavedPaths;
import java.io.IOException;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Describes a project as it runs, for the restore point before its next update. By then its Compose files have been
 * edited, and its containers may be gone.
 */
public final class RunningRecipe {
    private final Engine engine;
    private final DockerJson json;

    RunningRecipe(Engine engine, DockerJson json) {
        this.engine = engine;
        this.json = json;
    }

    /**
     * Returns the recipe, whose data has only sources.
     *
     * @param removedIds the containers of the previous recipe that are gone, and still count
     */
    public ProjectRecipe describe(LocalProject project, ProjectRecipe previous, Set<String> removedIds)
            throws IOException, InterruptedException {
        List<ContainerRecord> records =
                project.members().stream().map(LocalProject.Member::record).toList();
        ProjectRecipe.Builder recipe = ProjectRecipe.newBuilder()
                .setName(project.name())
                .setArchitecture(HostDescription.platform().getArchitecture());
        RecipeObjects.describe(engine, json, records, List.of(), recipe);
        RecipeObjects.images(engine, records).forEach(recipe::addImages);
        new ProjectSurvey(engine, project, List.of(), recipe)
                .run()
                .forEach(source -> recipe.addDataBuilder().setSource(source));
        if (!previous.getName().isEmpty()) {
            RecipeObjects before = new RecipeObjects(previous);
            Set<String> known =
                    before.containers().stream().map(each -> each.text("Id")).collect(Collectors.toSet());
            if (records.stream().allMatch(record -> known.contains(record.getId()))) {
                keepComposeFiles(records, previous.getFiles(), recipe.getFilesBuilder());
            }
            if (!removedIds.isEmpty()) {
                addRemoved(previous, removedIds, recipe);
            }
        }
        return recipe.build();
    }

    /** A restart applies no edit of these files. */
    private static void keepComposeFiles(List<ContainerRecord> records, SavedPaths before, SavedPaths.Builder files)
            throws IOException {
        Set<String> compose = new HashSet<>(before.getAbsentList());
        compose.addAll(new ComposeFileFinder(records.getFirst().getConfig().getLabelsMap()).all());
        records.forEach(record -> record.getMountsList().forEach(mount -> compose.remove(mount.getSource())));
        List<SavedPaths.Entry> entries = Stream.concat(
                        before.getEntriesList().stream().filter(entry -> compose.contains(entry.getPath())),
                        files.getEntriesList().stream().filter(entry -> !compose.contains(entry.getPath())))
                .toList();
        files.clearEntries().addAllEntries(entries).clearAbsent().addAllAbsent(before.getAbsentList());
    }

    private static void addRemoved(ProjectRecipe previous, Set<String> ids, ProjectRecipe.Builder recipe)
            throws IOException {
        DockerSnapshot before = DockerSnapshot.parse(previous.getObjects().toByteArray());
        DockerSnapshot now = DockerSnapshot.parse(recipe.getObjects().toByteArray());
        List<JsonView> removed = before.containers().stream()
                .filter(each -> ids.contains(each.text("Id")))
                .toList();
        recipe.setObjects(ByteString.copyFromUtf8(JsonText.compact(Map.of(
                "Containers", byName(now.containers(), removed),
                "Volumes", byName(now.volumes(), before.volumes()),
                "Networks", byName(now.networks(), before.networks())))));
        Set<String> networks =
                now.networks().stream().map(each -> each.text("Name")).collect(Collectors.toSet());
        previous.getNetworksList().stream()
                .filter(each -> !networks.contains(before.network(each.getId()).text("Name")))
                .forEach(recipe::addNetworks);
        previous.getImagesList().stream()
                .filter(image ->
                        removed.stream().anyMatch(each -> each.text("Image").equals(image.getId())))
                .forEach(recipe::addImages);
        previous.getDataList().stream()
                .filter(data -> !recipe.getDataList().contains(data))
                .forEach(recipe::addData);
        previous.getListeningMap().forEach((id, ports) -> {
            if (ids.contains(id)) {
                recipe.putListening(id, ports);
            }
        });
    }

    private static List<Map<String, @Nullable Object>> byName(List<JsonView> first, List<JsonView> others) {
        Map<String, Map<String, @Nullable Object>> all = new TreeMap<>();
        Stream.concat(first.stream(), others.stream())
                .forEach(each -> all.putIfAbsent(each.text("Name"), each.fields()));
        return List.copyOf(all.values());
    }

    /** Returns a recipe with only some containers. Those that had yet to start count as running. */
    public static ProjectRecipe.Builder withOnly(ProjectRecipe recipe, Set<String> ids) throws IOException {
        DockerSnapshot all = DockerSnapshot.parse(recipe.getObjects().toByteArray());
        ProjectRecipe.Builder selected = recipe.toBuilder().clearImages();
        List<Map<String, @Nullable Object>> containers = new ArrayList<>();
        Set<String> dropped = new HashSet<>();
        Set<String> used = new HashSet<>();
        for (JsonView container : all.containers()) {
            boolean kept = ids.contains(container.text("Id")) || !container.has("Config");
            (kept ? used : dropped).add(container.text("Image"));
            Map<String, @Nullable Object> fields = new LinkedHashMap<>(container.fields());
            if (container.text("State", "Status").equals("created")) {
                fields.put("State", Map.of("Status", "running", "Running", true));
                selected.putListening(container.text("Id"), ProjectRecipe.Ports.getDefaultInstance());
            }
            if (kept) {
                containers.add(fields);
            }
        }
        recipe.getImagesList().stream()
                .filter(image -> used.contains(image.getId()) || !dropped.contains(image.getId()))
                .forEach(selected::addImages);
        return selected.setObjects(ByteString.copyFromUtf8(JsonText.compact(Map.of(
                "Containers", containers,
                "Volumes", byName(all.volumes(), List.of()),
                "Networks", byName(all.networks(), List.of())))));
    }
}
