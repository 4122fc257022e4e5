package io.skep.control.data.mount;

import io.skep.wire.Service;
import java.util.Collections;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;

/** Indexes service IDs by the names of the volumes that the services mount. */
public final class MountIndex {
    /** Names with a slot number are not indexed. */
    private final Map<String, Set<String>> servicesByName = new HashMap<>();

    private final Set<String> servicesWithSlotNames = new TreeSet<>();

    public void add(Service service) {
        if (NamedMount.of(service, 1).stream().anyMatch(NamedMount::perSlot)) {
            servicesWithSlotNames.add(service.getId());
        }
        for (String name : fixedNames(service)) {
            servicesByName.computeIfAbsent(name, _ -> new TreeSet<>()).add(service.getId());
        }
    }

    /** Removes a service, and returns the other services that mount one of its fixed names. */
    public Set<String> remove(Service service) {
        servicesWithSlotNames.remove(service.getId());
        Set<String> others = new LinkedHashSet<>();
        for (String name : fixedNames(service)) {
            Set<String> services = servicesByName.getOrDefault(name, new TreeSet<>());
            services.remove(service.getId());
            others.addAll(services);
            if (services.isEmpty()) {
                servicesByName.remove(name);
            }
        }
        return others;
    }

    public Set<String> servicesWithFixedName(String name) {
        return Collections.unmodifiableSet(servicesByName.getOrDefault(name, Set.of()));
    }

    public Set<String> servicesWithSlotNames() {
        return Collections.unmodifiableSet(servicesWithSlotNames);
    }

    /**
     * Returns the services that may use a volume. That includes every service with slot numbers in its names: a slot
     * that was scaled away may still have a task.
     */
    public Set<String> users(Service service, NamedMount mount) {
        Set<String> users = new TreeSet<>(servicesByName.getOrDefault(mount.name(), Set.of()));
        users.add(service.getId());
        users.addAll(servicesWithSlotNames);
        return users;
    }

    private static List<String> fixedNames(Service service) {
        return NamedMount.of(service, 1).stream()
                .filter(mount -> !mount.perSlot())
                .map(NamedMount::name)
                .toList();
    }
}
