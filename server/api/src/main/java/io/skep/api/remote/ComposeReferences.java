package io.skep.api.remote;

import io.skep.api.engine.ContainerList;
import io.skep.apitypes.ApiException;
import io.skep.common.container.ComposeNames;
import io.skep.common.label.SkepLabel;
import io.skep.control.data.mount.UserStopPolicies;
import io.skep.engine.Engine;
import io.skep.operations.ObjectLookup;
import io.skep.store.ClusterState;
import io.skep.wire.TaskState;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Resolves the names that Docker Compose gave to containers, so that scripts with {@code docker exec} keep working. */
final class ComposeReferences {
    private static final Set<String> OPERATIONS = Set.of("json", "exec", "logs", "archive", "top", "stats", "restart");

    /** Only for a task that stays stopped. Any other would be replaced at once, while a script copies its data. */
    private static final Set<String> STOP_OPERATIONS = Set.of("stop", "kill", "wait", "start");

    private static final Pattern ID = Pattern.compile("[0-9a-f]{12,64}");

    private ComposeReferences() {}

    static boolean applyTo(String route) {
        return OPERATIONS.contains(operation(route)) || STOP_OPERATIONS.contains(operation(route));
    }

    private static String operation(String route) {
        return route.substring(route.lastIndexOf('/') + 1);
    }

    /**
     * Returns the name of the running or stopped task that a name stands for, or null. This node's tasks come first, as
     * two hosts may have used one name.
     */
    static @Nullable String taskName(@Nullable Engine engine, ClusterState state, String route, String name) {
        if (ID.matcher(name).matches()
                || (engine != null
                        && engine.containers().find(record -> record.getName().equals(name)) != null)) {
            return null;
        }
        boolean any = OPERATIONS.contains(operation(route));
        Stream<Map.Entry<String, Map<String, String>>> local = Stream.ofNullable(engine)
                .flatMap(each -> each.containers().listed().stream())
                .filter(container ->
                        container.taskLink().outlastsStop() || (any && ContainerList.isUp(container.record())))
                .map(container -> container.record())
                .filter(record -> record.getConfig().containsLabels("com.docker.swarm.task.id"))
                .map(record -> Map.entry(record.getName(), record.getConfig().getLabelsMap()));
        String found = match(local, name);
        if (found == null && any) {
            found = state.tasks().values().stream()
                    .filter(task -> task.hasOneOff()
                            && task.getStatus().getState() == TaskState.RUNNING
                            && name.equals(task.getAnnotations().getLabelsMap().get(SkepLabel.CONTAINER_NAME.key())))
                    .map(task -> ObjectLookup.taskName(state, task))
                    .findFirst()
                    .orElse(null);
        }
        return found != null
                ? found
                : match(
                        state.tasks().values().stream()
                                .filter(task ->
                                        (any && task.getStatus().getState() == TaskState.RUNNING && !task.hasOneOff())
                                                || UserStopPolicies.outlastsStop(state, task))
                                .map(task -> Map.entry(
                                        ObjectLookup.taskName(state, task),
                                        task.getServiceAnnotations().getLabelsMap())),
                        name);
    }

    /** @param tasks their names and labels */
    private static @Nullable String match(Stream<Map.Entry<String, Map<String, String>>> tasks, String name) {
        List<String> matches = tasks.filter(task ->
                        ComposeNames.ofTask(task.getKey(), task.getValue()).contains(name))
                .map(Map.Entry::getKey)
                .toList();
        if (matches.stream().map(task -> task.split("\\.", 2)[0]).distinct().count() > 1) {
            throw new ApiException(
                    400, "container name " + name + " is ambiguous; use one of " + String.join(", ", matches));
        }
        return matches.isEmpty() ? null : matches.getFirst();
    }
}
