package io.skep.architecture.contract;

import io.skep.api.contract.Contract;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** Finds in a source tree the names that no table lists, and that a short session with one daemon may not show. */
final class SourceFacts {
    private static final String VARIABLE = "([A-Z]{2,}(?:_[A-Z]+)+)";
    private static final List<String> DOCKER_OBJECTS = List.of(
            "Cluster",
            "Common",
            "Container",
            "Network",
            "NetworkStatus",
            "Node",
            "Secret",
            "Service",
            "Task",
            "TaskSpec");
    private static final List<String> METRICS_WITH_RARE_SAMPLES = List.of(
            "skep_api_certificate_expiry_timestamp_seconds", "skep_node_conditions",
            "skep_service_unreachable_replicas", "skep_volume_standby_in_sync");

    private final Path tree;

    SourceFacts(Path tree) {
        this.tree = tree;
    }

    void addTo(Contract contract) throws IOException {
        contract.add(
                "commands of the script bin/skep",
                find("(?m)^ +([a-z |]+)\\) exec ", read("bin/skep"))
                        .flatMap(match -> Stream.of(match.group(1).split(" \\| ")))
                        .toList());
        contract.add("environment variables", variables());
        contract.add("metrics", metrics());
        for (String object : DOCKER_OBJECTS) {
            contract.add("Docker's JSON: " + object, dockerFields(object));
        }
    }

    /** Returns the variables that the manual names and that the programs or their scripts use. */
    private Set<String> variables() throws IOException {
        Set<String> used = names(
                "\\$\\{" + VARIABLE + ":?-",
                read("bin/lib/launch", "bin/lib/common", "bin/lib/train", "bin/lib/local-cluster", "packaging"));
        for (String module : names("<module>((?!testing)[^<]+)", read("pom.xml"))) {
            used.addAll(names('"' + VARIABLE + '"', read(module + "/src/main/java")));
        }
        // Capabilities and a placeholder look like variables too.
        used.retainAll(names(
                "\\b(?!CAP_|NET_|SYS_|HOSTS_FILE)" + VARIABLE,
                read("docs/getting-started", "docs/guides", "docs/operations", "docs/reference")));
        return used;
    }

    private List<String> metrics() throws IOException {
        String source = read("server/daemon/src/main/java/io/skep/daemon/metrics");
        String label = "(?:MetricLabels\\.of|\\.and|\\.andUnlessEmpty)\\(\\s*\"(\\w+)\"";
        List<String> facts = new ArrayList<>();
        find("(gauge|counter|histogram)\\(\\s*\"(\\w+)\",", source)
                .forEach(match -> facts.add(match.group(2) + " " + match.group(1)));
        names(label, source).forEach(name -> facts.add("label " + name));
        for (String metric : METRICS_WITH_RARE_SAMPLES) {
            // Its samples are written before the next metric or the end of the method.
            for (String writer : names("(?s)\"" + metric + "\"(.*?)(?:\"skep_|\n    })", source)) {
                names(label, writer).forEach(name -> facts.add(metric + " label " + name));
            }
        }
        return facts;
    }

    private List<String> dockerFields(String object) throws IOException {
        String source = read("server/api/src/main/java/io/skep/api/json/" + object + "Json.java");
        return find(
                        "\\.(texts?|lowerText|time|bytes|number|unsigned|duration|ratio|flag|objects?|ifObject|array|map)(?:32|OrOmit|OrNull)?\\(\\s*\"(\\w+)\"([,)])",
                        source)
                .map(match -> {
                    boolean reads = match.group(3).equals(")") || match.group(1).equals("ifObject");
                    String type = switch (match.group(1)) {
                        case "text", "lowerText", "time", "bytes" -> "string";
                        case "flag" -> "boolean";
                        case "object", "ifObject", "map" -> "object";
                        case "texts", "objects", "array" -> "array";
                        default -> "number";
                    };
                    return (reads ? "reads " : "writes ") + match.group(2) + " " + type;
                })
                .toList();
    }

    private static Set<String> names(String regex, String text) {
        return find(regex, text).map(match -> match.group(1)).collect(Collectors.toCollection(TreeSet::new));
    }

    private static Stream<MatchResult> find(String regex, String text) {
        return Pattern.compile(regex).matcher(text).results();
    }

    /** Returns the text of all files at or below these paths, which need not exist. */
    private String read(String... paths) throws IOException {
        StringBuilder text = new StringBuilder();
        for (Path path :
                Stream.of(paths).map(tree::resolve).filter(Files::exists).toList()) {
            try (Stream<Path> files = Files.walk(path)) {
                for (Path file : files.filter(Files::isRegularFile).toList()) {
                    text.append(Files.readString(file, StandardCharsets.ISO_8859_1));
                }
            }
        }
        return text.toString();
    }
}
