package io.skep.engine.project;

import io.skep.common.container.ProjectMember;
import io.skep.engine.container.Container;
import io.skep.engine.container.Containers;
import io.skep.engine.record.ContainerRecord;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Collectors;

/**
 * A project on this engine, at one moment.
 *
 * @param name unique on this engine
 * @param members sorted by service and number
 */
public record LocalProject(String name, boolean standalone, List<Member> members) {
    /** Ends the name of a standalone container that has the name of a Compose project. */
    public static final String CLASH_SUFFIX = ".container";

    /** A container, with the record that it had at that moment. */
    public record Member(ProjectMember place, Container container, ContainerRecord record) {
        public String label(String key) {
            return record.getConfig().getLabelsOrDefault(key, "");
        }
    }

    /** Returns the projects, sorted by name. */
    public static List<LocalProject> all(Containers containers) {
        // During a recreation, two containers have one place: the one with a process counts, or else the newer one.
        Map<ProjectMember, Member> places = new HashMap<>();
        for (Container container : containers.listed()) {
            ContainerRecord record = container.record();
            ProjectMember.of(
                            record.getName(),
                            record.getConfig().getLabelsMap(),
                            record.getHostConfig().getRestartPolicy().getName())
                    .ifPresent(place -> places.merge(
                            place,
                            new Member(place, container, record),
                            (newer, older) -> hasProcess(older) && !hasProcess(newer) ? older : newer));
        }
        Set<String> ofCompose = places.keySet().stream()
                .filter(place -> !place.standalone())
                .map(ProjectMember::project)
                .collect(Collectors.toSet());
        Map<String, List<Member>> byName = new TreeMap<>();
        places.values().stream()
                .sorted(Comparator.comparing((Member member) -> member.place().service())
                        .thenComparingInt(member -> member.place().number()))
                .forEach(member -> {
                    String name = member.place().project();
                    boolean clashes = member.place().standalone() && ofCompose.contains(name);
                    byName.computeIfAbsent(clashes ? name + CLASH_SUFFIX : name, _ -> new ArrayList<>())
                            .add(member);
                });
        return byName.entrySet().stream()
                .map(each -> new LocalProject(
                        each.getKey(), each.getValue().getFirst().place().standalone(), each.getValue()))
                .toList();
    }

    public static Optional<LocalProject> named(Containers containers, String name) {
        return all(containers).stream()
                .filter(project -> project.name().equals(name))
                .findFirst();
    }

    private static boolean hasProcess(Member member) {
        return member.record().getState().getPid() != 0;
    }
}
