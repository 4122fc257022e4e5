package io.skep.cli;

import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Accepts Compose's project options before the command, as in {@code skep -f app.yml logs -f}. */
final class LeadingOptions {
    private static final Pattern OPTION = Pattern.compile("(--[a-z-]+|-[a-zA-Z])=?(.*)");
    private static final List<String> CONNECTION = List.of("-c", "--context", "-H", "--host");
    private static final Map<String, String> PROJECT = Map.of(
            "-f", "--file",
            "--file", "--file",
            "-p", "--project-name",
            "--project-name", "--project-name",
            "--project-directory", "--project-directory",
            "--env-file", "--env-file");

    private LeadingOptions() {}

    /** Moves them behind the command, under their long names, because the short ones may have another meaning there. */
    static String[] moveToCommand(String... arguments) {
        List<String> all = List.of(arguments);
        List<String> result = new ArrayList<>();
        List<String> moved = new ArrayList<>();
        int index = 0;
        while (index < all.size() && all.get(index).startsWith("-")) {
            Matcher option = OPTION.matcher(all.get(index));
            if (!option.matches() || index + 1 == all.size()) {
                return arguments;
            }
            boolean separate = option.group(1).equals(option.group());
            int next = index + (separate ? 2 : 1);
            if (PROJECT.containsKey(option.group(1))) {
                moved.add(PROJECT.get(option.group(1)) + "=" + (separate ? all.get(index + 1) : option.group(2)));
            } else if (CONNECTION.contains(option.group(1))) {
                result.addAll(all.subList(index, next));
            } else {
                return arguments;
            }
            index = next;
        }
        if (index == all.size()) {
            return arguments;
        }
        result.add(all.get(index));
        result.addAll(moved);
        result.addAll(all.subList(index + 1, all.size()));
        return result.toArray(String[]::new);
    }
}
