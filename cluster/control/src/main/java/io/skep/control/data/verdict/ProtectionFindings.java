package io.skep.control.data.verdict;

import io.skep.apitypes.finding.Finding;
import io.skep.apitypes.finding.Finding.Severity;
import io.skep.apitypes.finding.Finding.Subject;
import io.skep.apitypes.finding.FindingCode;
import io.skep.apitypes.finding.Hint;
import io.skep.common.label.StackLabels;
import io.skep.common.text.ShellWords;
import io.skep.common.volume.OldDataAdvice;
import io.skep.control.data.mount.ProtectedProjects;
import io.skep.control.data.replica.Failover;
import io.skep.control.data.replica.PeriodicStatus;
import io.skep.control.data.volume.CpuShortfall;
import io.skep.control.data.volume.PeriodicCopies;
import io.skep.control.data.volume.Replicas;
import io.skep.control.data.volume.VolumeRecords;
import io.skep.control.model.Nodes;
import io.skep.control.model.ProtoTimes;
import io.skep.control.model.StandbyDuties;
import io.skep.control.service.scheduler.NodeFit;
import io.skep.store.ClusterState;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.CompleteCopy;
import io.skep.wire.KeptFiles;
import io.skep.wire.Node;
import io.skep.wire.PeriodicSetState;
import io.skep.wire.Service;
import io.skep.wire.StandbyCheck;
import io.skep.wire.VolumeRecord;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;

/** Finds the protection that has lapsed, and what failovers have left to do. It runs no preview. */
public final class ProtectionFindings {
    private static final int NAMES_MAX = 5;

    private final ClusterState state;
    private final Instant now;
    /** The volumes of a set share their state, so each subject has a finding once. */
    private final Map<List<Object>, Finding> findings = new LinkedHashMap<>();

    private ProtectionFindings(ClusterState state, Instant now) {
        this.state = state;
        this.now = now;
    }

    /** Returns the findings about the objects of {@code visible}, the caller's view of the state. */
    public static List<Finding> of(ClusterState state, ClusterState visible, Instant now) {
        ProtectionFindings all = new ProtectionFindings(state, now);
        List<VolumeRecord> copied = visible.volumes().values().stream()
                .filter(VolumeRecord::hasPeriodic)
                .sorted(Comparator.comparing(
                                (VolumeRecord volume) -> !volume.getPeriodic().getEmptied())
                        .thenComparing(VolumeRecord::getName))
                .toList();
        for (VolumeRecord volume : copied) {
            if (PeriodicCopies.isActive(volume) && Nodes.isLost(state, volume.getNodeId())) {
                all.addFailover(volume);
            } else if (PeriodicCopies.isActive(volume)) {
                all.addLapse(volume);
            }
            all.addLeftovers(volume);
            volume.getPeriodic().getKeptList().stream()
                    .filter(KeptFiles::hasEmptiedAt)
                    .forEach(kept -> all.addEmptied(volume, kept));
        }
        all.addKept(copied);
        visible.volumes().values().stream().filter(PeriodicCopies::usesStandby).forEach(all::addCpuShortfall);
        visible.nodes().values().forEach(node -> all.addUnready(visible, node));
        return List.copyOf(all.findings.values());
    }

    private void add(String key, Finding finding) {
        findings.putIfAbsent(List.of(finding.subject(), key), finding.withKey(key));
    }

    private Subject subject(VolumeRecord volume) {
        return subject(state, volume);
    }

    static Subject subject(ClusterState state, VolumeRecord volume) {
        if (ProtectedProjects.includes(volume)) {
            String name = "/" + StackLabels.appName(volume.getStack());
            return new Subject("project", volume.getNodeId() + name, VolumeRecords.ownerName(state, volume) + name);
        }
        return volume.getStack().isEmpty()
                ? new Subject("volume", volume.getName(), volume.getName())
                : Subject.stack(volume.getStack());
    }

