package io.skep.cli.volume;

import io.skep.common.json.JsonView;
import java.io.IOException;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Predicate;
import java.util.regex.Pattern;
import java.util.regex.PatternSyntaxException;
import org.jspecify.annotations.Nullable;

/** The filters of {@code docker volume ls}, for the entries of the cluster's listing. */
final class VolumeFilters {
    private VolumeFilters() {}

    /** All labels must match, and one value of each other key. */
    static Predicate<JsonView> parse(List<String> filters) throws IOException {
        Map<String, Predicate<JsonView>> byKey = new HashMap<>();
        for (String filter : filters) {
            String[] pair = filter.split("=", 2);
            Predicate<JsonView> test = pair.length == 2 ? test(pair[0], pair[1]) : null;
            if (test == null) {
                throw new IOException("invalid filter \"" + filter
                        + "\": expected name=PATTERN, label=KEY[=VALUE], driver=NAME or dangling=BOOL");
            }
            byKey.merge(pair[0].equals("label") ? filter : pair[0], test, Predicate::or);
        }
        return volume -> byKey.values().stream().allMatch(test -> test.test(volume));
    }

    private static @Nullable Predicate<JsonView> test(String key, String value) {
        return switch (key) {
            case "name" -> name(value);
            case "driver" -> volume -> volume.text("Driver").equals(value);
            case "label" -> volume -> hasLabel(volume, value.split("=", 2));
            // The volume of a relative path may be that directory's only copy, and scripts delete what this lists.
            case "dangling" ->
                value.matches("true|1|false|0")
                        ? volume -> (volume.list("Services").isEmpty()
                                        && volume.text("Kind").equals("pinned")
                                        && !volume.has("ProjectPath"))
                                == value.matches("true|1")
                        : null;
            default -> null;
        };
    }

    private static @Nullable Predicate<JsonView> name(String expression) {
        try {
            Pattern pattern = Pattern.compile(expression);
            return volume -> pattern.matcher(volume.text("Name")).find();
        } catch (PatternSyntaxException _) {
            return null;
        }
    }

    private static boolean hasLabel(JsonView volume, String[] pair) {
        Map<String, String> labels = new HashMap<>(volume.texts("Labels"));
        if (!volume.text("Stack").isEmpty() && !volume.has("ProjectPath")) {
            labels.putIfAbsent("com.docker.compose.project", volume.text("Stack"));
        }
        return pair.length == 1 ? labels.containsKey(pair[0]) : pair[1].equals(labels.get(pair[0]));
    }
}
