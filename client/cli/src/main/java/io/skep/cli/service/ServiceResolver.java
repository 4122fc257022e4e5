package io.skep.cli.service;

import io.skep.common.container.ComposeNames;
import io.skep.common.json.JsonView;
import io.skep.common.label.SkepLabel;
import io.skep.common.text.EditDistance;
import io.skep.http.ApiClient;
import io.skep.http.ApiRequest;
import java.io.IOException;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Resolves the names that commands such as {@code skep exec} take. The first match wins: a service of the project, a
 * full name or ID, a {@code container_name}, outside a project the short name in any stack, a task, and a container
 * name of Compose such as {@code shop-web-1}.
 */
public final class ServiceResolver {
    private static final int ID_PREFIX_LENGTH_MIN = 12;
    private static final int TYPOS_MAX = 2;

    private final ApiClient api;
    private final @Nullable String stack;
    private final List<ServiceTarget> services;

    public ServiceResolver(ApiClient api, @Nullable String stack) throws IOException {
        this.api = api;
        this.stack = stack;
        this.services = api.list("/services").stream()
                .map(service -> new ServiceTarget(service, null))
                .sorted(Comparator.comparing(ServiceTarget::name))
                .toList();
    }

    /** Returns the project's stack, which may not be deployed, or null outside a project. */
    public @Nullable String stack() {
        return stack;
    }

    /** Returns the project's stack for a command without names. */
    public String requireStack() throws IOException {
        if (stack == null) {
            throw new IOException("this directory has no Compose file; name a service, or a stack with -p STACK");
        }
        return stack;
    }

    /** Returns all services that the user may see, by name. */
    public List<ServiceTarget> services() {
        return services;
    }

    /** Resolves each name. No names stand for all services of the project's stack. */
    public List<ServiceTarget> resolveAll(List<String> names) throws IOException {
        if (names.isEmpty()) {
            List<ServiceTarget> all = ofStack(requireStack());
            if (all.isEmpty()) {
                throw new IOException(notDeployed());
            }
            return all;
        }
        List<ServiceTarget> targets = new ArrayList<>();
        for (String name : names) {
            targets.add(resolve(name));
        }
        return targets.stream().distinct().toList();
    }

    public ServiceTarget resolve(String name) throws IOException {
        ServiceTarget found = find(name);
        if (found == null) {
            throw notFound(name);
        }
        return found;
    }

    /** Returns null if nothing has the name, and fails if several services have it. */
    public @Nullable ServiceTarget find(String name) throws IOException {
        ServiceTarget service = service(name);
        ServiceTarget found = service != null ? service : task(name);
        return found != null ? found : numbered(name);
    }

    /** Resolves a name within the project, as {@code skep compose} does. */
    public @Nullable ServiceTarget findInProject(String name) {
        return services.stream()
                .filter(each -> each.stack().equals(stack) && each.shortName().equals(name))
                .findFirst()
                .orElse(null);
    }

    /** Returns the API path of the one-off container with a name or ID that no service or task has, or null. */
    public @Nullable String oneOffContainer(String name) throws IOException {
        if (name.isEmpty() || find(name) != null) {
            return null;
        }
        List<String> ids = api.list("/tasks" + ApiRequest.filters(Map.of("runtime", List.of("one-off")))).stream()
                .filter(task -> !task.text("DesiredState").equals("remove"))
                .filter(task -> name.equals(task.text("Labels", SkepLabel.CONTAINER_NAME.key()))
                        || isId(name, containerId(task))
                        || isId(name.replaceFirst(".*-run-", ""), task.text("ID")))
                .map(ServiceResolver::containerId)
                .filter(id -> !id.isEmpty())
                .toList();
        if (ids.size() > 1) {
            throw new IOException(name + " is ambiguous; use one of the IDs: " + String.join(", ", ids));
        }
        return ids.isEmpty() ? null : "/containers/" + ids.getFirst();
    }

    private static String containerId(JsonView task) {
        return task.text("Status", "ContainerStatus", "ContainerID");
    }

    /** Finds {@code STACK-SERVICE-NUMBER}. For the only replica, that is the service, which may have no task. */
    private @Nullable ServiceTarget numbered(String name) throws IOException {
        String prefix = name.substring(0, name.lastIndexOf('-') + 1);
        Predicate<ServiceTarget> named =
                each -> ComposeNames.prefix(each.service().at("Spec")).equals(prefix);
        ServiceTarget owner = first(name, List.of(named.and(each -> each.stack().equals(stack)), named));
        if (owner == null) {
            return null;
        }
        JsonView spec = owner.service().at("Spec");
        if (spec.number("Mode", "Replicated", "Replicas") <= 1 && name.equals(ComposeNames.numbered(spec, 1))) {
            return owner;
        }
        return tasks(owner).stream()
                .filter(task -> name.equals(ComposeNames.numbered(spec, task.number("Slot"))))
                .findFirst()
                .map(task -> new ServiceTarget(owner.service(), task))
                .orElse(null);
    }

