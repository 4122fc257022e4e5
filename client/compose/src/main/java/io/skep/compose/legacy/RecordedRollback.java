package io.skep.compose.legacy;

import static io.skep.compose.deploy.SpecEdits.CONTAINER;
import static io.skep.compose.deploy.SpecEdits.TASK;

import io.skep.apitypes.rotation.RotationRoutes;
import io.skep.apitypes.rotation.VersionList;
import io.skep.apitypes.stack.StackCheckRequest;
import io.skep.apitypes.stack.StackCheckResult;
import io.skep.apitypes.stack.StackRoutes;
import io.skep.common.json.JsonView;
import io.skep.common.label.StackLabels;
import io.skep.compose.deploy.DataPlanner;
import io.skep.compose.deploy.DeployFailedException.Failure;
import io.skep.compose.deploy.DeployedService;
import io.skep.compose.deploy.PreviousVersion;
import io.skep.compose.deploy.RegistryLogins;
import io.skep.compose.deploy.ServiceWaiter;
import io.skep.compose.deploy.SpecEdits;
import io.skep.compose.deploy.StackApi;
import io.skep.compose.deploy.StackDeployer;
import io.skep.compose.legacy.RollbackRecord.ServiceEntry;
import io.skep.compose.spec.StackModel.DataKind;
import io.skep.http.ApiRequest;
import java.io.IOException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;

/**
 * Restores the objects of a {@link RollbackRecord}. Idempotent: it skips objects that are already in the recorded
 * state. It changes only objects of its own stack, even if the record names others.
 */
final class RecordedRollback {
    private final StackApi api;
    private final String stack;
    private final RegistryLogins logins;
    private final Consumer<String> progress;
    private final List<String> restored = new ArrayList<>();
    private Map<String, DeployedService> deployed = Map.of();

    RecordedRollback(StackApi api, String stack, RegistryLogins logins, Consumer<String> progress) {
        this.api = api;
        this.stack = stack;
        this.logins = logins;
        this.progress = progress;
    }

    /** Undoes a deploy that has succeeded, and returns whether anything had to change. */
    boolean undo(RollbackRecord record) throws IOException {
        List<PreviousVersion> data = new ArrayList<>();
        for (PreviousVersion entry : record.data()) {
            if (wasRotatedSince(entry)) {
                progress.accept("The " + entry.kind().word() + " " + entry.name()
                        + " was rotated after the deploy, and keeps that value");
            } else {
                data.add(entry);
            }
        }
        boolean changed = restore(new RollbackRecord(record.services(), data));
        for (PreviousVersion entry : data) {
            if (isOwn(find(entry.kind(), entry.name()))) {
                DataPlanner.updateOtherServices(
                        api, entry.kind(), entry.name(), DataPlanner.toVersion(entry.id(), true), progress);
            }
        }
        return changed;
    }

    /** Returns the restored services that do not come up. */
    List<Failure> await(StackDeployer.Waiting waiting) throws IOException, InterruptedException {
        return new ServiceWaiter(api, waiting, new TaskCounts(api, stack, deployed, false))
                .await(waiting.detach() ? List.of() : restored);
    }

    /**
     * Restores a record. Changes nothing if the dry run fails, or a recorded secret or config version no longer exists.
     */
    boolean restore(RollbackRecord record) throws IOException {
        deployed = DeployedService.list(api, stack);
        // Undoing the changes in reverse frees each port before another service takes it back.
        List<ServiceEntry> services = record.services().reversed().stream()
                .filter(entry -> entry.wasAdded()
                        ? deployed.containsKey(entry.name())
                        : entry.spec().text("Name").equals(entry.name()) && isOwnSpec(entry.spec()))
                .toList();
        List<PreviousVersion> data = new ArrayList<>();
        for (PreviousVersion entry : record.data()) {
            if (isOwn(find(entry.kind(), entry.name()))) {
                requireVersion(entry);
                data.add(entry);
            }
        }
        check(services);

        boolean changed = false;
        for (PreviousVersion entry : data) {
            changed |= entry.restore(api, stack, progress);
        }
        for (ServiceEntry entry : services) {
            if (entry.wasAdded()) {
                progress.accept("Removing service " + entry.name());
                api.deleteIfExists("/services/" + ApiRequest.encode(entry.name()));
                changed = true;
            }
        }
        for (ServiceEntry entry : services) {
            if (!entry.wasAdded()) {
                changed |= restore(entry);
            }
        }
        return changed;
    }

    private boolean wasRotatedSince(PreviousVersion entry) throws IOException {
        return versions(entry.kind(), entry.name()).stream()
                .anyMatch(version ->
                        version.current() && version.rotated() && !version.id().equals(entry.id()));
    }

    private void requireVersion(PreviousVersion entry) throws IOException {
        if (!hasVersion(entry.kind(), entry.name(), entry.id())) {
            throw refusal("the previous version of " + entry.kind().word() + " " + entry.name() + " was removed");
        }
    }

    private void check(List<ServiceEntry> services) throws IOException {
        List<StackCheckRequest.Service> specs = new ArrayList<>();
        for (ServiceEntry entry : services) {
            if (!entry.wasAdded()) {
                JsonView service = service(entry);
                specs.add(new StackCheckRequest.Service(
                        service.text("ID"), new JsonView(withCurrentVersions(entry.spec(), service)), ""));
            }
        }
        List<String> removed = services.stream()
                .filter(ServiceEntry::wasAdded)
                .map(ServiceEntry::name)
                .toList();
        StackCheckRequest request = new StackCheckRequest(removed, List.of(), List.of(), List.of(), specs, List.of());
        List<StackCheckResult.Rejection> errors =
                api.call(StackRoutes.CHECK.at().withBody(request)).errors();
        if (!errors.isEmpty()) {
            StackCheckResult.Rejection error = errors.getFirst();
            throw refusal("the cluster rejects service " + error.name() + ": " + error.message());
        }
    }

    private IOException refusal(String cause) {
        return new IOException("failed to roll back stack " + stack + ": " + cause
                + "; nothing was rolled back, so deploy the earlier files instead");
    }

    private boolean restore(ServiceEntry entry) throws IOException {
        JsonView service = service(entry);
        Map<String, Object> spec = withCurrentVersions(entry.spec(), service);
        boolean same = spec.equals(service.fields("Spec"));
        // The service's failure action may still be rolling it back.
        if (!same || service.text("UpdateStatus", "State").equals("rollback_started")) {
            restored.add(entry.name());
        }
        if (same) {
            return false;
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
        return true;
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

    private JsonView service(ServiceEntry entry) {
        DeployedService current = deployed.get(entry.name());
        return current == null ? JsonView.EMPTY : current.service();
    }

    private boolean hasVersion(DataKind kind, String name, String id) throws IOException {
        return versions(kind, name).stream().anyMatch(version -> version.id().equals(id));
    }

    private List<VersionList.Version> versions(DataKind kind, String name) throws IOException {
        VersionList found = api.find(RotationRoutes.versions(kind.word()).at(name));
        return found == null ? List.of() : found.versions();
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
        return spec.text("Labels", StackLabels.NAMESPACE).equals(stack);
    }
}
