package io.skep.compose.deploy;

import io.skep.common.JsonView;
import io.skep.compose.deploy.StackChange.Action;
import io.skep.compose.deploy.StackPlan.DataStep;
import io.skep.compose.deploy.StackPlan.NetworkStep;
import io.skep.compose.deploy.StackPlan.ServiceStep;
import io.skep.compose.spec.StackModel;
import java.io.IOException;
import java.util.HashMap;
import java.util.Locale;
import java.util.Map;
import java.util.function.Consumer;

/**
 * Sends the requests of a plan. If one fails, the earlier ones stay in effect, and the next deployment does the rest.
 */
public final class StackDeployer {
    private static final int ATTEMPTS_MAX = 10;

    private final StackApi api;
    private final Consumer<String> progress;
    private final Map<String, String> dataIds = new HashMap<>();

    @FunctionalInterface
    private interface Request {
        void send() throws IOException;
    }

    /** Reports each change, and the daemon's warnings, as a line of progress. */
    public StackDeployer(StackApi api, Consumer<String> progress) {
        this.api = api;
        this.progress = progress;
    }

    public void apply(StackPlan plan) throws IOException {
        for (StackChange removal : plan.removals()) {
            run(removal, () -> api.send("DELETE", "/services/" + StackApi.encode(removal.name()), null, ""));
        }
        for (NetworkStep step : plan.networks()) {
            run(step.change(), () -> api.post("/networks/create", step.network().spec()));
        }
        for (DataStep step : plan.data()) {
            dataIds.put(step.data().kind() + " " + step.data().name(), step.id());
            run(step.change(), () -> store(step));
        }
        for (ServiceStep step : plan.services()) {
            run(step.change(), () -> submit(step));
        }
        // The stack's services got the new versions together with their other changes. Other stacks may use them too.
        for (DataStep step : plan.data()) {
            if (step.rotate()) {
                for (JsonView service :
                        DataPlanner.rotate(api, step.data(), false, true).list("Services")) {
                    progress.accept("Service " + service.text("Name") + " also uses "
                            + step.data().name() + ", and gets its new version");
                }
            }
        }
    }

    private void run(StackChange change, Request request) throws IOException {
        if (change.action() == Action.UNCHANGED) {
            return;
        }
        String verb = change.action().name().toLowerCase(Locale.ROOT);
        String object = change.kind() + " " + change.name();
        progress.accept(change.action().name().charAt(0) + verb.substring(1, verb.length() - 1) + "ing " + object);
        try {
            request.send();
        } catch (IOException e) {
            throw new IOException(
                    "failed to " + verb + " " + object + ": " + e.getMessage() + "; deploy again to complete the stack",
                    e);
        }
    }

    private void store(DataStep step) throws IOException {
        StackModel.Data data = step.data();
        String id = step.id();
        if (id.isEmpty()) {
            id = api.post("/" + data.kind().plural() + "/create", data.spec()).text("ID");
        } else if (step.rotate()) {
            id = DataPlanner.rotate(api, data, false, false).text("ID");
        }
        if (step.relabel()) {
            update(DataPlanner.path(data, id), SpecEdits.with(data.spec(), "", "Data"), "");
        }
        dataIds.put(data.kind() + " " + data.name(), id);
    }

    private void submit(ServiceStep step) throws IOException {
        Map<String, Object> spec =
                SpecEdits.withIds(step.spec(), (kind, name) -> dataIds.getOrDefault(kind + " " + name, ""));
        JsonView response = step.id().isEmpty()
                ? api.send("POST", "/services/create", spec, step.registryAuth())
                : update("/services/" + step.id(), spec, step.registryAuth());
        response.list("Warnings").forEach(warning -> progress.accept("WARNING: " + warning.text()));
    }

    /** The cluster changes an object's version itself, as when an earlier update progresses. */
    private JsonView update(String path, Map<String, Object> spec, String registryAuth) throws IOException {
        for (int attempt = 1; ; attempt++) {
            long version = api.get(path).number("Version", "Index");
            try {
                return api.send("POST", path + "/update?version=" + version, spec, registryAuth);
            } catch (StackApi.RejectedException e) {
                if (attempt == ATTEMPTS_MAX || !String.valueOf(e.getMessage()).contains("update out of sequence")) {
                    throw e;
                }
            }
        }
    }
}
