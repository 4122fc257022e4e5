package io.skep.architecture;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import java.io.ByteArrayOutputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import javax.tools.ToolProvider;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * {@code testing/lib/run-e2e-main} compiles the long campaigns without the test libraries, and no other test runs it.
 */
class CampaignSourcesTest {
    private static final Path SOURCES = Checkout.ROOT.resolve("testing/e2e/src/test/java");
    private static final Pattern MAIN_CLASS = Pattern.compile("run-e2e-main\"\\)?\"? (\\w+)\\.(\\w+)");

    @Test
    void compileWithoutTestLibraries(@TempDir Path classes) {
        List<String> campaigns = Stream.of("testing/trials", "testing/measurements")
                .flatMap(directory -> Checkout.files(Checkout.ROOT.resolve(directory), "").stream())
                .filter(Files::isRegularFile)
                .flatMap(script -> MAIN_CLASS.matcher(Checkout.read(script)).results())
                .map(match -> SOURCES + "/io/skep/e2e/" + match.group(1) + "/" + match.group(2) + ".java")
                .toList();
        assertThat(campaigns).isNotEmpty();
        String classPath = Stream.of(System.getProperty("java.class.path").split(":", -1))
                .filter(entry -> !entry.matches(".*/org/(junit|assertj|opentest4j)/.*"))
                .collect(Collectors.joining(":"));
        Stream<String> options = Stream.of(
                "-proc:none",
                "-nowarn",
                "-d",
                classes.toString(),
                "-cp",
                classPath,
                "-sourcepath",
                SOURCES + ":" + Checkout.ROOT.resolve("server/api/src/test/java"));
        ByteArrayOutputStream errors = new ByteArrayOutputStream();

        int status = ToolProvider.getSystemJavaCompiler()
                .run(
                        null,
                        errors,
                        errors,
                        Stream.concat(options, campaigns.stream()).toArray(String[]::new));

        assertThat(status).as(errors.toString(UTF_8)).isZero();
    }
}
