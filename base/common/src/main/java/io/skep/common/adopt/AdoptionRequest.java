package io.skep.common.adopt;

import io.skep.common.json.JsonView;
import java.io.IOException;
import java.util.List;
import java.util.Map;

/**
 * The input of the steps that adopt a Compose host.
 *
 * @param containers the IDs of all containers that the plan was made for
 */
public record AdoptionRequest(List<String> containers) {
    /** Without it, a client or a host of 0.6.0 means that the projects become stacks. */
    public static final String KEEPS_COMPOSE = "KeepsCompose";

    public AdoptionRequest {
        containers = List.copyOf(containers);
    }

    public static AdoptionRequest read(JsonView json) throws IOException {
        if (json.has(KEEPS_COMPOSE) && !json.flag(KEEPS_COMPOSE)) {
            throw new IOException("this package cannot turn projects into stacks while it adopts their host;"
                    + " add --keep-compose, and then convert each with skep cluster adopt --project NAME");
        }
        return new AdoptionRequest(json.strings("Containers"));
    }

    public Map<String, Object> json() {
        return Map.of("Containers", containers, KEEPS_COMPOSE, true);
    }
}
