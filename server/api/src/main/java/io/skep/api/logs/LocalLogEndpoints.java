package io.skep.api.logs;

import io.skep.api.http.Call;
import io.skep.api.http.Reply;
import io.skep.api.http.Router;
import io.skep.apitypes.log.LogCalls;
import io.skep.engine.log.LogFilter;
import io.skep.engine.log.TaskLogs;
import io.skep.engine.record.LogQuery;
import io.skep.engine.record.LogSeries;
import io.skep.engine.record.TaskRuns;
import io.skep.operations.EngineProvider;
import java.io.IOException;
import java.util.Map;

/** Serves this node's task logs to managers, which authorize their clients. */
public final class LocalLogEndpoints {

    private static final String PROTOBUF = "application/x-protobuf";

    private final EngineProvider engine;

    public LocalLogEndpoints(EngineProvider engine) {
        this.engine = engine;
    }

    public void addTo(Router router) {
        router.add(LogCalls.SEARCH, Router.InputMode.WHOLE, call -> search(call.raw()));
        router.add(LogCalls.RUNS, Router.InputMode.WHOLE, call -> runs(call.raw()));
    }

    private Reply search(Call call) throws IOException {
        LogQuery query = LogQuery.parseFrom(call.body());
        if (engine.engineOrNull() == null) {
            return Reply.empty(204);
        }
        TaskLogs logs = engine.containers().taskLogs();
        return new Reply.Streamed(200, PROTOBUF, response -> {
            try (InterruptingResponse out = new InterruptingResponse(response)) {
                logs.search(query, out);
            }
        });
    }

    /** Lists the tasks of one slot of a service. They omit their series, which the caller knows. */
    private Reply runs(Call call) throws IOException {
        LogSeries wanted = LogSeries.parseFrom(call.body());
        TaskRuns.Builder runs = TaskRuns.newBuilder();
        if (engine.engineOrNull() != null) {
            engine
                    .containers()
                    .taskLogs()
                    .runs(new LogFilter(
                            LogQuery.newBuilder().addNames(wanted.getName()).build()))
                    .stream()
                    .filter(run -> run.getSeries().getServiceId().equals(wanted.getServiceId()))
                    .forEach(run -> runs.addRuns(run.toBuilder().clearSeries()));
        }
        return new Reply.Buffered(200, PROTOBUF, runs.build().toByteString(), Map.of());
    }
}
