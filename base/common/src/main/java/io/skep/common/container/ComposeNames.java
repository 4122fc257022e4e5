package io.skep.common.container;

import io.skep.common.json.JsonView;
import io.skep.common.label.SkepLabel;
import io.skep.common.label.StackLabels;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;

/** The names that Docker Compose gives to containers, such as {@code shop-web-1}. */
public final class ComposeNames {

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
        String project = spec.text("Labels", StackLabels.NAMESPACE) + "-";
        return name.equals(numbered(spec, slot)) && name.startsWith(project) ? name.substring(project.length()) : name;
    }

    /** Returns {@code STACK-SERVICE-NUMBER}. */
    public static String numbered(JsonView spec, long slot) {
        return prefix(spec) + number(slot);
    }

    /** Returns {@code STACK-SERVICE-}, with which the names of a service's containers start. */
    public static String prefix(JsonView spec) {
        return prefix(spec.text("Labels", StackLabels.NAMESPACE), spec.text("Name"));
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
     * @return nothing for a service outside a stack; for each alias that fits, the name with hyphens, and with the
     *     underscores of Compose 1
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
                .flatMap(alias -> Stream.of(
                        prefix(service.substring(0, service.length() - alias.length() - 1), service), service + "_"))
                .map(prefix -> prefix + number)
                .toList();
    }

    /**
     * Returns the names that a task's container would have under Compose.
     *
     * @param labels of its service or its container
     */
    public static List<String> ofTask(String task, Map<String, String> labels) {
        String service = task.split("\\.", 2)[0];
        String stack = labels.getOrDefault(StackLabels.NAMESPACE, "") + "_";
        List<String> key = service.startsWith(stack) ? List.of(service.substring(stack.length())) : List.of();
        return Stream.concat(
                        Stream.ofNullable(labels.get(SkepLabel.CONTAINER_NAME.key())),
                        inDns(task, service, key).stream())
                .toList();
    }
}
