package io.skep.control.explain;

import io.skep.apitypes.finding.Finding;
import io.skep.apitypes.finding.Finding.Category;
import io.skep.apitypes.finding.Finding.Severity;
import io.skep.apitypes.finding.FindingCode;
import io.skep.apitypes.finding.Hint;
import io.skep.common.HumanDuration;
import io.skep.control.model.ProtoTimes;
import io.skep.control.model.StackUpdates;
import io.skep.control.update.KeptCopies;
import io.skep.control.update.StackHistory;
import io.skep.control.update.UpdateText;
import io.skep.store.ClusterState;
import io.skep.wire.Service;
import io.skep.wire.StackUpdate;
import io.skep.wire.StackUpdate.Phase;
import io.skep.wire.VolumeRecord;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;

/** Names the deployment that a problem of a stack follows within a day, and the commands that undo it. */
public final class RecentDeployments {
    private static final Duration SUSPECTED_FOR = Duration.ofDays(1);

    private final ClusterState state;
    private final ClusterState visible;
    private final Instant now;
    private final Map<String, Optional<Finding>> byStack = new HashMap<>();

    /** @param visible the caller's view, which decides whether a deployment is named */
    public RecentDeployments(ClusterState state, ClusterState visible, Instant now) {
        this.state = state;
        this.visible = visible;
        this.now = now;
    }

    /** Returns a finding with its stack's recent deployment. A notice reports no fault, and stays as it is. */
    public Finding addTo(Finding finding) {
        // The findings of this category are about a deployment already.
        Optional<Finding> recent = finding.severity() == Severity.NOTICE || finding.category() == Category.STACK
                ? Optional.empty()
                : of(stackOf(finding.subject()));
        // The detail comes first, because a notification cuts long details.
        return recent.map(deployment -> finding.withDetails(
                                Stream.concat(Stream.of(deployment.message()), finding.details().stream())
                                        .toList())
                        .withHints(Stream.concat(finding.hints().stream(), deployment.hints().stream())
                                .toList()))
                .orElse(finding);
    }

    private String stackOf(Finding.Subject subject) {
        Service service = subject.type().equals("service") ? state.services().get(subject.id()) : null;
        VolumeRecord volume = subject.type().equals("volume") ? state.volumes().get(subject.id()) : null;
        if (service != null) {
            return StackUpdates.stackOf(service);
        }
        return volume != null ? volume.getStack() : subject.type().equals("stack") ? subject.name() : "";
    }

    Optional<Finding> of(String stack) {
        return stack.isEmpty() || state.stackUpdates().size() == 0
                ? Optional.empty()
                : byStack.computeIfAbsent(stack, this::find);
    }

    private Optional<Finding> find(String stack) {
        StackHistory history = new StackHistory(state, stack);
        List<StackUpdate> recent = history.entries().stream()
                .filter(update -> !StackUpdates.isEdit(update) && !(StackUpdates.isDirect(update) && update.getFirst()))
                .filter(update -> (update.getAppliedCount() > 0 || StackHistory.tookEffect(update))
                        && visible.stackUpdates().get(update.getId()) != null
                        && (!update.hasFinishedAt() || isRecent(update)))
                .toList();
        if (recent.isEmpty()) {
            return Optional.empty();
        }
        StackUpdate last = recent.getLast();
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
        Optional<StackUpdate> current =
                recent.reversed().stream().filter(StackHistory::tookEffect).findFirst();
        String text = Stream.concat(Stream.of(last), current.stream())
                .distinct()
                .map(this::describe)
                .reduce((later, earlier) -> later + "; " + earlier)
                .orElseThrow();
        return Optional.of(Finding.of(
                FindingCode.DEPLOYMENT_RECENT,
                text,
                current.map(update -> undo(history, update)).orElse(List.of())));
    }

    /** A stack that was removed and created again owes nothing to its earlier deployments. */
    private boolean isRecent(StackUpdate update) {
        Instant finished = ProtoTimes.instant(update.getFinishedAt());
        return finished.plus(SUSPECTED_FOR).isAfter(now)
                && StackUpdates.services(state, update.getStack()).stream()
                        .anyMatch(
                                service -> !ProtoTimes.instant(service.getMeta().getCreatedAt())
                                        .isAfter(finished));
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
        String advice = "if deployment " + update.getNumber() + " is the cause, undo it";
        if (update.getPreviousCount() > 0) {
            hints.add(new Hint(advice, history.undoCommand(update, false)));
        }
        if (KeptCopies.isRestorable(state, update)) {
            hints.add(new Hint(
                    "or also return to the copy " + KeptCopies.name(update) + ", which sets aside all writes since",
                    history.undoCommand(update, true)));
        }
        return hints;
    }
}
