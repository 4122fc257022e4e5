package io.skep.control.model;

import io.skep.common.text.ShellWords;
import io.skep.control.model.CommandException.Code;
import io.skep.wire.HostOptions;
import io.skep.wire.Service;
import io.skep.wire.ServiceSpec;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Derives a service's {@link HostOptions} from its labels.
 *
 * <p>The result is stored in the task spec, so a change replaces the tasks and a rollback restores it. Clients drop
 * that field, so each update derives it again.
 *
 * <p>A label that an older release or Docker stored never passed access control. It is recognized by its missing
 * option, and stays inactive until its value changes. Otherwise an administrator who scales the service would activate
 * it.
 */
public final class HostOptionResolver {
    private HostOptionResolver() {}

    /**
     * Returns the spec with the options that its labels ask for.
     *
     * @param current the service before the update, or null for a new one
     * @throws CommandException if a label is invalid
     */
    public static ServiceSpec resolved(ServiceSpec spec, @Nullable Service current) {
        HostOptions options = options(spec, current);
        if (options.equals(stored(spec))) {
            return spec;
        }
        if (!spec.getTask().hasContainer()) {
            throw new CommandException(
                    Code.INVALID_ARGUMENT, "container options in io.skep labels need a service that runs containers");
        }
        ServiceSpec.Builder resolved = spec.toBuilder();
        if (options.equals(HostOptions.getDefaultInstance())) {
            resolved.getTaskBuilder().getContainerBuilder().clearHostOptions();
        } else {
            resolved.getTaskBuilder().getContainerBuilder().setHostOptions(options);
        }
        return resolved.build();
    }

    /** Returns the options that a spec would get; none if it is going to be rejected for an invalid label. */
    public static HostOptions requested(ServiceSpec spec, @Nullable Service current) {
        try {
            return options(spec, current);
        } catch (CommandException e) {
            return HostOptions.getDefaultInstance();
        }
    }

    private static HostOptions options(ServiceSpec spec, @Nullable Service current) {
        HostOptions.Builder options = HostOptions.newBuilder();
        for (HostOptionLabel label : HostOptionLabel.values()) {
            String value = labels(spec).get(label.key());
            if (value != null && (current == null || !isInactive(label, value, current.getSpec()))) {
                try {
                    options.mergeFrom(label.parse(value));
                } catch (IllegalArgumentException e) {
                    throw InvalidLabel.of(label.key(), value, String.valueOf(e.getMessage()));
                }
            }
        }
        return options.build();
    }

    private static boolean isInactive(HostOptionLabel label, String value, ServiceSpec accepted) {
        return value.equals(labels(accepted).get(label.key())) && !label.isSetIn(stored(accepted));
    }

    /** Returns a warning for each label of an accepted spec that has no effect. */
    public static List<String> warnings(ServiceSpec spec) {
        List<String> warnings = new ArrayList<>();
        for (HostOptionLabel label : HostOptionLabel.values()) {
            String value = labels(spec).get(label.key());
            if (value != null && isInactive(label, value, spec) && !setsNothing(label, value)) {
                warnings.add("label " + label.key() + " has no effect, because it was set before this cluster supported"
                        + " it; to activate it, run \"skep service update --label-rm " + label.key() + " "
                        + ShellWords.quote(spec.getAnnotations().getName()) + "\" and add it again");
            }
        }
        return warnings;
    }

    private static boolean setsNothing(HostOptionLabel label, String value) {
        try {
            return !label.isSetIn(label.parse(value));
        } catch (IllegalArgumentException e) {
            return false;
        }
    }

    private static Map<String, String> labels(ServiceSpec spec) {
        return spec.getAnnotations().getLabelsMap();
    }

    private static HostOptions stored(ServiceSpec spec) {
        return spec.getTask().getContainer().getHostOptions();
    }
}
