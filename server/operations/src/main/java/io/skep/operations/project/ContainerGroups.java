package io.skep.operations.project;

import io.skep.common.EngineException;
import io.skep.common.container.ProjectMember;
import io.skep.engine.Engine;
import io.skep.engine.container.Container;
import io.skep.engine.project.LocalProject;
import io.skep.engine.project.ProjectActions;
import io.skep.engine.record.ContainerRecord;
import io.skep.task.container.ContainerStates;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Predicate;
import java.util.stream.Collectors;

/**
 * Stops and starts the containers of a project, and those that depend on them, in the order of Docker Compose.
 *
 * @param name the project that comes first
 */
record ContainerGroups(Engine engine, String name) {
    /** Returns the selected containers that run, and those in their namespaces, which a restart would cut off. */
    List<Container> running(Predicate<Container> selected) {
        List<Container> running = engine.containers().listed().stream()
                .filter(container -> ContainerStates.isRunning(container)
                        || container.record().getState().getSupposedToRun())
                .toList();
        Set<String> held = running.stream().filter(selected).map(Container::id).collect(Collectors.toSet());
        return running.stream()
                .filter(container -> held.contains(container.id())
                        || RecipeObjects.joined(container.record()).stream().anyMatch(held::contains))
                .toList();
    }

    void stop(List<String> ids) throws InterruptedException {
        for (LocalProject project : byProject(ids)) {
            new ProjectActions(project, engine.events()).stop(List.of());
        }
    }

    /** Groups containers so that {@link ProjectActions} can order them. One outside any project is its own. */
    private List<LocalProject> byProject(List<String> ids) {
        Map<String, List<LocalProject.Member>> members = new TreeMap<>();
        for (Container container : engine.containers().listed()) {
            ContainerRecord record = container.record();
            if (ids.contains(container.id())) {
                ProjectMember place = ProjectMember.of(
                                record.getName(), record.getConfig().getLabelsMap(), "")
                        .orElse(new ProjectMember(record.getName(), record.getName(), 1, true));
                members.computeIfAbsent(place.project(), _ -> new ArrayList<>())
                        .add(new LocalProject.Member(place, container, record));
            }
        }
        return members.entrySet().stream()
                .sorted(Comparator.comparing(each -> !each.getKey().equals(name)))
                .map(each -> new LocalProject(each.getKey(), false, each.getValue()))
                .toList();
    }

    /** Returns the failures. */
    List<String> start(List<String> ids) throws InterruptedException {
        List<String> warnings = new ArrayList<>();
        for (LocalProject project : byProject(ids)) {
            try {
                new ProjectActions(project, engine.events()).startAll();
            } catch (EngineException e) {
                warnings.add(e.text());
            }
        }
        return warnings;
    }
}
