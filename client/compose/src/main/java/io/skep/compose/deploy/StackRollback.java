package io.skep.compose.deploy;

import static io.skep.compose.deploy.SpecEdits.CONTAINER;
import static io.skep.compose.deploy.SpecEdits.TASK;

import io.skep.common.JsonView;
import io.skep.compose.deploy.RollbackRecord.DataEntry;
import io.skep.compose.deploy.RollbackRecord.ServiceEntry;
import io.skep.compose.spec.StackModel;
import io.skep.compose.spec.StackModel.DataKind;
import io.skep.http.ApiRequest;
import java.io.IOException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;

/**
 * Restores the objects of a {@link RollbackRecord}. Idempotent: it skips objects that are already in the recorded
 * state. It changes only objects of its own stack, even if the record names others.
 */
public final class StackRollback {
    private final StackApi api;
    private final String stack;
    private final RegistryLogins logins;
    private final Consumer<String> progress;

    /** The effect of a rollback. */
    public static final class Result {
        private final Map<String, ServiceWatch> watches = new LinkedHashMap<>();
        private boolean changed;

        /** Returns false if all objects were already in the recorded state. */
        public boolean changed() {
            return changed;
        }

        Map<String, ServiceWatch> watches() {
            return watches;
        }
    }

    public StackRollback(StackApi api, String stack, RegistryLogins logins, Consumer<String> progress) {
        this.api = api;
        this.stack = stack;
        this.logins = logins;
        this.progress = progress;
    }

    /** Undoes the last deployment that changed the stack. */
    public Result undoLastDeployment() throws IOException {
        RollbackRecords records = new RollbackRecords(api, stack);
        RollbackRecord record = records.latest();
        if (record.isEmpty()) {
            throw new IOException(
                    api.list("services", stack).isEmpty()
                            ? "stack " + stack + " not found; see skep stack ls"
                            : "stack " + stack + " has no previous deploy: skep stack deploy has not updated it yet;"
                                    + " for one service, use docker service rollback");
        }
        List<DataEntry> data = new ArrayList<>();
        for (DataEntry entry : record.data()) {
            if (wasRotatedSince(entry)) {
                progress.accept("The " + entry.kind().word() + " " + entry.name()
                        + " was rotated after the deploy, and keeps that value");
            } else {
                data.add(entry);
            }
        }
        Result result = restore(new RollbackRecord(record.services(), data));
        for (DataEntry entry : data) {
            if (isOwn(find(entry.kind(), entry.name()))) {
                DataPlanner.updateOtherServices(
                        api, entry.kind(), entry.name(), Map.of("RestoreID", entry.id()), progress);
            }
        }
        records.finish();
        return result;
    }

    /**
     * Restores a record. Changes nothing if the dry run fails, or a recorded secret or config version no longer exists.
     */
    Result restore(RollbackRecord record) throws IOException {
        Map<String, DeployedService> deployed = DeployedService.list(api, stack);
        // Undoing the changes in reverse frees each port before another service takes it back.
        List<ServiceEntry> services = record.services().reversed().stream()
                .filter(entry -> entry.wasAdded()
                        ? deployed.containsKey(entry.name())
                        : entry.spec().text("Name").equals(entry.name()) && isOwnSpec(entry.spec()))
                .toList();
        List<DataEntry> data = new ArrayList<>();
        for (DataEntry entry : record.data()) {
            if (isOwn(find(entry.kind(), entry.name()))) {
                requireVersion(entry);
                data.add(entry);
            }
        }
        check(services, deployed);

        Result result = new Result();
        for (DataEntry entry : data) {
            result.changed |= restore(entry);
        }
        for (ServiceEntry entry : services) {
            if (entry.wasAdded()) {
                progress.accept("Removing service " + entry.name());
                api.deleteIfExists("/services/" + ApiRequest.encode(entry.name()));
                result.changed = true;
            }
        }
        for (ServiceEntry entry : services) {
            if (!entry.wasAdded()) {
                restore(entry, deployed, result);
            }
        }
        return result;
    }

    private boolean wasRotatedSince(DataEntry entry) throws IOException {
        return versions(entry.kind(), entry.name()).stream()
                .anyMatch(version -> version.flag("Current")
                        && version.flag("Rotated")
                        && !version.text("ID").equals(entry.id()));
    }

    private void requireVersion(DataEntry entry) throws IOException {
        if (!hasVersion(entry.kind(), entry.name(), entry.id())) {
            throw refusal("the previous version of " + entry.kind().word() + " " + entry.name() + " was removed");
        }
    }

