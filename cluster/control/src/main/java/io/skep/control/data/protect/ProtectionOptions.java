package io.skep.control.data.protect;

import io.skep.common.label.SkepLabel;
import io.skep.common.text.DurationText;
import io.skep.common.text.HumanDuration;
import io.skep.common.volume.MountLabels;
import io.skep.control.model.CommandException;
import io.skep.control.model.InvalidLabel;
import io.skep.control.model.ProtoTimes;
import io.skep.store.ClusterState;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.Node;
import io.skep.wire.PeriodicSettings;
import io.skep.wire.ProtectionSettings;
import io.skep.wire.ProtectionSettings.Method;
import io.skep.wire.StackProtection;
import java.time.Duration;
import java.util.Comparator;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Reads the options of a stack's protection, which are the same in the command, the API and the label. */
public final class ProtectionOptions {
    private static final Duration INTERVAL_MIN = Duration.ofSeconds(5);

    /** Those of a new protection. Pausing is not among them, because it stops an app that would have kept running. */
    public static final ProtectionSettings DEFAULTS =
            ProtectionSettings.newBuilder().setPausesOnlyUnattended(true).build();

    private ProtectionOptions() {}

    /** Returns the settings to which a request adds its options. */
    public static ProtectionSettings present(StackProtection choice) {
        return choice.hasSettings() ? choice.getSettings() : DEFAULTS;
    }

    /**
     * Returns the settings in a value of {@link SkepLabel#PROTECT}, or null if it turns protection off. Whether the app
     * is paused changes only if the value says so.
     */
    static @Nullable ProtectionSettings ofLabel(String value, StackProtection before) {
        if (value.equals("false")) {
            return null;
        }
        ProtectionSettings.Builder settings = ProtectionSettings.newBuilder()
                .setPausesOnlyUnattended(present(before).getPausesOnlyUnattended());
        for (String entry : value.equals("true") ? new String[0] : value.split(",", -1)) {
            String[] parts = entry.split("=", 2);
            if (parts.length < 2) {
                throw InvalidLabel.of(
                        SkepLabel.PROTECT.key(),
                        value,
                        "expected true, false, or options such as every=5m,accept-loss=1h");
            }
            set(settings, parts[0].strip(), parts[1].strip());
        }
        return settings.build();
    }

    /**
     * Sets one option. An empty value restores its default, and null leaves it as it is.
     *
     * @throws CommandException if the option or its value is invalid
     */
    public static void set(ProtectionSettings.Builder settings, String option, @Nullable String value) {
        if (value == null) {
            return;
        }
        try {
            var _ = switch (option) {
                case "method" -> settings.setMethod(method(value));
                case "every" ->
                    value.isEmpty()
                            ? settings.clearInterval()
                            : settings.setInterval(ProtoTimes.toProto(interval(value)));
                case "standby" -> settings.setStandby(value);
                case "standby-dir" -> settings.setDirectory(directory(value));
                case "accept-loss" ->
                    value.isEmpty()
                                    || value.equals("never")
                                    || DurationText.parse(value).isZero()
                            ? settings.clearAcceptedLoss()
                            : settings.setAcceptedLoss(ProtoTimes.toProto(DurationText.parse(value)));
                case "pause" -> settings.setPausesOnlyUnattended(pausesOnlyUnattended(value));
                default ->
                    throw new IllegalArgumentException(
                            "the options are method, every, standby, standby-dir, accept-loss and pause");
            };
        } catch (IllegalArgumentException e) {
            throw new CommandException(
                    CommandException.Code.INVALID_ARGUMENT,
                    "invalid protection option \"" + option + "=" + value + "\": " + e.getMessage());
        }
    }

    private static Method method(String value) {
        return switch (value) {
            case "", "auto" -> Method.AUTO;
            case "sync" -> Method.SYNC;
            case "periodic" -> Method.PERIODIC;
            default -> throw new IllegalArgumentException("expected auto, sync or periodic");
        };
    }

    private static boolean pausesOnlyUnattended(String value) {
        return switch (value) {
            case "always" -> false;
            case "", "unattended" -> true;
            default -> throw new IllegalArgumentException("expected always or unattended");
        };
    }

    private static Duration interval(String value) {
        Duration interval = DurationText.parse(value);
        if (interval.compareTo(INTERVAL_MIN) < 0) {
            throw new IllegalArgumentException("expected at least " + HumanDuration.format(INTERVAL_MIN));
        }
        return interval;
    }

    private static String directory(String value) {
        if (!value.isEmpty() && (!value.startsWith("/") || !MountLabels.isReplaceable(value))) {
            throw new IllegalArgumentException(
                    "expected an absolute path outside the host's system, such as /mnt/usb/skep");
        }
        return value.isEmpty() ? "" : MountLabels.normalized(value);
    }

    /** Returns the standby that settings name, or null. A host that has joined again also has a node that is down. */
    static @Nullable Node standby(ClusterState state, ProtectionSettings settings) {
        return state.nodes().values().stream()
                .filter(node -> List.of(node.getId(), DisplayFormat.name(node)).contains(settings.getStandby()))
                .max(Comparator.comparing(
                                (Node node) -> ProtoTimes.instant(node.getMeta().getCreatedAt()))
                        .thenComparing(Node::getId))
                .orElse(null);
    }

    /** Returns the settings of periodic copies. If the named standby was removed, the leader chooses another. */
    public static PeriodicSettings periodic(ClusterState state, ProtectionSettings settings) {
        Node standby = standby(state, settings);
        PeriodicSettings.Builder periodic = PeriodicSettings.newBuilder()
                .setStandbyId(standby == null ? "" : standby.getId())
                .setDirectory(settings.getDirectory())
                .setPausesOnlyUnattended(settings.getPausesOnlyUnattended());
        if (settings.hasInterval()) {
            periodic.setInterval(settings.getInterval());
        }
        if (settings.hasAcceptedLoss()) {
            periodic.setAcceptedLoss(settings.getAcceptedLoss());
        }
        return periodic.build();
    }

    /** Rejects settings that name no node of the cluster. */
    public static void check(ClusterState state, ProtectionSettings settings) {
        if (!settings.getStandby().isEmpty() && standby(state, settings) == null) {
            throw new CommandException(
                    CommandException.Code.INVALID_ARGUMENT,
                    "invalid standby \"" + settings.getStandby() + "\": no such node; see \"skep node ls\"");
        }
    }
}
