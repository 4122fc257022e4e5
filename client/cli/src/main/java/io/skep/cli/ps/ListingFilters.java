package io.skep.cli.ps;

import java.io.IOException;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Predicate;
import java.util.function.ToLongFunction;
import java.util.regex.Pattern;
import java.util.regex.PatternSyntaxException;

/** The filters of {@code docker ps}. They apply here, because only the client has Compose's names. */
public final class ListingFilters {
    private ListingFilters() {}

    /** A container has to match one value of each key, and all labels. */
    public static Predicate<ListedContainer> parse(List<String> filters) throws IOException {
        Map<String, Predicate<ListedContainer>> byKey = new HashMap<>();
        for (String filter : filters) {
            String[] parts = filter.split("=", 2);
            if (parts.length < 2) {
                throw invalid(filter, "KEY=VALUE");
            }
            byKey.merge(parts[0].equals("label") ? filter : parts[0], parse(parts[0], parts[1]), Predicate::or);
        }
        return byKey.values().stream().reduce(_ -> true, Predicate::and);
    }

    private static Predicate<ListedContainer> parse(String key, String value) throws IOException {
        return switch (key) {
            case "name" -> {
                Predicate<String> name = pattern(value);
                yield each -> name.test(each.name()) || name.test("/" + each.name());
            }
            case "status" -> {
                require(key, value, "created", "restarting", "running", "removing", "paused", "exited", "dead");
                yield each -> each.state().equals(value);
            }
            case "health" -> {
                require(key, value, "starting", "healthy", "unhealthy", "none");
                yield each -> each.health().equals(value.equals("none") ? "" : value);
            }
            case "id" -> each -> each.id().startsWith(value);
            case "exited" -> each -> each.state().equals("exited") && value.equals(Long.toString(each.exitCode()));
            case "label" ->
                each -> each.labels().entrySet().stream()
                        .anyMatch(label ->
                                value.equals(label.getKey()) || value.equals(label.getKey() + "=" + label.getValue()));
            case "ancestor" ->
                each -> each.image().equals(value) || each.image().equals(value + ":latest");
            case "volume" ->
                each -> each.mounts().contains(value)
                        || each.summary().list("Mounts").stream()
                                .anyMatch(mount -> mount.text("Destination").equals(value));
            case "network" -> each -> each.networks().contains(value);
            case "publish" -> port(key, value, ListedPort::published);
            case "expose" -> port(key, value, ListedPort::target);
            default ->
                throw invalid(
                        key, "ancestor, exited, expose, health, id, label, name, network, publish, status or volume");
        };
    }

    /** Returns the test of the filter {@code name}, whose value is a regular expression. */
    public static Predicate<String> pattern(String value) throws IOException {
        try {
            return Pattern.compile(value).asPredicate();
        } catch (PatternSyntaxException e) {
            throw new IOException("invalid filter \"name=" + value + "\": expected a regular expression", e);
        }
    }

    private static Predicate<ListedContainer> port(String key, String value, ToLongFunction<ListedPort> number)
            throws IOException {
        if (!value.matches("[0-9]+(/[a-z]+)?")) {
            throw invalid(key + "=" + value, "one port, such as 80 or 53/udp");
        }
        String wanted = value.contains("/") ? value : value + "/tcp";
        return each ->
                each.ports().stream().anyMatch(port -> wanted.equals(number.applyAsLong(port) + "/" + port.protocol()));
    }

    private static void require(String key, String value, String... known) throws IOException {
        if (!List.of(known).contains(value)) {
            throw invalid(key + "=" + value, "one of " + String.join(", ", known));
        }
    }

    private static IOException invalid(String filter, String expected) {
        return new IOException("invalid filter \"" + filter + "\": expected " + expected);
    }
}
