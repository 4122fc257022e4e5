package io.skep.provision.recover;

import com.google.common.collect.Maps;
import io.skep.apitypes.backup.RepositoryAccess;
import io.skep.apitypes.backup.RestoredState;
import io.skep.apitypes.backup.SurvivorStatus;
import io.skep.apitypes.backup.TakeoverRoutes;
import io.skep.apitypes.volume.VolumeOwnership;
import io.skep.apitypes.volume.VolumeRoutes;
import io.skep.http.ApiClient;
import io.skep.http.ApiExchange;
import io.skep.http.ApiStatusException;
import io.skep.http.PollLoop;
import io.skep.provision.recover.SurvivorPlan.Part;
import io.skep.provision.recover.SurvivorPlan.Source;
import io.skep.wire.ProjectBackup;
import io.skep.wire.VolumeRecord;
import java.io.IOException;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * The steps of {@code skep recover} on a node that has survived. Each acts on what the cluster reports, so a second run
 * continues the first.
 */
public final class SurvivorRecovery {
    private static final Duration POLL_PERIOD = Duration.ofMillis(500);

    /** How long a standby has to register with the new manager, and to report that it can run the tasks. */
    private static final Duration STANDBY_TIMEOUT = Duration.ofMinutes(1);

    private final ApiClient api;
    private final RecoveryConsole console;
    private final SurvivorPlan plan;
    private final SurvivorState survivor;

    /** Why apps are not back, by name. */
    private final Map<String, String> failures = new TreeMap<>();

    /** The projects that have failed over, each with the ID of its new node. */
    private final Map<String, String> arriving = new TreeMap<>();

    public SurvivorRecovery(ApiClient api, RecoveryConsole console, SurvivorPlan plan, SurvivorState survivor) {
        this.api = api;
        this.console = console;
        this.plan = plan;
        this.survivor = survivor;
    }

    public void run(String advertiseAddress, ExistingData existing, Duration timeout)
            throws IOException, InterruptedException {
        RepositoryAccess named = survivor.repository();
        if (named != null && survivor.status().manager()) {
            // The cluster must not be pointed at a repository that is not its own.
            var _ = StateDownload.fromRepository(api, named, survivor.status().clusterId(), null);
        }
        if (!survivor.status().quorum()) {
            takeOver(advertiseAddress);
        }
        // Otherwise the node has the shipped files, and the copies need not wait for a repository that may be gone.
        if (named != null) {
            loadFromRepository(named);
        }
        AppAnswers.awaitReady(api, survivor.nodeId(), timeout);
        restoreOtherDataOfStacks(existing);
        useCopies();
        if (plan.hasRepository()) {
            if (named == null) {
                loadFromRepository(null);
            }
            useBackups(existing);
        }
        awaitAnswers(timeout);
    }

    private void takeOver(String advertiseAddress) throws IOException {
        var _ = api.upload(
                TakeoverRoutes.TAKE_OVER
                        .at()
                        .withQuery(new SurvivorStatus.Query(advertiseAddress))
                        .uri(),
                plan.backup().encode());
        console.say("This node has taken over, and is now the only manager.");
    }

    /**
     * Loads the images, shipped files and registry that only the lost nodes had. The repository may be lost too, which
     * does not stop apps that have copies.
     *
     * @param repository null for the one that the cluster has
     */
    private void loadFromRepository(@Nullable RepositoryAccess repository) {
        ClusterRestore restore = new ClusterRestore(
                api, console, new RestoredState.Query(false, false, false, "", "", "", ""), plan.backup(), repository);
        restore.restoreImages();
        try {
            restore.finish();
        } catch (IOException e) {
            console.warn(String.valueOf(e.getMessage()));
        }
    }

    /** Before their volumes, with which their tasks start. A failure must not keep the other apps down. */
    private void restoreOtherDataOfStacks(ExistingData existing) throws IOException, InterruptedException {
        try {
            var _ = new ProjectRecovery(api, console, existing, null, failures)
                    .run(Maps.toMap(plan.otherDataOfStacks(), _ -> survivor.nodeId()));
        } catch (ApiExchange.UnreachableException e) {
            throw e;
        } catch (IOException e) {
            failures.put("host paths", String.valueOf(e.getMessage()));
        }
    }

