package io.skep.control.status.explain;

import io.skep.apitypes.finding.Hint;
import io.skep.common.SupportedReleases;
import io.skep.common.text.ByteSizes;
import io.skep.common.text.EditDistance;
import io.skep.common.text.ShellWords;
import io.skep.control.model.Constraint;
import io.skep.control.model.Nodes;
import io.skep.control.model.OlderNodes;
import io.skep.control.model.WindowsLimit;
import io.skep.control.service.scheduler.NodeFilter;
import io.skep.control.service.scheduler.NodeFilters;
import io.skep.control.service.scheduler.NodeLoad;
import io.skep.control.service.scheduler.NodeRequirement;
import io.skep.control.service.scheduler.Scheduler;
import io.skep.control.service.scheduler.TaskFeature;
import io.skep.store.ClusterState;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.GenericResource;
import io.skep.wire.Node;
import io.skep.wire.NodeConditionReport;
import io.skep.wire.NodeSpec.Availability;
import io.skep.wire.PlatformOrBuilder;
import io.skep.wire.Resources;
import io.skep.wire.Task;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * Describes why a node fails the {@link NodeFilters} for a task, and suggests fixes.
 *
 * <p>The filters alone decide whether a node passes; this class only describes the values that they compared.
 */
final class PlacementExplainer {
    /** The maximum edit distance from an existing label or value at which a constraint counts as a typo. */
    private static final int TYPING_ERRORS_MAX = 2;

    private static final int VALUES_MAX = 5;
    private static final List<String> KEYS = List.of(
            "node.id",
            "node.hostname",
            "node.role",
            "node.ip",
            "node.platform.os",
            "node.platform.arch",
            Constraint.NODE_LABELS,
            Constraint.ENGINE_LABELS);

    private final ClusterState state;
    private final ClusterState visible;
    private final String service;

    /**
     * Creates an explainer for the tasks of a service.
     *
     * @param seen the caller's view; nodes outside it are reported as rejected, without details
     * @param service the service name for suggested commands
     */
    PlacementExplainer(ClusterState state, ClusterState seen, String service) {
        this.state = state;
        this.visible = seen;
        this.service = ShellWords.quote(service);
    }

    /** Returns the name of a node, or the empty string if it is hidden from the caller. */
    String nameOf(Node node) {
        return isVisible(node) ? DisplayFormat.name(node) : "";
    }

    private boolean isVisible(Node node) {
        return visible.nodes().get(node.getId()) != null;
    }

    /** Returns why a node is rejected, or an empty list if it can run the task. */
    List<String> reasons(NodeLoad load, NodeFilters filters, int ofService) {
        return filters.rejections(load, ofService).stream()
                .map(filter -> text(filter, load, filters, ofService))
                .toList();
    }

    private String text(NodeFilter filter, NodeLoad load, NodeFilters filters, int ofService) {
        Node node = load.node();
        if (node == null) {
            return "node was removed";
        }
        return switch (filter) {
            case READY -> isVisible(node) ? unavailable(node) : "node is not available for new tasks";
            case RESOURCES -> isVisible(node) ? shortage(load, node, filters.reserved()) : "insufficient resources";
            case PLUGIN -> plugin(node, filters.requirement());
            case CONSTRAINT -> unmet(node, filters.requirement().constraints());
            case PLATFORM ->
                "unsupported platform " + platform(node.getDescription().getPlatform());
            case WINDOWS ->
                String.join(
                        ", ",
                        filters.requirement().windowsLimits().stream()
                                .map(WindowsLimit::reason)
                                .toList());
            case FEATURE -> {
                TaskFeature missing = filters.requirement().missingFeature(node);
                yield missing == null ? "" : "engine version too old: " + missing.requirement();
            }
            case HOST_OPTIONS -> DeviceExplainer.unsupported();
            case DEVICE -> DeviceExplainer.missing(filters.requirement().hostOptions(), node);
            case HOST_PORT -> portConflicts(node, filters.hostPorts());
            case MAX_REPLICAS ->
                "max replicas per node reached (" + ofService + (ofService == 1 ? " task)" : " tasks)");
            case VOLUMES -> "cluster (CSI) volumes are not supported";
        };
    }

