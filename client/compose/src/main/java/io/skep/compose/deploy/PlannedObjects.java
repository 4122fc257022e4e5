package io.skep.compose.deploy;

import io.skep.common.json.JsonView;
import io.skep.compose.deploy.StackChange.Action;
import io.skep.compose.deploy.StackPlan.DataStep;
import io.skep.compose.deploy.StackPlan.NetworkStep;
import io.skep.compose.deploy.StackPlan.ServiceStep;
import io.skep.compose.spec.StackModel;
import java.io.IOException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;

/** The networks, secrets and configs of a plan. They are stored before the deployment, whose specs name their IDs. */
public final class PlannedObjects {
    private final StackApi api;
    private final StackPlan plan;
    private final Consumer<String> progress;
    private final List<PreviousVersion> previous = new ArrayList<>();
    private final Map<String, String> dataIds = new HashMap<>();
    /** The API paths of the new objects, by ID. */
    private final Map<String, String> created = new LinkedHashMap<>();

    /** Uploads the plan's files, and reads the secrets and configs that are about to change. */
    public static PlannedObjects prepare(StackApi api, StackPlan plan, Consumer<String> progress) throws IOException {
        plan.uploads().send(api, progress);
        return new PlannedObjects(api, plan, progress);
    }

    private PlannedObjects(StackApi api, StackPlan plan, Consumer<String> progress) throws IOException {
        this.api = api;
        this.plan = plan;
        this.progress = progress;
        for (DataStep step : plan.data()) {
            if (step.change().action() == Action.UPDATE) {
                StackModel.Data data = step.data();
                JsonView current = api.get(DataPlanner.path(data.kind(), step.id()));
                previous.add(new PreviousVersion(data.kind(), data.name(), step.id(), current.texts("Spec", "Labels")));
            }
        }
    }

    List<String> createdIds() {
        return List.copyOf(created.keySet());
    }

    /** Stores all objects, or none if one is rejected. */
    public void store() throws IOException {
        try {
            for (NetworkStep step : plan.networks()) {
                step.change()
                        .make(progress, () -> create("networks", step.network().spec(), "Id"));
            }
            for (DataStep step : plan.data()) {
                dataIds.put(step.data().kind() + " " + step.data().name(), step.id());
                step.change().make(progress, () -> store(step));
                if (step.adopt()) {
                    DataPlanner.rotate(api, step.data(), false);
                }
            }
        } catch (IOException e) {
            undo(true);
            throw e;
        }
    }

    private String create(String kind, Map<String, ?> spec, String idField) throws IOException {
        String id = api.post("/" + kind + "/create", spec).text(idField);
        created.put(id, "/" + kind + "/" + id);
        return id;
    }

    private void store(DataStep step) throws IOException {
        StackModel.Data data = step.data();
        String id = step.id();
        if (id.isEmpty()) {
            id = create(data.kind().plural(), data.spec(), "ID");
        } else if (step.rotate()) {
            id = DataPlanner.rotate(api, data, false).id();
        }
        if (step.relabel()) {
            api.update(DataPlanner.path(data.kind(), id), SpecEdits.with(data.spec(), "", "Data"), "");
        }
        dataIds.put(data.kind() + " " + data.name(), id);
    }

    /** Returns a service's spec with the IDs from {@link #store}. */
    public Map<String, Object> spec(ServiceStep step) {
        return SpecEdits.withIds(step.spec(), (kind, name) -> dataIds.getOrDefault(kind + " " + name, ""));
    }

    /**
     * Restores the changed objects.
     *
     * @param remove whether to remove the new ones, which the leader does for a deployment that it knows them of
     */
    void undo(boolean remove) {
        try {
            for (PreviousVersion entry : previous) {
                entry.restore(api, plan.name(), progress);
            }
            for (String path : remove ? List.copyOf(created.values()).reversed() : List.<String>of()) {
                api.deleteIfExists(path);
            }
        } catch (IOException e) {
            progress.accept(
                    "WARNING: failed to clean up the update's secrets, configs and networks: " + e.getMessage());
        }
    }

    /** Gives other stacks the new versions of shared secrets and configs, where the leader does not. */
    void updateOtherStacks() throws IOException {
        for (DataStep step : plan.data()) {
            StackModel.Data data = step.data();
            if (step.rotate()) {
                DataPlanner.updateOtherServices(
                        api, data.kind(), data.name(), DataPlanner.toContent(data, true, false), progress);
            }
        }
    }
}
