package io.skep.operations.update;

import io.skep.common.container.ProjectMember;
import io.skep.control.project.ImageVersions;
import io.skep.engine.Engine;
import io.skep.engine.container.Container;
import io.skep.engine.gate.HeldData;
import io.skep.engine.gate.UpdateWatch;
import io.skep.image.oci.Reference;
import io.skep.wire.ImageChange;
import io.skep.wire.NamedImage;
import io.skep.wire.ProjectVersions;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;

/**
 * Keeps the image of an update that was rolled back away from its project, and from no other app. While nothing else
 * uses its tag, that stays with the former image, so that an updater sees nothing new. Otherwise the project's new
 * containers get the former image all the same.
 */
final class RejectedImages {
    private final Engine engine;
    private final VersionStore store;

    private record Rejection(String project, ImageChange change) {
        boolean isOfTag(String name) {
            return isSame(change.getFrom().getName(), name)
                    && isSame(change.getTo().getName(), name);
        }

        String reason() {
            return "project " + project + " keeps " + ImageVersions.text(change.getFrom())
                    + ", because you have rolled back " + ImageVersions.text(change.getTo())
                    + "; to allow that image, run: skep app rollback " + project + " --allow";
        }
    }

    RejectedImages(Engine engine, VersionStore store) {
        this.engine = engine;
        this.store = store;
    }

    private List<Rejection> all() {
        return store.all().entrySet().stream()
                .flatMap(each ->
                        each.getValue().getRejectedList().stream().map(change -> new Rejection(each.getKey(), change)))
                .toList();
    }

    private static boolean isSame(String one, String other) {
        try {
            return Reference.parse(one).orLatest().equals(Reference.parse(other).orLatest());
        } catch (IllegalArgumentException _) {
            return false;
        }
    }

    /** Returns a tag that has just been pulled to the former image, and says so. */
    Optional<String> pulled(String name) {
        List<Rejection> ofTag = all().stream()
                .filter(each -> each.isOfTag(name) && names(name, each.change().getTo()))
                .toList();
        Set<String> projects = ofTag.stream().map(Rejection::project).collect(Collectors.toSet());
        if (ofTag.isEmpty()
                || isUsedByOthers(name, projects)
                || !provide(ofTag.getFirst().change().getFrom())) {
            return Optional.empty();
        }
        engine.images().restoreName(ofTag.getFirst().change().getFrom().getId(), name);
        return Optional.of("Note: " + ofTag.getFirst().reason());
    }

    private boolean names(String name, NamedImage image) {
        return engine.images().queries().idOf(name).equals(Optional.of(image.getId()));
    }

    private boolean provide(NamedImage image) {
        engine.images().held().reveal(image.getId());
        return engine.images().queries().has(image.getId());
    }

    private boolean isUsedByOthers(String name, Set<String> projects) {
        return engine.containers().listed().stream()
                        .map(Container::record)
                        .anyMatch(record -> isSame(record.getConfig().getImage(), name)
                                && !projects.contains(HeldData.projectOf(record)))
                || store.all().entrySet().stream()
                        .filter(each -> !projects.contains(each.getKey()))
                        .flatMap(each -> each.getValue().getMembersList().stream())
                        .anyMatch(member -> isSame(member.getImage().getName(), name));
    }

    /** @param place empty for a container outside any project */
    Optional<UpdateWatch.Substitute> creating(Optional<ProjectMember> place, String name) {
        List<Rejection> all = all();
        List<Rejection> own = all.stream()
                .filter(each ->
                        place.isPresent() && each.project().equals(place.get().project()))
                .toList();
        if (own.stream().noneMatch(each -> each.isOfTag(name))) {
            // Another app gets what was pulled.
            release(all.stream().filter(each -> each.isOfTag(name)).toList());
        }
        return own.stream()
                .filter(each ->
                        each.change().getService().equals(place.orElseThrow().service())
                                && engine.images()
                                        .queries()
                                        .resolvesTo(name, each.change().getTo().getId())
                                && provide(each.change().getFrom()))
                .findFirst()
                .map(each -> new UpdateWatch.Substitute(each.change().getFrom().getId(), each.reason()));
    }

    /** Gives each tag back to its newest rejected image, if that is still here. */
    private void release(List<Rejection> rejections) {
        for (Rejection each : rejections.reversed()) {
            NamedImage rejected = each.change().getTo();
            if (each.isOfTag(rejected.getName())
                    && names(rejected.getName(), each.change().getFrom())
                    && engine.images().queries().has(rejected.getId())) {
                engine.images().restoreName(rejected.getId(), rejected.getName());
            }
        }
    }

    /** Ends a project's rejections, and returns them. */
    List<ImageChange> allow(String project) {
        List<Rejection> own =
                all().stream().filter(each -> each.project().equals(project)).toList();
        store.change(project, ProjectVersions.Builder::clearRejected);
        release(own);
        return own.stream().map(Rejection::change).toList();
    }
}
