package io.skep.architecture;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Test;

/** An installed Skep has no source tree, so its messages cannot refer to the files of one. */
class SourcePathsTest {
    private static final Pattern IN_TEXT = Pattern.compile("\"[^\"]* (\\\\\")?(bin|docs|packaging|testing)/[a-z]");

    @Test
    void messagesNameNoFileOfTheSourceTree() {
        List<String> lines = Checkout.modules().stream()
                .filter(module -> !module.startsWith("testing/"))
                .flatMap(module -> Checkout.files(Checkout.ROOT.resolve(module + "/src/main"), ".java").stream())
                .flatMap(source -> Checkout.read(source).lines())
                .filter(line -> line.contains("\"") && !line.strip().matches("(/?\\*|//).*"))
                .toList();
        assertThat(lines).isNotEmpty().filteredOn(IN_TEXT.asPredicate()).isEmpty();
    }
}