    /** Returns the tasks of a service, the newest first. */
    public List<JsonView> tasks(ServiceTarget target) throws IOException {
        return api.list("/tasks" + ApiRequest.filters(Map.of("service", List.of(target.id())))).stream()
                .sorted(Comparator.comparing((JsonView task) -> Instant.parse(task.text("CreatedAt")))
                        .reversed())
                .toList();
    }

    private @Nullable ServiceTarget service(String name) throws IOException {
        List<Predicate<ServiceTarget>> rules = List.of(
                each -> each.stack().equals(stack) && each.shortName().equals(name),
                each -> each.name().equals(name) || isId(name, each.id()),
                each -> each.stack().equals(stack) && hasAlias(each, name),
                each -> stack == null && hasContainerName(each, name),
                // Inside a project, "db" must never mean another project's database.
                each -> hasAlias(each, name)
                        || (stack == null && each.shortName().equals(name)));
        return first(name, rules);
    }

    private @Nullable ServiceTarget first(String name, List<Predicate<ServiceTarget>> rules) throws IOException {
        for (Predicate<ServiceTarget> rule : rules) {
            List<ServiceTarget> matches = services.stream().filter(rule).toList();
            if (matches.size() > 1) {
                throw new IOException(name + " is ambiguous; use one of the full names: "
                        + matches.stream().map(ServiceTarget::name).collect(Collectors.joining(", ")));
            }
            if (!matches.isEmpty()) {
                return matches.getFirst();
            }
        }
        return null;
    }

    private static boolean hasContainerName(ServiceTarget target, String name) {
        return !name.isEmpty() && name.equals(target.service().text("Spec", "Labels", SkepLabel.CONTAINER_NAME.key()));
    }

    private static boolean hasAlias(ServiceTarget target, String name) {
        String aliases = target.service().text("Spec", "Labels", SkepLabel.ALIASES.key());
        return !name.isEmpty()
                && List.of(aliases.strip().split("\\s*,\\s*", -1)).contains(name);
    }

    private static boolean isId(String name, String id) {
        return name.length() >= ID_PREFIX_LENGTH_MIN && id.startsWith(name);
    }

    /** Finds {@code SERVICE.SLOT[.ID]}, {@code SERVICE.NODE[.ID]}, or the ID of a task or its container. */
    private @Nullable ServiceTarget task(String name) throws IOException {
        String[] parts = name.split("\\.", 2);
        ServiceTarget owner = parts.length == 2 ? service(parts[0]) : null;
        if (owner != null) {
            List<JsonView> tasks = tasks(owner);
            String wanted = tasks.stream().anyMatch(task -> task.number("Slot") == 0) ? nodeId(parts[1]) : parts[1];
            for (JsonView task : tasks) {
                String place = task.number("Slot") == 0 ? task.text("NodeID") : Long.toString(task.number("Slot"));
                if (wanted.equals(place) || wanted.equals(place + "." + task.text("ID"))) {
                    return new ServiceTarget(owner.service(), task);
                }
            }
        } else if (name.length() >= ID_PREFIX_LENGTH_MIN && name.matches("[a-z0-9]+")) {
            for (JsonView task : api.list("/tasks")) {
                if (isId(name, task.text("ID")) || isId(name, containerId(task))) {
                    ServiceTarget service = service(task.text("ServiceID"));
                    return service == null ? null : new ServiceTarget(service.service(), task);
                }
            }
        }
        return null;
    }

    private String nodeId(String name) throws IOException {
        return api.list("/nodes").stream()
                .filter(node -> node.text("Description", "Hostname").equals(name))
                .map(node -> node.text("ID"))
                .findFirst()
                .orElse(name);
    }

    /** Returns the error for a name that {@link #find} does not know. */
    public IOException notFound(String name) {
        return new IOException("no such service or task: " + name + "; " + advice(name));
    }

    private String advice(String name) {
        if (!name.isEmpty() && !ofStack(name).isEmpty()) {
            return "that is a stack: select it with -p " + name + ", or name one of its services: "
                    + ofStack(name).stream().map(ServiceTarget::name).collect(Collectors.joining(", "));
        }
        List<ServiceTarget> own = stack == null ? List.of() : ofStack(stack);
        if (stack != null && own.isEmpty()) {
            return notDeployed();
        }
        return Stream.concat(own.stream(), services.stream())
                .filter(each -> distance(name, each) <= Math.min(TYPOS_MAX, name.length() / 2))
                .min(Comparator.comparingInt(each -> distance(name, each)))
                .map(each -> "did you mean " + (own.contains(each) ? each.shortName() : each.name()) + "?")
                .orElse(
                        own.isEmpty()
                                ? "see: skep service ls"
                                : "stack " + stack + " has "
                                        + own.stream()
                                                .map(ServiceTarget::shortName)
                                                .collect(Collectors.joining(", ")));
    }

    private static int distance(String name, ServiceTarget target) {
        String typed = name.toLowerCase(Locale.ROOT);
        return Math.min(EditDistance.distance(typed, target.name()), EditDistance.distance(typed, target.shortName()));
    }

    private List<ServiceTarget> ofStack(String name) {
        return services.stream().filter(each -> each.stack().equals(name)).toList();
    }

    private String notDeployed() {
        return "stack " + stack + " is not deployed; run skep stack deploy, or select one from skep stack ls with -p";
    }
}