    private void check(List<ServiceEntry> services, Map<String, DeployedService> deployed) throws IOException {
        List<Object> specs = new ArrayList<>();
        for (ServiceEntry entry : services) {
            if (!entry.wasAdded()) {
                JsonView service = service(deployed, entry);
                specs.add(Map.of("ID", service.text("ID"), "Spec", withCurrentVersions(entry.spec(), service)));
            }
        }
        List<String> removed = services.stream()
                .filter(ServiceEntry::wasAdded)
                .map(ServiceEntry::name)
                .toList();
        List<JsonView> errors = api.post("/skep/stacks/check", Map.of("RemoveServices", removed, "Services", specs))
                .list("Errors");
        if (!errors.isEmpty()) {
            JsonView error = errors.getFirst();
            throw refusal("the cluster rejects service " + error.text("Name") + ": " + error.text("Message"));
        }
    }

    private IOException refusal(String cause) {
        return new IOException("failed to roll back stack " + stack + ": " + cause
                + "; nothing was rolled back, so deploy the earlier files instead");
    }

    private boolean restore(DataEntry entry) throws IOException {
        JsonView current = find(entry.kind(), entry.name());
        boolean otherVersion = !current.text("ID").equals(entry.id());
        boolean otherLabels = !current.texts("Spec", "Labels").equals(entry.labels())
                && stack.equals(entry.labels().get(StackModel.NAMESPACE));
        if (otherVersion || otherLabels) {
            progress.accept("Restoring " + entry.kind().word() + " " + entry.name());
        }
        if (otherVersion) {
            DataPlanner.restore(api, entry.kind(), entry.name(), entry.id());
        }
        if (otherLabels) {
            String path = DataPlanner.path(entry.kind(), entry.id());
            Map<String, Object> spec = SpecEdits.with(api.get(path).fields("Spec"), entry.labels(), "Labels");
            api.update(path, SpecEdits.with(spec, "", "Data"), "");
        }
        return otherVersion || otherLabels;
    }

    private void restore(ServiceEntry entry, Map<String, DeployedService> deployed, Result result) throws IOException {
        JsonView service = service(deployed, entry);
        Map<String, Object> spec = withCurrentVersions(entry.spec(), service);
        if (spec.equals(service.fields("Spec"))) {
            // The service's failure action may still be rolling it back.
            if (service.text("UpdateStatus", "State").equals("rollback_started")) {
                result.watches.put(entry.name(), new ServiceWatch(false, DeployedService.settledTasks(deployed)));
            }
            return;
        }
        progress.accept("Restoring service " + entry.name());
        String auth = logins.headerFor(entry.spec().text(TASK, CONTAINER, "Image"));
        String path = "/services/" + service.text("ID");
        // A service's own rollback follows its rollback_config, and also restores its registry credentials.
        boolean swap = spec.equals(service.fields("PreviousSpec"));
        if (service.value() == null) {
            api.send(ApiRequest.post("/services/create", spec).withRegistryAuth(auth));
        } else {
            api.update(path, swap ? "&rollback=previous" : "", spec, auth);
        }
        result.watches.put(entry.name(), new ServiceWatch(!swap, DeployedService.settledTasks(deployed)));
        result.changed = true;
    }

    /**
     * Replaces recorded secret and config versions with the current ones, so that a later rotation is not undone.
     * Managers do not validate the name in a reference, so it is trusted only for an object that the service is known
     * to have access to.
     */
    private Map<String, Object> withCurrentVersions(JsonView spec, JsonView service) throws IOException {
        Map<String, String> ids = new HashMap<>();
        for (DataKind kind : DataKind.values()) {
            for (JsonView reference : spec.list(TASK, CONTAINER, kind.field("s"))) {
                String name = reference.text(kind.field("Name"));
                String id = reference.text(kind.field("ID"));
                JsonView current = find(kind, name);
                boolean given = isOwn(current)
                        || service.list("Spec", TASK, CONTAINER, kind.field("s")).stream()
                                .anyMatch(used -> used.text(kind.field("ID")).equals(current.text("ID")))
                        || (current.value() != null && hasVersion(kind, name, id));
                ids.put(id, given ? current.text("ID") : id);
            }
        }
        return SpecEdits.withReplacedIds(spec, ids);
    }

    private static JsonView service(Map<String, DeployedService> deployed, ServiceEntry entry) {
        DeployedService current = deployed.get(entry.name());
        return current == null ? JsonView.EMPTY : current.service();
    }

    private boolean hasVersion(DataKind kind, String name, String id) throws IOException {
        return versions(kind, name).stream()
                .anyMatch(version -> version.text("ID").equals(id));
    }

    private List<JsonView> versions(DataKind kind, String name) throws IOException {
        return api.find("/skep" + DataPlanner.path(kind, name) + "/versions").list("Versions");
    }

    /** Returns the current version of a secret or config, or an empty view. */
    private JsonView find(DataKind kind, String name) throws IOException {
        JsonView found = api.find(DataPlanner.path(kind, name));
        return found.text("Spec", "Name").equals(name) ? found : JsonView.EMPTY;
    }

    private boolean isOwn(JsonView object) {
        return isOwnSpec(object.at("Spec"));
    }

    private boolean isOwnSpec(JsonView spec) {
        return spec.text("Labels", StackModel.NAMESPACE).equals(stack);
    }
}
