package io.skep.control.data.volume;

import io.skep.common.label.SkepLabel;
import io.skep.common.volume.MountLabels;
import io.skep.control.data.mount.MountLabelChecks;
import io.skep.control.data.mount.NamedMount;
import io.skep.control.model.CommandException;
import io.skep.control.model.CommandException.Code;
import io.skep.store.ClusterState;
import io.skep.wire.Annotations;
import io.skep.wire.BackupRule;
import io.skep.wire.Mount;
import io.skep.wire.Service;
import io.skep.wire.ServiceSpec;
import io.skep.wire.VolumeJob;
import io.skep.wire.VolumeRecord;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Stream;

/** Reads how volumes are backed up from their labels and from those of the services that write to them. */
public final class BackupLabels {

    /** If services disagree, the mode that comes later in this list applies. */
    private static final List<String> MODES = List.of("off", "live", "pause", "stop");

    private final ClusterState state;
    private final Map<String, List<Service>> writers = new HashMap<>();

    /** Reads all services. */
    public BackupLabels(ClusterState state) {
        this.state = state;
        for (Service service : state.services().values()) {
            NamedMount.ofAllSlots(state, service).stream()
                    .filter(NamedMount::isWriter)
                    .map(NamedMount::name)
                    .distinct()
                    .forEach(name -> writers.computeIfAbsent(name, _ -> new ArrayList<>())
                            .add(service));
        }
    }

    /**
     * Checks the labels of a service and its volumes.
     *
     * @throws CommandException if a value is unknown
     */
    public static void check(ServiceSpec spec) {
        check(spec.getAnnotations().getLabelsMap());
        MountLabelChecks.check(spec);
        checkTargets(spec, SkepLabel.BACKUP_DISPOSABLE);
        checkTargets(spec, SkepLabel.BACKUP_ELSEWHERE);
        for (Mount mount : spec.getTask().getContainer().getMountsList()) {
            check(mount.getVolumeOptions().getLabelsMap());
        }
    }

    private static void checkTargets(ServiceSpec spec, SkepLabel label) {
        for (String target : targets(spec, label)) {
            // The second form is for Windows containers.
            if (!target.matches("(?s)/.*|[A-Za-z]:.*")) {
                throw new CommandException(
                        Code.INVALID_ARGUMENT,
                        "invalid value \"" + target + "\" for label " + label.key()
                                + ": list the absolute paths of mounts in the container, separated by commas");
            }
        }
    }

    private static void check(Map<String, String> labels) {
        if (labels.containsKey(SkepLabel.BACKUP.key()) && !MODES.contains(value(labels))) {
            throw new CommandException(
                    Code.INVALID_ARGUMENT,
                    "invalid value \"" + labels.get(SkepLabel.BACKUP.key()) + "\" for label " + SkepLabel.BACKUP.key()
                            + ": use pause, stop, live or off");
        }
    }

    private static String value(Map<String, String> labels) {
        return labels.getOrDefault(SkepLabel.BACKUP.key(), "").toLowerCase(Locale.ROOT);
    }

    private static String command(Service service) {
        return command(service.getSpec().getAnnotations());
    }

    public static String command(Annotations service) {
        return service.getLabelsOrDefault(SkepLabel.BACKUP_COMMAND.key(), "");
    }

    private static String mode(Service service) {
        String value = value(service.getSpec().getAnnotations().getLabelsMap());
        return MODES.contains(value) ? value : "pause";
    }

    /** Returns "pause", "stop", "live" or "off". A rule comes first, and then the volume's own label. */
    public String mode(VolumeRecord volume) {
        Optional<BackupRule.Choice> choice = BackupRules.of(state, volume.getNodeId()).stream()
                .filter(rule -> MountLabels.isWithin(source(volume), rule.getSource()))
                .max(Comparator.comparingInt(rule -> rule.getSource().length()))
                .map(BackupRule::getChoice);
        String labelled = labelledMode(volume);
        return choice.map(chosen ->
                        chosen == BackupRule.Choice.EXCLUDE ? "off" : labelled.equals("off") ? "pause" : labelled)
                .orElse(labelled);
    }

    private static String source(VolumeRecord volume) {
        return volume.getHostPath().isEmpty() ? volume.getName() : volume.getHostPath();
    }

