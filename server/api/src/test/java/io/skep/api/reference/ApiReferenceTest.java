package io.skep.api.reference;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.api.auth.RoutePermissions;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.regex.Pattern;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import tools.jackson.databind.JsonNode;

/** Generates the OpenAPI file and the API reference from the shared types, and fails if the committed ones differ. */
class ApiReferenceTest {
    private static final Path ROOT = Path.of("../..").toAbsolutePath().normalize();
    private static final Path REFERENCE = ROOT.resolve("docs/reference");
    private static final String MARKER =
            "`ApiReferenceTest` generates the rest of this page, and the OpenAPI file, from the module `api-types`.\n";

    private static ApiSources sources;
    private static JsonNode document;

    @BeforeAll
    static void generate() throws Exception {
        String version = Pattern.compile("<version>(.*)</version>")
                .matcher(Files.readString(ROOT.resolve("pom.xml")))
                .results()
                .findFirst()
                .orElseThrow()
                .group(1);
        sources = new ApiSources(ROOT.resolve("base/api-types/src/main/java"));
        document = OpenApiDocument.of(sources, version);
    }

    @Test
    void theOpenApiFileIsUpToDate() throws IOException {
        assertCommitted("openapi.json", document.toPrettyString() + "\n");
    }

    @Test
    void thePageIsUpToDate() throws IOException {
        String page = Files.readString(REFERENCE.resolve("api.md"));
        assertCommitted("api.md", page.substring(0, page.indexOf(MARKER)) + MARKER + ReferencePage.of(document));
    }

    /** Another test compares the permissions with the routes that the daemon serves. */
    @Test
    void describesEveryRouteThatIsServed() throws Exception {
        assertThat(sources.areas().stream()
                        .flatMap(area -> area.operations().stream())
                        .map(operation -> operation.route().name()))
                .containsExactlyInAnyOrderElementsOf(RoutePermissions.routes().stream()
                        .filter(route -> route.contains(" /skep/"))
                        .toList());
    }

    @Test
    void explainsEveryFieldWithoutJavadocMarkup() {
        assertThat(ReferencePage.of(document)
                        .lines()
                        .filter(line -> line.matches("\\| `[^|]+\\|[^|]+\\|  \\||.*(\\{@|<(ul|li|b|em|pre)>).*")))
                .isEmpty();
    }

    @Test
    void namesOfTypesAndOperationsAreUnique() {
        // The generator numbers types of the same name.
        assertThat(document.at("/components/schemas").propertyNames())
                .filteredOn(name -> name.contains("-"))
                .isEmpty();
        assertThat(document.findValuesAsString("operationId")).doesNotHaveDuplicates();
    }

    private static void assertCommitted(String name, String content) throws IOException {
        Path generated = Files.writeString(Path.of("target", name).toAbsolutePath(), content);
        assertThat(Files.mismatch(REFERENCE.resolve(name), generated))
                .as("to update the file: cp %s %s", generated, REFERENCE)
                .isNegative();
    }
}
