package io.skep.common;

import java.time.Instant;
import java.util.Collections;
import java.util.Map;
import java.util.TreeMap;

/**
 * An event of a container, image, volume or network of the local engine.
 *
 * @param type container, image, volume or network
 * @param action such as start
 * @param id of the object
 * @param attributes further details, by name
 */
public record EngineEvent(String type, String action, String id, Map<String, String> attributes, Instant time) {
    public EngineEvent {
        attributes = Collections.unmodifiableMap(new TreeMap<>(attributes));
    }
}
