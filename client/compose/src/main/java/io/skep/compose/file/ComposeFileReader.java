package io.skep.compose.file;

import io.skep.common.text.EditDistance;
import io.skep.common.variables.Interpolation;
import io.skep.compose.file.ComposeNode.Effect;
import io.skep.compose.file.Diagnostic.Severity;
import io.skep.yaml.YamlException;
import io.skep.yaml.YamlPosition;
import io.skep.yaml.YamlReader;
import io.skep.yaml.YamlValue;
import io.skep.yaml.YamlValue.Mapping;
import io.skep.yaml.YamlValue.Member;
import io.skep.yaml.YamlValue.Scalar;
import io.skep.yaml.YamlValue.Sequence;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.function.Function;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * Reads one Compose file: replaces variables, checks keys and types, expands the short syntax and resolves paths. An
 * invalid value is reported and left out. Only invalid YAML and exceeded limits end the reading.
 */
final class ComposeFileReader {
    private static final String RESET = "!reset";
    private static final String OVERRIDE = "!override";
    private static final Pattern NAME = Pattern.compile("[a-zA-Z0-9._-]+");
    private static final Set<String> SHELL_OPERATORS = Set.of("&&", "||", "|", ";", "&", ">", ">>", "<");

    private static final Map<String, String> LOST_PROTECTIONS = Map.of(
            "host_ip", "; the port is open on all addresses of all nodes",
            "network_mode", "; the service has its own route to the network");

    private final String directory;
    private final Function<String, @Nullable String> variables;
    private final Set<String> ignoredKeys;
    private final Diagnostics diagnostics;
    private final LoadBudget budget;
    private final Set<UnsetVariable> unset;

    /** @param directory the base of the file's relative paths */
    ComposeFileReader(
            String directory,
            Function<String, @Nullable String> variables,
            Set<String> ignoredKeys,
            Diagnostics diagnostics,
            LoadBudget budget,
            Set<UnsetVariable> unset) {
        this.unset = unset;
        this.directory = directory;
        this.variables = variables;
        this.ignoredKeys = ignoredKeys;
        this.diagnostics = diagnostics;
        this.budget = budget;
    }

    /** Returns a file's documents. Each one overrides those before it, like a file of its own. */
    static List<Mapping> parse(ComposeSource source) throws YamlException {
        List<Mapping> documents = new ArrayList<>();
        for (YamlValue document : YamlReader.parseAll(source.name(), source.content(), Set.of(RESET, OVERRIDE))) {
            documents.add(document.asMapping("a Compose file"));
        }
        if (documents.isEmpty()) {
            throw new YamlPosition(source.name(), 1).error("the file is empty");
        }
        return documents;
    }

    ComposeNode read(Mapping document) throws YamlException {
        return node(ComposeKey.ROOT, "", document.position(), document);
    }

    private ComposeNode node(ComposeKey key, String path, YamlPosition position, YamlValue value) throws YamlException {
        budget.spend(position, 0);
        try {
            return new ComposeNode(key, path, position, value(key, path, value));
        } catch (IllegalArgumentException e) {
            diagnostics.add(Severity.ERROR, value.position(), path, String.valueOf(e.getMessage()));
            return new ComposeNode(key, path, position, null);
        }
    }

    private @Nullable Object value(ComposeKey key, String path, YamlValue value) throws YamlException {
        return switch (key.type) {
            case OBJECT ->
                object(
                        key,
                        path,
                        value instanceof Scalar && !value.isNull()
                                ? expand(key, path, value).getFirst()
                                : value,
                        !(value instanceof Scalar));
            case LIST -> list(key, path, value);
            case MAP -> named(key, path, value);
            case PAIRS, VARIABLES -> pairs(key, path, value);
            case TEXTS, PATHS -> texts(key, path, value);
            case WORDS -> words(key, path, value);
            case HOSTS -> hosts(path, value);
            case ANY -> any(path, value);
            case PATH -> resolve(scalar(path, value).text());
            case TEXT -> scalar(path, value).text();
            default -> {
                Scalar scalar = scalar(path, value);
                // Treat an empty value, such as that of an unset variable, as absent.
                yield scalar.text().isEmpty() ? null : ComposeScalars.convert(key, scalar);
            }
        };
    }

