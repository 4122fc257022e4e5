package io.skep.control.command;

import io.skep.common.label.LabelTarget;
import io.skep.common.label.SkepLabel;
import io.skep.common.text.ControlCharacters;
import io.skep.common.text.EditDistance;
import io.skep.control.deployment.image.ImageUpdatePolicy;
import io.skep.control.model.CommandException;
import io.skep.control.model.CommandException.Code;
import io.skep.control.model.Lookups;
import io.skep.control.model.ObjectLabels;
import io.skep.control.network.proxy.ProxyLabels;
import io.skep.control.service.rotation.DataKind;
import io.skep.control.service.rotation.SpecVersions;
import io.skep.store.ClusterState;
import io.skep.wire.Service;
import io.skep.wire.ServiceSpec;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Finds the labels that misspell one that users set on that type of object, and that would be ignored silently.
 *
 * <p>They get a warning. A new one is rejected only if the intended label restricts access.
 */
public final class LabelSpelling {
    private static final int TYPING_ERRORS_MAX = 2;
    private static final int KEY_LENGTH_MAX = 64;

    private static final Set<String> KNOWN =
            Stream.of(SkepLabel.values()).map(SkepLabel::key).collect(Collectors.toUnmodifiableSet());

    /** No label of a user's own has this prefix. */
    private static final String SCHEDULE = SkepLabel.SCHEDULE.key() + ".";

    /** While one of these labels is set, its parser reports every unknown key with the prefix. */
    private static final Map<SkepLabel, String> PARSED_PREFIXES =
            Map.of(SkepLabel.PROXY_HOST, ProxyLabels.PREFIX, SkepLabel.UPDATE, ImageUpdatePolicy.PREFIX);

    /** Without one of these, more clients reach a service, or it reaches more than its owner intends. */
    private static final Set<String> RESTRICTING = Stream.of(
                    SkepLabel.PROXY_ACCESS,
                    SkepLabel.PROXY_LOGIN,
                    SkepLabel.PROXY_LOGIN_EXEMPT,
                    SkepLabel.NETWORK_MODE,
                    SkepLabel.SECURITY_OPT)
            .map(SkepLabel::key)
            .collect(Collectors.toUnmodifiableSet());

    private LabelSpelling() {}

    /** Checks the labels that a service gains. Those of its previous spec may return, as in a stack's rollback. */
    static void check(ServiceSpec spec, @Nullable Service current) {
        Set<String> previous =
                ObjectLabels.of(current == null ? ServiceSpec.getDefaultInstance() : current.getPreviousSpec(), null)
                        .stream()
                        .flatMap(labels -> labels.keys().stream())
                        .collect(Collectors.toSet());
        rejectRestricting(ObjectLabels.of(spec, current), previous);
    }

    /** Returns the warnings about a service's labels, and those of its volumes, networks, secrets and configs. */
    public static List<String> warnings(ClusterState state, ServiceSpec spec) {
        List<ObjectLabels> objects = new ArrayList<>(ObjectLabels.of(spec, null));
        Lookups.networksOf(spec).stream()
                .flatMap(attached -> Stream.ofNullable(state.networks().get(attached.getTarget())))
                .forEach(network -> objects.addAll(ObjectLabels.created(
                        LabelTarget.NETWORK, network.getSpec().getAnnotations())));
        SpecVersions.of(state, spec)
                .forEach(data -> objects.addAll(ObjectLabels.created(
                        data.kind() == DataKind.SECRET ? LabelTarget.SECRET : LabelTarget.CONFIG, data.annotations())));
        return Stream.concat(warnings(objects).stream(), warnings(spec).stream())
                .distinct()
                .toList();
    }

    /** Returns the keys that are meant to restrict a service's routes, but are misspelled or on its containers. */
    public static List<String> ineffectiveRestrictions(ServiceSpec spec) {
        ObjectLabels none = new ObjectLabels(LabelTarget.SERVICE, Set.of(), Set.of());
        return Stream.concat(
                        spec.getAnnotations().getLabelsMap().keySet().stream(),
                        spec.getTask().getContainer().getLabelsMap().keySet().stream())
                .filter(key -> {
                    String meant = key.startsWith(ProxyLabels.PREFIX) ? key : meant(key, none);
                    return meant != null
                            && meant.startsWith(ProxyLabels.PREFIX)
                            && (meant.endsWith(".login") || meant.endsWith(".access"))
                            && !spec.getAnnotations().containsLabels(meant);
                })
                .distinct()
                .sorted()
                .toList();
    }

