package io.skep.apitypes.stack;

import io.skep.common.json.JsonView;
import java.util.List;

/**
 * The requests of a deployment, which run in the order of these fields. It has up to 5,000 objects.
 *
 * @param removeServices the names of services to remove
 * @param networks the bodies of create requests
 * @param secrets the bodies of create requests
 * @param configs the bodies of create requests
 * @param services the services to create or update
 * @param paths host paths to look for on the nodes
 */
public record StackCheckRequest(
        List<String> removeServices,
        List<JsonView> networks,
        List<JsonView> secrets,
        List<JsonView> configs,
        List<Service> services,
        List<String> paths) {
    /**
     * A service to create or update.
     *
     * @param id for an update, the service's ID
     * @param spec Docker's service spec; a secret or config without an ID is found by name
     * @param registryAuth credentials as in {@code X-Registry-Auth}; if empty, the service keeps its own
     */
    public record Service(String id, JsonView spec, String registryAuth) {
        /** Omits the secrets. */
        @Override
        public String toString() {
            return "Service";
        }
    }
}
