package io.skep.control.data.replica;

import io.skep.common.label.StackLabels;
import io.skep.common.text.ShellWords;
import io.skep.common.volume.MountLabels;
import io.skep.control.data.activity.Activities;
import io.skep.control.data.activity.Activity;
import io.skep.control.data.activity.ActivityKind;
import io.skep.control.data.activity.Holds;
import io.skep.control.data.mount.ProtectedProjects;
import io.skep.control.data.move.MoveCommands;
import io.skep.control.data.move.MoveTargetCheck;
import io.skep.control.data.move.VolumeGroup;
import io.skep.control.data.volume.PeriodicCopies;
import io.skep.control.data.volume.Replicas;
import io.skep.control.data.volume.VolumeRecords;
import io.skep.control.model.CommandException;
import io.skep.control.model.CommandException.Code;
import io.skep.control.model.CommandResults;
import io.skep.control.model.IdSource;
import io.skep.control.model.Lookups;
import io.skep.control.model.Nodes;
import io.skep.control.model.ProtoTimes;
import io.skep.store.ClusterState;
import io.skep.store.Kind;
import io.skep.store.Transaction;
import io.skep.wire.ChangePeriodicCopy;
import io.skep.wire.CommandResult;
import io.skep.wire.CompleteCopy;
import io.skep.wire.MoveVolume;
import io.skep.wire.PeriodicSettings;
import io.skep.wire.PeriodicState;
import io.skep.wire.PeriodicTakeover;
import io.skep.wire.VolumeRecord;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** The commands about periodic copies. */
public final class PeriodicCommands {
    private static final Duration DURATION_MAX = Duration.ofDays(365);

    private PeriodicCommands() {}

    /** Returns the ID of the move for a failback, and otherwise the volume's name. */
    public static CommandResult handle(
            Transaction transaction,
            Instant now,
            VolumeRecord volume,
            ChangePeriodicCopy command,
            IdSource ids,
            MoveTargetCheck check) {
        ClusterState state = transaction.state();
        if (ProtectedProjects.includes(volume) && (command.hasEnable() || command.hasDisable())) {
            throw refusal("volume " + volume.getName() + " is copied with " + StackLabels.title(volume.getStack())
                    + "; use \"" + StackLabels.command("protect", volume.getStack()) + "\"");
        }
        switch (command.getChangeCase()) {
            case ENABLE -> enable(transaction, volume, command.getEnable());
            case DISABLE ->
                PeriodicCopies.put(
                        transaction, volume.toBuilder().clearPeriodicWish().build());
            case COPY_NOW -> copyNow(transaction, now, require(state, volume));
            case ACCEPT_EMPTY -> acceptEmpty(transaction, now, volume, require(state, volume));
            case FAIL_OVER -> failOver(transaction, now, volume, command.getFailOver(), check);
            case FAIL_BACK -> {
                String homeId = volume.getPeriodic().hasSet()
                        ? require(state, volume).homeId()
                        : volume.getPeriodic().getHomeId();
                if (homeId.isEmpty()) {
                    throw refusal("volume " + volume.getName()
                            + " has not failed over; to choose another node, run \"skep volume move " + volume.getName()
                            + " --to NODE\"");
                }
                return new MoveCommands(ids, check)
                        .handle(
                                transaction,
                                now,
                                MoveVolume.newBuilder()
                                        .setName(volume.getName())
                                        .setTargetId(homeId)
                                        .build());
            }
            case FORGET_KEPT ->
                (volume.getPeriodic().hasSet() ? require(state, volume) : new PeriodicSet(List.of(volume)))
                        .edit(
                                transaction,
                                (member, next) -> next.clearCopyChanges()
                                        .clearKept()
                                        .addAllKept(member.getPeriodic().getKeptList().stream()
                                                .filter(PeriodicOperations::isAwaited)
                                                .toList()));
            case CHANGE_NOT_SET -> throw Lookups.invalidArgument();
        }
        return CommandResults.ofId(volume.getName());
    }

