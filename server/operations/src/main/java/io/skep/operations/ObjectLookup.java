package io.skep.operations;

import com.google.protobuf.Message;
import io.skep.apitypes.ApiException;
import io.skep.control.model.Nodes;
import io.skep.store.ClusterState;
import io.skep.store.Kind;
import io.skep.wire.Node;
import io.skep.wire.Service;
import io.skep.wire.Task;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.function.Predicate;

/** Resolves a user's reference to a cluster object: by ID, then by name, then by ID prefix. */
public final class ObjectLookup {
    private ObjectLookup() {}

    /**
     * Finds an object.
     *
     * @throws ApiException 404 if none matches, 400 if the reference is ambiguous
     */
    public static <T extends Message> T find(ClusterState state, Kind<T> kind, String input) {
        T byId = state.table(kind).get(input);
        if (byId != null) {
            return byId;
        }
        List<T> named = new ArrayList<>();
        for (T object : state.table(kind).values()) {
            if (name(state, kind, object).equals(input)) {
                named.add(object);
            }
        }
        if (named.isEmpty() && !input.isEmpty()) {
            named = state.table(kind).withIdPrefix(input);
        }
        if (named.isEmpty()) {
            throw new ApiException(404, kind + " " + input + " not found");
        }
        if (named.size() > 1) {
            throw new ApiException(400, kind + " " + input + " is ambiguous (" + named.size() + " matches found)");
        }
        return named.getFirst();
    }

    /** Finds a node, preferring the ready one: a host that has joined again is listed twice under its name. */
    public static Node findReadyNode(ClusterState state, String input) {
        List<Node> ready = list(state, Kind.NODE, node -> nodeName(node).equals(input) && Nodes.isReady(node));
        return ready.size() == 1 && state.nodes().get(input) == null ? ready.getFirst() : find(state, Kind.NODE, input);
    }

    /** Finds a node to remove. Of several with one name, that is the only one that is down. */
    public static Node findLostNode(ClusterState state, String input) {
        List<Node> down = list(state, Kind.NODE, node -> nodeName(node).equals(input) && Nodes.isDown(node));
        return down.size() == 1 && state.nodes().get(input) == null ? down.getFirst() : find(state, Kind.NODE, input);
    }

    /** Whether the input is the full id or the name of an object; that wins over any id prefix. */
    public static <T extends Message> boolean isExact(ClusterState state, Kind<T> kind, String input) {
        return state.table(kind).get(input) != null
                || state.table(kind).values().stream()
                        .anyMatch(object -> name(state, kind, object).equals(input));
    }

    private static <T extends Message> String name(ClusterState state, Kind<T> kind, T object) {
        return switch (object) {
            case Node node -> nodeName(node);
            case Task task -> taskName(state, task);
            default -> kind.name(object);
        };
    }

    /** Returns a node's display name: the name in its spec, or else its host name. */
    public static String nodeName(Node node) {
        String given = node.getSpec().getAnnotations().getName();
        return given.isEmpty() ? node.getDescription().getHostname() : given;
    }

    public static String taskName(ClusterState state, Task task) {
        Service service = state.services().get(task.getServiceId());
        String serviceName = service == null
                ? task.getServiceAnnotations().getName()
                : service.getSpec().getAnnotations().getName();
        return TaskNames.of(task, serviceName);
    }

    /** Returns the matching objects, sorted by ID. */
    public static <T extends Message> List<T> list(ClusterState state, Kind<T> kind, Predicate<T> wanted) {
        return state.table(kind).values().stream()
                .filter(wanted)
                .sorted(Comparator.comparing(kind::id))
                .toList();
    }
}
