package io.skep.control.service.dependency;

import io.skep.apitypes.finding.TaskWait;
import io.skep.apitypes.finding.WaitingReason;
import io.skep.common.label.SkepLabel;
import io.skep.control.model.CommandException;
import io.skep.control.model.InvalidLabel;
import io.skep.control.model.NetworkModes;
import io.skep.wire.Service;
import io.skep.wire.ServiceSpec;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.regex.Pattern;

/**
 * One entry of the label {@link SkepLabel#DEPENDS_ON}: a service that must be available before a task starts.
 *
 * @param service its name; it need not exist yet
 * @param required false if the task may start although the dependency stays unmet
 */
public record Dependency(String service, Condition condition, boolean required) {

    private static final int ENTRIES_MAX = 100;
    private static final Pattern NAME = Pattern.compile("[a-zA-Z0-9]([-_a-zA-Z0-9]{0,61}[a-zA-Z0-9])?");

    /** The conditions of the Compose Specification. */
    public enum Condition {
        SERVICE_STARTED("start"),
        SERVICE_HEALTHY("become healthy"),
        SERVICE_COMPLETED_SUCCESSFULLY("complete");

        private final String verb;

        Condition(String verb) {
            this.verb = verb;
        }
    }

    /** Returns the status of a task that waits for this dependency. It reveals nothing about the other service. */
    public TaskWait asWait() {
        return new TaskWait(
                WaitingReason.DEPENDENCY,
                service + ":" + condition.name().toLowerCase(Locale.ROOT),
                "waiting for service " + service + " to " + condition.verb);
    }

    /** Returns the dependencies in effect. A label that an earlier release stored is not in effect. */
    public static List<Dependency> of(Service service) {
        return service.getOrdered() ? validIn(service.getSpec()) : List.of();
    }

    /** Returns the implicit dependency of a spec on the service whose network namespace it joins, if any. */
    public static List<Dependency> onProvider(ServiceSpec spec) {
        return NetworkModes.isCompanion(spec.getTask())
                ? List.of(new Dependency(NetworkModes.providerName(spec.getTask()), Condition.SERVICE_STARTED, true))
                : List.of();
    }

    /** Returns the dependencies of a spec, or none if its label is invalid. */
    public static List<Dependency> validIn(ServiceSpec spec) {
        try {
            return parse(spec);
        } catch (CommandException e) {
            return List.of();
        }
    }

    /**
     * Reads the label of a spec.
     *
     * @throws CommandException if it is invalid
     */
    public static List<Dependency> parse(ServiceSpec spec) {
        String value = label(spec);
        if (value.isBlank()) {
            return List.of();
        }
        String[] entries = value.split(",", ENTRIES_MAX + 1);
        if (entries.length > ENTRIES_MAX) {
            throw InvalidLabel.of(
                    SkepLabel.DEPENDS_ON.key(), value, "a service can have at most " + ENTRIES_MAX + " dependencies");
        }
        List<Dependency> dependencies = new ArrayList<>();
        for (String entry : entries) {
            dependencies.add(parseEntry(entry.strip()));
        }
        return dependencies;
    }

    static String label(ServiceSpec spec) {
        return spec.getAnnotations().getLabelsOrDefault(SkepLabel.DEPENDS_ON.key(), "");
    }

    private static Dependency parseEntry(String entry) {
        boolean required = !entry.endsWith("?");
        String[] parts = entry.substring(0, entry.length() - (required ? 0 : 1)).split(":", 2);
        String service = parts[0].strip();
        if (!NAME.matcher(service).matches()) {
            throw InvalidLabel.of(
                    SkepLabel.DEPENDS_ON.key(), entry, "expected SERVICE or SERVICE:CONDITION, separated by commas");
        }
        String name = parts.length == 1 ? "service_started" : parts[1].strip();
        for (Condition condition : Condition.values()) {
            if (condition.name().equals(name.toUpperCase(Locale.ROOT))) {
                return new Dependency(service, condition, required);
            }
        }
        throw InvalidLabel.of(
                SkepLabel.DEPENDS_ON.key(),
                entry,
                "expected the condition service_started, service_healthy or service_completed_successfully");
    }
}
