package io.skep.compose.file;

import io.skep.apitypes.stack.StackFiles;
import io.skep.common.variables.Interpolation;
import io.skep.compose.file.Diagnostic.Severity;
import io.skep.yaml.YamlException;
import io.skep.yaml.YamlPosition;
import io.skep.yaml.YamlValue;
import io.skep.yaml.YamlValue.Mapping;
import java.io.IOException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Function;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Combines the files of a project: variables, overrides, {@code include}, {@code extends} and profiles. */
public final class ComposeLoader {
    private static final int DEPTH_MAX = 16;
    public static final String PROJECT_NAME = "COMPOSE_PROJECT_NAME";
    private static final Pattern VALID_NAME = Pattern.compile("[A-Za-z0-9][A-Za-z0-9_-]*");
    private static final List<String> WORKLOADS = List.of("services", "jobs");

    /** What a job does not take from a service that it extends. */
    private static final List<String> LONG_RUNNING = List.of("container_name", "deploy", "restart", "scale");

    private final ComposeInput input;
    private final ProjectFiles files;
    private final ProjectInputs inputs;
    private final Diagnostics diagnostics;
    private final LoadBudget budget = new LoadBudget();
    private final Set<UnsetVariable> unset = new LinkedHashSet<>();
    private final Map<String, String> includedVariables = new HashMap<>();
    private final List<Map<String, String>> includedFileVariables = new ArrayList<>();

    /** The includes and extended services that are being resolved, outermost first. */
    private final List<String> open = new ArrayList<>();

    private ComposeLoader(ComposeInput input, Diagnostics diagnostics) {
        this.input = input;
        this.files = input.files();
        this.inputs = new ProjectInputs(input);
        this.diagnostics = diagnostics;
    }

    /**
     * Reads a project. Whether a cluster supports its keys is not checked yet.
     *
     * @throws ComposeException if a file is missing or invalid
     */
    public static ComposeProject load(ComposeInput input, Diagnostics diagnostics) throws ComposeException {
        return load(input, List.of(), diagnostics);
    }

    /**
     * Reads a project, and also activates the profiles of the services that a command names, as Compose does. Only
     * these and their dependencies may be deployed from it, because the others may lack the variables of an
     * {@code env_file}.
     */
    public static ComposeProject load(ComposeInput input, List<String> services, Diagnostics diagnostics)
            throws ComposeException {
        return load(input, services, true, diagnostics);
    }

    /** The same. Without dependencies, only the named services may be deployed from it. */
    public static ComposeProject load(
            ComposeInput input, List<String> services, boolean withDependencies, Diagnostics diagnostics)
            throws ComposeException {
        ComposeProject project = loadValidParts(input, services, withDependencies, diagnostics);
        diagnostics.requireNoErrors();
        return project;
    }

    /**
     * Reads a project without the values that it reports as errors.
     *
     * @throws ComposeException for invalid YAML or an exceeded limit
     */
    public static ComposeProject loadValidParts(ComposeInput input, List<String> services, Diagnostics diagnostics)
            throws ComposeException {
        return loadValidParts(input, services, true, diagnostics);
    }

    private static ComposeProject loadValidParts(
            ComposeInput input, List<String> services, boolean withDependencies, Diagnostics diagnostics)
            throws ComposeException {
        try {
            return new ComposeLoader(input, diagnostics).load(services, withDependencies);
        } catch (YamlException e) {
            diagnostics.add(Severity.ERROR, e.position(), "", e.reason());
            throw new ComposeException(diagnostics.all());
        }
    }

    public static boolean isValidName(String stack) {
        return VALID_NAME.matcher(stack).matches();
    }

    /** Returns the error message for a name that is not {@linkplain #isValidName valid}. */
    public static String invalidName(String stack) {
        return "invalid stack name \"" + stack + "\": expected letters, digits, - and _";
    }

    /** Returns the name of a project, without resolving its services. */
    public static String name(ComposeInput input, Diagnostics diagnostics) throws ComposeException {
        try {
            ComposeLoader loader = new ComposeLoader(input, diagnostics);
            String name = input.name().isEmpty() ? loader.defaultName(loader.projectVariables()) : input.name();
            diagnostics.requireNoErrors();
            return name;
        } catch (YamlException e) {
            diagnostics.add(Severity.ERROR, e.position(), "", e.reason());
            throw new ComposeException(diagnostics.all());
        }
    }