    private void addFailover(VolumeRecord volume) {
        String key = "failover " + volume.getNodeId();
        PeriodicSetState set = volume.getPeriodic().getSet();
        if ((set.hasTakeover() && set.getError().isEmpty()) || findings.containsKey(List.of(subject(volume), key))) {
            return;
        }
        Failover.Outlook outlook = Failover.outlook(state, volume, now, NodeFit.RULES);
        String obstacle = set.hasTakeover() ? set.getError() : outlook.obstacle();
        String down = "node " + VolumeRecords.ownerName(state, volume) + " is down, and ";
        Hint wait = new Hint("bring that node back, which loses nothing", "");
        if (!obstacle.isEmpty()) {
            add(
                    key,
                    new Finding(
                            FindingCode.FAILOVER_BLOCKED,
                            Severity.CRITICAL,
                            subject(volume),
                            down + "its standby cannot take over: " + obstacle,
                            wait));
        } else if (!outlook.unattended()) {
            String standby = Nodes.name(state, PeriodicCopies.standbyId(volume));
            add(
                    key,
                    new Finding(
                            FindingCode.FAILOVER_AWAITS_COMMAND,
                            Severity.CRITICAL,
                            subject(volume),
                            down + "the failover to " + standby + " waits for your command",
                            List.of(outlook.whyManual()),
                            List.of(
                                    wait,
                                    new Hint(
                                            "or fail over, without the writes since " + copyTime(volume),
                                            PeriodicCopies.failoverCommand(state, volume)))));
        }
    }

    private void addCpuShortfall(VolumeRecord volume) {
        String standbyId = PeriodicCopies.standbyId(volume);
        String shortfall = CpuShortfall.of(state, volume.getNodeId(), standbyId);
        if (shortfall != null) {
            add(
                    "cpu " + standbyId,
                    new Finding(
                            FindingCode.STANDBY_CPU_LACKS_FEATURES,
                            Severity.NOTICE,
                            subject(volume),
                            "a failover may not start it: " + shortfall,
                            new Hint(
                                    "if it has such a program, choose another standby; a virtual machine may only need the CPU type \"host\"",
                                    "")));
        }
    }

    private static String copyTime(VolumeRecord volume) {
        return PeriodicCopies.time(PeriodicCopies.copy(volume));
    }

    private void addLapse(VolumeRecord volume) {
        String error = volume.getPeriodic().getSet().getError();
        String replicate = "skep volume replicate " + ShellWords.quote(volume.getName());
        if (volume.getPeriodic().getEmptied()) {
            addLapse(
                    FindingCode.PERIODIC_COPY_REFUSED,
                    volume,
                    SingleCopy.title(volume) + " is missing or has been emptied, so the standby keeps its last copy",
                    new Hint("check that its disk is mounted", ""),
                    new Hint(
                            "if the files are lost, use that copy; all of the app's data then returns to "
                                    + copyTime(volume),
                            PeriodicCopies.failoverCommand(state, volume)),
                    ProtectedProjects.includes(volume)
                            ? new Hint(
                                    "if the project is gone for good, delete its last copy",
                                    StackLabels.command("protect --off", volume.getStack()))
                            : new Hint(
                                    "only if it is meant to be empty: delete the last copy of its files",
                                    replicate + " --accept-empty"));
        } else if (!error.isEmpty()) {
            addLapse(
                    FindingCode.PERIODIC_COPY_FAILED,
                    volume,
                    "its data is not being copied: " + error,
                    new Hint("fix that; the cluster keeps trying, or try at once", replicate + " --now"));
        } else if (PeriodicCopies.isOverdue(volume, now)) {
            addLapse(
                    FindingCode.PERIODIC_COPY_OVERDUE,
                    volume,
                    "its periodic copy is overdue: " + PeriodicStatus.describe(state, volume),
                    new Hint("see the state of its copies", "skep volume ls"));
        }
    }

