package io.skep.api.auth;

import io.skep.api.backend.ClusterProvider;
import io.skep.api.http.Call;
import io.skep.api.http.JsonOut;
import io.skep.api.http.Reply;
import io.skep.api.http.Router;
import io.skep.api.json.EnumNames;
import io.skep.control.access.CallerPermissions;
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
        router.add("GET", "/skep/access/self", this::describe);
    }

    private Reply describe(Call call) {
        ClusterState state = clusterProvider.cluster().read();
        Role role = caller == null
                ? Role.ADMIN
                : CallerPermissions.of(CallerPermissions.access(state), caller).highestRole();
        String command = call.query("check");
        String reason = command.isEmpty() ? null : denialReason(state, command);
        return Reply.json(JsonOut.object(out -> {
            out.text("Name", caller == null ? "" : caller.getName());
            out.text("Role", EnumNames.lower(role));
            if (!command.isEmpty()) {
                out.flag("Allowed", reason == null);
                out.text("Reason", reason == null ? "" : reason);
            }
        }));
    }

    private @Nullable String denialReason(ClusterState state, String command) {
        AccessCheck check = new AccessCheck(
                state,
                caller == null ? ApiCaller.getDefaultInstance() : caller,
                List.of(command.strip().split(" +", -1)));
        return caller == null ? null : check.denialReason(CallerPermissions.access(state));
    }
}
