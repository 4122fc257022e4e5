package io.skep.api;

import io.skep.engine.Engine;
import io.skep.engine.record.ContainerRecord;
import java.time.Instant;

/** Lists the containers of this node for {@code docker ps}. */
final class ContainerList {
    static final String ROUTE = "/containers/json";

    private final EngineGate gate;

    ContainerList(EngineGate gate) {
        this.gate = gate;
    }

    void addTo(Router router) {
        router.add("GET", ROUTE, this::answer);
    }

    Reply answer(Call call) {
        Engine engine = gate.engine();
        ContainerFilters filters = ContainerFilters.of(call);
        long limit = limit(call);
        boolean all = showsStopped(call, filters);
        boolean sizes = call.flag("size");
        Instant now = Instant.now();
        ImageManifests manifests = new ImageManifests(engine, call.version());
        return Reply.json(JsonOut.array(
                filters.apply(engine).stream()
                        .filter(container -> all || isUp(container.record()))
                        .limit(limit > 0 ? limit : Long.MAX_VALUE)
                        .toList(),
                (out, container) -> {
                    ContainerRecord record = container.record();
                    ContainerJson.summary(out, record, sizes ? container.size() : null, now, call.version());
                    manifests.write(out, record);
                }));
    }

    /** Returns how many of the newest are asked for; 0 or less for all. */
    static long limit(Call call) {
        return number(call, "limit", 0);
    }

    static boolean showsStopped(Call call, ContainerFilters filters) {
        return call.flag("all") || limit(call) > 0 || filters.wantStopped();
    }

    static boolean isUp(ContainerRecord record) {
        return switch (record.getState().getStatus()) {
            case RUNNING, PAUSED, RESTARTING -> true;
            default -> false;
        };
    }

    static long number(Call call, String name, long normal) {
        String text = call.query(name);
        if (text.isEmpty()) {
            return normal;
        }
        try {
            return Long.parseLong(text);
        } catch (NumberFormatException e) {
            throw new ApiException(400, "invalid value for " + name + ": \"" + text + "\": expected an integer");
        }
    }
}
