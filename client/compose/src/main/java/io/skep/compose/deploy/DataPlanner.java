package io.skep.compose.deploy;

import io.skep.common.JsonView;
import io.skep.compose.deploy.StackChange.Action;
import io.skep.compose.deploy.StackChange.Field;
import io.skep.compose.deploy.StackPlan.DataStep;
import io.skep.compose.file.Diagnostics;
import io.skep.compose.spec.StackModel;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;

/** Compares a stack's secrets and configs with those of the cluster. The manager compares the content. */
final class DataPlanner {
    private final StackApi api;
    private final String stack;
    private final Diagnostics diagnostics;

    DataPlanner(StackApi api, String stack, Diagnostics diagnostics) {
        this.api = api;
        this.stack = stack;
        this.diagnostics = diagnostics;
    }

    static String path(StackModel.Data data, String nameOrId) {
        return "/" + data.kind().plural() + "/" + StackApi.encode(nameOrId);
    }

    /** Makes the file's content the current version, or with a dry run compares it. */
    static JsonView rotate(StackApi api, StackModel.Data data, boolean dryRun, boolean updateServices)
            throws IOException {
        JsonView spec = new JsonView(data.spec());
        return api.post(
                "/skep" + path(data, data.name()) + "/rotate",
                Map.of(
                        "Data",
                        spec.text("Data"),
                        "Templating",
                        Map.of("Name", spec.text("Templating", "Name")),
                        "UpdateServices",
                        updateServices,
                        "DryRun",
                        dryRun));
    }

    DataStep plan(StackModel.Data data) throws IOException {
        String kind = data.kind().word();
        JsonView current = api.find(path(data, data.name()));
        // The daemon also matches the prefix of an ID.
        if (!current.text("Spec", "Name").equals(data.name())) {
            if (data.external()) {
                diagnostics.error(
                        data.origin(),
                        "the external " + kind + " " + data.name() + " does not exist; create it with: docker " + kind
                                + " create " + data.name() + " FILE");
            }
            return new DataStep(data, "", false, false, new StackChange(kind, data.name(), Action.CREATE));
        }
        boolean rotate = !data.external() && differs(data);
        boolean own = current.text("Spec", "Labels", StackModel.NAMESPACE).equals(stack);
        if (rotate && !own) {
            diagnostics.error(
                    data.origin(),
                    kind + " " + data.name() + " exists outside this stack, with other content;"
                            + " choose another name, or set external: true");
        }
        List<Field> fields = new ArrayList<>();
        if (own && !data.external()) {
            fields.addAll(SpecDiff.between(labels(current.at("Spec")), labels(new JsonView(data.spec()))));
        }
        boolean relabel = !fields.isEmpty();
        if (rotate) {
            fields.add(new Field("Data", "", "new version"));
        }
        Action action = fields.isEmpty() ? Action.UNCHANGED : Action.UPDATE;
        return new DataStep(
                data,
                current.text("ID"),
                rotate,
                relabel,
                new StackChange(kind, data.name(), action, fields, List.of()));
    }

    private boolean differs(StackModel.Data data) throws IOException {
        try {
            return rotate(api, data, true, false).flag("Changed");
        } catch (StackApi.RejectedException e) {
            diagnostics.error(data.origin(), "failed to compare the content: " + e.getMessage());
            return false;
        }
    }

    private static JsonView labels(JsonView spec) {
        return new JsonView(Map.of("Labels", spec.texts("Labels")));
    }
}
