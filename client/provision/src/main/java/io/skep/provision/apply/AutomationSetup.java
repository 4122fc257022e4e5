package io.skep.provision.apply;

import io.skep.common.JsonView;
import io.skep.http.ApiClient;
import io.skep.http.ApiRequest;
import io.skep.http.ApiStatusException;
import io.skep.provision.inventory.ApiSettings;
import io.skep.provision.inventory.AutomationSections;
import io.skep.provision.plan.ClusterPlan;
import io.skep.provision.plan.ClusterPlan.ClusterStep;
import io.skep.provision.plan.HostPlan;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Plans and applies {@link AutomationSections}. The API never returns credentials, so a manager compares each entry in
 * a dry run.
 */
public final class AutomationSetup {
    private static final int FEATURE_LEVEL = 5;
    private static final String REGISTRY = "/skep/registry";
    private static final long REGISTRY_PORT = 5000;

    private record Change(String description, ApiRequest request) {}

    private final @Nullable ApiClient api;
    private final boolean prune;
    private final List<Change> changes = new ArrayList<>();
    private final List<String> problems = new ArrayList<>();
    private final List<String> warnings = new ArrayList<>();

    /** @param api null if there is no cluster yet, or its managers are too old */
    private AutomationSetup(@Nullable ApiClient api, boolean prune) {
        this.api = api;
        this.prune = prune;
    }

    /**
     * Adds the differences to a plan.
     *
     * @param manager null if no manager has a leader
     */
    public static ClusterPlan extend(
            ClusterPlan plan, AutomationSections wanted, @Nullable ApiClient manager, boolean prune)
            throws IOException {
        if (wanted.equals(new AutomationSections(null, null, null, null))
                || (manager == null
                        && plan.hosts().stream().anyMatch(host -> host.facts().isMember()))) {
            return plan;
        }
        AutomationSetup setup = new AutomationSetup(manager != null && isSupported(manager) ? manager : null, prune);
        setup.problems.addAll(plan.problems());
        setup.warnings.addAll(plan.warnings());
        setup.compare(wanted);
        if (Boolean.TRUE.equals(wanted.registry())) {
            setup.checkRegistryPort(plan.hosts());
        }
        Map<ClusterStep, String> steps = new EnumMap<>(ClusterStep.class);
        steps.putAll(plan.steps());
        if (!setup.changes.isEmpty()) {
            steps.put(
                    ClusterStep.AUTOMATION,
                    setup.changes.stream().map(Change::description).collect(Collectors.joining("\n")));
        }
        return new ClusterPlan(
                plan.hosts(),
                plan.failed(),
                setup.problems,
                setup.warnings,
                steps,
                plan.removals(),
                plan.addressPool(),
                plan.contexts());
    }

    public static void apply(
            AutomationSections wanted, ApiClient manager, boolean prune, ProvisionProgress progress, Duration timeout)
            throws IOException {
        // A node reports its new feature level a moment after its restart.
        HostTasks.await(
                timeout,
                () -> isSupported(manager)
                        ? ""
                        : "a manager is too old for registry, notifications, updates and stacks; upgrade it with a newer package");
        AutomationSetup setup = new AutomationSetup(manager, prune);
        setup.compare(wanted);
        if (!setup.problems.isEmpty()) {
            throw new IOException(String.join("; ", setup.problems));
        }
        for (Change change : setup.changes) {
            try {
                manager.send(change.request());
            } catch (ApiStatusException e) {
                throw new IOException("failed to " + change.description() + ": " + e.getMessage(), e);
            }
        }
        if (wanted.followsStacks()) {
            progress.note("The cluster deploys its stacks in the background; see \"skep stack following\".");
        }
    }

    private static boolean isSupported(ApiClient manager) throws IOException {
        return manager.find("/skep/features").number("Level") >= FEATURE_LEVEL;
    }

    /** Stacks come last, so that their first deployment finds the registry, and can report a failure. */
    private void compare(AutomationSections wanted) throws IOException {
        if (wanted.registry() != null) {
            compareRegistry(wanted.registry());
        }
        if (wanted.notifications() != null) {
            compareAll("/skep/notifications", "the notification channel ", wanted.notifications());
        }
        if (wanted.updates() != null) {
            compareOne("/skep/updates/defaults", "the defaults of image updates", wanted.updates());
        }
        if (wanted.stacks() != null) {
            compareAll("/skep/followed-stacks", "the git source of stack ", wanted.stacks());
        }
    }

    private void compareRegistry(boolean enabled) throws IOException {
        JsonView current = registry();
        if (current.flag("Enabled") != enabled) {
            changes.add(new Change(
                    (enabled ? "start" : "stop") + " the cluster registry",
                    ApiRequest.post(REGISTRY, Map.of("Enabled", enabled, "Port", port(current)))));
        }
    }

    private JsonView registry() throws IOException {
        return api == null ? JsonView.EMPTY : api.find(REGISTRY);
    }

    private static long port(JsonView registry) {
        return registry.number("Port") == 0 ? REGISTRY_PORT : registry.number("Port");
    }

    private void checkRegistryPort(List<HostPlan> hosts) throws IOException {
        String port = port(registry()) + "/tcp";
        hosts.stream()
                .filter(host -> host.host().runsSkep())
                .flatMap(host -> host.portInUse("127.0.0.1", port).stream())
                .forEach(conflict -> warnings.add(conflict + ", so that host cannot use the cluster registry; stop that"
                        + " program, or choose another port with skep registry up --port PORT"));
    }

    private void compareAll(String path, String noun, Map<String, ApiSettings> wanted) throws IOException {
        for (JsonView existing : api == null ? List.<JsonView>of() : api.list(path)) {
            String name = existing.text("Name");
            if (wanted.containsKey(name)) {
                continue;
            }
            if (prune) {
                changes.add(new Change(
                        "remove " + noun + name, ApiRequest.of("DELETE", path + "/" + ApiRequest.encode(name))));
            } else {
                warnings.add(noun + name + " is not in the file; add it, or remove it with skep cluster apply --prune");
            }
        }
        for (Map.Entry<String, ApiSettings> entry : wanted.entrySet()) {
            compareOne(path + "/" + entry.getKey(), noun + entry.getKey(), entry.getValue());
        }
    }

    private void compareOne(String path, String subject, ApiSettings settings) throws IOException {
        Map<String, Object> request = settings.request();
        try {
            String change = api == null
                    ? "created"
                    : api.send(ApiRequest.of("PUT", path + "?dryRun=true").withJson(request))
                            .text("Change");
            if (!change.equals("unchanged")) {
                changes.add(new Change(
                        (change.equals("created") ? "add " : "change ") + subject,
                        ApiRequest.of("PUT", path).withJson(request)));
            }
        } catch (ApiStatusException e) {
            problems.add(settings.position() + ": the cluster rejects " + subject + ": " + e.getMessage());
        }
    }
}
