package io.skep.api.engine;

import io.skep.api.backend.HostPlatform;
import io.skep.api.http.Call;
import io.skep.api.http.JsonOut;
import io.skep.api.http.Reply;
import io.skep.api.http.ResponseStream;
import io.skep.api.http.Router;
import io.skep.api.json.RecordJson;
import io.skep.apitypes.ApiException;
import io.skep.common.EngineException;
import io.skep.engine.container.Container;
import io.skep.engine.record.ContainerStats;
import io.skep.operations.EngineProvider;
import java.io.IOException;
import java.time.Duration;

/** The endpoints of {@code docker stats} and {@code docker top}. */
public final class StatsEndpoints {
    private static final Duration PERIOD = Duration.ofSeconds(1);

    private final EngineProvider engineProvider;

    public StatsEndpoints(EngineProvider engineProvider) {
        this.engineProvider = engineProvider;
    }

    public void addTo(Router router) {
        router.add("GET", "/containers/{id}/stats", this::stats);
        router.add("GET", "/containers/{id}/top", this::top);
    }

    private Container container(Call call) {
        return engineProvider.containers().require(call.path("id"));
    }

    private Reply stats(Call call) throws InterruptedException {
        Container container = container(call);
        boolean streams = !call.query().containsKey("stream") || call.flag("stream");
        boolean once = call.flag("one-shot") && !call.version().before(1, 41);
        if (streams && once) {
            throw new ApiException(400, "cannot have stream=true and one-shot=true");
        }
        ContainerStats first = container.statistics(null);
        if (once) {
            return Reply.json(json(first, call));
        }
        if (!streams) {
            // CPU usage needs two samples.
            Thread.sleep(PERIOD);
            return Reply.json(json(container.statistics(first), call));
        }
        return new Reply.Streamed(200, "application/json", out -> {
            Thread self = Thread.currentThread();
            out.onEnd(self::interrupt);
            ContainerStats before = first;
            write(out, json(before, call));
            while (exists(container)) {
                Thread.sleep(PERIOD);
                before = container.statistics(before);
                write(out, json(before, call));
            }
        });
    }

    private static byte[] json(ContainerStats stats, Call call) {
        return JsonOut.object(out -> {
            out.fields(RecordJson.fields(stats));
            if (!call.version().before(1, 52)) {
                out.text("os_type", HostPlatform.osType());
            }
        });
    }

    private static void write(ResponseStream out, byte[] object) throws IOException, InterruptedException {
        byte[] line = new byte[object.length + 1];
        System.arraycopy(object, 0, line, 0, object.length);
        line[object.length] = '\n';
        out.write(line);
    }

    private boolean exists(Container container) {
        try {
            return engineProvider.containers().require(container.id()) == container;
        } catch (EngineException e) {
            return false;
        }
    }

    private Reply top(Call call) throws InterruptedException {
        return Reply.json(RecordJson.object(container(call).processes(call.query("ps_args"))));
    }
}
