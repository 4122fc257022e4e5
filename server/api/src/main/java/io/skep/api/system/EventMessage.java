package io.skep.api.system;

import com.google.protobuf.Timestamp;
import io.skep.api.http.Filters;
import io.skep.api.http.JsonOut;
import io.skep.api.json.EnumNames;
import io.skep.common.ApiVersion;
import io.skep.common.EngineEvent;
import io.skep.common.Times;
import io.skep.control.model.Nodes;
import io.skep.operations.ObjectLookup;
import io.skep.store.Event;
import io.skep.store.Kind;
import io.skep.wire.Config;
import io.skep.wire.Network;
import io.skep.wire.Node;
import io.skep.wire.Secret;
import io.skep.wire.Service;
import io.skep.wire.Task;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * A {@code docker events} message about a cluster object or an object of the local engine.
 *
 * @param type the object type
 * @param action such as create
 * @param attributes the object's name, and the old and new values of changed fields
 * @param scope swarm or local
 * @param labels the labels of a cluster object; used for authorization and not sent to clients
 */
public record EventMessage(
        String type,
        String action,
        String id,
        Map<String, String> attributes,
        Timestamp time,
        String scope,
        Map<String, String> labels) {
    /** The type of task events, which Docker does not have. They are sent only to clients that request this type. */
    public static final String TASK = "task";

    private static final String SWARM = "swarm";
    private static final String LOCAL = "local";
    private static final List<String> NAMED =
            List.of("config", "container", "daemon", "network", "node", "plugin", "secret", "service", "volume");

    /** Actions that are followed by a colon and details. */
    private static final Set<String> WITH_DETAILS = Set.of("exec_create", "exec_start", "health_status");

    /** Converts an event of the local engine. */
    static EventMessage of(EngineEvent event) {
        return new EventMessage(
                event.type(), event.action(), event.id(), event.attributes(), Times.of(event.time()), LOCAL, Map.of());
    }

    /** Converts a store event. Returns null for kinds of change that are not published. */
    static @Nullable EventMessage of(Event<?> event, Timestamp now) {
        Map<String, String> attributes = new TreeMap<>();
        Map<String, String> labels = Map.of();
        Timestamp changed;
        Event<Node> node = event.as(Kind.NODE);
        Event<Service> service = event.as(Kind.SERVICE);
        if (node != null) {
            attributes.put("name", ObjectLookup.nodeName(node.object()));
            changed = node.object().getMeta().getUpdatedAt();
            if (node.before() != null && node.after() != null) {
                if (Nodes.differInChecksOnly(node.before(), node.after())) {
                    return null;
                }
                changes(node.before(), node.after(), attributes);
            }
        } else if (service != null) {
            attributes.put("name", service.object().getSpec().getAnnotations().getName());
            changed = service.object().getMeta().getUpdatedAt();
            labels = service.object().getSpec().getAnnotations().getLabelsMap();
            if (service.before() != null && service.after() != null) {
                changes(service.before(), service.after(), attributes);
            }
        } else if (event.object() instanceof Task task) {
            attributes.put("service", task.getServiceId());
            attributes.put("state", EnumNames.lower(task.getStatus().getState()));
            changed = task.getMeta().getUpdatedAt();
            labels = task.getServiceAnnotations().getLabelsMap();
        } else if (event.object() instanceof Network network) {
            attributes.put("name", network.getSpec().getAnnotations().getName());
            changed = network.getMeta().getUpdatedAt();
            labels = network.getSpec().getAnnotations().getLabelsMap();
        } else if (event.object() instanceof Secret secret) {
            attributes.put("name", secret.getSpec().getAnnotations().getName());
            changed = secret.getMeta().getUpdatedAt();
            labels = secret.getSpec().getAnnotations().getLabelsMap();
        } else if (event.object() instanceof Config config) {
            attributes.put("name", config.getSpec().getAnnotations().getName());
            changed = config.getMeta().getUpdatedAt();
            labels = config.getSpec().getAnnotations().getLabelsMap();
        } else {
            return null;
        }
        String action = event.before() == null ? "create" : event.after() == null ? "remove" : "update";
        return new EventMessage(
                event.kind().toString(),
                action,
                event.id(),
                attributes,
                action.equals("remove") ? now : changed,
                SWARM,
                labels);
    }

    private static void changes(Node before, Node after, Map<String, String> attributes) {
        change(
                attributes,
                "availability",
                EnumNames.lower(before.getSpec().getAvailability()),
                EnumNames.lower(after.getSpec().getAvailability()));
        change(
                attributes,
                "role",
                EnumNames.lower(before.getSpec().getDesiredRole()),
                EnumNames.lower(after.getSpec().getDesiredRole()));
        change(
                attributes,
                "state",
                EnumNames.lower(before.getStatus().getState()),
                EnumNames.lower(after.getStatus().getState()));
    }

    private static void changes(Service before, Service after, Map<String, String> attributes) {
        change(
                attributes,
                "replicas",
                Long.toUnsignedString(before.getSpec().getReplicated().getReplicas()),
                Long.toUnsignedString(after.getSpec().getReplicated().getReplicas()));
        change(
                attributes,
                "image",
                before.getSpec().getTask().getContainer().getImage(),
                after.getSpec().getTask().getContainer().getImage());
        if (after.hasUpdateStatus()) {
            change(attributes, "updatestate", updateState(before), updateState(after));
        }
    }

    private static String updateState(Service service) {
        return service.hasUpdateStatus()
                ? EnumNames.lower(service.getUpdateStatus().getState())
                : "";
    }

    private static void change(Map<String, String> attributes, String name, String before, String after) {
        if (!before.equals(after)) {
            if (!before.isEmpty()) {
                attributes.put(name + ".old", before);
            }
            attributes.put(name + ".new", after);
        }
    }

    /**
     * Returns whether the message matches a request's filters. Name and ID filters apply to objects of any type, so a
     * service filter also matches the service's containers, whose names start with its name.
     */
    boolean matches(Filters filters) {
        return filters.matchesExactly("type", type)
                && matchesAction(filters)
                && filters.matchesExactly("scope", scope)
                && filters.matchesLabels("label", attributes)
                && matchesImage(filters)
                && NAMED.stream()
                        .allMatch(key -> filters.matchesPrefix(key, id)
                                || filters.matchesPrefix(key, attributes.getOrDefault("name", "")));
    }

    private boolean matchesAction(Filters filters) {
        return Collections.disjoint(filters.get("event"), WITH_DETAILS)
                ? filters.matchesExactly("event", action)
                : filters.matchesPrefix("event", action);
    }

    private boolean matchesImage(Filters filters) {
        String image = attributes.getOrDefault(type.equals("image") ? "name" : "image", "");
        return Stream.of(id, image, withoutTag(id), withoutTag(image))
                .anyMatch(name -> filters.matchesExactly("image", name));
    }

    private static String withoutTag(String image) {
        int colon = image.lastIndexOf(':');
        return colon <= image.lastIndexOf('/') ? image : image.substring(0, colon);
    }

    void write(JsonOut out, ApiVersion version) {
        if (version.hasLegacyFields() && scope.equals(LOCAL) && (type.equals("container") || type.equals("image"))) {
            out.text("status", action);
            out.text("id", id);
            String image = attributes.getOrDefault("image", "");
            out.textOrOmit("from", type.equals("container") ? image : "");
        }
        out.text("Type", type);
        out.text("Action", action);
        out.object("Actor", actor -> {
            actor.text("ID", id);
            actor.map("Attributes", attributes);
        });
        out.text("scope", scope);
        out.number("time", time.getSeconds());
        out.number("timeNano", time.getSeconds() * 1_000_000_000L + time.getNanos());
    }
}