    /**
     * Returns the names that a project may have: the given one, or else {@code name} as it is written, and the default.
     * Invalid files give none, and loading them says why.
     */
    public static List<String> names(ComposeInput input) {
        if (!input.name().isEmpty()) {
            return List.of(input.name());
        }
        try {
            ComposeLoader loader = new ComposeLoader(input, new Diagnostics());
            Map<String, String> variables = loader.projectVariables();
            return Stream.of(loader.writtenName(variables), loader.defaultName(variables))
                    .filter(ComposeLoader::isValidName)
                    .distinct()
                    .toList();
        } catch (YamlException _) {
            return List.of();
        }
    }

    /** Returns the variables of the environment and of a project's {@code .env}, without resolving its services. */
    public static Map<String, String> projectVariables(ComposeInput input) throws ComposeException {
        Diagnostics diagnostics = new Diagnostics();
        try {
            Map<String, String> variables = new ComposeLoader(input, diagnostics).projectVariables();
            diagnostics.requireNoErrors();
            return variables;
        } catch (YamlException e) {
            diagnostics.add(Severity.ERROR, e.position(), "", e.reason());
            throw new ComposeException(diagnostics.all());
        }
    }

    /** Parses a file of variables on its own. */
    public static Map<String, String> parseVariables(ComposeSource source, Diagnostics diagnostics)
            throws YamlException {
        return new DotEnv(source, Map.<String, String>of()::get, diagnostics, new LoadBudget()).parse(false);
    }

    private YamlPosition start() {
        return new YamlPosition(input.sources().getFirst().name(), 1);
    }

    private Map<String, String> projectVariables() throws YamlException {
        ComposeNode origin = new ComposeNode(ComposeKey.ROOT, "", start(), null);
        return variables(
                input.variableFiles().isEmpty() ? dotEnv(origin, ".") : input.variableFiles(), input.environment());
    }

    private ComposeProject load(List<String> named, boolean withDependencies) throws YamlException {
        Map<String, String> variables = projectVariables();
        String defaultName = defaultName(variables);
        String name = input.name().isEmpty() ? defaultName : input.name();
        if (!isValidName(name)) {
            throw start().error(invalidName(name));
        }
        variables.put(PROJECT_NAME, name);
        ComposeNode root = withJobsAsServices(read(input.sources(), ".", variables));

        Set<String> profiles = new HashSet<>(input.profiles());
        if (profiles.isEmpty()) {
            profiles.addAll(List.of(
                    variables.getOrDefault("COMPOSE_PROFILES", "").strip().split("\\s*,\\s*", -1)));
        }
        Set<String> listed = input.profiles().isEmpty() ? Set.copyOf(profiles) : Set.of();
        inputs.addVariable("COMPOSE_PROFILES");
        for (String service : named) {
            ComposeNode services = root.get("services");
            String key = service.startsWith(name + "_") ? service.substring(name.length() + 1) : service;
            profiles.addAll(
                    services.get(service).or(services.get(key)).get("profiles").texts());
        }
        if (!profiles.equals(listed)) {
            inputs.addProfiles(profiles);
        }
        Map<String, ComposeNode> active = new LinkedHashMap<>();
        Map<String, ComposeNode> inactive = new LinkedHashMap<>();
        Set<String> allProfiles = new TreeSet<>();
        Set<String> selected = ReachableServices.from(
                named, withDependencies, name, root.get("services").members());
        for (Map.Entry<String, ComposeNode> entry :
                root.get("services").members().entrySet()) {
            ComposeNode service = entry.getValue();
            List<String> needed = service.get("profiles").texts();
            allProfiles.addAll(needed);
            if (needed.isEmpty() || profiles.contains("*") || needed.stream().anyMatch(profiles::contains)) {
                active.put(
                        entry.getKey(),
                        completed(service.without("profiles"), variables, selected.contains(entry.getKey())));
            } else {
                inactive.put(entry.getKey(), service);
            }
        }
        active.replaceAll((_, service) -> withConditions(withoutOptional(service, active.keySet())));
        root = root.with("services", root.get("services").withValue(active));
        return new ComposeProject(
                name,
                defaultName,
                withoutUnused(root, active, inactive),
                inactive.keySet(),
                allProfiles,
                variables,
                includedVariables,
                includedFileVariables,
                unset,
                files,
                inputs);
    }

    private String defaultName(Map<String, String> variables) throws YamlException {
        String name = writtenName(variables);
        if (name.isEmpty()) {
            return directoryName(files);
        }
        // A name without any valid character is reported as it is.
        String normalized = ProjectIdentity.normalized(name);
        return name.equals(variables.get(PROJECT_NAME)) || normalized.isEmpty() ? name : normalized;
    }

