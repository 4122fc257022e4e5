package io.skep.compose.deploy;

import static io.skep.compose.deploy.SpecEdits.CONTAINER;
import static io.skep.compose.deploy.SpecEdits.TASK;

import io.skep.common.json.JsonView;
import io.skep.common.label.SkepLabel;
import io.skep.common.label.StackLabels;
import io.skep.common.text.EditDistance;
import io.skep.compose.file.ComposeException;
import io.skep.compose.file.ComposeNode;
import io.skep.compose.file.ComposeProject;
import io.skep.compose.file.Diagnostics;
import io.skep.compose.spec.DeployedStack;
import io.skep.compose.spec.StackModel;
import java.io.IOException;
import java.util.ArrayDeque;
import java.util.Collection;
import java.util.Deque;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Function;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Narrows a deployment to some of a stack's services, and notices a service's name in place of the stack's. */
public final class ServiceSelection {
    private ServiceSelection() {}

    /**
     * Returns the named services with what they cannot start without: their migrations, the dependencies that are not
     * deployed yet, and their networks, secrets, configs and files. The other services count as inactive.
     *
     * @param stack converted as a whole, because a service's spec also depends on the others
     * @param names as in the files or in the cluster; none for the whole stack
     */
    public static StackModel narrow(
            StackModel stack, Collection<String> names, DeployedStack deployed, Diagnostics diagnostics)
            throws ComposeException {
        if (names.isEmpty()) {
            return stack;
        }
        Map<String, StackModel.Service> byName = new LinkedHashMap<>();
        stack.services().forEach(service -> byName.put(service.name(), service));
        Set<String> selected = new HashSet<>();
        Deque<StackModel.Service> open = new ArrayDeque<>();
        for (String name : names) {
            StackModel.Service service = find(stack, byName, name);
            if (service == null) {
                String nearest = EditDistance.closest(name, stack.origin().members().keySet().stream());
                diagnostics.error(
                        stack.origin(),
                        "the files have no service \"" + name + "\"; did you mean --service " + nearest + "?");
            } else if (selected.add(service.name())) {
                open.add(service);
            }
        }
        diagnostics.requireNoErrors();
        while (!open.isEmpty()) {
            StackModel.Service dependent = open.remove();
            for (String name : dependencies(dependent)) {
                StackModel.Service needed = byName.get(name);
                if (needed != null
                        && (isMigration(needed) || !deployed.specs().containsKey(needed.name()))
                        && selected.add(needed.name())) {
                    diagnostics.note(needed.origin(), "included, because " + dependent.name() + " depends on it");
                    open.add(needed);
                }
            }
        }
        return only(stack, selected);
    }

    /** Selects as Compose does: the services with these keys, or all if there are none, and all that they depend on. */
    public static StackModel select(StackModel stack, Collection<String> keys, boolean withDependencies) {
        if (keys.isEmpty()) {
            return stack;
        }
        Set<String> selected = new HashSet<>();
        for (StackModel.Service service : stack.services().reversed()) {
            if (keys.contains(key(service))) {
                selected.add(service.name());
            }
            if (withDependencies && selected.contains(service.name())) {
                selected.addAll(dependencies(service));
            }
        }
        return only(stack, selected);
    }

    /** Returns the name that a service has in the files. */
    public static String key(StackModel.Service service) {
        String path = service.origin().path();
        return path.substring(path.indexOf('.') + 1);
    }

    private static List<String> dependencies(StackModel.Service service) {
        return DependencyEntry.of(service.spec()).stream()
                .map(DependencyEntry::service)
                .toList();
    }

    private static StackModel.@Nullable Service find(
            StackModel stack, Map<String, StackModel.Service> byName, String name) {
        ComposeNode origin = stack.origin().get(name);
        return stack.services().stream()
                .filter(service -> origin.isPresent() && service.origin().path().equals(origin.path()))
                .findFirst()
                .orElse(byName.get(name));
    }