    private static void enable(Transaction transaction, VolumeRecord volume, PeriodicSettings settings) {
        String prefix = "cannot copy volume " + volume.getName() + " periodically: ";
        if (volume.getKind() == VolumeRecord.Kind.SHARED) {
            throw refusal(prefix + "it is on the cluster file system");
        } else if (volume.getReplication().getWanted()) {
            throw refusal(
                    prefix + "it is replicated; run \"skep volume replicate --undo " + volume.getName() + "\" first");
        } else if (!volume.getHostPath().isEmpty() && !MountLabels.isReplaceable(volume.getHostPath())) {
            throw refusal(prefix + volume.getHostPath()
                    + " belongs to the host's system; keep the data in a directory such as /srv/NAME");
        } else if ((settings.hasInterval() && !isInRange(settings.getInterval().getSeconds()))
                || (settings.hasAcceptedLoss()
                        && !isInRange(settings.getAcceptedLoss().getSeconds()))) {
            throw new CommandException(
                    Code.INVALID_ARGUMENT,
                    prefix + "the interval and the accepted loss must be between 1 second and " + DURATION_MAX.toDays()
                            + " days");
        } else if (!settings.getDirectory().isEmpty()
                && (!settings.getDirectory().startsWith("/") || MountLabels.isSystemPath(settings.getDirectory()))) {
            throw new CommandException(
                    Code.INVALID_ARGUMENT,
                    prefix + "the standby's directory must be an absolute path outside the system's directories");
        } else if (!settings.getStandbyId().isEmpty()) {
            var _ = Lookups.require(transaction.state(), Kind.NODE, settings.getStandbyId());
        }
        PeriodicCopies.put(
                transaction, volume.toBuilder().setPeriodicWish(settings).build());
    }

    private static boolean isInRange(long seconds) {
        return seconds >= 1 && seconds <= DURATION_MAX.toSeconds();
    }

    /** This is also the way back to a repaired source from an installation that keeps failing. */
    private static void copyNow(Transaction transaction, Instant now, PeriodicSet set) {
        if (!set.shared().hasTakeover()) {
            copyNow(transaction, set);
        } else if (set.shared().getFailures() > 0 && Nodes.isReady(transaction.state(), set.sourceId())) {
            Takeovers.giveUp(transaction, now, set, set.shared().getError());
        } else {
            throw refusal("the standby is taking over volume " + set.first().getName() + "; try again afterwards");
        }
    }

    /** Makes the next pass of a volume's set due, if it has one. */
    public static void requestPass(Transaction transaction, VolumeRecord volume) {
        if (volume.getPeriodic().hasSet() && !PeriodicCopies.set(volume).hasTakeover()) {
            copyNow(transaction, PeriodicSet.recorded(transaction.state(), volume));
        }
    }

    private static void copyNow(Transaction transaction, PeriodicSet set) {
        set.editShared(transaction, next -> next.setDue(true).clearFailures());
    }

    private static void acceptEmpty(Transaction transaction, Instant now, VolumeRecord named, PeriodicSet set) {
        boolean refused =
                set.volumes().stream().anyMatch(volume -> volume.getPeriodic().getEmptied());
        set.edit(
                transaction,
                (volume, next) -> next.clearPass()
                        .setEmptyAccepted(next.getEmptyAccepted()
                                || (refused
                                        ? next.getEmptied()
                                        : volume.getName().equals(named.getName()))));
        copyNow(transaction, now, set.in(transaction.state()));
    }

