package io.skep.cli.backup;

import static io.skep.cli.engine.JsonFields.printable;
import static io.skep.cli.engine.JsonFields.text;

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
import io.skep.cli.command.CommandContext;
import io.skep.cli.engine.ResponseText;
import io.skep.common.json.JsonView;
import io.skep.http.ApiClient;
import io.skep.http.ApiRequest;
import io.skep.http.ApiStatusException;
import io.skep.http.PollLoop;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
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
    private static final Duration POLL_PERIOD = Duration.ofSeconds(1);
    private static final int LABEL_ATTEMPTS_MAX = 5;

    private final ApiClient api;
    private final CommandContext terminal;
    private final Map<String, String> replacements;
    private final @Nullable String spareId;
    private final @Nullable Instant at;
    private Predicate<String> selected = _ -> true;
    private Predicate<VolumeDetails> selectedVolumes = _ -> true;
    private @Nullable ExistingData existing;
    private boolean survivor;

    private final Set<String> replacedIds = new HashSet<>();
    private final Set<String> failedVolumes = new TreeSet<>();

    /** The host paths that were restored, each with the IDs of its lost and its new node. */
    private final Set<List<String>> restoredPaths = new HashSet<>();

    /** The apps whose project directories have not been restored, by the ID of their node. */
    private final Map<String, List<BackupOverview.App>> directories = new HashMap<>();

    /** A node as the API lists it. */
    private record Member(JsonView json) {
        String id() {
            return text(json, "ID");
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

    /**
     * Prepares the restore.
     *
     * @param replacements maps lost nodes to new ones, by name or ID; other nodes are matched by host name
     * @param spareId in a rehearsal, the node that replaces those other nodes
     */
    LostNodeRestore(
            ApiClient api,
            CommandContext terminal,
            Map<String, String> replacements,
            @Nullable String spareId,
            @Nullable Instant at) {
        this.api = api;
        this.terminal = terminal;
        this.replacements = replacements;
        this.spareId = spareId;
        this.at = at;
    }

    /**
     * Makes this a part of {@code skep recover}.
     *
     * @param apps selects stacks and single services by name
     * @param choice decides about the data that a new node has already
     */
    LostNodeRestore forRecovery(Predicate<String> apps, ExistingData choice) throws IOException {
        Set<String> services = api.call(AppRoutes.LIST.at()).stream()
                .filter(app -> !apps.test(app.name()))
                .flatMap(app -> app.services().stream())
                .collect(Collectors.toSet());
        selected = apps;
        selectedVolumes = volume -> services.isEmpty() || !services.containsAll(volume.services());
        existing = choice;
        return this;
    }

    /**
     * Makes this a part of a takeover, after which the lost nodes may return.
     *
     * @param volumes those whose backup is newer than any copy
     */
    LostNodeRestore forSurvivor(Predicate<String> apps, Set<String> volumes, ExistingData choice) {
        selected = apps;
        selectedVolumes = volume -> volumes.contains(volume.name());
        existing = choice;
        survivor = true;
        return this;
    }

    /**
     * Waits until each node with volumes or labels is back or replaced.
     *
     * @throws IOException if some volumes were not restored
     */
    void run(Duration timeout) throws IOException, InterruptedException {
        Stream.ofNullable(api.call(BackupRoutes.STATUS.at()).apps())
                .flatMap(List::stream)
                // A project has its node in its name, and brings its own files.
                .filter(app -> !app.name().contains("/") && selected.test(app.name()))
                .forEach(app -> directories
                        .computeIfAbsent(app.nodeId(), _ -> new ArrayList<>())
                        .add(app));
        Set<String> announced = new HashSet<>();
        List<Member> finalNodes = PollLoop.every(POLL_PERIOD).until(attempt -> {
            List<Member> nodes = nodes();
            List<VolumeDetails> volumes = volumes();
            Set<String> awaited = replaceJoined(nodes, volumes);
            if (awaited.isEmpty() || POLL_PERIOD.multipliedBy(attempt - 1L).compareTo(timeout) >= 0) {
                return Optional.of(nodes);
            }
            if (!awaited.equals(announced)) {
                say("Waiting for " + String.join(", ", awaited) + " to join; see: skep swarm join-token worker");
                announced.clear();
                announced.addAll(awaited);
            }
            return Optional.empty();
        });
        finish(finalNodes, volumes());
    }

    private List<VolumeDetails> volumes() throws IOException {
        return api.call(VolumeRoutes.LIST.at()).volumes().stream()
                .filter(selectedVolumes)
                .toList();
    }

    private List<Member> nodes() throws IOException {
        return api.list("/nodes").stream().map(Member::new).toList();
    }

    /** Returns the names of the nodes that are still awaited. */
    private Set<String> replaceJoined(List<Member> nodes, List<VolumeDetails> volumes) throws IOException {
        Set<String> awaited = new TreeSet<>();
        for (Member lost : nodes) {
            List<VolumeDetails> owned = volumes.stream()
                    .filter(volume -> isPinned(volume) && volume.ownerId().equals(lost.id()))
                    .toList();
            boolean needed = !owned.isEmpty() || !(survivor || lost.labels().isEmpty());
            if (lost.isReady() || replacedIds.contains(lost.id()) || !(needed || directories.containsKey(lost.id()))) {
                continue;
            }
            String wanted = replacements.getOrDefault(
                    lost.id(), replacements.getOrDefault(lost.name(), spareId != null ? spareId : lost.name()));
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
            result.restored().forEach(path -> say("Restored " + path + " on node " + node.name() + "."));
            ResponseText.printWarnings(terminal, result.warnings());
        } catch (IOException e) {
            warnAboutDirectory(app, String.valueOf(e.getMessage()));
        }
    }

    private void warnAboutDirectory(BackupOverview.App app, String cause) {
        ResponseText.printWarnings(
                terminal,
                List.of("the files in " + app.directory() + " are not restored: " + cause
                        + "; fix that, and run this command again"));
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
                say("Gave node " + node.name() + " the labels of the lost node " + lost.name() + ".");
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
        String name = printable(volume.name());
        List<String> hostPath = List.of(volume.hostPath(), lost.id(), node.id());
        try {
            if (restoredPaths.contains(hostPath)) {
                var _ = api.call(VolumeRoutes.ADOPT.at(name).withBody(new VolumeOwnership.Adoption(node.id())));
                say("Volume " + name + " uses the same restored path.");
                return;
            }
            String standbyId =
                    volume.replication() == null ? "" : volume.replication().standbyId();
            for (Member standby : nodes) {
                if (!survivor && standby.isReady() && standby.id().equals(standbyId)) {
                    throw new IOException("its standby " + standby.name()
                            + " has a replica, which may be newer than the backup; use it with \"skep volume adopt "
                            + name + " --node " + standby.name() + "\", or run \"skep volume restore " + name
                            + " --to " + node.name() + "\"");
                }
            }
            VolumeRestorePreview preview = api.call(BackupRoutes.PREVIEW_VOLUME_RESTORE
                    .at(name)
                    .withQuery(new VolumeRestorePreview.Query(node.id(), "", "")));
            if (preview.hasCopy() && existing != null) {
                if (existing.keeps(List.of(volume.hostPath().isEmpty() ? "volume " + name : volume.hostPath()))) {
                    var _ = api.call(VolumeRoutes.ADOPT.at(name).withBody(new VolumeOwnership.Adoption(node.id())));
                    say("Volume " + name + " keeps the data that node " + node.name() + " has.");
                    return;
                }
            } else if (preview.hasCopy()) {
                throw new IOException("node " + node.name()
                        + " has a copy, which may be newer than the backup; use it with \"skep volume adopt " + name
                        + " --node " + node.name() + "\", or run \"skep volume restore " + name + " --to " + node.name()
                        + "\"");
            }
            VolumeRestoreReport response = api.call(BackupRoutes.RESTORE_VOLUME
                    .at(name)
                    .withBody(new VolumeRestoreReport.Request(node.id(), at == null ? "" : at.toString(), "")));
            say("Restored volume " + name + " on node " + node.name() + " from "
                    + ResponseText.describeSnapshot(response.snapshot(), response.time()) + ".");
            ResponseText.printWarnings(terminal, response.warnings());
            if (!volume.hostPath().isEmpty()) {
                restoredPaths.add(hostPath);
            }
        } catch (IOException e) {
            failedVolumes.add(name);
            terminal.err().println("WARNING: volume " + name + " is not restored: " + printable(e.getMessage()));
        }
    }

    private void finish(List<Member> nodes, List<VolumeDetails> volumes) throws IOException {
        for (Member node : nodes) {
            if (!node.isReady()) {
                directories
                        .getOrDefault(node.id(), List.of())
                        .forEach(app -> warnAboutDirectory(app, "no node replaces " + node.name()));
            }
        }
        List<String> left = new ArrayList<>();
        for (VolumeDetails volume : volumes) {
            String name = printable(volume.name());
            String owner = volume.ownerId();
            if (volume.kind() == VolumeDetails.Kind.SHARED) {
                say("Volume " + name + " is shared"
                        + (spareId != null
                                ? ", so a rehearsal does not restore it."
                                : ". If its file system was lost too, run: skep volume restore " + name
                                        + " --to NODE"));
            } else if (isPinned(volume)
                    && !owner.isEmpty()
                    && nodes.stream().noneMatch(node -> node.id().equals(owner) && node.isReady())) {
                left.add(name + (failedVolumes.contains(name) ? "" : " (of node " + printable(volume.node()) + ")"));
            }
        }
        if (!left.isEmpty()) {
            throw new IOException("the cluster is restored, but not these volumes: " + String.join(", ", left)
                    + "; fix the cause, join their nodes or name others with --replace, and run this command again");
        }
        if (existing != null) {
            return;
        }
        say("Each pinned volume is on a ready node.");
        if (!replacedIds.isEmpty()) {
            say("Remove the replaced nodes with: skep node rm " + String.join(" ", new TreeSet<>(replacedIds)));
        }
    }

    private void say(String line) {
        terminal.out().println(printable(line));
        terminal.out().flush();
    }
}
