package io.skep.control.deployment.update;

import io.skep.common.text.ShellWords;
import io.skep.control.model.StackUpdates;
import io.skep.store.ClusterState;
import io.skep.wire.StackUpdate;
import io.skep.wire.StackUpdate.Phase;
import java.util.List;
import java.util.Optional;
import java.util.function.Predicate;

/**
 * The deployments of one stack, and what is kept to return to them.
 *
 * <p>A record holds the specs and the copy from just before it, so a return to deployment N uses the record that
 * replaced N. Number 0 stands for what the stack was before its first recorded deployment.
 */
public final class StackHistory {
    private final String stack;
    private final List<StackUpdate> entries;

    public StackHistory(ClusterState state, String stack) {
        this(stack, StackUpdates.history(state, stack));
    }

    /** @param entries oldest first */
    StackHistory(String stack, List<StackUpdate> entries) {
        this.stack = stack;
        this.entries = entries;
    }

    /** Returns all deployments, oldest first. */
    public List<StackUpdate> entries() {
        return entries;
    }

    /** Returns the newest entry, or an empty one with the number 0. */
    StackUpdate latest() {
        return entries.isEmpty() ? StackUpdate.getDefaultInstance() : entries.getLast();
    }

    /** Returns whether a deployment has finished and left the stack with other specs or data. */
    public static boolean tookEffect(StackUpdate update) {
        return update.hasFinishedAt()
                && (update.getPhase() == Phase.SUCCEEDED
                        || update.getKeptServicesCount() > 0
                        || (update.getPhase() != Phase.ROLLED_BACK && update.getAppliedCount() > 0));
    }

    public static boolean isRollback(StackUpdate update) {
        return !update.getUndoes().isEmpty();
    }

    /** Returns the number of the deployment that is in effect. */
    public long current() {
        return last(StackHistory::wasApplied)
                .map(last -> tookEffect(last) ? last.getNumber() : replacedBy(last))
                .orElse(0L);
    }

    /** Returns whether a deployment changed the stack, even if that was undone. */
    static boolean wasApplied(StackUpdate update) {
        return tookEffect(update) || update.getPhase() == Phase.ROLLED_BACK;
    }

    /** Returns the number of the deployment that an edit was made to. Any other entry's number stays as it is. */
    long beforeEdits(long number) {
        // An edit may have left the history before its deployment.
        if (entry(number).filter(update -> !StackUpdates.isEdit(update)).isPresent()) {
            return number;
        }
        return last(update -> update.getNumber() < number && wasApplied(update) && !StackUpdates.isEdit(update))
                .map(update -> tookEffect(update) ? update.getNumber() : beforeEdits(replacedBy(update)))
                .orElse(0L);
    }

    /** Returns the number of the deployment whose specs and data a record holds. */
    public long replacedBy(StackUpdate update) {
        return update.hasReplaces()
                ? update.getReplaces()
                : last(earlier -> earlier.getNumber() < update.getNumber() && tookEffect(earlier))
                        .map(StackUpdate::getNumber)
                        .orElse(0L);
    }

    public Optional<StackUpdate> entry(long number) {
        return last(update -> update.getNumber() == number);
    }

    /** Returns the record that holds the specs of a deployment. */
    public Optional<StackUpdate> specsOf(long number) {
        return last(update -> update.hasFinishedAt() && update.getPreviousCount() > 0 && replacedBy(update) == number);
    }

    /** Returns the record that holds a copy of the data as a deployment left it. */
    public Optional<StackUpdate> copyOf(long number) {
        return last(update -> KeptCopies.exists(update) && replacedBy(update) == number);
    }

    /** Returns the number to return to if the last change is an edit, which a rollback without a number looks past. */
    public Optional<Long> beforeLastEdit() {
        return Optional.of(latest())
                .filter(last -> StackUpdates.isEdit(last) && last.getServicesCount() > 0 && last.getPreviousCount() > 0)
                .map(this::replacedBy);
    }

    /** Returns the command that undoes a deployment and all later ones. */
    public String undoCommand(StackUpdate update, boolean data) {
        return "skep stack rollback " + ShellWords.quote(stack) + " --to " + replacedBy(update)
                + (data ? " --data" : "");
    }

    public String command() {
        return "skep stack history " + ShellWords.quote(stack);
    }

    Optional<StackUpdate> last(Predicate<StackUpdate> matches) {
        return entries.reversed().stream().filter(matches).findFirst();
    }
}
