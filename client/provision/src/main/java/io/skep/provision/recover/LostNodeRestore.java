package io.skep.provision.recover;

import io.skep.apitypes.ErrorCode;
import io.skep.apitypes.app.AppRoutes;
import io.skep.apitypes.backup.BackupOverview;
import io.skep.apitypes.backup.BackupRoutes;
import io.skep.apitypes.backup.RestoredParts;
import io.skep.apitypes.backup.VolumeRestorePreview;
import io.skep.apitypes.backup.VolumeRestoreReport;
import io.skep.apitypes.volume.VolumeDetails;
import io.skep.apitypes.volume.VolumeOwnership;
import io.skep.apitypes.volume.VolumeRoutes;
import io.skep.common.json.JsonView;
import io.skep.http.ApiClient;
import io.skep.http.ApiRequest;
import io.skep.http.ApiStatusException;
import io.skep.wire.VolumeRecord;
import java.io.IOException;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Gives each lost node's labels, project directories and pinned volumes to its replacement, as soon as that has joined.
 * It acts on what the cluster reports, so a second run continues an interrupted one.
 */
final class LostNodeRestore {
    private static final int LABEL_ATTEMPTS_MAX = 5;

    private final ApiClient api;
    private final RecoveryConsole console;
    private final Map<String, String> replacements;
    private final Scope scope;
    private final ExistingData existing;
    private final @Nullable Instant at;

    private final Set<String> replacedIds = new HashSet<>();
    private final Set<String> failedVolumes = new TreeSet<>();

    /** The host paths that were restored, each with the IDs of its lost and its new node. */
    private final Set<List<String>> restoredPaths = new HashSet<>();

    /** The apps whose project directories have not been restored, by the ID of their node. */
    private final Map<String, List<BackupOverview.App>> directories = new HashMap<>();

    /** A node as the API lists it. */
    private record Member(JsonView json) {
        String id() {
            return json.text("ID");
        }

        String name() {
            return json.has("Description", "Hostname") ? json.text("Description", "Hostname") : id();
        }

        boolean isReady() {
            return json.text("Status", "State").equals("ready");
        }

        boolean matches(String reference) {
            return reference.equals(id()) || reference.equals(name());
        }

        Map<String, String> labels() {
            return json.texts("Spec", "Labels");
        }
    }

    /** What has made this node the manager. After a takeover, the lost nodes may return. */
    enum Occasion {
        RESTORE,
        REHEARSAL,
        TAKEOVER
    }

    /**
     * What is restored.
     *
     * @param apps selects stacks and single services by name
     * @param ofProjects the volumes of protected projects, which return with those
     */
    record Scope(Occasion occasion, Predicate<String> apps, Predicate<VolumeDetails> volumes, Set<String> ofProjects) {
        /** Leaves out the volumes that only other apps use. */
        static Scope ofRestore(ApiClient api, RecoveryPlan plan) throws IOException {
            Set<String> services = api.call(AppRoutes.LIST.at()).stream()
                    .filter(app -> !plan.includes(app.name()))
                    .flatMap(app -> app.services().stream())
                    .collect(Collectors.toSet());
            return new Scope(
                    plan.isRehearsal() ? Occasion.REHEARSAL : Occasion.RESTORE,
                    plan::includes,
                    volume -> services.isEmpty() || !services.containsAll(volume.services()),
                    plan.backup().state().volumes().values().stream()
                            .filter(SurvivorPlan::isOfProject)
                            .map(VolumeRecord::getName)
                            .collect(Collectors.toSet()));
        }

        /** @param volumes those whose backup is newer than any copy */
        static Scope ofTakeover(Predicate<String> apps, Set<String> volumes) {
            return new Scope(Occasion.TAKEOVER, apps, volume -> volumes.contains(volume.name()), Set.of());
        }
    }