    /** Repeating the command joins the failover in progress. */
    public static void failOver(
            Transaction transaction,
            Instant now,
            VolumeRecord volume,
            ChangePeriodicCopy.FailOver command,
            MoveTargetCheck check) {
        ClusterState state = transaction.state();
        PeriodicSet set = require(state, volume);
        if (set.shared().hasTakeover()) {
            Takeovers.request(transaction, set);
            return;
        }
        VolumeGroup group = Failover.group(state, volume);
        boolean up = !Nodes.isLost(state, set.sourceId());
        FailoverRules.Obstacle obstacle = FailoverRules.obstacle(state, group, check);
        String problem =
                obstacle == null ? problem(state, group, set, command, up) : obstacle.text() + releaseAdvice(group, up);
        if (problem != null) {
            throw refusal("cannot fail over volume " + volume.getName() + ": " + problem);
        } else if (up) {
            new Activities(state).requireTurn(Activity.ofStack(ActivityKind.RESTORE, volume.getStack(), set.names()));
            set.volumes().forEach(member -> Holds.requireNoOther(member, ""));
        }
        for (VolumeRecord member : group.volumes()) {
            // Its primary may have written alone, so that replica is kept.
            if (!up && Replicas.pair(member).getManual()) {
                ReplicaCommands.adopt(
                        transaction, now, member, Lookups.require(state, Kind.NODE, PeriodicCopies.standbyId(member)));
            }
        }
        Takeovers.begin(
                transaction,
                now,
                set,
                PeriodicTakeover.newBuilder().setRequested(true).setSourceUp(up));
    }

    /** Data that was added just before the loss must not keep the rest from its standby for good. */
    private static String releaseAdvice(VolumeGroup group, boolean up) {
        List<String> uncopied = group.volumes().stream()
                .filter(volume -> !Replicas.isReplicated(volume) && !PeriodicCopies.hasCopy(volume))
                .map(VolumeRecord::getName)
                .toList();
        return up || uncopied.isEmpty() || uncopied.size() == group.volumes().size()
                ? ""
                : "; to go on without that data, run \"skep volume release " + String.join(" ", uncopied) + "\" first";
    }

    private static @Nullable String problem(
            ClusterState state, VolumeGroup group, PeriodicSet set, ChangePeriodicCopy.FailOver command, boolean up) {
        String source = "node " + VolumeRecords.ownerName(state, set.first());
        CompleteCopy copy = PeriodicCopies.copy(set.first());
        if (up && !Nodes.isReady(state, set.sourceId())) {
            return source + " has not reconnected yet; try again when it is up or down";
        } else if (up
                && set.shared().getFailures() == 0
                && group.volumes().stream()
                        .allMatch(volume -> Replicas.primary(Replicas.pair(volume)) == Replicas.Primary.WORKING)) {
            return source + " is up; to lose nothing, run \"skep volume move "
                    + set.first().getName() + " --to "
                    + ShellWords.quote(Nodes.name(state, copy.getLocation().getNodeId())) + "\"";
        } else if (ProtoTimes.instant(copy.getAsOf()).isBefore(ProtoTimes.instant(command.getAsOf()))) {
            return "its copy is from " + PeriodicCopies.time(copy)
                    + ", which is earlier than was confirmed; run the command again";
        }
        return up || set.shared().getLeased() || command.getSourceIsOff()
                ? null
                : source + " holds no lease, so its tasks may still write; switch it off, and add --node-is-off";
    }

    /** Returns whether an adoption on a node means its periodic copy. */
    public static boolean adoptsCopy(VolumeRecord volume, String nodeId) {
        return PeriodicCopies.hasCopy(volume)
                && PeriodicCopies.standbyId(volume).equals(nodeId);
    }

    /** Tells a node to delete its abandoned copies of a volume, and stops naming the files that it has kept. */
    public static void removeCopies(Transaction transaction, VolumeRecord volume, String nodeId) {
        PeriodicState before = volume.getPeriodic();
        PeriodicCopies.put(transaction, PeriodicCopies.with(volume, next -> {
            next.clearAbandoned().clearKept();
            before.getAbandonedList().stream()
                    .filter(copy -> !copy.getLocation().getNodeId().equals(nodeId))
                    .forEach(next::addAbandoned);
            before.getKeptList().stream()
                    .filter(kept -> !kept.getNodeId().equals(nodeId) || PeriodicOperations.isAwaited(kept))
                    .forEach(next::addKept);
        }));
    }

    private static PeriodicSet require(ClusterState state, VolumeRecord volume) {
        if (!volume.getPeriodic().hasSet()) {
            throw refusal("volume " + volume.getName() + " has no periodic copy; see \"skep volume ls\"");
        }
        return PeriodicSet.recorded(state, volume);
    }

    private static CommandException refusal(String text) {
        return new CommandException(Code.FAILED_PRECONDITION, text);
    }
}
