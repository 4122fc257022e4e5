package io.skep.compose.deploy;

import io.skep.apitypes.volume.ClusterVolumeList;
import io.skep.apitypes.volume.RemovedData;
import io.skep.apitypes.volume.StackDataRoutes;
import io.skep.apitypes.volume.UsedData;
import io.skep.apitypes.volume.VolumeDetails;
import io.skep.apitypes.volume.VolumeRoutes;
import io.skep.common.json.JsonView;
import io.skep.common.label.StackLabels;
import io.skep.common.volume.OldData;
import io.skep.http.ApiStatusException;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Consumer;
import java.util.function.Predicate;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * The volumes that go with some stacks, which may have been removed already. It deletes only those that it has listed.
 *
 * <p>A name proves nothing: an external volume may have the stack's prefix. The stack's label does, on the volume or on
 * a mount.
 */
public final class StackVolumes {
    private static final Pattern ANONYMOUS = Pattern.compile("(\\.[0-9]+)?\\.anonymous-.*");

    private final StackApi api;
    private final Set<String> stacks;

    /** The services of the stacks that mount, or have mounted, each volume; with their stacks. */
    private final Map<String, Map<String, String>> users = new HashMap<>();

    private final Map<String, String> otherUsers = new HashMap<>();
    private final Map<String, String> declaredBy = new HashMap<>();
    private final Set<String> external = new HashSet<>();

    private final Map<String, VolumeDetails> deleted = new TreeMap<>();
    private final Map<String, String> kept = new TreeMap<>();

    /** The volumes that only the cluster's memory has. A new deployment would wait for them. */
    private final Set<String> forgotten = new TreeSet<>();

    private final Set<String> undecided = new TreeSet<>();
    private final Set<String> stacksWithData = new HashSet<>();
    private List<String> warnings = List.of();

    private StackVolumes(StackApi api, Collection<String> stacks) {
        this.api = api;
        this.stacks = Set.copyOf(stacks);
    }

    /** Finds the volumes, and changes nothing. */
    public static StackVolumes find(StackApi api, Collection<String> stacks) throws IOException {
        return find(api, stacks, true);
    }

    /** Finds the volumes. Measuring their sizes reads all their directories. */
    public static StackVolumes find(StackApi api, Collection<String> stacks, boolean sizes) throws IOException {
        StackVolumes found = new StackVolumes(api, stacks);
        Map<String, String> stackOfService = found.readServices();
        found.readMemory();
        found.readVolumes(stackOfService, sizes);
        return found;
    }

    /** Limits the deletion to the volumes with a matching name. */
    public void retain(Predicate<String> names) {
        Stream.of(deleted.keySet(), forgotten, undecided).forEach(each -> each.removeIf(names.negate()));
    }

    /** Leaves out the volumes that are old data already. */
    public void keepOldData() {
        for (String name : List.copyOf(deleted.keySet())) {
            if (OldData.isName(name)) {
                deleted.remove(name);
                kept.put(name, "it is old data");
            }
        }
    }

    /** Returns whether a volume has the present data of one of a service's anonymous mounts. */
    public static boolean isAnonymousOf(String service, String volume) {
        return hasAnonymousName(service, volume) && !OldData.isName(volume);
    }

    private static boolean hasAnonymousName(String service, String volume) {
        return volume.startsWith(service)
                && ANONYMOUS.matcher(volume.substring(service.length())).matches();
    }

    /** Returns the volumes to delete. */
    public Collection<VolumeDetails> deleted() {
        return deleted.values();
    }

    /** Returns the stacks' other volumes and host paths, each with the reason why it stays. */
    public Map<String, String> kept() {
        return kept;
    }

    /** Returns why some nodes could not be asked. */
    public List<String> warnings() {
        return warnings;
    }

    /** Returns whether anything is left of a stack's volumes. */
    public boolean hasData(String stack) {
        return stacksWithData.contains(stack);
    }

