package io.skep.control.deployment.update;

import io.skep.apitypes.stack.StackFiles;
import io.skep.control.access.CallerPermissions;
import io.skep.control.model.CommandException;
import io.skep.control.model.CommandException.Code;
import io.skep.control.model.ProtoTimes;
import io.skep.control.model.StackUpdates;
import io.skep.store.ClusterState;
import io.skep.store.Kind;
import io.skep.store.Transaction;
import io.skep.wire.StackSource;
import io.skep.wire.StackUpdate;
import java.time.Instant;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * The stored Compose files of stacks.
 *
 * <p>They are objects of their own, because each phase of a deployment rewrites its record. An entry of the history
 * that brings no files refers to the earlier ones, and a rollback to those of the deployment that it returns to.
 */
public final class StackSources {
    private static final int EDITS_MAX = 10;
    private static final int EDIT_BYTES_MAX = 32 << 10;

    /** Allows for Base64, the paths and the options. */
    private static final int ENCODED_BYTES_MAX = 2 * StackFiles.BYTES_MAX;

    private static final int STACK_BYTES_MAX = 1 << 20;

    private StackSources() {}

    /** Returns the number of the deployment whose files apply. It may still await its verdict. */
    public static long current(StackHistory history) {
        StackUpdate latest = history.latest();
        return latest.getPhase() == StackUpdate.Phase.STARTING ? latest.getNumber() : history.current();
    }

    /** Returns the files of a deployment, or null if none are kept. */
    public static @Nullable StackSource of(ClusterState state, String stack, StackHistory history, long number) {
        return state.table(Kind.STACK_SOURCE).get(idOf(state, stack, history, number));
    }

    /** Returns the files that apply now, or those that a removed stack has left; null if none are kept. */
    public static @Nullable StackSource latest(ClusterState state, String stack, StackHistory history) {
        StackSource source = of(state, stack, history, current(history));
        return source != null && !source.hasRemoval()
                ? source
                : RemovedStackFiles.all(state).stream()
                        .filter(each -> each.getStack().equals(stack))
                        .findFirst()
                        .orElse(null);
    }

    private static String idOf(ClusterState state, String stack, StackHistory history, long number) {
        return state.table(Kind.STACK_SOURCE).get(id(stack, number)) != null
                ? id(stack, number)
                : history.entry(number).map(StackUpdate::getSourceId).orElse("");
    }

    private static String id(String stack, long number) {
        return stack + "/" + number;
    }

    /** Returns the changes that were in effect under a deployment and did not come from its files, oldest first. */
    public static List<StackUpdate> otherChanges(StackHistory history, StackSource source, long number) {
        List<StackUpdate> changes = new ArrayList<>();
        long next = number;
        for (StackUpdate entry : history.entries().reversed()) {
            boolean inEffect =
                    entry.getNumber() == next || (entry.getNumber() < next && StackHistory.tookEffect(entry));
            if (!inEffect || entry.getNumber() <= source.getMatched()) {
                continue;
            }
            next = entry.hasReturnsTo() ? entry.getReturnsTo() : history.replacedBy(entry);
            if (!entry.hasReturnsTo()
                    && entry.getServicesCount() > 0
                    && !entry.getSourceId().equals(id(entry.getStack(), entry.getNumber()))) {
                changes.add(entry);
            }
        }
        // The last change of a removed stack is its removal.
        return changes.subList(
                        source.hasRemoval() && number == history.current() ? Math.min(1, changes.size()) : 0,
                        changes.size())
                .reversed();
    }

    /** Gives a new entry of the history the files that apply unless it brings its own. */
    static void inherit(ClusterState state, StackHistory history, StackUpdate.Builder update) {
        StackUpdate undone = state.stackUpdates().get(update.getUndoes());
        StackSource source = of(state, update.getStack(), history, history.current());
        String present = source == null || source.hasRemoval() ? "" : source.getId();
        update.setPreviousSourceId(present).setSourceId(undone == null ? present : undone.getPreviousSourceId());
    }

    /** Stores the files that a new deployment brings. */
    static void attach(Transaction transaction, Instant now, StackUpdate.Builder update, StackSource.Request request) {
        StackSource before = transaction.state().table(Kind.STACK_SOURCE).get(update.getPreviousSourceId());
        update.setSourceId(store(transaction, now, update, update.getNumber(), before, request));
    }

