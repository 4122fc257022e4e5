package io.skep.builder.plan;

import io.skep.builder.dockerfile.Dockerfile;
import io.skep.builder.dockerfile.DockerfileCommand;
import io.skep.builder.dockerfile.DockerfileException;
import io.skep.builder.dockerfile.LineRange;
import io.skep.builder.dockerfile.LintWarnings;
import io.skep.builder.dockerfile.ShellExpansion;
import io.skep.builder.dockerfile.Stage;
import io.skep.builder.plan.BuildStep.Label;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Function;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Converts a Dockerfile into a {@link BuildPlan}: the steps that produce the image, and its configuration. Stages that
 * the target does not depend on are skipped, and their base images are not resolved.
 */
public final class Planner {
    static final String SCRATCH = "scratch";
    private static final String IMAGE = "docker-image://";

    /** The address prefix of another build's result, which is resolved like an image name. */
    public static final String LINKED = "input://";

    /** The address prefix of an image in a client's OCI layout, which is resolved like an image name. */
    public static final String OCI_LAYOUT = "oci-layout://";

    /** The predefined proxy arguments. They need no ARG, apply only to RUN commands, and are not stored. */
    private static final Set<String> PROXIES = Set.of(
            "HTTP_PROXY",
            "http_proxy",
            "HTTPS_PROXY",
            "https_proxy",
            "FTP_PROXY",
            "ftp_proxy",
            "NO_PROXY",
            "no_proxy",
            "ALL_PROXY",
            "all_proxy");

    private final Dockerfile file;
    private final BuildRequest request;
    private final BaseImageResolver images;
    private final Map<String, String> globals = new HashMap<>();
    private final Set<String> used = new HashSet<>();
    private final Map<Integer, StagePlanner> planned = new HashMap<>();
    private final Map<String, BuildStep> contexts = new HashMap<>();

    private final String titles;
    private final PlanLinter check;

    private Planner(Dockerfile file, BuildRequest request, BaseImageResolver images, String titles, PlanLinter check) {
        this.check = check;
        this.titles = titles;
        this.file = file;
        this.request = request;
        this.images = images;
    }

    /**
     * Plans a build.
     *
     * @throws BuildException if an instruction cannot be planned
     */
    public static BuildPlan plan(Dockerfile file, BuildRequest request, BaseImageResolver images)
            throws InterruptedException {
        return plan(file, request, images, "", new PlanLinter(new LintWarnings("skip=all"), List.of()));
    }

    /**
     * Plans a build with linting, possibly as one of several platforms.
     *
     * @param titles a prefix for step titles, such as a platform followed by a space
     */
    public static BuildPlan plan(
            Dockerfile file, BuildRequest request, BaseImageResolver images, String titles, PlanLinter check)
            throws InterruptedException {
        return new Planner(file, request, images, titles, check).plan();
    }

    /** Plans only to collect lint warnings. Covers every stage unless the request has a target. */
    public static void checkAll(Dockerfile file, BuildRequest request, BaseImageResolver images, PlanLinter check)
            throws InterruptedException {
        Planner planner = new Planner(file, request, images, "", check);
        var _ = planner.plan();
        if (request.target().isEmpty()) {
            for (Stage each : file.stages()) {
                var _ = planner.stage(each.index());
            }
        }
    }

    PlanLinter linter() {
        return check;
    }

    private BuildPlan plan() throws InterruptedException {
        Stage target = target();
        readGlobals(target);
        StagePlanner made = stage(target.index());
        made.addLabels(request.labels());
        List<String> unused = request.arguments().keySet().stream()
                .filter(name -> !used.contains(name) && !PROXIES.contains(name) && !name.startsWith("BUILDKIT_"))
                .filter(name -> !name.equals("SOURCE_DATE_EPOCH"))
                .sorted()
                .toList();
        return new BuildPlan(made.files(), made.image().toJson(), List.copyOf(made.history()), unused, instructions());
    }

    private List<BuildPlan.Instruction> instructions() {
        List<BuildPlan.Instruction> all = new ArrayList<>();
        for (DockerfileCommand.Arg arg : file.globals()) {
            String pairs = arg.pairs().stream()
                    .map(pair -> pair.value() == null ? pair.name() : pair.name() + "=" + pair.value())
                    .collect(Collectors.joining(" "));
            all.add(new BuildPlan.Instruction(RemoteUrl.redactCredentials("ARG " + pairs), null));
        }
        new TreeMap<>(planned).values().forEach(stage -> all.addAll(stage.instructions()));
        new TreeMap<>(request.labels())
                .forEach((name, value) -> all.add(new BuildPlan.Instruction("LABEL " + name + "=" + value, null)));
        return List.copyOf(all);
    }

