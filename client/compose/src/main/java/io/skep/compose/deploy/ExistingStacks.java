package io.skep.compose.deploy;

import io.skep.apitypes.stack.StoredSource;
import io.skep.apitypes.volume.StackDataRoutes;
import io.skep.apitypes.volume.UsedData;
import io.skep.apitypes.volume.VolumeRoutes;
import io.skep.compose.file.ProjectIdentity;
import io.skep.http.ApiStatusException;
import io.skep.http.EngineConnection;
import java.io.IOException;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Looks up stacks in a cluster. It connects only when it is asked. */
public record ExistingStacks(EngineConnection.Dialer dialer) implements ProjectIdentity.Stacks {
    @Override
    public @Nullable List<String> filesOf(String stack) throws IOException {
        try (StackApi api = new StackApi(dialer)) {
            if (api.list("services", stack).isEmpty() && !hasData(api, stack)) {
                return null;
            }
            StoredSource stored = api.source(stack);
            return stored == null || stored.project() == null
                    ? List.of()
                    : stored.project().composeFiles();
        }
    }

    /** Returns a lookup for a command that also works without a cluster. */
    public ProjectIdentity.Stacks ifReachable() {
        return stack -> {
            try {
                return filesOf(stack);
            } catch (IOException _) {
                return null;
            }
        };
    }

    private static boolean hasData(StackApi api, String stack) throws IOException {
        try {
            return !api.call(StackDataRoutes.LIST.at().withQuery(new UsedData.Query(stack)))
                            .mounts()
                            .isEmpty()
                    || api.call(VolumeRoutes.LIST.at()).volumes().stream()
                            .anyMatch(volume -> stack.equals(volume.stack()));
        } catch (ApiStatusException e) {
            if (StackApi.isUnsupported(e)) {
                return false;
            }
            throw e;
        }
    }
}
