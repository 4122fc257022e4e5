package io.skep.api.source;

import io.skep.apitypes.stack.StackFiles;
import io.skep.common.text.InvalidTextException;
import io.skep.common.text.TextDecoder;
import io.skep.common.variables.DotEnvParser;
import io.skep.common.variables.DotEnvParser.Statement;
import io.skep.common.variables.Interpolation;
import io.skep.yaml.YamlException;
import io.skep.yaml.YamlReader;
import io.skep.yaml.YamlValue;
import io.skep.yaml.YamlValue.Mapping;
import io.skep.yaml.YamlValue.Scalar;
import io.skep.yaml.YamlValue.Sequence;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.Deque;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.BinaryOperator;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Finds the variables that stored Compose files use. It follows the references that a client's loader follows, but
 * checks nothing: an invalid file uses none. A manager cannot take the client's word, because operators store files
 * too.
 */
final class VariableUsage {
    /** Bounds the characters that are read and expanded. */
    private static final long WORK_MAX = 16 << 20;

    private static final int DEPTH_MAX = 16;

    /** A client reads these although no file names them. */
    private static final Set<String> IMPLIED = Set.of(
            "COMPOSE_FILE",
            "COMPOSE_IGNORE_ORPHANS",
            "COMPOSE_PATH_SEPARATOR",
            "COMPOSE_PROFILES",
            "COMPOSE_PROJECT_NAME",
            "COMPOSE_REMOVE_ORPHANS",
            "HOME",
            "USERPROFILE");

    /** How much of a file of variables a stack uses, from least to most. */
    enum Use {
        NONE,
        /** The variables that other files refer to. */
        NAMED,
        /** All variables, as an {@code env_file}. */
        VARIABLES,
        /** All bytes, as a mount, a config or a secret. */
        CONTENT
    }

    /** A service, with the directory at which its paths start. */
    private record Service(String name, YamlValue value, String directory) {}

    private final StackFiles project;
    private final Map<String, StackFiles.File> files = new HashMap<>();
    private final Map<String, Use> uses = new HashMap<>();
    private final Set<String> rawFiles = new HashSet<>();
    private final Set<String> names = new HashSet<>(IMPLIED);
    private final Map<String, String> values = new HashMap<>();
    private final Map<String, Set<String>> dependencies = new HashMap<>();
    private final Set<List<String>> visited = new HashSet<>();
    private final List<Service> services = new ArrayList<>();
    private long work;

    VariableUsage(StackFiles project) {
        this.project = project;
        project.files().forEach(file -> files.put(key(file.path()), file));
        values.put("PWD", project.origin().directory());
        readVariables(files.values().stream()
                .filter(file -> file.kind() == StackFiles.Kind.SHELL)
                .map(StackFiles.File::path)
                .sorted()
                .toList());
        readVariables(project.envFiles().isEmpty() ? List.of(".env") : project.envFiles());
        project.composeFiles().forEach(path -> readCompose(key(path), ".", 0));
        readActiveServices();
        Deque<String> open = new ArrayDeque<>(names);
        while (!open.isEmpty()) {
            dependencies.getOrDefault(open.pop(), Set.of()).stream()
                    .filter(names::add)
                    .forEach(open::push);
        }
    }

    /** Returns whether the files were small enough to be read to their end. */
    boolean isComplete() {
        return work <= WORK_MAX;
    }

    Use of(String path) {
        return isComplete() ? uses.getOrDefault(key(path), Use.NONE) : Use.NONE;
    }

    /** Returns whether the stack uses a statement of a file, or would if it were there. */
    boolean includes(String path, Statement statement) {
        Use use = of(path);
        return use == Use.CONTENT
                || (!statement.name().isEmpty() && (use == Use.VARIABLES || names.contains(statement.name())));
    }

    /** Returns the statements of a file, or null if it is invalid. */
    @Nullable
    List<Statement> statements(StackFiles.File file) {
        try {
            return DotEnvParser.parse(
                    TextDecoder.decode(file.path(), file.content().toByteArray()), rawFiles.contains(key(file.path())));
        } catch (InvalidTextException | DotEnvParser.SyntaxException _) {
            return null;
        }
    }

