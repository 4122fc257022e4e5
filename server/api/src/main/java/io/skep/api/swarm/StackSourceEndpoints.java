package io.skep.api.swarm;

import com.google.protobuf.ByteString;
import io.skep.api.http.JsonOut;
import io.skep.api.http.Router;
import io.skep.api.json.ServiceJson;
import io.skep.api.source.OperatorFiles;
import io.skep.apitypes.ApiException;
import io.skep.apitypes.None;
import io.skep.apitypes.json.JsonDecoder;
import io.skep.apitypes.stack.DeploymentRoutes;
import io.skep.apitypes.stack.RemovedStack;
import io.skep.apitypes.stack.SourceUpdate;
import io.skep.apitypes.stack.StackFiles;
import io.skep.apitypes.stack.StoredSource;
import io.skep.common.Times;
import io.skep.common.json.JsonView;
import io.skep.common.text.ByteSizes;
import io.skep.control.access.CallerPermissions;
import io.skep.control.deployment.update.RemovedStackFiles;
import io.skep.control.deployment.update.StackHistory;
import io.skep.control.deployment.update.StackSources;
import io.skep.operations.ClusterProvider;
import io.skep.store.ClusterState;
import io.skep.wire.AccessRule.Role;
import io.skep.wire.StackSource;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.List;
import java.util.function.Supplier;

/** Reads and replaces the stored Compose files of stacks. */
public final class StackSourceEndpoints {
    private final ClusterProvider clusterProvider;
    private final Supplier<CallerPermissions> permissions;

    /** Creates the endpoints for a caller, who sees the cluster through the provider. */
    public StackSourceEndpoints(ClusterProvider clusterProvider, Supplier<CallerPermissions> permissions) {
        this.clusterProvider = clusterProvider;
        this.permissions = permissions;
    }

    public void addTo(Router router) {
        router.add(
                DeploymentRoutes.SOURCE,
                call -> show(call.path("name"), call.query().deployment()));
        router.add(
                DeploymentRoutes.REMOVED,
                _ -> RemovedStackFiles.all(clusterProvider.cluster().read()).stream()
                        .map(source -> new RemovedStack(
                                source.getStack(), Times.of(source.getMeta().getUpdatedAt())))
                        .toList());
        router.add(DeploymentRoutes.PUT_SOURCE, call -> {
            StackSource.Request request = toRequest(call.path("name"), call.body());
            clusterProvider.execute(command -> command.getChangeStackUpdateBuilder()
                    .setStack(call.path("name"))
                    .setPutSource(request));
            return None.NONE;
        });
    }

    private StoredSource show(String stack, String deployment) {
        CallerPermissions rights = permissions.get();
        if (rights.roleForStack(stack).getNumber() < Role.OPERATOR_VALUE) {
            throw new ApiException(403, "access denied: only the operators of stack " + stack + " may read its files");
        } else if (!deployment.matches("[0-9]{0,18}")) {
            throw new ApiException(400, "invalid value for deployment: expected a number");
        }
        ClusterState state = clusterProvider.cluster().read();
        StackHistory history = new StackHistory(state, stack);
        long number = deployment.isEmpty() ? StackSources.current(history) : Long.parseLong(deployment);
        StackSource source = deployment.isEmpty()
                ? StackSources.latest(state, stack, history)
                : StackSources.of(state, stack, history, number);
        if (source == null) {
            return new StoredSource(number, null, List.of(), List.of(), List.of());
        }
        return new StoredSource(
                number,
                rights.isAdministrator() ? files(source) : OperatorFiles.shown(files(source)),
                source.getEditsList().stream()
                        .map(StackSourceEndpoints::describe)
                        .toList(),
                StackSources.otherChanges(history, source, number).stream()
                        .map(entry -> StackUpdateEndpoints.describe(state, entry, null, null))
                        .toList(),
                source.getRemoval().getSpecsList().stream()
                        .map(spec -> JsonOut.document(out -> ServiceJson.spec(out, spec)))
                        .toList());
    }

    private static StackFiles files(StackSource source) {
        try {
            return JsonDecoder.read(
                    StackFiles.class, JsonView.read(source.getFiles().toByteArray()));
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private static StoredSource.Edit describe(StackSource.Edit edit) {
        return new StoredSource.Edit(
                edit.getAuthor(),
                Times.of(edit.getAt()),
                edit.getChangesList().stream()
                        .map(change -> new StoredSource.Change(change.getService(), change.getFieldsList()))
                        .toList());
    }

    StackSource.Request toRequest(String stack, SourceUpdate update) {
        if (update.project().contentBytes() > StackFiles.BYTES_MAX) {
            throw new ApiException(
                    400, "the files exceed the limit of " + ByteSizes.format(StackFiles.BYTES_MAX) + "; omit some");
        }
        StackSource.Request.Builder request = StackSource.Request.newBuilder()
                .setFiles(ByteString.copyFrom(JsonOut.of(withHiddenLines(stack, update.project()))))
                .setPartial(update.partial())
                .setFromOrigin(update.fromOrigin());
        if (update.edited()) {
            StackSource.Edit.Builder edit = request.getEditBuilder();
            update.changes()
                    .forEach(change -> edit.addChangesBuilder()
                            .setService(change.service())
                            .addAllFields(change.fields()));
        }
        return request.build();
    }

    private StackFiles withHiddenLines(String stack, StackFiles submitted) {
        if (permissions.get().isAdministrator()) {
            return submitted;
        }
        ClusterState state = clusterProvider.cluster().read();
        StackHistory history = new StackHistory(state, stack);
        StackSource source = StackSources.latest(state, stack, history);
        return source == null ? submitted : OperatorFiles.merged(files(source), submitted);
    }
}
