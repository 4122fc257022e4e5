package io.skep.compose.file;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.skep.yaml.YamlException;
import io.skep.yaml.YamlWriter;
import java.util.List;
import java.util.Map;
import net.jqwik.api.Arbitraries;
import net.jqwik.api.Arbitrary;
import net.jqwik.api.Combinators;
import net.jqwik.api.ForAll;
import net.jqwik.api.Property;
import net.jqwik.api.Provide;
import net.jqwik.api.Tag;
import net.jqwik.api.Tuple;

@Tag("parser")
final class InterpolationPropertiesTest {
    private static final Map<String, String> VARIABLES = Map.of("SET", "${SET} }$$", "EMPTY", "");

    /** An expression, and the result that the specification gives it. */
    record Case(String text, String result) {}

    @Provide
    Arbitrary<String> fragments() {
        Arbitrary<String> pieces = Arbitraries.of(
                "$", "${", "}", "{", "$$", "SET", "EMPTY", "x", "1", ":", "-", "+", "?", ":-", "=", " ", "#", "\n",
                "\r", "'", "\"", "\\");
        return Arbitraries.frequencyOf(
                        Tuple.of(9, pieces), Tuple.of(1, Arbitraries.strings().ofLength(1)))
                .list()
                .ofMaxSize(20)
                .map(parts -> String.join("", parts));
    }

    @Provide
    Arbitrary<Case> expressions() {
        Arbitrary<Case> leaves = Arbitraries.of(
                new Case("", ""),
                new Case("-a:b ", "-a:b "),
                new Case("$$", "$"),
                new Case("{}", "{}"),
                new Case("$SET.", "${SET} }$$."),
                new Case("${UNSET}", ""));
        return Arbitraries.recursive(
                () -> leaves,
                inner -> Combinators.combine(
                                leaves,
                                Arbitraries.of("SET", "EMPTY", "UNSET"),
                                Arbitraries.of("-", ":-", "+", ":+"),
                                inner,
                                leaves)
                        .as(InterpolationPropertiesTest::nest),
                0,
                6);
    }

    private static Case nest(Case before, String name, String operator, Case operand, Case after) {
        boolean counts = name.equals("SET") || (name.equals("EMPTY") && !operator.startsWith(":"));
        String result = operator.endsWith("+")
                ? counts ? operand.result() : ""
                : counts ? VARIABLES.getOrDefault(name, "") : operand.result();
        return new Case(
                before.text() + "${" + name + operator + operand.text() + "}" + after.text(),
                before.result() + result + after.result());
    }

    @Property(tries = 500, seed = "1")
    void nestedOperatorsFollowTheSpecification(@ForAll("expressions") Case expression) {
        assertThat(expand(expression.text())).isEqualTo(expression.result());
    }

    @Property(tries = 500, seed = "2")
    void doublingDollarSignsEscapesAnyText(@ForAll("fragments") String text) {
        assertThat(expand(text.replace("$", "$$"))).isEqualTo(text);
    }

    @Property(tries = 1000, seed = "3")
    void anyTextExpandsOrIsRejectedWithAReason(@ForAll("fragments") String text) {
        try {
            assertThat(expand(text).length()).isLessThanOrEqualTo(3 * text.length());
        } catch (IllegalArgumentException e) {
            assertThat(e).hasMessageMatching("(?s)(invalid variable|the required variable|variables are nested).*");
        }
    }

    @Property(tries = 1000, seed = "4")
    void anyVariableFileIsReadOrRejectedAtALine(@ForAll("fragments") String text) {
        try {
            assertThat(dotEnv("FIRST=1\nx" + text)).containsEntry("FIRST", "1");
        } catch (YamlException e) {
            assertThat(e).hasMessageMatching("(?s)\\.env:[0-9]+: .+");
        }
    }

    @Property(tries = 500, seed = "5")
    void aQuotedValueReadsBack(@ForAll("fragments") String text) throws YamlException {
        String value = new String(text.getBytes(UTF_8), UTF_8).replace("\0", "");
        String escaped = value.replaceAll("[\\\\\"$]", "\\\\$0").replace("\r", "\\r");
        assertThat(dotEnv("A=\"" + escaped + "\"")).isEqualTo(Map.of("A", value));
    }

    @Property(tries = 500, seed = "6")
    void anyShortSyntaxIsReadOrReported(@ForAll("fragments") String text, @ForAll("keys") String key) {
        String yaml = YamlWriter.write(Map.of("services", Map.of("web", Map.of(key, List.of(text)))));
        try {
            assertThat(TestProjects.load(yaml, new Diagnostics()).services()).containsOnlyKeys("web");
        } catch (ComposeException e) {
            assertThat(e).hasMessageContaining("compose.yaml:").hasMessageContaining("services.web." + key);
        }
    }

    @Provide
    Arbitrary<String> keys() {
        return Arbitraries.of("ports", "volumes", "devices", "extra_hosts", "environment", "env_file", "networks");
    }

    private static String expand(String text) {
        return Interpolation.expand(text, VARIABLES::get, _ -> {});
    }

    private static Map<String, String> dotEnv(String text) throws YamlException {
        ComposeSource source = new ComposeSource(".env", text.getBytes(UTF_8));
        return new DotEnv(source, VARIABLES::get, new Diagnostics(), new LoadBudget()).parse(false);
    }
}
