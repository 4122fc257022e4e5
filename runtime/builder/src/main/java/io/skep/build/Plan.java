package io.skep.build;

import io.skep.build.dockerfile.Lines;
import io.skep.engine.file.Root;
import io.skep.image.oci.Platform;
import java.util.Collections;
import java.util.Comparator;
import java.util.IdentityHashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The steps and image configuration that a Dockerfile resolves to.
 *
 * @param result the step that produces the image's file system
 * @param document the image configuration as a JSON tree, without the fields that are known only after the build
 * @param history the history entries added on top of the base image
 * @param unusedArguments build arguments that no ARG consumed
 * @param instructions the instructions of all stages that are built, in Dockerfile order
 */
public record Plan(
        Step result,
        Map<String, @Nullable Object> document,
        List<Happening> history,
        List<String> unusedArguments,
        List<Instruction> instructions) {
    /**
     * An instruction as the classic builder prints it.
     *
     * @param files the stage's file system after the instruction; null outside a stage
     */
    public record Instruction(String text, @Nullable Step files) {}

    /**
     * An entry of the image history.
     *
     * @param step the step that created the layer; null if only the configuration changed
     */
    public record Happening(String createdBy, @Nullable Step step) {}

    /** Returns all steps that there are, each once. */
    public Set<Step> steps() {
        Set<Step> steps = Collections.newSetFromMap(new IdentityHashMap<>());
        collect(result, steps);
        return steps;
    }

    /** Returns the steps whose layers the image is made of. */
    Set<Step> ownSteps() {
        Set<Step> own = Collections.newSetFromMap(new IdentityHashMap<>());
        history.stream().map(Happening::step).flatMap(Stream::ofNullable).forEach(own::add);
        return own;
    }

    private static void collect(@Nullable Step step, Set<Step> steps) {
        if (step == null || !steps.add(step)) {
            return;
        }
        switch (step) {
            case Step.Run run -> {
                collect(run.on(), steps);
                run.mounts().forEach(mount -> collect(mount.from(), steps));
            }
            case Step.Folder folder -> collect(folder.on(), steps);
            case Step.Copy copy -> {
                collect(copy.on(), steps);
                collect(copy.from(), steps);
            }
            case Step.Base _, Step.Scratch _, Step.Files _ -> {
                // There is nothing before them.
            }
        }
    }

    /** Returns the platforms that its programs are for, with the lines that run them first. */
    public Map<Platform, Lines> programs() {
        Map<Platform, Lines> platforms = new LinkedHashMap<>();
        steps().stream()
                .filter(Step.Run.class::isInstance)
                .map(Step.Run.class::cast)
                .sorted(Comparator.comparingInt(run -> run.label().lines().first()))
                .forEach(run -> {
                    try {
                        platforms.putIfAbsent(
                                Platform.parse(run.platform()), run.label().lines());
                    } catch (IllegalArgumentException e) {
                        // What says nothing of itself may run.
                    }
                });
        return platforms;
    }

    /**
     * Returns which paths of a folder some step needs; an empty one is all of it.
     *
     * @param from what stands for the folder; null for the context
     */
    public List<String> paths(Step.@Nullable Files from) {
        TreeSet<String> paths = new TreeSet<>();
        for (Step step : steps()) {
            if (step instanceof Step.Copy copy && Objects.equals(from, copy.from())) {
                copy.sources().forEach(source -> paths.add(contextPath(copy, source)));
            } else if (step instanceof Step.Run run) {
                run.mounts().stream()
                        .filter(mount -> mount.kind() == Step.Mount.Kind.BIND && Objects.equals(from, mount.from()))
                        .forEach(mount -> paths.add(Root.clean(mount.source())));
            }
        }
        return List.copyOf(paths);
    }

    /** Clients know no pattern for any number of folders: the folder above is asked for. */
    private static String contextPath(Step.Copy copy, String source) {
        int deep = copy.parents() ? source.indexOf("**") : -1;
        return Root.clean(deep < 0 ? source : source.substring(0, source.lastIndexOf('/', deep) + 1));
    }
}
