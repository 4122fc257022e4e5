package io.skep.provision.recover;

import com.google.common.collect.Maps;
import io.skep.apitypes.backup.BackupRoutes;
import io.skep.apitypes.backup.RepositoryAccess;
import io.skep.apitypes.backup.RestoredState;
import io.skep.apitypes.backup.SurvivorStatus;
import io.skep.apitypes.backup.TakeoverRoutes;
import io.skep.apitypes.volume.VolumeDetails;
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
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Collectors;
import java.util.stream.Stream;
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

    private boolean failedOver;

    public SurvivorRecovery(ApiClient api, RecoveryConsole console, SurvivorPlan plan, SurvivorState survivor) {
        this.api = api;
        this.console = console;
        this.plan = plan;
        this.survivor = survivor;
    }

    public void run(String advertiseAddress, ReturningUsers users, ExistingData existing, Duration timeout)
            throws IOException, InterruptedException {
        RepositoryAccess named = survivor.repository();
        if (named != null && survivor.status().manager()) {
            // The cluster must not be pointed at a repository that is not its own.
            var _ = StateDownload.fromRepository(api, named, survivor.status().clusterId(), null);
        }
        if (!survivor.status().quorum()) {
            takeOver(advertiseAddress);
        }
        users.remove(api);
        // Otherwise the node has the shipped files, and the copies need not wait for a repository that may be gone.
        if (named != null) {
            loadFromRepository(named);
        }
        AppAnswers.awaitReady(api, survivor.nodeId(), timeout);
        restoreOtherDataOfStacks(existing);
        List<Part> backups = new ArrayList<>(plan.parts(Source.BACKUP));
        backups.addAll(fallbacks(useCopies(plan.parts(Source.COPY)), "its backup"));
        backups.addAll(fallbacks(useCopies(plan.parts(Source.REPLICA)), "its backup"));
        if (plan.hasRepository()) {
            boolean reachable = isRepositoryWithinReach(backups);
            if (named == null && reachable) {
                loadFromRepository(null);
            }
            var _ = useCopies(fallbacks(reachable ? useBackups(backups, existing) : backups, "its copy"));
        }
        awaitAnswers(timeout);
    }

    /** Returns the next choices for the parts that have failed, which then count as failed no more. */
    private List<Part> fallbacks(List<Part> failed, String source) {
        List<Part> next = new ArrayList<>();
        for (Part part : failed) {
            Part fallback = part.fallback();
            if (fallback != null) {
                String cause = Stream.concat(Stream.of(part.name()), part.apps().stream())
                        .map(failures::remove)
                        .filter(Objects::nonNull)
                        .toList()
                        .stream()
                        .findFirst()
                        .orElse("its newest data has not returned");
                console.warn(part.name() + " returns from " + source + ", without the writes since "
                        + Objects.requireNonNull(fallback.time()).truncatedTo(ChronoUnit.SECONDS) + ": " + cause);
                next.add(fallback);
            }
        }
        return next;
    }

    private boolean isRepositoryWithinReach(List<Part> backups) throws IOException {
        try {
            var _ = api.call(BackupRoutes.SNAPSHOTS.at());
            return true;
        } catch (ApiStatusException e) {
            String cause = "this node cannot read the repository: " + e.getMessage();
            backups.forEach(part -> failures.put(part.name(), cause));
            if (backups.isEmpty()) {
                console.warn(cause);
            }
            return false;
        }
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

    /** Returns the parts that have failed. */
    private List<Part> useCopies(List<Part> parts) throws IOException, InterruptedException {
        List<Part> failed = new ArrayList<>();
        for (Part part : parts) {
            String volume = part.volumes().getFirst().getName();
            try {
                // A replica follows the periodic copies of its tasks, and a cluster with a quorum may have moved it.
                if (!api.call(VolumeRoutes.INSPECT.at(volume)).ownerId().equals(part.holderId())) {
                    beginFailover(volume, part.holderId());
                }
                console.awaitFailover(api, volume, plan.nodeName(part.holderId()));
                failedOver = true;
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
                failures.put(part.name(), String.valueOf(e.getMessage()));
                failed.add(part);
            }
        }
        return failed;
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

    /** Returns the parts of which nothing is back. */
    private List<Part> useBackups(List<Part> parts, ExistingData existing) throws IOException, InterruptedException {
        Set<String> volumes = parts.stream()
                .flatMap(part -> part.volumes().stream())
                .filter(volume -> !SurvivorPlan.isOfProject(volume))
                .map(VolumeRecord::getName)
                .collect(Collectors.toSet());
        // As the copy would, the backup sets aside what an earlier failback has left.
        parts.stream()
                .flatMap(part -> part.volumes().stream())
                .filter(volume -> volume.getPeriodic().hasCopy())
                .forEach(existing::knowAsOlder);
        Map<String, String> replacements = new TreeMap<>();
        plan.lostNodes().forEach(node -> replacements.put(node.getId(), survivor.nodeId()));
        Map<ProjectBackup, String> targets = new LinkedHashMap<>();
        parts.forEach(part -> part.projects().forEach(project -> targets.put(project, survivor.nodeId())));
        try {
            var _ = new LostNodeRestore(
                            api,
                            console,
                            replacements,
                            LostNodeRestore.Scope.ofTakeover(plan::includes, volumes),
                            existing,
                            null)
                    .replaceJoined();
        } catch (ApiExchange.UnreachableException e) {
            throw e;
        } catch (IOException e) {
            console.warn(String.valueOf(e.getMessage()));
        }
        Set<String> restored = new ProjectRecovery(api, console, existing, null, failures).run(targets);
        Set<String> left = api.call(VolumeRoutes.LIST.at()).volumes().stream()
                .filter(volume ->
                        volumes.contains(volume.name()) && !volume.ownerId().equals(survivor.nodeId()))
                .map(VolumeDetails::name)
                .collect(Collectors.toSet());
        List<Part> failed = new ArrayList<>();
        for (Part part : parts) {
            List<String> own = part.volumes().stream()
                    .map(VolumeRecord::getName)
                    .filter(volumes::contains)
                    .toList();
            own.stream()
                    .filter(left::contains)
                    .forEach(name -> failures.putIfAbsent(part.name(), "volume " + name + " is not restored"));
            // A copy beside restored data would be of another moment.
            if (left.containsAll(own)
                    && part.projects().stream().noneMatch(project -> restored.contains(project.getName()))) {
                failed.add(part);
            }
        }
        return failed;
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
        boolean recovered = failures.isEmpty() && (blocked.isEmpty() || plan.movesData());
        if (recovered) {
            console.say("The recovered apps answer.");
        }
        blocked.forEach(app -> failures.putIfAbsent(
                app, "its data has not been recovered; to see whether you must choose it, run: skep status"));
        plan.stayingProjects()
                .forEach(app -> failures.putIfAbsent(app, "it has no copy, and no backup that this node could use"));
        if (failedOver) {
            console.say("When its node is back, take the apps home with: skep app failback --all");
        }
        failures.forEach(console::failure);
        if (!failures.isEmpty()) {
            throw new IOException("not all apps answer; fix the causes above, and run this command again. Not back: "
                    + String.join(", ", failures.keySet()));
        }
    }
}