    private void addLapse(FindingCode code, VolumeRecord volume, String message, Hint... hints) {
        String risk = PeriodicCopies.hasCopy(volume)
                ? "a failover would lose the writes since " + copyTime(volume)
                : "no other node has a complete copy";
        add(
                "copy " + volume.getNodeId(),
                new Finding(code, Severity.WARNING, subject(volume), message, List.of(risk), List.of(hints)));
    }

    private void addLeftovers(VolumeRecord volume) {
        String name = ShellWords.quote(volume.getName());
        // The home of a replica gets every write, so nothing there is out of date.
        if (PeriodicCopies.isAway(volume) && !Replicas.isReplicated(volume)) {
            String home = Nodes.name(state, volume.getPeriodic().getHomeId());
            add(
                    "home " + home,
                    new Finding(
                            FindingCode.APP_AWAY_FROM_HOME,
                            Severity.NOTICE,
                            subject(volume),
                            "its data is on " + VolumeRecords.ownerName(state, volume) + ", away from its home " + home
                                    + ", whose files are not live",
                            new Hint(
                                    (Nodes.isReady(state, volume.getPeriodic().getHomeId())
                                                    ? ""
                                                    : "once " + home + " is back, ")
                                            + "take it home, which loses nothing",
                                    volume.getStack().isEmpty()
                                            ? "skep volume move " + name + " --to " + ShellWords.quote(home)
                                            : StackLabels.command("failback", volume.getStack()))));
        }
        if (!volume.getPeriodic().getCopyChanges().isEmpty()) {
            add(
                    "changed copy",
                    new Finding(
                            FindingCode.FAILOVER_COPY_CHANGED,
                            Severity.WARNING,
                            subject(volume),
                            "it has failed over to a copy that was not as its last pass had left it: "
                                    + volume.getPeriodic().getCopyChanges(),
                            new Hint(
                                    "check that file, and those around it; then end this finding",
                                    "skep volume replicate " + name + " --forget-kept")));
        }
        for (CompleteCopy copy : volume.getPeriodic().getAbandonedList()) {
            String node = Nodes.name(state, copy.getLocation().getNodeId());
            add(
                    "unused " + name + " " + node,
                    new Finding(
                            FindingCode.PERIODIC_COPY_UNUSED,
                            Severity.NOTICE,
                            subject(volume),
                            "node " + node + " keeps a periodic copy with old data of " + SingleCopy.title(volume)
                                    + (PeriodicCopies.awaitsReplica(volume, copy)
                                            ? " until its replica is in sync"
                                            : ""),
                            List.of(),
                            PeriodicCopies.awaitsReplica(volume, copy)
                                    ? List.of(new Hint("it is deleted then", ""))
                                    : List.of(
                                            new Hint(
                                                    "it is from " + PeriodicCopies.time(copy) + ", and "
                                                            + OldDataAdvice.MAY_BE_NEWEST + "; its files are in "
                                                            + place(volume, copy),
                                                    ""),
                                            new Hint(OldDataAdvice.DISPOSAL, ""))));
        }
    }

    private static String place(VolumeRecord volume, CompleteCopy copy) {
        String directory = copy.getLocation().getDirectory();
        return (directory.isEmpty() ? "skep-standby below that node's data root" : directory + "/skep-standby")
                + (volume.getHostPath().isEmpty() ? "" : ", or beside " + volume.getHostPath());
    }

    private void addEmptied(VolumeRecord volume, KeptFiles kept) {
        // Only a pass deletes them.
        boolean expires = PeriodicCopies.set(volume).getTarget().getNodeId().equals(kept.getNodeId());
        String old = ShellWords.quote(kept.getLocation());
        add(
                "emptied " + kept.getLocation(),
                new Finding(
                        FindingCode.PERIODIC_COPY_EMPTIED,
                        kept.getLasting() ? Severity.WARNING : Severity.NOTICE,
                        subject(volume),
                        SingleCopy.title(volume) + " was emptied or replaced; node "
                                + Nodes.name(state, kept.getNodeId()) + " keeps its former files in volume "
                                + kept.getLocation()
                                + (expires
                                        ? " until "
                                                + ProtoTimes.instant(kept.getExpiresAt())
                                                        .truncatedTo(ChronoUnit.SECONDS)
                                        : ""),
                        new Hint("if that was a mistake, get the files back", "skep volume export " + old + " " + old),
                        new Hint(
                                "otherwise end this finding",
                                "skep volume replicate " + ShellWords.quote(volume.getName()) + " --forget-kept")));
    }

