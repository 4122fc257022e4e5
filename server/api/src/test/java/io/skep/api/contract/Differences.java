package io.skep.api.contract;

import io.skep.api.contract.Contract.Subject;
import java.io.IOException;
import java.nio.file.Path;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;

/** The intended differences from the recordings. {@code testing/contract/differences.txt} describes its entries. */
public final class Differences {
    private static final String NOW = "now";
    private static final Set<String> REASONS = Set.of("corrects", "conflict");
    private static final Set<String> RECORDINGS = Set.of("names.txt", "results.txt");

    private Differences() {}

    /**
     * Returns what this build owes to one recording of a release: its facts, of which the entries have replaced some.
     *
     * @throws IOException also if an entry is incomplete, or does not match the recording
     */
    public static Contract promises(Path release, String recording) throws IOException {
        Contract promises = Contract.read(release.resolve(recording));
        Set<String> versions = Contract.releases(release.resolve("../../..").normalize()).stream()
                .map(Contract::version)
                .collect(Collectors.toSet());
        for (Subject entry :
                Contract.read(release.resolveSibling("differences.txt")).subjects()) {
            validate(entry, versions);
            List<String> before = values(entry, Contract.version(release));
            if (before.isEmpty() || !entry.name().startsWith(recording + ": ")) {
                continue;
            }
            Set<String> facts = promises.subjects().stream()
                    .filter(subject -> entry.name().equals(recording + ": " + subject.name()))
                    .map(Subject::facts)
                    .findFirst()
                    .orElse(Set.of());
            if (!facts.containsAll(before)) {
                throw invalid(entry, "%s has not recorded %s".formatted(Contract.version(release), before));
            }
            before.forEach(facts::remove);
            facts.addAll(values(entry, NOW));
        }
        return promises;
    }

    private static void validate(Subject entry, Set<String> versions) throws IOException {
        if (!RECORDINGS.contains(key(entry.name()))) {
            throw invalid(entry, "expected names.txt or results.txt before its subject");
        }
        Set<String> keys = entry.facts().stream().map(Differences::key).collect(Collectors.toCollection(HashSet::new));
        if (REASONS.stream().allMatch(reason -> values(entry, reason).isEmpty())) {
            throw invalid(entry, "expected the wrong result that it corrects, or the conflict");
        }
        keys.removeAll(REASONS);
        keys.remove(NOW);
        if (keys.isEmpty() || !versions.containsAll(keys)) {
            throw invalid(entry, "expected lines for recorded releases, but found " + keys);
        }
        List<String> now = values(entry, NOW);
        for (String version : keys) {
            List<String> before = values(entry, version);
            if (before.size() != now.size() || before.stream().anyMatch(now::contains)) {
                throw invalid(entry, "expected another fact under \"now\" for each fact of " + version);
            }
        }
    }

    private static String key(String line) {
        return line.split(": ", 2)[0];
    }

    private static List<String> values(Subject entry, String key) {
        return entry.facts().stream()
                .filter(line -> line.startsWith(key + ": "))
                .map(line -> line.substring(key.length() + 2))
                .toList();
    }

    private static IOException invalid(Subject entry, String problem) {
        return new IOException("invalid entry \"%s\" in differences.txt: %s".formatted(entry.name(), problem));
    }
}
