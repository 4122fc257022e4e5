package io.skep.e2e.contract;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.api.contract.Contract;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.function.Predicate;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/** Repeats the recorded sessions of releases, and expects their exit codes, statuses, JSON fields and metrics. */
class RecordedSessionTest {
    /** The last release's session has the steps of all earlier ones. */
    @Test
    void onOneNode() throws IOException {
        replay(releases().getLast(), step -> !step.name().equals(ContractSession.ADD_WORKER));
    }

    @ParameterizedTest
    @MethodSource("releases")
    void withUpdatesBackupsAndAWorker(Path release) throws IOException {
        replay(release, _ -> true);
    }

    static List<Path> releases() throws IOException {
        return Contract.releases(ContractSession.HOME);
    }

    /** A field that was null has shown no type, and only has to exist. */
    private static boolean holds(String fact, Set<String> facts) {
        return facts.contains(fact)
                || facts.stream()
                        .anyMatch(each -> each.replaceFirst(" \\w+$", " null").equals(fact));
    }

    private static void replay(Path release, Predicate<Contract.Subject> goesOn) throws IOException {
        List<Contract.Subject> steps =
                Contract.read(release.resolve("session.txt")).subjects();
        try (ContractSession session = new ContractSession("ctrt", ContractSession.HOME)) {
            Path socket = session.start();
            List<String> broken = new ArrayList<>();
            for (Contract.Subject step : steps.stream().takeWhile(goesOn).toList()) {
                ContractSession.Outcome outcome = session.run(step.name(), socket);
                List<String> missing = step.facts().stream()
                        .filter(fact -> !holds(fact, outcome.facts()))
                        .toList();
                if (!missing.isEmpty()) {
                    broken.add("%n%s%n  lacks %s%n  in %.2000s".formatted(step.name(), missing, outcome.output()));
                }
            }
            assertThat(broken)
                    .as("%s: %s", release.getFileName(), Contract.ADVICE)
                    .isEmpty();
        }
    }
}
