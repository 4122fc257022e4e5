package io.skep.compose.spec;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.skep.common.json.JsonView;
import io.skep.compose.file.ComposeException;
import io.skep.compose.file.Diagnostic;
import io.skep.compose.file.Diagnostics;
import io.skep.compose.file.TestProjects;

/** Converts the stack app with the single service web, whose keys are given in YAML's flow style. */
final class Conversion {
    private Conversion() {}

    static JsonView service(String keys) throws ComposeException {
        return service(keys, "");
    }

    static JsonView service(String keys, String topLevel) throws ComposeException {
        return new JsonView(stack(keys, topLevel).services().getFirst().spec());
    }

    /** The project also has the files {@code value.txt} and {@code empty.txt}, and the variable {@code TOKEN}. */
    static StackModel stack(String keys, String topLevel) throws ComposeException {
        Diagnostics diagnostics = new Diagnostics();
        String yaml = "services: {web: {image: nginx, " + keys + "}}\n" + topLevel;
        return StackConverter.convert(
                TestProjects.load(yaml, diagnostics, "value.txt", "abc\n", "empty.txt", "", ".env", "TOKEN=xyz"),
                RelativeBinds.SHIP,
                diagnostics);
    }

    /** Asserts that the conversion fails with this error and no other. */
    static void assertError(String keys, String topLevel, String key, String message) {
        assertThatThrownBy(() -> stack(keys, topLevel))
                .isInstanceOfSatisfying(
                        ComposeException.class,
                        e -> assertThat(e.diagnostics())
                                .filteredOn(found -> found.severity() != Diagnostic.Severity.NOTE)
                                .map(found -> found.key() + ": " + found.message())
                                .containsExactly(key + ": " + message));
    }
}
