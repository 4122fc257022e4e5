package io.skep.api.auth;

import io.skep.api.http.Router;
import io.skep.api.json.EnumNames;
import io.skep.apitypes.access.AccessRoutes;
import io.skep.apitypes.access.OwnAccess;
import io.skep.control.access.CallerPermissions;
import io.skep.operations.ClusterProvider;
import io.skep.store.ClusterState;
import io.skep.wire.AccessRule.Role;
import io.skep.wire.ApiCaller;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** {@code /skep/access/self}: the caller's own role, and whether they may run a command. A Skep extension. */
public final class OwnAccessEndpoints {
    private final ClusterProvider clusterProvider;
    private final @Nullable ApiCaller caller;

    /**
     * Creates the endpoint for one caller.
     *
     * @param clusterProvider the unfiltered cluster
     * @param caller null on the Unix socket, whose callers are administrators
     */
    public OwnAccessEndpoints(ClusterProvider clusterProvider, @Nullable ApiCaller caller) {
        this.clusterProvider = clusterProvider;
        this.caller = caller;
    }

    public void addTo(Router router) {
        router.add(AccessRoutes.SELF, call -> describe(call.query().check()));
    }

    private OwnAccess describe(String command) {
        ClusterState state = clusterProvider.cluster().read();
        Role role = caller == null
                ? Role.ADMIN
                : CallerPermissions.of(CallerPermissions.access(state), caller).highestRole();
        String name = caller == null ? "" : caller.getName();
        if (command.isEmpty()) {
            return new OwnAccess(name, EnumNames.lower(role), null, null);
        }
        String reason = denialReason(state, command);
        return new OwnAccess(name, EnumNames.lower(role), reason == null, reason == null ? "" : reason);
    }

    private @Nullable String denialReason(ClusterState state, String command) {
        AccessCheck check = new AccessCheck(
                state,
                caller == null ? ApiCaller.getDefaultInstance() : caller,
                List.of(command.strip().split(" +", -1)));
        return caller == null ? null : check.denialReason(CallerPermissions.access(state));
    }
}
