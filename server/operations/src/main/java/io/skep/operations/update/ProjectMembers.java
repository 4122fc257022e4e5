package io.skep.operations.update;

import io.skep.common.Times;
import io.skep.common.container.ProjectMember;
import io.skep.engine.Engine;
import io.skep.engine.project.LocalProject;
import io.skep.engine.record.ContainerRecord;
import io.skep.engine.record.ContainerState;
import io.skep.engine.record.ContainerStatus;
import io.skep.operations.project.RecipeObjects;
import io.skep.task.container.ContainerStates;
import io.skep.wire.ImageChange;
import io.skep.wire.NamedImage;
import io.skep.wire.ProjectVersions;
import io.skep.wire.ProjectVersions.Member;
import java.time.Duration;
import java.time.Instant;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;

/** Compares the containers of a project with those that have last run in it. */
record ProjectMembers(Engine engine, LocalProject project) {
    /** A container that has failed counts as working again after this time. */
    private static final Duration STABLE = Duration.ofMinutes(1);

    NamedImage image(ContainerRecord record) {
        return NamedImage.newBuilder()
                .setName(record.getConfig().getImage())
                .setId(record.getImageId())
                .setVersion(RecipeObjects.version(engine, record))
                .build();
    }

    private static boolean isAt(Member member, ProjectMember place) {
        return member.getService().equals(place.service()) && member.getNumber() == place.number();
    }

    boolean hasContainer(Member member) {
        return project.members().stream().anyMatch(each -> isAt(member, each.place()));
    }

    /** Returns the new images of the containers that have yet to start, once for each service. */
    List<ImageChange> pending(ProjectVersions versions) {
        Map<String, ImageChange> changes = new TreeMap<>();
        for (LocalProject.Member each : project.members()) {
            if (!each.record().getState().hasStartedAt()) {
                change(versions, each.place(), each.record())
                        .ifPresent(change -> changes.putIfAbsent(change.getService(), change));
            }
        }
        return List.copyOf(changes.values());
    }

    /** Returns the change that a container's first start would be. */
    Optional<ImageChange> change(ProjectVersions versions, ProjectMember place, ContainerRecord record) {
        List<Member> members = versions.getMembersList();
        return members.stream()
                .filter(member -> member.getService().equals(place.service()))
                .min(Comparator.comparing(member -> !isAt(member, place)))
                // The service may have been renamed.
                .or(() -> members.stream()
                        .filter(member -> !hasContainer(member)
                                && repository(member.getImage().getName())
                                        .equals(repository(record.getConfig().getImage())))
                        .findFirst())
                .map(Member::getImage)
                .filter(before -> !before.getId().equals(record.getImageId()))
                .map(before -> ImageChange.newBuilder()
                        .setService(place.service())
                        .setFrom(before)
                        .setTo(image(record))
                        .build());
    }

    private static String repository(String name) {
        return name.replaceFirst("@.*", "").replaceFirst(":[^/]*$", "");
    }

    /** Makes the present containers the ones that have last run. */
    void adopt(ProjectVersions.Builder versions) {
        List<Member> before = List.copyOf(versions.getMembersList());
        versions.clearMembers();
        before.stream().filter(member -> !hasContainer(member)).forEach(versions::addMembers);
        for (LocalProject.Member each : project.members()) {
            versions.addMembers(before.stream()
                    .filter(member ->
                            member.getContainerId().equals(each.record().getId()))
                    .findFirst()
                    .orElseGet(() -> Member.newBuilder()
                            .setService(each.place().service())
                            .setNumber(each.place().number())
                            .setContainerId(each.record().getId())
                            .setImage(image(each.record()))
                            .build()));
        }
    }

    /** Notes which containers fail. The stop for an update leaves that as it was. */
    void judge(ProjectVersions.Builder versions, Instant now) {
        for (Member.Builder member : versions.getMembersBuilderList()) {
            project.members().stream()
                    .map(LocalProject.Member::record)
                    .filter(record -> record.getId().equals(member.getContainerId()))
                    .forEach(record -> member.setFailing(isFailing(record.getState(), member.getFailing(), now)));
        }
    }

    private static boolean isFailing(ContainerState state, boolean before, Instant now) {
        if (state.getPid() != 0) {
            return ContainerStates.isUnhealthy(state)
                    || (before && Times.of(state.getStartedAt()).plus(STABLE).isAfter(now));
        }
        return (state.getStoppedByUser() || state.getStoppedAtShutdown())
                ? before
                : state.getStatus() == ContainerStatus.RESTARTING
                        || state.getExitCode() != 0
                        || !state.getError().isEmpty();
    }
}
