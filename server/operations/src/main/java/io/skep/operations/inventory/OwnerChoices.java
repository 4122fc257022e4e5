package io.skep.operations.inventory;

import com.google.common.collect.ImmutableMap;
import io.skep.common.label.SkepLabel;
import io.skep.common.volume.MountLabels;
import io.skep.engine.Engine;
import io.skep.engine.record.MountPoint;
import io.skep.engine.record.Volume;
import io.skep.wire.BackupRule;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.util.Comparator;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Predicate;

/**
 * What the labels of one app and the rules of its node say about paths. The innermost choice applies to a path, and a
 * rule comes before a label.
 */
final class OwnerChoices {
    /** Why a path is in the backup, or not. */
    enum Choice {
        INCLUDED(""),
        DISPOSABLE("it is disposable"),
        ELSEWHERE("another tool backs it up"),
        OFF("it has the label io.skep.backup=off"),
        EXCLUDED("you have excluded it");

        final String reason;

        Choice(String reason) {
            this.reason = reason;
        }
    }

    private static final Map<SkepLabel, Choice> LABELS = ImmutableMap.of(
            SkepLabel.BACKUP_MOUNTS, Choice.INCLUDED,
            SkepLabel.BACKUP_ELSEWHERE, Choice.ELSEWHERE,
            SkepLabel.BACKUP_DISPOSABLE, Choice.DISPOSABLE);

    private final Map<Path, Choice> choices = new TreeMap<>();
    private final Set<String> unmatched = new TreeSet<>();

    OwnerChoices(Engine engine, NodeData inventory, String app) {
        for (AppPlace place : inventory.places(app)) {
            Volume volume = place.isVolume() ? engine.volumes().find(place.source()) : null;
            Map<String, String> labels = volume == null ? Map.of() : volume.getLabelsMap();
            if (labels.getOrDefault(SkepLabel.BACKUP.key(), place.mode()).equalsIgnoreCase("off")) {
                choices.put(place.real(), Choice.OFF);
            } else if (labels.getOrDefault(SkepLabel.VOLUME.key(), "").equals("ephemeral")
                    || (place.real().isAbsolute() && FileSurvey.isCache(place.real()))) {
                choices.put(place.real(), Choice.DISPOSABLE);
            }
        }
        for (DataUser user : inventory.users(app)) {
            String mode = user.labels().getOrDefault(SkepLabel.BACKUP.key(), "pause");
            if (!DataUser.MODES.contains(mode.toLowerCase(Locale.ROOT))) {
                unmatched.add("the label " + SkepLabel.BACKUP.key() + " of " + user.service()
                        + " has the invalid value \"" + mode + "\"; use pause, stop, live or off");
            }
            LABELS.forEach((label, choice) -> user.listed(label).forEach(target -> {
                Optional<Path> path = locate(engine, inventory, user, target);
                path.ifPresent(found -> choices.put(found, choice));
                if (user.isRunning()
                        && path.filter(found -> !found.isAbsolute() || Files.exists(found, LinkOption.NOFOLLOW_LINKS))
                                .isEmpty()) {
                    unmatched.add("the label " + label.key() + " of " + user.service() + " lists " + target
                            + ", which matches nothing; use a path in the container");
                }
            }));
        }
        for (BackupRule rule : inventory.scope().getRulesList()) {
            choices.put(
                    inventory.real(rule.getSource()),
                    rule.getChoice() == BackupRule.Choice.INCLUDE ? Choice.INCLUDED : Choice.EXCLUDED);
        }
    }

    /** Returns where on the host a path in a container is. */
    private static Optional<Path> locate(Engine engine, NodeData inventory, DataUser user, String target) {
        Optional<MountPoint> mount = user.record().getMountsList().stream()
                .filter(each -> MountLabels.isWithin(target, MountLabels.normalized(each.getDestination())))
                .max(Comparator.comparingInt(each -> each.getDestination().length()));
        if (mount.isEmpty()) {
            return AppSurvey.layerOf(user).map(layer -> layer.resolve(target.substring(1)));
        }
        Path inside =
                Path.of(MountLabels.normalized(mount.get().getDestination())).relativize(Path.of(target));
        return Optional.of(
                List.of("volume", "bind").contains(mount.get().getType())
                        ? inventory
                                .real(NodeData.source(engine, mount.get()))
                                .resolve(mount.get().getSubpath())
                                .resolve(inside)
                        : inside);
    }

    Optional<Choice> of(Path path) {
        for (Path above = path; above != null; above = above.getParent()) {
            if (choices.containsKey(above)) {
                return Optional.of(choices.get(above));
            }
        }
        return Optional.empty();
    }

    boolean includes(Path path) {
        return of(path).equals(Optional.of(Choice.INCLUDED));
    }

    /** Returns the paths inside a directory that have a choice of their own. */
    List<Path> below(Path directory, Predicate<Choice> wanted) {
        return choices.entrySet().stream()
                .filter(each -> each.getKey().startsWith(directory)
                        && !each.getKey().equals(directory)
                        && wanted.test(each.getValue()))
                .map(Map.Entry::getKey)
                .toList();
    }

    /** Returns a message for each label that has no effect. */
    Set<String> unmatched() {
        return unmatched;
    }
}
