package io.skep.e2e.contract;

import io.skep.api.contract.Contract;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import java.util.zip.CRC32;

/** A shell script of {@code testing/contract/scripts}. The file {@code helpers} there describes their form. */
record Script(String name, String text) {
    static final Path DIRECTORY = ContractSession.HOME.resolve("testing/contract/scripts");

    private static final Pattern SINCE = Pattern.compile("(?m)^# since: (\\S+)$");
    private static final Pattern UPGRADE = Pattern.compile("(?m)^# upgrade from: (\\S+)$");
    private static final Pattern OWN_CLUSTER = Pattern.compile("(?m)^# own cluster: ");

    static List<Script> all() throws IOException {
        List<Script> scripts = new ArrayList<>();
        try (Stream<Path> files = Files.list(DIRECTORY)) {
            for (Path file : files.sorted().toList()) {
                String name = file.getFileName().toString();
                if (name.endsWith(".sh")) {
                    scripts.add(new Script(name.substring(0, name.length() - ".sh".length()), Files.readString(file)));
                }
            }
        }
        return scripts;
    }

    boolean runsOn(String version) {
        return Stream.concat(argument(SINCE).stream(), upgradesFrom().stream())
                .allMatch(oldest -> Contract.compareVersions(oldest, version) <= 0);
    }

    /** Returns the release that runs the first of its two {@link #parts}. */
    Optional<String> upgradesFrom() {
        return argument(UPGRADE);
    }

    List<String> parts() {
        return List.of(UPGRADE.split(text, 2));
    }

    boolean needsOwnCluster() {
        return OWN_CLUSTER.matcher(text).find() || upgradesFrom().isPresent();
    }

    /** Returns the fact that ties recorded results to the commands that had them. Comments may change. */
    String checksum() {
        CRC32 checksum = new CRC32();
        checksum.update(text.lines()
                .filter(line -> !line.isBlank()
                        && (!line.startsWith("# ") || UPGRADE.matcher(line).matches()))
                .collect(Collectors.joining("\n"))
                .getBytes(StandardCharsets.UTF_8));
        return "(checksum %08x)".formatted(checksum.getValue());
    }

    /** Returns the results of this script, unless they are missing or from another version of it. */
    Optional<Contract.Subject> resultsIn(Contract recording) {
        return recording.subjects().stream()
                .filter(subject ->
                        subject.name().equals(name) && subject.facts().contains(checksum()))
                .findFirst();
    }

    private Optional<String> argument(Pattern directive) {
        return directive.matcher(text).results().map(match -> match.group(1)).findFirst();
    }
}