    /** Returns the paths inside a volume that a rule or a label excludes. */
    private List<String> holes(VolumeRecord volume) {
        Set<String> holes = new TreeSet<>();
        for (Service service : writersOf(volume)) {
            for (NamedMount named : NamedMount.ofAllSlots(state, service)) {
                if (named.name().equals(volume.getName())
                        && named.mount().getVolumeOptions().getSubpath().isEmpty()) {
                    Stream.concat(
                                    disposableTargets(service.getSpec()).stream(),
                                    targetsBackedUpElsewhere(service.getSpec()).stream())
                            .filter(target -> service.getSpec().getTask().getContainer().getMountsList().stream()
                                    .noneMatch(mount ->
                                            cleanPath(mount.getTarget()).equals(target)))
                            .flatMap(target -> inside(
                                    MountLabels.normalized(target),
                                    cleanPath(named.mount().getTarget())))
                            .forEach(holes::add);
                }
            }
        }
        for (BackupRule rule : BackupRules.of(state, volume.getNodeId())) {
            inside(rule.getSource(), source(volume))
                    .forEach(rule.getChoice() == BackupRule.Choice.EXCLUDE ? holes::add : holes::remove);
        }
        return List.copyOf(holes);
    }

    private static Stream<String> inside(String path, String directory) {
        return path.startsWith(directory + "/") ? Stream.of(path.substring(directory.length() + 1)) : Stream.empty();
    }

    private String labelledMode(VolumeRecord volume) {
        String own = value(volume.getLabelsMap());
        return MODES.contains(own)
                ? own
                : writersOf(volume).stream()
                        .map(BackupLabels::mode)
                        .max(Comparator.comparingInt(MODES::indexOf))
                        .orElse("pause");
    }

    /** Whether scheduled backups include a volume: it has data, and no label excludes it. */
    public boolean isScheduled(VolumeRecord volume) {
        return (volume.getData() != VolumeRecord.Data.NEW || volume.getAmbiguous())
                && !mode(volume).equals("off")
                && !volume.getProtection().getWithoutBackup();
    }

    /** Returns the mount targets that a service's label declares disposable. */
    public static List<String> disposableTargets(ServiceSpec spec) {
        return targets(spec, SkepLabel.BACKUP_DISPOSABLE);
    }

    /** Returns the mount targets whose data matters, and has a backup that Skep does not make. */
    public static List<String> targetsBackedUpElsewhere(ServiceSpec spec) {
        return targets(spec, SkepLabel.BACKUP_ELSEWHERE);
    }

    private static List<String> targets(ServiceSpec spec, SkepLabel label) {
        return Stream.of(spec.getAnnotations()
                        .getLabelsOrDefault(label.key(), "")
                        .split(","))
                .map(String::strip)
                .filter(target -> !target.isEmpty())
                .map(BackupLabels::cleanPath)
                .toList();
    }

    /** Removes repeated and trailing slashes. */
    public static String cleanPath(String path) {
        return path.replaceAll("/+", "/").replaceFirst("(?<=.)/$", "");
    }

    /** Returns the IDs of the services whose dump commands run for a volume. */
    public List<String> dumpServices(VolumeRecord volume) {
        return newJob(volume).getDumpsList().stream()
                .map(VolumeJob.Dump::getServiceId)
                .toList();
    }

    /** Returns a job with the mode and the dump commands of a volume. */
    public VolumeJob.Builder newJob(VolumeRecord volume) {
        VolumeJob.Builder job = VolumeJob.newBuilder()
                .addAllHoles(holes(volume))
                .setMode(
                        switch (mode(volume)) {
                            case "live" -> VolumeJob.Mode.LIVE;
                            case "stop" -> VolumeJob.Mode.STOP;
                            default -> VolumeJob.Mode.PAUSE;
                        });
        writersOf(volume).stream()
                .filter(service -> !command(service).isBlank())
                .sorted(Comparator.comparing(Service::getId))
                .forEach(service ->
                        job.addDumpsBuilder().setServiceId(service.getId()).setCommand(command(service)));
        return job;
    }

    public List<Service> writersOf(VolumeRecord volume) {
        return writers.getOrDefault(volume.getName(), List.of());
    }
}
