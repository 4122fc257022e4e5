package io.skep.e2e.contract;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.DynamicTest.dynamicTest;

import io.skep.api.contract.Contract;
import io.skep.api.contract.Differences;
import io.skep.e2e.lab.Lab;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.DynamicTest;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.TestFactory;

/**
 * Runs the scripts of {@code testing/contract/scripts} on this build, and expects the results that they had on each
 * release. {@code SKEP_SCRIPTS} selects scripts by a regular expression.
 */
@Order(4)
class ScriptResultsTest {
    private static final String RECORDING = "results.txt";

    private final Lab lab = new Lab("script");

    @AfterEach
    void close() {
        lab.close();
    }

    @TestFactory
    Stream<DynamicTest> scriptsHaveTheResultsOfEachRelease() throws IOException {
        List<Script> all = Script.all();
        for (Path release : Contract.releases(ContractSession.HOME)) {
            Contract promises = Differences.promises(release, RECORDING);
            assertThat(all.stream()
                            .filter(script -> script.runsOn(Contract.version(release)))
                            .map(script ->
                                    script.name() + (script.resultsIn(promises).isPresent() ? "" : " (new)")))
                    .as("the scripts of %s; run bin/record-contract scripts", Contract.version(release))
                    .containsExactlyInAnyOrderElementsOf(promises.subjects().stream()
                            .map(Contract.Subject::name)
                            .toList());
        }
        String selection = System.getenv().getOrDefault("SKEP_SCRIPTS", ".*");
        List<Script> scripts =
                all.stream().filter(script -> script.name().matches(selection)).toList();
        assertThat(scripts).as("scripts that match %s", selection).isNotEmpty();

        return new ScriptRunner(lab, ContractSession.HOME)
                .run(scripts).entrySet().stream()
                        .map(run -> dynamicTest(
                                run.getKey().name(),
                                () -> compare(run.getKey(), run.getValue().get())));
    }

    private static void compare(Script script, ScriptRunner.Outcome outcome) throws IOException {
        assertThat(outcome.completed())
                .as("%s ran to its end:%n%s", script.name(), outcome.output())
                .isTrue();
        for (Path release : Contract.releases(ContractSession.HOME)) {
            script.resultsIn(Differences.promises(release, RECORDING))
                    .ifPresent(results -> assertThat(outcome.facts())
                            .as(
                                    "%s%n%s on %s: %s",
                                    outcome.output(), script.name(), Contract.version(release), Contract.ADVICE)
                            .containsExactlyInAnyOrderElementsOf(results.facts()));
        }
    }
}