    static String unavailable(Node node) {
        String state = switch (node.getStatus().getState()) {
            case READY -> "";
            case DOWN -> OlderNodes.isOlder(node) ? SupportedReleases.refusal("node is down: it") : "node is down";
            case DISCONNECTED -> "node is disconnected";
            default -> "node has not reconnected to a manager yet";
        };
        if (state.isEmpty()) {
            NodeConditionReport blocking = Nodes.blockingCondition(node);
            if (blocking != null) {
                return "node cannot run tasks (" + blocking.getMessage() + ")";
            }
            return node.getSpec().getAvailability() == Availability.DRAIN ? "node is drained" : "node is paused";
        }
        String message = node.getStatus().getMessage();
        return message.isEmpty() ? state : state + " (" + message + ")";
    }

    private static String shortage(NodeLoad load, Node node, Resources reserved) {
        List<String> missing = new ArrayList<>();
        Resources all = node.getDescription().getResources();
        if (reserved.getMemoryBytes() > load.freeMemoryBytes()) {
            missing.add(shortage(
                    "memory",
                    ByteSizes.format(reserved.getMemoryBytes()),
                    ByteSizes.format(load.freeMemoryBytes()),
                    ByteSizes.format(all.getMemoryBytes())));
        }
        if (reserved.getNanoCpus() > load.freeNanoCpus()) {
            missing.add(shortage(
                    "CPUs",
                    DisplayFormat.cpus(reserved.getNanoCpus()),
                    DisplayFormat.cpus(load.freeNanoCpus()),
                    DisplayFormat.cpus(all.getNanoCpus())));
        }
        for (GenericResource generic : reserved.getGenericList()) {
            if (load.claim(Resources.newBuilder().addGeneric(generic).build()) == null) {
                missing.add("insufficient generic resource " + kind(generic));
            }
        }
        // If two reservations name the same kind of resource, each may fit on its own.
        return missing.isEmpty() ? "insufficient resources" : String.join(", ", missing);
    }

    private static String shortage(String resource, String needed, String free, String all) {
        return "insufficient " + resource + ": needs " + needed + ", "
                + (free.equals(all) ? "node has " + all : free + " of " + all + " unreserved");
    }

    private static String kind(GenericResource generic) {
        return generic.hasNamedResourceSpec()
                ? generic.getNamedResourceSpec().getKind() + "="
                        + generic.getNamedResourceSpec().getValue()
                : generic.getDiscreteResourceSpec().getKind();
    }

    private static String plugin(Node node, NodeRequirement requirement) {
        NodeRequirement.Plugin missing = requirement.missingPlugin(node);
        return missing == null
                ? ""
                : "missing " + missing.type().toLowerCase(Locale.ROOT) + " plugin " + missing.name();
    }

    private String unmet(Node node, List<Constraint> constraints) {
        List<String> unmet = new ArrayList<>();
        for (Constraint constraint : constraints) {
            if (!constraint.matches(node)) {
                unmet.add(unmet(node, constraint));
            }
        }
        return String.join(", ", unmet);
    }

    private String unmet(Node node, Constraint constraint) {
        String key = constraint.key();
        String label = Constraint.label(key, node);
        if (label == null || !constraint.equal() || !isVisible(node)) {
            return "constraint " + constraint.text() + " not satisfied";
        }
        String name = key.substring(key.indexOf(".labels.") + ".labels.".length());
        return label.isEmpty()
                ? "missing label " + name
                : "label " + name + " is " + label + ", not " + constraint.value();
    }

    private static String platform(PlatformOrBuilder platform) {
        return platform.getOs() + "/" + platform.getArchitecture();
    }

    private String portConflicts(Node node, List<NodeLoad.Port> wanted) {
        List<String> taken = new ArrayList<>();
        for (Task task : state.tasksOfNode(node.getId())) {
            if (Scheduler.usesNodeResources(task)) {
                for (NodeLoad.Port port : NodeLoad.hostPorts(task)) {
                    if (wanted.contains(port)) {
                        taken.add("port " + port.number() + " is already in use by "
                                + (visible.tasks().get(task.getId()) == null
                                        ? "another task"
                                        : DisplayFormat.name(task)));
                    }
                }
            }
        }
        return String.join(", ", taken);
    }