    private static boolean isMigration(StackModel.Service service) {
        JsonView spec = new JsonView(service.spec());
        return (spec.has("Mode", "ReplicatedJob") || spec.has("Mode", "GlobalJob"))
                && spec.text("Labels", SkepLabel.SCHEDULE.key()).isBlank();
    }

    /** Returns the services with these names in the cluster. The others count as inactive. */
    public static StackModel only(StackModel stack, Set<String> selected) {
        List<StackModel.Service> services = stack.services().stream()
                .filter(service -> selected.contains(service.name()))
                .toList();
        Set<String> inactive = new HashSet<>(stack.inactiveServices());
        stack.services().stream()
                .map(StackModel.Service::name)
                .filter(name -> !selected.contains(name))
                .forEach(inactive::add);
        Set<String> networks = references(services, each -> each.text("Target"), TASK, "Networks");
        Set<String> files = references(
                services,
                each -> each.text("VolumeOptions", "Labels", SkepLabel.FILES.key()),
                TASK,
                CONTAINER,
                "Mounts");
        Set<String> data = Stream.of(StackModel.DataKind.values())
                .flatMap(kind -> references(
                        services, each -> kind + " " + each.text(kind.field("Name")), TASK, CONTAINER, kind.field("s"))
                        .stream())
                .collect(Collectors.toSet());
        return new StackModel(
                stack.name(),
                stack.origin(),
                stack.networks().stream()
                        .filter(network -> networks.contains(network.name()))
                        .toList(),
                stack.data().stream()
                        .filter(object -> data.contains(object.kind() + " " + object.name()))
                        .toList(),
                services,
                inactive,
                stack.shipments().stream()
                        .filter(shipment -> files.contains(shipment.key()))
                        .toList(),
                stack.local());
    }

    private static Set<String> references(
            List<StackModel.Service> services, Function<JsonView, String> name, String... path) {
        return services.stream()
                .flatMap(service -> new JsonView(service.spec()).list(path).stream())
                .map(name)
                .collect(Collectors.toSet());
    }

    /**
     * Checks a new stack that is named after one of its services, as in {@code docker compose up db}.
     *
     * @throws IOException if the stack with the project's own name has that service; for another stack, this only warns
     */
    public static void checkName(StackApi api, ComposeProject project, DeployedStack deployed, Diagnostics diagnostics)
            throws IOException {
        String name = project.name();
        String own = project.defaultName();
        Set<String> keys = new HashSet<>(project.inactiveServices());
        keys.addAll(project.services().keySet());
        String key = keys.contains(name) || !name.startsWith(own + "_") ? name : name.substring(own.length() + 1);
        if (name.equals(own) || !keys.contains(key) || !deployed.specs().isEmpty()) {
            return;
        }
        Map<String, Set<String>> stacks = new TreeMap<>();
        for (JsonView service : api.list("/services")) {
            String stack = service.text("Spec", "Labels", StackLabels.NAMESPACE);
            if (service.text("Spec", "Name").startsWith(stack + "_")) {
                stacks.computeIfAbsent(stack, _ -> new TreeSet<>())
                        .add(service.text("Spec", "Name").substring(stack.length() + 1));
            }
        }
        if (stacks.getOrDefault(own, Set.of()).contains(key)) {
            throw new IOException(name + " is a service of the stack " + own
                    + ", and as a name it would create a second, complete stack. To deploy only that service, run:"
                    + " skep stack deploy --service " + key + ". For a second stack, omit the name, and set"
                    + " COMPOSE_PROJECT_NAME=" + name);
        }
        stacks.forEach((stack, services) -> {
            if (services.contains(key)
                    && services.containsAll(project.services().keySet())) {
                diagnostics.warning(
                        project.root().get("services"),
                        name + " is a new stack with all services, beside the stack " + stack
                                + ". To deploy only the service " + key + ", run: skep stack deploy " + stack
                                + " --service " + key);
            }
        });
    }
}