    private void useCopies() throws IOException, InterruptedException {
        for (Part part : plan.parts(Source.COPY)) {
            String volume = part.volumes().getFirst().getName();
            try {
                beginFailover(volume, part.holderId());
                console.awaitFailover(api, volume, plan.nodeName(part.holderId()));
                console.say("Failed over "
                        + part.volumes().stream()
                                .map(SurvivorPlan::source)
                                .distinct()
                                .collect(Collectors.joining(", "))
                        + " to node " + plan.nodeName(part.holderId()) + ".");
                for (VolumeRecord recipe : part.volumes()) {
                    if (recipe.hasProject()) {
                        arriving.put(recipe.getProject().getName(), part.holderId());
                    }
                }
            } catch (ApiExchange.UnreachableException e) {
                throw e;
            } catch (IOException e) {
                failures.put(
                        part.apps().isEmpty() ? volume : String.join(", ", part.apps()),
                        String.valueOf(e.getMessage()));
            }
        }
    }

    private void beginFailover(String volume, String standbyId) throws IOException, InterruptedException {
        long end = System.nanoTime() + STANDBY_TIMEOUT.toNanos();
        var _ = PollLoop.every(POLL_PERIOD).until(_ -> {
            try {
                return Optional.of(
                        api.call(VolumeRoutes.ADOPT.at(volume).withBody(new VolumeOwnership.Adoption(standbyId))));
            } catch (ApiStatusException e) {
                if (System.nanoTime() - end >= 0) {
                    throw e;
                }
                return Optional.empty();
            }
        });
    }

    private void useBackups(ExistingData existing) throws IOException, InterruptedException {
        Set<String> volumes = plan.parts(Source.BACKUP).stream()
                .flatMap(part -> part.volumes().stream())
                .filter(volume -> !SurvivorPlan.isOfProject(volume))
                .map(VolumeRecord::getName)
                .collect(Collectors.toSet());
        Map<String, String> replacements = new TreeMap<>();
        plan.lostNodes().forEach(node -> replacements.put(node.getId(), survivor.nodeId()));
        Map<ProjectBackup, String> targets = new LinkedHashMap<>();
        plan.parts(Source.BACKUP)
                .forEach(part -> part.projects().forEach(project -> targets.put(project, survivor.nodeId())));
        try {
            LostNodeRestore restore = new LostNodeRestore(
                    api,
                    console,
                    replacements,
                    LostNodeRestore.Scope.ofTakeover(plan::includes, volumes),
                    existing,
                    null);
            var _ = restore.replaceJoined();
            restore.finish();
        } catch (ApiExchange.UnreachableException e) {
            throw e;
        } catch (IOException e) {
            failures.put("volumes", String.valueOf(e.getMessage()));
        }
        var _ = new ProjectRecovery(api, console, existing, null, failures).run(targets);
    }

    private void awaitAnswers(Duration timeout) throws IOException, InterruptedException {
        Set<String> blocked = plan.blockedApps();
        for (Map.Entry<String, String> project : arriving.entrySet()) {
            try {
                console.awaitProject(api, project.getKey(), project.getValue());
            } catch (ApiExchange.UnreachableException e) {
                throw e;
            } catch (IOException e) {
                failures.put(project.getKey(), String.valueOf(e.getMessage()));
            }
        }
        if (failures.isEmpty()) {
            failures.putAll(
                    new AppAnswers(api, app -> plan.includes(app) && !blocked.contains(app), _ -> false, Set.of())
                            .await(timeout));
        }
        failures.forEach(console::failure);
        if (!failures.isEmpty()) {
            throw new IOException("not all apps answer; fix the causes above, and run this command again");
        }
        if (blocked.isEmpty() || plan.movesData()) {
            console.say("The recovered apps answer.");
        }
        if (!blocked.isEmpty()) {
            console.say("The data of " + String.join(", ", blocked)
                    + " has not been recovered. To see whether you must choose it, run: skep status");
        }
        if (!plan.parts(Source.COPY).isEmpty()) {
            console.say("When its node is back, take an app that has failed over home with: skep app failback NAME");
        }
    }
}