    /** Returns the suggested fixes for the nodes that a filter rejected. */
    List<Hint> hints(NodeFilter filter, NodeFilters filters, Collection<Node> rejected, Task task) {
        Node first = rejected.iterator().next();
        return switch (filter) {
            case READY -> availability(rejected);
            case RESOURCES -> List.of(new Hint("lower the resource reservation", reservation(filters.reserved())));
            case PLUGIN -> List.of(pluginHint(filters.requirement().missingPlugin(first)));
            case CONSTRAINT -> constraints(filters.requirement().constraints(), task, first);
            case PLATFORM ->
                List.of(new Hint(
                        "use an image for " + platform(first.getDescription().getPlatform()) + "; this image supports "
                                + String.join(
                                        ", ",
                                        filters.requirement().platforms().stream()
                                                .map(PlacementExplainer::platform)
                                                .toList()),
                        ""));
            case WINDOWS ->
                filters.requirement().windowsLimits().stream()
                        .map(limit -> new Hint(limit.fix(), ""))
                        .toList();
            case FEATURE -> List.of(new Hint("upgrade a node, or remove the option from the service", ""));
            case HOST_OPTIONS -> List.of(DeviceExplainer.unsupportedHint());
            case DEVICE -> DeviceExplainer.hints(filters.requirement().hostOptions(), rejected, visible);
            case HOST_PORT ->
                List.of(new Hint("publish a different port, or publish through the routing mesh (mode=ingress)", ""));
            case MAX_REPLICAS ->
                List.of(new Hint(
                        "allow more replicas per node",
                        "skep service update --replicas-max-per-node " + (filters.maxReplicas() + 1) + " " + service));
            case VOLUMES -> List.of(new Hint("use a mount of type=volume instead", ""));
        };
    }

    private static Hint pluginHint(NodeRequirement.@Nullable Plugin missing) {
        if (missing == null || !missing.type().equals("Volume")) {
            return new Hint("use a driver that the nodes have; Skep does not support log or network plugins", "");
        }
        // Only a managed plugin has a repository or a tag in its name.
        if (missing.name().contains("/") || missing.name().contains(":")) {
            return new Hint(
                    missing.name() + " is a managed plugin, which Skep does not support; run the plugin as a host"
                            + " service with a socket /run/docker/plugins/NAME.sock, and use NAME as the driver",
                    "");
        }
        return new Hint(
                "run the plugin as a host service on a node, with the socket /run/docker/plugins/" + missing.name()
                        + ".sock or a spec file in /etc/docker/plugins; Skep does not support managed plugins",
                "");
    }

    private List<Hint> availability(Collection<Node> nodes) {
        List<Hint> hints = new ArrayList<>();
        for (Node node : nodes) {
            if (!isVisible(node)) {
                continue;
            }
            if (Nodes.isReady(node)) {
                NodeConditionReport blocking = Nodes.blockingCondition(node);
                hints.addAll(blocking == null ? List.of(activateHint(node)) : Hint.ofFix(blocking.getFix()));
            } else if (Nodes.isDown(node)) {
                hints.add(new Hint(
                        "start " + DisplayFormat.name(node) + " and its daemon, or check that it can reach a manager",
                        ""));
            }
            if (hints.size() >= 2) {
                break;
            }
        }
        return hints;
    }

    static Hint activateHint(Node node) {
        return new Hint(
                "set " + DisplayFormat.name(node) + " to active",
                "skep node resume " + ShellWords.quote(DisplayFormat.name(node)));
    }

    private String reservation(Resources reserved) {
        StringBuilder command = new StringBuilder("skep service update");
        if (reserved.getMemoryBytes() > 0) {
            command.append(" --reserve-memory SIZE");
        }
        if (reserved.getNanoCpus() > 0) {
            command.append(" --reserve-cpu CPUS");
        }
        for (GenericResource generic : reserved.getGenericList()) {
            command.append(" --generic-resource-rm ").append(ShellWords.quote(kind(generic)));
        }
        return command.append(' ').append(service).toString();
    }

    // ---- constraints with typing errors

    private List<Hint> constraints(List<Constraint> constraints, Task task, Node example) {
        List<Hint> hints = new ArrayList<>();
        for (int i = 0; i < constraints.size(); i++) {
            Constraint constraint = constraints.get(i);
            if (state.nodes().values().stream().noneMatch(constraint::matches)) {
                // --constraint-rm needs the constraint exactly as it was written.
                String written = task.getSpec().getPlacement().getConstraints(i);
                hints.add(unsatisfiedHint(constraint, written, example));
            }
        }
        if (hints.isEmpty()) {
            hints.add(Hint.unsafe("remove a constraint", "skep service update --constraint-rm CONSTRAINT " + service));
        }
        return hints;
    }

