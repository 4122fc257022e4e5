package io.skep.builder.plan;

import io.skep.builder.dockerfile.LineRange;
import io.skep.engine.file.ConfinedRoot;
import io.skep.image.oci.OciPlatform;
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
 * @param config the image configuration as a JSON tree, without the fields that are known only after the build
 * @param history the history entries added on top of the base image
 * @param unusedArguments build arguments that no ARG consumed
 * @param instructions the instructions of all stages that are built, in Dockerfile order
 */
public record BuildPlan(
        BuildStep result,
        Map<String, @Nullable Object> config,
        List<HistoryEntry> history,
        List<String> unusedArguments,
        List<Instruction> instructions) {
    /**
     * An instruction as the classic builder prints it.
     *
     * @param files the stage's file system after the instruction; null outside a stage
     */
    public record Instruction(String text, @Nullable BuildStep files) {}

    /**
     * An entry of the image history.
     *
     * @param step the step that created the layer; null if only the configuration changed
     */
    public record HistoryEntry(String createdBy, @Nullable BuildStep step) {}

    /** Returns all steps of the build graph. */
    public Set<BuildStep> steps() {
        Set<BuildStep> steps = Collections.newSetFromMap(new IdentityHashMap<>());
        collect(result, steps);
        return steps;
    }

    /** Returns the steps whose layers the image is made of. */
    public Set<BuildStep> imageSteps() {
        Set<BuildStep> own = Collections.newSetFromMap(new IdentityHashMap<>());
        history.stream().map(HistoryEntry::step).flatMap(Stream::ofNullable).forEach(own::add);
        return own;
    }

    private static void collect(@Nullable BuildStep step, Set<BuildStep> steps) {
        if (step == null || !steps.add(step)) {
            return;
        }
        switch (step) {
            case BuildStep.Run run -> {
                collect(run.parent(), steps);
                run.mounts().forEach(mount -> collect(mount.from(), steps));
            }
            case BuildStep.Mkdir directory -> collect(directory.parent(), steps);
            case BuildStep.Copy copy -> {
                collect(copy.parent(), steps);
                collect(copy.from(), steps);
            }
            case BuildStep.Base _, BuildStep.Scratch _, BuildStep.NamedContext _ -> {
                // No dependencies.
            }
        }
    }

    /** Returns the platforms of the RUN steps, each with the lines of its first step. */
    public Map<OciPlatform, LineRange> runPlatforms() {
        Map<OciPlatform, LineRange> platforms = new LinkedHashMap<>();
        steps().stream()
                .filter(BuildStep.Run.class::isInstance)
                .map(BuildStep.Run.class::cast)
                .sorted(Comparator.comparingInt(run -> run.label().lines().first()))
                .forEach(run -> {
                    try {
                        platforms.putIfAbsent(
                                OciPlatform.parse(run.platform()), run.label().lines());
                    } catch (IllegalArgumentException e) {
                        // An image that declares no platform is assumed to be runnable.
                    }
                });
        return platforms;
    }

    /**
     * Returns the paths of a context that the steps need. An empty path means the whole context.
     *
     * @param from a named context; null for the main context
     */
    public List<String> requiredPaths(BuildStep.@Nullable NamedContext from) {
        TreeSet<String> paths = new TreeSet<>();
        for (BuildStep step : steps()) {
            if (step instanceof BuildStep.Copy copy && Objects.equals(from, copy.from())) {
                copy.sources().forEach(source -> paths.add(contextPath(copy, source)));
            } else if (step instanceof BuildStep.Run run) {
                run.mounts().stream()
                        .filter(mount ->
                                mount.kind() == BuildStep.Mount.Kind.BIND && Objects.equals(from, mount.from()))
                        .forEach(mount -> paths.add(ConfinedRoot.clean(mount.source())));
            }
        }
        return List.copyOf(paths);
    }

    /** Clients do not support {@code **}, so the directory above it is requested instead. */
    private static String contextPath(BuildStep.Copy copy, String source) {
        int deep = copy.parents() ? source.indexOf("**") : -1;
        return ConfinedRoot.clean(deep < 0 ? source : source.substring(0, source.lastIndexOf('/', deep) + 1));
    }
}