    private Map<String, String> readServices() throws IOException {
        Map<String, String> stackOfService = new HashMap<>();
        for (JsonView service : api.list("/services")) {
            String name = service.text("Spec", "Name");
            String stack = service.text("Spec", "Labels", StackLabels.NAMESPACE);
            stackOfService.put(name, stack);
            for (JsonView mount : service.list("Spec", SpecEdits.TASK, SpecEdits.CONTAINER, "Mounts")) {
                String source = mount.text("Source");
                if (!mount.text("Type").equals("volume") || source.isEmpty()) {
                    continue;
                }
                addUser(source, name, stack);
                if (!stacks.contains(stack)) {
                    continue;
                }
                if (mount.text("VolumeOptions", "Labels", StackLabels.NAMESPACE).equals(stack)) {
                    declaredBy.put(source, stack);
                } else {
                    external.add(source);
                }
            }
        }
        return stackOfService;
    }

    private void addUser(String volume, String service, String stack) {
        if (stacks.contains(stack)) {
            users.computeIfAbsent(volume, _ -> new HashMap<>()).put(service, stack);
        } else {
            otherUsers.putIfAbsent(volume, "service " + service + " uses it");
        }
    }

    private void readMemory() throws IOException {
        UsedData used = api.call(StackDataRoutes.LIST.at());
        used.converted()
                .forEach(path -> otherUsers.put(path.volume(), "it has the data of the host path " + path.hostPath()));
        for (UsedData.Mount mount : used.mounts()) {
            String source = mount.source();
            String stack = mount.stack();
            if (!stacks.contains(stack)) {
                if (mount.status() == UsedData.Status.CURRENT) {
                    otherUsers.putIfAbsent(source, "stack " + stack + " has its data there");
                }
            } else if (mount.type() == UsedData.Type.BIND) {
                kept.put(source, "Skep deletes no host path");
            } else {
                addUser(source, mount.service(), stack);
                forgotten.add(source);
            }
        }
    }

    private void readVolumes(Map<String, String> stackOfService, boolean sizes) throws IOException {
        ClusterVolumeList listing =
                api.call(VolumeRoutes.LIST.at().withQuery(new ClusterVolumeList.Query(false, sizes)));
        warnings = listing.warnings();
        // A volume is listed before those that keep its replaced data.
        for (VolumeDetails volume : listing.volumes()) {
            String name = volume.name();
            forgotten.remove(name);
            volume.services().forEach(service -> addUser(name, service, stackOfService.getOrDefault(service, "")));
            String owner = owner(name, volume);
            if (!stacks.contains(owner) && !users.containsKey(name)) {
                continue;
            }
            String reason = reasonToKeep(name, volume, owner);
            if (reason.isEmpty()) {
                deleted.put(name, volume);
                declaredBy.put(name, owner);
                stacksWithData.add(owner);
            } else {
                kept.put(volume.hostPath().isEmpty() ? name : volume.hostPath(), reason);
                stacksWithData.addAll(users.getOrDefault(name, Map.of()).values());
            }
        }
        forgotten.removeAll(otherUsers.keySet());
        forgotten.removeAll(external);
        forgotten.forEach(
                name -> stacksWithData.addAll(users.getOrDefault(name, Map.of()).values()));
    }

    /** Returns the stack that a volume belongs to; empty for none. */
    private String owner(String name, VolumeDetails volume) {
        String labelled = volume.stack() != null
                ? volume.stack()
                : volume.labels() == null ? "" : volume.labels().getOrDefault(StackLabels.NAMESPACE, "");
        if (!labelled.isEmpty()) {
            return labelled;
        }
        String original = OldData.originalName(name);
        // skep compose down --volumes deletes the original, and leaves its old data.
        boolean wasDeleted = !original.equals(name)
                && declaredBy.containsKey(original)
                && !kept.containsKey(original)
                && !otherUsers.containsKey(original);
        if (deleted.containsKey(original) || wasDeleted) {
            return declaredBy.getOrDefault(original, "");
        }
        return users.getOrDefault(name, Map.of()).entrySet().stream()
                .filter(user -> hasAnonymousName(user.getKey(), name))
                .map(Map.Entry::getValue)
                .findFirst()
                .orElse(declaredBy.getOrDefault(name, ""));
    }

