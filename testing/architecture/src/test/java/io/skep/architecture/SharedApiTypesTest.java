package io.skep.architecture;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.regex.Pattern;
import org.junit.jupiter.api.Test;

/** Keeps the daemon and its clients from going around the typed routes of {@code api-types}. */
class SharedApiTypesTest {
    private static final Pattern PATH = Pattern.compile("\"([A-Z]+ )?/skep/");

    @Test
    void onlyTheTableOfPermissionsSpellsOutAPath() {
        assertThat(Checkout.modules().stream()
                        .filter(module -> !module.equals("base/api-types"))
                        .flatMap(
                                module -> Checkout.files(Checkout.ROOT.resolve(module + "/src/main"), ".java").stream())
                        .filter(source -> PATH.matcher(Checkout.read(source)).find())
                        .map(source -> source.getFileName().toString()))
                .containsExactly("RoutePermissions.java");
    }
}