    /** Returns a warning for each misspelled label that these objects gain. */
    public static List<String> warnings(List<ObjectLabels> objects) {
        List<String> warnings = new ArrayList<>();
        for (ObjectLabels labels : objects) {
            for (String key : new TreeSet<>(labels.keys())) {
                String meant = labels.before().contains(key) ? null : meant(key, labels);
                if (meant != null) {
                    warnings.add("unknown " + labels.target() + " label " + ControlCharacters.escape(key)
                            + " has no effect; did you mean " + meant + "?");
                }
            }
        }
        return warnings;
    }

    /**
     * Returns a warning for each container label that is, or misspells, a service label. A stack file's {@code labels}
     * sets container labels.
     */
    static List<String> warnings(ServiceSpec spec) {
        ObjectLabels none = new ObjectLabels(LabelTarget.SERVICE, Set.of(), Set.of());
        List<String> serviceKeys = SkepLabel.serviceKeys(SkepLabel.PREFIX);
        List<String> warnings = new ArrayList<>();
        for (String key :
                new TreeSet<>(spec.getTask().getContainer().getLabelsMap().keySet())) {
            String meant = serviceKeys.contains(key) ? key : meant(key, none);
            if (meant != null
                    && !key.equals(SkepLabel.NAME.key())
                    && !spec.getAnnotations().containsLabels(meant)) {
                warnings.add("container label " + key + " has no effect; make it "
                        + (meant.equals(key) ? "a service label" : "the service label " + meant)
                        + " with --label, or move it to deploy.labels in the stack file");
            }
        }
        return warnings;
    }

    private static void rejectRestricting(List<ObjectLabels> objects, Set<String> accepted) {
        for (ObjectLabels labels : objects) {
            for (String key : new TreeSet<>(labels.keys())) {
                String meant = labels.before().contains(key) || accepted.contains(key) ? null : meant(key, labels);
                // Deployed files may have the short forms, so they only get their warning.
                if (meant != null && RESTRICTING.contains(meant) && isNear(plain(key), meant)) {
                    throw new CommandException(
                            Code.INVALID_ARGUMENT, "unknown label " + key + "; did you mean " + meant + "?");
                }
            }
        }
    }

    private static @Nullable String meant(String key, ObjectLabels labels) {
        String plain = plain(key);
        if (!plain.startsWith(SkepLabel.PREFIX)
                || key.length() > KEY_LENGTH_MAX
                || KNOWN.contains(key)
                || labels.known()
                        .map(PARSED_PREFIXES::get)
                        .anyMatch(prefix -> prefix != null && key.startsWith(prefix))) {
            return null;
        }
        List<String> near = SkepLabel.on(labels.target()).stream()
                .filter(label -> label.origin() == SkepLabel.Origin.USER)
                .map(SkepLabel::key)
                .filter(known -> plain.startsWith(SCHEDULE) ? known.startsWith(SCHEDULE) : isNear(plain, known))
                .toList();
        return near.isEmpty() ? withoutProxy(plain, labels) : EditDistance.closest(plain, near.stream());
    }

    /** Returns the restricting label for a key that lacks only its part {@code proxy}, or null. */
    private static @Nullable String withoutProxy(String key, ObjectLabels labels) {
        String full = ProxyLabels.PREFIX + key.substring(SkepLabel.PREFIX.length());
        return labels.target() == LabelTarget.SERVICE && RESTRICTING.contains(full) ? full : null;
    }

    private static String plain(String key) {
        return key.strip().toLowerCase(Locale.ROOT).replace('_', '-');
    }

    private static boolean isNear(String key, String known) {
        int tolerated = Math.min(TYPING_ERRORS_MAX, (known.length() - SkepLabel.PREFIX.length()) / 3);
        return EditDistance.distance(key, known) <= tolerated;
    }
}