    /** @param replacements the new nodes' names or IDs, by the lost nodes' IDs; other nodes are matched by host name */
    LostNodeRestore(
            ApiClient api,
            RecoveryConsole console,
            Map<String, String> replacements,
            Scope scope,
            ExistingData existing,
            @Nullable Instant at)
            throws IOException {
        this.api = api;
        this.console = console;
        this.replacements = replacements;
        this.scope = scope;
        this.existing = existing;
        this.at = at;
        Stream.ofNullable(api.call(BackupRoutes.STATUS.at()).apps())
                .flatMap(List::stream)
                // A project has its node in its name, and brings its own files.
                .filter(app -> !app.name().contains("/") && scope.apps().test(app.name()))
                .forEach(app -> directories
                        .computeIfAbsent(app.nodeId(), _ -> new ArrayList<>())
                        .add(app));
    }

    /** Returns the IDs of the lost nodes whose replacements have got something. */
    Set<String> replacedIds() {
        return Set.copyOf(replacedIds);
    }

    private List<VolumeDetails> volumes() throws IOException {
        return api.call(VolumeRoutes.LIST.at()).volumes().stream()
                .filter(scope.volumes())
                .toList();
    }

    private List<Member> nodes() throws IOException {
        return api.list("/nodes").stream().map(Member::new).toList();
    }

    /** Restores on the nodes that have joined, and returns the names of those that are still awaited. */
    Set<String> replaceJoined() throws IOException {
        List<Member> nodes = nodes();
        List<VolumeDetails> volumes = volumes();
        Set<String> awaited = new TreeSet<>();
        for (Member lost : nodes) {
            List<VolumeDetails> owned = volumes.stream()
                    .filter(volume -> isPinned(volume)
                            && volume.ownerId().equals(lost.id())
                            && !scope.ofProjects().contains(volume.name()))
                    .toList();
            boolean needed = !owned.isEmpty()
                    || !(scope.occasion() == Occasion.TAKEOVER || lost.labels().isEmpty());
            if (lost.isReady() || replacedIds.contains(lost.id()) || !(needed || directories.containsKey(lost.id()))) {
                continue;
            }
            String wanted = replacements.getOrDefault(lost.id(), lost.name());
            List<Member> found = nodes.stream()
                    .filter(node -> node.isReady() && node.matches(wanted))
                    .toList();
            if (found.size() == 1) {
                replacedIds.add(lost.id());
                if (needed) {
                    copyLabels(lost, found.getFirst().id());
                }
                // Before the volumes, which would create the directories above them for root.
                directories.getOrDefault(lost.id(), List.of()).forEach(app -> restoreDirectory(app, found.getFirst()));
                directories.remove(lost.id());
                owned.forEach(volume -> restore(volume, lost, found.getFirst(), nodes));
            } else if (needed) {
                awaited.add(found.isEmpty() ? wanted : "a single node named " + wanted);
            }
        }
        return awaited;
    }

    private void restoreDirectory(BackupOverview.App app, Member node) {
        try {
            RestoredParts result = api.call(BackupRoutes.RESTORE_DIRECTORY
                    .at(app.name())
                    .withBody(new RestoredParts.FileRequest(node.id(), at == null ? "" : at.toString())));
            result.restored().forEach(path -> console.say("Restored " + path + " on node " + node.name() + "."));
            result.warnings().forEach(console::warn);
        } catch (IOException e) {
            warnAboutDirectory(app, String.valueOf(e.getMessage()));
        }
    }

    private void warnAboutDirectory(BackupOverview.App app, String cause) {
        console.warn("the files in " + app.directory() + " are not restored: " + cause
                + "; fix that, and run this command again");
    }

    private static boolean isPinned(VolumeDetails volume) {
        return volume.kind() == VolumeDetails.Kind.PINNED;
    }

    /** Copies the lost node's labels without overwriting those of the new node. */
    private void copyLabels(Member lost, String nodeId) throws IOException {
        for (int attempt = 1; ; attempt++) {
            Member node = new Member(api.get("/nodes/" + nodeId));
            Map<String, String> labels = new LinkedHashMap<>(lost.labels());
            labels.putAll(node.labels());
            if (labels.equals(node.labels())) {
                return;
            }
            Map<String, @Nullable Object> spec = node.json().fields("Spec");
            spec.put("Labels", labels);
            try {
                var _ = api.download(ApiRequest.post(
                        "/nodes/" + nodeId + "/update?version=" + node.json().number("Version", "Index"), spec));
                console.say("Gave node " + node.name() + " the labels of the lost node " + lost.name() + ".");
                return;
            } catch (ApiStatusException e) {
                // The version of a newly joined node changes often, so retry on a conflict.
                if (attempt == LABEL_ATTEMPTS_MAX || e.code() != ErrorCode.VERSION_CONFLICT) {
                    throw e;
                }
            }
        }
    }

