package io.skep.common.container;

import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;

/** Operations on lists of environment variables in the form {@code NAME=value}. */
public final class EnvironmentVariables {
    private EnvironmentVariables() {}

    /**
     * Applies changes to a list of variables: {@code NAME=value} sets a variable, and a bare {@code NAME} unsets it.
     */
    public static List<String> merge(List<String> before, List<String> changes) {
        Map<String, String> byName = new LinkedHashMap<>();
        for (String each : before) {
            byName.put(name(each), each);
        }
        for (String each : changes) {
            if (each.indexOf('=') < 0) {
                byName.remove(each);
            } else {
                byName.put(name(each), each);
            }
        }
        return List.copyOf(byName.values());
    }

    /** Returns the variables that {@code others} neither sets nor unsets. */
    public static List<String> notOverridden(List<String> variables, List<String> others) {
        Set<String> known = others.stream().map(EnvironmentVariables::name).collect(Collectors.toSet());
        return variables.stream().filter(each -> !known.contains(name(each))).toList();
    }

    /** Returns the name of a variable, which may have no value. */
    public static String name(String variable) {
        int equals = variable.indexOf('=');
        return equals < 0 ? variable : variable.substring(0, equals);
    }
}
