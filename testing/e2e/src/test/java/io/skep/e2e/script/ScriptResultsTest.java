package io.skep.e2e.script;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.DynamicTest.dynamicTest;

import io.skep.e2e.lab.Lab;
import java.io.IOException;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.DynamicTest;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.TestFactory;

/** Runs each {@link Script}. {@code SKEP_SCRIPTS} selects scripts by a regular expression. */
@Order(4)
class ScriptResultsTest {
    private final Lab lab = new Lab("script");

    @AfterEach
    void close() {
        lab.close();
    }

    @TestFactory
    Stream<DynamicTest> scriptsHaveTheirExpectedResults() throws IOException {
        String selection = System.getenv().getOrDefault("SKEP_SCRIPTS", ".*");
        List<Script> scripts = Script.all().stream()
                .filter(script -> script.name().matches(selection))
                .toList();
        assertThat(scripts).as("scripts that match %s", selection).isNotEmpty();

        return new ScriptRunner(lab)
                .run(scripts).entrySet().stream()
                        .map(run -> dynamicTest(
                                run.getKey().name(),
                                () -> compare(run.getKey(), run.getValue().get())));
    }

    private static void compare(Script script, ScriptRunner.Outcome outcome) {
        assertThat(outcome.completed())
                .as("%s ran to its end:%n%s", script.name(), outcome.output())
                .isTrue();
        assertThat(outcome.results())
                .as("%s%nthe results of %s", outcome.output(), script.name())
                .isNotEmpty()
                .containsExactlyElementsOf(script.expected());
    }
}
