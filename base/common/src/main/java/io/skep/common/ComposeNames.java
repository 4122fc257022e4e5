package io.skep.common;

import io.skep.common.label.SkepLabel;
import java.util.Collection;
import java.util.List;

/** The names that Docker Compose gives to containers, such as {@code shop-web-1}. */
public final class ComposeNames {
    private static final String STACK_LABEL = "com.docker.stack.namespace";

    private ComposeNames() {}

    /**
     * Returns the name of a replica: the service's {@code container_name}, or else {@link #numbered}.
     *
     * @param spec the service's, as the API returns it
     */
    public static String container(JsonView spec, long slot) {
        String given = spec.text("Labels", SkepLabel.CONTAINER_NAME.key());
        boolean several = spec.number("Mode", "Replicated", "Replicas") > 1;
        return given.isEmpty() || several ? numbered(spec, slot) : given;
    }

    /** Returns the name before a replica's log lines: its {@code container_name}, or else such as {@code web-1}. */
    public static String logPrefix(JsonView spec, long slot) {
        String name = container(spec, slot);
        String project = spec.text("Labels", STACK_LABEL) + "-";
        return name.equals(numbered(spec, slot)) && name.startsWith(project) ? name.substring(project.length()) : name;
    }

    /** Returns {@code STACK-SERVICE-NUMBER}. */
    public static String numbered(JsonView spec, long slot) {
        return prefix(spec) + number(slot);
    }

    /** Returns {@code STACK-SERVICE-}, with which the names of a service's containers start. */
    public static String prefix(JsonView spec) {
        return prefix(spec.text("Labels", STACK_LABEL), spec.text("Name"));
    }

    private static String prefix(String stack, String service) {
        return (service.startsWith(stack + "_") ? stack + "-" + service.substring(stack.length() + 1) : service) + "-";
    }

    /** Returns a replica's number. The tasks of a global service, and the first of a job, have the slot 0. */
    public static long number(long slot) {
        return Math.max(slot, 1);
    }

    /**
     * Derives a task's numbered name from what every node announces of it, whatever its version. A stack's service is
     * named {@code STACK_SERVICE}, and has the alias {@code SERVICE}.
     *
     * @param task {@code STACK_SERVICE.SLOT.ID}, or with a node's ID in place of the slot
     * @return nothing for a service outside a stack, and several names if several aliases fit
     */
    public static List<String> inDns(String task, String service, Collection<String> aliases) {
        int end = task.lastIndexOf('.');
        if (!task.startsWith(service + ".") || end <= service.length()) {
            return List.of();
        }
        String place = task.substring(service.length() + 1, end);
        String number = !place.equals("0") && place.chars().allMatch(Character::isDigit) ? place : "1";
        return aliases.stream()
                .filter(alias -> service.endsWith("_" + alias))
                .map(alias -> prefix(service.substring(0, service.length() - alias.length() - 1), service) + number)
                .toList();
    }
}