    private String writtenName(Map<String, String> variables) throws YamlException {
        String name = variables.getOrDefault(PROJECT_NAME, "");
        for (Mapping document : name.isEmpty() ? documents(input.sources()).reversed() : List.<Mapping>of()) {
            YamlValue given = name.isEmpty() ? document.get("name") : null;
            if (given != null) {
                try {
                    name = Interpolation.expand(given.asText("name"), variables::get, _ -> {});
                } catch (IllegalArgumentException e) {
                    if (input.name().isEmpty()) {
                        throw given.position().error(String.valueOf(e.getMessage()));
                    }
                }
            }
        }
        return name;
    }

    static String directoryName(ProjectFiles files) {
        return ProjectIdentity.normalized(files.absolute(".").replaceAll(".*[/\\\\]", ""));
    }

    private static List<Mapping> documents(List<ComposeSource> sources) throws YamlException {
        List<Mapping> documents = new ArrayList<>();
        for (ComposeSource source : sources) {
            documents.addAll(ComposeFileReader.parse(source));
        }
        return documents;
    }

    private List<ComposeSource> dotEnv(ComposeNode origin, String directory) throws YamlException {
        String path = ProjectPaths.resolve(directory, ".env");
        // In a Python project, .env may be the directory of a virtual environment.
        return files.kind(path).isFile() ? sources(origin, List.of(path), StackFiles.Kind.VARIABLES) : List.of();
    }

    private Map<String, String> variables(List<ComposeSource> sources, Map<String, String> environment)
            throws YamlException {
        return ComposeFiles.variables(sources, environment, diagnostics, budget, inputs::addVariable);
    }

    /** Reads files, and reports an unreadable one at the key that references it. */
    private List<ComposeSource> sources(ComposeNode origin, List<String> paths, StackFiles.Kind kind)
            throws YamlException {
        List<ComposeSource> sources = new ArrayList<>();
        for (String path : paths) {
            if (ProjectPaths.isRemote(path)) {
                diagnostics.error(origin, "remote files are not supported; download " + path + " and name the copy");
                continue;
            }
            budget.spendFile(origin.position(), 0);
            try {
                sources.add(new ComposeSource(files.describe(path), files.readDecrypted(path)));
            } catch (IOException e) {
                diagnostics.error(origin, String.valueOf(e.getMessage()));
                continue;
            }
            budget.spend(origin.position(), sources.getLast().content().length);
            inputs.addFile(path, kind, sources.getLast().content());
        }
        return sources;
    }

    private ComposeNode read(List<ComposeSource> sources, String directory, Map<String, String> variables)
            throws YamlException {
        ComposeNode merged = new ComposeNode(
                ComposeKey.ROOT, "", new YamlPosition(sources.getFirst().name(), 1), null);
        for (Mapping document : documents(sources)) {
            ComposeNode file = reader(directory, variables).read(document);
            for (ComposeNode include : file.get("include").items()) {
                merged = ComposeMerge.merge(merged, included(include, variables));
            }
            Map<String, ComposeNode> extendedFiles = new HashMap<>();
            ComposeNode resolved = file.without("include");
            for (String section : WORKLOADS) {
                Map<String, ComposeNode> services =
                        new LinkedHashMap<>(file.get(section).allMembers());
                for (Map.Entry<String, ComposeNode> service : services.entrySet()) {
                    service.setValue(extended(file, service.getValue(), variables, extendedFiles));
                }
                if (section.equals("services") || file.get(section).isPresent()) {
                    resolved = resolved.with(section, file.get(section).withValue(services));
                }
            }
            merged = ComposeMerge.merge(merged, resolved);
        }
        for (String section : WORKLOADS) {
            Map<String, ComposeNode> services = merged.get(section).members();
            services.replaceAll((_, service) -> withContext(service, directory));
            merged = merged.with(section, merged.get(section).withValue(services));
        }
        return merged;
    }

    /** A cluster runs a job as a service, and so the two share their names. */
    private ComposeNode withJobsAsServices(ComposeNode root) {
        Map<String, ComposeNode> services = root.get("services").members();
        root.get("jobs").members().forEach((name, job) -> {
            if (!ComposeProject.isJob(job)) {
                diagnostics.error(
                        job.get("triggers"), "the key is missing; add triggers: {manual: true}, or a schedule");
            } else if (services.putIfAbsent(name, job) != null) {
                diagnostics.error(job, "a service has the same name; rename one of them");
            }
        });
        return root.without("jobs").with("services", root.get("services").withValue(services));
    }

