package io.skep.compose.spec;

import static io.skep.compose.file.TestJson.assertJson;
import static org.assertj.core.api.Assertions.assertThat;

import io.skep.common.json.JsonView;
import io.skep.compose.file.ComposeProject;
import io.skep.compose.file.Diagnostics;
import io.skep.compose.file.TestProjects;
import java.util.Base64;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Maps secrets and configs, and the references to them. */
class DataConverterTest {
    @ParameterizedTest
    @CsvSource(delimiter = '|', quoteCharacter = '`', textBlock = """
            key | {Name: key, UID: "0", GID: "0", Mode: 292}
            {source: key, target: /etc/a, uid: "33", gid: "34"} \
                | {Name: /etc/a, UID: "33", GID: "34", Mode: 292}
            {source: key, mode: 0400} | {Name: key, UID: "0", GID: "0", Mode: 256}
            {source: key, mode: 0o440} | {Name: key, UID: "0", GID: "0", Mode: 288}
            {source: key, mode: "440"} | {Name: key, UID: "0", GID: "0", Mode: 288}
            {source: key, mode: 288} | {Name: key, UID: "0", GID: "0", Mode: 288}
            """)
    void references(String reference, String file) throws Exception {
        JsonView container = Conversion.service(
                        "secrets: [%s], configs: [%s]".formatted(reference, reference),
                        "secrets: {key: {file: value.txt}}\nconfigs: {key: {external: true}}")
                .at("TaskTemplate", "ContainerSpec");

        assertJson(container.at("Secrets"), "[{SecretName: app_key, File: " + file + "}]");
        assertJson(container.at("Configs"), "[{ConfigName: key, File: " + file + "}]");
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', quoteCharacter = '`', textBlock = """
            secrets | file: value.txt | Data | YWJjCg==
            secrets | environment: TOKEN | Data | eHl6
            secrets | file: value.txt, name: other | Name | other
            secrets | file: value.txt, labels: [a=b] | Labels | {a: b, com.docker.stack.namespace: app}
            configs | content: "${TOKEN}" | Data | eHl6
            configs | content: a, template_driver: golang | Templating | {Name: golang}
            """)
    void objects(String kind, String keys, String field, String expected) throws Exception {
        StackModel stack = Conversion.stack(kind + ": [key]", kind + ": {key: {" + keys + "}}");

        assertThat(stack.data()).map(object -> object.kind().plural()).containsExactly(kind);
        assertJson(new JsonView(stack.data().getFirst().spec()).at(field), expected);
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', quoteCharacter = '`', textBlock = """
            secrets: [a] | secrets: {a: {file: value.txt, environment: TOKEN}} | secrets.a \
                | expected exactly one of file, environment and external
            configs: [a] | configs: {a: {name: b}} | configs.a \
                | expected exactly one of file, environment, content and external
            secrets: [a] | secrets: {a: {environment: UNSET}} | secrets.a.environment \
                | the variable UNSET is not set, or empty
            configs: [a] | configs: {a: {content: ""}} | configs.a.content \
                | expected 1 to 1023999 bytes, not 0
            configs: [a, b] | configs: {a: {content: x}, b: {content: x, name: app_a}} | configs.b \
                | configs.a also has the name app_a
            secrets: [{source: a, mode: "480"}] | secrets: {a: {external: true}} | services.web.secrets.mode \
                | invalid value "480": expected permission bits such as 0440
            configs: [a] | configs: {a: {file: empty.txt}} | configs.a.file \
                | empty.txt is empty; the cluster stores 1 to 1023999 bytes. Keep other files in a volume or an \
            image
            """)
    void errors(String keys, String topLevel, String key, String message) throws Exception {
        Conversion.assertError(keys, topLevel, key, message);
    }

    @Test
    void anEmptyFileBecomesATemplateWithoutOutput() throws Exception {
        JsonView secret = new JsonView(Conversion.stack("secrets: [key]", "secrets: {key: {file: empty.txt}}")
                .data()
                .getFirst()
                .spec());

        assertThat(Base64.getDecoder().decode(secret.text("Data"))).asString().isEqualTo("{{\"\"}}");
        assertThat(secret.text("Templating", "Name")).isEqualTo("golang");
    }

    @ParameterizedTest
    @CsvSource({"'', inner", "TOKEN=outer, outer"})
    void aSecretOfAnIncludedFileSeesItsVariables(String dotEnv, String expected) throws Exception {
        Diagnostics diagnostics = new Diagnostics();
        ComposeProject project = TestProjects.load(
                "include: [{path: part.yaml, env_file: part.env}]",
                diagnostics,
                "part.yaml",
                "{services: {web: {image: a, secrets: [key]}}, secrets: {key: {environment: TOKEN}}}",
                "part.env",
                "TOKEN=inner",
                ".env",
                dotEnv);
        StackModel stack = StackConverter.convert(project, RelativeBinds.SHIP, diagnostics);

        assertThat(Base64.getDecoder()
                        .decode(new JsonView(stack.data().getFirst().spec()).text("Data")))
                .asString()
                .isEqualTo(expected);
        assertThat(project.toYaml()).doesNotContain(expected);
    }
}
