package io.skep.compose.file;

import io.skep.apitypes.stack.StackFiles;
import io.skep.yaml.YamlWriter;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Function;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The merged Compose files of a stack, without {@code include}, {@code extends}, variable files and inactive services.
 * The {@code jobs} are among the services. Relative paths start at the project directory.
 *
 * @param defaultName the name that the stack has if the command gives none
 * @param inactiveServices the services whose profiles are not active
 * @param profiles all that the services name, active or not
 * @param includedVariables the values that only the secrets and configs of an included file see; use {@link #variable}
 * @param includedFileVariables the variables from the files of each included project
 */
public record ComposeProject(
        String name,
        String defaultName,
        ComposeNode root,
        Set<String> inactiveServices,
        Set<String> profiles,
        Map<String, String> variables,
        Map<String, String> includedVariables,
        List<Map<String, String>> includedFileVariables,
        Set<UnsetVariable> unsetVariables,
        ProjectFiles files,
        ProjectInputs inputs) {
    /** The top-level key that protects the stack. Docker Compose ignores it. */
    public static final String PROTECT = "x-skep-protect";

    public Map<String, ComposeNode> services() {
        return root.get("services").members();
    }

    /** Returns the value of the variable that the key {@code environment} of a secret or config names, or null. */
    public @Nullable String variable(ComposeNode environment) {
        return includedVariables.getOrDefault(includedKey(environment), variables.get(environment.text()));
    }

    /** Returns the project's variables, and those of each project that it includes. */
    public List<Map<String, String>> allVariables() {
        return Stream.concat(Stream.of(variables), includedFileVariables.stream())
                .toList();
    }

    static String includedKey(ComposeNode environment) {
        return environment.path() + "=" + environment.text();
    }

    /** Returns whether one of the {@link #services} is from the section {@code jobs}. */
    public static boolean isJob(ComposeNode service) {
        return service.get("triggers").isPresent();
    }

    /** Returns whether the name is that of the directory or the files, so that it may have changed unintentionally. */
    public boolean namesItself() {
        return name.equals(ComposeLoader.directoryName(files))
                || name.equals(root.get("name").text())
                || name.equals(ProjectIdentity.normalized(root.get("name").text()));
    }

    /** Returns a project in which each mount has the source that a function returns for it. */
    public ComposeProject withMountSources(Function<ComposeNode, String> sources) {
        Map<String, ComposeNode> services = services();
        services.replaceAll((_, service) -> {
            ComposeNode mounts = service.get("volumes");
            List<ComposeNode> changed = mounts.items().stream()
                    .map(mount -> mount.get("source").isSet()
                            ? mount.with("source", mount.get("source").withValue(sources.apply(mount)))
                            : mount)
                    .toList();
            return changed.isEmpty() ? service : service.with("volumes", mounts.withValue(changed));
        });
        return withServices(services);
    }

    /** Returns a project in which these services have these numbers of replicas. */
    public ComposeProject withScales(Map<String, Long> scales) {
        Map<String, ComposeNode> services = services();
        scales.forEach((key, count) -> services.computeIfPresent(
                key,
                (_, service) -> service.with("scale", service.get("scale").withValue(count))
                        .with("deploy", service.get("deploy").without("replicas"))));
        return withServices(services);
    }

    private ComposeProject withServices(Map<String, ComposeNode> services) {
        return new ComposeProject(
                name,
                defaultName,
                root.with("services", root.get("services").withValue(services)),
                inactiveServices,
                profiles,
                variables,
                includedVariables,
                includedFileVariables,
                unsetVariables,
                files,
                inputs);
    }

    /** Returns the files to store in the cluster. Those of configs are among them once the project is converted. */
    public StackFiles source(String host) {
        return inputs.toFiles(this, host);
    }

    /** Returns the project as plain values, with dollar signs escaped. */
    public Map<String, @Nullable Object> document() {
        Map<String, @Nullable Object> document = new LinkedHashMap<>();
        document.put("name", name);
        Map<String, ComposeNode> services = services();
        Map<String, ComposeNode> jobs = services();
        services.values().removeIf(ComposeProject::isJob);
        jobs.keySet().removeAll(services.keySet());
        ComposeNode all = root.with("services", root.get("services").withValue(services))
                .with("jobs", root.get("jobs").withValue(jobs));
        for (String section : List.of("services", "jobs", "networks", "volumes", "secrets", "configs", "models")) {
            if (all.get(section).isSet()) {
                document.put(section, all.get(section).plain(text -> text.replace("$", "$$")));
            }
        }
        if (root.get(PROTECT).isPresent()) {
            document.put(PROTECT, root.get(PROTECT).plain(text -> text.replace("$", "$$")));
        }
        return document;
    }

    /** Returns one Compose file that deploys the same stack from the project directory. */
    public String toYaml() {
        return YamlWriter.write(document());
    }
}
