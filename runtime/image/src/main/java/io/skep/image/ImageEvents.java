package io.skep.image;

import io.skep.common.EngineEvent;
import io.skep.image.ImageStore.ResolvedImage;
import java.time.InstantSource;
import java.util.HashMap;
import java.util.Map;
import java.util.function.Consumer;

/** Publishes the engine events of type {@code image}. */
final class ImageEvents {
    private final InstantSource clock;
    private final Consumer<EngineEvent> events;

    ImageEvents(InstantSource clock, Consumer<EngineEvent> events) {
        this.clock = clock;
        this.events = events;
    }

    void emit(String action, String id, String name, Map<String, String> labels) {
        Map<String, String> attributes = new HashMap<>(labels);
        attributes.put("name", name);
        events.accept(new EngineEvent("image", action, id, attributes, clock.instant()));
    }

    void emit(String action, ResolvedImage image, String name) {
        emit(action, image.id(), name, image.variant().labels());
    }

    void emitPrune(long reclaimedBytes) {
        events.accept(new EngineEvent(
                "image", "prune", "", Map.of("reclaimed", Long.toString(reclaimedBytes)), clock.instant()));
    }
}
