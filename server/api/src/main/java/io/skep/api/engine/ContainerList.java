package io.skep.api.engine;

import io.skep.api.http.Call;
import io.skep.api.http.JsonOut;
import io.skep.api.http.Reply;
import io.skep.api.http.Router;
import io.skep.api.json.ContainerJson;
import io.skep.api.json.ManifestDescriptorJson;
import io.skep.apitypes.ApiException;
import io.skep.engine.Engine;
import io.skep.engine.container.Container;
import io.skep.engine.container.VolumeUsers;
import io.skep.engine.record.ContainerRecord;
import io.skep.operations.EngineProvider;
import java.time.Instant;
import java.util.HashMap;
import java.util.Map;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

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
        Map<String, Boolean> current = new HashMap<>();
        ManifestDescriptorJson manifests = new ManifestDescriptorJson(engine, call.version());
        Stream<Listed> containers = filters.apply(engine).stream()
                .map(container -> new Listed(container.record(), container))
                .filter(listed -> all || isUp(listed.record()));
        Stream<Listed> placeholders =
                StackPlaceholders.matching(engine, filters).stream().map(record -> new Listed(record, null));
        return Reply.json(JsonOut.array(
                Stream.concat(containers, placeholders)
                        .limit(limit > 0 ? limit : Long.MAX_VALUE)
                        .toList(),
                (out, listed) -> {
                    Container container = listed.container();
                    if (container == null) {
                        ContainerJson.summary(out, listed.record(), null, now, call.version());
                        return;
                    }
                    ContainerRecord record = withCurrentImageName(engine, listed.record(), current);
                    ContainerJson.summary(out, record, sizes ? container.size() : null, now, call.version());
                    manifests.write(out, record);
                }));
    }

    /** An entry of the list. A placeholder has no container. */
    private record Listed(ContainerRecord record, @Nullable Container container) {}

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