    /** Stores files that change no service, and therefore get no deployment. */
    static String replace(
            Transaction transaction, Instant now, StackUpdate.Builder command, StackSource.Request request) {
        ClusterState state = transaction.state();
        String stack = command.getStack();
        if (StackUpdates.services(state, stack).isEmpty()) {
            throw new CommandException(Code.NOT_FOUND, StackUpdates.title(stack) + " not found; see skep stack ls");
        }
        StackHistory history = new StackHistory(state, stack);
        return store(transaction, now, command, current(history), latest(state, stack, history), request);
    }

    private static String store(
            Transaction transaction,
            Instant now,
            StackUpdate.Builder command,
            long number,
            @Nullable StackSource before,
            StackSource.Request request) {
        if (request.getFiles().size() > ENCODED_BYTES_MAX || request.getEdit().getSerializedSize() > EDIT_BYTES_MAX) {
            throw new CommandException(
                    Code.INVALID_ARGUMENT,
                    "invalid source: as JSON, the files are limited to " + (ENCODED_BYTES_MAX >> 10)
                            + " KiB, and an edit to " + (EDIT_BYTES_MAX >> 10) + " KiB");
        }
        StackSource.Builder source = StackSource.newBuilder()
                .setId(id(command.getStack(), number))
                .setStack(command.getStack())
                .setFiles(request.getFiles())
                // The editor sends the earlier files back, with whatever paths they have.
                .setByAdministrator(isAdministrator(transaction.state(), command)
                        && (request.getFromOrigin() || (before != null && before.getByAdministrator())))
                .setMatched(request.getPartial() && before != null ? before.getMatched() : number);
        if (request.hasEdit()) {
            List<StackSource.Edit> earlier = before == null ? List.of() : before.getEditsList();
            source.addAllEdits(earlier.subList(Math.max(0, earlier.size() + 1 - EDITS_MAX), earlier.size()))
                    .addEdits(request.getEdit().toBuilder()
                            .setAuthor(command.getCaller().getName())
                            .setAt(ProtoTimes.timestamp(now)));
        }
        return transaction.put(Kind.STACK_SOURCE, source.build()).getId();
    }

    private static boolean isAdministrator(ClusterState state, StackUpdate.Builder command) {
        return !command.hasCaller()
                || CallerPermissions.of(CallerPermissions.access(state), command.getCaller())
                        .isAdministrator();
    }

    /**
     * Removes the files that the history no longer needs or that exceed the limit, and those that a removed stack does
     * not {@linkplain RemovedStackFiles keep}.
     */
    static void reap(Transaction transaction, StackIndex index, String stack) {
        ClusterState state = transaction.state();
        Map<String, Integer> sizes = new TreeMap<>();
        index.sources(stack).forEach(source -> sizes.put(source.getId(), source.getSerializedSize()));
        // The end of a deployment causes another check.
        if (sizes.isEmpty() || StackUpdates.isActive(state, stack)) {
            return;
        }
        if (index.hasServices(stack)) {
            long bytes = 0;
            for (String id : needed(state, stack, index.history(state, stack))) {
                bytes += sizes.getOrDefault(id, 0);
                if (bytes <= STACK_BYTES_MAX) {
                    sizes.remove(id);
                }
            }
        } else {
            StackHistory history = index.history(state, stack);
            sizes.remove(RemovedStackFiles.keep(
                    transaction, history, index.sources(stack), of(state, stack, history, history.current())));
        }
        sizes.keySet().forEach(id -> transaction.remove(Kind.STACK_SOURCE, id));
    }

    /** Returns the current files, then those that a rollback can return to, then those of failed deployments. */
    private static Set<String> needed(ClusterState state, String stack, StackHistory history) {
        Set<String> ids = new LinkedHashSet<>();
        ids.add(idOf(state, stack, history, history.current()));
        history.entries().reversed().stream()
                .filter(entry -> entry.getPreviousCount() > 0)
                .forEach(entry -> ids.add(entry.getPreviousSourceId()));
        history.entries().reversed().forEach(entry -> ids.add(entry.getSourceId()));
        return ids;
    }
}
