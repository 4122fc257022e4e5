package io.skep.compose.file;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.skep.common.variables.Interpolation;
import io.skep.property.From;
import io.skep.property.Generator;
import io.skep.property.Generators;
import io.skep.property.Property;
import io.skep.yaml.YamlException;
import io.skep.yaml.YamlWriter;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Tag;

@Tag("parser")
final class InterpolationPropertiesTest {
    private static final Map<String, String> VARIABLES = Map.of("SET", "${SET} }$$", "EMPTY", "");

    /** An expression, and the result that the specification gives it. */
    record Case(String text, String result) {}

    Generator<String> fragments() {
        Generator<String> pieces = Generators.of(
                "$", "${", "}", "{", "$$", "SET", "EMPTY", "x", "1", ":", "-", "+", "?", ":-", "=", " ", "#", "\n",
                "\r", "'", "\"", "\\");
        Generator<String> characters = Generators.characters().map(String::valueOf);
        Generator<String> parts = random -> (random.nextInt(10) == 0 ? characters : pieces).next(random);
        return parts.joined(0, 20);
    }

    Generator<Case> expressions() {
        Generator<Case> leaves = Generators.of(
                new Case("", ""),
                new Case("-a:b ", "-a:b "),
                new Case("$$", "$"),
                new Case("{}", "{}"),
                new Case("$SET.", "${SET} }$$."),
                new Case("${UNSET}", ""));
        Generator<String> names = Generators.of("SET", "EMPTY", "UNSET");
        Generator<String> operators = Generators.of("-", ":-", "+", ":+");
        return random -> {
            Case expression = leaves.next(random);
            for (int depth = random.nextInt(7); depth > 0; depth--) {
                expression = nest(
                        leaves.next(random),
                        names.next(random),
                        operators.next(random),
                        expression,
                        leaves.next(random));
            }
            return expression;
        };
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

    @Property(tries = 500)
    void nestedOperatorsFollowTheSpecification(@From("expressions") Case expression) {
        assertThat(expand(expression.text())).isEqualTo(expression.result());
    }

    @Property(tries = 500)
    void doublingDollarSignsEscapesAnyText(@From("fragments") String text) {
        assertThat(expand(text.replace("$", "$$"))).isEqualTo(text);
    }

    @Property(tries = 1000)
    void anyTextExpandsOrIsRejectedWithAReason(@From("fragments") String text) {
        try {
            assertThat(expand(text).length()).isLessThanOrEqualTo(3 * text.length());
        } catch (IllegalArgumentException e) {
            assertThat(e).hasMessageMatching("(?s)(invalid variable|the required variable|variables are nested).*");
        }
    }

    @Property(tries = 1000)
    void anyVariableFileIsReadOrRejectedAtALine(@From("fragments") String text) {
        try {
            assertThat(dotEnv("FIRST=1\nx" + text)).containsEntry("FIRST", "1");
        } catch (YamlException e) {
            assertThat(e).hasMessageMatching("(?s)\\.env:[0-9]+: .+");
        }
    }

    @Property(tries = 500)
    void aQuotedValueReadsBack(@From("fragments") String text) throws YamlException {
        String value = new String(text.getBytes(UTF_8), UTF_8).replace("\0", "");
        String escaped = value.replaceAll("[\\\\\"$]", "\\\\$0").replace("\r", "\\r");
        assertThat(dotEnv("A=\"" + escaped + "\"")).isEqualTo(Map.of("A", value));
    }

    @Property(tries = 500)
    void anyShortSyntaxIsReadOrReported(@From("fragments") String text, @From("keys") String key) {
        String yaml = YamlWriter.write(Map.of("services", Map.of("web", Map.of(key, List.of(text)))));
        try {
            assertThat(TestProjects.load(yaml, new Diagnostics()).services()).containsOnlyKeys("web");
        } catch (ComposeException e) {
            assertThat(e).hasMessageContaining("compose.yaml:").hasMessageContaining("services.web." + key);
        }
    }

    Generator<String> keys() {
        return Generators.of("ports", "volumes", "devices", "extra_hosts", "environment", "env_file", "networks");
    }

    private static String expand(String text) {
        return Interpolation.expand(text, VARIABLES::get, _ -> {});
    }

    private static Map<String, String> dotEnv(String text) throws YamlException {
        ComposeSource source = new ComposeSource(".env", text.getBytes(UTF_8));
        return new DotEnv(source, VARIABLES::get, new Diagnostics(), new LoadBudget()).parse(false);
    }
}