    /**
     * Sets the default build context. This runs after merging, or the default would override an earlier file's context.
     */
    private static ComposeNode withContext(ComposeNode service, String directory) {
        ComposeNode build = service.get("build");
        return !build.isPresent() || build.get("context").isPresent()
                ? service
                : service.with(
                        "build", build.with("context", build.get("context").withValue(directory)));
    }

    private ComposeFileReader reader(String directory, Map<String, String> variables) {
        return new ComposeFileReader(
                directory,
                name -> {
                    inputs.addVariable(name);
                    return variables.get(name);
                },
                input.ignoredKeys(),
                diagnostics,
                budget,
                unset);
    }

    private ComposeNode included(ComposeNode include, Map<String, String> variables) throws YamlException {
        List<String> paths = include.get("path").texts();
        List<ComposeSource> sources = sources(include, paths, StackFiles.Kind.COMPOSE);
        if (paths.isEmpty()) {
            diagnostics.error(include.get("path"), "the key is missing");
        }
        if (sources.isEmpty() || sources.size() < paths.size()) {
            return new ComposeNode(ComposeKey.ROOT, "", include.position(), Map.of());
        }
        ComposeNode given = include.get("project_directory");
        String directory = given.isPresent() ? given.text() : files.directoryOf(paths.getFirst());
        ComposeNode variableFiles = include.get("env_file");
        List<ComposeSource> own = variableFiles.isSet()
                ? sources(variableFiles, variableFiles.texts(), StackFiles.Kind.VARIABLES)
                : dotEnv(include, directory);
        enter(include, sources.getFirst().name());
        Map<String, String> visible = own.isEmpty() ? variables : variables(own, variables);
        if (!own.isEmpty()) {
            includedFileVariables.add(visible);
        }
        ComposeNode project = read(sources, directory, visible);
        open.removeLast();
        for (String section : List.of("secrets", "configs")) {
            for (ComposeNode object : project.get(section).members().values()) {
                ComposeNode variable = object.get("environment");
                String value = visible.get(variable.text());
                if (value != null) {
                    includedVariables.putIfAbsent(ComposeProject.includedKey(variable), value);
                }
            }
        }
        budget.spend(include.position(), project);
        return project;
    }

    private ComposeNode extended(
            ComposeNode file, ComposeNode service, Map<String, String> variables, Map<String, ComposeNode> cache)
            throws YamlException {
        ComposeNode reference = service.get("extends");
        if (!reference.isPresent()) {
            return service;
        }
        ComposeNode baseFile = file;
        String path = reference.get("file").text();
        if (!path.isEmpty()) {
            if (!cache.containsKey(path)) {
                for (Mapping document :
                        documents(sources(reference.get("file"), List.of(path), StackFiles.Kind.COMPOSE))) {
                    cache.merge(path, reader(files.directoryOf(path), variables).read(document), ComposeMerge::merge);
                }
            }
            baseFile = cache.get(path);
            if (baseFile == null) {
                return service.without("extends");
            }
        }
        String name = reference.get("service").text();
        boolean job = service.key.accepted.containsKey("triggers");
        ComposeNode base = baseFile.get("services").get(name);
        if (job) {
            base = base.or(baseFile.get("jobs").get(name));
        }
        if (!base.isPresent()) {
            diagnostics.error(reference, baseFile.position().file() + " has no service \"" + name + "\"");
            return service.without("extends");
        }
        enter(reference, "service " + name + " of " + baseFile.position().file());
        base = extended(baseFile, base, variables, cache);
        open.removeLast();
        budget.spend(reference.position(), base);
        if (job && !base.key.equals(service.key)) {
            for (String key : LONG_RUNNING) {
                base = base.without(key);
            }
        }
        return ComposeMerge.merge(base, service.without("extends"));
    }

    private void enter(ComposeNode origin, String name) throws YamlException {
        boolean cycle = open.contains(name);
        open.add(name);
        if (cycle) {
            throw origin.position().error(origin.path() + " forms a cycle: " + String.join(" -> ", open));
        }
        if (open.size() > DEPTH_MAX) {
            throw origin.position().error("include and extends are nested deeper than " + DEPTH_MAX + " levels");
        }
    }

