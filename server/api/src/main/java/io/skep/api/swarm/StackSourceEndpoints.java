package io.skep.api.swarm;

import com.google.protobuf.ByteString;
import io.skep.api.backend.ClusterProvider;
import io.skep.api.http.ApiException;
import io.skep.api.http.JsonOut;
import io.skep.api.http.Router;
import io.skep.apitypes.None;
import io.skep.apitypes.json.JsonDecoder;
import io.skep.apitypes.stack.DeploymentRoutes;
import io.skep.apitypes.stack.SourceUpdate;
import io.skep.apitypes.stack.StackFiles;
import io.skep.apitypes.stack.StoredSource;
import io.skep.common.ByteSizes;
import io.skep.common.JsonView;
import io.skep.common.Times;
import io.skep.control.update.StackHistory;
import io.skep.control.update.StackSources;
import io.skep.store.ClusterState;
import io.skep.wire.StackSource;
import java.io.IOException;
import java.util.List;
import java.util.function.Predicate;

/** Reads and replaces the stored Compose files of stacks. */
public final class StackSourceEndpoints {
    private final ClusterProvider clusterProvider;
    private final Predicate<String> operatesStack;

    /** Creates the endpoints for a caller, who administers or operates the stacks that the predicate matches. */
    public StackSourceEndpoints(ClusterProvider clusterProvider, Predicate<String> operatesStack) {
        this.clusterProvider = clusterProvider;
        this.operatesStack = operatesStack;
    }

    public void addTo(Router router) {
        router.add(
                DeploymentRoutes.SOURCE,
                call -> show(call.path("name"), call.query().deployment()));
        router.add(DeploymentRoutes.PUT_SOURCE, call -> {
            clusterProvider.execute(command -> command.getChangeStackUpdateBuilder()
                    .setStack(call.path("name"))
                    .setPutSource(toRequest(call.body())));
            return None.NONE;
        });
    }

    private StoredSource show(String stack, String deployment) throws IOException {
        if (!operatesStack.test(stack)) {
            throw new ApiException(403, "access denied: only the operators of stack " + stack + " may read its files");
        } else if (!deployment.matches("[0-9]{0,18}")) {
            throw new ApiException(400, "invalid value for deployment: expected a number");
        }
        ClusterState state = clusterProvider.cluster().read();
        StackHistory history = new StackHistory(state, stack);
        long number = deployment.isEmpty() ? StackSources.current(history) : Long.parseLong(deployment);
        StackSource source = StackSources.of(state, stack, history, number);
        if (source == null) {
            return new StoredSource(number, null, List.of(), List.of());
        }
        return new StoredSource(
                number,
                JsonDecoder.read(
                        StackFiles.class, JsonView.read(source.getFiles().toByteArray())),
                source.getEditsList().stream()
                        .map(StackSourceEndpoints::describe)
                        .toList(),
                StackSources.otherChanges(history, source, number).stream()
                        .map(entry -> StackUpdateEndpoints.describe(state, entry, null, null))
                        .toList());
    }

    private static StoredSource.Edit describe(StackSource.Edit edit) {
        return new StoredSource.Edit(
                edit.getAuthor(),
                Times.of(edit.getAt()),
                edit.getChangesList().stream()
                        .map(change -> new StoredSource.Change(change.getService(), change.getFieldsList()))
                        .toList());
    }

    static StackSource.Request toRequest(SourceUpdate update) {
        if (update.project().contentBytes() > StackFiles.BYTES_MAX) {
            throw new ApiException(
                    400, "the files exceed the limit of " + ByteSizes.format(StackFiles.BYTES_MAX) + "; omit some");
        }
        StackSource.Request.Builder request = StackSource.Request.newBuilder()
                .setFiles(ByteString.copyFrom(JsonOut.of(update.project())))
                .setPartial(update.partial());
        if (update.edited()) {
            StackSource.Edit.Builder edit = request.getEditBuilder();
            update.changes()
                    .forEach(change -> edit.addChangesBuilder()
                            .setService(change.service())
                            .addAllFields(change.fields()));
        }
        return request.build();
    }
}
