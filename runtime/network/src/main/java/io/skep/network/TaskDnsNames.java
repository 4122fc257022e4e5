package io.skep.network;

import io.skep.common.container.ComposeNames;
import java.util.Map;
import java.util.Set;

/**
 * The DNS names that a task has from its service.
 *
 * @param aliases the service's current aliases, by network id
 * @param virtualIp whether the names resolve to a virtual IP rather than to the tasks
 * @param bindable whether the only replica resolves the names to its own address, so that it can bind to them
 * @param ports its published and proxied ports, which then have to lead to that address
 */
public record TaskDnsNames(
        String service, Map<String, Set<String>> aliases, boolean virtualIp, boolean bindable, Set<Integer> ports) {
    public TaskDnsNames {
        aliases = Map.copyOf(aliases);
        ports = Set.copyOf(ports);
    }

    /** Whether a name is the service's name or one of its aliases on a network. */
    boolean isServiceName(String networkId, String name) {
        return aliases.containsKey(networkId) && (service.equalsIgnoreCase(name) || isAlias(networkId, name));
    }

    boolean isComposeName(String networkId, String taskName, String name) {
        return ComposeNames.inDns(taskName, service, aliases.getOrDefault(networkId, Set.of())).stream()
                .anyMatch(name::equalsIgnoreCase);
    }

    boolean isAlias(String networkId, String name) {
        return aliases.getOrDefault(networkId, Set.of()).stream().anyMatch(name::equalsIgnoreCase);
    }
}