    private Stage target() {
        String wanted = request.target();
        if (wanted.isEmpty()) {
            return file.stages().getLast();
        }
        return findStage(wanted, file.stages().size())
                .orElseThrow(
                        () -> new BuildException("target stage \"" + wanted + "\" could not be found", LineRange.NONE));
    }

    /** Finds a stage by name or index among the first {@code count} stages. The last of duplicate names wins. */
    private Optional<Stage> findStage(String name, int count) {
        List<Stage> stages = file.stages().subList(0, count);
        for (Stage stage : stages.reversed()) {
            if (!stage.name().isEmpty() && stage.name().equalsIgnoreCase(name)) {
                return Optional.of(stage);
            }
        }
        return name.matches("\\d{1,4}") && Integer.parseInt(name) < count
                ? Optional.of(stages.get(Integer.parseInt(name)))
                : Optional.empty();
    }

    private void readGlobals(Stage target) {
        platform("TARGET", request.platform().isEmpty() ? request.hostPlatform() : request.platform());
        platform("BUILD", request.hostPlatform());
        globals.put("TARGETSTAGE", target.name().isEmpty() ? "default" : target.name());
        check.checkBaseNames(file, globals);
        for (DockerfileCommand.Arg arg : file.globals()) {
            for (DockerfileCommand.KeyValue pair : arg.pairs()) {
                String given = argument(pair.name());
                if (given != null) {
                    globals.put(pair.name(), given);
                } else if (pair.value() != null) {
                    globals.put(pair.name(), expand(pair.text(), globals::get, LineRange.NONE));
                }
            }
        }
    }

    private void platform(String prefix, String platform) {
        String[] parts = platform.split("/", 3);
        globals.put(prefix + "PLATFORM", platform);
        globals.put(prefix + "OS", parts[0]);
        globals.put(prefix + "OSVERSION", "");
        globals.put(prefix + "ARCH", parts.length > 1 ? parts[1] : "");
        globals.put(prefix + "VARIANT", parts.length > 2 ? parts[2] : "");
    }

    /** Returns a build argument's value, and marks the argument as used. */
    @Nullable
    String argument(String name) {
        if (request.arguments().containsKey(name)) {
            used.add(name);
        }
        return request.arguments().get(name);
    }

    /** Returns a build argument that configures the builder itself. */
    Optional<String> builtInArgument(String name) {
        return Optional.ofNullable(argument(name)).filter(value -> !value.isEmpty());
    }

    /** Returns whether this is a predefined proxy argument, which is never stored in an image. */
    public static boolean isProxy(String name) {
        return PROXIES.contains(name);
    }

    @Nullable
    String global(String name) {
        return globals.get(name);
    }

    /** Returns the proxy variables that every RUN command receives. */
    Map<String, String> proxies() {
        Map<String, String> proxies = new LinkedHashMap<>();
        request.arguments().forEach((name, value) -> {
            if (PROXIES.contains(name) && value != null) {
                proxies.put(name.toUpperCase(Locale.ROOT), value);
                proxies.put(name.toLowerCase(Locale.ROOT), value);
            }
        });
        return proxies;
    }

    char escape() {
        return file.escape();
    }

    String expand(String text, Function<String, @Nullable String> variables, LineRange lines) {
        try {
            return ShellExpansion.expandWord(text, file.escape(), variables);
        } catch (IllegalArgumentException e) {
            throw new BuildException(String.valueOf(e.getMessage()), lines);
        }
    }

    /** Plans a stage, once. */
    private StagePlanner stage(int index) throws InterruptedException {
        StagePlanner known = planned.get(index);
        if (known != null) {
            return known;
        }
        Stage stage = file.stages().get(index);
        String base = expand(stage.base(), globals::get, stage.lines());
        if (base.isBlank()) {
            throw new BuildException("base name (" + stage.base() + ") should not be blank", stage.lines());
        }
        String platform =
                stage.platform().isEmpty() ? request.platform() : expand(stage.platform(), globals::get, stage.lines());
        Optional<Stage> earlier = findStageByName(base, index);
        String name = titles
                + (file.stages().size() == 1 ? "" : (stage.name().isEmpty() ? "stage-" + index : stage.name()) + " ");
        StagePlanner plan;
        Optional<BuildStep> context = context(base, platform, stage.lines());
        if (context.isPresent()) {
            plan = context.get() instanceof BuildStep.NamedContext files
                    ? StagePlanner.fromContext(this, stage, name, platformOf(platform), files)
                    : StagePlanner.fromImage(this, stage, name, ((BuildStep.Base) context.get()).image());
        } else if (earlier.isPresent()) {
            plan = StagePlanner.fromStage(this, stage, name, stage(earlier.get().index()));
        } else if (base.equals(SCRATCH)) {
            plan = StagePlanner.fromScratch(this, stage, name, platformOf(platform));
        } else {
            BaseImage image = find(base, platform, stage.lines());
            check.checkPlatform(base, image, platformOf(platform), stage.lines());
            plan = StagePlanner.fromImage(this, stage, name, image);
        }
        plan.dispatch();
        planned.put(index, plan);
        return plan;
    }

