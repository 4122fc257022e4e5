package io.skep.api.engine;

import io.skep.api.backend.EngineProvider;
import io.skep.api.http.ApiException;
import io.skep.api.http.Call;
import io.skep.api.http.JsonOut;
import io.skep.api.http.Reply;
import io.skep.api.http.Router;
import io.skep.api.json.ContainerJson;
import io.skep.api.json.ManifestDescriptorJson;
import io.skep.engine.Engine;
import io.skep.engine.container.VolumeUsers;
import io.skep.engine.record.ContainerRecord;
import java.time.Instant;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/** Lists the containers of this node for {@code docker ps}. */
public final class ContainerList {
    public static final String ROUTE = "/containers/json";

    private final EngineProvider engineProvider;

    public ContainerList(EngineProvider engineProvider) {
        this.engineProvider = engineProvider;
    }

    public void addTo(Router router) {
        router.add("GET", ROUTE, this::list);
    }

    public Reply list(Call call) {
        Engine engine = engineProvider.engine();
        ContainerFilters filters = ContainerFilters.of(call);
        long limit = limit(call);
        boolean all = includesStopped(call, filters);
        boolean sizes = call.flag("size");
        Instant now = Instant.now();
        List<ContainerRecord> placeholders = StackPlaceholders.matching(engine, filters);
        if (!placeholders.isEmpty()) {
            return Reply.json(JsonOut.array(
                    placeholders, (out, record) -> ContainerJson.summary(out, record, null, now, call.version())));
        }
        Map<String, Boolean> current = new HashMap<>();
        ManifestDescriptorJson manifests = new ManifestDescriptorJson(engine, call.version());
        return Reply.json(JsonOut.array(
                filters.apply(engine).stream()
                        .filter(container -> all || isUp(container.record()))
                        .limit(limit > 0 ? limit : Long.MAX_VALUE)
                        .toList(),
                (out, container) -> {
                    ContainerRecord record = withCurrentImageName(engine, container.record(), current);

                    ContainerJson.summary(out, record, sizes ? container.size() : null, now, call.version());
                    manifests.write(out, record);
                }));
    }

    /** Returns the number of most recent containers to list; 0 or less means all. */
    public static long limit(Call call) {
        return number(call, "limit", 0);
    }

    public static boolean includesStopped(Call call, ContainerFilters filters) {
        return call.flag("all") || limit(call) > 0 || filters.includesStopped();
    }

    public static boolean isUp(ContainerRecord record) {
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

    /** Like Docker, shows the image's ID once its tag has moved. Scripts find outdated containers by that. */
    private static ContainerRecord withCurrentImageName(
            Engine engine, ContainerRecord record, Map<String, Boolean> current) {
        String name = record.getConfig().getImage();
        if (VolumeUsers.isTask(record)
                || record.getImageId().isEmpty()
                || current.computeIfAbsent(
                        name + " " + record.getImageId(),
                        _ -> engine.images().queries().resolvesTo(name, record.getImageId()))) {
            return record;
        }
        return record.toBuilder()
                .setConfig(record.getConfig().toBuilder().setImage(record.getImageId()))
                .build();
    }
}
