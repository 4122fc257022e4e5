package io.skep.simulation.invariants;

import com.google.protobuf.ByteString;
import io.skep.simulation.environment.ViolationRecorder;
import io.skep.store.ClusterState;
import io.skep.wire.Command;
import io.skep.wire.Config;
import io.skep.wire.RotateData;
import io.skep.wire.Rotation;
import io.skep.wire.Secret;
import io.skep.wire.Service;
import io.skep.wire.ServiceSpec;
import io.skep.wire.Task;
import io.skep.wire.VersionInfo;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/** Checks the versions of secrets and configs: which is current, which services use, and which may be removed. */
public final class RotationRules {
    private static final String RULE = "rotation";

    /** A version of a secret or config. Their names differ in the simulation. */
    private record Item(String id, String name, ByteString data, VersionInfo info) {}

    private final ViolationRecorder verdict;

    RotationRules(ViolationRecorder verdict) {
        this.verdict = verdict;
    }

    private static Map<String, Item> items(ClusterState state) {
        Map<String, Item> items = new TreeMap<>();
        for (Secret each : state.secrets().values()) {
            items.put(
                    each.getId(),
                    new Item(
                            each.getId(),
                            each.getSpec().getAnnotations().getName(),
                            each.getSpec().getData(),
                            each.getVersionInfo()));
        }
        for (Config each : state.configs().values()) {
            items.put(
                    each.getId(),
                    new Item(
                            each.getId(),
                            each.getSpec().getAnnotations().getName(),
                            each.getSpec().getData(),
                            each.getVersionInfo()));
        }
        return items;
    }

    private static boolean changesData(CommittedChange change) {
        return change.before().secrets() != change.after().secrets()
                || change.before().configs() != change.after().configs();
    }

    /** Returns whether an entry may have moved a service to another version. */
    static boolean rotates(CommittedChange change, Service service) {
        if (!changesData(change)) {
            return false;
        }
        Map<String, Item> before = items(change.before());
        Map<String, Item> after = items(change.after());
        return used(service.getSpec()).stream()
                        .map(after::get)
                        .anyMatch(item ->
                                item != null && item.info().getNumber() > 0 && !item.equals(before.get(item.id())))
                || used(change.earlier(service).getSpec()).stream()
                        .map(before::get)
                        .anyMatch(item -> item != null && isRolling(item) && !item.equals(after.get(item.id())));
    }

    private static boolean isRolling(Item item) {
        return item.info().getRotation().getState() == Rotation.State.ROLLING;
    }

    private static Set<String> used(ServiceSpec spec) {
        return Invariants.used(Task.newBuilder().setSpec(spec.getTask()).build());
    }

    void check(CommittedChange change, List<Command> commands) {
        if (!changesData(change)) {
            return;
        }
        ClusterState state = change.after();
        Map<String, Item> before = items(change.before());
        Map<String, Item> after = items(state);
        Map<String, Item> current = new HashMap<>();
        for (Item item : after.values()) {
            require(
                    item.info().getSuperseded() || current.put(item.name(), item) == null,
                    item,
                    "has two current versions");
            Item earlier = before.get(item.id());
            require(earlier == null || earlier.data().equals(item.data()), item, "has changed its content");
        }
        after.values().forEach(item -> require(current.containsKey(item.name()), item, "has no current version"));
        boolean removes = commands.stream().anyMatch(command -> command.hasRemoveSecret() || command.hasRemoveConfig());
        for (Item item : before.values()) {
            if (!after.containsKey(item.id()) && !removes) {
                require(current.containsKey(item.name()), item, "is removed without a command");
                require(!isNeeded(state, item.id()), item, "loses a version that a task or a rollback needs");
            }
            if (isRolling(item) && current.containsKey(item.name())) {
                checkEnd(state, item, Objects.requireNonNull(current.get(item.name())), after);
            }
        }
        if (commands.size() == 1 && commands.getFirst().hasRotateData()) {
            checkStart(change, commands.getFirst().getRotateData(), before, current);
        }
    }

