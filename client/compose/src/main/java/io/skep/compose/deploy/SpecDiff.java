package io.skep.compose.deploy;

import io.skep.common.container.CredentialMask;
import io.skep.common.container.EnvironmentVariables;
import io.skep.common.container.SpecJsonMask;
import io.skep.common.json.JsonView;
import io.skep.common.label.StackLabels;
import io.skep.common.text.GoDuration;
import io.skep.compose.deploy.StackChange.Field;
import io.skep.http.JsonText;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/** Lists the fields in which two specs differ, with the names that {@code docker service inspect} shows. */
public final class SpecDiff {
    private static final Pattern DURATION = Pattern.compile(".*(Delay|Monitor|Window|Period|Interval|Timeout)");
    private static final String LOG_OPTIONS = "TaskTemplate.LogDriver.Options.";

    private final List<Field> fields = new ArrayList<>();

    private SpecDiff() {}

    public static List<Field> between(JsonView before, JsonView after) {
        SpecDiff diff = new SpecDiff();
        diff.compare("", before, after);
        return diff.fields;
    }

    private void compare(String path, JsonView before, JsonView after) {
        if (Objects.equals(before.value(), after.value()) || path.equals("Labels." + StackLabels.IMAGE)) {
            return;
        }
        if (path.equals("TaskTemplate.ContainerSpec.Env")) {
            compareEnvironment(variables(before), variables(after));
        } else if (!before.fields().isEmpty() || !after.fields().isEmpty()) {
            for (String name : union(before.fields(), after.fields())) {
                compare(path.isEmpty() ? name : path + "." + name, before.at(name), after.at(name));
            }
        } else if (!compareObjects(path, before.list(), after.list())) {
            add(path, before.value(), after.value());
        }
    }

    /** Shows only the items of a list of objects that are added or removed, and returns whether there were any. */
    private boolean compareObjects(String path, List<JsonView> before, List<JsonView> after) {
        int count = fields.size();
        Set<JsonView> old = new LinkedHashSet<>(before);
        Set<JsonView> now = new LinkedHashSet<>(after);
        before.stream()
                .filter(item -> item.value() instanceof Map && !now.contains(item))
                .forEach(item -> add(path, item.value(), null));
        after.stream()
                .filter(item -> item.value() instanceof Map && !old.contains(item))
                .forEach(item -> add(path, null, item.value()));
        return fields.size() > count;
    }

    /** Diffs end up in the logs of CI servers, so values that look like credentials are hidden. */
    private void compareEnvironment(Map<String, String> before, Map<String, String> after) {
        for (String name : union(before, after)) {
            String old = before.get(name);
            String now = after.get(name);
            if (!Objects.equals(old, now)) {
                boolean hidden = CredentialMask.looksSensitive(name + " " + old + " " + now);
                add("Env." + name, hidden && old != null ? "(hidden)" : old, hidden && now != null ? "(hidden)" : now);
            }
        }
    }

    private static Map<String, String> variables(JsonView list) {
        Map<String, String> variables = new LinkedHashMap<>();
        for (JsonView variable : list.list()) {
            String name = EnvironmentVariables.name(variable.text());
            variables.put(
                    name,
                    name.equals(variable.text()) ? "(unset)" : variable.text().substring(name.length() + 1));
        }
        return variables;
    }

    private static Set<String> union(Map<String, ?> first, Map<String, ?> second) {
        Set<String> names = new LinkedHashSet<>(first.keySet());
        names.addAll(second.keySet());
        return names;
    }

    private void add(String path, @Nullable Object before, @Nullable Object after) {
        String name = path.replaceFirst("^TaskTemplate\\.(ContainerSpec\\.(?!Labels))?", "");
        fields.add(new Field(name, text(path, before), text(path, after)));
    }

    private static String text(String path, @Nullable Object value) {
        return switch (value) {
            case null -> "";
            case String string
            when path.startsWith(LOG_OPTIONS) -> CredentialMask.logOption(path.substring(LOG_OPTIONS.length()), string);
            case String string -> string.isEmpty() ? "\"\"" : string;
            case Number nanos when DURATION.matcher(path).matches() -> GoDuration.format(nanos.longValue());
            default -> JsonText.compact(Objects.requireNonNull(SpecJsonMask.masked(path, value)));
        };
    }
}
