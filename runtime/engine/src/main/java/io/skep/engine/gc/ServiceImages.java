package io.skep.engine.gc;

import java.io.IOException;
import java.util.List;
import java.util.Map;

/**
 * The swarm's part in deciding which images may be removed.
 *
 * @param needed the images of all services' current and previous specs
 * @param registryAuths the credentials of this node's tasks, by image reference
 */
public record ServiceImages(List<String> needed, Map<String, String> registryAuths) {
    /** For a node outside a swarm. */
    public static final ServiceImages NONE = new ServiceImages(List.of(), Map.of());

    public ServiceImages {
        needed = List.copyOf(needed);
        registryAuths = Map.copyOf(registryAuths);
    }

    /** The swarm's managers cannot tell which images are needed. */
    public static final class UnsupportedQueryException extends IOException {
        public UnsupportedQueryException(Throwable cause) {
            super("the manager runs Docker Engine", cause);
        }
    }

    /** Queries the swarm. */
    @FunctionalInterface
    public interface Source {
        ServiceImages get() throws IOException;
    }

    @Override
    public String toString() {
        return "ServiceImages" + needed;
    }
}