    /**
     * Moves the content of {@code env_file} and {@code label_file} into the service.
     *
     * @param selected whether the command may use the service; otherwise a missing {@code env_file} is no error
     */
    private ComposeNode completed(ComposeNode service, Map<String, String> variables, boolean selected)
            throws YamlException {
        ComposeNode environment = service.get("environment");
        Map<String, ComposeNode> fromFiles = new LinkedHashMap<>();
        Function<String, @Nullable String> known = name -> {
            ComposeNode own = environment.get(name).or(fromFiles.getOrDefault(name, environment.get(name)));
            return variables.getOrDefault(name, own.isPresent() ? own.text() : null);
        };
        for (ComposeNode file : service.get("env_file").items()) {
            String path = file.get("path").text();
            boolean optional = !selected
                    || (file.get("required").isPresent()
                            && !file.get("required").flag());
            if (!optional || files.kind(path) != ProjectFiles.Kind.MISSING) {
                readPairs(file, path, file.get("format").isPresent(), known, fromFiles);
            }
        }
        Map<String, ComposeNode> labels = new LinkedHashMap<>();
        for (ComposeNode file : service.get("label_file").items()) {
            readPairs(file, file.text(), false, variables::get, labels);
        }
        return withDefaults(withDefaults(service, "environment", fromFiles), "labels", labels)
                .without("env_file")
                .without("label_file");
    }

    private void readPairs(
            ComposeNode origin,
            String path,
            boolean raw,
            Function<String, @Nullable String> variables,
            Map<String, ComposeNode> into)
            throws YamlException {
        Function<String, @Nullable String> recording = name -> {
            inputs.addVariable(name);
            String value = variables.apply(name);
            if (value == null) {
                unset.add(new UnsetVariable(name, origin.position()));
            }
            return value;
        };
        for (ComposeSource source : sources(origin, List.of(path), StackFiles.Kind.VARIABLES)) {
            new DotEnv(source, recording, diagnostics, budget)
                    .parse(raw)
                    .forEach((name, value) ->
                            into.put(name, new ComposeNode(ComposeKey.ITEM, origin.path(), origin.position(), value)));
        }
    }

    private static ComposeNode withDefaults(ComposeNode service, String key, Map<String, ComposeNode> defaults) {
        if (defaults.isEmpty()) {
            return service;
        }
        Map<String, ComposeNode> pairs = new LinkedHashMap<>(defaults);
        pairs.putAll(service.get(key).members());
        return service.with(key, service.get(key).withValue(pairs));
    }

    private ComposeNode withoutOptional(ComposeNode service, Set<String> active) {
        ComposeNode all = service.get("depends_on");
        Map<String, ComposeNode> kept = all.members();
        all.members().forEach((name, dependency) -> {
            if (!active.contains(name)
                    && dependency.get("required").isPresent()
                    && !dependency.get("required").flag()) {
                diagnostics.note(dependency, "this optional dependency is not part of the stack");
                kept.remove(name);
            }
        });
        return all.isPresent() ? service.with("depends_on", all.withValue(kept)) : service;
    }

    /** Compose requires the condition in the long syntax, which is what {@code skep stack config} prints. */
    private static ComposeNode withConditions(ComposeNode service) {
        ComposeNode all = service.get("depends_on");
        Map<String, ComposeNode> dependencies = all.members();
        dependencies.replaceAll((_, each) -> each.get("condition").isPresent()
                ? each
                : each.with("condition", each.get("condition").withValue("service_started")));
        return all.isPresent() ? service.with("depends_on", all.withValue(dependencies)) : service;
    }

    /**
     * Removes unused top-level objects. Like Docker, it keeps secrets and configs that no service, active or not,
     * references.
     */
    private static ComposeNode withoutUnused(
            ComposeNode root, Map<String, ComposeNode> active, Map<String, ComposeNode> inactive) {
        ComposeNode result = root;
        for (String section : List.of("networks", "volumes", "secrets", "configs")) {
            Set<String> used = references(section, active);
            Set<String> usedByInactive = references(section, inactive);
            boolean keepUnused = section.equals("secrets") || section.equals("configs");
            Map<String, ComposeNode> kept = root.get(section).members();
            kept.keySet().removeIf(name -> !used.contains(name) && (!keepUnused || usedByInactive.contains(name)));
            result = result.with(section, root.get(section).withValue(kept));
        }
        return result;
    }

    private static Set<String> references(String section, Map<String, ComposeNode> services) {
        Set<String> names = new HashSet<>();
        for (ComposeNode service : services.values()) {
            names.addAll(service.get(section).members().keySet());
            Stream.of(service, service.get("build"))
                    .flatMap(user -> user.get(section).items().stream())
                    .forEach(reference -> names.add(reference.get("source").text()));
            if (section.equals("networks") && !service.get(section).isSet()) {
                names.add("default");
            }
        }
        return names;
    }
}