    /** Returns the named context that overrides a stage or image name. */
    private Optional<BuildStep> context(String name, String platform, LineRange lines) throws InterruptedException {
        String found = "";
        for (Map.Entry<String, String> each : request.contexts().entrySet()) {
            if (each.getKey().equalsIgnoreCase(name)
                    || each.getKey().equalsIgnoreCase(name + ":latest")
                    || name.equalsIgnoreCase(each.getKey() + ":latest")) {
                found = each.getKey();
            }
        }
        if (found.isEmpty()) {
            return Optional.empty();
        }
        BuildStep known = contexts.get(found);
        if (known == null) {
            known = context(found, request.contexts().getOrDefault(found, ""), platform, lines);
            contexts.put(found, known);
        }
        return Optional.of(known);
    }

    private BuildStep context(String name, String address, String platform, LineRange lines)
            throws InterruptedException {
        if (address.startsWith("input:")) {
            return new BuildStep.Base(
                    find(LINKED + address.substring("input:".length()), platform, lines),
                    new Label("[context " + name + "] result of another target", name, lines));
        }
        if (address.startsWith(OCI_LAYOUT)) {
            return new BuildStep.Base(
                    find(address, platform, lines),
                    new Label("[context " + name + "] OCI load from client", name, lines));
        }
        if (address.startsWith(IMAGE)) {
            String image = address.substring(IMAGE.length());
            return new BuildStep.Base(
                    find(image, platform, lines), new Label("[context " + name + "] " + image, image, lines));
        }
        String shown = RemoteUrl.redactCredentials(address);
        if (!address.startsWith(BuildStep.NamedContext.LOCAL)
                && RemoteUrl.parse(address).isEmpty()) {
            throw new BuildException(
                    "invalid build context " + name + "=" + shown + ": expected a directory, an image or a URL", lines);
        }
        return new BuildStep.NamedContext(address, new Label("[context " + name + "] load " + shown, name, lines));
    }

    /** Ignores stage indexes, because in FROM a number is an image name. */
    private Optional<Stage> findStageByName(String base, int index) {
        return findStage(base, index).filter(found -> found.name().equalsIgnoreCase(base));
    }

    private String platformOf(String platform) {
        return platform.isEmpty() ? request.hostPlatform() : platform;
    }

    private BaseImage find(String name, String platform, LineRange lines) throws InterruptedException {
        try {
            return images.resolve(name, platform);
        } catch (BuildException e) {
            throw new BuildException(name + ": " + e.message(), lines);
        } catch (IllegalArgumentException e) {
            throw new BuildException("failed to parse stage name \"" + name + "\": " + e.getMessage(), lines);
        }
    }

    /** Resolves {@code --from} to a named context, a stage or an image. */
    BuildStep resolveFrom(String name, Stage asking, LineRange lines) throws InterruptedException {
        if (name.indexOf('$') >= 0) {
            throw new BuildException(
                    "variable expansion is not supported for --from, define a new stage with FROM using ARG from global"
                            + " scope as a workaround",
                    lines);
        }
        Optional<BuildStep> context = context(name, request.platform(), lines);
        if (context.isPresent()) {
            return context.get();
        }
        Optional<Stage> earlier = findStage(name, asking.index());
        if (earlier.isPresent()) {
            return stage(earlier.get().index()).files();
        }
        if (name.matches("\\d{1,4}") || findStage(name, file.stages().size()).isPresent()) {
            throw new BuildException(
                    "invalid from flag value " + name + ": stage needs to be defined before current stage", lines);
        }
        if (name.equals(SCRATCH)) {
            return new BuildStep.Scratch(new Label("FROM scratch", "FROM scratch", lines));
        }
        BaseImage image = find(name, request.platform(), lines);
        return new BuildStep.Base(image, new Label("FROM " + image.name(), "FROM " + name, lines));
    }

    /** Parses the ONBUILD triggers of a base image. */
    static List<Stage.Entry> parseTriggers(String image, List<String> instructions) {
        List<Stage.Entry> entries = new ArrayList<>();
        for (String instruction : instructions) {
            try {
                entries.addAll(Dockerfile.parseTrigger(instruction));
            } catch (DockerfileException e) {
                throw new BuildException(
                        "failed to parse ONBUILD trigger of " + image + ": " + e.message(), LineRange.NONE);
            }
        }
        return entries;
    }
}
