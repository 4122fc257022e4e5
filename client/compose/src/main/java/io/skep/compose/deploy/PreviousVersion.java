package io.skep.compose.deploy;

import io.skep.common.json.JsonView;
import io.skep.common.label.StackLabels;
import io.skep.compose.spec.StackModel.DataKind;
import java.io.IOException;
import java.util.Map;
import java.util.function.Consumer;

/**
 * A secret or config as it was before a deployment.
 *
 * @param id of the version that was current
 */
record PreviousVersion(DataKind kind, String name, String id, Map<String, String> labels) {
    /** Updates no service. */
    void restore(StackApi api, String stack, Consumer<String> progress) throws IOException {
        JsonView current = api.get(DataPlanner.path(kind, name));
        boolean otherVersion = !current.text("ID").equals(id);
        boolean otherLabels =
                !current.texts("Spec", "Labels").equals(labels) && stack.equals(labels.get(StackLabels.NAMESPACE));
        if (otherVersion || otherLabels) {
            progress.accept("Restoring " + kind.word() + " " + name);
        }
        if (otherVersion) {
            DataPlanner.restore(api, kind, name, id);
        }
        if (otherLabels) {
            String path = DataPlanner.path(kind, id);
            Map<String, Object> spec = SpecEdits.with(api.get(path).fields("Spec"), labels, "Labels");
            api.update(path, SpecEdits.with(spec, "", "Data"), "");
        }
    }
}