    private Hint unsatisfiedHint(Constraint constraint, String written, Node example) {
        String key = constraint.key();
        if (constraint.valueOn(example) == null && !key.equals("node.ip")) {
            String near = EditDistance.closest(
                    key, KEYS.stream().map(known -> known.endsWith(".") ? known + lastPart(key) : known));
            return typoHint(constraint, written, "unknown constraint key " + key, near, constraint.value());
        }
        String label = null;
        Function<Node, Collection<String>> labels = node -> List.of();
        if (key.startsWith(Constraint.NODE_LABELS)) {
            label = key.substring(Constraint.NODE_LABELS.length());
            labels = node -> node.getSpec().getAnnotations().getLabelsMap().keySet();
        } else if (key.startsWith(Constraint.ENGINE_LABELS)) {
            label = key.substring(Constraint.ENGINE_LABELS.length());
            labels = node -> node.getDescription().getEngine().getLabelsMap().keySet();
        }
        if (label != null) {
            Set<String> known = all(labels);
            if (!known.contains(label)) {
                String text = "no node has the label " + label;
                if (known.isEmpty()) {
                    return addLabelHint(text, key, label, constraint, written, example);
                }
                String nearest = EditDistance.closest(label, known.stream());
                String prefix = key.substring(0, key.length() - label.length());
                return isTypo(label, nearest)
                        ? typoHint(constraint, written, text, prefix + nearest, constraint.value())
                        : addLabelHint(
                                text + " (closest match: " + nearest + ")", key, label, constraint, written, example);
            }
        }
        Set<String> values = all(node -> {
            String actual = key.equals("node.ip") ? node.getStatus().getAddr() : constraint.valueOn(node);
            return actual == null || actual.isEmpty() ? List.of() : List.of(actual);
        });
        String text = "no node satisfies " + constraint.text();
        if (constraint.equal() && !values.isEmpty()) {
            String nearest = EditDistance.closest(constraint.value(), values.stream());
            if (isTypo(constraint.value(), nearest)) {
                return typoHint(constraint, written, text, key, nearest);
            }
            text += " (existing values: "
                    + String.join(", ", values.stream().limit(VALUES_MAX).toList())
                    + (values.size() > VALUES_MAX ? ", …)" : ")");
        }
        return label == null
                ? Hint.unsafe(text + "; remove the constraint", remove(written))
                : addLabelHint(text, key, label, constraint, written, example);
    }

    private Set<String> all(Function<Node, Collection<String>> part) {
        TreeSet<String> all = new TreeSet<>();
        visible.nodes().values().forEach(node -> all.addAll(part.apply(node)));
        return all;
    }

    private static boolean isTypo(String written, String known) {
        return EditDistance.distance(written.toLowerCase(Locale.ROOT), known.toLowerCase(Locale.ROOT))
                <= Math.min(TYPING_ERRORS_MAX, written.length() / 2);
    }

    private static String lastPart(String key) {
        return key.substring(key.lastIndexOf('.') + 1);
    }

    /** Suggests replacing a mistyped constraint with one that uses an existing key or value. */
    private Hint typoHint(Constraint constraint, String written, String text, String key, String value) {
        String better = key + (constraint.equal() ? "==" : "!=") + value;
        return new Hint(
                text + "; did you mean " + better + "?",
                "skep service update --constraint-rm " + ShellWords.quote(written) + " --constraint-add "
                        + ShellWords.quote(better) + " " + service);
    }

    /** Suggests adding the label to a node where that would help, or else removing the constraint. */
    private Hint addLabelHint(
            String text, String key, String label, Constraint constraint, String written, Node example) {
        return constraint.equal() && key.startsWith(Constraint.NODE_LABELS)
                ? new Hint(
                        text + "; add the label to a node",
                        "skep node label "
                                + (isVisible(example) ? ShellWords.quote(DisplayFormat.name(example)) : "NODE") + " "
                                + ShellWords.quote(label + "=" + constraint.value()))
                : Hint.unsafe(text + "; remove the constraint", remove(written));
    }

    private String remove(String written) {
        return "skep service update --constraint-rm " + ShellWords.quote(written) + " " + service;
    }
}
