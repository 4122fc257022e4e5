package io.skep.control.status.explain;

import io.skep.apitypes.finding.Finding;
import io.skep.apitypes.finding.Finding.Category;
import io.skep.apitypes.finding.Finding.Severity;
import io.skep.apitypes.finding.FindingCode;
import io.skep.apitypes.finding.Hint;
import io.skep.common.text.HumanDuration;
import io.skep.control.data.mount.NamedMount;
import io.skep.control.deployment.update.KeptCopies;
import io.skep.control.deployment.update.StackHistory;
import io.skep.control.deployment.update.UpdateText;
import io.skep.control.model.ProtoTimes;
import io.skep.control.model.StackUpdates;
import io.skep.store.ClusterState;
import io.skep.wire.Service;
import io.skep.wire.StackUpdate;
import io.skep.wire.StackUpdate.Phase;
import io.skep.wire.VolumeRecord;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** Names the deployment that may have caused a problem of a service, and the commands that undo it. */
public final class RecentDeployments {
    private final ClusterState state;
    private final ClusterState visible;
    private final Instant now;
    private final Predicate<Service> awaitsNode;
    private final Map<String, StackHistory> histories = new HashMap<>();

    /** @param visible the caller's view, which decides whether a deployment is named */
    public RecentDeployments(ClusterState state, ClusterState visible, Instant now) {
        this.state = state;
        this.visible = visible;
        this.now = now;
        this.awaitsNode = FindingCauses.awaitsNode(state, now);
    }

    /** Returns a finding with the deployment that may have caused it. A notice reports no fault, and stays as it is. */
    public Finding addTo(Finding finding) {
        Optional<Finding> recent = finding.severity() == Severity.NOTICE ? Optional.empty() : of(services(finding));
        // The detail comes first, because a notification cuts long details.
        return recent.map(deployment -> finding.withDetails(
                                Stream.concat(Stream.of(deployment.message()), finding.details().stream())
                                        .toList())
                        .withHints(Stream.concat(finding.hints().stream(), deployment.hints().stream())
                                .toList()))
                .orElse(finding);
    }

    /** Returns the services whose specs can cause a finding. None explains a lost standby or registry, for example. */
    private List<Service> services(Finding finding) {
        String id = finding.subject().id();
        if (finding.code() == FindingCode.BACKUP_SUSPECT) {
            VolumeRecord volume = state.volumes().get(id);
            return volume == null
                    ? List.of()
                    : StackUpdates.services(state, volume.getStack()).stream()
                            .filter(service -> NamedMount.ofAllSlots(state, service).stream()
                                    .anyMatch(mount -> mount.name().equals(id)))
                            .toList();
        }
        boolean followsFromSpec = finding.category() == Category.SERVICE
                || finding.category() == Category.PROXY
                || finding.code() == FindingCode.UPDATE_PAUSED
                || finding.code() == FindingCode.MOUNT_BYPASSED;
        return followsFromSpec ? Stream.ofNullable(state.services().get(id)).toList() : List.of();
    }

    /** Returns the latest suspect among the changes to these services of one stack. */
    Optional<Finding> of(List<Service> services) {
        if (services.isEmpty() || state.stackUpdates().size() == 0) {
            return Optional.empty();
        }
        StackHistory history = histories.computeIfAbsent(
                StackUpdates.stackOf(services.getFirst()), stack -> new StackHistory(state, stack));
        return services.stream()
                .filter(awaitsNode.negate())
                .map(service -> new SuspectChanges(state, service, now).in(history))
                .filter(suspects -> !suspects.isEmpty()
                        && suspects.stream()
                                .allMatch(each -> visible.stackUpdates().get(each.getId()) != null))
                .max(Comparator.comparingLong(suspects -> suspects.getFirst().getNumber()))
                .flatMap(suspects -> finding(history, suspects));
    }

    private Optional<Finding> finding(StackHistory history, List<StackUpdate> suspects) {
        StackUpdate last = suspects.getFirst();
        if (!last.hasFinishedAt()) {
            // A safe update has its own finding, and one that is turning back needs no advice.
            if (!last.getRequest().getPlain() || last.getPhase() != Phase.STARTING) {
                return Optional.empty();
            }
            List<Hint> cancel = last.getFirst()
                    ? List.of()
                    : List.of(new Hint("undo deployment " + last.getNumber(), UpdateText.rollbackCommand(last)));
            return Optional.of(Finding.of(FindingCode.DEPLOYMENT_IN_PROGRESS, name(last) + " is in progress", cancel));
        }
        return Optional.of(Finding.of(
                FindingCode.DEPLOYMENT_RECENT,
                suspects.stream().map(this::describe).collect(Collectors.joining("; ")),
                StackHistory.tookEffect(suspects.getLast()) ? undo(history, suspects.getLast()) : List.of()));
    }

    private static String name(StackUpdate update) {
        String origin = update.hasReturnsTo()
                ? "a rollback to " + update.getReturnsTo()
                : update.getRequest().getOrigin();
        return "deployment " + update.getNumber() + (origin.isEmpty() ? "" : " (" + origin + ")");
    }

    private String describe(StackUpdate update) {
        Duration age = Duration.between(ProtoTimes.instant(update.getFinishedAt()), now);
        String ago = " " + HumanDuration.format(age.isNegative() ? Duration.ZERO : age) + " ago";
        return name(update)
                + switch (update.getPhase()) {
                    case ROLLED_BACK -> " failed and was undone" + ago;
                    case FAILED ->
                        " failed" + ago + ", and its changes stay"
                                + (update.getKeptReason().isEmpty() ? "" : ", because " + update.getKeptReason());
                    default -> " changed " + StackUpdates.title(update.getStack()) + ago;
                };
    }

    private List<Hint> undo(StackHistory history, StackUpdate update) {
        List<Hint> hints = new ArrayList<>();
        String advice = "if deployment " + update.getNumber() + " is the cause, undo it"
                + (update.getNumber() == history.current() ? "" : " and all later ones");
        if (update.getPreviousCount() > 0) {
            hints.add(new Hint(advice, history.undoCommand(update, false)));
        }
        if (KeptCopies.isRestorable(state, update)) {
            hints.add(new Hint(
                    "or also return to the copy " + KeptCopies.name(update)
                            + ", which keeps later writes only as old data",
                    history.undoCommand(update, true)));
        }
        return hints;
    }
}