    private List<YamlValue> expand(ComposeKey key, String path, YamlValue value) throws YamlException {
        return ShortSyntax.expand(
                key, scalar(path, value), note -> diagnostics.add(Severity.NOTE, value.position(), path, note));
    }

    /** @param interpolate false for the result of the short syntax, whose variables are replaced already */
    private Map<String, ComposeNode> object(ComposeKey key, String path, YamlValue value, boolean interpolate)
            throws YamlException {
        Map<String, ComposeNode> members = new LinkedHashMap<>();
        for (Map.Entry<String, Member> entry : members(value).entrySet()) {
            String name = entry.getKey();
            Member member = entry.getValue();
            String at = ComposeNode.join(path, name);
            ComposeKey child = key.accepted.get(name);
            if (name.startsWith("x-") && child == null) {
                budget.spend(member.position(), 0);
            } else if (ignoredKeys.stream().anyMatch(ignored -> at.equals(ignored) || at.endsWith("." + ignored))) {
                diagnostics.add(
                        Severity.NOTE,
                        member.position(),
                        at,
                        "ignored, as requested" + LOST_PROTECTIONS.getOrDefault(name, ""));
            } else if (child == null) {
                reportUnknown(key, at, name, member.position());
            } else if (name.equals("external") && member.value() instanceof Mapping legacy) {
                members.put(name, new ComposeNode(child, at, member.position(), true));
                YamlValue given = legacy.get("name");
                if (given != null) {
                    members.put("name", node(key.child("name"), at + ".name", given.position(), given));
                }
            } else if (member.value().isNull() && child.type == ComposeKey.Type.WORDS) {
                members.put(name, new ComposeNode(child, at, member.position(), null).withEffect(Effect.RESET));
            } else if (!member.value().isNull() || !member.tag().isEmpty()) {
                members.put(name, member(child, at, interpolate ? member : literal(member)));
            }
        }
        resolvePaths(key, members);
        return members;
    }

    private void reportUnknown(ComposeKey parent, String path, String name, YamlPosition position)
            throws YamlException {
        // The search for a similar key is expensive, so charge it to the budget.
        budget.spend(position, 1000 * name.length());
        String nearest = EditDistance.closest(name.toLowerCase(Locale.ROOT), parent.accepted.keySet().stream());
        diagnostics.add(Severity.UNSUPPORTED, position, path, "unknown key; did you mean \"" + nearest + "\"?");
    }

    private static Member literal(Member member) {
        return member.value() instanceof Scalar scalar
                ? new Member(
                        member.position(),
                        new Scalar(scalar.position(), scalar.text().replace("$", "$$"), false))
                : member;
    }

    private ComposeNode member(ComposeKey key, String path, Member member) throws YamlException {
        if (member.tag().equals(RESET)) {
            return new ComposeNode(key, path, member.position(), null).withEffect(Effect.RESET);
        }
        ComposeNode node = node(key, path, member.position(), member.value());
        return member.tag().equals(OVERRIDE) ? node.withEffect(Effect.OVERRIDE) : node;
    }

    /** Resolves values that are paths only in some cases, such as the source of a mount. */
    private void resolvePaths(ComposeKey key, Map<String, ComposeNode> members) {
        ComposeNode type = members.get("type");
        if (key.path.equals("services.*.volumes") && type != null && type.text().equals("bind")) {
            members.computeIfPresent("source", (_, source) -> source.isSet() ? resolved(source) : source);
        } else if (key.path.equals("services.*.build")) {
            members.computeIfPresent("context", (_, context) -> resolved(context));
            members.computeIfPresent("additional_contexts", (_, contexts) -> {
                Map<String, ComposeNode> resolved = contexts.members();
                resolved.replaceAll((_, each) -> each.text().startsWith("service:") ? each : resolved(each));
                return contexts.withValue(resolved);
            });
        }
    }

    private ComposeNode resolved(ComposeNode path) {
        return path.isPresent() ? path.withValue(resolve(path.text())) : path;
    }

    private String resolve(String path) {
        if (path.equals("~") || path.startsWith("~/") || path.startsWith("~\\")) {
            String home = variables.apply(variables.apply("HOME") != null ? "HOME" : "USERPROFILE");
            if (home == null) {
                throw new IllegalArgumentException("failed to expand ~ in " + path
                        + ": the variable HOME is not set; use a relative or absolute path");
            }
            return home + path.substring(1);
        }
        return ProjectPaths.resolve(directory, path);
    }

