package io.skep.api.swarm;

import io.skep.api.backend.ClusterProvider;
import io.skep.api.http.ApiException;
import io.skep.api.http.JsonOut;
import io.skep.api.http.Reply;
import io.skep.api.http.Router;
import io.skep.control.model.Lookups;
import java.util.Base64;
import java.util.List;

/**
 * {@code /skep/owner-files}: the files for {@code skep cluster connect}. Only the daemon's own Unix socket serves it,
 * because a user who has read the CA's key cannot be revoked.
 */
public final class OwnerFilesEndpoints {
    private static final String PATH = "/skep/owner-files";

    private final ClusterProvider clusterProvider;

    public OwnerFilesEndpoints(ClusterProvider clusterProvider) {
        this.clusterProvider = clusterProvider;
    }

    public void addTo(Router router) {
        router.add("GET", PATH, _ -> read());
        router.add("POST", PATH, call -> {
            clusterProvider.execute(command -> command.setSetOwnerFiles(call.body()));
            return Reply.json(JsonOut.object(_ -> {}));
        });
    }

    /** Adds the routes for all other callers. */
    public static void addUnavailableTo(Router router) {
        for (String method : List.of("GET", "POST")) {
            router.add(method, PATH, _ -> {
                throw new ApiException(
                        404, "only a manager's Unix socket serves the owner's files; use skep cluster connect");
            });
        }
    }

    private Reply read() {
        byte[] files = Lookups.requireCluster(clusterProvider.cluster().read())
                .getOwnerFiles()
                .toByteArray();
        return Reply.json(
                JsonOut.object(out -> out.text("Data", Base64.getEncoder().encodeToString(files))));
    }
}
