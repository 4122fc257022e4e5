package io.skep.provision.recover;

import com.google.common.collect.Maps;
import io.skep.apitypes.app.AppRoutes;
import io.skep.apitypes.backup.RestoredState;
import io.skep.backup.file.StateBackup;
import io.skep.common.container.SavedApps;
import io.skep.common.label.StackLabels;
import io.skep.http.ApiClient;
import io.skep.http.ApiExchange;
import io.skep.http.ApiStatusException;
import io.skep.http.PollLoop;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.Node;
import io.skep.wire.NodeStatus;
import io.skep.wire.ProjectBackup;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Restores the apps of lost nodes in a restored cluster, and waits until they answer. A second run continues the first.
 */
final class AppRecovery {
    private static final Duration POLL_PERIOD = Duration.ofSeconds(1);

    /** A worker that runs hears of the new manager within seconds. */
    private static final Duration RECONNECT_TIME = Duration.ofSeconds(30);

    private final ApiClient api;
    private final RecoveryConsole console;
    private final RecoveryPlan plan;
    private final ExistingData existing;
    private final @Nullable Instant at;
    /** Why apps are not restored, by name. */
    private final Map<String, String> failures = new TreeMap<>();

    /** The keys of the projects that a node has been asked to restore. */
    private final Set<String> attempted = new HashSet<>();

    private final Set<String> restoredProjects = new HashSet<>();
    /** The nodes that apps still wait for. */
    private final Map<String, String> lacking = new TreeMap<>();

    AppRecovery(
            ApiClient api, RecoveryConsole console, RecoveryPlan plan, ExistingData existing, @Nullable Instant at) {
        this.api = api;
        this.console = console;
        this.plan = plan;
        this.existing = existing;
        this.at = at;
    }

    void run(RecoveryRequest.Timeouts timeouts) throws IOException, InterruptedException {
        String self = api.get("/info").text("Swarm", "NodeID");
        AppAnswers.awaitReady(api, self, timeouts.apps());
        awaitSurvivors();
        Map<String, String> replacements = plan.replacements(self);
        LostNodeRestore stacks = new LostNodeRestore(
                api, console, replacements, LostNodeRestore.Scope.ofRestore(api, plan), existing, at);

        long start = System.nanoTime();
        Set<String> joined;
        Set<String> awaited;
        do {
            joined = nodeIds("ready");
            awaited = restoreOnJoined(stacks, replacements);
        } while (!awaited.isEmpty()
                && awaitJoin(joined, awaited, timeouts.nodes().minusNanos(System.nanoTime() - start)));
        lacking.forEach((app, node) -> failures.putIfAbsent(
                app, "its node " + node + " has not joined; join it, or name another with --replace"));
        try {
            stacks.finish();
        } catch (ApiExchange.UnreachableException e) {
            throw e;
        } catch (IOException e) {
            failures.put("volumes", String.valueOf(e.getMessage()));
        }

        if (failures.isEmpty()) {
            List<String> unsaved = plan.unsaved();
            Set<String> heldBack = heldBack();
            failures.putAll(new AppAnswers(
                            api,
                            app -> plan.includes(app) && !heldBack.contains(app),
                            project -> !plan.isRehearsal() && plan.includes(project) && !unsaved.contains(project),
                            restoredProjects)
                    .await(timeouts.apps()));
        }
        failures.forEach(console::failure);
        if (!failures.isEmpty()) {
            throw new IOException(
                    "the cluster is restored, but not all of its apps answer; fix the causes above, and run this command again. Not back: "
                            + String.join(", ", failures.keySet()));
        }
        if (plan.isPartial()) {
            console.say("The chosen apps answer. Run this command without --app for the others.");
        } else {
            removeReplaced(stacks.replacedIds());
            if (!plan.isRehearsal()) {
                requireUnsavedProjects();
            }
            console.say(
                    plan.isRehearsal()
                            ? "The apps that a rehearsal can run answer."
                            : "All apps in the backup answer.");
        }
    }

    /** A project without a backup may have stayed on this machine. */
    private void requireUnsavedProjects() throws IOException {
        List<String> lost = new ArrayList<>(plan.unsaved());
        api.call(AppRoutes.PROJECTS.at()).forEach(project -> lost.remove(project.name()));
        if (!lost.isEmpty()) {
            throw new IOException("the cluster is restored, but these projects have no backup, and are not back: "
                    + String.join(", ", lost));
        }
    }

    private Set<String> nodeIds(String state) throws IOException {
        return api.list("/nodes").stream()
                .filter(node -> node.text("Status", "State").equals(state))
                .map(node -> node.text("ID"))
                .collect(Collectors.toSet());
    }