    private List<ComposeNode> list(ComposeKey key, String path, YamlValue value) throws YamlException {
        List<ComposeNode> items = new ArrayList<>();
        for (YamlValue item : items(value)) {
            try {
                boolean isShort = item instanceof Scalar;
                for (YamlValue each : isShort ? expand(key, path, item) : List.of(item)) {
                    budget.spend(item.position(), 0);
                    items.add(new ComposeNode(key, path, item.position(), object(key, path, each, !isShort)));
                }
            } catch (IllegalArgumentException e) {
                diagnostics.add(Severity.ERROR, item.position(), path, String.valueOf(e.getMessage()));
            }
        }
        return ComposeMerge.unique(key, items);
    }

    private Map<String, ComposeNode> named(ComposeKey key, String path, YamlValue value) throws YamlException {
        Map<String, Member> members = new LinkedHashMap<>();
        if (value instanceof Sequence names && key.path.matches(".*\\.(depends_on|networks)")) {
            for (YamlValue name : names.items()) {
                YamlValue empty = new Mapping(name.position(), Map.of());
                members.put(scalar(path, name).text(), new Member(name.position(), empty));
            }
        } else {
            members.putAll(members(value));
        }
        Map<String, ComposeNode> nodes = new LinkedHashMap<>();
        for (Map.Entry<String, Member> entry : members.entrySet()) {
            String at = ComposeNode.join(path, entry.getKey());
            if (NAME.matcher(entry.getKey()).matches()) {
                nodes.put(entry.getKey(), member(key.child("*"), at, entry.getValue()));
            } else {
                diagnostics.add(
                        Severity.ERROR,
                        entry.getValue().position(),
                        at,
                        "invalid name: expected letters, digits and ._-");
            }
        }
        return nodes;
    }

    private Map<String, ComposeNode> pairs(ComposeKey key, String path, YamlValue value) throws YamlException {
        Map<String, ComposeNode> pairs = new LinkedHashMap<>();
        if (value instanceof Sequence list) {
            for (YamlValue item : list.items()) {
                if (item instanceof Mapping) {
                    diagnostics.add(
                            Severity.ERROR,
                            item.position(),
                            path,
                            "expected NAME=VALUE; quote a line that contains \": \"");
                    continue;
                }
                String[] parts = scalar(path, item).text().split("=", 2);
                pairs.put(parts[0], pair(key, path, parts[0], item.position(), parts.length > 1 ? parts[1] : null));
            }
            return pairs;
        }
        for (Map.Entry<String, Member> entry : members(value).entrySet()) {
            String name = entry.getKey();
            Member member = entry.getValue();
            ComposeNode node =
                    pair(key, path, name, member.position(), pairValue(ComposeNode.join(path, name), member.value()));
            pairs.put(name, member.tag().equals(RESET) ? node.withValue(null).withEffect(Effect.RESET) : node);
        }
        return pairs;
    }

    private @Nullable String pairValue(String path, YamlValue value) throws YamlException {
        if (value.isNull()) {
            return null;
        }
        Scalar scalar = scalar(path, value);
        String text = ComposeScalars.asDockerReadsIt(scalar);
        if (!text.equals(scalar.text())) {
            diagnostics.add(
                    Severity.NOTE,
                    value.position(),
                    path,
                    "YAML changes the spelling of an unquoted number or boolean; quote the value to keep it");
        }
        return text;
    }

    private ComposeNode pair(ComposeKey key, String path, String name, YamlPosition position, @Nullable String value)
            throws YamlException {
        String text = value == null && key.type == ComposeKey.Type.VARIABLES ? variable(name, position) : value;
        budget.spend(position, name.length() + (value == null && text != null ? text.length() : 0));
        return new ComposeNode(ComposeKey.ITEM, ComposeNode.join(path, name), position, text);
    }

    private List<ComposeNode> texts(ComposeKey key, String path, YamlValue value) throws YamlException {
        List<ComposeNode> texts = new ArrayList<>();
        for (YamlValue item : items(value)) {
            String text = scalar(path, item).text();
            texts.add(item(path, item, key.type == ComposeKey.Type.PATHS ? resolve(text) : text));
        }
        return texts;
    }