    private List<Statement> variablesIn(String path) {
        StackFiles.File file = files.get(path);
        List<Statement> statements = file != null && spend(file.content().size()) ? statements(file) : null;
        return Stream.ofNullable(statements)
                .flatMap(List::stream)
                .filter(statement -> !statement.name().isEmpty())
                .toList();
    }

    /** Later files win over earlier ones, and what has been read before wins over all. */
    private void readVariables(List<String> paths) {
        Set<String> earlier = Set.copyOf(spend(values.size()) ? values.keySet() : Set.of());
        for (String path : paths) {
            use(key(path), Use.NAMED);
            for (Statement statement : variablesIn(key(path))) {
                dependencies
                        .computeIfAbsent(statement.name(), _ -> new HashSet<>())
                        .addAll(references(statement));
                String value = statement.value();
                if (value != null && !earlier.contains(statement.name())) {
                    values.put(statement.name(), statement.expands() ? expand(value) : value);
                }
            }
        }
    }

    private static Set<String> references(Statement statement) {
        String value = statement.value();
        return value == null ? Set.of(statement.name()) : statement.expands() ? Interpolation.names(value) : Set.of();
    }

    private void readCompose(String path, String directory, int depth) {
        if (depth > DEPTH_MAX || !visited.add(List.of(path, directory))) {
            return;
        }
        for (YamlValue document : documents(path)) {
            for (YamlValue include : items(get(document, "include"))) {
                readInclude(include, directory, depth);
            }
            members(document).forEach((key, member) -> {
                if (!key.startsWith("x-") || key.startsWith("x-skep-")) {
                    addNames(key, member.value());
                }
            });
            for (String section : List.of("services", "jobs")) {
                members(get(document, section)).forEach((name, member) -> {
                    services.add(new Service(name, member.value(), directory));
                    for (String base : paths(directory, get(get(member.value(), "extends"), "file"))) {
                        readCompose(base, resolve(base, ".."), depth + 1);
                    }
                });
            }
            for (String section : List.of("secrets", "configs")) {
                members(get(document, section)).values().stream()
                        .flatMap(member -> paths(directory, get(member.value(), "file")).stream())
                        .forEach(file -> use(file, Use.CONTENT));
            }
        }
    }

    private List<YamlValue> documents(String path) {
        StackFiles.File file = files.get(path);
        try {
            return file != null && spend(file.content().size())
                    ? YamlReader.parseAll(path, file.content().toByteArray(), Set.of("!reset", "!override"))
                    : List.of();
        } catch (YamlException _) {
            return List.of();
        }
    }

    private void readInclude(YamlValue include, String from, int depth) {
        List<String> paths = paths(from, orMember(include, "path"));
        if (paths.isEmpty()) {
            return;
        }
        String directory = paths(from, get(include, "project_directory")).stream()
                .findFirst()
                .orElse(resolve(paths.getFirst(), ".."));
        List<String> variableFiles = paths(from, get(include, "env_file"));
        readVariables(variableFiles.isEmpty() ? List.of(resolve(directory, ".env")) : variableFiles);
        paths.forEach(path -> readCompose(path, directory, depth + 1));
    }

    private void addNames(String key, YamlValue value) {
        // There, a name without a value takes that of the variable.
        boolean passesOn = key.equals("environment") || key.equals("args");
        if (!spend(key.length() + 1)) {
            return;
        }
        switch (value) {
            case Scalar scalar -> {
                if (spend(scalar.text().length())) {
                    names.addAll(Interpolation.names(scalar.text()));
                }
                if (passesOn) {
                    names.add(expand(scalar.text()));
                }
            }
            case Sequence list -> list.items().forEach(item -> addNames(key, item));
            case Mapping mapping ->
                mapping.members().forEach((name, member) -> {
                    if (passesOn && member.value().isNull()) {
                        names.add(name);
                    }
                    addNames(name, member.value());
                });
        }
    }

