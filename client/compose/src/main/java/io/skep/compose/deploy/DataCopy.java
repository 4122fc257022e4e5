package io.skep.compose.deploy;

import io.skep.apitypes.stack.DeploymentRequest;
import io.skep.apitypes.stack.DeploymentRoutes;
import io.skep.apitypes.stack.StackDeployment;
import io.skep.http.ApiStatusException;
import io.skep.http.PollLoop;
import java.io.IOException;
import java.util.List;
import java.util.function.Consumer;

/** Has the leader copy a stack's data if that is cheap, before a one-off task runs a new image that may migrate it. */
public final class DataCopy {

    private final StackApi api;
    private final Consumer<String> progress;

    public DataCopy(StackApi api, Consumer<String> progress) {
        this.api = api;
        this.progress = progress;
    }

    /** Says what is copied and what is not. A deployment of that image soon afterwards relies on this copy. */
    public void before(String stack, String image, StackDeployer.Waiting waiting)
            throws IOException, InterruptedException {
        DeploymentRequest request = new DeploymentRequest(
                List.of(),
                List.of(),
                waiting.timeoutSeconds(),
                "",
                "",
                null,
                true,
                false,
                true,
                List.of(),
                true,
                image,
                null,
                false);
        try {
            String id =
                    api.call(DeploymentRoutes.START.at(stack).withBody(request)).id();
            PollLoop.OutageLimit outage = new ServiceWaiter(api, stack, waiting).outageLimit();
            StackDeployment ended = PollLoop.every(ServiceWaiter.POLL_INTERVAL)
                    .until(_ -> outage.attempt(() -> api.call(DeploymentRoutes.INSPECT.at(id)))
                            .filter(StackDeployment::finished));
            ended.notes().forEach(progress);
            if (!ended.isIn(StackDeployment.Phase.SUCCEEDED)) {
                progress.accept("WARNING: the data is not copied: " + ended.status());
            }
        } catch (ApiStatusException e) {
            // With 404, the stack has no data, or has such a copy already.
            if (e.status() != 404) {
                progress.accept("WARNING: the data is not copied: " + e.getMessage());
            }
        }
    }
}
