package io.skep.control.network.alias;

import io.skep.common.label.SkepLabel;
import io.skep.control.model.InvalidLabel;
import io.skep.control.model.Lookups;
import io.skep.wire.Network;
import io.skep.wire.NetworkAttachment;
import io.skep.wire.NetworkAttachmentConfig;
import io.skep.wire.Service;
import io.skep.wire.ServiceSpec;
import io.skep.wire.Task;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * Reads the service label with additional DNS names. They reach a node as aliases of a task's network attachments,
 * which Docker Engines understand too, and which are not part of the task's spec.
 */
public final class ServiceAliases {

    /** Each task gossips its aliases to all nodes of its networks. */
    private static final int ALIASES_MAX = 32;

    private static final int LENGTH_MAX = 253;

    /** Covers Docker's container names. */
    private static final Pattern NAME = Pattern.compile("[a-zA-Z0-9_][a-zA-Z0-9_.-]*");

    private static final String PREDEFINED = "com.docker.swarm.predefined";

    private ServiceAliases() {}

    /** Rejects an invalid label. */
    public static void check(ServiceSpec spec) {
        String label = label(spec);
        List<String> names = split(label);
        if (names.size() > ALIASES_MAX) {
            throw InvalidLabel.of(SkepLabel.ALIASES.key(), label, "expected at most " + ALIASES_MAX + " names");
        }
        if (!names.stream().allMatch(ServiceAliases::isValid)) {
            throw InvalidLabel.of(
                    SkepLabel.ALIASES.key(),
                    label,
                    "expected comma-separated names such as api,api.internal, each with at most " + LENGTH_MAX
                            + " letters, digits, underscores, dots and hyphens, and no dot or hyphen at the start");
        }
    }

    static String label(ServiceSpec spec) {
        return spec.getAnnotations().getLabelsOrDefault(SkepLabel.ALIASES.key(), "");
    }

    private static List<String> split(String label) {
        return label.isBlank()
                ? List.of()
                : Arrays.stream(label.split(",", -1))
                        .map(String::strip)
                        .distinct()
                        .toList();
    }

    private static boolean isValid(String name) {
        return name.length() <= LENGTH_MAX && NAME.matcher(name).matches();
    }

    /** Returns an allocated task with its service's current aliases; the same object if it has them. */
    public static Task applyTo(Task task, @Nullable Service service) {
        if (service == null || task.getNetworksCount() == 0) {
            return task;
        }
        // A label that an earlier release stored was not validated.
        List<String> labelled = split(label(service.getSpec())).stream()
                .filter(ServiceAliases::isValid)
                .limit(ALIASES_MAX)
                .toList();
        List<NetworkAttachmentConfig> configs = Lookups.networksOf(task, service);
        List<NetworkAttachment> attachments = task.getNetworksList().stream()
                .map(attachment -> withAliases(attachment, configs, labelled))
                .toList();
        return attachments.equals(task.getNetworksList())
                ? task
                : task.toBuilder().clearNetworks().addAllNetworks(attachments).build();
    }

    private static NetworkAttachment withAliases(
            NetworkAttachment attachment, List<NetworkAttachmentConfig> configs, List<String> labelled) {
        Network network = attachment.getNetwork();
        // The networks host and bridge have no DNS, and engines reject aliases there.
        if (network.getSpec().getAnnotations().containsLabels(PREDEFINED)) {
            return attachment;
        }
        for (NetworkAttachmentConfig config : configs) {
            if (config.getTarget().equals(network.getId())) {
                List<String> aliases = new ArrayList<>(config.getAliasesList());
                labelled.stream().filter(name -> !aliases.contains(name)).forEach(aliases::add);
                return aliases.equals(attachment.getAliasesList())
                        ? attachment
                        : attachment.toBuilder()
                                .clearAliases()
                                .addAllAliases(aliases)
                                .build();
            }
        }
        return attachment;
    }
}