    private String reasonToKeep(String name, VolumeDetails volume, String owner) {
        if (!volume.hostPath().isEmpty()) {
            return "Skep deletes no host path";
        }
        if (otherUsers.containsKey(name)) {
            return otherUsers.get(name);
        }
        if (!owner.isEmpty() && !stacks.contains(owner)) {
            return "it belongs to " + StackLabels.title(owner);
        }
        if (owner.isEmpty() && !external.contains(name) && volume.stack() == null && volume.labels() == null) {
            undecided.add(name);
            return "its node cannot be asked whether it is external";
        }
        // One of several stacks may use as external what another has declared.
        if (owner.isEmpty() || (external.contains(name) && !declaredBy.containsKey(name))) {
            return "it is external";
        }
        return volume.kind() == VolumeDetails.Kind.SHARED ? "Skep deletes no data of a shared volume" : "";
    }

    /**
     * Deletes as many of the volumes as possible, once the stacks' services are gone or down.
     *
     * @throws IOException with those that are left
     */
    public void delete(Consumer<String> progress) throws IOException {
        delete(progress, new ArrayList<>());
    }

    /**
     * Deletes the volumes, but keeps their files as old data. A volume whose files cannot be kept stays as it is.
     *
     * @throws IOException with those that are left
     */
    public void setAside(VolumeSetAside oldData) throws IOException, InterruptedException {
        List<String> errors = new ArrayList<>();
        for (String name : List.copyOf(deleted.keySet())) {
            if (!oldData.run(name, declaredBy.getOrDefault(name, ""), errors)) {
                deleted.remove(name);
            }
        }
        delete(_ -> {}, errors);
    }

    private void delete(Consumer<String> progress, List<String> errors) throws IOException {
        Set<String> waiting = new HashSet<>();
        // Only its original leads to replaced data, so the original goes last, and stays if that data does.
        for (String name : new TreeSet<>(deleted.keySet()).reversed()) {
            if (waiting.contains(name)) {
                errors.add("volume " + name + " is left until its old data can be deleted");
                continue;
            }
            progress.accept("Deleting volume " + name);
            if (!delete(name, errors)) {
                waiting.add(OldData.originalName(name));
            }
        }
        for (String name : forgotten) {
            delete(name, errors);
        }
        undecided.forEach(name -> errors.add("volume " + name + " is left, because " + kept.get(name)));
        if (!errors.isEmpty()) {
            throw new IOException("failed to delete all volumes: " + String.join("; ", errors)
                    + ". Repeat the command once that is resolved, or run: skep volume rm --force NAME");
        }
    }

    private boolean delete(String name, List<String> errors) throws IOException {
        VolumeDetails volume = deleted.get(name);
        int earlier = errors.size();
        for (VolumeDetails.Copy copy : volume == null ? List.<VolumeDetails.Copy>of() : volume.copies()) {
            if (copy.status() == VolumeDetails.CopyStatus.UNPINNED) {
                request(name, copy.nodeId(), errors);
            }
        }
        if (errors.size() == earlier) {
            request(name, "", errors);
        }
        return errors.size() == earlier;
    }

    private void request(String name, String nodeId, List<String> errors) throws IOException {
        try {
            api.deleteIfExists(VolumeRoutes.REMOVE
                    .at(name)
                    .withQuery(new RemovedData.VolumeQuery(nodeId, false))
                    .uri());
        } catch (ApiStatusException e) {
            errors.add(String.valueOf(e.getMessage()));
        }
    }
}
