package io.skep.api.swarm;

import io.skep.api.http.Router;
import io.skep.apitypes.ApiException;
import io.skep.apitypes.ApiRoute;
import io.skep.apitypes.None;
import io.skep.apitypes.owner.OwnerFileRoutes;
import io.skep.apitypes.owner.StoredOwnerFiles;
import io.skep.control.model.Lookups;
import io.skep.operations.ClusterProvider;
import java.util.List;

/**
 * {@code /skep/owner-files}: the files for {@code skep cluster connect}. Only the daemon's own Unix socket serves it,
 * because a user who has read the CA's key cannot be revoked.
 */
public final class OwnerFilesEndpoints {

    private final ClusterProvider clusterProvider;

    public OwnerFilesEndpoints(ClusterProvider clusterProvider) {
        this.clusterProvider = clusterProvider;
    }

    public void addTo(Router router) {
        router.add(OwnerFileRoutes.READ, _ -> read());
        router.add(OwnerFileRoutes.STORE, call -> {
            clusterProvider.execute(
                    command -> command.setSetOwnerFiles(call.raw().body()));
            return None.NONE;
        });
    }

    /** Adds the routes for all other callers. */
    public static void addUnavailableTo(Router router) {
        for (ApiRoute<None, None, ?> route : List.of(OwnerFileRoutes.READ, OwnerFileRoutes.STORE)) {
            router.add(route, _ -> {
                throw new ApiException(
                        404, "only a manager's Unix socket serves the owner's files; use skep cluster connect");
            });
        }
    }

    private StoredOwnerFiles read() {
        return new StoredOwnerFiles(
                Lookups.requireCluster(clusterProvider.cluster().read()).getOwnerFiles());
    }
}