    private void restore(VolumeDetails volume, Member lost, Member node, List<Member> nodes) {
        String name = volume.name();
        List<String> hostPath = List.of(volume.hostPath(), lost.id(), node.id());
        try {
            if (restoredPaths.contains(hostPath)) {
                var _ = api.call(VolumeRoutes.ADOPT.at(name).withBody(new VolumeOwnership.Adoption(node.id())));
                console.say("Volume " + name + " uses the same restored path.");
                return;
            }
            String standbyId =
                    volume.replication() == null ? "" : volume.replication().standbyId();
            for (Member standby : nodes) {
                if (scope.occasion() != Occasion.TAKEOVER
                        && standby.isReady()
                        && standby.id().equals(standbyId)) {
                    throw new IOException("its standby " + standby.name()
                            + " has a replica, which may be newer than the backup; use it with \"skep volume adopt "
                            + name + " --node " + standby.name() + "\", or run \"skep volume restore " + name
                            + " --to " + node.name() + "\"");
                }
            }
            VolumeRestorePreview preview = api.call(BackupRoutes.PREVIEW_VOLUME_RESTORE
                    .at(name)
                    .withQuery(new VolumeRestorePreview.Query(node.id(), "", "")));
            if (preview.hasCopy()
                    && existing.keeps(
                            name,
                            node.name(),
                            List.of(volume.hostPath().isEmpty() ? "volume " + name : volume.hostPath()))) {
                var _ = api.call(VolumeRoutes.ADOPT.at(name).withBody(new VolumeOwnership.Adoption(node.id())));
                console.say("Volume " + name + " keeps the data that node " + node.name() + " has.");
                return;
            }
            VolumeRestoreReport response = api.call(BackupRoutes.RESTORE_VOLUME
                    .at(name)
                    .withBody(new VolumeRestoreReport.Request(node.id(), at == null ? "" : at.toString(), "")));
            console.restored("volume " + name + " on node " + node.name(), response.snapshot(), response.time());
            response.warnings().forEach(console::warn);
            if (!volume.hostPath().isEmpty()) {
                restoredPaths.add(hostPath);
            }
        } catch (IOException e) {
            failedVolumes.add(name);
            console.warn("volume " + name + " is not restored: " + e.getMessage());
        }
    }

    /** Fails unless each pinned volume is on a ready node. */
    void finish() throws IOException {
        List<Member> nodes = nodes();
        for (Member node : nodes) {
            if (!node.isReady()) {
                directories
                        .getOrDefault(node.id(), List.of())
                        .forEach(app -> warnAboutDirectory(app, "no node replaces " + node.name()));
            }
        }
        List<String> left = new ArrayList<>();
        for (VolumeDetails volume : volumes()) {
            String name = volume.name();
            String owner = volume.ownerId();
            if (volume.kind() == VolumeDetails.Kind.SHARED) {
                console.say("Volume " + name + " is shared"
                        + (scope.occasion() == Occasion.REHEARSAL
                                ? ", so a rehearsal does not restore it."
                                : ". If its file system was lost too, run: skep volume restore " + name
                                        + " --to NODE"));
            } else if (isPinned(volume)
                    && !owner.isEmpty()
                    && nodes.stream().noneMatch(node -> node.id().equals(owner) && node.isReady())) {
                left.add(name + (failedVolumes.contains(name) ? "" : " (of node " + volume.node() + ")"));
            }
        }
        if (!left.isEmpty()) {
            throw new IOException("the cluster is restored, but not these volumes: " + String.join(", ", left)
                    + "; fix the cause, join their nodes or name others with --replace, and run this command again");
        }
    }
}
