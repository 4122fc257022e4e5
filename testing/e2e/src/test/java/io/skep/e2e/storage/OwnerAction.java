package io.skep.e2e.storage;

import io.skep.control.data.activity.ActivityKind;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.List;
import java.util.Locale;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Something that an owner does to {@code apps/ledger}, with a name such as {@code pause:web} or {@code power-cut}.
 *
 * @param variant a service, whose containers or node it concerns; or the program that deploys; or an
 *     {@link ActivityKind}; or empty
 */
record OwnerAction(Kind kind, String variant) {
    static final List<OwnerAction> ALL = Stream.of(Kind.values())
            .flatMap(kind -> kind.variants().stream().map(variant -> new OwnerAction(kind, variant)))
            .toList();

    enum Kind {
        RESTART,
        STOP,
        KILL,
        REMOVE_CONTAINER,
        RENAME_CONTAINER,
        PAUSE,
        DISCONNECT,
        DISCONNECT_INGRESS,
        SCALE,
        SCALE_TO_ZERO,
        FORCE_UPDATE,
        WRONG_PROXY_PORT,
        PRUNE,
        DRAIN,
        RESTART_DAEMON,
        REBOOT,
        NODE_OFF,
        POWER_CUT,
        /** One of {@link DataOperations}. */
        DATA,
        /** This kind and the following ones deploy the Compose file. */
        DEPLOY,
        REMOVE_AND_DEPLOY,
        /** Renames the volume in the file, and carries the data over as {@code skep stack diff} advises. */
        RENAME_VOLUME,
        /** Deploys another name for the volume, and then the former one again. */
        MISTYPE_VOLUME,
        /** Deploys another name for the volume, and keeps it. */
        NEW_VOLUME;

        private List<String> variants() {
            return switch (this) {
                case DISCONNECT_INGRESS, SCALE, WRONG_PROXY_PORT, POWER_CUT, PRUNE -> List.of("");
                case DATA ->
                    Stream.of(ActivityKind.values()).map(OwnerAction::word).toList();
                default -> deploys() ? List.of("skep", "docker") : List.of("web", "database");
            };
        }

        private boolean deploys() {
            return compareTo(DEPLOY) >= 0;
        }
    }

    /** Two edits of the Compose file at once would leave it open which rows must survive. */
    boolean canPairWith(OwnerAction other) {
        return !equals(other) && !(changesStack() && other.changesStack() && !(isOnData() && other.isOnData()));
    }

    private boolean changesStack() {
        return kind.deploys()
                || (isOnData()
                        && EnumSet.of(
                                        ActivityKind.RENAME,
                                        ActivityKind.REMOVAL,
                                        ActivityKind.SAFE_UPDATE,
                                        ActivityKind.DEPLOYMENT)
                                .contains(activity()));
    }

    boolean isOnData() {
        return kind == Kind.DATA;
    }

    ActivityKind activity() {
        return ActivityKind.valueOf(variant.toUpperCase(Locale.ROOT).replace('-', '_'));
    }

    private static String word(Enum<?> constant) {
        return constant.name().toLowerCase(Locale.ROOT).replace('_', '-');
    }

    /** Parses rounds that are separated by commas; {@code +} joins the actions of one round. */
    static List<List<OwnerAction>> parseRounds(String text) {
        List<List<OwnerAction>> rounds = new ArrayList<>();
        for (String round : text.split(",", -1)) {
            rounds.add(Stream.of(round.split("\\+", -1)).map(OwnerAction::parse).toList());
        }
        return rounds;
    }

    private static OwnerAction parse(String name) {
        return ALL.stream()
                .filter(action -> action.toString().equals(name))
                .findFirst()
                .orElseThrow(() -> new IllegalArgumentException("unknown action '" + name + "'; choose from: " + ALL));
    }

    static String format(List<OwnerAction> round) {
        return round.stream().map(OwnerAction::toString).collect(Collectors.joining("+"));
    }

    @Override
    public String toString() {
        return word(kind) + (variant.isEmpty() ? "" : ":" + variant);
    }
}
