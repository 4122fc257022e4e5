package io.skep.network;

import java.util.Map;
import java.util.Set;

/**
 * The DNS names that a task has from its service.
 *
 * @param aliases the service's current aliases, by network id
 * @param virtualIp whether the names resolve to a virtual IP rather than to the tasks
 */
public record TaskDnsNames(String service, Map<String, Set<String>> aliases, boolean virtualIp) {
    public TaskDnsNames {
        aliases = Map.copyOf(aliases);
    }

    /** Whether a name is the service's name or one of its aliases on a network. */
    boolean isServiceName(String networkId, String name) {
        return aliases.containsKey(networkId) && (service.equalsIgnoreCase(name) || isAlias(networkId, name));
    }

    boolean isAlias(String networkId, String name) {
        return aliases.getOrDefault(networkId, Set.of()).stream().anyMatch(name::equalsIgnoreCase);
    }
}