    private record Kept(VolumeRecord volume, KeptFiles files) {
        /** Old data without newer files only takes up space, so a node's places share one notice. */
        String key() {
            return "kept " + files.getNodeId()
                    + (files.hasSupersededBy() && files.getNewerFiles() == 0 ? "" : " " + files.getLocation());
        }

        String place() {
            return (files.getLocation().startsWith("/") ? "" : "volume ") + files.getLocation();
        }
    }

    private void addKept(List<VolumeRecord> volumes) {
        Map<List<Object>, List<Kept>> notices = volumes.stream()
                .flatMap(volume -> volume.getPeriodic().getKeptList().stream().map(files -> new Kept(volume, files)))
                .filter(kept ->
                        !kept.files().getLocation().isEmpty() && !kept.files().hasEmptiedAt())
                .collect(Collectors.groupingBy(
                        kept -> List.of(subject(kept.volume()), kept.key()), LinkedHashMap::new, Collectors.toList()));
        for (List<Kept> notice : notices.values()) {
            Kept first = notice.getFirst();
            List<String> places = notice.stream().map(Kept::place).distinct().toList();
            String node = "node " + Nodes.name(state, first.files().getNodeId());
            String message = places.size() == 1
                    ? node + " keeps old data of " + SingleCopy.title(first.volume()) + " in " + first.place()
                            + describeNewer(first.files())
                    : node + " keeps old data, with no file newer than the copy that took over, in "
                            + String.join(", ", places);
            add(
                    first.key(),
                    new Finding(
                            FindingCode.FAILOVER_FILES_KEPT,
                            Severity.NOTICE,
                            subject(first.volume()),
                            message,
                            new Hint(
                                    "take what you need and delete the rest; then end this notice",
                                    "skep volume replicate "
                                            + ShellWords.quote(first.volume().getName()) + " --forget-kept")));
        }
    }

    private static String describeNewer(KeptFiles kept) {
        long newer = kept.getNewerFiles();
        if (newer == 0) {
            return "";
        }
        return "; " + newer + (newer == 1 ? " file is" : " files are") + " newer than the copy that took over"
                + kept.getNewerNamesList().stream()
                        .limit(NAMES_MAX)
                        .collect(Collectors.joining(", ", ": ", newer > NAMES_MAX ? ", ..." : ""));
    }

    private void addUnready(ClusterState visible, Node node) {
        for (StandbyCheck check : node.getDescription().getStandbyChecksList()) {
            String id = check.getDuty().getServiceId();
            Service service = check.getProblem().isEmpty() || visible.services().get(id) == null
                    ? null
                    : state.services().get(id);
            if (service != null
                    && Nodes.isReady(state, node.getId())
                    && !StandbyDuties.problem(node, service).isEmpty()
                    && !hasOtherSpare(service)) {
                String name = DisplayFormat.name(node);
                add(
                        "standby",
                        new Finding(
                                FindingCode.STANDBY_NOT_READY,
                                Severity.WARNING,
                                new Subject("service", id, DisplayFormat.serviceName(service)),
                                "standby " + name + " could not start it: " + check.getProblem(),
                                new Hint("fix that on " + name + ", which keeps checking", "")));
            }
        }
    }

    /** A service without data needs only some second node, beside one that runs it. */
    private boolean hasOtherSpare(Service service) {
        return ClusterApp.volumes(state, service).isEmpty()
                && state.nodes().values().stream()
                                .filter(node -> Nodes.isAvailable(node) && StandbyDuties.isConfirmed(node, service))
                                .count()
                        > 1;
    }
}