    /** A client replaces the variables of all services, but reads the files of only those that it deploys. */
    private void readActiveServices() {
        Set<String> active = new HashSet<>(project.profiles());
        if (active.isEmpty()) {
            active.addAll(
                    List.of(values.getOrDefault("COMPOSE_PROFILES", "").strip().split("\\s*,\\s*", -1)));
        }
        Set<String> optional = new HashSet<>();
        Set<String> enabled = new HashSet<>();
        for (Service service : services) {
            YamlValue.Member profiles = members(service.value()).get("profiles");
            List<String> needed = profiles == null ? List.of() : texts(profiles.value());
            if (!needed.isEmpty()) {
                optional.add(service.name());
            }
            if (active.contains("*")
                    || needed.stream().anyMatch(active::contains)
                    || (profiles != null && !profiles.tag().isEmpty())) {
                enabled.add(service.name());
            }
            enabled.addAll(texts(orMember(get(service.value(), "extends"), "service")));
        }
        services.stream()
                .filter(service -> !optional.contains(service.name()) || enabled.contains(service.name()))
                .forEach(service -> readFilesOf(service.value(), service.directory()));
    }

    private void readFilesOf(YamlValue service, String directory) {
        for (String key : List.of("env_file", "label_file")) {
            for (YamlValue entry : items(get(service, key))) {
                for (String path : paths(directory, orMember(entry, "path"))) {
                    if (get(entry, "format") != null) {
                        rawFiles.add(path);
                    }
                    use(path, Use.VARIABLES);
                    variablesIn(path).forEach(statement -> names.addAll(references(statement)));
                }
            }
        }
        for (YamlValue mount : items(get(service, "volumes"))) {
            for (String source : texts(orMember(mount, "source"))) {
                use(resolve(directory, source.replaceFirst("(?<=..):.*", "")), Use.CONTENT);
            }
        }
    }

    private void use(String path, Use use) {
        uses.merge(path, use, BinaryOperator.maxBy(Comparator.naturalOrder()));
    }

    private List<String> paths(String directory, @Nullable YamlValue value) {
        return texts(value).stream().map(path -> resolve(directory, path)).toList();
    }

    private List<String> texts(@Nullable YamlValue value) {
        return items(value).stream()
                .flatMap(item -> item instanceof Scalar scalar ? Stream.of(expand(scalar.text())) : Stream.empty())
                .toList();
    }

    private String expand(String text) {
        try {
            String expanded = spend(text.length() + 1) ? Interpolation.expand(text, values::get, _ -> {}) : "";
            return spend(expanded.length()) ? expanded : "";
        } catch (IllegalArgumentException _) {
            // It may have failed at the limit of its length.
            var _ = spend(Interpolation.LENGTH_MAX / 64);
            return "";
        }
    }

    private boolean spend(int amount) {
        work += amount;
        return isComplete();
    }

    /** Returns the one spelling of a path that starts at the project directory, or is absolute. */
    String key(String path) {
        return resolve(".", path);
    }

    private String resolve(String directory, String path) {
        String given = path.replace('\\', '/');
        String origin = project.origin().directory().replace('\\', '/') + "/";
        String whole = given.startsWith(origin) && origin.length() > 1
                ? given.substring(origin.length())
                : given.matches("(?s)([A-Za-z]:)?/.*") ? given : directory + "/" + given;
        Deque<String> parts = new ArrayDeque<>();
        for (String part : whole.split("/", -1)) {
            if (part.equals("..") && !parts.isEmpty() && !parts.getLast().equals("..")) {
                parts.removeLast();
            } else if (!part.isEmpty() && !part.equals(".")) {
                parts.add(part);
            }
        }
        return (whole.startsWith("/") ? "/" : parts.isEmpty() ? "." : "") + String.join("/", parts);
    }

    /** Returns a value of the short syntax itself, or else its member. */
    private static @Nullable YamlValue orMember(@Nullable YamlValue value, String key) {
        return value instanceof Scalar ? value : get(value, key);
    }

    private static @Nullable YamlValue get(@Nullable YamlValue value, String key) {
        return value instanceof Mapping mapping ? mapping.get(key) : null;
    }

    private static Map<String, YamlValue.Member> members(@Nullable YamlValue value) {
        return value instanceof Mapping mapping ? mapping.members() : Map.of();
    }

    private static List<YamlValue> items(@Nullable YamlValue value) {
        return value instanceof Sequence list
                ? list.items()
                : value == null || value.isNull() ? List.of() : List.of(value);
    }
}
