package io.skep.api.contract;

import java.io.IOException;
import java.lang.module.ModuleDescriptor;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** A list of subjects, such as commands or routes, and the facts about each. In a file, the facts are indented. */
public final class Contract {
    public static final String ADVICE =
            "promises of a release that this build breaks; restore them (see docs/internals/testing.md#compatibility)";

    private final List<Subject> subjects = new ArrayList<>();

    public record Subject(String name, Set<String> facts) {}

    /** Returns the directory of each recorded release, oldest first. */
    public static List<Path> releases(Path sourceTree) throws IOException {
        try (Stream<Path> entries = Files.list(sourceTree.resolve("testing/contract"))) {
            List<Path> releases = entries.filter(entry -> version(entry).matches("[\\d.]+"))
                    .sorted(Comparator.comparing(Contract::version, Contract::compareVersions))
                    .toList();
            if (releases.isEmpty()) {
                throw new IOException("testing/contract has no recorded release");
            }
            return releases;
        }
    }

    public static String version(Path release) {
        return release.getFileName().toString();
    }

    public static int compareVersions(String one, String other) {
        return ModuleDescriptor.Version.parse(one).compareTo(ModuleDescriptor.Version.parse(other));
    }

    public static Contract read(Path file) throws IOException {
        Contract contract = new Contract();
        for (String line : Files.readAllLines(file)) {
            if (line.startsWith(" ")) {
                contract.subjects.getLast().facts().add(line.strip());
            } else if (!line.isEmpty() && !line.startsWith("#")) {
                contract.add(line, List.of());
            }
        }
        return contract;
    }

    public void write(Path file) throws IOException {
        List<String> lines = new ArrayList<>();
        for (Subject subject : subjects) {
            lines.add(subject.name());
            subject.facts().forEach(fact -> lines.add("  " + fact));
        }
        Files.write(file, lines);
    }

    public void add(String subject, Collection<String> facts) {
        subjects.add(new Subject(subject, new TreeSet<>(facts)));
    }

    public List<Subject> subjects() {
        return List.copyOf(subjects);
    }

    /** Returns the subjects and facts that a later contract lacks. It may have more. */
    public List<String> missingFrom(Contract later) {
        Map<String, Set<String>> kept =
                later.subjects.stream().collect(Collectors.toMap(Subject::name, Subject::facts));
        List<String> missing = new ArrayList<>();
        for (Subject subject : subjects) {
            Set<String> facts = kept.get(subject.name());
            if (facts == null) {
                missing.add(subject.name());
            } else {
                subject.facts().stream()
                        .filter(fact -> !facts.contains(fact))
                        .forEach(fact -> missing.add(subject.name() + ": " + fact));
            }
        }
        return missing;
    }
}
