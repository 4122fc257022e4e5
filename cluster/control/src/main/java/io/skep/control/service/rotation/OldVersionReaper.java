package io.skep.control.service.rotation;

import io.skep.common.StackRecords;
import io.skep.common.label.SkepLabel;
import io.skep.common.label.StackLabels;
import io.skep.control.model.Loop;
import io.skep.control.model.StackUpdates;
import io.skep.control.model.TaskStates;
import io.skep.store.ClusterState;
import io.skep.store.Event;
import io.skep.store.Kind;
import io.skep.store.Transaction;
import io.skep.wire.Annotations;
import io.skep.wire.Config;
import io.skep.wire.Service;
import io.skep.wire.StackUpdate;
import io.skep.wire.Task;
import java.time.Instant;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.Map;
import java.util.Objects;
import java.util.SequencedSet;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Removes a superseded version of a secret or config when no service spec, previous spec, live task, running rotation,
 * safe update or rollback record of its stack needs it. The current version is never removed.
 *
 * <p>For each old version it caches one object that needs it, and searches again only when that object releases it.
 */
public final class OldVersionReaper implements Loop {

    private record OldVersion(DataKind kind, String id) {}

    private final SequencedSet<OldVersion> toCheck = new LinkedHashSet<>();
    /** By the ID of the service, task, record or current version that needs them. */
    private final Map<String, Set<OldVersion>> held = new HashMap<>();

    public OldVersionReaper(ClusterState state) {
        for (DataKind kind : DataKind.values()) {
            kind.all(state).forEach(this::queue);
        }
    }

    private void queue(@Nullable DataVersion version) {
        if (version != null && !version.isCurrent()) {
            toCheck.add(new OldVersion(version.kind(), version.id()));
        }
    }

    @Override
    public void observe(Event<?> event, ClusterState state) {
        if (event.kind() == Kind.SECRET || event.kind() == Kind.CONFIG) {
            queue(DataVersion.ofObject(event.after()));
        }
        if (!held.isEmpty() && !(event.after() instanceof Task task && isLive(task))) {
            toCheck.addAll(Objects.requireNonNullElse(held.remove(event.id()), Set.of()));
        }
    }

    @Override
    public void act(Transaction transaction, Instant now) {
        while (!toCheck.isEmpty() && !transaction.isFull()) {
            OldVersion old = toCheck.removeFirst();
            DataVersion version = old.kind().get(transaction.state(), old.id());
            if (version == null || version.isCurrent()) {
                continue;
            }
            String holder = holder(transaction.state(), version);
            if (holder == null) {
                transaction.remove(old.kind().table(), old.id());
            } else {
                held.computeIfAbsent(holder, _ -> new LinkedHashSet<>()).add(old);
            }
        }
    }

    /** Returns the ID of an object that needs a version, or null. */
    private static @Nullable String holder(ClusterState state, DataVersion version) {
        DataVersion current = version.current(state);
        if (current.isRolling()) {
            return current.id();
        }
        for (Service service : state.services().values()) {
            if (version.isUsedBy(service.getSpec().getTask())
                    || version.isUsedBy(service.getPreviousSpec().getTask())) {
                return service.getId();
            }
        }
        for (Task task : state.tasks().values()) {
            if (isLive(task) && version.isUsedBy(task.getSpec())) {
                return task.getId();
            }
        }
        for (StackUpdate update : state.stackUpdates().values()) {
            if (StackUpdates.specs(update).anyMatch(spec -> version.isUsedBy(spec.getTask()))) {
                return update.getId();
            }
        }
        for (Config config : state.configs().values()) {
            if (isKeptBy(config.getSpec().getAnnotations(), version)) {
                return config.getId();
            }
        }
        return null;
    }

    private static boolean isKeptBy(Annotations record, DataVersion version) {
        String stack = version.annotations().getLabelsOrDefault(StackLabels.NAMESPACE, "");
        return record.getLabelsOrDefault(SkepLabel.VERSIONS_KEEP.key(), "").contains(version.id())
                && StackRecords.isRecord(record.getName())
                && stack.equals(record.getLabelsOrDefault(StackLabels.NAMESPACE, ""));
    }

    private static boolean isLive(Task task) {
        return TaskStates.isDesired(task) && !TaskStates.isTerminal(task);
    }

    @Override
    public @Nullable Instant nextWake() {
        return null;
    }
}
