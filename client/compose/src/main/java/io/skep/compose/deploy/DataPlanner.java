package io.skep.compose.deploy;

import com.google.protobuf.ByteString;
import io.skep.apitypes.rotation.RotateRequest;
import io.skep.apitypes.rotation.RotateResponse;
import io.skep.apitypes.rotation.RotationRoutes;
import io.skep.apitypes.rotation.VersionUser;
import io.skep.common.json.JsonView;
import io.skep.common.label.StackLabels;
import io.skep.compose.deploy.StackChange.Action;
import io.skep.compose.deploy.StackChange.Field;
import io.skep.compose.deploy.StackPlan.DataStep;
import io.skep.compose.file.Diagnostics;
import io.skep.compose.spec.StackModel;
import io.skep.compose.spec.StackModel.DataKind;
import io.skep.http.ApiRequest;
import io.skep.http.ApiStatusException;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Base64;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;

/** Compares a stack's secrets and configs with those of the cluster. The manager compares the content. */
public final class DataPlanner {
    private static final RotateResponse NOT_COMPARED =
            new RotateResponse("", "", 0, false, false, false, List.of(), null);

    private final StackApi api;
    private final String stack;
    private final Diagnostics diagnostics;

    DataPlanner(StackApi api, String stack, Diagnostics diagnostics) {
        this.api = api;
        this.stack = stack;
        this.diagnostics = diagnostics;
    }

    public static String path(DataKind kind, String nameOrId) {
        return "/" + kind.plural() + "/" + ApiRequest.encode(nameOrId);
    }

    /**
     * Rotates a secret or config to the file's content if that changed; a dry run only compares. Updates no service.
     */
    static RotateResponse rotate(StackApi api, StackModel.Data data, boolean dryRun) throws IOException {
        return send(api, data.kind(), data.name(), toContent(data, false, dryRun));
    }

    static RotateRequest toContent(StackModel.Data data, boolean updateServices, boolean dryRun) {
        JsonView spec = new JsonView(data.spec());
        return new RotateRequest(
                ByteString.copyFrom(Base64.getDecoder().decode(spec.text("Data"))),
                "",
                true,
                new JsonView(Map.of("Name", spec.text("Templating", "Name"))),
                updateServices,
                null,
                dryRun);
    }

    static RotateRequest toVersion(String id, boolean updateServices) {
        return new RotateRequest(ByteString.EMPTY, id, false, null, updateServices, null, false);
    }

    private static RotateResponse send(StackApi api, DataKind kind, String name, RotateRequest request)
            throws IOException {
        return api.call(RotationRoutes.rotate(kind.word()).at(name).withBody(request));
    }

    /** Makes an existing version the current one. Updates no service. */
    static void restore(StackApi api, DataKind kind, String name, String id) throws IOException {
        try {
            send(api, kind, name, toVersion(id, false));
        } catch (ApiStatusException e) {
            throw new IOException("failed to restore " + kind.word() + " " + name + ": " + e.getMessage(), e);
        }
    }

    /** Repeats the rotation request, this time updating the services that still use another version. */
    static void updateOtherServices(
            StackApi api, DataKind kind, String name, RotateRequest version, Consumer<String> progress)
            throws IOException {
        for (VersionUser service : send(api, kind, name, version).services()) {
            progress.accept("Service " + service.name() + " also uses " + name + ", and gets that version too");
        }
    }

    DataStep plan(StackModel.Data data) throws IOException {
        String kind = data.kind().word();
        JsonView current = api.find(path(data.kind(), data.name()));
        // The daemon also matches the prefix of an ID.
        if (!current.text("Spec", "Name").equals(data.name())) {
            if (data.external()) {
                diagnostics.error(
                        data.origin(),
                        "the external " + kind + " " + data.name() + " does not exist; create it with: skep " + kind
                                + " create " + data.name() + " FILE");
            }
            return new DataStep(data, "", false, false, false, new StackChange(kind, data.name(), Action.CREATE));
        }
        RotateResponse comparison = data.external() ? NOT_COMPARED : compare(data);
        boolean rotate = comparison.changed();
        if (comparison.kept()) {
            diagnostics.note(
                    data.origin(),
                    kind + " " + data.name() + " was rotated, and keeps that value, because its source has not changed"
                            + " since the last deploy; to replace the value, change the source or run: skep " + kind
                            + " rotate " + data.name() + " FILE");
        }
        boolean own = current.text("Spec", "Labels", StackLabels.NAMESPACE).equals(stack);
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
                own && !rotate && comparison.rotated() && !comparison.kept(),
                new StackChange(kind, data.name(), action, fields, List.of()));
    }

    private RotateResponse compare(StackModel.Data data) throws IOException {
        try {
            return rotate(api, data, true);
        } catch (ApiStatusException e) {
            diagnostics.error(data.origin(), "failed to compare the content: " + e.getMessage());
            return NOT_COMPARED;
        }
    }

    private static JsonView labels(JsonView spec) {
        return new JsonView(Map.of("Labels", spec.texts("Labels")));
    }
}