    /** A volume may have moved to a surviving worker since the backup, and no older data must take its place. */
    private void awaitSurvivors() throws IOException, InterruptedException {
        if (plan.backup().state().volumes().size() > 0 && !nodeIds("unknown").isEmpty()) {
            console.say("Waiting for the workers that have survived, which may have newer data.");
            var _ = PollLoop.every(POLL_PERIOD)
                    .until(attempt -> Optional.of(nodeIds("unknown"))
                            .filter(silent -> silent.isEmpty()
                                    || POLL_PERIOD.multipliedBy(attempt).compareTo(RECONNECT_TIME) > 0));
        }
    }

    /** Returns whether the ready nodes have changed in time. */
    private boolean awaitJoin(Set<String> joined, Set<String> awaited, Duration timeout)
            throws IOException, InterruptedException {
        if (timeout.isPositive()) {
            console.say("Waiting for " + String.join(", ", awaited) + " to join; see: skep swarm join-token worker");
        }
        return PollLoop.every(POLL_PERIOD)
                .until(attempt -> Optional.of(!nodeIds("ready").equals(joined))
                        .filter(changed ->
                                changed || POLL_PERIOD.multipliedBy(attempt).compareTo(timeout) > 0));
    }

    /** Returns the names of the nodes that are still awaited. */
    private Set<String> restoreOnJoined(LostNodeRestore stacks, Map<String, String> replacements)
            throws IOException, InterruptedException {
        Set<String> awaited = new TreeSet<>();
        StateBackup current = StateDownload.current(api);
        List<Node> nodes = current.state().nodes().values().stream()
                .filter(node -> node.getStatus().getState() == NodeStatus.State.READY)
                .toList();
        Map<ProjectBackup, String> targets = new LinkedHashMap<>();
        lacking.clear();
        for (ProjectBackup project : current.cluster().getBackups().getProjectsList()) {
            Node home = current.state().nodes().get(project.getNodeId());
            if ((plan.isRehearsal() && !SavedApps.isStack(project.getName()))
                    || home == null
                    || nodes.contains(home)
                    || attempted.contains(project.getKey())
                    || !project.getOutcome().hasSucceededAt()
                    || project.getGone()
                    || !plan.includes(SavedApps.appName(project.getName()))) {
                continue;
            }
            String wanted = replacements.getOrDefault(home.getId(), DisplayFormat.name(home));
            List<Node> found = RecoveryPlan.named(nodes, wanted);
            if (found.isEmpty()) {
                if (SavedApps.isProject(project.getName()) || project.getDataCount() > 0) {
                    awaited.add(wanted);
                    lacking.put(SavedApps.appName(project.getName()), wanted);
                }
            } else {
                targets.put(project, found.getFirst().getId());
                attempted.add(project.getKey());
            }
        }

        ProjectRecovery projects = new ProjectRecovery(api, console, existing, at, failures);
        // A stack's files come before its volumes, with which its tasks start.
        var _ = projects.run(Maps.filterKeys(targets, app -> SavedApps.isStack(app.getName())));
        try {
            awaited.addAll(stacks.replaceJoined());
        } catch (ApiStatusException e) {
            failures.put("nodes", String.valueOf(e.getMessage()));
        }
        Set<String> restored = projects.run(Maps.filterKeys(targets, app -> SavedApps.isProject(app.getName())));
        targets.keySet().stream()
                .filter(app -> restored.contains(app.getName())
                        && RecoveryPlan.wasUp(plan.backup().state(), app))
                .forEach(app -> restoredProjects.add(app.getName()));
        var _ = projects.run(Maps.filterKeys(targets, app -> app.getName().equals(SavedApps.NODE)));
        return awaited;
    }

    /** Names the apps that a rehearsal keeps away from the real cluster's storage or addresses, and returns them. */
    private Set<String> heldBack() throws IOException {
        Set<String> apps = api.list("/services").stream()
                .map(service -> service.at("Spec"))
                .filter(spec -> spec.strings("TaskTemplate", "Placement", "Constraints")
                        .contains(RestoredState.REHEARSAL_CONSTRAINT))
                .map(spec -> spec.texts("Labels").getOrDefault(StackLabels.NAMESPACE, spec.text("Name")))
                .collect(Collectors.toCollection(TreeSet::new));
        apps.forEach(app ->
                console.say(app + " is not tried, because it shares storage or an address with the real cluster."));
        return apps;
    }

    /** Removes the nodes that this machine replaces. A removed node cannot return, so the user removes the others. */
    private void removeReplaced(Set<String> replacedIds) throws IOException {
        Set<String> others = new TreeSet<>(replacedIds);
        Set<String> ready = nodeIds("ready");
        for (Node lost : plan.lostNodes()) {
            others.remove(lost.getId());
            if (!ready.contains(lost.getId())) {
                api.deleteIfExists("/nodes/" + lost.getId() + "?force=1");
            }
        }
        if (!others.isEmpty()) {
            console.say("Remove the replaced nodes with: skep node rm " + String.join(" ", others));
        }
    }
}
