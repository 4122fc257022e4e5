package io.skep.api;

import com.google.protobuf.Message;
import io.skep.common.Nearest;
import io.skep.control.Explainer;
import io.skep.control.Explanation;
import io.skep.store.ClusterState;
import io.skep.store.Kind;
import io.skep.wire.Node;
import io.skep.wire.Service;
import io.skep.wire.Task;
import java.time.InstantSource;
import java.util.Comparator;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.UnaryOperator;
import java.util.stream.Stream;

/** {@code /skep/why/NAME}: explains the state of a service, task or node. A Skep extension. */
final class WhyEndpoints {
    private static final Set<String> TYPES = Set.of("", "service", "task", "node");

    private final Gate gate;
    private final UnaryOperator<ClusterState> sight;
    private final InstantSource clock = InstantSource.system();

    /**
     * Makes the endpoint.
     *
     * @param gate to the whole cluster, as what nobody may see can be the reason
     * @param sight what of a state the caller may see, and is told of
     */
    WhyEndpoints(Gate gate, UnaryOperator<ClusterState> sight) {
        this.gate = gate;
        this.sight = sight;
    }

    void addTo(Router router) {
        router.add("GET", "/skep/why/{name...}", this::explain);
    }

    private Reply explain(Call call) {
        String type = call.query("type");
        if (!TYPES.contains(type)) {
            throw new ApiException(400, "invalid type \"" + type + "\": expected service, task or node");
        }
        ClusterState state = gate.cluster().read();
        ClusterState seen = sight.apply(state);
        Object found = find(seen, type, call.path("name"));
        Explainer explainer = new Explainer(state, seen, clock.instant());
        return json(
                switch (found) {
                    case Service service -> explainer.explain(whole(state, Kind.SERVICE, service));
                    case Task task -> explainer.explain(whole(state, Kind.TASK, task));
                    default -> explainer.explain(whole(state, Kind.NODE, (Node) found));
                });
    }

    /** What a caller sees of an object can lack what tells its versions apart. */
    private static <T extends Message> T whole(ClusterState state, Kind<T> kind, T seen) {
        T whole = state.table(kind).get(kind.id(seen));
        return whole == null ? seen : whole;
    }

    /** Finds what is meant, also by the short name of a task: that of the newest in its slot. */
    private static Object find(ClusterState state, String type, String name) {
        List<Kind<?>> kinds = Stream.<Kind<?>>of(Kind.SERVICE, Kind.NODE, Kind.TASK)
                .filter(kind -> type.isEmpty() || kind.toString().equals(type))
                // The exact name of one kind wins over an id prefix of another.
                .sorted(Comparator.comparing(kind -> !Lookup.isExact(state, kind, name)))
                .toList();
        for (Kind<?> kind : kinds) {
            try {
                return Lookup.find(state, kind, name);
            } catch (ApiException e) {
                if (e.status() != 404) {
                    throw e;
                }
            }
        }
        Task task = type.isEmpty() || type.equals("task") ? Explainer.newestOf(state, name) : null;
        if (task != null) {
            return task;
        }
        throw new ApiException(
                404,
                "no such " + (type.isEmpty() ? "service, task or node" : type) + ": " + name + nearest(state, name));
    }

    private static String nearest(ClusterState state, String name) {
        TreeSet<String> names = new TreeSet<>();
        state.services()
                .values()
                .forEach(service -> names.add(service.getSpec().getAnnotations().getName()));
        state.nodes().values().forEach(node -> names.add(Lookup.nodeName(node)));
        return names.isEmpty() ? "" : "; did you mean " + Nearest.to(name, names.stream()) + "?";
    }

    private static Reply json(Explanation explanation) {
        return Reply.json(JsonOut.object(out -> {
            out.text("Kind", explanation.kind());
            out.text("ID", explanation.id());
            out.text("Name", explanation.name());
            out.text("Summary", explanation.summary());
            out.array("Findings", explanation.findings(), WhyEndpoints::write);
        }));
    }

    private static void write(JsonOut out, Explanation.Finding finding) {
        out.texts("Subjects", finding.subjects());
        out.number("More", finding.more());
        out.text("Text", finding.text());
        out.array("Nodes", finding.places(), (place, value) -> {
            place.texts("Names", value.names());
            place.number("More", value.more());
            place.texts("Reasons", value.reasons());
        });
        out.array("Hints", finding.hints(), (hint, value) -> {
            hint.text("Text", value.text());
            hint.textOrOmit("Command", value.command());
        });
    }
}