    private void checkStart(
            CommittedChange change, RotateData request, Map<String, Item> before, Map<String, Item> current) {
        Item named = Objects.requireNonNull(
                before.get(request.hasSecretId() ? request.getSecretId() : request.getConfigId()));
        Item item = Objects.requireNonNull(current.get(named.name()));
        if (before.values().stream().anyMatch(other -> other.name().equals(item.name()) && isRolling(other))
                || item.info().getRotation().getState() == Rotation.State.ROLLED_BACK) {
            return;
        }
        require(item.data().equals(request.getData()), item, "does not have the content of its rotation");
        for (Service service : change.after().services().values()) {
            ServiceSpec earlier = change.earlier(service).getSpec();
            boolean uses = used(earlier).stream()
                    .map(before::get)
                    .anyMatch(other -> other != null && other.name().equals(item.name()));
            if (uses && request.getUpdateServices() && !change.rolledBack(service)) {
                require(
                        used(service.getSpec()).contains(item.id()),
                        item,
                        "is not rotated in " + TaskPredicates.name(service));
                require(
                        withoutIds(earlier).equals(withoutIds(service.getSpec())),
                        item,
                        "changes more than its ID in " + TaskPredicates.name(service));
                require(
                        change.earlier(service)
                                        .getJobStatus()
                                        .getJobIteration()
                                        .equals(service.getJobStatus().getJobIteration())
                                || service.hasSchedule(),
                        item,
                        "runs job " + TaskPredicates.name(service) + " again");
            }
        }
    }

    private static ServiceSpec withoutIds(ServiceSpec spec) {
        ServiceSpec.Builder plain = spec.toBuilder();
        plain.getTaskBuilder().getContainerBuilder().getSecretsBuilderList().forEach(each -> each.clearSecretId());
        plain.getTaskBuilder().getContainerBuilder().getConfigsBuilderList().forEach(each -> each.clearConfigId());
        return plain.build();
    }

    /** A rotation ends with all its services on the new version, or with none. */
    private void checkEnd(ClusterState state, Item rolled, Item current, Map<String, Item> items) {
        Rotation rotation = rolled.info().getRotation();
        Rotation.State outcome = current.info().getRotation().getState();
        if (outcome == Rotation.State.ROLLED_BACK) {
            require(current.id().equals(rotation.getPreviousId()), rolled, "is not back at its previous version");
        }
        for (Rotation.RotatedService each : rotation.getServicesList()) {
            Service service = state.services().get(each.getServiceId());
            if (service == null) {
                continue;
            }
            Set<String> used = used(service.getSpec());
            String name = TaskPredicates.name(service);
            if (outcome == Rotation.State.ROLLED_BACK) {
                require(
                        !used.contains(rolled.id()),
                        rolled,
                        "is rolled back, but " + name + " keeps the failed version");
            } else if (outcome == Rotation.State.COMPLETED) {
                boolean old = used.stream()
                        .map(items::get)
                        .anyMatch(item -> item != null
                                && item.name().equals(rolled.name())
                                && !item.id().equals(rolled.id()));
                require(
                        !old && !(used.contains(rolled.id()) && TaskPredicates.isPaused(service)),
                        rolled,
                        "is rotated although " + name + " has failed");
            }
        }
    }

    private static boolean isNeeded(ClusterState state, String id) {
        return state.services().values().stream()
                        .anyMatch(service -> used(service.getSpec()).contains(id)
                                || used(service.getPreviousSpec()).contains(id))
                || state.tasks().values().stream()
                        .anyMatch(task -> TaskPredicates.isLive(task) && Invariants.uses(task, id));
    }

    private void require(boolean holds, Item item, String otherwise) {
        if (!holds) {
            throw verdict.violation(RULE, item.name() + " " + otherwise);
        }
    }

    /** Describes a rotation or old version that prevents convergence, or returns null. */
    public static @Nullable String missing(ClusterState state) {
        for (Item item : items(state).values()) {
            if (isRolling(item)) {
                return "the rotation of " + item.name() + " does not end";
            } else if (item.info().getSuperseded() && !isNeeded(state, item.id())) {
                return "an old version of " + item.name() + " is not removed";
            }
        }
        return null;
    }
}
