package io.skep.api.engine;

import io.skep.api.http.Router;
import io.skep.api.http.TypedCall;
import io.skep.api.json.RecordJson;
import io.skep.apitypes.ApiException;
import io.skep.apitypes.None;
import io.skep.apitypes.cluster.ImportRoutes;
import io.skep.common.Times;
import io.skep.engine.record.ContainerRecord;
import io.skep.engine.record.ContainerStatus;
import io.skep.engine.record.CreateContainer;
import io.skep.engine.record.CreateNetwork;
import io.skep.operations.EngineProvider;
import java.time.DateTimeException;
import java.time.Instant;

/** Creates networks and containers with the IDs that they had under Docker. */
public final class ImportEndpoints {
    private final EngineProvider engine;

    public ImportEndpoints(EngineProvider engine) {
        this.engine = engine;
    }

    public void addTo(Router router) {
        router.add(ImportRoutes.NETWORK, Router.InputMode.WHOLE, call -> {
            engine.engine()
                    .networks()
                    .createAs(id(call), RecordJson.read(call.raw(), CreateNetwork.getDefaultInstance()));
            return call.reply(None.NONE);
        });
        router.add(ImportRoutes.CONTAINER, Router.InputMode.WHOLE, call -> {
            engine.containers()
                    .createAs(
                            former(id(call), call.strictQuery()),
                            RecordJson.read(call.raw(), CreateContainer.getDefaultInstance()));
            return call.reply(None.NONE);
        });
    }

    private static String id(TypedCall<?, ?, ?> call) {
        if (!call.path("id").matches("[0-9a-f]{64}")) {
            throw new ApiException(400, "invalid ID: expected 64 hexadecimal digits");
        }
        return call.path("id");
    }

    private static ContainerRecord former(String id, ImportRoutes.FormerContainer query) {
        ContainerRecord.Builder former = ContainerRecord.newBuilder().setId(id).setName(query.name());
        former.getConfigBuilder().setImage(query.image());
        try {
            former.setCreated(Times.of(Instant.parse(query.created())));
            if (!query.finished().isEmpty()) {
                // Docker does not tell whether a user has stopped it, but no policy has restarted it.
                former.getStateBuilder()
                        .setStatus(ContainerStatus.EXITED)
                        .setStoppedByUser(true)
                        .setStartedAt(Times.of(Instant.parse(query.started())))
                        .setFinishedAt(Times.of(Instant.parse(query.finished())))
                        .setExitCode(Integer.parseInt(query.exitCode()));
            }
        } catch (DateTimeException | NumberFormatException e) {
            throw new ApiException(400, "invalid time or exit code: " + e.getMessage());
        }
        return former.build();
    }
}