    private List<ComposeNode> words(ComposeKey key, String path, YamlValue value) throws YamlException {
        if (!(value instanceof Scalar)) {
            return texts(key, path, value);
        }
        String command = scalar(path, value).text();
        List<String> words = key.path.endsWith(".test") ? List.of("CMD-SHELL", command) : CommandWords.split(command);
        if (words.stream().anyMatch(SHELL_OPERATORS::contains)) {
            diagnostics.add(
                    Severity.NOTE,
                    value.position(),
                    path,
                    "no shell runs this command, so operators such as && are arguments; use sh -c \"...\"");
        }
        List<ComposeNode> nodes = new ArrayList<>();
        for (String word : words) {
            nodes.add(item(path, value, word));
        }
        return nodes;
    }

    /** Returns {@code NAME=ADDRESS} for each address. */
    private List<ComposeNode> hosts(String path, YamlValue value) throws YamlException {
        List<ComposeNode> hosts = new ArrayList<>();
        if (value instanceof Mapping mapping) {
            for (Map.Entry<String, Member> host : mapping.members().entrySet()) {
                for (YamlValue address : items(host.getValue().value())) {
                    hosts.add(host(
                            path,
                            address,
                            host.getKey() + "=" + scalar(path, address).text()));
                }
            }
            // As in docker stack deploy.
            hosts.sort(Comparator.comparing(host -> host.text().replace('=', ':')));
        } else {
            for (YamlValue item : items(value)) {
                hosts.add(host(path, item, scalar(path, item).text()));
            }
        }
        return hosts;
    }

    private ComposeNode host(String path, YamlValue origin, String text) throws YamlException {
        String[] parts = text.split(text.contains("=") ? "=" : ":", 2);
        if (parts.length < 2 || parts[0].isEmpty() || parts[1].isEmpty()) {
            throw ComposeScalars.invalid(text, "NAME=ADDRESS");
        }
        return item(path, origin, parts[0] + "=" + parts[1].replaceAll("[\\[\\]]", ""));
    }

    private @Nullable Object any(String path, YamlValue value) throws YamlException {
        return switch (value) {
            case Scalar scalar when scalar.text().equals("false") -> false;
            case Scalar _ -> value.isNull() ? null : scalar(path, value).text();
            case Sequence list -> {
                List<ComposeNode> items = new ArrayList<>();
                for (YamlValue item : list.items()) {
                    items.add(item(path, item, any(path, item)));
                }
                yield items;
            }
            case Mapping mapping -> {
                Map<String, ComposeNode> members = new LinkedHashMap<>();
                for (Map.Entry<String, Member> member : mapping.members().entrySet()) {
                    YamlValue each = member.getValue().value();
                    members.put(member.getKey(), item(path, each, any(path, each)));
                }
                yield members;
            }
        };
    }

    private ComposeNode item(String path, YamlValue origin, @Nullable Object value) throws YamlException {
        budget.spend(origin.position(), 0);
        return new ComposeNode(ComposeKey.ITEM, path, origin.position(), value);
    }

    /** Returns a scalar with its variables replaced. */
    private Scalar scalar(String path, YamlValue value) throws YamlException {
        if (!(value instanceof Scalar scalar)) {
            throw new IllegalArgumentException(
                    "expected a single value, not a " + (value instanceof Mapping ? "mapping" : "list"));
        }
        String text = Interpolation.expand(
                scalar.text(),
                name -> variable(name, value.position()),
                name -> diagnostics.add(Severity.NOTE, value.position(), path, Interpolation.unsetMessage(name)));
        budget.spend(value.position(), Math.max(text.length(), scalar.text().length()));
        return new Scalar(value.position(), text, scalar.plain() && text.equals(scalar.text()));
    }

    private @Nullable String variable(String name, YamlPosition position) {
        String value = variables.apply(name);
        if (value == null) {
            unset.add(new UnsetVariable(name, position));
        }
        return value;
    }

    private static List<YamlValue> items(YamlValue value) {
        return switch (value) {
            case Sequence list -> list.items();
            case Scalar _ -> value.isNull() ? List.of() : List.of(value);
            case Mapping _ -> throw new IllegalArgumentException("expected a list, not a mapping");
        };
    }

    private static Map<String, Member> members(YamlValue value) {
        if (value instanceof Mapping mapping) {
            return mapping.members();
        }
        if (value.isNull()) {
            return Map.of();
        }
        throw new IllegalArgumentException(
                "expected a mapping of KEY: VALUE, not a " + (value instanceof Sequence ? "list" : "single value"));
    }
}
