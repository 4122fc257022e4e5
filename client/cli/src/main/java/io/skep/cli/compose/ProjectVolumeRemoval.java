package io.skep.cli.compose;

import io.skep.apitypes.volume.VolumeDetails;
import io.skep.cli.service.ServiceTarget;
import io.skep.common.volume.OldData;
import io.skep.compose.deploy.SpecEdits;
import io.skep.compose.deploy.StackVolumes;
import io.skep.compose.deploy.VolumeSetAside;
import io.skep.compose.file.ComposeNode;
import io.skep.compose.file.ComposeProject;
import java.io.IOException;
import java.time.Duration;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Predicate;
import java.util.stream.Collectors;

/** Deletes the volumes of services that are down, but only those that Compose would have deleted. */
final class ProjectVolumeRemoval {
    private static final Duration REPLICATION_END = Duration.ofMinutes(1);

    private final ComposeSession session;
    private final SelectedServices services;

    ProjectVolumeRemoval(ComposeSession session, SelectedServices services) {
        this.session = session;
        this.services = services;
    }

    /** @param keys the services in the files; none for all */
    void deleteAll(List<String> keys) throws IOException {
        Set<String> named = namedVolumes(keys);
        delete(name -> named.contains(name) || isAnonymous(name));
    }

    void deleteAnonymous() throws IOException {
        delete(this::isAnonymous);
    }

    private void delete(Predicate<String> wanted) throws IOException {
        StackVolumes volumes = select(wanted);
        if (session.dryRun()) {
            volumes.deleted().forEach(volume -> session.progress("Would delete volume " + volume.name()));
        } else {
            volumes.delete(session::progress);
        }
    }

    /** Keeps their files as old data, because Compose leaves them unused. */
    void renewAnonymous() throws IOException, InterruptedException {
        StackVolumes volumes = select(this::isAnonymous);
        if (session.dryRun()) {
            volumes.deleted()
                    .forEach(volume -> session.progress("Would keep volume " + volume.name() + " as old data"));
        } else {
            volumes.setAside(
                    new VolumeSetAside(session.api(), session.terminal().clock(), REPLICATION_END, session::progress));
        }
    }

    private boolean isAnonymous(String volume) {
        return services.selected().stream().anyMatch(service -> StackVolumes.isAnonymousOf(service.name(), volume));
    }

    private Set<String> namedVolumes(List<String> keys) {
        ComposeProject project = services.project();
        if (project == null) {
            return services.selected().stream()
                    .flatMap(service ->
                            service.service().list("Spec", SpecEdits.TASK, SpecEdits.CONTAINER, "Mounts").stream())
                    .map(mount -> mount.text("Source"))
                    // Not every volume of a ./ path has a label that says so, but each has this ending.
                    .filter(name -> !name.matches(".*-[0-9a-f]{8}"))
                    .collect(Collectors.toSet());
        }
        Set<String> names = new HashSet<>();
        for (String key : keys.isEmpty() ? project.services().keySet() : keys) {
            for (ComposeNode mount :
                    project.root().get("services").get(key).get("volumes").items()) {
                String source = mount.get("source").text();
                ComposeNode volume = project.root().get("volumes").get(source);
                if (volume.isPresent() && !volume.get("external").flag()) {
                    names.add(volume.get("name").isSet() ? volume.get("name").text() : project.name() + "_" + source);
                }
            }
        }
        return names;
    }

    private StackVolumes select(Predicate<String> wanted) throws IOException {
        List<String> others = services.all().stream()
                .filter(each ->
                        !services.selected().contains(each) && !each.service().flag("Down"))
                .map(ServiceTarget::name)
                .toList();
        StackVolumes volumes = StackVolumes.find(session.api(), List.of(session.name()), false);
        Map<String, String> kept = new TreeMap<>(volumes.kept());
        kept.keySet().removeIf(wanted.negate());
        for (VolumeDetails volume : volumes.deleted()) {
            if (!volume.projectPath().isEmpty()) {
                kept.put(volume.name(), "it has the data of " + volume.projectPath());
            } else if (OldData.isName(volume.name()) && wanted.test(OldData.originalName(volume.name()))) {
                kept.put(volume.name(), "it is old data; see skep volume ls");
            } else if (wanted.test(volume.name())) {
                volume.services().stream()
                        .filter(others::contains)
                        .forEach(user -> kept.put(volume.name(), "service " + user + " uses it"));
            }
        }
        kept.forEach((name, reason) -> session.progress("Volume " + name + " is kept: " + reason));
        volumes.warnings().forEach(warning -> session.progress("WARNING: " + warning));
        volumes.retain(wanted.and(name -> !kept.containsKey(name)));
        return volumes;
    }
}
